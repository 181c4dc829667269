//! [`Interpretations`]: the cycles of dependencies, for every way to explain the reads.
//!
//! Where several versions explain a read, each is tried, together with all others; such a
//! combination is an interpretation. A level allows the history if one of them has no cycle that
//! the level prohibits. A cycle is reported if every interpretation has one of its class or of a
//! more severe one. The number of interpretations is exponential in that of such reads, so `BUDGET`
//! limits it.

use danso_checkers_common::brief::brief;
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{Anomaly, History, Limits, Status, Stop};
use index_vec::IndexVec;

use super::evidence::RowEvidence;
use super::reads::{RowReads, SeenVersion};
use super::rows::{RowMop, RowTxns};
use crate::cases::CycleCases;
use crate::classes::CycleBound;
use crate::explain::{self, CAUSES_CYCLE, add_ops};
use crate::graph::EdgeKinds;
use crate::ids::{Span, TxnId};
use crate::levels::{level_prohibits, predicate_variant};
use crate::partial::{PartialGraph, search_order};

/// The maximum number of interpretations that are tried, times the number of transactions.
const BUDGET: u64 = 1 << 20;

/// Why a level is undecided if not all interpretations were tried.
pub(super) const TOO_MANY_INTERPRETATIONS: LimitExceeded = LimitExceeded::TooLarge(
    "too many versions of rows explain what the searches did not find; use fewer writes for each row",
);

/// Why every explanation violates a level: the cycles of each one, with what its reads see; or those
/// of the reads that only one version explains.
pub(super) struct Refutation<'e>(Vec<(&'e [SeenVersion], CycleCases)>);

impl<'e> From<Vec<(&'e [SeenVersion], CycleCases)>> for Refutation<'e> {
    fn from(interpretations: Vec<(&'e [SeenVersion], CycleCases)>) -> Self {
        Refutation(interpretations)
    }
}

impl Refutation<'_> {
    /// The anomaly shows the cycles of the most likely explanation, and names the transactions of all.
    pub(super) fn explain(
        &self,
        name: &'static str,
        reads: &RowReads<'_, '_>,
        stop: &Stop,
    ) -> Anomaly {
        let (versions, cases) = &self.0[0];
        let mut anomaly =
            explain::cases(name, cases, CAUSES_CYCLE, &RowEvidence { reads, versions }, stop);
        if !versions.is_empty() {
            anomaly.because = brief(format_args!(
                "several writes explain some reads, and each of the {} combinations causes a cycle; \
                 in the first one, {}",
                self.0.len(),
                anomaly.because
            ));
        }
        let others = self.0[1..].iter().flat_map(|(_, cases)| cases.txns());
        add_ops(&mut anomaly, others.map(|txn| reads.rows.txns[txn].op));
        anomaly
    }
}

/// A class of cycles, and whether they may need a search that missed a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CycleClaim {
    bound: CycleBound,
    predicate_variant: bool,
}

impl CycleClaim {
    fn covers(self, other: CycleClaim) -> bool {
        self.bound.covers(other.bound) && (self.predicate_variant || !other.predicate_variant)
    }

    fn name(self) -> &'static str {
        let name = self.bound.name();
        if self.predicate_variant { predicate_variant(name) } else { name }
    }
}

/// One way to explain the reads.
struct Interpretation {
    /// What the reads see that several versions explain.
    versions: Vec<SeenVersion>,
    cycles: Vec<(CycleClaim, CycleCases)>,
    undecided: Vec<CycleClaim>,
}

/// See the [module](self).
pub(super) struct Interpretations {
    /// Those that were tried.
    tried: Vec<Interpretation>,
    /// Whether these are all, or one of them has no cycle.
    is_complete: bool,
    /// The dependencies that all explanations share, if there are several and each has a cycle.
    shared: Option<Interpretation>,
}

impl Interpretations {
    /// # Errors
    /// If time is up.
    pub(super) fn new(
        rows: &RowTxns<'_>,
        reads: &RowReads<'_, '_>,
        limits: &Limits,
    ) -> Result<Interpretations, LimitExceeded> {
        let mut left = (BUDGET / rows.txns.len().max(1) as u64).clamp(1, 4_096);
        let mut chosen = vec![0; reads.choices.len()];
        let mut tried = Vec::new();
        loop {
            let versions =
                chosen.iter().zip(&reads.choices).map(|(nth, choice)| choice.versions[*nth]);
            let interpretation = Interpretation::new(rows, reads, versions.collect(), limits)?;
            let is_clean = interpretation.cycles.is_empty() && interpretation.undecided.is_empty();
            tried.push(interpretation);
            left -= 1;
            if is_clean || reads.choices.is_empty() {
                return Ok(Interpretations { tried, is_complete: true, shared: None });
            }
            let is_complete = !advance(&mut chosen, reads);
            if is_complete || left == 0 {
                let shared = Some(Interpretation::new(rows, reads, Vec::new(), limits)?);
                return Ok(Interpretations { tried, is_complete, shared });
            }
        }
    }

    /// What the reads see in each explanation that was tried.
    pub(super) fn versions(&self) -> impl Iterator<Item = &[SeenVersion]> {
        self.tried.iter().map(|interpretation| &interpretation.versions[..])
    }

    /// Whether there is no other explanation, or none is needed.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The cycles that every explanation has, by name.
    pub(super) fn cycles(&self) -> Vec<(&'static str, Refutation<'_>)> {
        let mut certain = Vec::<(CycleClaim, Refutation<'_>)>::new();
        for claim in CycleBound::all()
            .flat_map(|bound| [false, true].map(|s| CycleClaim { bound, predicate_variant: s }))
        {
            if certain.iter().any(|(other, _)| claim.covers(*other)) {
                continue;
            }
            let shared = self.shared.as_ref().and_then(|shared| shared.find(claim));
            let each = || self.tried.iter().map(|e| e.find(claim)).collect::<Option<Vec<_>>>();
            let found = shared.map(|found| vec![found]).or_else(|| self.is_complete.then(each)?);
            certain.extend(found.map(|found| (claim, found.into())));
        }
        certain.into_iter().map(|(claim, refutation)| (claim.name(), refutation)).collect()
    }

    /// Whether a level allows one of the explanations.
    pub(super) fn allows(&self, level: &str) -> bool {
        self.tried.iter().any(|interpretation| {
            let found = interpretation.cycles.iter().map(|(claim, _)| claim);
            !found
                .chain(&interpretation.undecided)
                .any(|claim| level_prohibits(level, claim.name()))
        })
    }
}

/// The next combination; `false` after the last one.
fn advance(chosen: &mut [usize], reads: &RowReads<'_, '_>) -> bool {
    for (nth, choice) in chosen.iter_mut().zip(&reads.choices) {
        *nth += 1;
        if *nth < choice.versions.len() {
            return true;
        }
        *nth = 0;
    }
    false
}

impl Interpretation {
    fn new(
        rows: &RowTxns<'_>,
        reads: &RowReads<'_, '_>,
        versions: Vec<SeenVersion>,
        limits: &Limits,
    ) -> Result<Interpretation, LimitExceeded> {
        let wanted: Vec<CycleBound> = search_order().collect();
        let all = dependencies(rows, reads, &versions, true).classify(&wanted, limits)?;
        let (mut cycles, mut undecided) = (Vec::new(), Vec::new());
        if !all.cycles.is_empty() || !all.undecided.is_empty() {
            let items = dependencies(rows, reads, &versions, false).classify(&wanted, limits)?;
            let pending = items.undecided.iter().chain(&all.undecided);
            undecided = pending
                .map(|(bound, _)| CycleClaim { bound: *bound, predicate_variant: false })
                .collect();
            for (found, is_searched) in [(items, false), (all, true)] {
                for cycle in &found.cycles {
                    let claim = CycleClaim { bound: cycle.bound, predicate_variant: is_searched };
                    let is_known = |(other, _): &(CycleClaim, CycleCases)| claim.covers(*other);
                    if !cycles.iter().any(is_known) {
                        cycles.push((claim, found.cases(cycle)));
                    }
                }
            }
        }
        Ok(Interpretation { versions, cycles, undecided })
    }

    /// Its cycles of this very class, or else of a more severe one.
    fn find(&self, claim: CycleClaim) -> Option<(&[SeenVersion], CycleCases)> {
        let covered = self.cycles.iter().filter(|(found, _)| claim.covers(*found));
        let (_, cases) = covered.min_by_key(|(found, _)| *found != claim)?;
        Some((&self.versions, cases.clone()))
    }
}

/// The dependencies if reads see these versions; without those of searches on transactions that later
/// write what they missed, unless `searches`.
fn dependencies(
    rows: &RowTxns<'_>,
    reads: &RowReads<'_, '_>,
    versions: &[SeenVersion],
    searches: bool,
) -> PartialGraph {
    let spans = rows.txns.iter().map(|txn| Span::from(txn.op));
    let mut partial = PartialGraph::new(spans.collect(), rows.key_count());
    if let Some(init) = rows.init {
        for step in &rows.txns[init].steps {
            if let RowMop::Write { key, .. } = step {
                partial.set_first_writer(*key, init);
            }
        }
    }
    let mut committed: IndexVec<TxnId, bool> = rows.txns.iter().map(|txn| txn.op.is_ok()).collect();
    let writers = reads.all(versions).filter_map(|read| reads.writer(&read));
    writers.for_each(|writer| committed[writer] = true);
    for version in &reads.versions {
        let op = rows.txns[version.writer].op;
        let guess = match op.status() {
            Status::Ok => op.res_rank(),
            _ if committed[version.writer] => op.inv_rank(),
            _ => History::NEVER,
        };
        partial.add_version(version.key, version.writer, guess.into());
    }
    for read in reads.all(versions) {
        if let Some(writer) = reads.writer(&read) {
            partial.fixed.add(writer, read.txn, EdgeKinds::WR);
        }
        if searches || !read.is_miss() {
            partial.add_read(read.txn, read.key, read.seen);
        }
    }
    let txns = rows.txns.iter_enumerated().filter(|(id, _)| committed[*id]);
    partial.fixed.add_processes(txns.map(|(id, txn)| (txn.op.process(), id)));
    partial
}

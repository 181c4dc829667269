//! [`Explained`]: the cycles of dependencies, for every way to explain the reads.
//!
//! Where several versions explain a read, each is tried, together with all others. A level allows the
//! history if one of these explanations has no cycle that the level prohibits. A cycle is reported if
//! every explanation has one of its class or of a more severe one.

use danso_checkers_common::brief::brief;
use danso_vocab::{Anomaly, History, Limits, Status, Stop};

use super::super::cases::Cases;
use super::super::classes::Bound;
use super::super::explain::{self, CYCLE, name_also};
use super::super::graph::Kinds;
use super::super::levels::{level_prohibits, searched};
use super::super::open::{Open, every};
use super::super::reach::Stopped;
use super::evidence::RowEvidence;
use super::reads::{Place, Reads};
use super::rows::{Rows, Step};

/// Explanations that are tried, times the number of transactions.
const EFFORT: u64 = 1 << 20;

/// Why a level is undecided if not all explanations were tried.
pub(super) const TOO_MANY: &str =
    "too many versions of rows explain what the searches did not find";

/// Why every explanation violates a level: the cycles of each one, with what its reads see; or those
/// of the reads that only one version explains.
pub(super) struct Refutation<'e>(Vec<(&'e [Place], Cases)>);

impl<'e> From<Vec<(&'e [Place], Cases)>> for Refutation<'e> {
    fn from(explanations: Vec<(&'e [Place], Cases)>) -> Self {
        Refutation(explanations)
    }
}

impl Refutation<'_> {
    /// The anomaly shows the cycles of the most likely explanation, and names the transactions of all.
    pub(super) fn explain(
        &self,
        name: &'static str,
        reads: &Reads<'_, '_>,
        stop: &Stop,
    ) -> Anomaly {
        let (places, cases) = &self.0[0];
        let mut anomaly = explain::cases(name, cases, CYCLE, &RowEvidence { reads, places }, stop);
        if !places.is_empty() {
            anomaly.because = brief(format_args!(
                "several writes explain some reads, and each of the {} combinations causes a cycle; \
                 in the first one, {}",
                self.0.len(),
                anomaly.because
            ));
        }
        let others = self.0[1..].iter().flat_map(|(_, cases)| cases.txns());
        name_also(&mut anomaly, others.map(|txn| reads.rows.txns[txn as usize].op));
        anomaly
    }
}

/// A class of cycles, and whether they may need a search that missed a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Claim {
    bound: Bound,
    searched: bool,
}

impl Claim {
    fn covers(self, other: Claim) -> bool {
        self.bound.covers(other.bound) && (self.searched || !other.searched)
    }

    fn name(self) -> &'static str {
        let name = self.bound.name();
        if self.searched { searched(name) } else { name }
    }
}

/// One way to explain the reads.
struct Explanation {
    /// What the reads see that several versions explain.
    places: Vec<Place>,
    cycles: Vec<(Claim, Cases)>,
    undecided: Vec<Claim>,
}

/// See the [module](self).
pub(super) struct Explained {
    /// Those that were tried.
    tried: Vec<Explanation>,
    /// Whether these are all, or one of them has no cycle.
    is_complete: bool,
    /// The dependencies that all explanations share, if there are several and each has a cycle.
    shared: Option<Explanation>,
}

impl Explained {
    /// # Errors
    /// If time is up.
    pub(super) fn new(
        rows: &Rows<'_>,
        reads: &Reads<'_, '_>,
        limits: &Limits,
    ) -> Result<Explained, Stopped> {
        let mut left = (EFFORT / rows.txns.len().max(1) as u64).clamp(1, 4_096);
        let mut chosen = vec![0; reads.choices.len()];
        let mut tried = Vec::new();
        loop {
            let places = chosen.iter().zip(&reads.choices).map(|(nth, choice)| choice.places[*nth]);
            let explanation = Explanation::new(rows, reads, places.collect(), limits)?;
            let is_clean = explanation.cycles.is_empty() && explanation.undecided.is_empty();
            tried.push(explanation);
            left -= 1;
            if is_clean || reads.choices.is_empty() {
                return Ok(Explained { tried, is_complete: true, shared: None });
            }
            let is_complete = !advance(&mut chosen, reads);
            if is_complete || left == 0 {
                let shared = Some(Explanation::new(rows, reads, Vec::new(), limits)?);
                return Ok(Explained { tried, is_complete, shared });
            }
        }
    }

    /// What the reads see in each explanation that was tried.
    pub(super) fn places(&self) -> impl Iterator<Item = &[Place]> {
        self.tried.iter().map(|explanation| &explanation.places[..])
    }

    /// Whether there is no other explanation, or none is needed.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The cycles that every explanation has, by name.
    pub(super) fn cycles(&self) -> Vec<(&'static str, Refutation<'_>)> {
        let mut certain = Vec::<(Claim, Refutation<'_>)>::new();
        for claim in
            Bound::all().flat_map(|bound| [false, true].map(|s| Claim { bound, searched: s }))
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
        self.tried.iter().any(|explanation| {
            let found = explanation.cycles.iter().map(|(claim, _)| claim);
            !found.chain(&explanation.undecided).any(|claim| level_prohibits(level, claim.name()))
        })
    }
}

/// The next combination; `false` after the last one.
fn advance(chosen: &mut [usize], reads: &Reads<'_, '_>) -> bool {
    for (nth, choice) in chosen.iter_mut().zip(&reads.choices) {
        *nth += 1;
        if *nth < choice.places.len() {
            return true;
        }
        *nth = 0;
    }
    false
}

impl Explanation {
    fn new(
        rows: &Rows<'_>,
        reads: &Reads<'_, '_>,
        places: Vec<Place>,
        limits: &Limits,
    ) -> Result<Explanation, Stopped> {
        let wanted: Vec<Bound> = every().collect();
        let all = dependencies(rows, reads, &places, true).judge(&wanted, limits)?;
        let (mut cycles, mut undecided) = (Vec::new(), Vec::new());
        if !all.cycles.is_empty() || !all.undecided.is_empty() {
            let items = dependencies(rows, reads, &places, false).judge(&wanted, limits)?;
            let open = items.undecided.iter().chain(&all.undecided);
            undecided = open.map(|(bound, _)| Claim { bound: *bound, searched: false }).collect();
            for (found, is_searched) in [(items, false), (all, true)] {
                for cycle in &found.cycles {
                    let claim = Claim { bound: cycle.bound, searched: is_searched };
                    let is_known = |(other, _): &(Claim, Cases)| claim.covers(*other);
                    if !cycles.iter().any(is_known) {
                        cycles.push((claim, found.cases(cycle)));
                    }
                }
            }
        }
        Ok(Explanation { places, cycles, undecided })
    }

    /// Its cycles of this very class, or else of a more severe one.
    fn find(&self, claim: Claim) -> Option<(&[Place], Cases)> {
        let covered = self.cycles.iter().filter(|(found, _)| claim.covers(*found));
        let (_, cases) = covered.min_by_key(|(found, _)| *found != claim)?;
        Some((&self.places, cases.clone()))
    }
}

/// The dependencies if reads see these places; without those of searches on transactions that later
/// write what they missed, unless `searches`.
fn dependencies(rows: &Rows<'_>, reads: &Reads<'_, '_>, places: &[Place], searches: bool) -> Open {
    let spans = rows.txns.iter().map(|txn| (txn.op.inv_rank(), txn.op.res_rank()));
    let mut open = Open::new(spans.collect(), rows.keys());
    if rows.has_initial {
        for step in &rows.txns[0].steps {
            if let Step::Write { key, .. } = step {
                open.first(*key, 0);
            }
        }
    }
    let mut committed: Vec<bool> = rows.txns.iter().map(|txn| txn.op.is_ok()).collect();
    let writers = reads.all(places).filter_map(|read| reads.writer(&read));
    writers.for_each(|writer| committed[writer as usize] = true);
    for version in &reads.versions {
        let op = rows.txns[version.writer as usize].op;
        let guess = match op.status() {
            Status::Ok => op.res_rank(),
            _ if committed[version.writer as usize] => op.inv_rank(),
            _ => History::NEVER,
        };
        open.version(version.key, version.writer, guess.into());
    }
    for read in reads.all(places) {
        if let Some(writer) = reads.writer(&read) {
            open.fixed.add(writer, read.txn, Kinds::WR);
        }
        if searches || !read.is_miss() {
            open.read(read.txn, read.key, read.place);
        }
    }
    let txns = (0..).zip(&rows.txns).filter(|(number, _)| committed[*number as usize]);
    open.fixed.add_processes(txns.map(|(number, txn)| (txn.op.process().0, number)));
    open
}

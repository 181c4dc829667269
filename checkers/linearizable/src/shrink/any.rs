//! Shrinking for checkers without removal rules.
//!
//! **Witnesses.** A part is a witness if the checker reports one anomaly of the whole history in the
//! same words, and no anomaly that the whole lacks. So it keeps the writes of what it reads, and
//! whatever a sentence sums up or counts. The elements of a set and the messages of a queue are
//! accounted for separately, so one of these leaves the reads together with its updates.
//!
//! **Method.** The first witness among parts of growing size is minimized: the operations of an
//! anomaly, these with the writes of what they read, all operations up to them, and the whole.

use std::borrow::Cow;

use danso_checkers_common::minimize::minimize;
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, Op, Progress, Value, Verdict};
use rustc_hash::FxHashSet;

use super::restrict::{Restricted, restrict_results};
use super::sources::Sources;
use super::{NOT_A_HISTORY, Refusal, Shrunk, Without, refuted};

/// The number of operations in all parts that were rejected, after which a large witness is final.
const MAX_WORK: usize = 1_000_000;

/// The anomalies of sets whose sentences also count the other elements.
const COUNTING: [&str; 2] = ["lost-element", "divergence"];

/// The smallest witness found for any of the reported anomalies, for a checker without removal rules.
///
/// # Errors
/// If the history is not refuted, or no part of it shows the same anomaly.
pub fn shrink_any(
    history: &History,
    checker: &dyn Checker,
    limits: &Limits,
) -> Result<Shrunk, Refusal> {
    smallest(history, checker, limits, Omitted::Nothing).map(|(shrunk, _)| shrunk)
}

/// Like [`shrink_any`], and returns the witness as a history. In that, a transaction that is needed
/// only for its writes has no result: its reads would need further writers, back to the first one.
/// The reads of a set lack the elements whose updates were left out.
///
/// # Errors
/// As [`shrink_any`].
pub fn shrink_to_part(
    history: &History,
    checker: &dyn Checker,
    limits: &Limits,
) -> Result<(Shrunk, Restricted), Refusal> {
    let omitted = if history.txn_keys() > 0 {
        Omitted::Reads
    } else if checker.anomalies().contains(&"lost-element") || checker.name() == "delivery" {
        Omitted::Elements
    } else {
        Omitted::Nothing
    };
    smallest(history, checker, limits, omitted)
}

/// What the results in a witness lack.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Omitted {
    Nothing,
    /// All of the transactions that the anomaly does not name.
    Reads,
    /// The elements whose updates are left out.
    Elements,
}

/// Where minimizing begins.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    Named,
    /// With their sources, but without the reads of these.
    Writes,
    Sources,
    AllSources,
    Prefix,
    Whole,
}

fn smallest(
    history: &History,
    checker: &dyn Checker,
    limits: &Limits,
    omitted: Omitted,
) -> Result<(Shrunk, Restricted), Refusal> {
    let whole = &refuted(history, checker, limits)?;
    // The progress display counts the objects of the whole history.
    let limits = &Limits { progress: Progress::default(), ..limits.clone() };
    let (sources, mut tried) = (Sources::new(history), 0);
    let elements = &arguments(history.ops().filter(|_| omitted == Omitted::Elements));
    let starts = [
        Start::Named,
        Start::Writes,
        Start::Sources,
        Start::AllSources,
        Start::Prefix,
        Start::Whole,
    ];
    for start in starts.into_iter().filter(|it| omitted == Omitted::Reads || *it != Start::Writes) {
        let rows = |anomaly: &Anomaly| {
            let mut named: Vec<u32> =
                anomaly.ops.iter().filter_map(|id| Some(history.op(*id)?.row() as u32)).collect();
            named.sort_unstable();
            named.dedup();
            let ops = named.iter().map(|row| history.row(*row as usize));
            let end = ops.map(|op| if op.is_ok() { op.res_rank() } else { op.inv_rank() }).max();
            match start {
                Start::Named => named,
                Start::Writes | Start::Sources | Start::AllSources => {
                    sources.add_to(history, &named, start == Start::AllSources)
                }
                Start::Prefix | Start::Whole => {
                    let ops = history
                        .ops()
                        .filter(|op| start == Start::Whole || Some(op.inv_rank()) <= end);
                    ops.map(|op| op.row() as u32).collect()
                }
            }
        };
        let in_time = whole.anomalies.iter().take_while(|_| !limits.stop.is_tripped());
        let mut candidates: Vec<_> = in_time.map(|it| (it, rows(it))).collect();
        candidates.sort_by_key(|(_, rows)| rows.len());
        for (anomaly, rows) in candidates {
            let omitted = match omitted {
                Omitted::Reads if start != Start::Writes => Omitted::Nothing,
                other => other,
            };
            let mut search =
                Search { history, checker, limits, whole, anomaly, omitted, elements, tried };
            if let Ok(part) = search.witness(&rows) {
                return Ok(search.minimize(rows, part));
            }
            tried = search.tried;
        }
    }
    Err(Refusal::Whole(match limits.stop.is_tripped() {
        true => "time ran out".to_owned(),
        false => format!("its operations alone do not show the same {}", whole.anomalies[0].name),
    }))
}

/// A key, and a value in it.
type Element = (Option<Value>, Value);

fn element(op: Op<'_>, value: &Value) -> Element {
    (op.key().map(Cow::into_owned), value.clone())
}

fn arguments<'h>(ops: impl Iterator<Item = Op<'h>>) -> FxHashSet<Element> {
    ops.filter(|op| !op.arg().is_nil()).map(|op| element(op, &op.arg())).collect()
}

/// The search for one anomaly.
struct Search<'a> {
    history: &'a History,
    checker: &'a dyn Checker,
    limits: &'a Limits,
    whole: &'a Finding,
    anomaly: &'a Anomaly,
    omitted: Omitted,
    /// The elements that the whole history updates, if any may be omitted.
    elements: &'a FxHashSet<Element>,
    tried: u64,
}

impl Search<'_> {
    fn part(&self, rows: &[u32]) -> Option<Restricted> {
        let ops = rows.iter().map(|row| self.history.row(*row as usize));
        let left = arguments(ops.filter(|_| self.omitted == Omitted::Elements));
        let is_left = |it: Element| left.contains(&it) || !self.elements.contains(&it);
        restrict_results(self.history, rows, History::NEVER, &|op, result| match (
            self.omitted,
            result.list(),
        ) {
            (Omitted::Reads, _)
                if op.ret_micro_ops().is_some() && !self.anomaly.ops.contains(&op.id()) =>
            {
                Value::Nil
            }
            (Omitted::Elements, Some(all)) if matches!(op.f(), "read" | "drain") => {
                Vec::from_iter(all.iter().filter(|it| is_left(element(op, it))).cloned()).into()
            }
            _ => result.clone(),
        })
    }

    /// The history of these rows if it is a witness, and otherwise what it is.
    fn witness(&mut self, rows: &[u32]) -> Result<Restricted, Without> {
        if rows.is_empty() {
            return Err(Without::Valid);
        }
        self.tried += 1;
        let part = self.part(rows).ok_or_else(|| Without::Unknown(NOT_A_HISTORY.to_owned()))?;
        let finding = self.checker.check(&part.history, self.limits);
        let found: Vec<Anomaly> = finding.anomalies.iter().map(|it| part.original(it)).collect();
        let is_same = |a: &Anomaly, b: &Anomaly| {
            (&a.name, &a.key, a.ops.first()) == (&b.name, &b.key, b.ops.first())
                && (a.because == b.because
                    || self.omitted == Omitted::Elements
                        && COUNTING.contains(&&*a.name)
                        && a.ops.iter().all(|id| b.ops.contains(id))
                    || part.is_renumbered() && without_ids(&a.because) == without_ids(&b.because))
        };
        // Only a few of the cycles among transactions are reported, and a part has no new ones.
        let is_cycle = |it: &Anomaly| self.checker.txn_certifier().is_some() && it.ops.len() > 1;
        let is_of_whole = |it: &Anomaly| {
            self.whole
                .anomalies
                .iter()
                .any(|other| is_same(it, other) || is_cycle(it) && it.name == other.name)
        };
        match finding.verdict {
            Verdict::Valid => Err(Without::Valid),
            Verdict::Unknown => Err(Without::Unknown(finding.reason)),
            // A check that is stopped may not have found everything.
            Verdict::Invalid if self.limits.stop.is_tripped() => Err(Without::Unfounded),
            Verdict::Invalid if !found.iter().all(is_of_whole) => Err(Without::Unfounded),
            Verdict::Invalid if found.iter().any(|it| is_same(it, self.anomaly)) => Ok(part),
            Verdict::Invalid => Err(Without::Other(found[0].name.to_string())),
        }
    }

    /// Removes all operations that can be removed.
    fn minimize(&mut self, start: Vec<u32>, mut part: Restricted) -> (Shrunk, Restricted) {
        let (stop, mut work, mut rows) = (self.limits.stop.child(), 0, start.clone());
        minimize(&(), vec![true; start.len()], &stop, |kept| {
            if stop.is_tripped() {
                return false;
            }
            let fewer: Vec<u32> =
                start.iter().zip(kept).filter(|it| *it.1).map(|it| *it.0).collect();
            let Ok(smaller) = self.witness(&fewer) else {
                work += fewer.len();
                if work > MAX_WORK.max(16 * start.len()) {
                    stop.trip();
                }
                return false;
            };
            (rows, part) = (fewer, smaller);
            true
        });
        let each = (0..rows.len()).map(|at| {
            let fewer = (!stop.is_tripped()).then(|| [&rows[..at], &rows[at + 1..]].concat())?;
            Some((self.history.row(rows[at] as usize).id(), self.witness(&fewer).err()?))
        });
        let each = each.collect::<Option<_>>().unwrap_or_default();
        let mut anomaly = self.anomaly.clone();
        anomaly.ops.retain(|id| {
            self.history.op(*id).is_some_and(|op| rows.binary_search(&(op.row() as u32)).is_ok())
        });
        let (upto, of, tried) = (History::NEVER, self.history.len(), self.tried);
        (Shrunk { rows, upto, anomaly, of, each, tried }, part)
    }
}

/// A sentence without the numbers of its operations, as in `#4` and `T4`.
fn without_ids(sentence: &str) -> Vec<&str> {
    sentence
        .split(['#', 'T'])
        .map(|it| it.trim_start_matches(|c: char| c.is_ascii_digit()))
        .collect()
}

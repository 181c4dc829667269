//! Decides a history against a Python class whose results the server chooses.
//!
//! A key with such a result that no client received gets a [`Solver`]. The ordinary search, which is
//! faster with many clients, takes turns with it. All keys take turns of growing length.
//!
//! The symbol for a lost result has one of the types that its operation returned elsewhere in the
//! history, so an id is null only if the operation has answered null. The solver finds a lost row or
//! update among dozens of unknown outcomes if the model stores each row in one place, and builds
//! lists with comprehensions and `sorted`. Otherwise, and for a list in the wrong order, its time is
//! exponential in those outcomes. Its refutation counts even if no replay on a real object confirms
//! it; the explanation then mentions that.

mod explain;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use danso_checkers::linearizable::ANOMALIES;
use danso_checkers::shrink::{Restricted, restrict, shrink_any};
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, Progress, Status, Verdict,
};

use crate::decide::{Decision, INSEPARABLE, NAME, needs_guess, original};
use crate::guesses;
use crate::session::Failure;
use crate::solver::{self, Closest, Solved, Solver};
use crate::steps::{Doubt, lock};

const FIRST_TURN: Duration = Duration::from_millis(500);

/// The time for the ordinary search to explain what a solver has refuted.
const EXPLANATION_TIME: Duration = Duration::from_secs(5);

/// The time for removing operations from a key that only a solver refutes.
const SHRINKING_TIME: Duration = Duration::from_secs(20);

/// A key with so many operations of unknown outcome gets a solver even if all its ids are known.
const MANY_UNKNOWN: usize = 6;

/// One key with a solver, or all other keys.
struct Part<'h> {
    ops: &'h Restricted,
    solver: Option<Solver<'h>>,
    /// The number of results that the server chose and no client received.
    unknown: usize,
    /// Whether the solver and the search may still decide it.
    is_solving: bool,
    is_searching: bool,
    /// The last finding of the search, or the final one.
    finding: Option<Finding>,
}

impl Part<'_> {
    fn is_open(&self) -> bool {
        self.is_solving || self.is_searching
    }

    fn conclude(&mut self, finding: Finding) {
        (self.is_solving, self.is_searching, self.finding) = (false, false, Some(finding));
    }
}

/// The operations of a history whose results the server chooses, if the model is a Python class.
fn chosen(decision: &Decision<'_>, history: &History) -> BTreeSet<String> {
    let session = &lock(decision.shared).session;
    history.fs().filter(|f| session.chooses(f)).map(str::to_owned).collect()
}

/// The rows of each key that gets a solver, and those of all others.
fn split(history: &History, chosen: &BTreeSet<String>) -> (Vec<Vec<u32>>, Vec<u32>) {
    let mut keys = BTreeMap::<_, Vec<Op<'_>>>::new();
    for op in history.ops().filter(|_| !chosen.is_empty()) {
        keys.entry(op.key_id()).or_default().push(op);
    }
    let (mut solved, mut others) = (Vec::new(), Vec::new());
    // The search rejects a history in which only some operations have a key.
    let is_mixed = keys.len() > 1 && keys.contains_key(&None);
    for ops in keys.values().filter(|_| !is_mixed) {
        let rows = ops.iter().map(|op| op.row() as u32);
        let unknown = ops.iter().filter(|op| op.status() == Status::Info).count();
        match unknown >= MANY_UNKNOWN || ops.iter().any(|op| needs_guess(*op, chosen)) {
            true => solved.push(rows.collect()),
            false => others.extend(rows),
        }
    }
    (solved, others)
}

/// The finding about a history.
///
/// # Errors
/// If the model is broken.
pub(super) fn decide(decision: &Decision<'_>, history: &History) -> Result<Finding, Failure> {
    let chosen = chosen(decision, history);
    let (solved, others) = split(history, &chosen);
    if solved.is_empty() {
        decision.history(history)
    } else {
        by_parts(decision, history, &solved, &others)
    }
}

/// As [`decide`], for one key that gets a solver if the model is a Python class.
pub(super) fn decide_with_solver(
    decision: &Decision<'_>,
    history: &History,
) -> Result<Finding, Failure> {
    if lock(decision.shared).session.driver().is_none() {
        return decision.history(history);
    }
    by_parts(decision, history, &[(0..history.len() as u32).collect()], &[])
}

fn by_parts(
    decision: &Decision<'_>,
    history: &History,
    solved: &[Vec<u32>],
    others: &[u32],
) -> Result<Finding, Failure> {
    let chosen = chosen(decision, history);
    let rows = solved.iter().map(Vec::as_slice).chain([others]).filter(|rows| !rows.is_empty());
    let histories: Option<Vec<_>> = rows.map(|it| restrict(history, it, History::NEVER)).collect();
    let Some(histories) = histories else { return Ok(Finding::unknown(NAME, INSEPARABLE)) };
    let samples = solver::samples(history, &chosen);
    let parts = histories.iter().enumerate().map(|(number, ops)| Part {
        ops,
        solver: (number < solved.len()).then(|| Solver::new(number, &ops.history, &samples)),
        unknown: ops.history.ops().filter(|op| needs_guess(*op, &chosen)).count(),
        is_solving: number < solved.len(),
        is_searching: true,
        finding: None,
    });
    let mut parts: Vec<Part<'_>> = parts.collect();
    let limit = match take_turns(decision, &mut parts, &chosen) {
        Ok(()) | Err(Failure::Time) => "time was up",
        Err(Failure::Memory) => "the memory limit was reached",
        Err(failure) => return Err(failure),
    };
    let (mut findings, mut undecided) = (Vec::new(), Vec::new());
    for part in parts {
        let limit = part.is_open().then_some(limit);
        match part.finding {
            Some(finding) => findings.push(original(part.ops, finding)),
            None => undecided.push(explain::Undecided {
                history: &part.ops.history,
                unknown: part.unknown,
                cause: part.solver.map(|solver| solver.cause).unwrap_or_default(),
                limit,
            }),
        }
    }
    findings.splice(..0, explain::undecided(&undecided));
    Ok(decision.merge(history, findings))
}

fn take_turns(
    decision: &Decision<'_>,
    parts: &mut [Part<'_>],
    chosen: &BTreeSet<String>,
) -> Result<(), Failure> {
    let (mut turn, mut open) = (FIRST_TURN, parts.len());
    let keys = |part: &Part<'_>| BTreeSet::from_iter(part.ops.history.ops().map(Op::key_id)).len();
    decision.limits.progress.objects(parts.iter().map(keys).sum::<usize>() as u64);
    while open > 0 {
        for part in parts.iter_mut().filter(|part| part.is_open()) {
            let began = Instant::now();
            while part.is_solving && began.elapsed() < turn && !decision.limits.stop.is_tripped() {
                solve(decision, part)?;
            }
            if part.is_searching {
                let time = match part.is_solving {
                    true if part.unknown > 0 => turn / 4,
                    false if open == 1 => Duration::MAX,
                    _ => turn,
                };
                search(decision, part, chosen, time)?;
            }
            let is_refuted = part.finding.as_ref().is_some_and(|it| it.verdict == Verdict::Invalid);
            if is_refuted || decision.limits.stop.is_tripped() {
                return Ok(());
            }
            if !part.is_open() {
                part.solver.iter().try_for_each(|it| it.end(&mut lock(decision.shared).session))?;
                (0..keys(part)).for_each(|_| decision.limits.progress.decided());
                open -= 1;
            }
        }
        turn = turn.saturating_mul(2);
    }
    Ok(())
}

fn solve(decision: &Decision<'_>, part: &mut Part<'_>) -> Result<(), Failure> {
    let (Some(solver), history) = (&mut part.solver, &part.ops.history) else { return Ok(()) };
    let solved = solver.advance(&mut lock(decision.shared).session)?;
    let finding = match solved {
        None => return Ok(()),
        Some(Solved::Undecided) => {
            part.is_solving = false;
            return Ok(());
        }
        Some(Solved::Valid) => Finding::valid(NAME, ""),
        Some(Solved::Void(step, seen)) => decision.undecided(history, &Doubt::Void(step, seen)),
        Some(Solved::Refuted { op, closest, by_summary }) => {
            let mut anomaly = anomaly(decision, history, op, closest.as_ref())?;
            let mut facts = vec![explain::unknown_outcomes(history, op, part.unknown)];
            facts.extend(closest.is_none().then(|| explain::not_replayed(by_summary)));
            anomaly.evidence.extend(facts.into_iter().map(Evidence::Text));
            Finding::invalid(NAME, vec![anomaly])
        }
    };
    part.conclude(explain::with_stats(finding, history));
    Ok(())
}

fn search(
    decision: &Decision<'_>,
    part: &mut Part<'_>,
    chosen: &BTreeSet<String>,
    time: Duration,
) -> Result<(), Failure> {
    let history = &part.ops.history;
    let (finding, is_cut) = within(decision, time, |decision| match part.unknown {
        0 => decision.history(history).map(Some),
        _ => decision.find_order(history, guesses::likely(history, chosen)),
    });
    part.is_searching = is_cut;
    match finding? {
        Some(finding) if finding.verdict == Verdict::Unknown => part.finding = Some(finding),
        // The explanation may be incomplete.
        Some(finding) if finding.verdict == Verdict::Invalid && is_cut => {
            let again = decision.history(history)?;
            part.conclude(if again.verdict == Verdict::Invalid { again } else { finding });
        }
        Some(finding) => part.conclude(finding),
        None => {}
    }
    Ok(())
}

/// The result of a decision that is stopped after this time, and whether it was stopped.
pub(super) fn within<T>(
    decision: &Decision<'_>,
    time: Duration,
    work: impl FnOnce(&Decision<'_>) -> T,
) -> (T, bool) {
    let (stop, progress) = (decision.limits.stop.child(), Progress::default());
    let limits = Limits { stop, progress, ..decision.limits.clone() };
    std::thread::scope(|scope| {
        let ((_working, ended), stop) = (channel::<()>(), &limits.stop);
        scope.spawn(move || {
            if ended.recv_timeout(time) == Err(RecvTimeoutError::Timeout) {
                stop.trip();
            }
        });
        (work(&Decision { limits: &limits, ..*decision }), stop.is_tripped())
    })
}

/// The rows of the operations that succeeded on the key of this one, and their history.
fn successes(history: &History, on: Op<'_>) -> Option<(Vec<u32>, Restricted)> {
    let ops = history.ops().filter(|op| op.is_ok() && op.key_id() == on.key_id());
    let rows: Vec<u32> = ops.map(|op| op.row() as u32).collect();
    restrict(history, &rows, History::NEVER).map(|part| (rows, part))
}

/// If operations of unknown outcome explain no part of a result, the ordinary explanation applies.
fn anomaly(
    decision: &Decision<'_>,
    history: &History,
    op: Op<'_>,
    closest: Option<&Closest<'_>>,
) -> Result<Anomaly, Failure> {
    if closest.is_none_or(|closest| closest.before.iter().all(|op| op.is_ok()))
        && let Some((_, part)) = successes(history, op)
    {
        let finding = within(decision, EXPLANATION_TIME, |it| it.history(&part.history)).0?;
        let mut anomalies = original(&part, finding).anomalies.into_iter();
        if let Some(anomaly) = anomalies.find(|it| it.ops.first() == Some(&op.id())) {
            return Ok(anomaly);
        }
    }
    Ok(explain::anomaly(op, closest))
}

/// As [`Decision::standalone`]. A key with a solver is reduced to the operations that succeeded, if
/// they show the anomaly in the same words, and otherwise by repeating the check.
pub(super) fn standalone(
    decision: &Decision<'_>,
    history: &History,
    anomaly: &Anomaly,
) -> Option<Vec<u32>> {
    let blamed = history.op(*anomaly.ops.first()?)?;
    let (solved, _) = split(history, &chosen(decision, history));
    let Some(key) = solved.iter().find(|rows| rows.contains(&(blamed.row() as u32))) else {
        return decision.standalone(history, anomaly);
    };
    let original =
        |kept: Vec<u32>, rows: &[u32]| kept.iter().map(|it| rows[*it as usize]).collect();
    let (rows, part) = successes(history, blamed)?;
    let finding = decision.history(&part.history).ok()?;
    if let Some(same) = finding.anomalies.iter().find(|it| it.because == anomaly.because) {
        return Some(original(decision.standalone(&part.history, same)?, &rows));
    }
    let part = restrict(history, key, History::NEVER)?;
    let shrunk = within(decision, SHRINKING_TIME, |it| shrink_any(&part.history, it, it.limits));
    Some(original(shrunk.0.ok()?.rows, key))
}

impl Checker for Decision<'_> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "a part of a history is linearizable"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        ANOMALIES
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        // A model may raise an exception for a part that lacks earlier operations.
        decide(&Decision { limits, ..*self }, history)
            .unwrap_or_else(|_| Finding::unknown(NAME, "the model fails on this part"))
    }
}

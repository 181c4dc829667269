//! Bounded staleness: each read returns a value that was current at some time in the past. The
//! smallest bound that holds is determined: how long ago that was at most, and how many writes ago
//! at least.
//!
//! A bound holds if the history is linearizable once each read may begin that much earlier (Golab,
//! Li and Shah 2011: Δ-atomicity). Greater bounds allow more, so bisection finds the smallest one, with
//! O(log t) checks of linearizability for a history of t nanoseconds.

use std::borrow::Cow;
use std::time::Duration;

use danso_eventual::{Object, eventual};
use danso_vocab::evidence::Mark;
use danso_vocab::time::human;
use danso_vocab::{
    Anomaly, Call, Checker, Event, History, HistoryBuilder, Limits, OpId, Outcome, Process,
    Progress, Status, Time, Verdict,
};

use super::Level;
use crate::analysis::{Analysis, Decision};
use crate::object::{ObjectKind, VERSIONED};
use crate::translate::as_register;

pub(super) const LEVEL: Level = Level {
    name: "bounded-staleness",
    implies: &[],
    anomalies: danso_linearizable::linearizable::ANOMALIES,
    objects: VERSIONED,
    decide,
};

/// The parameter for the greatest staleness that is allowed.
pub(crate) const PARAM: &str = "staleness";

/// The greatest number of operations for which the bound is exact. For others it is at most one
/// percent more than necessary.
const MAX_OPS_FOR_EXACT_BOUND: usize = 10_000;

fn decide(analysis: &Analysis<'_>) -> Decision {
    let (history, linearizable) = (analysis.translated, analysis.linearizability());
    match linearizable.verdict {
        Verdict::Valid => return Decision::Holds,
        Verdict::Unknown => return Decision::Undecided(linearizable.reason.clone()),
        Verdict::Invalid if history.end() == Time::ZERO => {
            return Decision::Undecided("the history has no times".to_owned());
        }
        Verdict::Invalid => {}
    }
    let limits = Limits { progress: Progress::default(), ..analysis.limits.clone() };
    let check = |delay: u64| {
        let (earlier, ids) = with_earlier_reads(history, delay)?;
        let finding = analysis.object.model.check(&earlier, &limits);
        let name = |id: &OpId| earlier.op(*id).map_or(*id, |op| ids[op.row()]);
        let renamed = |mark: &Mark| Mark { op: name(&mark.op), ..mark.clone() }.into();
        let first = finding.anomalies.into_iter().next();
        let anomaly = first.map(|first| Anomaly {
            ops: first.ops.iter().map(name).collect(),
            // The other lines name operations of the other history.
            evidence: first.marks().map(renamed).collect(),
            figure: None,
            because: format!("even if reads may be as old as the history: {}", first.name),
            ..first
        });
        Some((finding.verdict, finding.reason, anomaly))
    };
    let (mut low, mut high) = (0, history.end().0);
    match check(high) {
        Some((Verdict::Valid, ..)) => {}
        Some((Verdict::Invalid, _, Some(anomaly))) => return Decision::violated(anomaly),
        Some((_, why, _)) => return Decision::Undecided(why),
        None => return Decision::Undecided("the history is too long".to_owned()),
    }
    let is_exact = history.len() <= MAX_OPS_FOR_EXACT_BOUND;
    while high - low > if is_exact { 1 } else { 1_000.max(high / 100) } {
        let middle = low + (high - low) / 2;
        match check(middle) {
            Some((Verdict::Valid, ..)) => high = middle,
            Some((Verdict::Invalid, ..)) => low = middle,
            _ => break,
        }
    }
    let age = human(Duration::from_nanos(high));
    if let Some(allowed) = analysis.object.staleness.filter(|allowed| *allowed < high) {
        match check(allowed) {
            Some((Verdict::Valid, ..)) => {}
            Some((Verdict::Invalid, _, Some(anomaly))) => {
                let allowed = human(Duration::from_nanos(allowed));
                let because = format!("reads are up to {age} old, but may be at most {allowed}");
                return Decision::violated(Anomaly { because, ..anomaly });
            }
            Some((_, why, _)) => return Decision::Undecided(why),
            None => return Decision::Undecided("the history is too long".to_owned()),
        }
    }
    analysis.note(match versions(analysis, &limits) {
        Some(versions) => format!(
            "reads are at most {age} old, the oldest by at least {versions} write{}",
            if versions == 1 { "" } else { "s" }
        ),
        None => format!("reads are at most {age} old"),
    });
    Decision::Holds
}

/// How many writes the oldest read of a register lacks at least, if that is known.
fn versions(analysis: &Analysis<'_>, limits: &Limits) -> Option<u64> {
    if analysis.object.kind != ObjectKind::Register {
        return None;
    }
    let plain = as_register(analysis.history, analysis.object.implicit.deleted);
    let history = plain.as_ref().unwrap_or(analysis.history);
    let finding =
        eventual(Object::Register, analysis.object.implicit.initial.clone()).check(history, limits);
    finding.stats.get("versions-behind-max").copied().filter(|versions| *versions > 0)
}

/// The history in which each read began earlier, in a process of its own; and the ids that its
/// operations have in the other one.
fn with_earlier_reads(history: &History, delay: u64) -> Option<(History, Vec<OpId>)> {
    let last = history.ops().map(|op| op.process().0).max()?;
    let mut events = Vec::with_capacity(2 * history.len());
    for op in history.ops().filter(|op| op.status() != Status::Fail) {
        let is_read = matches!(op.f(), "read" | "get" | "contains" | "member");
        let (mut process, mut begin) = (op.process(), op.inv_time().0);
        if is_read {
            process = Process(last.checked_add(op.row() as u32 + 1)?);
            begin = begin.saturating_sub(delay);
        }
        let call = Call {
            f: Cow::Owned(op.f().to_owned()),
            key: op.key().map(Cow::into_owned),
            arg: op.arg().into_owned(),
        };
        let invoke = Event::Invoke { process, node: None, call };
        events.push((begin, op.id().0, Some(op.id()), invoke));
        if let (Some(ret), Some(end)) = (op.ret(), op.res_time()) {
            let outcome = Outcome::Ok(ret.into_owned());
            let complete = Event::Complete { process, outcome };
            events.push((end.0, op.res_index().unwrap_or(op.id().0), None, complete));
        }
    }
    events.sort_by_key(|(time, index, ..)| (*time, *index));
    let (mut builder, mut ids) = (HistoryBuilder::new(), Vec::new());
    for (time, _, id, event) in events {
        ids.extend(id);
        builder.push(Time(time), event).ok()?;
    }
    Some((builder.finish(), ids))
}

//! Detects a wrong `reads = true`.
//!
//! A run records such an operation as failed if its outcome is unknown. If it has an effect after
//! all, a correct system looks wrong. A change that no result shows, as in a cache, is harmless.

use danso_checkers::shrink::restrict;
use danso_vocab::{Anomaly, Event, History, Op, Outcome, Process, Status};

use crate::session::{Answer, Call, Failure, Given, Question, Session, StateId};

/// The number of changes by reads whose effect on results is tested before a run.
const MAX_TESTED: usize = 8;

fn advice(f: &str) -> String {
    format!("remove `reads = true` from workload.ops.{f}")
}

/// Performs calls one after another. Each has its name if it is declared to be a read.
///
/// # Errors
/// If such a call changes the result of another.
pub(super) fn rehearse(
    session: &mut Session,
    calls: &[(Call, Option<&str>)],
) -> Result<(), Failure> {
    let question = |state: StateId, call| Question { state, call, result: Given::Nothing };
    let (mut state, mut tested) = (0, 0);
    for &(call, read) in calls {
        let Some(&(_, next)) = session.ask(question(state, call))?.outcomes().first() else {
            continue;
        };
        if let Some(f) = read.filter(|_| next != state && tested < MAX_TESTED) {
            tested += 1;
            let all = |state| calls.iter().map(move |it| question(state, it.0));
            session.ask_all(&Vec::from_iter(all(state).chain(all(next))));
            for &(later, _) in calls {
                let without = session.ask(question(state, later))?;
                if has_new_result(&without, &*session.ask(question(next, later))?) {
                    return Err(Failure::Broken(format!(
                        "`{f}` is declared to be a read, but in the model {}, {} changes the result \
                         of a later {}; {}",
                        session.name(),
                        session.step(question(state, call)),
                        session.step(question(next, later)),
                        advice(f)
                    )));
                }
            }
        }
        state = next;
    }
    Ok(())
}

fn has_new_result(without: &Answer, with: &Answer) -> bool {
    let (without, with) = (without.outcomes(), with.outcomes());
    !without.is_empty() && with.iter().any(|new| without.iter().all(|old| old.0 != new.0))
}

/// The history of an anomaly's key in which the failed calls of `reads` have an unknown outcome.
/// `None` if there are none.
pub(super) fn as_unknown(history: &History, anomaly: &Anomaly, reads: &[&str]) -> Option<History> {
    let key = history.op(*anomaly.ops.first()?)?.key_id();
    let ops: Vec<Op<'_>> = history.ops().filter(|op| op.key_id() == key).collect();
    let is_dropped = |op: &Op<'_>| op.status() == Status::Fail && reads.contains(&op.f());
    ops.iter().find(|op| is_dropped(op))?;
    let rows: Vec<u32> = ops.iter().map(|op| op.row() as u32).collect();
    // No process continues after an unknown outcome, so each operation gets its own.
    let mut open = std::collections::BTreeMap::new();
    let mut events = restrict(history, &rows, History::NEVER)?.events;
    for (number, (_, _, event)) in (0..).zip(&mut events) {
        if let Event::Invoke { process, call, .. } = event {
            open.insert(process.0, (Process(number), reads.contains(&&*call.f)));
            *process = Process(number);
        } else if let Event::Complete { process, outcome } = event {
            let is_read;
            (*process, is_read) = open.remove(&process.0)?;
            if let (Outcome::Fail(reason), true) = (&*outcome, is_read) {
                *outcome = Outcome::Info(reason.clone());
            }
        }
    }
    History::from_events(events.into_iter().map(|(_, time, event)| (time, event))).ok()
}

/// The reason for a history that is wrong only if the failed calls of `f` had no effect.
pub(super) fn reason(f: &str) -> String {
    format!(
        "`{f}` is declared to be a read, so its calls of unknown outcome were recorded as failed; but \
         it changes the state of the model, and these calls may explain the results; {}, and run again",
        advice(f)
    )
}

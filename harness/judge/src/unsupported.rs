//! Nodes that failed after a call that danso's disk lacks. That says nothing about the system.

use std::time::Duration;

use danso_record::notes::{NodeNote, Phase, UnsupportedCall};
use danso_record::timeline::NodeEvent;
use danso_vocab::Time;

use crate::case::Case;

/// Other threads may still answer clients for this long after a fatal error.
const EXIT_TIME: Duration = Duration::from_millis(100);
/// A node that exits later than this did so for another reason.
const MAX_EXIT_TIME: Duration = Duration::from_secs(10);

/// The calls after which their nodes failed. A node that went on to serve has a fallback for its
/// call, which therefore excuses nothing.
pub(crate) fn fatal_calls(case: Case<'_>) -> Vec<UnsupportedCall> {
    let mut calls = UnsupportedCall::all(case.history);
    calls.retain(|call| is_fatal(case, call));
    calls
}

/// Why this failure of a node is not an anomaly, if one of the `fatal` calls precedes it.
pub(crate) fn doubt(fatal: &[UnsupportedCall], event: &NodeEvent<'_>) -> Option<String> {
    let own = fatal.iter().filter(|call| is_failure(call, event) && call.first <= event.time);
    let UnsupportedCall { node, call, .. } = own.max_by_key(|call| call.first)?;
    Some(format!("{node} failed after it had called {call}, which danso's disk lacks"))
}

fn is_failure(call: &UnsupportedCall, event: &NodeEvent<'_>) -> bool {
    event.nodes == [call.node]
        && matches!(
            event.what,
            NodeNote::Crashed(_) | NodeNote::Exited(_) | NodeNote::NotRecovered(_)
        )
}

fn is_fatal(Case { history, timeline, .. }: Case<'_>, call: &UnsupportedCall) -> bool {
    let mut events = timeline.nodes.events.iter();
    let Some(failure) = events.find(|event| event.time >= call.first && is_failure(call, event))
    else {
        return false;
    };
    let serving = call.first + EXIT_TIME;
    if timeline.phase(Phase::Load).is_some_and(|load| serving < load && load < failure.time) {
        return false;
    }
    // A fault may have ended the first caller.
    let since =
        timeline.nodes.starts(call.node, failure.time).into_iter().fold(call.first, Time::max);
    let mut answers = history.ops().filter(|op| op.is_ok() && op.node() == Some(call.node));
    (matches!(failure.what, NodeNote::NotRecovered(_)) || failure.time - since < MAX_EXIT_TIME)
        && !answers.any(|op| op.inv_time() > serving && op.res_time() <= Some(failure.time))
}

#[cfg(test)]
mod tests {
    use danso_record::Finding;
    use danso_vocab::event::note;
    use danso_vocab::{Call, Event, History, NodeId, Note, Outcome, Process, Value, Verdict};

    use super::*;

    /// n1 makes the call at 2 s, answers a client at `answer`, and `node` crashes at `crash`.
    fn judged(answer: u64, node: u16, crash: u64) -> Finding {
        let at = |second| Time::from(Duration::from_secs(second));
        let (process, n1) = (Process(0), NodeId(1));
        let call = Value::from_entries([("call", "ioctl 7".into()), ("at", 2_000_000_000.into())]);
        let events = vec![
            (at(answer), Event::Invoke { process, node: Some(n1), call: Call::new("read", ()) }),
            (at(answer), Event::Complete { process, outcome: Outcome::Ok(Value::Nil) }),
            (at(crash), Event::Note(Note::new(note::NODE_CRASHED, ()).nodes([NodeId(node)]))),
            (at(60), Event::Note(Note::new("unsupported-call", call).nodes([n1]))),
        ];
        let results = super::super::judge(
            &History::from_events(events).unwrap(),
            None,
            &[],
            Vec::new(),
            None,
        );
        results.findings.into_iter().find(|finding| finding.checker == "nodes").unwrap()
    }

    #[test]
    fn only_a_call_without_a_fallback_excuses_a_crash() {
        let excused = judged(1, 1, 4);
        assert_eq!(excused.verdict, Verdict::Unknown);
        assert!(excused.reason.contains("ioctl 7"), "{}", excused.reason);
        for (answer, node, crash) in [(3, 1, 4), (1, 2, 4), (1, 1, 1), (1, 1, 30)] {
            assert_eq!(judged(answer, node, crash).verdict, Verdict::Invalid, "{answer} {crash}");
        }
    }
}

//! Panics from which a node has recovered, as web servers do. Nothing shows what they left undone, so
//! they need a cause. A panic that ends its node is left to the rule "crashes".

use std::time::Duration;

use danso_record::inert;
use danso_record::notes::inspection::LoggedPanics;
use danso_record::notes::{DamagedNote, Phase, Recorded};
use danso_vocab::{NodeId, Property, Time, Unchecked};

use crate::case::Case;
use crate::unchecked::disturbances;

/// A node that ends this soon after a panic has not recovered from it.
const DYING: Duration = Duration::from_secs(2);
/// How long after the first success the system may still meet the remains of a fault, such as a dead connection.
const AFTERMATH: Duration = Duration::from_secs(1);
/// The most characters of a line that are shown.
const MAX_LINE_CHARS: usize = 200;

/// The first panic that no fault explains.
pub(crate) fn unexplained(case: Case<'_>) -> Result<Option<Unchecked>, DamagedNote> {
    let all = LoggedPanics::all(case.history)?;
    if all.is_empty() {
        return Ok(None);
    }
    let end = case.history.end();
    let mut periods = disturbances(case);
    for (_, to) in &mut periods {
        let success = case.history.ops().find(|op| op.inv_time() > *to && op.is_ok());
        *to = success.and_then(|op| op.res_time()).map_or(end, |time| time + AFTERMATH);
    }
    // The nodes are being stopped.
    periods.extend(case.timeline.phase(Phase::End).map(|from| (from, end)));
    Ok(all.into_iter().find_map(|(_, node, panics)| {
        let is_explained = |time: &Time| {
            periods.iter().any(|(from, to)| (from..=to).contains(&time)) || is_fatal(case, node, *time)
        };
        let when = match panics.times.into_iter().map(Time).find(|time| !is_explained(time)) {
            Some(time) => format!(" at {time}"),
            None if panics.has_untimed => String::new(),
            None => return None,
        };
        let node = node.map_or("a node".to_owned(), |node| node.to_string());
        Some(Property::Panics.unchecked(format!(
            "{node} recovered from a panic{when} that no fault explains (its first was `{}`): fix it, or \
             make it an anomaly with expect.logs-lack",
            inert::brief(&panics.line, MAX_LINE_CHARS)
        )))
    }))
}

fn is_fatal(case: Case<'_>, node: Option<NodeId>, time: Time) -> bool {
    let exits = node.map(|node| case.timeline.nodes.exits(node, time + DYING)).unwrap_or_default();
    // The line can be read after the exit.
    exits.iter().any(|(exit, _)| *exit + DYING >= time)
}

#[cfg(test)]
mod tests {
    use danso_record::Timeline;
    use danso_record::notes::{Exit, NodeNote};
    use danso_vocab::event::note;
    use danso_vocab::{Call, Event, History, Note, Outcome, Process, Value};

    use super::*;

    /// In a run of 20 s, n2 is down from 5 s to 6 s. Whether a panic of this node at this second is a doubt.
    fn is_doubt(node: u16, second: Option<u64>) -> bool {
        let time = |second: u64| second * 1_000_000_000;
        let of_n2 = |what: NodeNote<'_>| Event::Note(what.note().nodes([NodeId(2)]));
        let panics = LoggedPanics {
            line: "panic".into(),
            times: Vec::from_iter(second.map(time)),
            has_untimed: second.is_none(),
        };
        let events = [
            (5, of_n2(NodeNote::Exited(Exit::default()))),
            (6, of_n2(NodeNote::Up)),
            (7, Event::Invoke { process: Process(0), node: None, call: Call::new("read", ()) }),
            (8, Event::Complete { process: Process(0), outcome: Outcome::Ok(Value::Nil) }),
            (20, Event::Note(Note::new(note::PHASE, "end"))),
            (22, Event::Note(panics.note().nodes([NodeId(node)]))),
        ];
        let history =
            History::from_events(events.map(|(at, event)| (Time(time(at)), event))).unwrap();
        let (timeline, plan) = (Timeline::new(&history), crate::tests::plan(Vec::new()));
        unexplained(Case::new(&history, &timeline, &plan)).unwrap().is_some()
    }

    #[test]
    fn a_panic_needs_a_cause_at_its_time() {
        let doubted = |node| {
            Vec::from_iter([1, 4, 5, 9, 10, 21].into_iter().filter(|at| is_doubt(node, Some(*at))))
        };
        assert_eq!(doubted(1), [1, 4, 10]);
        assert_eq!(doubted(2), [1, 10], "the one at 4 s has ended n2");
        assert!(is_doubt(1, None));
    }
}

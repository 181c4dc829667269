//! A fault with `failover = true` has an effect only if another node becomes the leader.

use danso_record::Timeline;
use danso_record::fault::{expects_failover, is_action};
use danso_vocab::results::FaultStatus;
use danso_vocab::{NodeId, Nodes, Plan, Time};

use crate::status::JudgedFault;

/// Since when these nodes led.
type Leaders<'a> = (Time, &'a [NodeId]);

/// Adds the change of leader to the evidence of these faults, or that there was none. An election
/// may end after the fault has healed, so it counts until the next fault begins.
pub(super) fn require(timeline: &Timeline<'_>, plan: &Plan, reports: &mut [JudgedFault]) {
    let injections = || plan.schedule.injections.iter();
    let leaders = timeline.known_leaders();
    let starts: Vec<_> = injections()
        .zip(&*reports)
        .filter(|(it, _)| !is_action(&it.fault) || expects_failover(&it.fault))
        .filter_map(|(_, report)| report.start)
        .collect();
    for (injection, JudgedFault { report, .. }) in injections().zip(reports) {
        let applies = report.took_effect() && expects_failover(&injection.fault);
        let Some((start, stop)) = report.start.zip(report.stop).filter(|_| applies) else {
            continue;
        };
        let next = starts.iter().filter(|next| **next > stop).min();
        let known = leaders.partition_point(|(time, _)| next.is_none_or(|next| time <= next));
        let selected =
            if injection.fault.nodes == Nodes::Primaries { &report.nodes[..] } else { &[] };
        let successor = successor(&leaders[..known], start, selected);
        if successor.is_err() {
            report.status = FaultStatus::NoEffect;
        }
        report.effect += &match successor {
            Ok((time, node)) => format!("; {node} was the leader at {time}"),
            Err(why) => format!("; the test expects a failover, but {why}"),
        };
    }
}

/// The first new leader after `start`. The fault has `selected` these nodes as leaders, which can be
/// more recent than the last poll.
fn successor(
    leaders: &[Leaders<'_>],
    start: Time,
    selected: &[NodeId],
) -> Result<(Time, NodeId), &'static str> {
    let (earlier, later) = leaders.split_at(leaders.partition_point(|(time, _)| *time <= start));
    let (_, polled) = earlier
        .last()
        .or(later.first())
        .ok_or("no leader was known: the target needs a `primary` probe that succeeds")?;
    let is_new = |node: &&NodeId| !polled.contains(node) && !selected.contains(node);
    later
        .iter()
        .find_map(|(time, nodes)| Some((*time, *nodes.iter().find(is_new)?)))
        .ok_or("no other node became the leader: let the fault last longer")
}

#[cfg(test)]
mod tests {
    use danso_record::fault::RequiredEffect;
    use danso_vocab::event::note;
    use danso_vocab::{Event, FaultId, Note, Start, Value, Verdict};

    use super::*;
    use crate::tests::{good, judged, plan};

    /// A digit is a new leader and `-` none; a fault lasts from `(` to `)`.
    fn verdict(story: &str, required: RequiredEffect) -> Verdict {
        let mut plan = plan(vec![Start::At(Time(0)); story.matches('(').count()]);
        for injection in &mut plan.schedule.injections {
            injection.fault.args = Value::from_entries([("failover", true.into())]);
            required.store(&mut injection.fault);
        }
        let mut id = 0;
        let notes = story.chars().map(|step| match step {
            '(' => Note::new("kill", ()).nodes([NodeId(1)]).fault(FaultId(id)),
            ')' => {
                id += 1;
                let effect = Value::from_entries([("bit", true.into())]);
                Note::new(note::HEAL, effect).fault(FaultId(id - 1))
            }
            '-' => Note::new(note::LEADER, ()),
            node => Note::new(note::LEADER, ()).nodes([NodeId(node as u16 - u16::from(b'0'))]),
        });
        let mut events = good();
        events.splice(1..1, notes.map(Event::Note));
        judged(events, &plan).verdict
    }

    #[test]
    fn each_fault_needs_its_own_change_of_leader() {
        for story in ["1(2)", "1(-)2", "1(2)(1)", "1(2)1"] {
            assert_eq!(verdict(story, RequiredEffect::Each), Verdict::Valid, "{story}");
        }
        for story in ["()", "(1)", "1()", "1(-)1", "21()", "1()(2)", "1(2)()"] {
            assert_eq!(verdict(story, RequiredEffect::Each), Verdict::Unknown, "{story}");
        }
    }

    #[test]
    fn of_some_faults_one_is_enough() {
        assert_eq!(verdict("1()(2)()", RequiredEffect::Some), Verdict::Valid);
        assert_eq!(verdict("1()()", RequiredEffect::Some), Verdict::Unknown);
    }
}

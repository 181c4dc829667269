//! Nodes that exited on their own and were restarted, as `restart = "always"` asks. That is allowed,
//! but a run in which a service never stayed up has not tested it.

use std::time::Duration;

use danso_record::Finding;
use danso_record::notes::{Exit, NodeNote, Phase};
use danso_record::timeline::{NodeEvent, Nodes};
use danso_vocab::{NodeId, Time};

use crate::case::Case;

pub(crate) const NAME: &str = "restarts";
/// A node that exits this often may be in a restart loop.
const MIN_LOOP_EXITS: usize = 3;
/// How long such a node must have run at least once during the load, unless the load is short.
const MIN_UPTIME: Duration = Duration::from_secs(5);
/// The same if faults may have ended it, or a service that it depends on.
const MIN_UPTIME_WITH_FAULTS: Duration = Duration::from_secs(1);

/// Names the restarts; `None` if there were none.
pub(crate) fn judge(Case { history, timeline, plan, .. }: Case<'_>) -> Option<Finding> {
    let [load, heal, closing, end] = [Phase::Load, Phase::Heal, Phase::Closing, Phase::End]
        .map(|phase| timeline.first_phase(phase).unwrap_or(history.end()));
    let needed = match plan.is_some_and(|plan| plan.schedule.injections.is_empty()) {
        true => MIN_UPTIME.min((heal - load) / 3),
        false => MIN_UPTIME_WITH_FAULTS.min((heal - load) / 4),
    };
    let (mut restarted, mut unstable, mut total) = (Vec::new(), Vec::new(), 0);
    for node in timeline.named_nodes() {
        let exits = timeline.nodes.exits(node, end);
        let Some((last_time, Exit { status, .. })) = exits.last() else { continue };
        total += exits.len() as u64;
        let exited = match exits.len() {
            1 => format!("exited once, with {status}"),
            count => format!("exited {count} times, last with {status}"),
        };
        let loops = |from: Time, to: Time| {
            exits.iter().filter(|(time, _)| (from..=to).contains(time)).count() >= MIN_LOOP_EXITS
        };
        let longest = longest_run(&timeline.nodes, node, load, heal);
        if let Some((_, why)) = timeline.nodes.not_recovered().find(|(own, _)| own.contains(&node))
        {
            unstable.push(format!("after healing, {why}"));
        } else if loops(closing, end)
            || *last_time >= heal
                && is_unsettled(&timeline.nodes.starts(node, end), *last_time, end)
        {
            unstable.push(format!("{node} did not stay up after healing: it {exited}"));
        } else if loops(load, heal) && longest < needed {
            unstable.push(format!(
                "{node} never stayed up for more than {longest:.1?} during the load: it {exited}"
            ));
        } else {
            restarted.push(format!("{node} {exited}, and was restarted"));
        }
    }
    let finding = match (unstable.is_empty(), restarted.is_empty()) {
        (true, true) => return None,
        (true, false) => Finding::valid(NAME, restarted.join("; ")),
        (false, _) => Finding::unknown(NAME, unstable.join("; ")),
    };
    Some(finding.stat("exits", total))
}

/// Whether a node exited soon after a start, and the run ended before it had stayed up again.
fn is_unsettled(starts: &[Time], exit: Time, end: Time) -> bool {
    let starts = || starts.iter().copied();
    let started = starts().rfind(|time| *time <= exit).unwrap_or(exit);
    let is_back = starts().any(|time| time > exit) && end - exit >= MIN_UPTIME_WITH_FAULTS;
    exit - started < MIN_UPTIME && !is_back
}

/// The longest time that a node ran until `to`, of the runs that lasted until `from` or later.
fn longest_run(nodes: &Nodes<'_>, node: NodeId, from: Time, to: Time) -> Duration {
    let (mut longest, mut up) = (Duration::ZERO, None);
    for NodeEvent { time, what, .. } in nodes.starts_and_ends(node, to) {
        if what == NodeNote::Up {
            up = Some(time);
        } else if let Some(since) = up.take()
            && time >= from
        {
            longest = longest.max(time - since);
        }
    }
    longest.max(up.map(|since| to - since).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use danso_vocab::event::note;
    use danso_vocab::{Event, History, Note, Verdict};

    use super::*;

    /// Judges a run of 10 s in which n1 exits at these milliseconds and restarts at once.
    fn judged(exits: &[u64], more: Option<Note>) -> Option<(Verdict, String)> {
        let of_node = |what: NodeNote<'_>| what.note().nodes([NodeId(1)]);
        let phases = [(100, "load"), (10_100, "heal"), (11_000, "closing"), (12_000, "end")];
        let mut notes = Vec::from(phases.map(|(at, name)| (at, Note::new(note::PHASE, name))));
        notes.push((0, of_node(NodeNote::Up)));
        for at in exits {
            let exit = Exit { status: "exit status 1", ..Exit::default() };
            notes.push((*at, of_node(NodeNote::Exited(exit))));
            notes.push((at + 1, of_node(NodeNote::Up)));
        }
        notes.extend(more.map(|note| (10_900, note.nodes([NodeId(1)]))));
        notes.sort_by_key(|(at, _)| *at);
        let events = notes.into_iter().map(|(at, note)| (Time(at * 1_000_000), Event::Note(note)));
        let history = History::from_events(events).unwrap();
        let findings = crate::judge(&history, None, &[], Vec::new(), None).findings;
        findings.into_iter().find(|f| f.checker == NAME).map(|f| (f.verdict, f.reason))
    }

    #[test]
    fn restarts_are_named() {
        assert_eq!(judged(&[], None), None);
        assert_eq!(judged(&[12_100], None), None, "the nodes are being stopped");
        assert_eq!(judged(&[11_500], None).unwrap().0, Verdict::Valid, "it had stayed up");
        let said = "n1 exited 4 times, last with exit status 1, and was restarted".to_owned();
        assert_eq!(judged(&[2_000, 2_100, 2_300, 2_700], None), Some((Verdict::Valid, said)));
    }

    #[test]
    fn a_node_that_does_not_stay_up_is_not_valid() {
        let always: Vec<u64> = (1..20).map(|i| i * 510).collect();
        let not_recovered = NodeNote::NotRecovered("n1 does not stay up").note();
        for (exits, more, says) in [
            (&always[..], None, "n1 never stayed up for more than 510.0ms during the load"),
            (&[11_100, 11_300, 11_700], None, "n1 did not stay up after healing"),
            (&[9_000, 11_500], None, "n1 did not stay up after healing"),
            (&[5_000], Some(not_recovered), "after healing, n1 does not stay up"),
        ] {
            let (verdict, reason) = judged(exits, more).unwrap();
            assert!(verdict == Verdict::Unknown && reason.starts_with(says), "{reason}");
        }
    }
}

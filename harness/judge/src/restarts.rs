//! Nodes that exited on their own and were restarted, as `restart = "always"` asks. That is allowed,
//! but a run in which a service never stayed up has not tested it.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::cluster::{NODE_EXITED, NOT_RECOVERED};
use danso_vocab::event::note;
use danso_vocab::{Finding, History, NodeId, Note, Plan, Time, Value};

const NAME: &str = "restarts";
/// A node that exits this often may be in a restart loop.
const MIN_LOOP_EXITS: usize = 3;
/// How long such a node must have run at least once during the load, unless the load is short.
const MIN_UPTIME: Duration = Duration::from_secs(5);
/// The same if faults may have ended it, or a service that it depends on.
const MIN_UPTIME_WITH_FAULTS: Duration = Duration::from_secs(1);

/// The notes about one node, in order.
type Notes<'h> = [(Time, &'h Note)];

/// Names the restarts; `None` if there were none.
pub(crate) fn judge(history: &History, plan: Option<&Plan>) -> Option<Finding> {
    let phase = |name: &str| {
        let is = |note: &Note| note.f == note::PHASE && note.value.str() == Some(name);
        history.notes().find(|(_, _, note)| is(note)).map_or(history.end(), |(_, time, _)| time)
    };
    let [load, heal, closing, end] = ["load", "heal", "closing", "end"].map(phase);
    let mut nodes = BTreeMap::<NodeId, Vec<(Time, &Note)>>::new();
    for (_, time, note) in history.notes().filter(|(_, time, _)| *time <= end) {
        note.nodes.iter().for_each(|node| nodes.entry(*node).or_default().push((time, note)));
    }
    let needed = match plan.is_some_and(|plan| plan.schedule.injections.is_empty()) {
        true => MIN_UPTIME.min((heal - load) / 3),
        false => MIN_UPTIME_WITH_FAULTS.min((heal - load) / 4),
    };
    let (mut restarted, mut unstable, mut total) = (Vec::new(), Vec::new(), 0);
    for (node, notes) in &nodes {
        let exits: Vec<_> = notes.iter().filter(|(_, note)| note.f == NODE_EXITED).collect();
        let Some((last_time, last)) = exits.last() else { continue };
        total += exits.len() as u64;
        let status = last.value.get("status").and_then(Value::str).unwrap_or_default();
        let exited = match exits.len() {
            1 => format!("exited once, with {status}"),
            count => format!("exited {count} times, last with {status}"),
        };
        let loops = |from: Time, to: Time| {
            exits.iter().filter(|(time, _)| (from..=to).contains(time)).count() >= MIN_LOOP_EXITS
        };
        let longest = longest_run(notes, load, heal);
        if let Some((_, note)) = notes.iter().find(|(_, note)| note.f == NOT_RECOVERED) {
            unstable.push(format!("after healing, {}", note.value.str().unwrap_or_default()));
        } else if loops(closing, end) || *last_time >= heal && is_unsettled(notes, *last_time, end)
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
fn is_unsettled(notes: &Notes<'_>, exit: Time, end: Time) -> bool {
    let starts = || notes.iter().filter(|(_, note)| note.f == note::NODE_UP).map(|(time, _)| *time);
    let started = starts().rfind(|time| *time <= exit).unwrap_or(exit);
    let is_back = starts().any(|time| time > exit) && end - exit >= MIN_UPTIME_WITH_FAULTS;
    exit - started < MIN_UPTIME && !is_back
}

/// The longest time that a node ran until `to`, of the runs that lasted until `from` or later.
fn longest_run(notes: &Notes<'_>, from: Time, to: Time) -> Duration {
    let (mut longest, mut up) = (Duration::ZERO, None);
    for (time, note) in notes.iter().take_while(|(time, _)| *time <= to) {
        match &*note.f {
            note::NODE_UP => up = Some(*time),
            note::NODE_DOWN | NODE_EXITED => {
                let ran = up.take().filter(|_| *time >= from).map(|since| *time - since);
                longest = longest.max(ran.unwrap_or_default());
            }
            _ => {}
        }
    }
    longest.max(up.map(|since| to - since).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Event, Verdict};

    use super::*;

    /// Judges a run of 10 s in which n1 exits at these milliseconds and restarts at once.
    fn judged(exits: &[u64], more: Option<Note>) -> Option<(Verdict, String)> {
        let of_node = |f, value: Value| Note::new(f, value).nodes([NodeId(1)]);
        let phases = [(100, "load"), (10_100, "heal"), (11_000, "closing"), (12_000, "end")];
        let mut notes = Vec::from(phases.map(|(at, name)| (at, Note::new(note::PHASE, name))));
        notes.push((0, of_node(note::NODE_UP, Value::Nil)));
        for at in exits {
            let status = Value::from_entries([("status", "exit status 1".into())]);
            notes.push((*at, of_node(NODE_EXITED, status)));
            notes.push((at + 1, of_node(note::NODE_UP, Value::Nil)));
        }
        notes.extend(more.map(|note| (10_900, note.nodes([NodeId(1)]))));
        notes.sort_by_key(|(at, _)| *at);
        let events = notes.into_iter().map(|(at, note)| (Time(at * 1_000_000), Event::Note(note)));
        judge(&History::from_events(events).unwrap(), None).map(|f| (f.verdict, f.reason))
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
        let not_recovered = Note::new(NOT_RECOVERED, "n1 does not stay up");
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

//! The coverage of a run: which events were observed, during which faults, and in which
//! order. It needs no knowledge of the system: the events are what every run records and what its
//! nodes print.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::Timeline;
use danso_record::notes::{NodeNote, Phase};
use danso_record::template::{fragment, template};
use danso_record::timeline::NodeEvent;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{History, Status, Time};

use crate::experiment::faults::{Combination, FaultWindow, recovery, windows};

/// An operation is slow if it took this many times as long as half of those with its name, and at
/// least [`MIN_SLOW_LATENCY`].
const SLOW_FACTOR: u32 = 10;
const MIN_SLOW_LATENCY: Duration = Duration::from_millis(100);
/// The number of different templates of one run; more are ignored.
const MAX_TEMPLATES: usize = 500;
/// A template with more lines than this describes the load, not an event.
const MAX_EVENT_LINES: usize = 64;
/// The number of texts kept to start faults on.
const MAX_TEXTS: usize = 20;

/// What a run showed.
#[derive(Debug, Default)]
pub(crate) struct Coverage {
    /// Events; events during a fault; pairs of successive events. Each with its first time since
    /// the load began, if that is known.
    pub(crate) points: BTreeMap<String, Option<Duration>>,
    /// The faults that took effect.
    pub(crate) combinations: BTreeSet<Combination>,
    /// Texts in lines that nodes printed.
    pub(crate) texts: Vec<String>,
    /// How long the cluster took to serve again after faults.
    pub(crate) recovery: Option<Duration>,
}

impl Coverage {
    /// The coverage recorded in a history of `nodes` nodes, and in their output.
    pub(crate) fn new(history: &History, nodes: usize, logs: &[String]) -> Coverage {
        let timeline = Timeline::new(history);
        let windows = windows(&timeline, nodes);
        let load = timeline.phase(Phase::Load).unwrap_or_default();
        let mut events = Events { windows: &windows, load, seen: BTreeMap::new() };
        events.add_cluster_events(&timeline);
        events.add_client_events(history);
        let texts = events.add_log_events(logs);
        let points = events.seen;
        let recovery = recovery(history, &windows);
        let combinations: BTreeSet<_> =
            windows.into_iter().map(|window| (window.kind, window.role)).collect();
        Coverage { points, combinations, texts, recovery }
    }
}

struct Events<'a> {
    windows: &'a [FaultWindow],
    load: Time,
    seen: BTreeMap<String, Option<Duration>>,
}

impl Events<'_> {
    fn add(&mut self, event: &str, time: Time) {
        let during = self.windows.iter().filter(|w| w.start <= time && time <= w.stop);
        for window in during {
            self.first(format!("{event} during {}", window.kind), time);
        }
        self.first(event.to_owned(), time);
    }

    fn first(&mut self, point: String, time: Time) {
        let since = Duration::from_nanos(time.0.saturating_sub(self.load.0));
        match self.seen.entry(point) {
            Entry::Vacant(entry) => drop(entry.insert(Some(since))),
            // Operations are not in the order of their completions.
            Entry::Occupied(mut entry) => {
                let earlier = entry.get().is_none_or(|known| since < known);
                if earlier {
                    entry.insert(Some(since));
                }
            }
        }
    }

    /// Nodes and leaders, from the start of the load on.
    fn add_cluster_events(&mut self, timeline: &Timeline<'_>) {
        let Some(&(started, _)) = timeline.phases.first() else { return };
        let mut events = Vec::new();
        let mut had_leader = false;
        for (time, leaders) in &timeline.leaders {
            let event = match leaders.len() {
                0 => "no leader",
                1 if had_leader => "another leader",
                1 => "a leader",
                _ => "several leaders",
            };
            events.push((*time, event));
            had_leader = !leaders.is_empty();
        }
        for NodeEvent { time, what, .. } in &timeline.nodes.events {
            let event = match what {
                NodeNote::Up => "start of a node",
                NodeNote::Down(_) => "end of a node",
                NodeNote::Exited(_) => "exit of a node",
                NodeNote::Crashed(_) => "crash of a node",
                _ => continue,
            };
            events.push((*time, event));
        }
        events.retain(|(time, _)| *time >= started);
        events.sort_by_key(|(time, _)| *time);
        let mut before = "start of the load";
        for (time, event) in events {
            self.add(event, time);
            self.first(format!("{before}, then {event}"), time);
            before = event;
        }
    }

    /// Errors and unusual latencies.
    fn add_client_events(&mut self, history: &History) {
        let mut latencies = BTreeMap::<&str, Vec<Duration>>::new();
        for op in history.ops().filter(|op| op.is_ok()) {
            latencies.entry(op.f()).or_default().extend(op.latency());
        }
        let slow = |mut all: Vec<Duration>| {
            let middle = all.len() / 2;
            let median = all.select_nth_unstable(middle).1;
            (*median * SLOW_FACTOR).max(MIN_SLOW_LATENCY)
        };
        let some = latencies.into_iter().filter(|(_, all)| !all.is_empty());
        let slow: BTreeMap<&str, Duration> = some.map(|(f, all)| (f, slow(all))).collect();
        for op in history.ops() {
            let Some(time) = op.res_time() else { continue };
            match (op.status(), op.reason()) {
                (Status::Ok, _) => {
                    if op.latency().zip(slow.get(op.f())).is_some_and(|(took, slow)| took >= *slow)
                    {
                        self.add(&format!("slow {}", op.f()), time);
                    }
                }
                (status, reason) => {
                    let certain = if status == Status::Fail { "failed" } else { "without outcome" };
                    let reason = reason.unwrap_or_default();
                    // The values of a mismatch differ in every run.
                    let reason = template(if ErrorCode::Mismatch.is_code_of(reason) {
                        ErrorCode::Mismatch.word()
                    } else {
                        reason
                    });
                    self.add(&format!("{} {certain}: {reason}", op.f()), time);
                }
            }
        }
    }

    /// The lines that nodes printed, and their order on each node. Returns texts in them.
    fn add_log_events(&mut self, logs: &[String]) -> Vec<String> {
        let mut counts = BTreeMap::<String, usize>::new();
        let mut printed = Vec::new();
        for log in logs {
            let mut lines = Vec::new();
            for line in log.lines().map(template).filter(|line| !line.is_empty()) {
                if counts.len() < MAX_TEMPLATES || counts.contains_key(&line) {
                    *counts.entry(line.clone()).or_default() += 1;
                    lines.push(line);
                }
            }
            printed.push(lines);
        }
        let rare = |line: &String| counts[line] <= MAX_EVENT_LINES;
        for lines in &printed {
            let mut lines: Vec<&String> = lines.iter().filter(|line| rare(line)).collect();
            lines.dedup();
            let pairs = lines.windows(2).map(|pair| format!("`{}`, then `{}`", pair[0], pair[1]));
            self.seen.extend(pairs.map(|pair| (pair, None)));
        }
        for (line, count) in &counts {
            self.seen.insert(format!("`{line}`"), None);
            // How often matters less the more often it is.
            let often = [2, 4, 8, 16].into_iter().rfind(|least| count >= least);
            if let Some(often) = often.filter(|_| rare(line)) {
                self.seen.insert(format!("`{line}` at least {often} times"), None);
            }
        }
        let lines = counts.keys().filter(|line| rare(line));
        let texts: BTreeSet<&str> = lines.filter_map(|line| fragment(line)).collect();
        texts.into_iter().take(MAX_TEXTS).map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::event::note;
    use danso_vocab::{Call, Event, FaultId, NodeId, Note, Outcome, Process, Value};

    use super::*;
    use crate::experiment::faults::FaultRole;

    #[test]
    fn events_are_seen_with_their_faults_and_their_order() {
        let call = |process, outcome| {
            let process = Process(process);
            let invoke = Event::Invoke { process, node: None, call: Call::new("read", ()) };
            [invoke, Event::Complete { process, outcome }]
        };
        let heal = Value::from_entries([("bit", true.into())]);
        let mut events = vec![
            Event::Note(Note::new(note::NODE_UP, ()).nodes([NodeId(1)])),
            Event::Note(Note::new(note::PHASE, "load")),
            Event::Note(Note::new(note::LEADER, ()).nodes([NodeId(1)])),
        ];
        events.extend(call(1, Outcome::Ok(Value::Nil)));
        events.push(Event::Note(Note::new("kill", ()).nodes([NodeId(1)]).fault(FaultId(0))));
        events.extend(call(1, Outcome::Info("timeout after 17 ms".into())));
        events.push(Event::Note(Note::new(note::LEADER, ()).nodes([NodeId(2)])));
        events.push(Event::Note(Note::new(note::HEAL, heal).fault(FaultId(0))));
        events.push(Event::Note(Note::new(note::NODE_UP, ()).nodes([NodeId(1)])));
        let history = History::from_events((1..).map(Time).zip(events)).unwrap();
        let logs = ["became leader term=1\nbecame follower term=2\n".to_owned(), String::new()];
        let seen = Coverage::new(&history, 3, &logs);
        for wanted in [
            "another leader",
            "another leader during kill",
            "another leader, then start of a node",
            "start of the load, then a leader",
            "read without outcome: timeout after # ms during kill",
            "`became leader term=#`, then `became follower term=#`",
        ] {
            assert!(seen.points.contains_key(wanted), "{wanted}: {:#?}", seen.points);
        }
        // Not before the load, and not after the fault.
        assert!(!seen.points.contains_key("start of a node during kill"));
        // The load began at 2 ns, and the second leader led from 9 ns on.
        assert_eq!(seen.points["another leader"], Some(Duration::from_nanos(7)));
        assert_eq!(seen.combinations, [("kill".to_owned(), FaultRole::Leader)].into());
        assert_eq!(seen.texts, ["became follower term=", "became leader term="]);
    }

    #[test]
    fn a_busy_log_has_few_points() {
        let log: String = (0..5_000).map(|i| format!("request {i}\nanswer {i}\n")).collect();
        let seen = Coverage::new(&History::default(), 1, &[log]);
        assert_eq!(seen.points.len(), 2);
        let word = |i: usize| char::from(b'a' + (i % 26) as u8).to_string().repeat(1 + i / 26);
        let log: String = (0..5_000).map(|i| word(i) + "\n").collect();
        assert!(Coverage::new(&History::default(), 1, &[log]).points.len() <= 2 * MAX_TEMPLATES);
    }
}

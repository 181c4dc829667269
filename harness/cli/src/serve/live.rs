//! [`Followers`]: histories read while they are being written.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use danso_record::notes::RunNote;
use danso_record::timeline::ListedEvent;
use danso_record::{NodeNames, Timeline};
use danso_reports::browse::{Live, Moment, Run};
use danso_vocab::codec::json;
use danso_vocab::event::note;
use danso_vocab::history::{Counts, Status};
use danso_vocab::point::POINTS;
use danso_vocab::scenario::Scenario;
use danso_vocab::{FaultId, NodeId, Note, Plan, Time, Value};

use super::root::RelativePath;

/// The maximum number of runs that are followed at once.
const MAX_FOLLOWERS: usize = 8;
/// The maximum number of bytes read for one request of a page.
const MAX_READ_BYTES: u64 = 32 << 20;
/// The number of seconds that are kept: more than a day.
const MAX_SECONDS: usize = 100_000;
/// The number of events that are shown.
const MAX_EVENTS: usize = 14;
/// The number of notes that are kept.
const MAX_NOTES: usize = 100_000;
/// The number of operations, nodes and faults that are named.
const MAX_NAMES: usize = 256;

/// The runs that browsers currently show.
#[derive(Default)]
pub(super) struct Followers {
    all: Mutex<HashMap<RelativePath, Arc<Mutex<Follower>>>>,
}

impl Followers {
    /// The follower of a run.
    pub(super) fn get(&self, place: &RelativePath) -> Arc<Mutex<Follower>> {
        let mut all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= MAX_FOLLOWERS && !all.contains_key(place) {
            // The histories of runs that are still viewed are read again from the start.
            all.clear();
        }
        all.entry(place.clone()).or_default().clone()
    }

    /// Removes a run that is over.
    pub(super) fn forget(&self, place: &RelativePath) {
        self.all.lock().unwrap_or_else(PoisonError::into_inner).remove(place);
    }
}

/// The content of a history so far.
#[derive(Default)]
pub(super) struct Follower {
    /// Bytes read, up to the end of a line.
    read: u64,

    now: Duration,
    counts: BTreeMap<String, Counts>,
    seconds: Vec<Counts>,
    /// The phases and the latest other notes, each with its time.
    latest: VecDeque<(Time, Note)>,
}

impl Follower {
    /// Reads the new part of the history.
    ///
    /// # Errors
    /// If the history cannot be read.
    pub(super) fn read(&mut self, mut file: File) -> io::Result<()> {
        file.seek(SeekFrom::Start(self.read))?;
        let mut bytes = Vec::new();
        file.take(MAX_READ_BYTES).read_to_end(&mut bytes)?;
        // The last line may not be complete yet.
        let whole = bytes.iter().rposition(|b| *b == b'\n').map_or(0, |end| end + 1);
        for line in bytes[..whole].split(|b| *b == b'\n') {
            let event = std::str::from_utf8(line).ok().and_then(|line| json::from_str(line).ok());
            if let Some(event) = event {
                self.take(&event);
            }
        }
        self.read += whole as u64;
        Ok(())
    }

    fn take(&mut self, event: &Value) {
        let text = |name: &str| event.get(name).and_then(Value::str).unwrap_or_default();
        let time = event.get("time").and_then(Value::int).and_then(|t| u64::try_from(t).ok());
        self.now = self.now.max(Duration::from_nanos(time.unwrap_or(0)));
        if event.get("process").and_then(Value::str).is_some() {
            return self.note(event, text("f"));
        }
        let status = match text("type") {
            "ok" => Status::Ok,
            "fail" => Status::Fail,
            "info" => Status::Info,
            _ => return,
        };
        let f = text("f");
        if self.counts.len() < MAX_NAMES || self.counts.contains_key(f) {
            self.counts.entry(f.to_owned()).or_default().add(status);
        }
        let second = self.now.as_secs() as usize;
        if second < MAX_SECONDS {
            self.seconds.resize(self.seconds.len().max(second + 1), Counts::default());
            self.seconds[second].add(status);
        }
    }

    fn note(&mut self, event: &Value, f: &str) {
        // Clock readings, points and scenarios are many or large: they are for the report.
        if [note::HISTORY, note::CLOCK_OFFSET, POINTS, Scenario::NOTE].contains(&f) {
            return;
        }
        let nodes = event.get("nodes").and_then(Value::list).unwrap_or_default();
        let note = Note {
            f: f.to_owned().into(),
            fault: event.get("fault").and_then(|id| id.int()?.try_into().ok()).map(FaultId),
            nodes: nodes
                .iter()
                .take(MAX_NAMES)
                .filter_map(|node| node.str()?.parse().ok())
                .collect(),
            value: event.get("value").cloned().unwrap_or_default(),
        };
        if self.latest.len() == MAX_NOTES {
            let oldest = self.latest.iter().position(|(_, kept)| kept.f != note::PHASE);
            self.latest.remove(oldest.unwrap_or(0));
        }
        self.latest.push_back((self.now.into(), note));
    }

    fn timeline(&self) -> Timeline<'_> {
        Timeline::from_notes(
            (0..).zip(&self.latest).map(|(index, (time, note))| (index, *time, note)),
        )
    }

    /// The page; `len` is the current length of the history.
    pub(super) fn page(&self, run: &Run, plan: &Plan, len: u64) -> String {
        let run = Run { counts: self.counts.clone(), ..run.clone() };
        let timeline = self.timeline();
        let states = timeline.named_nodes().into_iter().take(MAX_NAMES).filter_map(|node| {
            Some((node.to_string(), timeline.nodes.state(node, self.now.into())?.word().to_owned()))
        });
        let behind = (len > self.read + MAX_READ_BYTES / 32).then(|| self.read as f64 / len as f64);
        danso_reports::browse::live(&Live {
            run: &run,
            phase: timeline.phases.last().map_or("", |(_, phase)| phase.word()),
            now: self.now,
            planned: plan.load.time,
            seconds: &self.seconds,
            active: active(&timeline),
            nodes: states.collect(),
            moments: &moments(&timeline),
            behind,
        })
    }
}

/// `kill on n1, n2`.
fn on(name: &str, nodes: &[NodeId]) -> String {
    if nodes.is_empty() {
        name.to_owned()
    } else {
        format!("{name} on {}", NodeNames::default().join(nodes, ", "))
    }
}

/// The faults that have not healed.
fn active(timeline: &Timeline<'_>) -> Vec<String> {
    let active = timeline.faults.injected.iter().filter(|fault| fault.healing.is_none());
    active.take(MAX_NAMES).map(|fault| on(fault.what.kind, fault.nodes)).collect()
}

/// The last events, the latest first.
fn moments(timeline: &Timeline<'_>) -> Vec<Moment> {
    let moment = |event: &ListedEvent<'_>| {
        let what = match (&event.what, event.fault) {
            (Some(RunNote::Phase(phase)), _) => format!("phase {}", phase.word()),
            (Some(RunNote::Healed(healed)), Some(id)) => {
                let fault = timeline.faults.get(id).map(|fault| on(fault.what.kind, fault.nodes));
                format!("healed: {}: {}", fault.unwrap_or_default(), healed.effect)
            }
            (Some(RunNote::FaultFailed(why)), Some(id)) => format!("fault {id} failed: {why}"),
            (_, None) if !event.details.is_nil() => {
                format!("{}: {}", on(event.name, event.nodes), event.details)
            }
            _ => on(event.name, event.nodes),
        };
        Moment { at: event.time.since_start(), what: what.chars().take(400).collect() }
    };
    timeline.listing.iter().rev().take(MAX_EVENTS).map(moment).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use danso_record::notes::Phase;

    use super::*;

    #[test]
    fn a_history_is_read_as_it_grows() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let mut follower = Follower::default();
        let lines = [
            r#"{"format":1,"index":0,"time":0,"process":"nemesis","type":"info","f":"history","value":null}"#,
            r#"{"index":1,"time":1,"process":"nemesis","type":"info","f":"node-up","value":null,"nodes":["n1"]}"#,
            r#"{"index":2,"time":2,"process":"nemesis","type":"info","f":"phase","value":"load"}"#,
            r#"{"index":3,"time":3,"process":0,"type":"invoke","f":"read","value":null}"#,
            r#"{"index":4,"time":1500000000,"process":0,"type":"ok","f":"read","value":1}"#,
            r#"{"index":5,"time":1600000000,"process":"nemesis","type":"info","f":"kill","fault":7,"nodes":["n1"],"value":null}"#,
        ];
        let text = lines.join("\n") + "\n{\"index\":6,\"time\":17";
        file.write_all(text.as_bytes()).unwrap();
        follower.read(file.reopen().unwrap()).unwrap();
        assert_eq!(follower.timeline().phases, [(Time(2), Phase::Load)]);
        assert_eq!(follower.counts["read"].ok, 1);
        assert_eq!(active(&follower.timeline()), ["kill on n1"]);
        assert_eq!(follower.seconds.len(), 2);
        let rest = "00000000,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"heal\",\"fault\":7,\
                    \"value\":{\"bit\":true,\"effect\":\"gone\"}}\n";
        file.write_all(rest.as_bytes()).unwrap();
        follower.read(file.reopen().unwrap()).unwrap();
        assert!(active(&follower.timeline()).is_empty());
        assert_eq!(moments(&follower.timeline())[0].what, "healed: kill on n1: gone");
        assert_eq!(follower.counts["read"].total(), 1, "nothing is read twice");
    }
}

//! Histories of an order service, written in a compact form.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Anomaly, Call, Event, Finding, History, Limits, Outcome, Process, Time, Value};

use crate::{Definition, sagas};

pub(super) const SERVICES: [&str; 3] = ["inventory", "payment", "shipping"];
pub(super) const STEPS: [&str; 3] = ["reserve", "charge", "arrange"];
const SECOND: u64 = 1_000_000_000;

/// The answer that a client received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientOutcome {
    Committed,
    Aborted,
    Failed,
    Nothing,
}

/// A run: the orders, and the journals at the end.
#[derive(Clone, Debug, Default)]
pub(super) struct Story {
    pub(super) orders: Vec<(String, ClientOutcome)>,
    pub(super) journals: [Vec<Value>; 3],
    pub(super) decider: Vec<Value>,
    pub(super) states: Vec<(&'static str, Value)>,
    /// No client reads the decider's journal.
    pub(super) mute: bool,
}

/// An entry of a service, such as `reserve s1 apply`, and the number of the decider's records that
/// precede it.
pub(super) fn entry(step: usize, saga: &str, kind: &str, after: usize) -> Value {
    let key = format!("{saga}/{}/{}", STEPS[step], if kind == "apply" { "do" } else { "undo" });
    let mut map: BTreeMap<String, Value> = BTreeMap::new();
    let mut put = |name: &str, value: Value| map.insert(name.to_owned(), value);
    put("saga", saga.into());
    put("step", STEPS[step].into());
    put("kind", kind.into());
    put("key", key.into());
    put("after", (after as i64).into());
    match step {
        0 => {
            put("item", "widget-1".into());
            put("quantity", 2.into());
        }
        1 => {
            put("customer", "c1".into());
            put("amount", 40.into());
        }
        _ => {}
    }
    Value::Map(map)
}

impl Story {
    /// A client orders `saga` and receives this answer.
    pub(super) fn order(mut self, saga: &str, answer: ClientOutcome) -> Story {
        self.orders.push((saga.to_owned(), answer));
        self
    }

    /// The service of `step` writes an entry, requested after everything that the decider has
    /// written.
    pub(super) fn effect(mut self, step: usize, saga: &str, kind: &str) -> Story {
        let after = self.decider.len();
        self.journals[step].push(entry(step, saga, kind, after));
        self
    }

    /// The decider writes a record: `begin`, `commit`, `abort`, `committed`, `aborted`, the name of
    /// a step for its effect, or `-` and that name for its compensation.
    pub(super) fn record(mut self, saga: &str, what: &str) -> Story {
        self.decider.push(record(saga, what));
        self
    }

    /// Adds the last state of a service.
    pub(super) fn state(mut self, service: &'static str, state: Value) -> Story {
        self.states.push((service, state));
        self
    }

    /// Adds a saga that commits, step by step, as a correct system does it.
    pub(super) fn committed(mut self, saga: &str) -> Story {
        self = self.order(saga, ClientOutcome::Committed).record(saga, "begin");
        for (step, name) in STEPS.iter().enumerate() {
            self = self.effect(step, saga, "apply").record(saga, name);
        }
        self.record(saga, "commit").record(saga, "committed")
    }

    /// Adds a saga that aborts after `done` steps.
    pub(super) fn aborted(self, saga: &str, done: usize) -> Story {
        self.undone(saga, done, (0..done).rev())
    }

    /// An aborted saga, with the compensations in this order.
    pub(super) fn undone(
        mut self,
        saga: &str,
        done: usize,
        order: impl Iterator<Item = usize>,
    ) -> Story {
        self = self.order(saga, ClientOutcome::Aborted).record(saga, "begin");
        for (step, name) in STEPS.iter().enumerate().take(done) {
            self = self.effect(step, saga, "apply").record(saga, name);
        }
        self = self.record(saga, "abort");
        for step in order {
            let confirmed = format!("-{}", STEPS[step]);
            self = self.effect(step, saga, "compensate").record(saga, &confirmed);
        }
        self.record(saga, "aborted")
    }

    /// The history: orders one after another, each by a process of its own; after a minute the
    /// decider's journal, those of the services, their states, and the decider's journal again.
    pub(super) fn history(&self) -> History {
        let mut events = Vec::new();
        let mut push = |time: u64, process: u32, call: Call, outcome: Outcome| {
            let process = Process(process);
            events.push((Time(time), Event::Invoke { process, node: None, call }));
            events.push((Time(time + SECOND / 2), Event::Complete { process, outcome }));
        };
        for (i, (saga, answer)) in self.orders.iter().enumerate() {
            let arg = Value::from_entries([
                ("saga", saga.as_str().into()),
                ("item", "widget-1".into()),
                ("quantity", 2.into()),
                ("amount", 40.into()),
                ("customer", "c1".into()),
            ]);
            let outcome = match answer {
                ClientOutcome::Committed => {
                    Outcome::Ok(Value::from_entries([("outcome", "committed".into())]))
                }
                ClientOutcome::Aborted => {
                    Outcome::Ok(Value::from_entries([("outcome", "aborted".into())]))
                }
                ClientOutcome::Failed => Outcome::Fail("refused".into()),
                ClientOutcome::Nothing => Outcome::Info("timeout".into()),
            };
            push(i as u64 * SECOND, i as u32, Call::new("order", arg), outcome);
        }
        let (reader, mut now) = (u32::MAX - 1, self.orders.len() as u64 * SECOND);
        let mut read = |f: &'static str, arg: Value, ret: Value| {
            now += 60 * SECOND;
            push(now, reader, Call::new(f, arg), Outcome::Ok(ret));
        };
        if !self.mute {
            read("journal", "coordinator".into(), self.decider.clone().into());
        }
        for (service, journal) in SERVICES.iter().zip(&self.journals) {
            // In pages, the last one empty.
            let half = journal.len() / 2;
            for (from, page) in
                [(0, &journal[..half]), (half, &journal[half..]), (journal.len(), &[][..])]
            {
                let from = Value::from(from as i64);
                let arg = Value::from_entries([("service", (*service).into()), ("from", from)]);
                read("journal", arg, page.to_vec().into());
            }
        }
        for (service, state) in &self.states {
            read("state", (*service).into(), state.clone());
        }
        if !self.mute {
            read("journal", "coordinator".into(), self.decider.clone().into());
        }
        History::from_events(events).expect("one operation a process")
    }

    pub(super) fn finding(&self) -> Finding {
        self.finding_by(Definition::orders(Duration::from_secs(1)))
    }

    pub(super) fn finding_by(&self, definition: Definition) -> Finding {
        sagas(definition).check(&self.history(), &Limits::default())
    }

    /// The anomalies' names, each once.
    pub(super) fn names(&self) -> Vec<String> {
        names(&self.finding())
    }
}

/// The names of all anomalies found, shown or not.
pub(super) fn names(finding: &Finding) -> Vec<String> {
    let name = |stat: &danso_vocab::Name| Some(stat.strip_prefix("anomalies-")?.to_owned());
    finding.stats.keys().filter_map(name).collect()
}

/// The decider's record `what` of `saga`; see [`Story::record`].
pub(super) fn record(saga: &str, what: &str) -> Value {
    let (kind, field, value) = match what {
        "begin" => ("begin", "by", "client"),
        "commit" | "abort" => ("decide", "outcome", what),
        "committed" | "aborted" => ("end", "outcome", what),
        step => {
            let undone = step.strip_prefix('-');
            let action = if undone.is_some() { "compensate" } else { "apply" };
            return Value::from_entries([
                ("saga", saga.into()),
                ("kind", "done".into()),
                ("step", undone.unwrap_or(step).into()),
                ("action", action.into()),
            ]);
        }
    };
    Value::from_entries([("saga", saga.into()), ("kind", kind.into()), (field, value.into())])
}

/// The one anomaly of this name that is shown.
pub(super) fn shown<'f>(finding: &'f Finding, name: &str) -> &'f Anomaly {
    let found = finding.anomalies.iter().find(|a| a.name == name);
    found.unwrap_or_else(|| panic!("no {name} in {finding:?}"))
}

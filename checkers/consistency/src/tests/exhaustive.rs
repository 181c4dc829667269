//! All histories of a few operations of three processes on two registers. `DANSO_EXHAUSTIVE_OPS`
//! sets the number of operations.

use danso_checkers_common::testing::history;
use danso_linearizable::models::CasRegister;
use danso_testing::random::exhaustive_ops;
use danso_vocab::{Call, Event, History, NodeId, Outcome, Process, Time, Value};

use super::settled::{self, Kind};
use super::{compare, timed};

/// A history that is not complete.
struct Begun {
    check: fn(&History),
    events: Vec<(Time, Event)>,
    /// The register of the read or write that each process has open.
    open: [Option<(usize, bool)>; 3],
    /// The number of processes, and of registers, so far.
    processes: usize,
    keys: usize,
    written: [Vec<Value>; 2],
    left: usize,
    count: u64,
}

impl Begun {
    fn push(&mut self, event: Event, then: &dyn Fn(&mut Begun)) {
        self.events.push((Time(self.events.len() as u64 + 1), event));
        then(self);
        self.events.pop();
    }

    /// Visits every history that begins with this one.
    fn extend(&mut self) {
        if self.left == 0 && self.open.iter().all(|open| !matches!(open, Some((_, true)))) {
            (self.check)(&history(self.events.clone()));
            self.count += 1;
        }
        for at in 0..(self.processes + 1).min(3) {
            let process = Process(at as u32);
            let Some((key, is_read)) = self.open[at] else {
                self.begin(at);
                continue;
            };
            let values = if is_read { self.written[key].clone() } else { vec![Value::Nil] };
            self.open[at] = None;
            for value in values {
                let outcome = Outcome::Ok(value);
                self.push(Event::Complete { process, outcome }, &Begun::extend);
            }
            self.open[at] = Some((key, is_read));
        }
    }

    fn begin(&mut self, at: usize) {
        if self.left == 0 {
            return;
        }
        let (processes, keys) = (self.processes, self.keys);
        self.left -= 1;
        self.processes = processes.max(at + 1);
        for key in 0..(keys + 1).min(2) {
            self.keys = keys.max(key + 1);
            for is_read in [true, false] {
                let value = Value::Int(self.left as i64);
                let call = match is_read {
                    true => Call::new("read", ()),
                    false => Call::new("write", value.clone()),
                };
                self.open[at] = Some((key, is_read));
                if !is_read {
                    self.written[key].push(value);
                }
                let call = call.on(["x", "y"][key]);
                let (process, node) = (Process(at as u32), Some(NodeId(at as u16 + 1)));
                let invoke = Event::Invoke { process, node, call };
                self.push(invoke, &Begun::extend);
                if !is_read {
                    self.written[key].pop();
                }
            }
        }
        self.open[at] = None;
        self.left += 1;
        (self.processes, self.keys) = (processes, keys);
    }
}

fn visit_all(check: fn(&History)) {
    for left in 1..=exhaustive_ops(3) {
        let mut begun = Begun {
            check,
            events: Vec::new(),
            open: [None; 3],
            processes: 0,
            keys: 0,
            written: [vec![Value::Nil], vec![Value::Nil]],
            left,
            count: 0,
        };
        begun.extend();
        println!("{left} operations: {} histories", begun.count);
        assert!(begun.count > 0);
    }
}

#[test]
fn all_small_histories_agree_with_the_definitions() {
    visit_all(|history| _ = compare(history));
}

#[test]
fn all_small_histories_converge_and_age_as_the_definitions_say() {
    visit_all(|history| {
        if history.ops().any(|op| op.is_ok() && op.f() == "read") {
            let model = CasRegister::new(Value::Nil);
            settled::compare("cas-register", Kind::Register, &model, history);
            timed::compare("cas-register", &model, history);
        }
    });
}

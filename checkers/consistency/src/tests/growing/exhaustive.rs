//! All histories of a few operations of three processes on two logs or growing sets, one after the
//! other. `DANSO_EXHAUSTIVE_OPS` sets the number of operations.

use danso_checkers_common::testing::history;
use danso_testing::random::exhaustive_ops;
use danso_vocab::{Call, Event, Outcome, Process, Time, Value};

use super::compare;

/// A history that is not complete.
struct Begun {
    model: &'static str,
    events: Vec<(Time, Event)>,
    added: [Vec<Value>; 2],
    processes: usize,
    keys: usize,
    left: usize,
    seen: [[usize; 3]; 8],
}

impl Begun {
    /// Visits every history that begins with this one.
    fn extend(&mut self) {
        if self.left == 0 {
            if self
                .events
                .iter()
                .any(|(_, event)| matches!(event, Event::Invoke { call, .. } if call.f == "read"))
            {
                compare(self.model, &history(self.events.clone()), &mut self.seen);
            }
            return;
        }
        let (processes, keys) = (self.processes, self.keys);
        self.left -= 1;
        for process in 0..(processes + 1).min(3) {
            for key in 0..(keys + 1).min(2) {
                self.processes = processes.max(process + 1);
                self.keys = keys.max(key + 1);
                let value = Value::Int(self.left as i64);
                let add = if self.model == "append-log" { "append" } else { "add" };
                self.added[key].push(value.clone());
                self.push(process, key, Call::new(add, value), Value::Nil);
                self.added[key].pop();
                let all = self.added[key].clone();
                for shown in 0..1_usize << all.len() {
                    // A log shows a beginning.
                    if self.model == "append-log" && !(shown + 1).is_power_of_two() {
                        continue;
                    }
                    let list = (0..).zip(&all).filter(|(at, _)| shown >> at & 1 == 1);
                    let list = list.map(|(_, value)| value.clone()).collect();
                    self.push(process, key, Call::new("read", ()), Value::List(list));
                }
            }
        }
        self.left += 1;
        (self.processes, self.keys) = (processes, keys);
    }

    fn push(&mut self, process: usize, key: usize, call: Call, ret: Value) {
        let (process, time) = (Process(process as u32), self.events.len() as u64 + 1);
        let call = call.on(["x", "y"][key]);
        self.events.push((Time(time), Event::Invoke { process, node: None, call }));
        let outcome = Outcome::Ok(ret);
        self.events.push((Time(time + 1), Event::Complete { process, outcome }));
        self.extend();
        self.events.truncate(self.events.len() - 2);
    }
}

#[test]
fn all_small_histories_agree_with_the_definitions() {
    for model in ["append-log", "g-set"] {
        for left in 1..=exhaustive_ops(3) {
            let mut begun = Begun {
                model,
                events: Vec::new(),
                added: Default::default(),
                processes: 0,
                keys: 0,
                left,
                seen: [[0; 3]; 8],
            };
            begun.extend();
            println!("{model}, {left} operations: {:?}", begun.seen);
            assert!(begun.seen.iter().all(|[_, allowed, unknown]| *allowed > 0 && *unknown == 0));
        }
    }
}

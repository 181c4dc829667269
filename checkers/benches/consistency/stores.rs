//! Simulated stores of registers with a replica for each client, for the benchmark.

use danso_vocab::{Call, Event, History, HistoryBuilder, Outcome, Process, Rng, Time, Value};

/// Clients and their replicas.
const PROCESSES: usize = 10;

/// How replicas get what others wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Store {
    /// At once.
    Linearizable,
    /// All in the same order, but later. The replica of the client that writes has all before.
    Lagging,
    /// By merging the whole state of another one; the greatest timestamp wins.
    Merging,
    /// Replicas that merge, where only one client writes to each register.
    Owned,
}

impl Store {
    fn merges(self) -> bool {
        matches!(self, Store::Merging | Store::Owned)
    }
}

/// A replica: by register, the value and its timestamp.
#[derive(Clone)]
struct Replica {
    values: Vec<(u64, i64)>,
    /// How much of the log it has, or its clock.
    upto: usize,
}

struct State {
    store: Store,
    replicas: Vec<Replica>,
    log: Vec<(usize, i64)>,
}

impl State {
    /// Applies the log up to an entry.
    fn follow(&mut self, process: usize, upto: usize) {
        let replica = &mut self.replicas[process];
        for (key, value) in &self.log[replica.upto..upto] {
            replica.values[*key] = (0, *value);
        }
        replica.upto = upto;
    }

    fn write(&mut self, process: usize, key: usize, value: i64) {
        if self.store.merges() {
            let replica = &mut self.replicas[process];
            replica.upto += 1;
            let time = replica.upto * PROCESSES + process;
            replica.values[key] = (time as u64, value);
            return;
        }
        self.log.push((key, value));
        self.follow(process, self.log.len());
    }

    fn read(&mut self, rng: &mut Rng, process: usize, key: usize) -> i64 {
        let (end, now) = (self.log.len(), self.replicas[process].upto);
        match self.store {
            Store::Linearizable => self.follow(process, end),
            Store::Lagging => {
                let upto = now + rng.below(20) as usize;
                self.follow(process, upto.clamp(end.saturating_sub(100).max(now), end));
            }
            Store::Merging | Store::Owned if rng.chance(1, 50) => {
                let other = self.replicas[rng.below(PROCESSES as u64) as usize].clone();
                let replica = &mut self.replicas[process];
                replica.upto = replica.upto.max(other.upto);
                for (own, other) in replica.values.iter_mut().zip(other.values) {
                    *own = other.max(*own);
                }
            }
            Store::Merging | Store::Owned => {}
        }
        self.replicas[process].values[key].1
    }
}

/// A history in which half of the operations are reads. No value is written twice.
pub(crate) fn history(store: Store, keys: usize, ops: usize) -> History {
    let mut rng = Rng::new(7);
    let replica = Replica { values: vec![(0, 0); keys], upto: 0 };
    let mut state = State { store, replicas: vec![replica; PROCESSES], log: Vec::new() };
    let mut builder = HistoryBuilder::new();
    // The register that a process uses, and what it writes or has read.
    let mut open: Vec<Option<(usize, bool, Option<i64>)>> = vec![None; PROCESSES];
    let (mut begun, mut time) = (0, 0);
    while begun < ops || open.iter().any(Option::is_some) {
        time += 1;
        let at = rng.below(PROCESSES as u64) as usize;
        let process = Process(at as u32);
        let event = match open[at] {
            None if begun == ops => continue,
            None => {
                begun += 1;
                let (mut key, reads) = (rng.below(keys as u64) as usize, rng.chance(1, 2));
                if store == Store::Owned && !reads {
                    key = key / PROCESSES * PROCESSES + at;
                }
                let value = (!reads).then_some(begun as i64);
                open[at] = Some((key, reads, value));
                let call = match value {
                    Some(value) => Call::new("write", value),
                    None => Call::new("read", ()),
                };
                Event::Invoke { process, node: None, call: call.on(key as i64) }
            }
            // It takes effect before it ends.
            Some((key, true, None)) => {
                open[at] = Some((key, true, Some(state.read(&mut rng, at, key))));
                continue;
            }
            Some((key, false, Some(value))) => {
                state.write(at, key, value);
                open[at] = Some((key, false, None));
                continue;
            }
            Some((_, reads, value)) => {
                open[at] = None;
                let value = value.filter(|value| reads && *value > 0);
                let ret = value.map_or(Value::Nil, Value::Int);
                Event::Complete { process, outcome: Outcome::Ok(ret) }
            }
        };
        builder.push(Time(time), event).unwrap();
    }
    builder.finish()
}

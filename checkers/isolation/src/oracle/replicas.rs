//! Replicated registers, simulated as such stores work and not by the definition of a level.
//!
//! A transaction runs on one replica, which sends its writes to the others in one message. The write
//! with the greatest Lamport timestamp wins.

use danso_checkers_common::testing::{Shape, events, history};
use danso_vocab::{Call, History, Rng, Value};

use super::stores::StoreConfig;

const REPLICAS: usize = 3;

/// How a store works.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Protocol {
    /// Whether each client stays with one replica.
    pub(crate) sticky: bool,
    /// Whether a message is applied only after those that its sender had applied.
    pub(crate) ordered: bool,
    /// Whether reads see the writes that their transaction has buffered.
    pub(crate) reads_buffer: bool,
}

struct Message {
    stamp: (u64, usize),
    writes: Vec<(usize, Value)>,
    /// The messages that the sender had applied.
    after: Vec<usize>,
}

#[derive(Clone)]
struct Replica {
    clock: u64,
    applied: Vec<usize>,
    /// By key: the timestamp and the value.
    values: Vec<((u64, usize), Value)>,
}

impl Replica {
    fn apply(&mut self, number: usize, message: &Message) {
        self.clock = self.clock.max(message.stamp.0);
        self.applied.push(number);
        for (key, value) in &message.writes {
            if self.values[*key].0 <= message.stamp {
                self.values[*key] = (message.stamp, value.clone());
            }
        }
    }
}

/// A history of such a store. `kind` describes the transactions.
pub(crate) fn simulate(
    rng: &mut Rng,
    shape: Shape,
    kind: StoreConfig,
    protocol: Protocol,
) -> History {
    let values = vec![((0, 0), Value::Nil); kind.keys];
    let mut replicas = vec![Replica { clock: 0, applied: Vec::new(), values }; REPLICAS];
    let (mut messages, mut written) = (Vec::<Message>::new(), vec![0; kind.keys]);
    let call = |rng: &mut Rng| Call::new("txn", kind.draw(rng, &mut written));
    history(events(rng, shape, call, |rng, call, at| {
        let home = if protocol.sticky { at.process.0.into() } else { rng.below(100) };
        let home = home as usize % REPLICAS;
        let replica = &mut replicas[home];
        for (number, message) in messages.iter().enumerate() {
            let has = |number: &usize| replica.applied.contains(number);
            let is_ready = !protocol.ordered || message.after.iter().all(has);
            if !has(&number) && is_ready && rng.chance(1, 3) {
                replica.apply(number, message);
            }
        }
        let mut writes = Vec::<(usize, Value)>::new();
        let steps = call.arg.list()?.iter().map(|step| {
            let mut step = step.list()?.to_vec();
            let key = step[1].int()? as usize;
            if step[0].str() == Some("r") {
                let own = writes.iter().rfind(|(of, _)| *of == key && protocol.reads_buffer);
                step[2] = own.map_or(&replica.values[key].1, |(_, value)| value).clone();
            } else {
                writes.push((key, step[2].clone()));
            }
            Some(Value::List(step))
        });
        let result = steps.collect::<Option<_>>().map(Value::List);
        let (stamp, after) = ((replica.clock + 1, home), replica.applied.clone());
        let message = Message { stamp, writes, after };
        replica.apply(messages.len(), &message);
        messages.push(message);
        result
    }))
}

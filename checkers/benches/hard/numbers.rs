//! Counters, tickets, accounts and locks.

use std::collections::BTreeMap;

use danso_vocab::{Call, Outcome, Value};

use super::simulation::{Object, Record, Source, last_before, ok};

/// A counter with steps from 1 to 5.
pub(crate) struct Counter(pub(crate) i64);

impl Object for Counter {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        Some(match source.below(10) {
            step @ 1..=5 => Call::new("add", step),
            _ => Call::new("read", ()),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        self.0 += call.arg.int().unwrap_or(0);
        if call.f == "read" { ok(self.0) } else { ok(()) }
    }

    /// A stale read.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let read = Some(&ops[at]).filter(|op| op.is("read"))?;
        let step = last_before(ops, read, |op| op.is("add"))?;
        ops[at].outcome = last_before(ops, step, |op| op.is("read"))?.outcome.clone();
        Some(())
    }
}

pub(crate) struct Tickets(pub(crate) i64);

impl Object for Tickets {
    fn draw(&mut self, _: &mut Source, _: usize) -> Option<Call> {
        Some(Call::new("generate", ()))
    }

    fn apply(&mut self, _: &Call, _: usize) -> Outcome {
        self.0 += 1;
        ok(self.0 - 1)
    }

    /// A number is returned twice.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        ops[at].outcome = last_before(ops, &ops[at], |_| true)?.outcome.clone();
        Some(())
    }
}

pub(crate) struct Bank([i64; 5]);

impl Bank {
    pub(crate) const INITIAL: Bank = Bank([100; 5]);

    pub(crate) fn balances(&self) -> Value {
        Value::Map((0..).zip(self.0).map(|(name, sum)| (format!("{name}"), sum.into())).collect())
    }
}

impl Object for Bank {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        let from = source.below(5);
        let (to, amount) = ((from + 1 + source.below(4)) % 5, 1 + source.below(5));
        let fields = [("from", from.into()), ("to", to.into()), ("amount", amount.into())];
        Some(match source.below(2) {
            0 => Call::new("read", ()),
            _ => Call::new("transfer", Value::from_entries(fields)),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        let fields = ["from", "to", "amount"].map(|name| call.arg.get(name)?.int());
        let [Some(from), Some(to), Some(amount)] = fields else { return ok(self.balances()) };
        if self.0[from as usize] < amount {
            return Outcome::Fail("insufficient funds".into());
        }
        self.0[from as usize] -= amount;
        self.0[to as usize] += amount;
        ok(())
    }

    /// A read shows half of a transfer. Transfers of unknown outcome could explain a stale read.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let Outcome::Ok(Value::Map(balances)) = &mut ops[at].outcome else { return None };
        balances.insert("0".into(), (balances["0"].int()? + 1).into()).map(drop)
    }
}

/// The names of an acquire and its release, and the permits that they move.
pub(crate) type Mode = (&'static str, &'static str, usize);

/// A lock or semaphore that refuses an acquire instead of waiting.
pub(crate) struct Lock {
    modes: &'static [Mode],
    permits: usize,
    holders: BTreeMap<usize, Mode>,
    token: i64,
}

impl Lock {
    pub(crate) const PLAIN: &[Mode] = &[("acquire", "release", 1)];
    pub(crate) const READ_WRITE: &[Mode] =
        &[("acquire-read", "release-read", 1), ("acquire-write", "release-write", 100)];

    pub(crate) fn new(modes: &'static [Mode], permits: usize) -> Lock {
        Lock { modes, permits, holders: BTreeMap::new(), token: 0 }
    }

    fn acquired(&self, call: &Call) -> Option<Mode> {
        self.modes.iter().copied().find(|mode| mode.0 == call.f)
    }
}

impl Object for Lock {
    fn draw(&mut self, source: &mut Source, client: usize) -> Option<Call> {
        let f = match self.holders.get(&client) {
            Some(mode) => (source.below(4) == 0).then_some(mode.1)?,
            None => source.rng.pick(self.modes)?.0,
        };
        Some(Call::new(f, ()))
    }

    fn apply(&mut self, call: &Call, client: usize) -> Outcome {
        let Some(mode) = self.acquired(call) else {
            self.holders.remove(&client);
            return ok(());
        };
        if self.holders.values().map(|held| held.2).sum::<usize>() + mode.2 > self.permits {
            return ok(false);
        }
        self.holders.insert(client, mode);
        self.token += 1;
        ok(self.token)
    }

    /// A lock that a crashed process holds would end the test.
    fn fate(&self, call: &Call) -> Option<bool> {
        Some(self.acquired(call).is_none())
    }

    /// An acquire succeeds although others hold too much.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let wanted = self.acquired(&ops[at].call)?.2;
        let begun = ops.iter().take_while(|op| op.inv < ops[at].res);
        let last: BTreeMap<u32, &Record> = begun.map(|op| (op.process, op)).collect();
        let holds = |op: &&Record| op.res < ops[at].inv && op.ret().and_then(Value::int).is_some();
        let held = last.into_values().filter(holds).filter_map(|op| self.acquired(&op.call));
        let is_full = held.map(|mode| mode.2).sum::<usize>() + wanted > self.permits;
        is_full.then(|| ops[at].outcome = ok(true))
    }
}

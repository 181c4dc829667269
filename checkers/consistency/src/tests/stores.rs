//! Simulated stores that provide a level by construction. The checker must never call that level
//! violated, and must find a violation of the next stronger one.

use danso_checkers::registry::find;
use danso_checkers_common::testing::{history, show};
use danso_testing::random::{cases, seed};
use danso_vocab::{
    Call, Event, History, LevelStatus, Limits, NodeId, Outcome, Process, Rng, Time, Value,
};

use crate::levels::{LEVELS, implies, number};

const REPLICAS: usize = 3;
const KEYS: [&str; 3] = ["x", "y", "z"];

/// Updates that are this many operations old have reached all replicas of a [`Delivery::Timely`] store.
const DELAY: usize = 5;

/// The time from one operation to the next, ns.
const TICK: u64 = 10;

/// When a replica applies an update of another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Delivery {
    /// Before the update is acknowledged.
    Synchronous,
    /// In the order of a common log, and within [`DELAY`].
    Timely,
    /// In the order of a common log.
    Total,
    /// After all that its origin had applied.
    Causal,
    /// After the earlier updates of its origin.
    Fifo,
    /// After those that the client at its origin had read.
    AfterReads,
    Any,
}

/// Which of the writes to a register a replica shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Winner {
    LastApplied,
    /// The one with the greatest Lamport timestamp.
    Lamport,
    /// The one that was made last, by a perfect clock.
    Latest,
}

/// The replica that a client reads from. It always writes to its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reads {
    Own,
    /// Any one, after that has applied the client's updates.
    WithOwnWrites,
    /// Any one, after that has applied all that the client has read.
    Monotonic,
}

#[derive(Clone, Copy, Debug)]
struct Design {
    delivery: Delivery,
    winner: Winner,
    reads: Reads,
    /// Its levels; those that they imply hold, too.
    provides: &'static [&'static str],
    /// Levels that some of its histories of registers violate.
    lacks: &'static [&'static str],
}

const fn design(
    (delivery, winner, reads): (Delivery, Winner, Reads),
    provides: &'static [&'static str],
    lacks: &'static [&'static str],
) -> Design {
    Design { delivery, winner, reads, provides, lacks }
}

const DESIGNS: &[Design] = {
    use Delivery::{AfterReads, Any, Causal, Fifo, Synchronous, Timely, Total};
    use Reads::{Monotonic, Own, WithOwnWrites};
    use Winner::{Lamport, LastApplied, Latest};
    &[
        design((Synchronous, LastApplied, Own), &["linearizable"], &[]),
        design((Timely, LastApplied, Own), &["sequential", "bounded-staleness"], &["linearizable"]),
        // ZooKeeper.
        design((Total, LastApplied, Own), &["sequential", "last-write"], &["bounded-staleness"]),
        // The protocol of Ahamad et al.
        design((Causal, LastApplied, Own), &["causal"], &["causal+", "eventual"]),
        // COPS.
        design((Causal, Lamport, Own), &["causal+", "eventual"], &["causal", "pram", "last-write"]),
        // The protocol of Lipton and Sandberg.
        design((Fifo, LastApplied, Own), &["pram"], &["writes-follow-reads"]),
        design((AfterReads, Latest, Own), &["writes-follow-reads"], &["monotonic-writes"]),
        design((Fifo, Latest, Own), &["monotonic-writes"], &["writes-follow-reads"]),
        design(
            (Any, Latest, WithOwnWrites),
            &["read-your-writes", "last-write"],
            &["monotonic-reads"],
        ),
        design((Any, Latest, Monotonic), &["monotonic-reads", "last-write"], &["read-your-writes"]),
    ]
};

/// An update. Its value is its position among all updates, from 1.
struct Update {
    origin: usize,
    key: usize,
    lamport: u64,
    /// The number of operations before it.
    made: usize,
    /// The updates that a replica applies before it.
    needs: Vec<usize>,
}

struct Store {
    design: Design,
    model: &'static str,
    updates: Vec<Update>,
    /// By replica: the updates that it has applied, in that order.
    applied: [Vec<usize>; REPLICAS],
    /// By client: the updates that it has read.
    seen: [Vec<usize>; REPLICAS],
    /// By replica: the number of its client, which changes after a timeout.
    processes: [u32; REPLICAS],
    events: Vec<(Time, Event)>,
}

impl Store {
    fn now(&self) -> usize {
        self.events.len() / 2
    }

    /// Applies an update at a replica, after those that it needs.
    fn apply(&mut self, replica: usize, update: usize) {
        if !self.applied[replica].contains(&update) {
            for needed in self.updates[update].needs.clone() {
                self.apply(replica, needed);
            }
            self.applied[replica].push(update);
        }
    }

    fn made_by(&self, origin: usize) -> Vec<usize> {
        (0..self.updates.len()).filter(|at| self.updates[*at].origin == origin).collect()
    }

    fn record(&mut self, client: usize, replica: usize, call: Call, outcome: Outcome) {
        let (process, time) = (Process(self.processes[client]), self.now() as u64 * TICK);
        if matches!(outcome, Outcome::Info(_)) {
            self.processes[client] += REPLICAS as u32;
        }
        let node = Some(NodeId(replica as u16 + 1));
        self.events.push((Time(time + 1), Event::Invoke { process, node, call }));
        self.events.push((Time(time + 2), Event::Complete { process, outcome }));
    }

    fn update(&mut self, client: usize, key: usize, times_out: bool) {
        let number = self.updates.len();
        let needs = match self.design.delivery {
            Delivery::Synchronous | Delivery::Timely | Delivery::Total => (0..number).collect(),
            Delivery::Causal => self.applied[client].clone(),
            Delivery::Fifo => self.made_by(client),
            Delivery::AfterReads => self.seen[client].clone(),
            Delivery::Any => Vec::new(),
        };
        let clock = self.applied[client].iter().map(|at| self.updates[*at].lamport).max();
        let lamport = clock.unwrap_or(0) + 1;
        self.updates.push(Update { origin: client, key, lamport, made: self.now(), needs });
        self.apply(client, number);
        let f = match self.model {
            "register" => "write",
            "append-log" => "append",
            _ => "add",
        };
        let outcome =
            if times_out { Outcome::Info("timeout".into()) } else { Outcome::Ok(Value::Nil) };
        self.record(client, client, Call::new(f, number as i64 + 1).on(KEYS[key]), outcome);
    }

    fn read(&mut self, client: usize, replica: usize, key: usize) {
        let of_key = self.applied[replica].iter().filter(|at| self.updates[**at].key == key);
        let mut shown: Vec<usize> = of_key.copied().collect();
        if self.model == "register" {
            match self.design.winner {
                Winner::LastApplied => {}
                Winner::Lamport => {
                    shown.sort_by_key(|at| (self.updates[*at].lamport, self.updates[*at].origin));
                }
                Winner::Latest => shown.sort_unstable(),
            }
            shown.drain(..shown.len().saturating_sub(1));
        }
        let values = shown.iter().map(|at| *at as i64 + 1);
        let ret = match self.model {
            "register" => values.map(Value::Int).next().unwrap_or_default(),
            "g-counter" => values.sum::<i64>().into(),
            _ => values.collect::<Vec<_>>().into(),
        };
        self.seen[client].extend(shown);
        self.record(client, replica, Call::new("read", ()).on(KEYS[key]), Outcome::Ok(ret));
    }

    /// Delivers the updates that are due, and from time to time some others.
    fn deliver(&mut self, rng: &mut Rng) {
        let delay = match self.design.delivery {
            Delivery::Synchronous => 0,
            Delivery::Timely => DELAY,
            _ => usize::MAX,
        };
        self.deliver_older_than(delay);
        while !self.updates.is_empty() && rng.chance(2, 5) {
            let age = rng.below(self.updates.len().min(8) as u64) as usize;
            self.apply(rng.below(REPLICAS as u64) as usize, self.updates.len() - 1 - age);
        }
    }

    fn deliver_older_than(&mut self, delay: usize) {
        for update in 0..self.updates.len() {
            if self.now() - self.updates[update].made >= delay {
                (0..REPLICAS).for_each(|replica| self.apply(replica, update));
            }
        }
    }
}

/// A history of a store that ends with a read of each key at each replica, when all updates have
/// arrived.
fn simulate(rng: &mut Rng, design: Design, model: &'static str) -> History {
    let mut store = Store {
        design,
        model,
        updates: Vec::new(),
        applied: Default::default(),
        seen: Default::default(),
        processes: [0, 1, 2],
        events: Vec::new(),
    };
    for _ in 0..rng.between(20, 80) {
        store.deliver(rng);
        let client = rng.below(REPLICAS as u64) as usize;
        let key = rng.below(KEYS.len() as u64) as usize;
        if rng.chance(1, 2) {
            store.update(client, key, rng.chance(1, 40));
            continue;
        }
        let other = rng.below(REPLICAS as u64) as usize;
        let (replica, needed) = match design.reads {
            Reads::Own => (client, Vec::new()),
            Reads::WithOwnWrites => (other, store.made_by(client)),
            Reads::Monotonic => (other, store.seen[client].clone()),
        };
        needed.into_iter().for_each(|update| store.apply(replica, update));
        store.read(client, replica, key);
    }
    store.deliver_older_than(0);
    for key in 0..KEYS.len() {
        (0..REPLICAS).for_each(|replica| store.read(replica, replica, key));
    }
    history(store.events)
}

/// The status of a level, decided on its own; `None` if the model does not have it.
fn status(model: &str, level: &str, history: &History) -> Option<LevelStatus> {
    let mut given = vec![("consistency".to_owned(), Value::from(level))];
    if level == "bounded-staleness" {
        given.push(("staleness".to_owned(), (DELAY as i64 * TICK as i64).into()));
    }
    let checker = find(model)?.checker(&given.into_iter().collect()).ok()?;
    let finding = checker.check(history, &Limits::default());
    Some(match finding.anomalies.first() {
        Some(anomaly) => LevelStatus::RuledOut { anomaly: anomaly.name.clone() },
        None if finding.verdict == danso_vocab::Verdict::Valid => LevelStatus::Allowed,
        None => LevelStatus::Undecided,
    })
}

/// The levels of a design, with those that they imply.
fn provided(design: Design) -> impl Iterator<Item = &'static str> {
    let follows = move |weak: &usize| {
        design.provides.iter().any(|strong| implies(number(strong).unwrap(), *weak))
    };
    (0..LEVELS.len()).filter(follows).map(|level| LEVELS[level].name)
}

#[test]
fn stores_have_the_levels_that_their_protocols_provide() {
    let mut rng = Rng::new(seed(31));
    for design in DESIGNS {
        for model in ["register", "g-set", "g-counter", "append-log"] {
            // Entries of a log have fixed offsets, which needs one order.
            if model == "append-log" && !provided(*design).any(|level| level == "sequential") {
                continue;
            }
            let runs = cases(1_200) / if model == "register" { 40 } else { 200 };
            for _ in 0..runs {
                let history = simulate(&mut rng, *design, model);
                for level in provided(*design) {
                    let Some(status) = status(model, level, &history) else { continue };
                    let say = || format!("{model}, {level}, {design:?}\n{}", show(&history));
                    assert_eq!(status, LevelStatus::Allowed, "{}", say());
                }
            }
        }
    }
}

#[test]
fn stores_lack_the_stronger_levels() {
    let mut rng = Rng::new(32);
    for design in DESIGNS {
        for level in design.lacks {
            let is_found = (0..2_000).any(|_| {
                let history = simulate(&mut rng, *design, "register");
                matches!(status("register", level, &history), Some(LevelStatus::RuledOut { .. }))
            });
            assert!(is_found, "{level} always holds: {design:?}");
        }
    }
}

#[test]
fn every_level_has_a_store() {
    for level in LEVELS {
        let has = |design: &Design| design.provides.contains(&level.name);
        assert!(DESIGNS.iter().any(has), "{}", level.name);
    }
}

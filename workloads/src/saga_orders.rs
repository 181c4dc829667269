//! Workload `saga-orders`: orders that involve three services, judged as sagas.
//!
//! **Orders.** Worker *w* places orders `sW-N`, each a saga: reserve a quantity of an item, charge
//! a customer, arrange shipping. A share of them (`refused` percent) cannot be fulfilled, for one
//! of three reasons: the item is not in stock, the amount exceeds the customer's balance, or the
//! address is not served. So the first, the second or the third step is refused, and the completed
//! steps must be compensated.
//!
//! **Reads.** From time to time a worker reads a page of a service's journal, continuing where it
//! stopped, or a service's state: journals must only grow, and states must add up at any time.
//!
//! **Closing.** After everything has healed, one worker reads the coordinator's journal until no
//! saga is open, or for `recovery` milliseconds, then the journals of all services to their ends,
//! their states, and the coordinator's journal once more. This order ensures that the reads include
//! every effect of a saga whose end was read. States are not read if `mix` leaves them out.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_checkers::saga::{Definition, sagas};
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::{self, EndOfRun};
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "saga-orders",
    about: "missing, repeated and misplaced compensations, lost and stuck sagas: orders over three services",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(OrderGenerator::new(params, info)?)),
    closing: |params, info| Ok(Box::new(OrderClosing::new(params, info)?)),
    checkers: |params| {
        // The parameters were validated when the generators were created.
        vec![sagas(Definition::orders(recovery(params).unwrap_or_default()))]
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun {
        closing: end_of_run::Closing::Waits,
        forbids_duplicates: true,
        ..EndOfRun::default()
    }
}

const OPS: &[OpSpec] = &[
    OpSpec {
        f: "order",
        about: "{saga, item, quantity, amount, customer, address} -> {outcome: committed or aborted}",
        reads: false,
    },
    OpSpec { f: "journal", about: "{service, from} -> [entry …]: a page", reads: true },
    OpSpec { f: "state", about: "service -> its state", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "items", about: "number of items", default: || 8.into() },
    ParamSpec { name: "customers", about: "number of customers", default: || 8.into() },
    ParamSpec {
        name: "refused",
        about: "percentage of orders that a service must reject",
        default: || 40.into(),
    },
    ParamSpec {
        name: "recovery",
        about: "ms after all faults have healed until no saga may be open",
        default: || 8_000.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to order, read a page and read a state, relative to each other",
        default: || {
            Value::from_entries([("order", 60.into()), ("journal", 2.into()), ("state", 1.into())])
        },
    },
];

/// The services that have a journal and a state.
const SERVICES: [&str; 3] = ["inventory", "payment", "shipping"];
const COORDINATOR: &str = "coordinator";

/// An item that is never in stock, and an address that is never served.
const UNAVAILABLE_ITEM: &str = "unicorn";
const UNSERVED_ADDRESS: &str = "nowhere";

/// More than the balance of any customer.
const UNAFFORDABLE_AMOUNT: i64 = 1_000_000_000_000;

fn recovery(params: &Params) -> Result<Duration, ParamError> {
    params.millis("recovery", 100..=15_000)
}

fn page(service: &str, from: usize) -> Call {
    let from = Value::from(from as i64);
    Call::new("journal", Value::from_entries([("service", service.into()), ("from", from)]))
}

/// The entries of a page, if the read succeeded.
fn entries(outcome: &Outcome) -> Option<&[Value]> {
    if let Outcome::Ok(value) = outcome { value.list() } else { None }
}

/// The calls of a worker during the load.
struct OrderGenerator {
    items: u64,
    customers: u64,
    refused: u64,
    weights: Vec<u64>,
    worker: u32,
    orders: u64,
    /// How many entries of each journal this worker has read.
    read: [usize; 3],
    /// The journal that the current call reads.
    reading: usize,
}

impl OrderGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<OrderGenerator, ParamError> {
        recovery(params)?;
        Ok(OrderGenerator {
            items: params.int("items", 1..=100_000)? as u64,
            customers: params.int("customers", 1..=100_000)? as u64,
            refused: params.int("refused", 0..=100)? as u64,
            weights: mix::weights(params, OPS)?,
            worker: info.worker,
            orders: 0,
            read: [0; 3],
            reading: 0,
        })
    }

    fn order(&mut self, rng: &mut Rng) -> Call {
        self.orders += 1;
        let refused = rng.chance(self.refused, 100).then(|| rng.below(3));
        let item = format!("widget-{}", rng.shared_in_burst(|rng| rng.below(self.items)));
        let (quantity, amount) = (rng.between(1, 3) as i64, rng.between(1, 50) as i64);
        let customer = format!("c{}", rng.below(self.customers));
        Call::new(
            "order",
            Value::from_entries([
                ("saga", format!("s{}-{}", self.worker, self.orders).into()),
                ("item", if refused == Some(0) { UNAVAILABLE_ITEM.into() } else { item.into() }),
                ("quantity", quantity.into()),
                ("customer", customer.into()),
                ("amount", if refused == Some(1) { UNAFFORDABLE_AMOUNT } else { amount }.into()),
                ("address", if refused == Some(2) { UNSERVED_ADDRESS } else { "home" }.into()),
            ]),
        )
    }
}

impl Generator for OrderGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let op = weighted(&self.weights, rng).map_or("order", |op| OPS[op].f);
        Step::Invoke(match op {
            "journal" => {
                self.reading = rng.below(3) as usize;
                page(SERVICES[self.reading], self.read[self.reading])
            }
            "state" => Call::new("state", *rng.pick(&SERVICES).unwrap_or(&SERVICES[0])),
            _ => self.order(rng),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if call.f == "journal" {
            self.read[self.reading] += entries(outcome).map_or(0, <[Value]>::len);
        }
    }
}

/// The reads of the closing phase, in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClosingStep {
    /// The coordinator's journal until no saga is open.
    Quiescence,
    /// A journal to its end.
    Journal(usize),
    State(usize),
    /// The coordinator's journal once more.
    Tail,
    Done,
}

impl ClosingStep {
    fn next(self) -> ClosingStep {
        match self {
            ClosingStep::Quiescence => ClosingStep::Journal(0),
            ClosingStep::Journal(i) if i + 1 < SERVICES.len() => ClosingStep::Journal(i + 1),
            ClosingStep::Journal(_) => ClosingStep::State(0),
            ClosingStep::State(i) if i + 1 < SERVICES.len() => ClosingStep::State(i + 1),
            ClosingStep::State(_) => ClosingStep::Tail,
            ClosingStep::Tail | ClosingStep::Done => ClosingStep::Done,
        }
    }
}

/// The pause before a read is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Failures of one read before it is given up; the missing data makes the verdict unknown.
const MAX_FAILURES: u32 = 60;

/// The closing phase of the first worker.
struct OrderClosing {
    task: ClosingStep,
    reads_states: bool,
    /// How many entries of this task's journal have been read.
    from: usize,
    /// How many entries of the coordinator's journal have been read.
    decided: usize,
    open: BTreeSet<String>,
    waited: Duration,
    /// How long to wait for open sagas: a little longer than the time they are allowed.
    limit: Duration,
    failures: u32,
    pause: bool,
}

impl OrderClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<OrderClosing, ParamError> {
        Ok(OrderClosing {
            task: if info.worker == 0 { ClosingStep::Quiescence } else { ClosingStep::Done },
            reads_states: mix::has(params, "state"),
            from: 0,
            decided: 0,
            open: BTreeSet::new(),
            waited: Duration::ZERO,
            limit: recovery(params)? + 5 * RETRY_DELAY,
            failures: 0,
            pause: false,
        })
    }

    fn advance(&mut self) {
        self.task = match self.task.next() {
            ClosingStep::State(_) if !self.reads_states => ClosingStep::Tail,
            next => next,
        };
        (self.from, self.failures) = (0, 0);
    }

    /// Processes a page of the coordinator's journal.
    fn decided(&mut self, entries: &[Value]) {
        self.decided += entries.len();
        for entry in entries {
            let text = |field| entry.get(field).and_then(Value::str).unwrap_or_default();
            match text("kind") {
                "begin" => drop(self.open.insert(text("saga").to_owned())),
                "end" => drop(self.open.remove(text("saga"))),
                _ => {}
            }
        }
        if !entries.is_empty() {
            return;
        }
        match self.task {
            ClosingStep::Quiescence if !self.open.is_empty() && self.waited < self.limit => {
                self.pause = true;
            }
            _ => self.advance(),
        }
    }
}

impl Generator for OrderClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        if std::mem::take(&mut self.pause) {
            self.waited += RETRY_DELAY;
            return Step::Wait(RETRY_DELAY);
        }
        match self.task {
            ClosingStep::Quiescence | ClosingStep::Tail => {
                Step::Invoke(page(COORDINATOR, self.decided))
            }
            ClosingStep::Journal(i) => Step::Invoke(page(SERVICES[i], self.from)),
            ClosingStep::State(i) => Step::Invoke(Call::new("state", SERVICES[i])),
            ClosingStep::Done => Step::Done,
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let Outcome::Ok(_) = outcome else {
            self.failures += 1;
            self.pause = true;
            if self.failures > MAX_FAILURES {
                self.advance();
            }
            return;
        };
        let read = entries(outcome).unwrap_or_default();
        match self.task {
            ClosingStep::Quiescence | ClosingStep::Tail => self.decided(read),
            ClosingStep::Journal(_) if !read.is_empty() => self.from += read.len(),
            ClosingStep::Journal(_) | ClosingStep::State(_) => self.advance(),
            ClosingStep::Done => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: WorkerInfo = WorkerInfo { worker: 0, workers: 4, nodes: 4 };

    fn params(given: &[(&str, Value)]) -> Params {
        let given = given.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
        Params::complete(PARAMS, &given).unwrap()
    }

    #[test]
    fn sagas_are_new_and_some_must_be_refused() {
        let (mut names, mut refused) = (BTreeSet::new(), [0; 3]);
        let mut orders = 0;
        for worker in 0..3 {
            let mut load =
                OrderGenerator::new(&params(&[]), WorkerInfo { worker, ..FIRST }).unwrap();
            let mut rng = Rng::new(worker.into());
            for _ in 0..1_000 {
                let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
                if call.f != "order" {
                    continue;
                }
                orders += 1;
                assert!(names.insert(call.arg.get("saga").cloned()));
                let is = |field: &str, value: Value| call.arg.get(field) == Some(&value);
                refused[0] += i32::from(is("item", UNAVAILABLE_ITEM.into()));
                refused[1] += i32::from(is("amount", UNAFFORDABLE_AMOUNT.into()));
                refused[2] += i32::from(is("address", UNSERVED_ADDRESS.into()));
            }
        }
        assert!(orders > 2_700, "{orders}");
        assert!(refused.iter().all(|n| (280..480).contains(n)), "{refused:?}");
    }

    #[test]
    fn the_end_waits_for_open_sagas_then_reads_everything() {
        let mut closing = OrderClosing::new(&params(&[]), FIRST).unwrap();
        let mut rng = Rng::new(0);
        let entry =
            |kind: &str| Value::from_entries([("saga", "s1".into()), ("kind", kind.into())]);
        let mut coordinator = vec![entry("begin")];
        let (mut asked, mut waits) = (Vec::new(), 0);
        for _ in 0..100 {
            match closing.next(&mut rng) {
                Step::Done => break,
                Step::Wait(_) => {
                    waits += 1;
                    if waits == 3 {
                        coordinator.push(entry("end"));
                    }
                }
                Step::Invoke(call) => {
                    let service = call.arg.get("service").unwrap_or(&call.arg).clone();
                    let from = call.arg.get("from").and_then(Value::int).unwrap_or(0) as usize;
                    asked.push(format!("{} {service}", call.f));
                    let outcome = match (&*call.f, service.str()) {
                        ("state", _) => Outcome::Ok(Value::from_entries([])),
                        (_, Some(COORDINATOR)) => Outcome::Ok(coordinator[from..].to_vec().into()),
                        _ if from == 0 => Outcome::Ok(vec![Value::Nil].into()),
                        _ => Outcome::Ok(Value::List(Vec::new())),
                    };
                    closing.observe(&call, &outcome);
                }
            }
        }
        assert_eq!(closing.task, ClosingStep::Done);
        assert_eq!(waits, 3);
        asked.dedup();
        let order =
            ["coordinator", "inventory", "payment", "shipping"].map(|s| format!("journal {s}"));
        let states = SERVICES.map(|s| format!("state {s}"));
        let tail = ["journal coordinator".to_owned()];
        assert_eq!(asked, order.into_iter().chain(states).chain(tail).collect::<Vec<_>>());
        let other = WorkerInfo { worker: 1, ..FIRST };
        assert_eq!(OrderClosing::new(&params(&[]), other).unwrap().next(&mut rng), Step::Done);
    }

    #[test]
    fn no_operation_waits_for_ever() {
        let mut closing = OrderClosing::new(&params(&[("recovery", 1_000.into())]), FIRST).unwrap();
        let mut rng = Rng::new(0);
        let mut steps = 0;
        loop {
            match closing.next(&mut rng) {
                Step::Done => break,
                Step::Wait(_) => {}
                Step::Invoke(call) => closing.observe(&call, &Outcome::Fail("refused".into())),
            }
            steps += 1;
            assert!(steps < 2_000);
        }
    }

    #[test]
    fn nonsense_is_refused() {
        for (name, value) in [("items", 0), ("customers", 0), ("refused", 101), ("recovery", 0)] {
            let refused = OrderGenerator::new(&params(&[(name, value.into())]), FIRST);
            assert!(refused.is_err(), "{name} = {value}");
        }
    }
}

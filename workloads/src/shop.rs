//! Workload `shop`: clients place orders and list them.
//!
//! The list may lag, but a client sees its own orders, and what it has seen stays there. Worker *w* of
//! *n* places the orders *w*, *w* + *n*, *w* + 2*n*…: none twice.
//!
//! **Closing.** One worker places a last order and lists all orders, in rounds (`end_of_run.rs`) or
//! `settle` ms later. Only the last list is complete: every earlier one may lack orders.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers::accounting::SetFull;
use danso_vocab::{
    Call, Checker, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value,
    WorkerInfo, Workload,
};

use crate::broadcast::UniqueAdds;
use crate::closing::FinalRead;
use crate::closing_round::{self, Round};
use crate::end_of_run::EndOfRun;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "shop",
    about: "lost and repeated orders, and clients that miss their own: a read model that lags",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(UniqueAdds::without_levels(params, info, OPS)?)),
    closing: |params, info| Ok(Box::new(ShopClosing::new(params, info)?)),
    checkers: |_| {
        let mut checkers: Vec<Box<dyn Checker>> = vec![Box::new(SetFull::new())];
        checkers.extend(sessions());
        checkers
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::of_consumers()
}

/// What a client sees of its own orders.
const SESSIONS: &str = "read-your-writes,monotonic-reads";

/// The checker of [`SESSIONS`].
fn sessions() -> Option<Box<dyn Checker>> {
    let levels = BTreeMap::from([("consistency".to_owned(), SESSIONS.into())]);
    let made = danso_checkers::find("set")?.checker(&levels);
    Some(made.ok()?.into_checker())
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "place an order", reads: false },
    OpSpec { f: "read", about: "[order …]: all orders in the read model", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "settle",
        about: "ms between the last order and the final list. Without it, the \
                final reads are repeated until `expect.deadline`",
        default: || 1_000.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to add and read, relative to each other",
        default: || Value::from_entries([("add", 10.into()), ("read", 1.into())]),
    },
];

/// Places a last order and, some time later, lists all of them. Only the first worker does it.
struct ShopClosing {
    /// The last order; the load has no negative ones. An attempt that fails has a number of its own.
    order: i64,
    placed: bool,
    settle: Option<Duration>,
    list: FinalRead,
}

impl ShopClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<ShopClosing, ParamError> {
        let settle = params.millis("settle", 0..=10_000)?;
        Ok(ShopClosing {
            order: -1 - closing_round::first_value(params),
            placed: info.worker != 0 || Round::from_params(params) == Some(Round::Later),
            settle: (info.worker == 0).then_some(settle),
            list: match info.worker {
                0 => FinalRead::once(info, Call::new("read", ())),
                _ => FinalRead::never(),
            },
        })
    }
}

impl Generator for ShopClosing {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if !self.placed {
            return Step::Invoke(Call::new("add", self.order));
        }
        self.settle.take().map_or_else(|| self.list.next(rng), Step::Wait)
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if call.f == "add" {
            self.placed = matches!(outcome, Outcome::Ok(_));
            self.order -= 1;
        } else {
            self.list.observe(call, outcome);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn the_final_list_follows_a_last_order() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 0, workers: 4, nodes: 3 };
        let mut closing = ShopClosing::new(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let read = || Call::new("read", ());
        for (call, outcome) in [
            (Call::new("add", -1), Outcome::Info("timeout".into())),
            (Call::new("add", -2), Outcome::Ok(Value::Nil)),
        ] {
            assert_eq!(closing.next(&mut rng), Step::Invoke(call.clone()));
            closing.observe(&call, &outcome);
        }
        assert_eq!(closing.next(&mut rng), Step::Wait(Duration::from_secs(1)));
        assert_eq!(closing.next(&mut rng), Step::Invoke(read()));
        closing.observe(&read(), &Outcome::Ok(Value::List(Vec::new())));
        assert_eq!(closing.next(&mut rng), Step::Done);
        let mut other = ShopClosing::new(&params, WorkerInfo { worker: 1, ..info }).unwrap();
        assert_eq!(other.next(&mut rng), Step::Done);
    }

    #[test]
    fn both_kinds_of_promises_are_checked() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let names: Vec<_> = (WORKLOAD.checkers)(&params).iter().map(|c| c.name()).collect();
        assert_eq!(names, ["set-full", "consistency"]);
    }
}

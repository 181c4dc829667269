//! Workload `g-set`: every replica adds unique elements to a set that only grows; judged by the
//! final state of the replicas, `settle` ms after everything has healed, or for
//! other levels. Valid only if the target's client sends its requests to the node it
//! was assigned and to no other.

use danso_vocab::{OpSpec, ParamSpec, Params, Value, Workload};

use crate::broadcast::{UniqueAdds, checkers, closing};
use crate::end_of_run::EndOfRun;
use crate::levels;
use crate::replicas::SETTLE;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "g-set",
    about: "elements lost between replicas: a set that only grows, whose replicas must converge \
            to all added elements",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(UniqueAdds::new(params, info, OPS)?)),
    closing,
    checkers,
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    levels::end_of_run(params)
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add the value", reads: false },
    OpSpec { f: "read", about: "[value …]: the elements at this replica", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "mix",
        about: "how often to add and read, relative to each other",
        default: || Value::from_entries([("add", 5.into()), ("read", 1.into())]),
    },
    levels::EVENTUAL,
    levels::STALENESS,
    SETTLE,
];

//! Workload `echo`: send a value to a node; the node must return the same value.

use danso_checkers::accounting::Echo;
use danso_vocab::{Call, OpSpec, Params, Workload};

use crate::closing::FinalRead;
use crate::end_of_run::EndOfRun;
use crate::generators::draw;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "echo",
    about: "responses to the request of another client",
    ops: &[OpSpec { f: "echo", about: "the same value", reads: false }],
    params: &[],
    generator: |_, _| Ok(Box::new(draw(|rng| echo(rng.below(1 << 20))))),
    closing: |_, info| Ok(Box::new(FinalRead::once(info, echo(info.worker.into())))),
    checkers: |_| vec![Box::new(Echo)],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

fn echo(number: u64) -> Call {
    Call::new("echo", format!("please echo {number}"))
}

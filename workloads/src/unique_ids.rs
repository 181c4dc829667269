//! Workload `unique-ids`: request ids from every node; no id may be returned twice.

use danso_checkers::models;
use danso_vocab::{Call, OpSpec, Params, Workload};

use crate::closing::FinalRead;
use crate::end_of_run::EndOfRun;
use crate::generators::draw;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "unique-ids",
    about: "duplicate ids",
    ops: &[OpSpec { f: "generate", about: "an id that was never returned before", reads: false }],
    params: &[],
    generator: |_, _| Ok(Box::new(draw(|_| Call::new("generate", ())))),
    closing: |_, info| Ok(Box::new(FinalRead::once(info, Call::new("generate", ())))),
    checkers: |_| vec![models::unique_ids()],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

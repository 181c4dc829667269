//! Tests of the verdict of a hunt. None starts a process.

mod corrections;
mod driver;
mod properties;
mod runs;
mod side_runs;
mod simulation;

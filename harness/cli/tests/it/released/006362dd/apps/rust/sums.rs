//! A workload and its model: clients add to a number and read it.
//!
//! Put this file into `tests/` of a project with danso as a dev-dependency, next to a test file
//! that describes how to start the system and how clients talk to it:
//!
//! ```text
//! #[test]
//! fn nothing_is_lost() -> Result<(), danso::Error> {
//!     Test::new("tests/my-system.toml", &SUMS).run()?.assert_valid();
//!     Ok(())
//! }
//! ```

use danso::prelude::*;

/// The workload: its operations, their generators and the checkers.
pub const SUMS: Workload = Workload {
    name: "sums",
    about: "lost, repeated and stale additions to one number",
    // `reads: true` marks operations without effects: an unknown outcome loses nothing.
    ops: &[
        OpSpec { f: "add", about: "add the number", reads: false },
        OpSpec { f: "read", about: "the sum; initially 0", reads: true },
    ],
    params: &[],
    // During the load: two additions per read.
    generator: |_, _| Ok(Box::new(calls([(2, add), (1, read)]))),
    // After all faults have healed: a lost addition that is not read back is not found.
    closing: |_, _| Ok(Box::new(draw(read).limit(1))),
    checkers: |_| vec![linearizable(Sum)],
};

// All randomness comes from `rng`, so that a seed always gives the same operations.
fn add(rng: &mut Rng) -> Call {
    Call::new("add", 1 + rng.below(5) as i64)
}

fn read(_: &mut Rng) -> Call {
    Call::new("read", ())
}

/// The model: the system without concurrency, replicas and failures.
struct Sum;

impl Model for Sum {
    type State = i64;

    fn name(&self) -> &'static str {
        "sum"
    }

    fn init(&self) -> i64 {
        0
    }

    /// The state after `f(arg)` returned `ret`; `None` if that result is impossible.
    fn step(&self, sum: &i64, f: &str, arg: &Value, ret: Ret<'_>) -> Option<i64> {
        match (f, ret) {
            ("add", _) => Some(sum + arg.int()?),
            ("read", Ret::Saw(seen)) => (seen.int()? == *sum).then_some(*sum),
            // The result is unknown.
            ("read", Ret::Unknown) => Some(*sum),
            _ => None,
        }
    }
}

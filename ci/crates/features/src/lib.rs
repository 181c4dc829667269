//! This crate has no code. Its manifest enables the features that tests add to the dependencies of
//! the binary, so `cargo test` reuses what `cargo run` has built in the root of the workspace. So does
//! any selection of packages that includes this one.
//!
//! Nothing depends on it: `cargo install`, packages and users of the library lack these features.

use danso as _;

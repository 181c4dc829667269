//! The items that a crate exports, as lines that begin with their public paths.
//!
//! The lines come from the source, because the JSON of rustdoc needs a nightly compiler. They do not
//! depend on the crate or file that defines an item, on the names of parameters, or on whether a
//! trait is derived. Each item is described once, at its shortest path; its other paths are `use`
//! lines. The line of a type or trait names the fields, variants or required items that users must
//! spell out, so adding one changes that line.
//!
//! The lines do not cover auto traits, the values of constants, the order of variants, exported
//! macros, and types that have no public path. Signatures name such a type `_::NAME`; if an exported
//! constant has it, it is also described there.

mod crates;
mod items;
mod list;
mod macros;
mod names;
mod paths;
mod signature;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crates::Crates;
use paths::PublicPaths;

/// The crate to describe, and the crates whose items it may export.
#[derive(Debug)]
pub struct Library<'a> {
    /// The name of the crate.
    pub name: &'a str,
    /// The `lib.rs` of each crate, by the name that imports use.
    pub roots: BTreeMap<String, PathBuf>,
    /// Public paths that are left out, with everything below them.
    pub internal: &'a [&'a str],
}

impl Library<'_> {
    /// The lines of all exported items. An item of `stored` keeps the path at which it is described
    /// there, even if it now has a shorter one.
    ///
    /// # Panics
    ///
    /// If a file is not valid Rust, or if an export cannot be described.
    pub fn exports(&self, stored: &BTreeSet<String>) -> BTreeSet<String> {
        let crates = Crates::new(&self.roots);
        let paths = PublicPaths::new(&crates, self, stored);
        items::describe(&crates, &paths)
    }
}

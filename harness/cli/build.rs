//! Chooses the options of the linker.

use std::{env, io, path::Path, process::Command};

/// Identical code folding keeps one copy of a generic function that several crates instantiate.
/// LLD, gold and mold have it, but GNU ld does not.
const FOLD: &str = "-Wl,--icf=all";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    if variable("PROFILE") == "release" && linker_accepts(FOLD)? {
        println!("cargo::rustc-link-arg-bins={FOLD}");
    }
    Ok(())
}

/// Links an empty program as Cargo will link danso.
fn linker_accepts(argument: &str) -> io::Result<bool> {
    let folder = variable("OUT_DIR");
    let source = Path::new(&folder).join("empty.rs");
    std::fs::write(&source, "fn main() {}")?;
    let linked = Command::new(variable("RUSTC"))
        .args(["--target", &variable("TARGET"), "--out-dir", &folder])
        .args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")))
        .args(variable("CARGO_ENCODED_RUSTFLAGS").split_terminator('\x1f'))
        .arg(format!("-Clink-arg={argument}"))
        .arg(source)
        .output()?;
    Ok(linked.status.success())
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|error| panic!("{name}, which Cargo sets: {error}"))
}

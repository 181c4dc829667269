//! Chooses the options of the linker.

use std::{env, io, path::Path, process::Command};

/// Identical code folding keeps one copy of a generic function that several crates instantiate.
/// LLD, gold and mold have it, but GNU ld does not.
const FOLD: &str = "-Wl,--icf=all";

/// Packed relocations save a twentieth of the binary, which then needs glibc 2.36.
const PACK: &str = "-Wl,-z,pack-relative-relocs";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    if variable("PROFILE") != "release" {
        return Ok(());
    }
    if linker_accepts(FOLD)? {
        println!("cargo::rustc-link-arg-bins={FOLD}");
    }
    if is_for_this_machine() && has_recent_glibc() && linker_accepts(PACK)? {
        println!("cargo::rustc-link-arg-bins={PACK}");
    }
    Ok(())
}

/// Packages, which have the profile `dist`, must also run on older systems.
fn is_for_this_machine() -> bool {
    let is_package =
        Path::new(&variable("OUT_DIR")).ancestors().nth(3).is_some_and(|it| it.ends_with("dist"));
    variable("TARGET") == variable("HOST") && !is_package
}

fn has_recent_glibc() -> bool {
    let Ok(output) = Command::new("getconf").arg("GNU_LIBC_VERSION").output() else { return false };
    let version = String::from_utf8_lossy(&output.stdout);
    let minor = version.trim().strip_prefix("glibc 2.").and_then(|it| it.split('.').next());
    minor.is_some_and(|minor| minor.parse::<u32>().is_ok_and(|minor| minor >= 36))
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

//! Rebuilds when files change that are part of the binary, which `include_dir!` does not track.

fn main() {
    println!("cargo::rerun-if-changed=../../targets/external");
    println!("cargo::rerun-if-changed=build.rs");
}

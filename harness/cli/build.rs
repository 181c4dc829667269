//! Rebuilds when files change that are part of the binary, which `include_dir!` does not track.

fn main() {
    println!("cargo::rerun-if-changed=../../targets/external");
    for part in ["start", "guides", "guarantees", "reference", "systems", "project"] {
        println!("cargo::rerun-if-changed=../../docs/{part}");
    }
    println!("cargo::rerun-if-changed=build.rs");
}

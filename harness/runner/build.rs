//! Rebuilds when the bundled tests change, which `include_dir!` does not track.

fn main() {
    println!("cargo::rerun-if-changed=../../targets/external");
}

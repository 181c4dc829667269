//! `danso new`: writes working files for the user to edit.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use clap::ValueEnum;

use crate::commands::exit::Exit;
use crate::common::error::usage;
use crate::plan::embedded;
use crate::plan::spec::no_such;

const TARGET: &str = include_str!("new/target.toml");
const WORKLOAD: &str = include_str!("new/workload.rs");
const STORE: &str = include_str!("../../../../docs/examples/kv.py");

/// What `new` writes.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Template {
    /// A test file for your own system.
    Target,
    /// A workload and its model, in Rust.
    Workload,
}

/// Writes a test file or a workload, or copies the test of a system.
///
/// # Errors
/// If the name is invalid, or one of its files exists already.
pub(crate) fn new(template: Template, name: &str, from: Option<&str>) -> anyhow::Result<Exit> {
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(fits) {
        return Err(usage(format!(
            "invalid name `{name}`: write letters, digits and dashes, as in my-system"
        )));
    }
    match (template, from) {
        (Template::Target, Some(system)) => copy(system, name)?,
        (Template::Target, None) => {
            let file = format!("{name}.toml");
            write(&file, TARGET.replace("NAME", name).as_bytes(), 0o644)?;
            println!("{file}: a test that works as it is");
            // The example's store may exist from an earlier call, or be another file.
            if Path::new("kv.py").exists() {
                println!("kv.py: exists already and was left alone");
            } else {
                write("kv.py", STORE.as_bytes(), 0o644)?;
                println!("kv.py: the store it tests until you put in yours");
            }
            println!("next: danso plan {file}; danso run {file}");
        }
        (Template::Workload, Some(_)) => {
            return Err(usage(
                "--from copies the test of a system: danso new target NAME --from …",
            ));
        }
        (Template::Workload, None) => {
            let name = name.replace('-', "_");
            let file = format!("{name}.rs");
            let text = WORKLOAD.replace("SUMS", &name.to_uppercase());
            let text = text.replace("\"sums\"", &format!("\"{}\"", name.replace('_', "-")));
            write(&file, text.as_bytes(), 0o644)?;
            println!("{file}: a workload with its model; see danso help writing-workloads");
            println!(
                "to build it, depend on danso by the path of a checkout; the first build compiles \
                 danso, about ten minutes of processor time"
            );
        }
    }
    Ok(Exit::Valid)
}

/// Copies the test of a system with its scripts. Copies of other tests may share these.
fn copy(system: &str, name: &str) -> anyhow::Result<()> {
    let system = system.strip_suffix(".toml").unwrap_or(system);
    let Some((test, parts)) = embedded::parts(system) else {
        if danso_targets::find(system).is_ok() {
            return Err(usage(format!(
                "--from {system}: this target is built into danso and has no files; `danso list \
                 targets` lists the real systems, which have"
            )));
        }
        let known = embedded::tests();
        let known: Vec<_> = known.iter().map(|test| test.name.as_str()).collect();
        return Err(usage(format!("--from: {}", no_such("system", system, &known))));
    };
    let file = format!("{name}.toml");
    write(&file, test.as_bytes(), 0o644)?;
    println!("{file}: the test of {system}");
    for (path, contents, mode) in parts {
        let shown = path.display();
        match std::fs::read(path) {
            Ok(there) if there == contents => println!("{shown}: exists already"),
            Ok(_) => println!("{shown}: exists already, differs and was left alone"),
            Err(_) => {
                if let Some(folder) = path.parent() {
                    std::fs::create_dir_all(folder)
                        .map_err(|e| usage(format!("{}: {e}", folder.display())))?;
                }
                write(&path.to_string_lossy(), contents, mode)?;
                println!("{shown}: used by it");
            }
        }
    }
    println!("next: danso plan {file}; danso run {file}");
    Ok(())
}

/// Writes a file that does not exist yet.
fn write(path: &str, contents: &[u8], mode: u32) -> anyhow::Result<()> {
    let open = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written = open.and_then(|mut file: File| file.write_all(contents));
    written.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            usage(format!("{path} exists already: choose another name"))
        }
        _ => usage(format!("{path}: {error}")),
    })
}

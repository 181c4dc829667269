//! `danso doctor`: what this machine can inject, and why not.

mod clean;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use danso_engine::capabilities::{Capabilities, Need, Unavailable};
use danso_engine::nemesis::{NEMESES, Nemesis};
use danso_engine::network::{self, Backend, Choice};

use crate::check::record::machine;
use crate::commands::exit::Exit;
use crate::common::error::usage;

#[derive(Args)]
pub(crate) struct DoctorArgs {
    /// Remove everything that killed runs have left behind.
    #[arg(long)]
    clean: bool,
    /// Folder with run folders.
    #[arg(long, value_name = "DIR", default_value = "danso-runs")]
    out: PathBuf,
}

/// Prints which faults work here. `--clean` reverts the changes that killed runs left behind.
pub(crate) fn doctor(args: &DoctorArgs) -> anyhow::Result<Exit> {
    if args.clean {
        return clean::clean(&args.out);
    }
    for (name, value) in machine() {
        println!("{name:<10} {value}");
    }
    println!("\nnetworks, the first that works is --network auto");
    for capability in network::probe() {
        row(capability.name, "", capability.unavailable.as_ref());
    }
    println!("\nhow nodes' processes are kept together");
    let exe = std::env::current_exe().context("the danso binary cannot be found")?;
    let (isolation, unavailable) = danso_engine::process::probe(&exe)?;
    if let Some(unavailable) = &unavailable {
        row("PID namespaces", "", Some(unavailable));
    }
    row(isolation.word(), "", None);
    println!("\ndisks");
    for (name, way) in danso_engine::disk::survey() {
        row(name, "", way.as_ref().err());
    }
    println!("\nwhat can be done to links");
    print!("{}", network::table_text());
    let backend = network::choose(Choice::Auto).map_err(usage)?;
    println!("\nfaults, over the network {}", backend.word());
    faults(backend);
    Ok(Exit::Valid)
}

fn row(name: &str, about: &str, unavailable: Option<&Unavailable>) {
    match unavailable {
        None => println!("yes  {name:<24} {about}"),
        Some(unavailable) => {
            println!("no   {name:<24} {}", unavailable.reason);
            println!("     {:<24} {}", "", unavailable.fix);
        }
    }
}

fn faults(backend: Backend) {
    // Faults that a target injects on its own do not depend on the machine.
    let hooks = |n: &&Nemesis| n.needs(&BTreeMap::new());
    let hooks = NEMESES.iter().flat_map(hooks).filter_map(|need| match need {
        Need::Hook(hook) => Some(hook),
        _ => None,
    });
    let capabilities = Capabilities::new(backend, true, hooks.collect());
    for nemesis in NEMESES {
        let needs = nemesis.needs(&BTreeMap::new());
        let unavailable = needs.iter().find_map(|need| capabilities.have(*need).err());
        let wants = needs.iter().any(|n| matches!(n, Need::Hook(_)));
        let about = if wants { "if the target can" } else { nemesis.about() };
        row(nemesis.kind(), about, unavailable.as_ref());
    }
}

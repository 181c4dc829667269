//! `danso doctor`: what this machine can inject, and why not.

mod clean;
mod images;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use danso_engine::nemesis::{NEMESES, Nemesis};
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_runner::check::record::machine;
use danso_runner::common::error::usage;
use danso_sandbox::Unavailable;
use danso_sandbox::network::{self, Ability, Backend, Choice};
use serde::Serialize;

use self::images::ImageCache;
use crate::commands::exit::Exit;
use crate::terminal::json;

#[derive(Args)]
pub(crate) struct DoctorArgs {
    /// Remove everything that killed runs have left behind.
    #[arg(long)]
    clean: bool,
    /// Remove the unpacked layers of container images from the cache.
    #[arg(long, conflicts_with = "clean")]
    empty_images: bool,
    /// Folder with runs, hunts or suites. Default: danso-runs, danso-hunts and danso-suites.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Print the answer as JSON; all other output goes to stderr (see `danso help json`).
    #[arg(long)]
    pub(crate) json: bool,
}

/// What this machine supports.
#[derive(Serialize)]
struct Diagnosis {
    machine: BTreeMap<String, String>,
    networks: Vec<Feature>,
    isolation: Vec<Feature>,
    disks: Vec<Feature>,
    points: Vec<Feature>,
    clocks: Vec<Feature>,
    skipping: Vec<Feature>,
    containers: Vec<Feature>,
    images: ImageCache,
    /// What each network backend can do to links.
    links: BTreeMap<&'static str, Vec<&'static str>>,
    /// The backend that `--network auto` selects.
    network: &'static str,
    faults: Vec<Feature>,
}

/// Something that works on this machine, or the reason why it does not.
#[derive(Serialize)]
struct Feature {
    name: &'static str,
    #[serde(skip_serializing_if = "str::is_empty")]
    about: &'static str,
    available: bool,
    reason: Option<String>,
    fix: Option<String>,
}

impl Feature {
    fn new(name: &'static str, unavailable: Option<Unavailable>) -> Feature {
        let (reason, fix) = unavailable.map(|why| (why.reason, why.fix)).unzip();
        Feature { name, about: "", available: reason.is_none(), reason, fix }
    }
}

/// Prints which faults work here. `--clean` reverts the changes that killed runs left behind.
pub(crate) fn doctor(args: &DoctorArgs) -> anyhow::Result<Exit> {
    if args.clean {
        return clean::clean(args.out.as_deref(), args.json);
    }
    if args.empty_images {
        return images::empty(args.json);
    }
    if args.json {
        json::print(&diagnose(|_| {})?)?;
    } else {
        let mut sections = String::new();
        let diagnosis = diagnose(|text| sections += text);
        if let Ok(diagnosis) = &diagnosis {
            println!("{}\n", summary(diagnosis));
        }
        print!("{sections}");
        diagnosis?;
    }
    Ok(Exit::Valid)
}

fn summary(Diagnosis { faults, network, .. }: &Diagnosis) -> String {
    let missing: Vec<_> = faults.iter().filter(|it| !it.available).map(|it| it.name).collect();
    let (all, here) = (faults.len(), faults.len() - missing.len());
    let mut text = format!("{here} of {all} faults work here, over the network {network}.");
    if !missing.is_empty() {
        text += &format!(" These do not: {}.", missing.join(", "));
    }
    if nix::unistd::geteuid().is_root() && *network != Backend::Switch.word() {
        text += "\nRoot lacks privileges here, as in a default container. There, --privileged gives what is missing.";
    }
    text
}

/// Tries everything. `show` receives each section as text, so that an error leaves the earlier ones.
fn diagnose(mut show: impl FnMut(&str)) -> anyhow::Result<Diagnosis> {
    let machine = machine();
    for (name, value) in &machine {
        show(&format!("{name:<10} {value}\n"));
    }

    let networks =
        network::probe().into_iter().map(|tried| Feature::new(tried.name, tried.unavailable));
    let networks: Vec<_> = networks.collect();
    show(&section("networks, the first that works is --network auto", &networks));

    let exe = std::env::current_exe().context("the danso binary cannot be found")?;
    let (used, unavailable) = danso_sandbox::process::probe(&exe)?;
    let namespaces = unavailable.map(|why| Feature::new("PID namespaces", Some(why)));
    let isolation: Vec<_> =
        namespaces.into_iter().chain([Feature::new(used.word(), None)]).collect();
    show(&section("how nodes' processes are kept together", &isolation));

    let disks = danso_sandbox::disk::survey().into_iter();
    let disks: Vec<_> = disks.map(|(name, tried)| Feature::new(name, tried.err())).collect();
    show(&section("disks", &disks));

    let unavailable = Capabilities::new(Backend::None, true, Vec::new()).have(Need::Points).err();
    let sends = Feature::new("send points", danso_sandbox::points::probe_sockets().err());
    let after_change_of_user =
        || Feature::new("after a change of user", danso_sandbox::probe_change_of_user().err());
    let mut points = vec![Feature::new("seccomp notifications", unavailable), sends];
    if points[0].available {
        points.push(after_change_of_user());
    }
    show(&section("points, for faults that begin at a system call", &points));

    let clocks = vec![
        Feature::new("the first program", danso_sandbox::clock::probe().err()),
        Feature::new("programs that it starts", danso_sandbox::clock::probe_exec().err()),
        after_change_of_user(),
    ];
    show(&section("what clock faults reach in a node", &clocks));

    let backend = network::choose(Choice::Auto).map_err(usage);
    let skipping = backend.iter().map(|backend| {
        let unavailable = Capabilities::new(*backend, true, Vec::new()).can_skip_time().err();
        Feature::new("skip-idle", unavailable)
    });
    let skipping = Vec::from_iter(skipping);
    show(&section("skipping idle time", &skipping));

    let unavailable = danso_sandbox::container::probe::mounts(&exe).err();
    let containers = vec![Feature::new("mounts of an image", unavailable)];
    show(&section("images, which also need PID namespaces and the switch", &containers));

    let images = ImageCache::read();
    show(&images.section());

    show(&format!("\nwhat can be done to links\n{}", network::table_text()));
    let links = Backend::ALL.into_iter().map(|backend| {
        let abilities = Ability::ALL.into_iter().filter(|ability| backend.can(*ability));
        (backend.word(), abilities.map(Ability::word).collect())
    });

    let backend = backend?;
    let (network, faults) = (backend.word(), faults(backend));
    show(&section(&format!("faults, over the network {network}"), &faults));
    let links: BTreeMap<_, _> = links.collect();
    Ok(Diagnosis {
        machine,
        networks,
        isolation,
        disks,
        points,
        clocks,
        skipping,
        containers,
        images,
        links,
        network,
        faults,
    })
}

fn section(title: &str, features: &[Feature]) -> String {
    let mut text = format!("\n{title}\n");
    for Feature { name, about, reason, fix, .. } in features {
        text += &match reason.as_ref().zip(fix.as_ref()) {
            None => format!("yes  {name:<24} {about}\n"),
            Some((reason, fix)) => format!("no   {name:<24} {reason}\n     {:<24} {fix}\n", ""),
        };
    }
    text
}

fn faults(backend: Backend) -> Vec<Feature> {
    let capabilities = Capabilities::new(backend, true, Vec::new());
    let feature = |nemesis: &&Nemesis| {
        let needs = nemesis.needs(&BTreeMap::new());
        let of_target =
            |need: &Need| matches!(need, Need::Hook(_) | Need::Actions | Need::Versions);
        let mut of_machine = needs.iter().filter(|need| !of_target(need));
        let unavailable = of_machine.find_map(|need| capabilities.have(*need).err());
        let needs_target = needs.iter().any(of_target);
        let about = if needs_target { "if the target can" } else { nemesis.about() };
        Feature { about, ..Feature::new(nemesis.kind(), unavailable) }
    };
    NEMESES.iter().map(feature).collect()
}

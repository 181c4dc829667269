//! The lists of `danso list`, from the registries.

use std::collections::BTreeMap;

use danso_checkers::CHECKERS;
use danso_engine::nemesis::{Arg, NEMESES, SETTINGS, TIMING};
use danso_targets::{TARGETS, TargetSpec};
use danso_vocab::{ParamSpec, Params, Workload};
use danso_workloads::WORKLOADS;

use crate::plan::embedded;

/// A list.
pub(super) struct List {
    pub(super) name: &'static str,
    /// What one entry is called.
    pub(super) one: &'static str,
    pub(super) about: &'static str,
    pub(super) groups: fn() -> Vec<Group>,
}

/// A part of a list; the main one has no title.
pub(super) struct Group {
    pub(super) title: &'static str,
    pub(super) entries: Vec<Entry>,
}

/// An entry, with its details as lines.
pub(super) struct Entry {
    pub(super) name: String,
    pub(super) about: String,
    pub(super) details: Vec<String>,
}

/// All lists.
pub(super) const LISTS: [List; 5] = [
    List { name: "targets", one: "target", about: "systems that danso can start", groups: targets },
    List {
        name: "workloads",
        one: "workload",
        about: "operations of clients, with their checkers",
        groups: workloads,
    },
    List { name: "faults", one: "fault", about: "faults and their arguments", groups: faults },
    List {
        name: "checkers",
        one: "checker",
        about: "properties that can be checked",
        groups: checkers,
    },
    List {
        name: "models",
        one: "model",
        about: "models and checkers for recorded histories",
        groups: models,
    },
];

fn entry(name: impl Into<String>, about: impl Into<String>, details: Vec<String>) -> Entry {
    Entry { name: name.into(), about: about.into(), details }
}

fn pairs(title: &'static str, pairs: &[(&str, &str)]) -> Group {
    let entries = pairs.iter().map(|(name, about)| entry(*name, *about, Vec::new()));
    Group { title, entries: entries.collect() }
}

fn targets() -> Vec<Group> {
    let bundled = TARGETS.iter().map(|t| entry(t.name, t.about, target(t)));
    let systems = embedded::systems().into_iter().map(|(name, about)| {
        let copy = format!("danso new target my-{name} --from {name}: copies its test file");
        entry(name, about, vec![copy])
    });
    let kinds = danso_adapters::KINDS.iter().map(|kind| {
        let spoken: Vec<_> = danso_adapters::spoken(kind.name).iter().map(|s| s.name).collect();
        let details = match spoken.is_empty() {
            true => Vec::new(),
            false => vec![format!("workloads: {}", spoken.join(", "))],
        };
        entry(kind.name, kind.about, details)
    });
    let clients = danso_adapters::client::CLIENTS;
    let clients = clients.iter().map(|client| entry(client.name, client.about, Vec::new()));
    vec![
        Group { title: "", entries: bundled.collect() },
        Group {
            title: "real systems, if they are installed; run as danso run NAME",
            entries: systems.collect(),
        },
        Group {
            title: "of your own, described in a test file: [target] kind = …",
            entries: kinds.collect(),
        },
        Group { title: "and reached by [client] kind = …", entries: clients.collect() },
    ]
}

fn target(target: &TargetSpec) -> Vec<String> {
    let sizes: Vec<_> = target.nodes.iter().map(u16::to_string).collect();
    let mut lines = vec![
        format!("nodes: {}", sizes.join(", ")),
        format!("workloads: {}", target.workloads.join(", ")),
    ];
    for (workload, name, value) in target.params {
        let path = if name.contains('.') { "" } else { "params." };
        lines.push(format!("{workload} runs with {path}{name}={}", value()));
    }
    lines.extend(settings("options", target.options));
    lines.extend(target.bugs.iter().map(|bug| format!("--bug {:<18} {}", bug.name, bug.about)));
    lines
}

fn settings(prefix: &str, specs: &[ParamSpec]) -> Vec<String> {
    let line = |spec: &ParamSpec| {
        let path = format!("{prefix}.{}={}", spec.name, (spec.default)());
        format!("--set {path:<34} {}", spec.about)
    };
    specs.iter().map(line).collect()
}

fn workloads() -> Vec<Group> {
    let entries = WORKLOADS.iter().map(|w| entry(w.name, w.about, workload(w)));
    vec![Group { title: "", entries: entries.collect() }]
}

fn workload(workload: &Workload) -> Vec<String> {
    let bundled = TARGETS.iter().filter(|t| t.workloads.contains(&workload.name));
    let mut targets: Vec<_> = bundled.map(|t| t.name).collect();
    for kind in danso_adapters::KINDS {
        let supported = danso_adapters::spoken(kind.name);
        if supported.iter().any(|alias| alias.workload == workload.name) {
            targets.push(kind.name);
        }
    }
    let mut lines = vec![match targets.is_empty() {
        true => "targets: your own, described in a test file".to_owned(),
        false => format!("targets: {}", targets.join(", ")),
    }];
    let params = Params::complete(workload.params, &Default::default()).unwrap_or_default();
    for checker in (workload.checkers)(&params) {
        lines.push(format!("checker: {}: {}", checker.name(), checker.decides()));
        lines.push(format!("anomalies: {}", checker.anomalies().join(", ")));
    }
    lines.extend(workload.ops.iter().map(|op| format!("{:<24} {}", op.f, op.about)));
    lines.extend(settings("params", workload.params));
    lines
}

fn arguments(title: &'static str, args: &[Arg]) -> Group {
    let entries = args.iter().map(|arg| entry(arg.name, arg.help(), Vec::new()));
    Group { title, entries: entries.collect() }
}

fn faults() -> Vec<Group> {
    let faults = NEMESES.iter().map(|nemesis| {
        let needs = nemesis.needs(&Default::default());
        let needs: Vec<_> = needs.iter().map(ToString::to_string).collect();
        let needs = if needs.is_empty() { "nothing".to_owned() } else { needs.join(", ") };
        let args = nemesis.args().iter().map(|arg| format!("{:<14} {}", arg.name, arg.help()));
        let details = [format!("needs {needs}")].into_iter().chain(args);
        entry(nemesis.kind(), nemesis.about(), details.collect())
    });
    vec![
        Group { title: "", entries: faults.collect() },
        arguments("every fault also takes", TIMING),
        arguments("and [schedule], or --set schedule.NAME=VALUE, puts them together", SETTINGS),
    ]
}

fn models() -> Vec<Group> {
    let entries = CHECKERS.iter().map(|spec| {
        let params = spec.params.iter().map(|param| {
            let default = format!("{}={}", param.name, (param.default)());
            format!("--param {default:<26} {}", param.about)
        });
        entry(spec.name, spec.about, params.collect())
    });
    vec![Group { title: "", entries: entries.collect() }]
}

fn checkers() -> Vec<Group> {
    // A name can belong to several variants of a checker: the first one is the usual one.
    let mut seen = BTreeMap::new();
    for workload in WORKLOADS {
        let params = Params::complete(workload.params, &Default::default()).unwrap_or_default();
        for checker in (workload.checkers)(&params) {
            seen.entry(checker.name()).or_insert(checker.decides());
        }
    }
    for checker in CHECKERS.iter().filter_map(|spec| spec.checker(&Default::default()).ok()) {
        seen.entry(checker.name()).or_insert(checker.decides());
    }
    let entries = seen.into_iter().map(|(name, decides)| entry(name, decides, Vec::new()));
    vec![
        Group { title: "", entries: entries.collect() },
        pairs(
            "of every run",
            &[
                ("nodes", "no node terminated unexpectedly"),
                ("availability", "as many operations succeeded as the test file requires"),
                ("coverage", "the run tested something: operations succeeded, faults took effect"),
            ],
        ),
    ]
}

//! The lists of `danso list`, from the registries.

use std::collections::BTreeMap;

use anyhow::Context;
use danso_checkers::CHECKERS;
use danso_engine::nemesis::{NEMESES, SETTINGS, TIMING};
use danso_judge::RUN_CHECKS;
use danso_runner::plan::embedded::{self, EmbeddedTest};
use danso_targets::{TARGETS, TargetSpec};
use danso_vocab::{Params, Verdict, Workload};
use danso_workloads::WORKLOADS;
use serde::Deserialize;

use super::entry::{CheckerSummary, Entry, Expected, Named, Preset, Setting};

/// A list.
pub(super) struct List {
    pub(super) name: &'static str,
    /// What one entry is called.
    pub(super) one: &'static str,
    pub(super) about: &'static str,
    pub(super) groups: fn() -> anyhow::Result<Vec<Group>>,
}

/// A part of a list. The title of the first one may be empty.
pub(super) struct Group {
    pub(super) title: String,
    pub(super) entries: Vec<Entry>,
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

fn group(title: impl Into<String>, entries: impl IntoIterator<Item = Entry>) -> Group {
    Group { title: title.into(), entries: entries.into_iter().collect() }
}

fn targets() -> anyhow::Result<Vec<Group>> {
    let title = "bundled systems: name, expected verdict without a planted bug, what is checked";
    let mut groups = vec![group(title, TARGETS.iter().map(bundled_target))];
    let tests = embedded::tests();
    for tests in tests.chunk_by(|a, b| a.system() == b.system()) {
        let entries = tests.iter().map(system_test).collect::<anyhow::Result<Vec<_>>>()?;
        groups.push(group(format!("{}, if it is installed", tests[0].system()), entries));
    }
    let kinds = danso_adapters::KINDS.iter().map(|kind| Entry {
        workloads: danso_adapters::workload_aliases(kind.name)
            .iter()
            .map(|alias| alias.name)
            .collect(),
        ..Entry::new("target-kind", kind.name, kind.about)
    });
    groups.push(group("your own system, described in a test file: [target] kind = …", kinds));
    let clients = danso_adapters::client::CLIENTS.iter();
    let clients = clients.map(|client| Entry::new("client", client.name, client.about));
    groups.push(group("its clients: [client] kind = …", clients));
    Ok(groups)
}

fn bundled_target(target: &TargetSpec) -> Entry {
    let presets = target.params.iter().map(|(workload, name, value)| {
        let table = if name.contains('.') { "" } else { "params." };
        Preset { workload, path: format!("{table}{name}"), value: value() }
    });
    let options = target.options.iter().map(Setting::from);
    let bugs = target.bugs.iter().map(|bug| Named { name: bug.name, about: bug.about.to_owned() });
    Entry {
        expect: Some(Expected { verdict: Verdict::Valid.to_string(), anomalies: Vec::new() }),
        nodes: target.nodes,
        workloads: target.workloads.to_vec(),
        presets: presets.collect(),
        options: options.collect(),
        bugs: bugs.collect(),
        ..Entry::new("bundled-target", target.name, target.about)
    }
}

fn system_test(test: &EmbeddedTest) -> anyhow::Result<Entry> {
    // Only this table is read, so that a list needs no folder to unpack the tests into.
    #[derive(Deserialize)]
    struct TestFile {
        #[serde(default)]
        expect: toml::Table,
    }
    let TestFile { expect } =
        toml::from_str(test.text).with_context(|| format!("{}.toml", test.name))?;
    let verdict =
        expect.get("verdict").and_then(toml::Value::as_str).unwrap_or(Verdict::Valid.word());
    let anomalies = match expect.get("anomaly") {
        Some(toml::Value::Array(names)) => names.as_slice(),
        one => one.map(std::slice::from_ref).unwrap_or_default(),
    };
    let anomalies = anomalies.iter().filter_map(toml::Value::as_str).map(str::to_owned).collect();
    Ok(Entry {
        system: Some(test.system().to_owned()),
        expect: Some(Expected { verdict: verdict.to_owned(), anomalies }),
        description: test.description(),
        ..Entry::new("system-test", &test.name, test.about())
    })
}

fn workloads() -> anyhow::Result<Vec<Group>> {
    Ok(vec![group("", WORKLOADS.iter().copied().map(workload))])
}

fn workload(workload: &Workload) -> Entry {
    let bundled = TARGETS.iter().filter(|t| t.workloads.contains(&workload.name));
    let mut targets: Vec<_> = bundled.map(|t| t.name).collect();
    for kind in danso_adapters::KINDS {
        let supported = danso_adapters::workload_aliases(kind.name);
        if supported.iter().any(|alias| alias.workload == workload.name) {
            targets.push(kind.name);
        }
    }
    let params = Params::complete(workload.params, &Default::default()).unwrap_or_default();
    let checkers = (workload.checkers)(&params).into_iter().map(|checker| CheckerSummary {
        name: checker.name(),
        about: checker.decides(),
        anomalies: checker.anomalies().to_vec(),
    });
    let bound = danso_workloads::end_of_run(workload.name, &params).bound;
    let settings = workload.params.iter().map(|param| {
        let setting = Setting::from(param);
        match &bound {
            Some(bound) if bound.name == param.name => {
                Setting { default: danso_vocab::Value::Nil, ..setting }
            }
            _ => setting,
        }
    });
    let operations = workload.ops.iter().map(|op| Named { name: op.f, about: op.about.to_owned() });
    Entry {
        targets: Some(targets),
        checkers: checkers.collect(),
        operations: operations.collect(),
        params: settings.collect(),
        ..Entry::new("workload", workload.name, workload.about)
    }
}

fn faults() -> anyhow::Result<Vec<Group>> {
    let faults = NEMESES.iter().map(|nemesis| Entry {
        needs: Some(nemesis.needs(&Default::default()).iter().map(ToString::to_string).collect()),
        args: nemesis
            .args()
            .iter()
            .map(|arg| Named { name: arg.name, about: arg.help() })
            .collect(),
        ..Entry::new("fault", nemesis.kind(), nemesis.about())
    });
    let timing = TIMING.iter().map(|arg| Entry::new("fault-timing", arg.name, arg.help()));
    let settings = SETTINGS.iter().map(|arg| Entry::new("schedule-setting", arg.name, arg.help()));
    Ok(vec![
        group("", faults),
        group("every fault also takes", timing),
        group("and [schedule], or --set schedule.NAME=VALUE, puts them together", settings),
    ])
}

fn models() -> anyhow::Result<Vec<Group>> {
    let entries = CHECKERS.iter().map(|spec| Entry {
        params: spec.params.iter().map(Setting::from).collect(),
        ..Entry::new("model", spec.name, spec.about)
    });
    let about =
        "any operations of [workload]: two at a time must end as in one of their serial orders";
    Ok(vec![group("", entries.chain([Entry::new("model", danso_checkers::pairs::NAME, about)]))])
}

fn checkers() -> anyhow::Result<Vec<Group>> {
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
    let entry = |(name, about): (&str, &str)| Entry::new("checker", name, about);
    let of_runs = RUN_CHECKS.iter().copied().map(entry);
    Ok(vec![group("", seen.into_iter().map(entry)), group("of runs", of_runs)])
}

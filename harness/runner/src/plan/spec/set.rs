//! Merges `--set PATH=VALUE` and its short forms into the [`Tree`] of a test. The path is that of the
//! setting in a test file; entries of a list are numbered from 0, as in `fault.0.args.for=5s`.

use danso_adapters::client::PYTHON;
use danso_config::ConfigError;
use danso_judge::plan::table_of;
use danso_vocab::ParamSpec;
use danso_vocab::suggest::no_such;
use danso_workloads::{WORKLOADS, custom, saga};
use serde_json::Value as Json;

use super::assignment::Assignment;
use super::places::Places;
use super::tree::{Tree, entry, get, keys, remove};
use crate::common::error::usage;
use crate::plan::options::TestOptions;
use crate::plan::settings::fill::NODES;

/// The tables that keep their other keys when they are set. All others are replaced.
const MERGED_TABLES: [&str; 7] =
    ["params", "saga", "schedule", "load", "load.client", "expect", "hunt"];

/// Keys that say the same thing: setting one removes the others.
const SYNONYMS: [&str; 3] = ["assertions", "expect.assertions", "target.assertions"];

impl Tree {
    /// Merges `--set`, `--param`, `--consistency` and `--workload`, in this order.
    ///
    /// # Errors
    /// If one has a syntax error, or no place in this test.
    pub(super) fn override_with(&mut self, options: &TestOptions) -> anyhow::Result<()> {
        for (flag, table, all, form) in [
            ("--set", "", &options.set, "path=value, as in params.keys=4"),
            ("--param", "params.", &options.params, "name=value, as in keys=4"),
        ] {
            for typed in all {
                let wrong = |why: String| usage(format!("{flag} {typed}: {why}"));
                let (name, text) =
                    typed.split_once('=').ok_or_else(|| wrong(format!("write {form}")))?;
                let key = format!("{table}{}", name.trim());
                if let Some(table) = self.table_with(&key) {
                    return Err(wrong(format!("write {table}.{key}={text}")));
                }
                let Assignment { mut path, value, places } =
                    Assignment::parse(&format!("{flag} {}", name.trim()), &key, text)?;
                self.join_dotted_name(&mut path);
                let path: Vec<&str> = path.iter().map(String::as_str).collect();
                self.set(&path, value, &places).map_err(|error| wrong(error.why))?;
            }
        }
        for (flag, path, word) in [
            ("--consistency", "params.consistency", &options.consistency),
            ("--workload", "workload", &options.workload),
        ] {
            let Some(word) = word else { continue };
            self.set(&keys(path), word.as_str().into(), &Places::typed(flag, word))
                .map_err(|error| usage(format!("{flag} {word}: {}", error.why)))?;
        }
        Ok(())
    }

    fn set(&mut self, path: &[&str], value: Json, places: &Places) -> Result<(), ConfigError> {
        if let Some(table) = value.as_object()
            && MERGED_TABLES.iter().any(|merged| keys(merged) == path)
        {
            entry(&mut self.root, path)?;
            return table.iter().try_for_each(|(key, value)| {
                self.set(&[path, &[key.as_str()]].concat(), value.clone(), places)
            });
        }
        if let Some(why) = self.refusal(path) {
            return Err(why.into());
        }
        // The name of the workload that a table describes selects that table.
        let selected = value.as_str().and_then(table_of);
        if path == ["workload"] && selected.is_some() && selected == self.workload_table() {
            return Ok(());
        }
        let path = self.standard_path(path);
        self.remove_replaced(&path, &value);
        *entry(&mut self.root, &path)? = value;
        self.origins.add(&path, places.clone());
        Ok(())
    }

    /// The workloads and targets of Rust programs may have dots in the names of their parameters.
    fn join_dotted_name(&self, path: &mut Vec<String>) {
        if let [table, name, _, ..] = &path[..]
            && matches!(table.as_str(), "params" | "options")
            && self.table_with(name).is_none()
        {
            *path = vec![table.clone(), path[1..].join(".")];
        }
    }

    /// The table that describes the workload, if there is one.
    fn workload_table(&self) -> Option<&'static str> {
        let written = ["workload", "saga"].into_iter().find(|name| self.root[name].is_object());
        written.or_else(|| table_of(self.root["workload"].as_str()?))
    }

    /// Where the tree has a setting that can be named in several ways.
    fn standard_path<'p>(&self, path: &[&'p str]) -> Vec<&'p str> {
        let table = self.workload_table().filter(|table| self.root[table].is_object());
        // `params.NAME` overrides that key of the table, and remains if the workload is replaced.
        let table_of = |name: &str| table.filter(|_| self.root["params"].get(name).is_none());
        match *path {
            ["options", _, ..] => [&["target"], path].concat(),
            ["target", "bug"] if !self.is_declared() => vec!["target", "options", "bug"],
            ["target", "client" | "actions", ..] => path[1..].to_vec(),
            ["workload" | "saga", name, ..] | ["params", name, _, ..] => {
                [&[table_of(name).unwrap_or("params")], &path[1..]].concat()
            }
            _ => path.to_vec(),
        }
    }

    /// Why the command line cannot set this path.
    fn refusal(&self, path: &[&str]) -> Option<String> {
        let has = |path: &[&str]| get(&self.root, path).is_some();
        let why = match *path {
            ["target" | "client"] => "set one field at a time, as in target.nodes=5",
            ["target", "kind"] => "another kind of target needs another test file",
            ["options", ..] if self.is_declared() => {
                "a target described in a file has no options; write target.NAME or client.NAME, as \
                 in target.env.MODE=fast"
            }
            ["target", NODES | "bug"] | ["target", "options", _, ..] => return None,
            ["target" | "client", ..] if !self.is_declared() => {
                "a bundled target has no such setting; write target.nodes, target.bug or \
                 options.NAME"
            }
            ["settings", name] if name == NODES || has(path) => return None,
            ["settings", name] => match self.root["settings"].as_object() {
                Some(known) => {
                    let known: Vec<_> = known.keys().map(String::as_str).collect();
                    return Some(no_such("setting", name, &known));
                }
                None => "the test has no table [settings]",
            },
            ["extends" | "without" | "settings", ..] | ["hunt", "settings", ..] => {
                "only a test file can say this; for a setting write settings.NAME=VALUE"
            }
            [table, ..] if self.workload_table() == Some(table) => return None,
            ["saga", _, ..] if !has(&["saga"]) => "the test has no table [saga]",
            ["workload", _, ..] => {
                "the test has no table [workload]; a bundled workload has params.NAME"
            }
            ["actions", _, ..] if !has(&["actions"]) => "the test has no [actions] to change",
            ["check", _, ..] if !has(&["check"]) => {
                "the test has no [[check]] to change; write check=[{run=\"./check.sh\"}]"
            }
            ["fault", _, ..] if !has(&["fault"]) => {
                "the test has no [[fault]] to change; write fault=[{kind=\"kill\"}]"
            }
            _ => return None,
        };
        Some(why.to_owned())
    }

    /// Removes what a value at this path replaces, besides the previous one there.
    fn remove_replaced(&mut self, path: &[&str], value: &Json) {
        let mut others = SYNONYMS.map(keys).to_vec();
        if others.iter().all(|other| other != path) {
            others.clear();
        }
        match *path {
            ["workload"] if value.is_object() => others.extend([vec!["saga"], vec!["params"]]),
            ["workload"] if self.workload_table().is_some() => {
                others.push(vec!["saga"]);
                if let Some(Json::Object(params)) = self.root.get_mut("params") {
                    params.retain(|name, _| self.origins.is_typed(&["params", name]));
                }
            }
            // A class replaces the requests of another kind of client.
            ["client", "kind"] if value == PYTHON && self.root["client"]["kind"] != PYTHON => {
                if let Some(Json::Object(client)) = self.root.get_mut("client") {
                    client.retain(|key, _| {
                        ["role", "port", "prefix", "env"].contains(&key.as_str())
                            || self.origins.is_typed(&["client", key])
                    });
                }
            }
            ["faults", fault, _, ..] if self.root["faults"].get(fault).is_some() => {}
            ["fault"] | ["faults", ..] => {
                others.extend([vec!["fault"], vec!["faults"]]);
                // `swarm` is short for `auto` with `schedule.swarm`, which other faults keep.
                let was_swarm =
                    self.root["faults"] == "swarm" && self.root["schedule"].get("swarm").is_none();
                if (was_swarm || value == "swarm")
                    && let Ok(swarm) = entry(&mut self.root, &["schedule", "swarm"])
                {
                    *swarm = true.into();
                }
            }
            ["settings", name] => {
                let nodes = (name == NODES).then(|| remove(&mut self.root, &["target", NODES]));
                let written = remove(&mut self.root, path).or(nodes.flatten());
                self.replaced_settings
                    .entry(name.to_owned())
                    .or_insert(written.unwrap_or_else(|| value.clone()));
                others.push(vec!["hunt", "settings", name]);
            }
            _ => {}
        }
        for other in others {
            remove(&mut self.root, &other);
        }
    }

    /// The table of a setting, option or parameter that is given without it.
    fn table_with(&self, name: &str) -> Option<&'static str> {
        let is = |specs: &[ParamSpec]| specs.iter().any(|spec| spec.name == name);
        let target = danso_targets::find(self.root["target"]["kind"].as_str()?);
        match self.workload_table() {
            _ if self.root["settings"].get(name).is_some() => Some("settings"),
            _ if target.is_ok_and(|target| is(target.options)) => Some("options"),
            table @ Some("workload") if name != "params" && is(custom::WORKLOAD.params) => table,
            table @ Some("saga") if is(saga::PARAMS) => table,
            _ => WORKLOADS.iter().any(|workload| is(workload.params)).then_some("params"),
        }
    }
}

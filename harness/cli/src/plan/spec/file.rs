//! Converts the tables of a test file to a [`Spec`].

use std::path::Path;

use danso_adapters::{ConfigError, reword_serde_error};
use danso_engine::nemesis::Request;
use danso_vocab::plan::Resilience;
use danso_vocab::stored::Rules;
use serde::Deserialize;

use super::extends::MergedFile;
use super::places::Places;
use super::tables::{
    ChosenFaults, ExpectTable, FaultTable, LoadTable, OneOrMore, ResilienceTable, TestFile,
};
use super::values::values;
use super::{Faults, Spec, duration, ipv6, no_such, one_line, setting, text, verdict};
use crate::common::error::usage;
use crate::plan::lookup;

impl ResilienceTable {
    /// These settings, with missing ones from `usual`.
    fn over(self, usual: &Resilience) -> Result<Resilience, ConfigError> {
        let time = |name: &str, given: Option<String>| {
            let read = given.map(|text| duration(&format!("load.client.{name}"), &text));
            read.transpose().map_err(|e| ConfigError::new(e).at(name))
        };
        let (max, most) = (time("max", self.max)?, time("most", self.most)?);
        if max.is_some() && most.is_some() {
            return Err(
                ConfigError::new("`most` is the former name of `max`: remove it").at("most")
            );
        }
        Ok(Resilience {
            attempt: time("attempt", self.attempt)?.or(usual.attempt),
            retries: self.retries.unwrap_or(usual.retries),
            backoff: time("backoff", self.backoff)?.unwrap_or(usual.backoff),
            most: max.or(most).unwrap_or(usual.most),
            breaker: self.breaker.unwrap_or(usual.breaker),
            open: time("open", self.open)?.unwrap_or(usual.open),
            bulkhead: self.bulkhead.unwrap_or(usual.bulkhead),
        })
    }
}

impl Spec {
    /// The request in a test file.
    ///
    /// # Errors
    /// If it cannot be read or contains an error.
    pub(super) fn from_file(path: &str) -> anyhow::Result<Spec> {
        let merged = MergedFile::read(path)?;
        let mut file = merged.tables()?;
        let MergedFile { places, target_file, own_settings, .. } = merged;
        let settings = std::mem::take(&mut file.settings);
        let hunt_settings = std::mem::take(&mut file.hunt.settings);
        let stem = Path::new(path).file_stem().map(|s| s.to_string_lossy().into_owned());
        let mut spec = Spec::bundled("");
        spec.name = stem.unwrap_or_default();
        let target = file.target.take().ok_or_else(|| {
            usage(format!("{}: missing table [target]: it names the system to test", places.at(0)))
        })?;
        spec.places = Some(places);
        spec.target_file = Some(target_file);
        spec.describe(target, file.client.take())?;
        // Without any, no fault is injected.
        spec.faults = Faults::Requests(Vec::new());
        spec.take_target_assertions();
        spec.take(file)?;
        spec.take_settings(&settings, &own_settings)?;
        spec.take_hunt_settings(&hunt_settings)?;
        Ok(spec)
    }

    /// The folder of the test file, if there is one; with `extends`, of the one with `target.kind`.
    pub(crate) fn dir(&self) -> Option<String> {
        let file = std::path::absolute(self.target_file.as_ref()?).ok();
        let folder = file.as_deref().and_then(Path::parent).unwrap_or(Path::new("/"));
        Some(folder.to_string_lossy().into_owned())
    }

    /// Applies the settings of `--set` as if they were in the test file.
    ///
    /// # Errors
    /// If one is invalid: its position.
    pub(super) fn take_typed(&mut self, typed: Places, path: &[&str]) -> anyhow::Result<()> {
        let file: TestFile = text::parse(&typed)?;
        if file.target.is_some() || file.client.is_some() {
            let file = &typed.file;
            return Err(usage(format!("{file}: set one field at a time, as in target.nodes=5")));
        }
        let has_settings = !file.settings.is_empty() || !file.hunt.settings.is_empty();
        if file.extends.is_some() || !file.without.is_empty() || has_settings {
            let why = "only a test file can say this; for a setting write settings.NAME=VALUE";
            return Err(usage(format!("{}: {why}", typed.file)));
        }
        self.given(path, typed);
        self.take(file)
    }

    /// Applies everything except `[target]`, `[client]` and `[settings]`.
    fn take(&mut self, mut file: TestFile) -> anyhow::Result<()> {
        self.take_inspection(&mut file)?;
        self.take_actions(file.actions.take())?;
        self.name = file.name.unwrap_or_else(|| std::mem::take(&mut self.name));
        self.seed = file.seed.or(self.seed);
        if let Some(network) = file.network {
            self.network = network;
        }
        if let Some(ip) = &file.ip {
            self.ipv6 = ipv6(ip).map_err(|e| self.blame(Some(setting(&["ip"])), &e))?;
        }
        self.take_workload(file.workload, &file.params)?;
        self.take_saga(file.saga)?;
        let schedule = values(&file.schedule).map_err(|m| self.mistaken(m, &["schedule"]))?;
        self.take_faults(file.fault, file.faults)?;
        self.schedule.extend(schedule);
        self.take_load(file.load)?;
        self.take_hunt(file.hunt);
        self.take_expect(file.expect)
    }

    fn take_faults(
        &mut self,
        list: Option<Vec<FaultTable>>,
        chosen: Option<ChosenFaults>,
    ) -> anyhow::Result<()> {
        if list.is_none() && chosen.is_none() {
            return Ok(());
        }
        let mut requests = Vec::new();
        let mut places = Vec::new();
        for (i, fault) in list.into_iter().flatten().enumerate() {
            let i = i.to_string();
            let args = values(&fault.args).map_err(|m| self.mistaken(m, &["fault", &i, "args"]))?;
            requests.push(Request { kind: fault.kind, args });
            places.push(vec!["fault".to_owned(), i]);
        }
        if let Some(ChosenFaults::Custom(tables)) = &chosen {
            for (name, args) in tables {
                let mut args = values(args).map_err(|m| self.mistaken(m, &["faults", name]))?;
                args.entry("name".to_owned()).or_insert_with(|| name.as_str().into());
                requests.push(Request { kind: "custom".to_owned(), args });
                places.push(vec!["faults".to_owned(), name.clone()]);
            }
        }
        self.requested = places;
        match chosen {
            Some(ChosenFaults::Kinds(_)) if !requests.is_empty() => {
                let why = "give either faults or [[fault]], not both";
                return Err(self.blame(Some(setting(&["faults"])), why));
            }
            Some(ChosenFaults::Kinds(kinds)) => self.choose(&kinds, Some(setting(&["faults"]))),
            _ => self.faults = Faults::Requests(requests),
        }
        Ok(())
    }

    fn take_load(&mut self, load: LoadTable) -> anyhow::Result<()> {
        self.processes = load.processes.unwrap_or(self.processes);
        self.rate = load.rate.or(self.rate);
        if let Some(time) = &load.time {
            let read = duration("load.time", time);
            self.time = read.map_err(|e| self.blame(Some(setting(&["load", "time"])), &e))?;
        }
        if let Some(timeout) = &load.timeout {
            let read = duration("load.timeout", timeout);
            self.timeout = read.map_err(|e| self.blame(Some(setting(&["load", "timeout"])), &e))?;
        }
        if let Some(client) = load.client {
            let read = client.over(&self.resilience);
            self.resilience = read.map_err(|m| self.mistaken(m, &["load", "client"]))?;
        }
        Ok(())
    }

    fn take_expect(&mut self, expect: ExpectTable) -> anyhow::Result<()> {
        if let Some(word) = &expect.verdict {
            let about = Some(setting(&["expect", "verdict"]));
            self.verdict = verdict(word).map_err(|e| self.blame(about, &e))?;
        }
        match expect.anomaly {
            None => {}
            Some(OneOrMore::One(name)) => self.anomalies = vec![name],
            Some(OneOrMore::More(names)) => self.anomalies = names,
        }
        self.ok_rate = expect.ok_rate.unwrap_or(self.ok_rate);
        self.fault_ok_rate = expect.ok_rate_during_faults.or(self.fault_ok_rate);
        self.min_ops = expect.min_ops.unwrap_or(self.min_ops);
        if let Some(text) = &expect.deadline {
            let blame = |why: String| self.blame(Some(setting(&["expect", "deadline"])), &why);
            let deadline = duration("expect.deadline", text).map_err(blame)?;
            if deadline.as_millis() == 0 || deadline > Rules::MAX_DEADLINE {
                return Err(blame(format!(
                    "expect.deadline is {text}, but must be from 1ms to 1h"
                )));
            }
            self.rules.deadline = deadline;
        }
        Ok(())
    }

    /// Applies `[target]` and `[client]`. For a target that is described here, all their settings
    /// are options.
    fn describe(
        &mut self,
        mut target: toml::Table,
        client: Option<toml::Table>,
    ) -> anyhow::Result<()> {
        let about = |name: &str| Some(setting(&["target", name]));
        self.target = match target.remove("kind") {
            Some(toml::Value::String(kind)) => kind,
            Some(other) => {
                let why = format!("invalid type: {}, expected a string", other.type_str());
                return Err(self.blame(about("kind"), &why));
            }
            None => {
                let why = "missing field `kind`: a bundled target's name, or process or external";
                return Err(self.blame(about("kind"), why));
            }
        };
        self.nodes = match target.remove("nodes").map(u16::deserialize).transpose() {
            Ok(nodes) => nodes,
            Err(error) => {
                return Err(
                    self.blame(about("nodes"), &reword_serde_error(&one_line(error.message())))
                );
            }
        };
        if danso_adapters::find(&self.target).is_some() {
            self.declared = true;
            // Names that danso reserves for values it already knows.
            if let Some(own) =
                ["dir", "client", "actions"].into_iter().find(|own| target.contains_key(*own))
            {
                let why = format!(
                    "unknown field `{own}`: templates have {{dir}}, clients [client], actions [actions]"
                );
                return Err(self.blame(about(own), &why));
            }
            target.insert("dir".to_owned(), self.dir().unwrap_or_default().into());
            if let Some(client) = client {
                target.insert("client".to_owned(), client.into());
            }
            self.options = values(&target).map_err(|m| match m.at.first() {
                Some(first) if first == "client" => self.mistaken(m, &[]),
                _ => self.mistaken(m, &["target"]),
            })?;
            return Ok(());
        }
        let known = lookup::target_names();
        let known: Vec<_> = known.iter().map(String::as_str).collect();
        if !known.contains(&self.target.as_str()) {
            let why = no_such("target", &self.target, &known);
            return Err(self.blame(about("kind"), &why));
        }
        if client.is_some() {
            let why = format!("`{}` brings its own client: leave [client] out", self.target);
            return Err(self.blame(Some(setting(&["client"])), &why));
        }
        for (name, value) in target {
            match (name.as_str(), value) {
                ("bug", toml::Value::String(bug)) => {
                    self.options.insert("bug".to_owned(), bug.into());
                }
                ("options", toml::Value::Table(table)) => {
                    let read = values(&table);
                    let read = read.map_err(|m| self.mistaken(m, &["target", "options"]))?;
                    self.options.extend(read);
                }
                ("bug", _) => return Err(self.blame(about("bug"), "expected a string")),
                ("options", _) => return Err(self.blame(about("options"), "expected a table")),
                _ => {
                    let why = format!(
                        "unknown field `{name}`, expected one of `kind`, `nodes`, `bug`, `options`"
                    );
                    return Err(self.blame(about(&name), &reword_serde_error(&why)));
                }
            }
        }
        Ok(())
    }
}

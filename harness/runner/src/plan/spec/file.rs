//! Converts the tables of a test to a [`Spec`].

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use danso_config::{ConfigError, TimeSpan};
use danso_engine::nemesis::Request;
use danso_record::fault_kind;
use danso_vocab::Verdict;
use danso_vocab::plan::{IdleTime, InspectionRequest, Promise, Resilience, Rules};

use super::tables::{
    AnyTable, BundledTarget, ChosenFaults, ExpectedVerdict, FaultTable, IpFamily, OneOrMore,
    ResilienceTable, TargetTable, TestFile,
};
use super::tree::Tree;
use super::values::values;
use super::{Faults, Spec, no_such, setting};
use crate::plan::lookup;

impl Spec {
    /// The request in a tree.
    ///
    /// # Errors
    /// The first mistake, with its position.
    pub(super) fn from_tree(tree: &Tree) -> anyhow::Result<Spec> {
        tree.reject_former_names()?;
        Spec::from_tables(tree.tables()?, tree).map_err(|error| tree.origins.report(&error))
    }

    fn from_tables(mut file: TestFile, tree: &Tree) -> Result<Spec, ConfigError> {
        let missing = "missing table [target]: it names the system to test";
        let TargetTable { kind, nodes, others } =
            file.target.take().ok_or_else(|| ConfigError::new(missing).at("target"))?;
        let kinds: Vec<_> = danso_adapters::KINDS.iter().map(|kind| kind.name).collect();
        let missing = format!(
            "missing field `kind`: a bundled target's name, or one of {}",
            kinds.join(", ")
        );
        let stem = tree.origins.file.as_ref().and_then(|it| Path::new(&it.file).file_stem());
        let (load, expect) = (&file.load, &file.expect);
        let mut spec = Spec {
            name: file
                .name
                .take()
                .unwrap_or_else(|| stem.unwrap_or_default().display().to_string()),
            target: kind.ok_or_else(|| ConfigError::new(missing).at("target"))?,
            nodes,
            options: BTreeMap::new(),
            declared: tree.is_declared(),
            workload: None,
            params: BTreeMap::new(),
            processes: load.processes.unwrap_or(10),
            rate: load.rate,
            has_default_time: load.time.is_none(),
            is_hunted: false,
            measured_failover: None,
            own_settings: tree.own_settings.clone(),
            time: load.time.map_or(Duration::from_secs(30), |time| time.0),
            timeout: load.timeout.map_or(Duration::from_secs(1), |time| time.0),
            resilience: resilience(&load.client),
            seed: file.seed,
            network: file.network.take().unwrap_or_else(|| "auto".to_owned()),
            ipv6: matches!(file.ip, Some(IpFamily::V6)),
            faults: Faults::Requests(Vec::new()),
            more_faults: Vec::new(),
            schedule: BTreeMap::new(),
            verdict: match expect.verdict {
                None | Some(ExpectedVerdict::Valid) => Verdict::Valid,
                Some(ExpectedVerdict::Unknown) => Verdict::Unknown,
                Some(ExpectedVerdict::Invalid) => Verdict::Invalid,
            },
            anomalies: expect.anomaly.as_ref().map(OneOrMore::to_vec).unwrap_or_default(),
            ok_rate: expect.ok_rate.unwrap_or(0.8),
            min_ops: expect.min_ops.unwrap_or(1),
            rules: Rules {
                idle_time: idle_time(file.skip_idle.as_ref())?,
                ..rules(expect.deadline)?
            },
            fault_ok_rate: expect.ok_rate_during_faults,
            settings: BTreeMap::new(),
            hunt: file.hunt.clone(),
            target_file: tree.target_file.clone(),
            inspection: InspectionRequest::default(),
            origins: tree.origins.clone(),
            requested: Vec::new(),
            chosen: None,
        };
        match spec.declared {
            true => spec.take_declared(others, file.client.take())?,
            false => spec.take_bundled(others, file.client.take())?,
        }
        spec.take_inspection(&file)?;
        spec.take_actions(&file.actions.unwrap_or_default())?;
        spec.take_workload(file.workload, file.saga, &file.params)?;
        spec.take_faults(file.fault.unwrap_or_default(), file.faults)?;
        spec.schedule.extend(values(&file.schedule).map_err(|error| error.at("schedule"))?);
        spec.take_settings(&file.settings, &tree.replaced_settings)?;
        spec.take_hunt_settings(&file.hunt.settings)?;
        Ok(spec)
    }

    /// The folder of the test file, if there is one; with `extends`, of the one with `target.kind`.
    pub fn dir(&self) -> Option<String> {
        let file = std::path::absolute(self.target_file.as_ref()?).ok();
        let folder = file.as_deref().and_then(Path::parent).unwrap_or(Path::new("/"));
        // A test in another folder gets the plan of the one that it extends.
        let direct =
            folder.iter().any(|it| it == "..").then(|| folder.canonicalize().ok()).flatten();
        Some(direct.as_deref().unwrap_or(folder).to_string_lossy().into_owned())
    }

    fn take_faults(
        &mut self,
        list: Vec<FaultTable>,
        chosen: Option<ChosenFaults>,
    ) -> Result<(), ConfigError> {
        let mut requests = Vec::new();
        for (i, fault) in list.into_iter().enumerate() {
            let place = vec!["fault".to_owned(), i.to_string()];
            let args = values(&fault.args).map_err(|error| error.at("args").within(&place))?;
            requests.push(Request { kind: fault.kind, args });
            self.requested.push(place);
        }
        if let Some(ChosenFaults::Custom(tables)) = &chosen {
            for (name, args) in tables {
                let place = vec!["faults".to_owned(), name.clone()];
                let mut args = values(args).map_err(|error| error.within(&place))?;
                args.entry("name".to_owned()).or_insert_with(|| name.as_str().into());
                requests.push(Request { kind: fault_kind::CUSTOM.to_owned(), args });
                self.requested.push(place);
            }
        }
        match chosen {
            Some(ChosenFaults::Kinds(_)) if !requests.is_empty() => {
                let why = "give either faults or [[fault]], not both";
                return Err(ConfigError::new(why).at("faults"));
            }
            Some(ChosenFaults::Kinds(kinds)) => self.choose(&kinds, Some(setting(&["faults"]))),
            _ => self.faults = Faults::Requests(requests),
        }
        Ok(())
    }

    /// Applies `[target]` and `[client]` of a target that is described here: all their settings are
    /// options.
    fn take_declared(
        &mut self,
        mut target: AnyTable,
        client: Option<AnyTable>,
    ) -> Result<(), ConfigError> {
        // Names that danso reserves for values it already knows.
        let is_in_file =
            |key: &&str| target.contains_key(*key) && !self.origins.is_typed(&["target", key]);
        if let Some(own) = ["dir", "client", "actions"].into_iter().find(is_in_file) {
            let why = format!(
                "unknown field `{own}`: templates have {{dir}}, clients [client], actions [actions]"
            );
            return Err(ConfigError::new(why).about_key().within(&["target", own]));
        }
        let roles = target.get_mut("role").and_then(|roles| roles.as_array_mut());
        for role in roles.into_iter().flatten().filter_map(|role| role.as_object_mut()) {
            if role.contains_key("use") {
                role.entry("nodes").or_insert(1.into());
            }
        }
        target.entry("dir").or_insert(self.dir().unwrap_or_default().into());
        target.extend(client.map(|client| ("client".to_owned(), client.into())));
        self.options = values(&target).map_err(ConfigError::in_target)?;
        Ok(())
    }

    /// Applies `[target]` and `[client]` of any other target.
    fn take_bundled(
        &mut self,
        target: AnyTable,
        client: Option<AnyTable>,
    ) -> Result<(), ConfigError> {
        // Without a file, the name may be that of a target that a Rust test supplies.
        if self.target_file.is_some() && danso_targets::find(&self.target).is_err() {
            let known = lookup::target_names();
            if !known.contains(&self.target) {
                let known: Vec<_> = known.iter().map(String::as_str).collect();
                let why = no_such("target", &self.target, &known);
                return Err(ConfigError::new(why).within(&["target", "kind"]));
            }
        }
        if let Some(client) = client {
            let dir = self.dir().unwrap_or_else(|| ".".to_owned());
            let own = AnyTable::from_iter([
                ("client".to_owned(), client.into()),
                ("dir".to_owned(), dir.into()),
            ]);
            self.options.extend(values(&own)?);
        }
        let BundledTarget { bug, options, .. } =
            danso_config::parse_tree(&target.into()).map_err(|error| error.at("target"))?;
        self.options.extend(bug.map(|bug| ("bug".to_owned(), bug.into())));
        self.options.extend(values(&options).map_err(|it| it.within(&["target", "options"]))?);
        Ok(())
    }
}

fn resilience(table: &ResilienceTable) -> Resilience {
    let usual = Resilience::default();
    Resilience {
        attempt: table.attempt.map(|time| time.0),
        retries: table.retries.unwrap_or(usual.retries),
        backoff: table.backoff.map_or(usual.backoff, |time| time.0),
        most: table.max.map_or(usual.most, |time| time.0),
        breaker: table.breaker.unwrap_or(usual.breaker),
        open: table.open.map_or(usual.open, |time| time.0),
        bulkhead: table.bulkhead.unwrap_or(usual.bulkhead),
    }
}

fn idle_time(given: Option<&serde_json::Value>) -> Result<IdleTime, ConfigError> {
    match given {
        None | Some(serde_json::Value::Bool(false)) => Ok(IdleTime::Avoided),
        Some(serde_json::Value::Bool(true)) => Ok(IdleTime::Skipped),
        Some(word) if word == "wait" => Ok(IdleTime::Awaited),
        Some(other) => {
            Err(ConfigError::new(format!("skip-idle is {other}: write true, false or \"wait\""))
                .at("skip-idle"))
        }
    }
}

fn rules(deadline: Option<TimeSpan>) -> Result<Rules, ConfigError> {
    let mut rules = Rules::default();
    if let Some(time) = deadline {
        (rules.deadline, rules.promise) = (time.0, Promise::Test);
    }
    if rules.deadline.as_millis() == 0 || rules.deadline > Rules::MAX_DEADLINE {
        let why = format!(
            "expect.deadline is {:?}, but must be from 1ms to 168h, which is a week",
            rules.deadline
        );
        return Err(ConfigError::new(why).within(&["expect", "deadline"]));
    }
    Ok(rules)
}

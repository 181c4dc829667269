//! Translates services into the tables `[[target.role]]` and `[[target.job]]`.
//!
//! A service is a job if another one waits for it with `service_completed_successfully`. It is a
//! role if it has ports, a health check, `ready`, several replicas, or the policy `always` or
//! `unless-stopped`, or if its image is that of a server. For any other service, the test file must
//! set `job`.
//!
//! Only the test file has placeholders, so braces in the Compose file reach the program unchanged.
//! A variable without a value is removed from those of the image. A service with `build` and no
//! `image` uses the image `PROJECT-SERVICE`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use danso_sandbox::container::shared::SharedMount;
use danso_vocab::time::parse_duration;
use nix::sys::signal::Signal;
use serde_json::{Value as Json, json};

use super::config::Overrides;
use super::image::{self, Inspect};
use super::keys::{self, unsupported};
use super::project::{Healthcheck, Project, Service, is_awaited};
use super::storage::Storage;
use super::table::{Table, in_service, put};
use super::{names, sharing};
use crate::process::MAX_NODES;
use crate::template::escape;
use crate::{ConfigError, Settings};

/// How long a service may take to become ready, unless its health check allows more. Images of
/// databases create their files at the first start.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Docker's defaults for a health check.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
const CHECK_RETRIES: u32 = 3;

const UNDECIDED: &str = "it has neither `ports`, `healthcheck` nor `restart`, so danso cannot tell \
    whether an exit is a crash: write job = true if it runs once, or job = false if it keeps running";

/// Keys for which `[target]` takes precedence over the Compose file.
const COMMON_FIRST: [&str; 3] = ["restart", "restart-delay", "ready-timeout"];

/// The services of a project, in alphabetical order.
#[derive(Debug, Default)]
pub(super) struct Translation {
    pub(super) roles: Vec<Table>,
    pub(super) jobs: Vec<Table>,
    pub(super) shared: Vec<SharedMount>,
    pub(super) warnings: Vec<String>,
    /// The roles that may as well be jobs.
    pub(super) undecided: Vec<String>,
    problems: Vec<ConfigError>,
}

/// What the translation of each service reads.
struct Context<'a> {
    project: &'a Project,
    services: &'a BTreeMap<String, Service>,
    /// The keys of `[target]`.
    common: &'a Settings,
    inspect: Inspect<'a>,
}

/// # Errors
/// All that danso does not support, each in a line with the service, the key and the reason.
pub(super) fn services(
    project: &Project,
    overrides: &BTreeMap<String, Overrides>,
    common: &Settings,
    inspect: Inspect<'_>,
) -> Result<Translation, ConfigError> {
    let translation = attempt(project, overrides, common, inspect)?;
    let Some(mut error) = translation.problems.first().cloned() else { return Ok(translation) };
    error.why.extend(translation.problems[1..].iter().map(|other| format!("\n  {}", other.why)));
    Err(error)
}

/// Translates as much as possible.
///
/// # Errors
/// If the services cannot be read, or are too many.
pub(super) fn attempt(
    project: &Project,
    overrides: &BTreeMap<String, Overrides>,
    common: &Settings,
    inspect: Inspect<'_>,
) -> Result<Translation, ConfigError> {
    let services = project.selected(overrides)?;
    let context = Context { project, services: &services, common, inspect };
    let unchanged = Overrides::default();
    let own = |name: &str| overrides.get(name).unwrap_or(&unchanged);
    let is_job = |name: &str| own(name).job.unwrap_or_else(|| is_awaited(name, &services));
    // Before all else, because names are compared in pairs.
    let running = services.iter().filter(|(name, _)| !is_job(name));
    let nodes: u64 = running.map(|(_, service)| u64::from(service.replicas())).sum();
    if nodes > u64::from(MAX_NODES) {
        let why = format!(
            "the Compose file has {nodes} nodes, but at most {MAX_NODES} can be run: leave \
             services out with profiles or nodes = 0"
        );
        return Err(ConfigError::new(why).at("file"));
    }
    let (mut storages, mut uses, mut warnings) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (name, service) in &services {
        let mut storage = Storage::new((name, service), is_job(name), own(name), project);
        uses.append(&mut storage.uses);
        warnings.append(&mut storage.warnings);
        warnings.extend(keys::warnings(service, project));
        storages.push(storage);
    }
    let (shared, of_shared) = sharing::find(&uses, &services, &is_job);
    let warnings = warnings.into_iter().chain(of_shared).collect();
    let mut translation = Translation { shared, warnings, ..Translation::default() };
    for ((name, service), mut storage) in services.iter().zip(storages) {
        let mut problems = keys::problems(service);
        problems.append(&mut storage.problems);
        let added = match is_job(name) {
            true => context.add_job(name, storage, own(name), &mut translation),
            false => context.add_role(name, &storage, own(name), &mut translation),
        };
        problems.extend(added.err());
        translation.problems.extend(problems.into_iter().map(|error| in_service(error, name)));
    }
    if nodes == 0 {
        let why = "the Compose file has no service that keeps running: enable one";
        translation.problems.push(ConfigError::new(why).at("file"));
    }
    translation.problems.extend(names::problems(&translation.roles, &services));
    Ok(translation)
}

impl Context<'_> {
    /// The keys that roles and jobs have in common.
    fn container(
        &self,
        name: &str,
        service: &Service,
        own: &Overrides,
        storage: &Storage,
    ) -> Result<Table, ConfigError> {
        let mut table = storage.table();
        put(&mut table, "name", name);
        put(&mut table, "image", self.project.image(name, service));
        table.extend(program(service, &own.role)?);
        let variables = service.environment.iter();
        let env = variables
            .filter_map(|(name, text)| Some((name.clone(), escape(text.as_ref()?).into())));
        put(&mut table, "env", env.collect::<Table>());
        let unset = service.environment.iter().filter(|(_, text)| text.is_none());
        put(&mut table, "unset-env", unset.map(|(name, _)| name.clone()).collect::<Vec<_>>());
        put(&mut table, "workdir", service.working_dir.as_deref().map(escape));
        put(&mut table, "user", service.user.clone());
        let started = service.depends_on.keys().filter(|other| self.services.contains_key(*other));
        put(&mut table, "depends-on", started.cloned().collect::<Vec<_>>());
        Ok(table)
    }

    fn add_role(
        &self,
        name: &str,
        storage: &Storage,
        own: &Overrides,
        to: &mut Translation,
    ) -> Result<(), ConfigError> {
        let service = &self.services[name];
        let mut table = self.container(name, service, own, storage)?;
        put(&mut table, "nodes", service.replicas());
        put(&mut table, "hostname", service.hostname.clone());
        put(&mut table, "aliases", names::aliases(name, self.services, self.project));
        put(&mut table, "ports", service.tcp_ports()?);
        put(&mut table, "publish", service.published());
        put(&mut table, "stop", stop(service)?);
        table.extend(restart(service)?);
        let check = service.healthcheck.as_ref();
        if let Some(command) = check.map(check_command).transpose()?.flatten() {
            table.insert("healthcheck".to_owned(), command.into());
        }
        let allowed = check.map(check_time).transpose()?.unwrap_or_default();
        put(&mut table, "ready-timeout", milliseconds(allowed.max(READY_TIMEOUT)));
        table.retain(|key, _| {
            !COMMON_FIRST.contains(&key.as_str()) || !self.common.contains_key(key)
        });
        apply(&own.role, &mut table);
        let keeps_running = image::complete(&mut table, (service, own), self.common, self.inspect);
        to.roles.push(table);
        if !keeps_running? {
            to.undecided.push(name.to_owned());
            return Err(ConfigError::new(UNDECIDED));
        }
        Ok(())
    }

    fn add_job(
        &self,
        name: &str,
        mut storage: Storage,
        own: &Overrides,
        to: &mut Translation,
    ) -> Result<(), ConfigError> {
        let service = &self.services[name];
        if service.replicas() > 1 {
            return Err(ConfigError::new("a job runs once, but has replicas: write nodes = 1"));
        }
        if own.role.contains_key("volumes") {
            let why = "a job keeps no volumes: list their paths in `tmpfs`";
            return Err(ConfigError::new(why).at("volumes"));
        }
        storage.remove_volumes(|path| {
            to.shared.iter().any(|mount| mount.service == name && mount.path == Path::new(path))
        });
        let mut table = self.container(name, service, own, &storage)?;
        apply(&own.role, &mut table);
        to.jobs.push(table);
        Ok(())
    }
}

/// Applies the table of the test file, except for the keys that are translated together with those
/// of the Compose file.
fn apply(own: &Table, table: &mut Table) {
    for (key, value) in own {
        match (key.as_str(), table.get_mut(key), value) {
            ("command" | "args" | "tmpfs", Some(_), Json::Array(_)) => {}
            ("args", None, Json::Array(_)) => {}
            (_, Some(Json::Object(entries)), Json::Object(more)) => entries.extend(more.clone()),
            _ => drop(table.insert(key.clone(), value.clone())),
        }
    }
}

/// `command` or `args`. With an `entrypoint`, Compose does not use the image's `CMD` either.
fn program(service: &Service, own: &Table) -> Result<Option<(String, Json)>, ConfigError> {
    let escaped = |words: &Vec<String>| words.iter().map(|word| json!(escape(word))).collect();
    let given = |key: &str| own.get(key).and_then(Json::as_array).cloned();
    let (first, rest): (Option<Vec<Json>>, Option<Vec<Json>>) = match given("command") {
        Some(command) => (Some(command), given("args")),
        None => (
            service.entrypoint.as_ref().map(escaped),
            given("args").or_else(|| service.command.as_ref().map(escaped)),
        ),
    };
    let Some(mut words) = first else {
        return Ok(rest.map(|args| ("args".to_owned(), args.into())));
    };
    words.extend(rest.unwrap_or_default());
    if words.is_empty() {
        return Err(ConfigError::new("the entry point and the command are empty: add `command`"));
    }
    Ok(Some(("command".to_owned(), words.into())))
}

/// The program of a health check: empty if it is disabled, `None` if it is the image's.
fn check_command(check: &Healthcheck) -> Result<Option<Vec<String>>, ConfigError> {
    if check.disable {
        return Ok(Some(Vec::new()));
    }
    let Some((form, words)) = check.test.split_first() else { return Ok(None) };
    match form.as_str() {
        "NONE" => Ok(Some(Vec::new())),
        "CMD" => Ok(Some(words.to_vec())),
        "CMD-SHELL" => Ok(Some(vec!["/bin/sh".to_owned(), "-c".to_owned(), words.join(" ")])),
        _ => Err(unsupported("healthcheck.test", "it must begin with CMD, CMD-SHELL or NONE")),
    }
}

/// How long Docker waits before it calls a service unhealthy.
fn check_time(check: &Healthcheck) -> Result<Duration, ConfigError> {
    let start = duration("healthcheck.start_period", check.start_period.as_deref())?;
    let interval = duration("healthcheck.interval", check.interval.as_deref())?;
    let retries = check.retries.unwrap_or(CHECK_RETRIES);
    let failing = interval.unwrap_or(CHECK_INTERVAL).saturating_mul(retries);
    Ok(start.unwrap_or_default().saturating_add(failing))
}

/// `restart` and `restart-delay`.
fn restart(service: &Service) -> Result<Table, ConfigError> {
    let policy = service.deploy.restart_policy.as_ref();
    let mut table = Table::new();
    match service.restart_policy() {
        None | Some("no" | "none") => {}
        Some("always" | "unless-stopped" | "on-failure" | "any") => {
            put(&mut table, "restart", "always")
        }
        Some(word) => return Err(unsupported("restart", &format!("`{word}` is not a policy"))),
    }
    let delay = policy.and_then(|policy| policy.delay.as_deref());
    let delay = duration("deploy.restart_policy.delay", delay)?;
    put(&mut table, "restart-delay", delay.map(milliseconds));
    Ok(table)
}

fn stop(service: &Service) -> Result<Table, ConfigError> {
    let name = |signal: &String| {
        let of_number = signal.parse::<i32>().ok().and_then(|n| Signal::try_from(n).ok());
        of_number.map_or_else(|| signal.clone(), |signal| signal.as_str().to_owned())
    };
    let grace = duration("stop_grace_period", service.stop_grace_period.as_deref())?;
    let mut table = Table::new();
    put(&mut table, "signal", service.stop_signal.as_ref().map(name));
    put(&mut table, "grace", grace.map(milliseconds));
    Ok(table)
}

fn duration(key: &str, text: Option<&str>) -> Result<Option<Duration>, ConfigError> {
    text.map(parse_duration).transpose().map_err(|why| unsupported(key, &why))
}

fn milliseconds(time: Duration) -> String {
    format!("{}ms", time.as_millis())
}

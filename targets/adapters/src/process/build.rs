//! Validates `[target]` of kind `process`, and builds the target.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::StopPolicy;
use danso_engine::target::script::{CommandTemplate, Place};
use danso_vocab::Value;
use nix::sys::signal::Signal;

use super::config::{JobConfig, ListNodes, ProcessConfig, Restart, RoleConfig, StopConfig};
use super::file::FileTemplate;
use super::image::ImageSpec;
use super::{ProcessTarget, READY_TIMEOUT, RoleSpec, order, requires, servers, unused, versions};
use crate::client::ClientProtocol;
use crate::config::{self, no_such};
use crate::names::{self, Names, Roles};
use crate::probe::Probe;
use crate::template::Template;
use crate::{ConfigError, DeclaredTarget, SEEDS, Settings, actions, split_settings};

/// The actions that faults request of nodes.
const HOOKS: [&str; 6] = ["leave", "join", "equivocate", "replay", "withhold", "behave"];

/// How long after its exit a node is started again, by default: `RestartSec` of systemd.
const RESTART_DELAY: Duration = Duration::from_millis(100);
/// The greatest number of nodes of a target.
pub(crate) const MAX_NODES: u32 = 100;

/// Creates the target from its settings. `client` determines the protocol of clients, and the role
/// they use if it is only one. Each run repeats `warnings`.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn build_with(
    settings: &Settings,
    nodes: Option<u16>,
    mut warnings: Vec<String>,
    client: impl FnOnce(&Settings) -> Result<(Arc<dyn ClientProtocol>, Option<String>), ConfigError>,
) -> Result<DeclaredTarget, ConfigError> {
    let (_, own) = split_settings(settings);
    let mut table: ProcessConfig = config::parse(&own).map_err(|error| error.in_target())?;
    let roster = roster(&table, nodes).map_err(ConfigError::in_target)?;
    warnings.extend(unused::warnings(&table));
    servers::expand(&mut table).map_err(ConfigError::in_target)?;
    // The settings of a client may name nodes.
    let mut with_nodes = settings.clone();
    with_nodes.insert("nodes".to_owned(), Value::Int(roster.count().into()));
    let (protocol, role) = client(&with_nodes)?;
    let clients_of = role.map(|name| roster.for_clients(&name)).transpose();
    let clients_of = clients_of.map_err(|why| ConfigError::new(why).at("role").at("client"))?;
    let supported_ops = protocol.supported_ops();
    let target =
        describe(table, settings, roster, protocol, clients_of).map_err(ConfigError::in_target)?;
    let nodes = target.names.roster.count();
    Ok(DeclaredTarget {
        target: ProcessTarget { warnings, ..target }.into_parts(),
        nodes,
        supported_ops,
    })
}

fn roster(table: &ProcessConfig, nodes: Option<u16>) -> Result<Roles, ConfigError> {
    let roles = match table.role.as_slice() {
        [] => vec![("node".to_owned(), nodes.unwrap_or(3))],
        roles => roles.iter().map(|r| (r.name.clone(), r.nodes)).collect(),
    };
    let roster = Roles { roles };
    let count: u32 = roster.roles.iter().map(|(_, count)| u32::from(*count)).sum();
    match (count, nodes) {
        _ if !(1..=MAX_NODES).contains(&count) => {
            Err(ConfigError::new(format!("{count} nodes: from 1 to {MAX_NODES} can be run"))
                .at("nodes"))
        }
        (count, Some(nodes)) if count != u32::from(nodes) => {
            Err(ConfigError::new(format!("{nodes} nodes, but the roles have {count} together"))
                .at("nodes"))
        }
        _ => Ok(roster),
    }
}

fn describe(
    table: ProcessConfig,
    settings: &Settings,
    roster: Roles,
    protocol: Arc<dyn ClientProtocol>,
    clients_of: Option<usize>,
) -> Result<ProcessTarget, ConfigError> {
    let (dir, _) = split_settings(settings);
    let names: Vec<String> = table.lists.keys().cloned().collect();
    let known = |name: &str| roster.knows(name, &names);
    let lists = node_lists(&table, &roster)?;
    let common = common_role(&table);
    // An error in a common setting is reported at its own place, not at the first role's.
    probe(common.primary.as_ref(), settings, &known).map_err(|m| m.at("primary"))?;
    let stop = stop_policy(&common.stop, StopPolicy::default())?;
    let recipes: Vec<RoleSpec> = match table.role.as_slice() {
        [] => vec![recipe(&common, &common, stop, settings, &known)?],
        roles => roles
            .iter()
            .enumerate()
            .map(|(i, role)| {
                recipe(role, &common, stop, settings, &known)
                    .map_err(|m| m.at(&i.to_string()).at("role"))
            })
            .collect::<Result<_, _>>()?,
    };
    ensure_published_once(&recipes)?;
    let (levels, job_levels) = order::levels(&table)?;
    let job = |(i, stage): (usize, usize)| {
        let job = &table.job[i];
        let spec = job_recipe(job.clone(), &common, stop, settings, &known);
        Ok((job.name.clone(), stage, spec.map_err(|error| error.at(&i.to_string()).at("job"))?))
    };
    let jobs = job_levels.into_iter().map(job).collect::<Result<_, ConfigError>>()?;
    let hooks = hooks(&table, &known).map_err(|error| error.at("hooks"))?;
    let first_ports = recipes.iter().map(|recipe| recipe.ports[0]).collect();
    let seeds = settings.get(SEEDS).and_then(Value::list).unwrap_or_default().iter();
    let seeds = seeds.filter_map(Value::int).map(i64::cast_unsigned).collect();
    let has_primary = recipes.iter().any(|recipe| recipe.primary.is_some());
    let mut target = ProcessTarget {
        actions: actions::build(settings, &known, has_primary)?,
        requires: requires::build(&table.requires, &dir)?,
        versions: Vec::new(),
        warnings: Vec::new(),
        ports: distinct_ports(&recipes),
        order: table.start,
        levels,
        jobs,
        has_roles: !table.role.is_empty(),
        setup: commands(table.setup.as_slice(), &known).map_err(|error| error.at("setup"))?,
        teardown: commands(table.teardown.as_slice(), &known)
            .map_err(|error| error.at("teardown"))?,
        hooks,
        private_tmp: table.private_tmp.unwrap_or(true),
        names: Arc::new(Names { dir, roster: roster.clone(), first_ports, seeds, lists }),
        recipes,
        protocol,
        clients_of,
    };
    let roles = if table.role.is_empty() { std::slice::from_ref(&common) } else { &table.role[..] };
    target.versions = versions::build(
        &target,
        table.version.as_deref(),
        &table.upgrade,
        (roles, common.command.as_ref()),
        &|role| recipe(role, &common, stop, settings, &known),
    )?;
    Ok(target)
}

/// The lists of nodes that templates can name.
fn node_lists(
    table: &ProcessConfig,
    roster: &Roles,
) -> Result<BTreeMap<String, names::List>, ConfigError> {
    let single = |name: &str| roster.knows(name, &[]);
    let mut lists = BTreeMap::new();
    for (name, list) in &table.lists {
        let each = Template::new(&list.each, &single);
        let each = each.map_err(|e| ConfigError::new(e).at("each").at(name).at("lists"))?;
        let role = list.role.as_ref().map(|role| {
            let found = roster.roles.iter().position(|(name, _)| name == role);
            let known: Vec<_> = roster.roles.iter().map(|(role, _)| role.as_str()).collect();
            let why = no_such("role", role, &known);
            found.ok_or_else(|| ConfigError::new(why).at("role").at(name).at("lists"))
        });
        let join = list.join.clone().unwrap_or_else(|| ",".to_owned());
        let (others, role) = (list.nodes == ListNodes::Others, role.transpose()?);
        lists.insert(name.clone(), names::List { each, others, join, role });
    }
    Ok(lists)
}

/// The settings of `[target]` that roles inherit.
fn common_role(table: &ProcessConfig) -> RoleConfig {
    RoleConfig {
        command: table.command.clone(),
        env: table.env.clone(),
        workdir: table.workdir.clone(),
        files: table.files.clone(),
        ready: table.ready.clone(),
        user: table.user.clone(),
        logs: table.logs.clone(),
        ports: table.ports.clone(),
        primary: table.primary.clone(),
        ready_timeout: table.ready_timeout,
        stop: table.stop.clone(),
        restart: table.restart,
        restart_delay: table.restart_delay,
        image: table.image.clone(),
        args: table.args.clone(),
        volumes: table.volumes.clone(),
        mounts: table.mounts.clone(),
        tmpfs: table.tmpfs.clone(),
        unset_env: table.unset_env.clone(),
        healthcheck: table.healthcheck.clone(),
        ..RoleConfig::default()
    }
}

fn ensure_published_once(recipes: &[RoleSpec]) -> Result<(), ConfigError> {
    let mut published = BTreeSet::new();
    for (i, recipe) in recipes.iter().enumerate() {
        if let Some((port, _)) = recipe.published.iter().find(|(port, _)| !published.insert(*port))
        {
            let why = format!("port {port} is published twice: choose another one");
            return Err(ConfigError::new(why).at("publish").at(&i.to_string()).at("role"));
        }
    }
    Ok(())
}

/// The ports of all roles, in the order of their first use.
fn distinct_ports(recipes: &[RoleSpec]) -> Vec<u16> {
    let mut ports = Vec::new();
    for port in recipes.iter().flat_map(|recipe| &recipe.ports) {
        if !ports.contains(port) {
            ports.push(*port);
        }
    }
    ports
}

fn commands(
    lines: &[String],
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<Vec<CommandTemplate>, ConfigError> {
    let command = |(i, line): (usize, &String)| {
        CommandTemplate::line(line, known).map_err(|why| ConfigError::new(why).at(&i.to_string()))
    };
    lines.iter().enumerate().map(command).collect()
}

fn hooks(
    table: &ProcessConfig,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<Vec<(&'static str, CommandTemplate)>, ConfigError> {
    let mut hooks = Vec::new();
    for (name, line) in &table.hooks {
        let error = |why: String| ConfigError::new(why).at(name);
        let hook = HOOKS.into_iter().find(|hook| hook == name);
        let hook = hook.ok_or_else(|| error(no_such("hook", name, &HOOKS)))?;
        hooks.push((hook, CommandTemplate::line(line, known).map_err(error)?));
    }
    Ok(hooks)
}

/// A job without an image inherits the folder and the environment of `common`.
fn job_recipe(
    job: JobConfig,
    common: &RoleConfig,
    stop: StopPolicy,
    settings: &Settings,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<RoleSpec, ConfigError> {
    let mut inherited = RoleConfig::default();
    if job.image.is_none() {
        if job.command.as_ref().is_none_or(Vec::is_empty) {
            return Err(ConfigError::new("a job needs `command` or `image`: add one"));
        }
        // The `workdir` of an image is not a folder of this machine.
        let workdir = common.workdir.as_deref().filter(|_| common.image.is_none());
        inherited.workdir = Some(workdir.unwrap_or("{dir}").to_owned());
        inherited.env.clone_from(&common.env);
    }
    let role = RoleConfig {
        image: job.image,
        command: job.command,
        args: job.args,
        env: job.env,
        workdir: job.workdir,
        user: job.user,
        mounts: job.mounts,
        tmpfs: job.tmpfs,
        unset_env: job.unset_env,
        ..RoleConfig::default()
    };
    recipe(&role, &inherited, stop, settings, known)
}

fn recipe(
    role: &RoleConfig,
    common: &RoleConfig,
    stop: StopPolicy,
    settings: &Settings,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<RoleSpec, ConfigError> {
    let (dir, _) = split_settings(settings);
    let template =
        |text: &str, at: &str| Template::new(text, known).map_err(|e| ConfigError::new(e).at(at));
    let or = |own: &Option<String>, all: &Option<String>| own.clone().or_else(|| all.clone());
    // The settings of `[target]` are meant for the application, and a server has `args` of its own.
    let (is_server, nothing) = (role.server.is_some(), RoleConfig::default());
    let (common, stop) = if is_server { (&nothing, StopPolicy::default()) } else { (common, stop) };
    let image = match is_server {
        true => ImageSpec::new(&RoleConfig { args: None, ..role.clone() }, common, &dir)?,
        false => ImageSpec::new(role, common, &dir)?,
    };
    let command = role.command.as_ref().or(common.command.as_ref()).map_or(&[][..], Vec::as_slice);
    if command.is_empty() && image.is_none() {
        let why = "command is missing: the program to run as a node, and its arguments";
        return Err(ConfigError::new(why));
    }
    let args =
        role.args.as_deref().or(common.args.as_deref()).filter(|_| is_server || image.is_some());
    let command = command_template(command, args.unwrap_or_default(), known)?;
    let host_names: Vec<_> = role.hostname.iter().chain(&role.aliases).cloned().collect();
    if let Some(name) = host_names.iter().find(|name| !order::is_name(name)) {
        let key = if role.hostname.as_ref() == Some(name) { "hostname" } else { "aliases" };
        let why =
            format!("invalid host name `{name}`: use up to 64 letters, digits, `-`, `_` and `.`");
        return Err(ConfigError::new(why).at(key));
    }
    if !role.publish.is_empty() && image.is_none() {
        return Err(ConfigError::new("only a role with an `image` can publish ports").at("publish"));
    }
    let mut env = common.env.clone();
    env.extend(role.env.clone());
    let mut files = common.files.clone();
    files.extend(role.files.clone());
    let mut written = Vec::new();
    for (name, text) in &files {
        let wrong = |why: String| ConfigError::new(why).at(name).at("files");
        if Path::new(name).components().any(|c| !matches!(c, Component::Normal(_))) {
            return Err(wrong(format!(
                "`{name}` is outside of the folder {{conf}}: use a relative path without `..`"
            )));
        }
        // `@path` is the text of a file beside the test file.
        let text = match text.strip_prefix('@') {
            None => text.clone(),
            Some(path) => std::fs::read_to_string(dir.join(path.trim()))
                .map_err(|e| wrong(format!("{}: {e}", dir.join(path.trim()).display())))?,
        };
        written
            .push((name.clone(), FileTemplate::new(name, &text, settings, known).map_err(wrong)?));
    }
    let probe = |own: &Option<String>, all: &Option<String>, at: &str| {
        probe(own.as_ref().or(all.as_ref()), settings, known).map_err(|m| m.at(at))
    };
    let ports = [&role.ports, &common.ports].into_iter().find(|ports| !ports.is_empty());
    let logs = if role.logs.is_empty() { &common.logs } else { &role.logs };
    let restarts = role.restart.or(common.restart) == Some(Restart::Always);
    let restart_delay = role.restart_delay.or(common.restart_delay).map_or(RESTART_DELAY, |t| t.0);
    Ok(RoleSpec {
        image: image.map(Arc::new),
        host_names,
        published: role.publish.iter().map(|[port, inside]| (*port, *inside)).collect(),
        restart_delay: restarts.then_some(restart_delay),
        command,
        env: env
            .iter()
            .map(|(name, text)| {
                Ok((name.clone(), template(&text.0, name).map_err(|m| m.at("env"))?))
            })
            .collect::<Result<_, ConfigError>>()?,
        workdir: or(&role.workdir, &common.workdir)
            .map(|text| template(&text, "workdir"))
            .transpose()?,
        files: written,
        ready: probe(&role.ready, &common.ready, "ready")?,
        primary: probe(&role.primary, &common.primary, "primary")?,
        ports: ports.cloned().unwrap_or_else(|| vec![7_000]),
        ready_timeout: role.ready_timeout.or(common.ready_timeout).map_or(READY_TIMEOUT, |t| t.0),
        stop: stop_policy(&role.stop, stop)?,
        grace: role.stop.grace.or(common.stop.grace).map(|grace| grace.0),
        user: or(&role.user, &common.user),
        logs: logs.iter().map(|text| template(text, "logs")).collect::<Result<_, _>>()?,
    })
}

/// `command` and `args` together, because one may be a shell and the other its script.
fn command_template(
    command: &[String],
    args: &[String],
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<CommandTemplate, ConfigError> {
    let parsed = CommandTemplate::parse(&[command, args].concat(), Place::Stored, known);
    parsed.checked().map_err(|problem| match problem.word < command.len() {
        true => ConfigError::new(problem.why).at(&problem.word.to_string()).at("command"),
        false => ConfigError::new(problem.why).at("args"),
    })
}

fn probe(
    text: Option<&String>,
    settings: &Settings,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<Option<Probe>, ConfigError> {
    Ok(text.map(|text| Probe::new(text, known)?.secured(settings)).transpose()?)
}

/// `policy` with the entries that `stop` has.
fn stop_policy(stop: &StopConfig, mut policy: StopPolicy) -> Result<StopPolicy, ConfigError> {
    if let Some(name) = &stop.signal {
        let full = if name.starts_with("SIG") { name.clone() } else { format!("SIG{name}") };
        let signal: Result<Signal, _> = full.parse();
        let why = format!("there is no signal `{name}`: write SIGTERM, SIGINT, SIGQUIT");
        policy.signal = signal.map_err(|_| ConfigError::new(why).at("signal").at("stop"))?;
    }
    if let Some(grace) = stop.grace.map(|grace| grace.0) {
        policy.grace = grace;
    }
    Ok(policy)
}

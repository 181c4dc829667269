//! Parses and validates `[target]` of kind `process`.

use std::collections::BTreeMap;
use std::path::{Component, Path};
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::StopPolicy;
use danso_vocab::Value;
use nix::sys::signal::Signal;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Described, Recipe, duration};
use crate::ask::Ask;
use crate::client::ClientProtocol;
use crate::mistake::{no_such, read};
use crate::names::{self, Names, Roster};
use crate::setting::{Strings, Text};
use crate::template::Template;
use crate::{Declared, Mistake, SEEDS, Settings, own};

/// `[target]` of kind `process`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    // Parsed earlier, and listed here so that errors about misspelled names suggest it.
    #[serde(rename = "kind")]
    _kind: Option<IgnoredAny>,
    #[serde(rename = "nodes")]
    _nodes: Option<IgnoredAny>,
    #[serde(default)]
    ports: Vec<u16>,
    #[serde(default)]
    start: Order,
    #[serde(default)]
    lists: BTreeMap<String, List>,
    #[serde(default)]
    setup: Strings,
    #[serde(default)]
    teardown: Strings,
    primary: Option<String>,
    #[serde(default)]
    hooks: BTreeMap<String, String>,
    patience: Option<String>,
    #[serde(default)]
    stop: Stop,
    private_tmp: Option<bool>,
    #[serde(default)]
    role: Vec<Role>,
    command: Option<Vec<String>>,
    #[serde(default)]
    env: BTreeMap<String, Text>,
    workdir: Option<String>,
    #[serde(default)]
    files: BTreeMap<String, String>,
    ready: Option<String>,
    user: Option<String>,
    #[serde(default)]
    logs: Vec<String>,
}

/// `[[target.role]]`: missing settings are those of `[target]`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Role {
    name: String,
    nodes: u16,
    #[serde(default)]
    ports: Vec<u16>,
    primary: Option<String>,
    patience: Option<String>,
    #[serde(default)]
    stop: Stop,
    command: Option<Vec<String>>,
    #[serde(default)]
    env: BTreeMap<String, Text>,
    workdir: Option<String>,
    #[serde(default)]
    files: BTreeMap<String, String>,
    ready: Option<String>,
    user: Option<String>,
    #[serde(default)]
    logs: Vec<String>,
}

/// The order in which nodes are started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Order {
    #[default]
    Together,
    OneByOne,
    ByRole,
}

/// `[target.lists]`: a text composed of a value of every node.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct List {
    each: String,
    #[serde(default)]
    of: Of,
    join: Option<String>,
    role: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Of {
    #[default]
    All,
    Others,
}

/// `stop = { signal = "SIGINT", grace = "5s" }`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Stop {
    signal: Option<String>,
    grace: Option<String>,
}

/// The actions that faults request of nodes.
const HOOKS: [&str; 6] = ["leave", "join", "equivocate", "replay", "withhold", "behave"];

/// Creates the target from its settings. `client` determines the protocol of clients, and the role
/// they use if it is only one.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn build_with(
    settings: &Settings,
    nodes: Option<u16>,
    client: impl FnOnce(&Settings) -> Result<(Arc<dyn ClientProtocol>, Option<String>), Mistake>,
) -> Result<Declared, Mistake> {
    let (_, own) = own(settings);
    let table: Table = read(&own).map_err(|mistake| mistake.in_target())?;
    let roster = roster(&table, nodes).map_err(Mistake::in_target)?;
    // The settings of a client may name nodes.
    let mut with_nodes = settings.clone();
    with_nodes.insert("nodes".to_owned(), Value::Int(roster.count().into()));
    let (dialect, role) = client(&with_nodes)?;
    let clients_of = role
        .map(|name| {
            let found = roster.roles.iter().position(|(role, _)| *role == name);
            found.ok_or_else(|| {
                let known: Vec<_> = roster.roles.iter().map(|(role, _)| role.as_str()).collect();
                Mistake::new(no_such("role", &name, &known)).at("role").at("client")
            })
        })
        .transpose()?;
    if let Some((name, 0)) = clients_of.map(|role| &roster.roles[role]) {
        let why = format!("the role `{name}` has no nodes, so clients cannot use it");
        return Err(Mistake::new(why).at("role").at("client"));
    }
    let speaks = dialect.speaks();
    let target =
        describe(table, settings, roster, dialect, clients_of).map_err(Mistake::in_target)?;
    let nodes = target.names.roster.count();
    Ok(Declared { target: Arc::new(target), nodes, speaks })
}

fn roster(table: &Table, nodes: Option<u16>) -> Result<Roster, Mistake> {
    let roles = match table.role.as_slice() {
        [] => vec![("node".to_owned(), nodes.unwrap_or(3))],
        roles => roles.iter().map(|r| (r.name.clone(), r.nodes)).collect(),
    };
    let roster = Roster { roles };
    let count: u32 = roster.roles.iter().map(|(_, count)| u32::from(*count)).sum();
    match (count, nodes) {
        (0, _) | (101.., _) => {
            Err(Mistake::new(format!("{count} nodes: from 1 to 100 can be run")).at("nodes"))
        }
        (count, Some(nodes)) if count != u32::from(nodes) => {
            Err(Mistake::new(format!("{nodes} nodes, but the roles have {count} together"))
                .at("nodes"))
        }
        _ => Ok(roster),
    }
}

fn describe(
    table: Table,
    settings: &Settings,
    roster: Roster,
    dialect: Arc<dyn ClientProtocol>,
    clients_of: Option<usize>,
) -> Result<Described, Mistake> {
    let (dir, _) = own(settings);
    let names: Vec<String> = table.lists.keys().cloned().collect();
    let known = |name: &str| roster.knows(name, &names);
    let single = |name: &str| roster.knows(name, &[]);
    let template =
        |text: &str, at: &str| Template::new(text, &known).map_err(|e| Mistake::new(e).at(at));
    let mut lists = BTreeMap::new();
    for (name, list) in &table.lists {
        let each = Template::new(&list.each, &single);
        let each = each.map_err(|e| Mistake::new(e).at("each").at(name).at("lists"))?;
        let role = list.role.as_ref().map(|role| {
            let found = roster.roles.iter().position(|(name, _)| name == role);
            let known: Vec<_> = roster.roles.iter().map(|(role, _)| role.as_str()).collect();
            let why = no_such("role", role, &known);
            found.ok_or_else(|| Mistake::new(why).at("role").at(name).at("lists"))
        });
        let join = list.join.clone().unwrap_or_else(|| ",".to_owned());
        let (others, role) = (list.of == Of::Others, role.transpose()?);
        lists.insert(name.clone(), names::List { each, others, join, role });
    }
    let whole = Role {
        command: table.command.clone(),
        env: table.env.clone(),
        workdir: table.workdir.clone(),
        files: table.files.clone(),
        ready: table.ready.clone(),
        user: table.user.clone(),
        logs: table.logs.clone(),
        ports: table.ports.clone(),
        primary: table.primary.clone(),
        patience: table.patience.clone(),
        stop: table.stop.clone(),
        ..Role::default()
    };
    // An error in a common setting is reported at its own place, not at the first role's.
    probe(whole.primary.as_ref(), settings, &known).map_err(|m| m.at("primary"))?;
    patience(whole.patience.as_ref())?;
    let stop = stop_policy(&whole.stop, StopPolicy::default())?;
    let recipes: Vec<Recipe> = match table.role.as_slice() {
        [] => vec![recipe(&whole, &whole, stop, settings, &known)?],
        roles => roles
            .iter()
            .enumerate()
            .map(|(i, role)| {
                recipe(role, &whole, stop, settings, &known)
                    .map_err(|m| m.at(&i.to_string()).at("role"))
            })
            .collect::<Result<_, _>>()?,
    };
    let commands = |list: &[String], at: &str| -> Result<Vec<Template>, Mistake> {
        let read =
            |(i, text): (usize, &String)| template(text, &i.to_string()).map_err(|m| m.at(at));
        list.iter().enumerate().map(read).collect()
    };
    let hook = |(name, text): (&String, &String)| {
        let known = HOOKS.into_iter().find(|known| known == name);
        let known = known.ok_or_else(|| Mistake::new(no_such("hook", name, &HOOKS)).at(name))?;
        Ok((known, template(text, name)?))
    };
    let hooks = table.hooks.iter().map(hook).collect::<Result<Vec<_>, Mistake>>();
    let hooks = hooks.map_err(|m| m.at("hooks"))?;
    let mut ports = Vec::new();
    for port in recipes.iter().flat_map(|recipe| &recipe.ports) {
        if !ports.contains(port) {
            ports.push(*port);
        }
    }
    let first_ports = recipes.iter().map(|recipe| recipe.ports[0]).collect();
    let seeds = settings.get(SEEDS).and_then(Value::list).unwrap_or_default().iter();
    let seeds = seeds.filter_map(Value::int).map(i64::cast_unsigned).collect();
    Ok(Described {
        ports,
        order: table.start,
        setup: commands(table.setup.as_slice(), "setup")?,
        teardown: commands(table.teardown.as_slice(), "teardown")?,
        // Targets are built a few times and exist until the end.
        hook_names: hooks.iter().map(|(name, _)| *name).collect::<Vec<_>>().leak(),
        hooks,
        private_tmp: table.private_tmp.unwrap_or(true),
        names: Arc::new(Names { dir, roster, first_ports, seeds, lists }),
        recipes,
        dialect,
        clients_of,
    })
}

fn recipe(
    role: &Role,
    whole: &Role,
    stop: StopPolicy,
    settings: &Settings,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<Recipe, Mistake> {
    let (dir, _) = own(settings);
    let template =
        |text: &str, at: &str| Template::new(text, known).map_err(|e| Mistake::new(e).at(at));
    let or = |own: &Option<String>, all: &Option<String>| own.clone().or_else(|| all.clone());
    let command = role.command.as_ref().or(whole.command.as_ref());
    let command = command.filter(|words| !words.is_empty()).ok_or_else(|| {
        Mistake::new("command is missing: the program to run as a node, and its arguments")
    })?;
    let mut env = whole.env.clone();
    env.extend(role.env.clone());
    let mut files = whole.files.clone();
    files.extend(role.files.clone());
    let mut written = Vec::new();
    for (name, text) in &files {
        let wrong = |why: String| Mistake::new(why).at(name).at("files");
        if Path::new(name).components().any(|c| !matches!(c, Component::Normal(_))) {
            return Err(wrong(format!("`{name}` leads out of the folder {{conf}}")));
        }
        // `@path` is the text of a file beside the test file.
        let text = match text.strip_prefix('@') {
            None => text.clone(),
            Some(path) => std::fs::read_to_string(dir.join(path.trim()))
                .map_err(|e| wrong(format!("{}: {e}", dir.join(path.trim()).display())))?,
        };
        written.push((name.clone(), Template::new(&text, known).map_err(wrong)?));
    }
    let probe = |own: &Option<String>, all: &Option<String>, at: &str| {
        probe(own.as_ref().or(all.as_ref()), settings, known).map_err(|m| m.at(at))
    };
    let ports = [&role.ports, &whole.ports].into_iter().find(|ports| !ports.is_empty());
    let logs = if role.logs.is_empty() { &whole.logs } else { &role.logs };
    Ok(Recipe {
        command: command
            .iter()
            .enumerate()
            .map(|(i, word)| template(word, &i.to_string()).map_err(|m| m.at("command")))
            .collect::<Result<_, _>>()?,
        env: env
            .iter()
            .map(|(name, text)| {
                Ok((name.clone(), template(&text.0, name).map_err(|m| m.at("env"))?))
            })
            .collect::<Result<_, Mistake>>()?,
        workdir: or(&role.workdir, &whole.workdir)
            .map(|text| template(&text, "workdir"))
            .transpose()?,
        files: written,
        ready: probe(&role.ready, &whole.ready, "ready")?,
        primary: probe(&role.primary, &whole.primary, "primary")?,
        ports: ports.cloned().unwrap_or_else(|| vec![7_000]),
        patience: patience(role.patience.as_ref().or(whole.patience.as_ref()))?,
        stop: stop_policy(&role.stop, stop)?,
        user: or(&role.user, &whole.user),
        logs: logs.iter().map(|text| template(text, "logs")).collect::<Result<_, _>>()?,
    })
}

fn probe(
    text: Option<&String>,
    settings: &Settings,
    known: &dyn Fn(&str) -> Result<(), String>,
) -> Result<Option<Ask>, Mistake> {
    Ok(text.map(|text| Ask::new(text, known)?.secured(settings)).transpose()?)
}

fn patience(text: Option<&String>) -> Result<Duration, Mistake> {
    let patience = text.map_or(Ok(Duration::from_secs(15)), |text| duration(text));
    patience.map_err(|e| Mistake::new(e).at("patience"))
}

/// `policy` with the entries that `stop` has.
fn stop_policy(stop: &Stop, mut policy: StopPolicy) -> Result<StopPolicy, Mistake> {
    if let Some(name) = &stop.signal {
        let full = if name.starts_with("SIG") { name.clone() } else { format!("SIG{name}") };
        let signal: Result<Signal, _> = full.parse();
        let why = format!("there is no signal `{name}`: write SIGTERM, SIGINT, SIGQUIT");
        policy.signal = signal.map_err(|_| Mistake::new(why).at("signal").at("stop"))?;
    }
    if let Some(text) = &stop.grace {
        policy.grace = duration(text).map_err(|e| Mistake::new(e).at("grace").at("stop"))?;
    }
    Ok(policy)
}

//! `custom`: a user-defined fault, with commands that inject it, heal it and check that it is
//! active. For systems danso does not start and faults it does not know.
//!
//! Placeholders refer to the first affected node, or to n1 if the fault affects none.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use danso_record::excuse::ENDS_NODES;
use danso_record::fault_kind;
use danso_sandbox::shell::{Background, Command};
use danso_vocab::time::parse_duration;
use danso_vocab::{Fault, NodeId, Nodes, Value};

use super::active::{Active, Effect, Inject, inject};
use super::choices::Choices;
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::Cluster;
use crate::target::script::{self, CommandTemplate, Place};
use crate::target::secret;
use crate::target::template;

/// How long a command may take by default.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// The arguments that are shell commands.
const COMMANDS: [&str; 3] = ["inject", "heal", "check"];

/// See the [module](self).
pub(super) static CUSTOM: Nemesis = Nemesis {
    needs: |_| Vec::new(),
    // Only the user knows whether a correct system tolerates it.
    chosen_by_auto: false,
    nodes: None,
    ..Nemesis::new(
        fault_kind::CUSTOM,
        "runs the user's own commands to inject and to heal",
        &[
            Arg::new("nodes", ArgKind::Selector, "the nodes in $DANSO_NODES, or \"none\"")
                .default(r#""one""#)
                .example(r#""minority""#),
            Arg::new("inject", ArgKind::Text, "the shell command that injects the fault")
                .required()
                .example(r#""touch /tmp/fault""#),
            Arg::new("heal", ArgKind::Text, "the shell command that heals it; must be idempotent")
                .required()
                .example(r#""rm -f /tmp/fault""#),
            Arg::new(
                "check",
                ArgKind::Text,
                "a shell command that succeeds while the fault is active",
            )
            .example(r#""test -e /tmp/fault""#),
            Arg::new(ENDS_NODES, ArgKind::Boolean, "its nodes may exit")
                .default("false")
                .example("true"),
            Arg::new("name", ArgKind::Text, "its name in reports")
                .computed("the NAME of [faults.NAME], or custom")
                .example(r#""failover""#),
            Arg::new("timeout", ArgKind::Duration, "how long each command may take")
                .default(r#""10s""#)
                .example(r#""30s""#),
        ],
        read,
    )
};

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    match args.args.get("nodes") {
        Some(Value::Str(word)) if word == "none" => args.nodes = Nodes::These(Vec::new()),
        Some(Value::List(list)) if list.is_empty() => args.nodes = Nodes::These(Vec::new()),
        _ => args.select("one")?,
    }
    let missing = |name| format!("{name} is missing: the shell command to run");
    let start = command(args, "inject")?.ok_or_else(|| missing("inject"))?;
    let heal = command(args, "heal")?.ok_or_else(|| missing("heal"))?;
    let check = command(args, "check")?;
    let timeout = args.time("timeout", |_| DEFAULT_TIMEOUT)?;
    args.option(ENDS_NODES, false)?;
    if let Some(name) = args.args.get("name") {
        name.str().ok_or_else(|| format!("name = {name} is not a text"))?;
        args.keep("name", name.clone());
    }
    inject(move |cluster, nodes| run(Shell { cluster, nodes, timeout }, [start, heal], check))
}

/// Fills in those names in the commands of a custom fault that have a `value`.
/// Secrets are filled in only when a command runs.
///
/// # Errors
/// If a path cannot be escaped.
pub fn fill_commands(
    fault: &mut Fault,
    value: impl Fn(&str) -> Option<String>,
) -> Result<(), String> {
    let is_custom = fault.is_custom();
    let Value::Map(args) = &mut fault.args else { return Ok(()) };
    for (name, command) in args {
        if let Value::Str(command) = command
            && is_custom
            && COMMANDS.contains(&name.as_str())
        {
            let filled = script::fill_partly(command, &|name| script::found(name, value(name)));
            *command = filled.map_err(|why| format!("the command `{command}`: {why}"))?;
        }
    }
    Ok(())
}

/// The commands of a fault, if it is a custom one.
pub(crate) fn custom_commands(
    fault: &Fault,
    value: &dyn Fn(&str) -> Option<String>,
) -> Vec<CommandTemplate> {
    let known = |name: &str| script::found(name, value(name)).map(drop);
    let lines = COMMANDS.iter().filter(|_| fault.is_custom());
    let lines = lines.filter_map(|name| fault.args.get(name)?.str());
    lines.map(|line| CommandTemplate::parse_line(line, Place::AnyTarget, &known)).collect()
}

/// What the undo log needs besides nodes and arguments, for [`heal_leftover`].
pub(crate) fn undo_entries(fault: &Fault, cluster: &Cluster) -> Vec<(String, Value)> {
    let dir = std::env::current_dir().ok().and_then(|dir| Some(dir.to_str()?.into()));
    let entries = [("dir", dir), ("external", Some((!cluster.target.starts()).into()))];
    let entries = entries.into_iter().filter(|_| fault.is_custom());
    entries.filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// Runs `heal` of the custom fault with this entry in an undo log, as its run would have. Returns a
/// description, and its output.
///
/// # Errors
/// If it fails.
pub fn heal_leftover(detail: &Value) -> Result<(String, String), String> {
    let arg = |name: &str| detail.get("args")?.get(name)?.str();
    let heal = arg("heal").ok_or("the log names no command that heals it")?;
    let timeout = arg("timeout").and_then(|text| parse_duration(text).ok());
    let nodes = detail.get("nodes").and_then(Value::list).unwrap_or_default();
    let nodes: Vec<_> = nodes.iter().filter_map(Value::str).collect();
    let survives = detail.get("external").and_then(Value::bool).unwrap_or(true);
    let dir = detail.get("dir").and_then(Value::str);
    let command = prepare(heal, &nodes.join(" "), timeout.unwrap_or(DEFAULT_TIMEOUT), survives)?;
    let output = command.dir(Path::new(dir.unwrap_or("."))).blocking_output().success(heal)?;
    let dir = dir.unwrap_or("the current folder, because the log does not name that of the run");
    Ok((format!("healed by `{heal}` in {dir}"), danso_sandbox::redact::text(&output).into_owned()))
}

/// The command for a line in which only secrets are not filled in yet.
fn prepare(line: &str, nodes: &str, timeout: Duration, survives: bool) -> Result<Command, String> {
    let names = template::braces(line).filter_map(|(_, inner)| inner.split('|').next());
    names.filter_map(secret::variable_name).try_for_each(|it| secret::registered(it).map(drop))?;
    let missing = |name: &str| script::found(name, None);
    let command = CommandTemplate::parse_line(line, Place::AnyTarget, &|it| missing(it).map(drop));
    let command = Command::line(&command.fill_line(&missing)?).env("DANSO_NODES", nodes);
    let background = if survives { Background::Survives } else { Background::EndsWithRun };
    Ok(command.timeout(timeout).background(background))
}

fn command(args: &mut Choices<'_>, name: &str) -> Result<Option<String>, String> {
    let Some(value) = args.args.get(name) else { return Ok(None) };
    let command = value.str().ok_or_else(|| format!("{name} = {value} is not a shell command"))?;
    args.keep(name, command);
    Ok(Some(command.to_owned()))
}

/// Runs the commands of one injection.
struct Shell {
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    timeout: Duration,
}

impl Shell {
    async fn run(&self, name: &str, command: &str) -> Result<String, String> {
        let names: Vec<_> = self.nodes.iter().map(NodeId::to_string).collect();
        let survives = name == "heal" && !self.cluster.target.starts();
        let work = Box::pin(async {
            let prepared = prepare(command, &names.join(" "), self.timeout, survives)?;
            prepared.output().await.success(command)
        });
        let done = self.cluster.for_nodes(&self.nodes, work).await;
        done.map_err(|error| format!("{name}: {error}"))
    }
}

async fn run(
    shell: Shell,
    [start, heal]: [String; 2],
    check: Option<String>,
) -> Result<Active, String> {
    let output = match shell.run("inject", &start).await {
        Ok(output) => output,
        Err(error) => {
            // The fault may have been partly injected.
            let healed = shell.run("heal", &heal).await;
            return Err(healed.err().map_or(error.clone(), |more| format!("{error}; and {more}")));
        }
    };
    let seen = match check {
        Some(check) => Some(shell.run("check", &check).await),
        None => None,
    };
    let detail = Value::from_entries([("said", output.into())]);
    Ok(Active::new(shell.nodes.clone(), detail, async move {
        shell.run("heal", &heal).await?;
        let (observed, words) = match seen {
            Some(Ok(seen)) if seen.is_empty() => (true, "the check succeeded".to_owned()),
            Some(Ok(seen)) => (true, seen),
            Some(Err(error)) => (false, error),
            None => {
                (true, "not checked: the command succeeded, but there is no `check`".to_owned())
            }
        };
        Ok(Effect { observed, words })
    }))
}

//! `custom`: a user-defined fault, with commands that inject it, heal it and check that it is
//! active. For systems danso does not start and faults it does not know.

use std::sync::Arc;
use std::time::Duration;

use danso_vocab::{Fault, NodeId, Nodes, Value};

use super::active::{Active, Effect, Inject, inject};
use super::choices::Choices;
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::Cluster;
use crate::{names, shell};

/// How long a command may take by default.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// The arguments that are shell commands.
const COMMANDS: [&str; 3] = ["inject", "heal", "check"];

/// See the [module](self).
pub(super) static CUSTOM: Nemesis = Nemesis {
    needs: |_| Vec::new(),
    // Only the user knows whether a correct system tolerates it.
    chosen_by_auto: false,
    may_crash_nodes: true,
    nodes: None,
    ..Nemesis::new(
        "custom",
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
            Arg::new("name", ArgKind::Text, "its name in reports")
                .computed("the NAME of [faults.NAME], or custom")
                .example(r#""failover""#),
            Arg::new("timeout", ArgKind::Duration, "how long each command may take")
                .aliases(&["patience"])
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
    if let Some(name) = args.args.get("name") {
        name.str().ok_or_else(|| format!("name = {name} is not a text"))?;
        args.keep("name", name.clone());
    }
    inject(move |cluster, nodes| run(Shell { cluster, nodes, timeout }, [start, heal], check))
}

/// Fills in those names in the commands of a custom fault that have a `value`.
pub fn fill_commands(fault: &mut Fault, value: impl Fn(&str) -> Option<String>) {
    let is_custom = fault.is_custom();
    let Value::Map(args) = &mut fault.args else { return };
    for (name, command) in args {
        if let Value::Str(command) = command
            && is_custom
            && COMMANDS.contains(&name.as_str())
        {
            *command = names::fill(command, &value);
        }
    }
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
        let env = [("DANSO_NODES".to_owned(), names.join(" "))];
        let work = Box::pin(shell::run(command, &env, None, self.timeout));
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

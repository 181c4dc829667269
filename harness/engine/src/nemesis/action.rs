//! `action`: performs an administrative action that the test declares. It must be harmless, so it
//! explains neither a crash nor a lost quorum. If it fails, it has had no observed effect.
//!
//! Actions do not count for `at-once` and `keep-quorum`, but `exclusive` applies to them. One with
//! `undo` is skipped while its previous injection has not been reverted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_record::fault_kind;
use danso_vocab::suggest::no_such;
use danso_vocab::{NodeId, Rng, Value};
use futures_util::future::join_all;

use super::active::{Effect, Inject};
use super::choices::Choices;
use super::lifecycle::{HealSignal, task};
use super::select::Pool;
use super::{Arg, ArgKind, DrawContext, Impairs, Nemesis};
use crate::cluster::{Cluster, Hold};
use crate::target::action::{Action, Placeholder, Step};
use crate::target::need::Need;

/// The pause before a failed `undo` is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// How many bytes of a result or an error are recorded.
const MAX_TEXT_BYTES: usize = 400;
const MAX_SEED: u64 = 1_000_000;
/// A selector is checked against at least this many nodes: the number of nodes may be a setting.
const USUAL_NODES: u16 = 5;

/// See the [module](self).
pub(super) static ACTION: Nemesis = Nemesis {
    needs: |_| vec![Need::Actions],
    impairs: |_| Impairs::Nothing,
    chosen_by_auto: false,
    nodes: None,
    ..Nemesis::new(
        fault_kind::ACTION,
        "performs an administrative action of the test file, which must be harmless",
        &[
            Arg::new("nodes", ArgKind::Selector, "the nodes to perform it on")
                .computed("nodes of [actions.NAME]")
                .example(r#""all""#),
            Arg::new("name", ArgKind::Text, "the NAME of [actions.NAME]")
                .computed("random")
                .example(r#""compact""#),
            Arg::new(
                "seed",
                ArgKind::Integer { min: 0, max: MAX_SEED },
                "decides {other.…} and {random:N}",
            )
            .computed("random")
            .example("7"),
        ],
        read,
    )
};

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    let given = args.args.get("name");
    let given = given.map(|name| name.str().ok_or_else(|| format!("name = {name} is not a text")));
    let mut name = given.transpose()?.map(str::to_owned);
    if let Some(context) = args.planning {
        let action = choose(name.as_deref(), context, &args.pool, args.rng)?;
        let selector = args.args.get("nodes").unwrap_or(&action.nodes);
        args.nodes = args.pool.select(Some(selector), "one", args.rng)?;
        name = Some(action.name.clone());
    }
    let name = name.ok_or("name is missing: the NAME of [actions.NAME]")?;
    args.keep("name", name.as_str());
    let seed = args.number("seed", 0..=MAX_SEED, |rng| rng.below(MAX_SEED))?;
    let (rng, pool) = (Rng::new(seed), args.pool.nodes());
    task(move |cluster, nodes, over| perform(cluster, name, nodes, pool, rng, over))
}

/// The action of this name, or any that fits the cluster.
fn choose<'a>(
    name: Option<&str>,
    context: &DrawContext<'a>,
    pool: &Pool<'_>,
    rng: &mut Rng,
) -> Result<&'a Action, String> {
    let actions = &context.capabilities.actions;
    let Some(name) = name else {
        let possible: Vec<_> = actions.iter().filter(|action| fits(action, pool)).collect();
        let none = "no action of the test fits these nodes: add nodes, or change [actions]";
        return rng.pick(&possible).copied().ok_or_else(|| none.to_owned());
    };
    let known: Vec<_> = actions.iter().map(|action| action.name.as_str()).collect();
    let action = actions.iter().find(|action| action.name == name);
    let action = action.ok_or_else(|| no_such("action", name, &known))?;
    if action.needs_other && pool.nodes().len() < 2 {
        return Err(format!("{name} uses {{other.…}}, which needs at least 2 nodes"));
    }
    Ok(action)
}

/// Whether these nodes include those that an action needs.
pub(super) fn fits(action: &Action, pool: &Pool<'_>) -> bool {
    let selects = pool.clone().select(Some(&action.nodes), "one", &mut Rng::new(0)).is_ok();
    let follows = matches!(action.nodes.str(), Some("follower" | "followers"));
    selects && (pool.nodes().len() > 1 || !(action.needs_other || follows))
}

/// Checks the selectors of the test's actions, whether or not they are scheduled.
///
/// # Errors
/// The name of an action whose selector is invalid, and why.
pub fn check_actions(context: &DrawContext<'_>) -> Result<(), (String, String)> {
    let roles = &context.capabilities.roles;
    let is_small = roles.names().is_empty() && context.nodes.len() < USUAL_NODES.into();
    let usual = NodeId::all(USUAL_NODES);
    for action in &context.capabilities.actions {
        let select =
            |nodes| Pool::new(nodes, roles).select(Some(&action.nodes), "one", &mut Rng::new(0));
        if let Err(why) = select(context.nodes)
            && !(is_small && select(&usual).is_ok())
        {
            return Err((action.name.clone(), why));
        }
    }
    Ok(())
}

/// Performs an action on all `nodes` at once, and reverts it when the fault is to be healed. `pool`
/// has the nodes that `{other.…}` may stand for.
async fn perform(
    cluster: Arc<Cluster>,
    name: String,
    nodes: Vec<NodeId>,
    pool: Vec<NodeId>,
    rng: Rng,
    over: HealSignal,
) -> Result<Effect, String> {
    let actions = &cluster.target.actions;
    let action = actions.iter().find(|action| action.name == name);
    let action = action.ok_or_else(|| format!("the test has no [actions.{name}]"))?;
    let reverts = !action.undo.is_empty();
    if cluster.actions.update(&name, |log| std::mem::replace(&mut log.awaits_undo, reverts)) {
        let words = "skipped: the previous one was not reverted yet".to_owned();
        return Ok(Effect { observed: false, words });
    }
    let leaders = if action.needs_leader { cluster.primaries().await } else { Vec::new() };
    let attempts = nodes.iter().map(|&node| {
        let is_peer = |other: &NodeId| cluster.roles.of(*other) == cluster.roles.of(node);
        let mut others = pool.clone();
        others.retain(|other| *other != node && is_peer(other));
        let rng = rng.split(&node.to_string());
        rng.split("other").shuffle(&mut others);
        // An administrator would name a node that runs.
        others
            .sort_by_key(|n| cluster.is_held(*n, Hold::Down) || cluster.is_held(*n, Hold::Paused));
        let other = others.first().copied();
        let leader = leaders.iter().copied().find(is_peer).or(leaders.first().copied());
        let results = BTreeMap::new();
        let attempt = Attempt { cluster: &cluster, action, node, other, leader, rng, results };
        attempt.perform(over.clone())
    });
    let effects = join_all(attempts).await;
    cluster.actions.update(&name, |log| log.awaits_undo = false);
    let observed = effects.iter().any(|effect| effect.observed);
    let words: Vec<_> = effects.into_iter().map(|effect| effect.words).collect();
    let words = if words.is_empty() { "no node was selected".to_owned() } else { words.join("; ") };
    Ok(Effect { observed, words })
}

/// An action on one node.
struct Attempt<'a> {
    cluster: &'a Cluster,
    action: &'a Action,
    node: NodeId,
    other: Option<NodeId>,
    leader: Option<NodeId>,
    rng: Rng,
    /// The results of the steps that have succeeded, by their number. Those of `undo` follow those
    /// of `run`.
    results: BTreeMap<usize, Value>,
}

impl Attempt<'_> {
    async fn perform(mut self, mut over: HealSignal) -> Effect {
        let (action, log, node) = (self.action, &self.cluster.actions, self.node);
        let pid = self.cluster.processes.pid(node);
        let mut done = self.steps(&action.run, 1, Instant::now() + action.timeout).await;
        // A kill closes a connection just as a server does that has nothing to say.
        if pid.is_some() && done.as_deref() == Ok("") && self.cluster.is_held(node, Hold::Down) {
            done = Err("its node was ended before any answer".to_owned());
        }
        let mut words = match &done {
            Ok(result) if result.is_empty() => format!("succeeded on {node}"),
            Ok(result) => format!("succeeded on {node}: {result}"),
            Err(error) => format!("failed on {node}: {error}"),
        };
        if !action.undo.is_empty() {
            over.wait_for_heal().await;
            // An action that failed may have taken effect, but more often there is nothing to revert.
            match self.undo(done.is_ok()).await {
                Ok(()) => words += "; reverted",
                Err(error) if done.is_ok() => {
                    words += &format!("; undo failed: {error}");
                    log.update(&action.name, |log| log.undo_error = Some(error));
                }
                Err(_) => words += "; undo failed too",
            }
        }
        Effect { observed: done.is_ok(), words }
    }

    /// Performs the steps of `undo`; with `retry`, from the failed one on until the timeout.
    async fn undo(&mut self, retry: bool) -> Result<(), String> {
        let action = self.action;
        let (first, deadline) = (action.run.len() + 1, Instant::now() + action.timeout);
        loop {
            let Err(error) = self.steps(&action.undo, first, deadline).await else { return Ok(()) };
            if !retry || Instant::now() + RETRY_INTERVAL * 2 >= deadline {
                return Err(error);
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Performs those of these steps that have no result yet, until one fails. Returns the last
    /// result as text. `first` is the number of the first step.
    async fn steps(
        &mut self,
        steps: &[Arc<dyn Step>],
        first: usize,
        deadline: Instant,
    ) -> Result<String, String> {
        let member = self.cluster.member(self.node)?;
        let mut last = String::new();
        for (number, step) in (first..).zip(steps) {
            if self.results.contains_key(&number) {
                continue;
            }
            let limit = deadline.saturating_duration_since(Instant::now());
            let result = {
                let lookup = |name: &str| self.value(name, number);
                let work = step.perform(member, &lookup, limit);
                self.cluster.for_nodes(std::slice::from_ref(&self.node), work).await
            };
            let result = result.map_err(|error| match steps.len() {
                1 => shorten(&error),
                _ => format!("step {}: {}", number + 1 - first, shorten(&error)),
            })?;
            last = shorten(&result.str().map_or_else(|| result.to_string(), str::to_owned));
            self.results.insert(number, result);
        }
        Ok(last)
    }

    /// The value of a placeholder in the step with this number.
    fn value(&self, name: &str, step: usize) -> Result<Value, String> {
        let of = |node: NodeId, name: &str| {
            let value = self.cluster.target.commands.placeholder(name, self.cluster.member(node)?);
            value.map(Value::Str).ok_or_else(|| format!("there is no `{{{name}}}`"))
        };
        let result = |number: usize| {
            let result = self.results.get(&number).cloned();
            result.ok_or_else(|| format!("step {number} has no result for `{{{name}}}`"))
        };
        match Placeholder::parse(name) {
            Placeholder::Own(name) => of(self.node, name),
            Placeholder::Other(name) => of(self.other.ok_or("its role has no other node")?, name),
            Placeholder::Leader(name) => of(self.leader.ok_or("no leader was found")?, name),
            Placeholder::Previous => result(step - 1),
            Placeholder::Result(number) => result(number),
            Placeholder::Random(bound) => {
                Ok(Value::Int(self.rng.split(name).below(bound).cast_signed()))
            }
        }
    }
}

/// The beginning of a text, in one line. Secrets are removed first: a part of one is not recognized.
fn shorten(text: &str) -> String {
    let mut line =
        danso_sandbox::redact::text(text).split_whitespace().collect::<Vec<_>>().join(" ");
    if line.len() > MAX_TEXT_BYTES {
        line.truncate(line.floor_char_boundary(MAX_TEXT_BYTES));
        line.push('…');
    }
    line
}

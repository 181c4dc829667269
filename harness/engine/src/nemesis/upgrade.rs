//! `upgrade`: restarts nodes with another version of their program, one by one or all at once. They
//! keep it, unless the fault returns them to the previous one when it heals.

use std::sync::Arc;
use std::time::Duration;

use danso_record::fault_kind;
use danso_vocab::suggest::no_such;
use danso_vocab::{NodeId, Value};
use futures_util::future::join_all;
use tokio::sync::oneshot;

use super::active::{Effect, Inject, inject};
use super::choices::Choices;
use super::lifecycle::{HealSignal, Termination, all_down, bring_up, take_down, working};
use super::select::NODES;
use super::{Arg, ArgDefault, ArgKind, Impairs, Nemesis};
use crate::cluster::{Cluster, Hold};
use crate::target::need::Need;
use crate::target::parts::ProgramVersion;

/// The mode in which all nodes are down at the same time.
pub(super) const ALL_AT_ONCE: &str = "all-at-once";
const MODES: &[&str] = &["rolling", ALL_AT_ONCE];

/// See the [module](self).
pub(super) static UPGRADE: Nemesis = Nemesis {
    needs: |_| vec![Need::Processes, Need::Versions],
    impairs: |args| match args.get("mode").and_then(Value::str) {
        Some(ALL_AT_ONCE) => Impairs::Nodes,
        _ => Impairs::OneAtATime,
    },
    chosen_by_auto: false,
    nodes: Some("all"),
    ..Nemesis::new(
        fault_kind::UPGRADE,
        "restarts nodes with another version of their program",
        &[
            Arg { default: ArgDefault::Value(r#""all""#), ..NODES },
            Arg::new("to", ArgKind::Text, "the name of a version, or next, or first")
                .default(r#""next""#)
                .example(r#""first""#),
            Arg::new("mode", ArgKind::Word(MODES), "one node after the other, or all together")
                .default(r#""rolling""#)
                .example(r#""all-at-once""#),
            Arg::new("interval", ArgKind::Duration, "the pause after a node is ready again")
                .default(r#""100ms""#)
                .example(r#""1s""#),
            Arg::new("kill", ArgKind::Boolean, "end the nodes with SIGKILL, not their stop signal")
                .default("false")
                .example("true"),
            Arg::new("rollback", ArgKind::Boolean, "return to the previous version when it heals")
                .default("false")
                .example("true"),
        ],
        read,
    )
};

/// How nodes are restarted.
struct Rollout {
    at_once: bool,
    interval: Duration,
    termination: Termination,
    /// Dropped when the first nodes are down.
    begun: Option<oneshot::Sender<()>>,
}

/// A node, and the positions of its versions.
#[derive(Clone, Copy)]
struct Change {
    node: NodeId,
    from: usize,
    to: usize,
}

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    let to = match args.args.get("to") {
        None => ProgramVersion::NEXT,
        Some(to) => to.str().ok_or_else(|| format!("to = {to}: write the version in quotes"))?,
    };
    if let Some(context) = args.planning {
        position(&context.capabilities.versions, to)?;
    }
    args.keep("to", to);
    let at_once = args.word("mode", MODES, |_| MODES[0])? == ALL_AT_ONCE;
    let interval = args.time("interval", |_| Duration::from_millis(100))?;
    let kill = args.option("kill", false)?;
    let termination = if kill { Termination::Kill } else { Termination::Stop(None) };
    let (rollback, to) = (args.option("rollback", false)?, to.to_owned());
    inject(async move |cluster, nodes: Vec<NodeId>| {
        let (begun, has_begun) = oneshot::channel();
        let rollout = Rollout { at_once, interval, termination, begun: Some(begun) };
        let active = working(nodes.clone(), Value::from_entries([]), |over| {
            upgrade(cluster, nodes, to, rollout, rollback, over)
        });
        // A call that is held at a point continues when this returns.
        let _dropped = has_begun.await;
        Ok(active)
    })
}

/// The position of the version that `to` names; `None` for the next one.
fn position(versions: &[ProgramVersion], to: &str) -> Result<Option<usize>, String> {
    let mut names: Vec<_> = versions.iter().map(|version| version.name.as_str()).collect();
    match names.iter().position(|name| *name == to) {
        None if to == ProgramVersion::NEXT => Ok(None),
        None if to == ProgramVersion::FIRST => Ok(Some(0)),
        None => {
            names.push(ProgramVersion::NEXT);
            Err(format!("to: {}", no_such("version", to, &names)))
        }
        found => Ok(found),
    }
}

/// The next version of `node`, unless a node of its role has not reached its current one: most
/// systems support only neighbouring versions in one cluster.
fn next(cluster: &Cluster, node: NodeId) -> Option<usize> {
    let current = cluster.version(node);
    let peers =
        cluster.nodes().into_iter().filter(|n| cluster.roles.of(*n) == cluster.roles.of(node));
    let oldest = peers.map(|peer| cluster.version(peer)).min();
    let mut later = cluster.versions().iter().enumerate().skip(current + 1);
    let (next, _) = later.find(|(_, version)| version.nodes.contains(&node))?;
    (oldest == Some(current)).then_some(next)
}

async fn upgrade(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    to: String,
    mut rollout: Rollout,
    rollback: bool,
    mut over: HealSignal,
) -> Result<Effect, String> {
    let (versions, wanted) = (cluster.versions(), position(cluster.versions(), &to)?);
    let change = |&node: &NodeId| {
        let (from, to) = (cluster.version(node), wanted.or_else(|| next(&cluster, node))?);
        let is_possible = from != to && versions.get(to)?.nodes.contains(&node);
        is_possible.then_some(Change { node, from, to })
    };
    let changes: Vec<_> = nodes.iter().filter_map(change).collect();
    if changes.is_empty() {
        let runs = nodes.iter().filter_map(|node| {
            Some(format!("{node} runs {}", versions.get(cluster.version(*node))?.name))
        });
        let runs = runs.collect::<Vec<_>>().join(", ");
        return Ok(Effect {
            observed: false,
            words: format!("no node can change to {to}: {runs}"),
        });
    }
    // Before a rollback the new version must have run.
    let mut words = rollout.apply(&cluster, &changes, &mut over, rollback).await?;
    if rollback {
        over.wait_for_heal().await;
        let changed = changes.iter().filter(|change| cluster.version(change.node) == change.to);
        let back = changed.map(|&Change { node, from, to }| Change { node, from: to, to: from });
        let back: Vec<_> = back.collect();
        words.extend(rollout.apply(&cluster, &back, &mut over, false).await?);
    }
    Ok(Effect { observed: true, words: words.join(", ") })
}

impl Rollout {
    /// Makes these changes, also after the end of the window, and describes them. As an administrator
    /// would, it leaves the other nodes alone if one does not serve with its new version. It waits for
    /// the last nodes only until the window ends, unless `awaits_last`.
    async fn apply(
        &mut self,
        cluster: &Cluster,
        changes: &[Change],
        over: &mut HealSignal,
        awaits_last: bool,
    ) -> Result<Vec<String>, String> {
        let (mut words, mut left) = (Vec::new(), changes.len());
        for batch in changes.chunks(if self.at_once { changes.len().max(1) } else { 1 }) {
            let nodes: Vec<_> = batch.iter().map(|change| change.node).collect();
            take_down(cluster, &nodes, self.termination).await;
            self.begun = None;
            let down = all_down(cluster, &nodes);
            for Change { node, from, to } in batch.iter().filter(|_| down.is_ok()) {
                cluster.set_version(*node, *to);
                let [from, to] = [from, to].map(|at| &cluster.versions()[*at].name);
                words.push(format!("{node} changed from {from} to {to}"));
            }
            bring_up(cluster, &nodes).await.and(down)?;
            left -= batch.len();
            let ready = nodes
                .iter()
                .map(|n| cluster.ready(*n, cluster.target.timeouts.node_ready_timeout(*n)));
            let served = tokio::select! {
                served = join_all(ready) => served,
                () = over.wait_for_heal(), if left == 0 && !awaits_last => break,
            };
            // A node that another fault keeps down starts with its new version later.
            let failed =
                nodes.iter().zip(served).filter(|(n, _)| !cluster.is_held(**n, Hold::Down));
            let errors: Vec<_> = failed.filter_map(|(_, served)| served.err()).collect();
            if !errors.is_empty() {
                words.extend(errors.iter().map(|error| error.to_string().trim_end().to_owned()));
                words.extend((left > 0).then(|| format!("so {left} more kept their version")));
                break;
            }
            if left > 0 {
                tokio::time::sleep(self.interval).await;
            }
        }
        Ok(words)
    }
}

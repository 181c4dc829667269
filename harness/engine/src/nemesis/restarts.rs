//! Other kinds of restarts: `restart-rolling`, one node after the other; `crash-loop`, repeatedly;
//! `kill-on-start`, before a node has completed its start; `slow-start`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_record::fault_kind;
use danso_vocab::words::times;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, inject, none_failed};
use super::args::{duration, time};
use super::choices::Choices;
use super::lifecycle::{HealSignal, Termination, bring_up, end, start, take_down, task};
use super::{Arg, ArgDefault, ArgKind, Impairs, Nemesis, select::NODES};
use crate::cluster::{Cluster, Hold};

/// How long a restarted node may take to become ready before the next is restarted anyway.
const READY_TIMEOUT: Duration = Duration::from_secs(15);

const MODES: &[&str] = &["stop", "kill"];

/// Restarts nodes one after the other.
pub(super) static ROLLING: Nemesis = Nemesis {
    nodes: Some("all"),
    impairs: |_| Impairs::OneAtATime,
    ..Nemesis::new(
        "restart-rolling",
        "restarts nodes one after the other, each when the last one serves",
        &[
            Arg { default: ArgDefault::Value(r#""all""#), ..NODES },
            Arg::new("mode", ArgKind::Word(MODES), "how nodes are ended (SIGTERM or SIGKILL)")
                .default(r#""stop""#)
                .example(r#""kill""#),
            Arg::new("interval", ArgKind::Duration, "the pause after a node is ready again")
                .default(r#""100ms""#)
                .example(r#""1s""#),
        ],
        |args| {
            let termination = match args.word("mode", MODES, |_| "stop")? {
                "kill" => Termination::Kill,
                _ => Termination::Stop(None),
            };
            let interval = args.time("interval", |_| Duration::from_millis(100))?;
            task(move |cluster, nodes, over| roll(cluster, nodes, over, termination, interval))
        },
    )
};

/// Kills nodes repeatedly.
pub(super) static CRASH_LOOP: Nemesis = Nemesis::new(
    fault_kind::CRASH_LOOP,
    "kills nodes repeatedly and restarts them at once",
    &[
        NODES,
        Arg::new("period", ArgKind::Duration, "the time from one kill to the next")
            .computed("random, 500ms to 2s")
            .example(r#""1s""#),
    ],
    |args| {
        let drawn = Duration::from_millis(args.rng.between(500, 2_000));
        let period = args.time("period", |_| drawn)?;
        if period < Duration::from_millis(10) {
            return Err("period must be 10ms or more".to_owned());
        }
        task(move |cluster, nodes, over| crash(cluster, nodes, over, period))
    },
);

/// Kills nodes that have just been started.
pub(super) static ON_START: Nemesis = Nemesis::new(
    "kill-on-start",
    "kills nodes, and again a moment after each start",
    &[
        NODES,
        Arg::new(
            "count",
            ArgKind::Integer { min: 1, max: 100 },
            "how often they are started and killed",
        )
        .computed("random, 1 to 4")
        .example("3"),
        Arg::new("within", ArgKind::Duration, "the longest time from a start to its kill")
            .default(r#""500ms""#)
            .example(r#""100ms""#),
        Arg::new(
            "uptimes",
            ArgKind::Durations,
            "the time from each start to its kill, in place of count and within",
        )
        .computed("random")
        .example(r#"["20ms", "300ms"]"#),
    ],
    |args| {
        let after = moments(args)?;
        task(move |cluster, nodes, over| kill_on_start(cluster, nodes, over, after))
    },
);

/// Delays the start of nodes.
pub(super) static SLOW: Nemesis = Nemesis::new(
    "slow-start",
    "kills nodes and delays their restart",
    &[
        NODES,
        Arg::new("restart-delay", ArgKind::Duration, "the time until the program is started")
            .computed("random, 1s to 5s")
            .example(r#""3s""#),
    ],
    |args| {
        let drawn = Duration::from_millis(args.rng.between(1_000, 5_000));
        let delay = args.time("restart-delay", |_| drawn)?;
        inject(move |cluster, nodes| start_delayed(cluster, nodes, delay))
    },
);

/// How long nodes run before each kill.
fn moments(args: &mut Choices<'_>) -> Result<Vec<Duration>, String> {
    let after = if let Some(planned) = args.args.get("uptimes").or(args.args.get("after")) {
        let planned = planned.list().unwrap_or(std::slice::from_ref(planned));
        planned.iter().map(|v| duration("uptimes", v)).collect::<Result<Vec<_>, _>>()?
    } else {
        let drawn = args.rng.between(1, 4);
        let times = args.args.number("count", 1, 100)?.unwrap_or(drawn);
        let within = args.args.duration("within")?.unwrap_or(Duration::from_millis(500));
        let most = u64::try_from(within.as_micros()).unwrap_or(u64::MAX);
        (0..times).map(|_| Duration::from_micros(args.rng.between(0, most))).collect()
    };
    args.keep("after", after.iter().copied().map(time).collect::<Vec<_>>());
    Ok(after)
}

/// Restarts each node once, or as many as the time allows.
async fn roll(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    mut over: HealSignal,
    termination: Termination,
    interval: Duration,
) -> Result<Effect, String> {
    let (mut ended, mut reached) = (Vec::new(), 0);
    for node in &nodes {
        if over.is_over() {
            break;
        }
        reached += 1;
        ended.extend(take_down(&cluster, &[*node], termination).await);
        bring_up(&cluster, &[*node]).await?;
        tokio::select! {
            served = cluster.ready(*node, READY_TIMEOUT.max(cluster.target.timeouts.node_ready_timeout(*node))) => {
                if let Err(reason) = served {
                    tracing::info!(%node, %reason, "not ready; restarting the next node");
                }
            }
            () = over.wait_for_heal() => {}
        }
        over.wait(interval).await;
    }
    let mut effect = Effect::on(&nodes[..reached], &ended);
    if reached < nodes.len() {
        effect.words += &format!("; no time left for {} more", nodes.len() - reached);
    }
    effect.observed &= reached > 0;
    Ok(effect)
}

/// Kills all nodes, once per period.
async fn crash(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    mut over: HealSignal,
    period: Duration,
) -> Result<Effect, String> {
    let mut kills: BTreeMap<NodeId, u32> = BTreeMap::new();
    loop {
        let begun = Instant::now();
        for node in &nodes {
            let killed = take_down(&cluster, &[*node], Termination::Kill).await;
            *kills.entry(*node).or_default() += killed.len() as u32;
            bring_up(&cluster, &[*node]).await?;
        }
        if over.wait(period.saturating_sub(begun.elapsed())).await {
            break;
        }
    }
    let words: Vec<_> = kills.iter().map(|(n, k)| format!("{n} was killed {}", times(k))).collect();
    Ok(Effect { observed: kills.values().all(|k| *k > 0), words: words.join(", ") })
}

/// Keeps the nodes down except for these moments.
async fn kill_on_start(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    mut over: HealSignal,
    after: Vec<Duration>,
) -> Result<Effect, String> {
    let first = take_down(&cluster, &nodes, Termination::Kill).await;
    let mut again = 0;
    let mut failed = None;
    for moment in &after {
        // Nodes that another fault keeps down too must not be started here.
        let mut ours = Vec::new();
        for node in &nodes {
            match cluster.start_unless(*node, Duration::ZERO, 1).await {
                Ok(true) => ours.push(*node),
                Ok(false) => {}
                Err(error) => failed = Some(error),
            }
        }
        let ended = over.wait(*moment).await;
        for node in &ours {
            again += u32::from(end(&cluster, *node, Termination::Kill).await.is_some());
        }
        if ended || failed.is_some() {
            break;
        }
    }
    over.wait_for_heal().await;
    bring_up(&cluster, &nodes).await?;
    if let Some(error) = failed {
        return Err(error);
    }
    let words = format!("{}; then {} within moments of a start", first.join(", "), times(again));
    Ok(Effect { observed: first.len() == nodes.len() && again > 0, words })
}

/// Kills nodes, and starts each after `delay`.
async fn start_delayed(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    delay: Duration,
) -> Result<Active, String> {
    let ended = take_down(&cluster, &nodes, Termination::Kill).await;
    let mut failed = Vec::new();
    // No node stays held down because another cannot be started.
    for node in &nodes {
        if cluster.release(*node, Hold::Down)
            && let Err(error) = start(&cluster, *node, delay).await
        {
            failed.push(error);
        }
    }
    none_failed(&failed)?;
    let detail = Value::from_entries([("ended", ended.clone().into())]);
    Ok(Active::new(nodes.clone(), detail, async move {
        let mut effect = Effect::on(&nodes, &ended);
        for node in &nodes {
            if cluster.processes.is_delayed(*node) {
                // It has been down the whole time; now it may start as usual.
                let _ = end(&cluster, *node, Termination::Kill).await;
                start(&cluster, *node, Duration::ZERO).await?;
                effect.words += &format!(", {node} not started before the end");
            }
        }
        Ok(effect)
    }))
}

//! Faults of the call at a point: `stall` holds it, and `fail-call` returns an error in its place.
//! For other faults, the call is held until they are in force.

use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::points::Hit;
use danso_sandbox::task;
use danso_vocab::time::human;
use danso_vocab::{Fault, NodeId, Value};
use tokio::time::{Instant, sleep};

use super::active::{Active, Effect, inject};
use super::choices::Choices;
use super::lifecycle::restart_crashed;
use super::storage::{ERRNO, errno};
use super::{Arg, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// How long a call is held while its node is asked to stop, which it cannot do without that thread.
const SIGNAL_TIME: Duration = Duration::from_millis(50);
/// How long a call is held for a fault whose task kills its node.
const KILL_TIMEOUT: Duration = Duration::from_secs(20);
const KILL_POLL_INTERVAL: Duration = Duration::from_millis(5);

const CALLERS: Arg =
    Arg { about: "the nodes of which the first to reach the point is affected", ..NODES }
        .computed("all")
        .example(r#""followers""#);

/// A call that takes long.
pub(super) static STALL: Nemesis = Nemesis {
    needs: |_| vec![Need::Points],
    chosen_by_auto: false,
    ..Nemesis::new(
        "stall",
        "holds the thread that reaches a point while the others continue, then lets it make its call",
        &[CALLERS],
        |args| {
            let hit = args.hit.take();
            inject(async move |_, _| {
                let (hit, since) = (hit.ok_or(NO_POINT)?, Instant::now());
                let node = hit.node;
                Ok(Active::new(vec![node], Value::Nil, async move {
                    let long = human(since.elapsed());
                    // The call was held in both cases.
                    let words = match hit.resume() {
                        true => format!("the call continued after {long}"),
                        false => format!("{node} ended before the call continued"),
                    };
                    Ok(Effect { observed: true, words })
                }))
            })
        },
    )
};

/// A call that fails.
pub(super) static FAIL_CALL: Nemesis = Nemesis {
    needs: |_| vec![Need::Points],
    chosen_by_auto: false,
    may_crash_nodes: true,
    ..Nemesis::new(
        "fail-call",
        "makes the call at a point fail; a node that then exits is started again",
        &[CALLERS, ERRNO],
        |args| {
            let ((name, errno), hit) = (errno(args)?, args.hit.take());
            inject(async move |cluster: Arc<Cluster>, _| {
                let hit = hit.ok_or(NO_POINT)?;
                let node = hit.node;
                let observed = hit.fail(errno);
                let words = match observed {
                    true => format!("the call failed with {name}"),
                    false => format!("{node} ended before the call could fail"),
                };
                Ok(Active::new(vec![node], Value::Nil, async move {
                    Ok(Effect { observed, words }.and(restart_crashed(&cluster, &[node]).await?))
                }))
            })
        },
    )
};

pub(super) const NO_POINT: &str =
    "it needs a point: write a [[fault]] with args = { point = \"fsync FILE\" }";

impl Nemesis {
    /// Whether it affects the call at a point, so that it cannot begin without one.
    pub fn needs_point(&self) -> bool {
        [STALL.kind, FAIL_CALL.kind].contains(&self.kind)
    }

    /// As [`Nemesis::inject`], while the call of `hit` is held.
    pub(crate) async fn inject_at(
        &self,
        cluster: &Arc<Cluster>,
        fault: &Fault,
        nodes: Vec<NodeId>,
        hit: Hit,
    ) -> Result<Active, String> {
        let (source, pid) = (hit.node, cluster.processes.pid(hit.node));
        let (inject, hit) = {
            let (args, members) = (self.planned_args(fault), cluster.nodes());
            // Nothing is drawn: the plan has all arguments.
            let mut rng = danso_vocab::Rng::new(0);
            let mut choices = Choices::planned(&args, &members, &nodes, &mut rng);
            choices.hit = Some(hit);
            ((self.read)(&mut choices)?, choices.hit.take())
        };
        let is_affected = nodes.contains(&source);
        let stops = self.kind == "stop" || fault.args.get("how") == Some(&"stop".into());
        let kills_later = ["crash-loop", "kill-on-start", "restart-rolling"].contains(&self.kind);
        if !is_affected || !(stops || kills_later) {
            let active = inject(cluster.clone(), nodes).await?;
            // The kernel would complete the call of a paused process.
            let hit = hit.filter(|_| is_affected && self.kind == "pause");
            return Ok(Active::new(active.nodes.clone(), active.detail.clone(), async move {
                drop(hit);
                active.heal().await
            }));
        }
        let watched = cluster.clone();
        task::spawn(async move {
            let end = Instant::now() + if stops { SIGNAL_TIME } else { KILL_TIMEOUT };
            while watched.processes.pid(source) == pid && Instant::now() < end {
                sleep(KILL_POLL_INTERVAL).await;
            }
            drop(hit);
        });
        inject(cluster.clone(), nodes).await
    }
}

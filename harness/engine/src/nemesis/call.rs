//! Faults of the call at a point: `stall` holds it, and `fail-call` returns an error in its place,
//! or has the disk perform a part of it. For other faults, the call is held until they are in force.
//!
//! A short write with `O_DIRECT` consists of whole pages. A write of one byte, or a direct write of
//! one page, cannot be short, so the fault affects the next longer write to that file, if one comes
//! within `DISK_TIMEOUT`.

use std::sync::Arc;
use std::time::Duration;

use danso_record::fault_kind;
use danso_sandbox::disk::{DiskFault, Op, Rule};
use danso_sandbox::network::{Ability, Close};
use danso_sandbox::points::{Hit, syncs_all_files};
use danso_sandbox::task;
use danso_vocab::point::{self, CallKind, Point};
use danso_vocab::time::human;
use danso_vocab::{Fault, NodeId, Value};
use tokio::time::{Instant, sleep};

use super::active::{Active, Effect, inject};
use super::args::Args;
use super::choices::Choices;
use super::lifecycle::restart_crashed;
use super::message::{reaction, sent_by_caller};
use super::outage::run_blocking;
use super::storage::{DROP_PAGES, ERRNO, errno};
use super::{Arg, ArgKind, Nemesis, select::CALLERS};
use crate::cluster::{Cluster, Hold};
use crate::target::need::Need;

/// How long a call is held while its node is asked to stop, which it cannot do without that thread.
const SIGNAL_TIME: Duration = Duration::from_millis(50);
/// How long a call is held for a fault whose task kills its node.
const KILL_TIMEOUT: Duration = Duration::from_secs(20);
const KILL_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long the disk waits for a call that was resumed. Some never reach it in a form that can fail
/// as requested, such as `sync_file_range` or a write of one byte.
const DISK_TIMEOUT: Duration = Duration::from_millis(500);
const DISK_POLL_INTERVAL: Duration = Duration::from_millis(2);

const SHORT: Arg = Arg::new(
    "short",
    ArgKind::Boolean,
    "instead of failing, a write performs and reports only its first part",
)
.default("false")
.example("true");

const OUTLAST: Arg = Arg::new(
    "outlast",
    ArgKind::Boolean,
    "at a call between services: after `for`, holds the message until its caller reacts, at most 10 s longer",
)
.default("false")
.example("true");

/// A call that takes long.
pub(super) static STALL: Nemesis = Nemesis {
    needs: point_needs,
    chosen_by_auto: false,
    ..Nemesis::new(
        fault_kind::STALL,
        "holds the thread that reaches a point while the others continue, then lets it make its call",
        &[CALLERS, OUTLAST],
        |args| {
            let (outlasts, hit) = (args.option(OUTLAST.name, false)?, args.hit.take());
            let point = args.args.get(point::ARG).and_then(|it| it.str()?.parse::<Point>().ok());
            if outlasts && point.is_some_and(|point| !point.is_request()) {
                return Err("outlast applies only to calls between services".to_owned());
            }
            inject(async move |cluster: Arc<Cluster>, _| {
                let (hit, since) = (hit.ok_or(NO_POINT)?, Instant::now());
                let node = hit.node;
                let request = cluster.points.requests().zip(hit.request());
                let contention = request.map(|(requests, held)| requests.contend(held));
                let awaited = request
                    .filter(|_| outlasts)
                    .map(|(requests, held)| (requests.clone(), sent_by_caller(held).position()));
                Ok(Active::new(vec![node], Value::Nil, async move {
                    drop(contention);
                    let caller = match awaited.zip(hit.request()) {
                        Some(((requests, first), held)) => {
                            match reaction(&requests, held, first).await {
                                true => ", when its caller had reacted",
                                false => ", while its caller still waited",
                            }
                        }
                        None => "",
                    };
                    let long = human(since.elapsed());
                    // The call was held in both cases.
                    let words = match hit.resume() {
                        true => format!("the call continued after {long}{caller}"),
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
    needs: |args| match [DROP_PAGES, SHORT].iter().any(|arg| args.flag(arg.name) == Ok(true)) {
        true => vec![Need::Points, Need::Disk],
        false => vec![Need::Points],
    },
    chosen_by_auto: false,
    ..Nemesis::new(
        fault_kind::FAIL_CALL,
        "makes the call at a point fail; a node that then exits is started again",
        &[CALLERS, ERRNO, DROP_PAGES, SHORT],
        |args| {
            let ((name, errno), hit) = (errno(args)?, args.hit.take());
            let drops_pages = option_at(args, DROP_PAGES, CallKind::Fsync)?;
            let is_short = option_at(args, SHORT, CallKind::Write)?;
            inject(async move |cluster: Arc<Cluster>, _| {
                let hit = hit.ok_or(NO_POINT)?;
                let node = hit.node;
                let (observed, done, missed) = if is_short {
                    let observed = fail_on_disk(&cluster, hit, Op::Write, DiskFault::Short).await?;
                    (
                        observed,
                        "the call wrote only a part".to_owned(),
                        "made no write that can be divided",
                    )
                } else if drops_pages {
                    let observed =
                        fail_on_disk(&cluster, hit, Op::Sync, DiskFault::DropPages(errno)).await?;
                    let done = format!("the call failed with {name} and dropped any dirty pages");
                    (observed, done, "made no sync that reaches its disk")
                } else {
                    (
                        hit.fail(errno),
                        format!("the call failed with {name}"),
                        "ended before the call could fail",
                    )
                };
                let words = if observed { done } else { format!("{node} {missed}") };
                Ok(Active::new(vec![node], Value::Nil, async move {
                    Ok(Effect { observed, words }.and(restart_crashed(&cluster, &[node]).await?))
                }))
            })
        },
    )
};

/// Whether these arguments have a call between services as their point.
pub(super) fn is_at_request(args: Args<'_>) -> bool {
    let point = args.get(point::ARG).and_then(|point| point.str()?.parse::<Point>().ok());
    point.is_some_and(|point| point.is_request())
}

/// What it takes to hold the call at the point of these arguments.
pub(super) fn point_needs(args: Args<'_>) -> Vec<Need> {
    match is_at_request(args) {
        true => vec![Need::Here, Need::Link(Ability::Calls)],
        false => vec![Need::Points],
    }
}

/// Reads an option that applies only to one kind of call.
fn option_at(args: &mut Choices<'_>, arg: Arg, call: CallKind) -> Result<bool, String> {
    let is_set = args.option(arg.name, false)?;
    match args.args.get(point::ARG).and_then(Value::str).map(str::parse::<Point>) {
        Some(Ok(point)) if is_set && point.call() != call => Err(format!(
            "{} = true does not apply to `{point}`: remove it, or write point = \"{call} FILE\"",
            arg.name
        )),
        _ => Ok(is_set),
    }
}

/// Resumes a call, and has the disk apply a fault to it. Returns whether that happened.
async fn fail_on_disk(
    cluster: &Cluster,
    hit: Hit,
    op: Op,
    fault: DiskFault,
) -> Result<bool, String> {
    let disk = cluster.disks.for_node(hit.node)?;
    // It may exit before the injection is complete.
    cluster.may_crash(hit.node);
    let files = if syncs_all_files(&hit.point) { Vec::new() } else { vec![pattern(&hit.point)] };
    let rule = Rule { ops: vec![op], files, fault, chance: 1_000_000, times: Some(1), seed: 0 };
    run_blocking(move || {
        let (rule, since) = (disk.add(rule)?, std::time::Instant::now());
        let is_waiting = hit.resume();
        while is_waiting && disk.rule_stats(rule)?.total() == 0 && since.elapsed() < DISK_TIMEOUT {
            std::thread::sleep(DISK_POLL_INTERVAL);
        }
        Ok(disk.lift(rule)?.total() > 0)
    })
    .await
}

/// The glob pattern of the files of a point. The path of the data directory itself is empty.
fn pattern(point: &Point) -> String {
    let mut pattern = String::new();
    for character in point.name().chars().filter(|_| point.name() != ".") {
        match character {
            '#' | '*' if pattern.ends_with('*') => {}
            '#' | '*' => pattern.push('*'),
            '[' | ']' => pattern.push('?'),
            _ => pattern.push(character),
        }
    }
    pattern
}

pub(super) const NO_POINT: &str =
    "it needs a point: write a [[fault]] with args = { point = \"fsync FILE\" }";

impl Nemesis {
    /// Whether it affects the call at a point, so that it cannot begin without one.
    pub fn needs_point(&self) -> bool {
        [STALL.kind, FAIL_CALL.kind].contains(&self.kind) || self.message().is_some()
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
            let (args, members) = (fault.all_args(), cluster.nodes());
            // Nothing is drawn: the plan has all arguments.
            let mut rng = danso_vocab::Rng::new(0);
            let mut choices = Choices::planned(&args, &members, &nodes, &mut rng);
            choices.hit = Some(hit);
            ((self.read)(&mut choices)?, choices.hit.take())
        };
        if let Some(held) = hit.as_ref().and_then(Hit::request) {
            let active = inject(cluster.clone(), nodes).await?;
            // The message was still on its way when its connection lost an end.
            let is_down =
                |node: NodeId| active.nodes.contains(&node) && cluster.is_held(node, Hold::Down);
            if is_down(source) || is_down(held.callee) {
                held.segments.cut(Close::Reset);
            }
            return Ok(active);
        }
        let is_affected = nodes.contains(&source);
        let stops = self.kind == fault_kind::STOP || fault.args.get("mode") == Some(&"stop".into());
        let kills_later = ["crash-loop", "kill-on-start", "restart-rolling"].contains(&self.kind);
        if !is_affected || !(stops || kills_later) {
            let active = inject(cluster.clone(), nodes).await?;
            // The kernel would complete the call of a paused process.
            let hit = hit.filter(|_| is_affected && self.kind == fault_kind::PAUSE);
            return Ok(Active::with_evidence(
                active.nodes.clone(),
                active.detail.clone(),
                async move {
                    drop(hit);
                    active.heal_with_evidence().await
                },
            ));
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

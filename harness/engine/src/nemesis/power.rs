//! `power-failure`: machines lose power, and the data they had not synced; `fsync-lie`: disks
//! report syncs that they do not perform, until the power fails.
//!
//! Peers keep their connections until they send, which the restarted node answers with a reset. If
//! the test excludes `half-open`, or the node is on another host, they get a FIN when the power
//! returns. With `nft`, so do the peers of a socket that was closed before the fault. With
//! `silent = false`, they get it at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_record::fault_kind;
use danso_record::notes::CrashState;
use danso_sandbox::disk::{
    Aftermath, Crash, CrashModel, DiskFault, DiskKind, Keep, Op, Rule, Subset,
};
use danso_vocab::{NodeId, Rng, Schedule, Value};

use super::active::{Active, Effect, inject, on_data};
use super::args::Args;
use super::choices::Choices;
use super::crash_state::crash_state;
use super::lifecycle::{all_down, not_kept_down};
use super::outage::{Outage, describe_loss, describe_rule_stats, run_blocking};
use super::select::NODES;
use super::storage::{FILES, SEED, SHARE, add_rules, lift};
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::Cluster;
use crate::target::need::Need;

const KEEP: Arg = Arg::new(
    "keep",
    ArgKind::Percent,
    "the chance that an unsynced page has reached the disk anyway",
)
.computed("0%, or 50% if subset is random")
.example(r#""50%""#);
const TORN: Arg = Arg::new(
    "torn",
    ArgKind::Boolean,
    "apply keep to each sector of 512 bytes, so that pages may be torn",
)
.default("false")
.example("true");
const MODELS: &[&str] = &["journal", POSIX];
const POSIX: &str = "posix";
const MODEL: Arg = Arg::new("model", ArgKind::Word(MODELS),
    "the rules of the file system (posix: a size can survive without its data, and a name needs a sync of its directory)").default(r#""journal""#).example(r#""posix""#);
const SUBSETS: &[&str] = &["none", "random", "prefix", "suffix", "one-lost", "metadata", "data"];
const SUBSET: Arg = Arg::new("subset", ArgKind::Word(SUBSETS), "the unsynced changes that survive")
    .computed("as keep says")
    .example(r#""prefix""#);

/// See the [module](self).
pub(super) static POWER_FAILURE: Nemesis = Nemesis {
    needs: |args| {
        // Invalid arguments are rejected when the fault is drawn.
        let disk = match disk_kind(args) {
            _ if read_crash(args).is_ok_and(|crash| !crash.is_plain()) => Need::Disk,
            Ok(None) | Err(_) => Need::PowerLoss,
            Ok(Some(DiskKind::Fuse)) => Need::Disk,
            Ok(Some(DiskKind::Loop)) => Need::Loop,
        };
        vec![Need::Processes, disk]
    },
    ..Nemesis::new(
        fault_kind::POWER_FAILURE,
        "cuts nodes off, kills them and discards what their disks had not synced",
        &[
            NODES,
            KEEP,
            TORN,
MODEL, SUBSET, SEED,
            Arg::new("silent", ArgKind::Boolean, "cut the nodes off first, so that peers and clients notice nothing").default("true").example("false"),
            Arg::new(
                "disk",
                ArgKind::Word(&["auto", "fuse", "loop"]),
                "the kind of disk (auto prefers FUSE; loop is ext4, needs root and excludes keep, model and subset)",
            )
            .default(r#""auto""#)
            .example(r#""fuse""#),
        ],
        |args| {
            let (how, rng) = survival(args)?;
            if let Some(way) = disk_kind(args.args)? {
                if way == DiskKind::Loop && !how.is_plain() {
                    return Err("disk = \"loop\" loses all that was not synced: remove keep, \
                                model and subset, or use disk = \"fuse\""
                        .to_owned());
                }
                args.keep("disk", if way == DiskKind::Loop { "loop" } else { "fuse" });
            }
            let is_silent = args.option("silent", true)?;
            inject(move |cluster, nodes| fail(cluster, nodes, how, is_silent, rng)).and_then(on_data)
        },
    )
};

/// See the [module](self).
pub(super) static FSYNC_LIE: Nemesis = Nemesis {
    needs: |_| vec![Need::Processes, Need::Disk],
    // No system tolerates a disk that lies, unless other nodes have the lost data.
    chosen_by_auto: false,
    ..Nemesis::new(
        fault_kind::FSYNC_LIE,
        "makes disks acknowledge syncs they have not done; then the power fails",
        &[
            NODES,
            Arg { about: "the share of the syncs to skip", ..SHARE },
            FILES,
            KEEP,
            TORN,
            MODEL,
            SUBSET,
            SEED,
        ],
        |args| {
            let (how, rng) = survival(args)?;
            let chance = (args.share("share", 1.0)? * 1e6).round() as u64;
            let files = args.files()?;
            inject(async move |cluster: Arc<Cluster>, nodes: Vec<NodeId>| {
                let rule = |node: NodeId| Rule {
                    ops: vec![Op::Sync],
                    files: files.clone(),
                    fault: DiskFault::Lie,
                    chance,
                    times: None,
                    seed: rng.split(&format!("lie {node}")).bits(),
                };
                let rules = add_rules(&cluster, &nodes, rule).await?;
                Ok(Active::new(nodes.clone(), Value::from_entries([]), async move {
                    let outage = Outage::begin(&cluster, nodes.clone(), true).await;
                    let losses = crash(&cluster, &nodes, how, &rng).await;
                    let tallies = lift(&cluster, rules).await;
                    outage.end(&cluster).await?;
                    let (losses, tallies) = (losses?, tallies?);
                    let lies: u64 = tallies.iter().map(|(_, t)| t.total()).sum();
                    let lost =
                        losses.iter().map(|(_, it)| it.loss).any(|l| l.lost + l.torn + l.names > 0);
                    let lied = tallies.iter();
                    let lied =
                        lied.map(|(n, t)| format!("{n}: {}", describe_rule_stats(t, "lied about")));
                    let lied = lied.collect::<Vec<_>>().join("; ");
                    let words = format!("{lied}; then the power failed: {}", words(&losses));
                    Ok(Effect { observed: lies > 0 && lost, words })
                }))
            })
        },
    )
};

/// The kind of disk that is requested, if any.
fn disk_kind(args: Args<'_>) -> Result<Option<DiskKind>, String> {
    match args.get("disk").map(|value| (value, value.str())) {
        None | Some((_, Some("auto"))) => Ok(None),
        Some((_, Some("fuse"))) => Ok(Some(DiskKind::Fuse)),
        Some((_, Some("loop"))) => Ok(Some(DiskKind::Loop)),
        Some((value, _)) => {
            Err(format!("disk = {value} is not one of \"auto\", \"fuse\", \"loop\""))
        }
    }
}

/// Whether a power failure of this schedule has the model `posix`.
pub(crate) fn uses_posix(schedule: &Schedule) -> bool {
    schedule.injections.iter().any(|it| it.fault.args.get(MODEL.name) == Some(&POSIX.into()))
}

fn read_crash(args: Args<'_>) -> Result<Crash, String> {
    let is_posix = args.word(MODEL.name, MODELS)? == Some(POSIX);
    let model = if is_posix { CrashModel::Posix } else { CrashModel::Journal };
    let subset = args.word(SUBSET.name, SUBSETS)?.map(|word| match word {
        "random" => Subset::Random,
        "prefix" => Subset::Prefix,
        "suffix" => Subset::Suffix,
        "one-lost" => Subset::OneLost,
        "metadata" => Subset::Metadata,
        "data" => Subset::Data,
        _ => Subset::None,
    });
    let share = args.share(KEEP.name)?.unwrap_or(default_keep(subset));
    let keep = Keep { chance: (share * 1e6).round() as u64, torn: args.flag(TORN.name)? };
    Ok(Crash { model, subset, keep })
}

fn default_keep(subset: Option<Subset>) -> f64 {
    if subset == Some(Subset::Random) { 0.5 } else { 0.0 }
}

/// What survives, and the random choices that decide it.
fn survival(args: &mut Choices<'_>) -> Result<(Crash, Rng), String> {
    let crash = read_crash(args.args)?;
    let (share, torn) = (args.share(KEEP.name, default_keep(crash.subset))?, args.flag(TORN.name)?);
    if crash.model == CrashModel::Posix {
        args.keep(MODEL.name, POSIX);
    }
    if let Some(subset) = args.args.get(SUBSET.name) {
        if crash.subset != Some(Subset::Random) && (share > 0.0 || torn) {
            return Err(format!(
                "keep and torn have no effect with subset = {subset}: remove them, or write \
                 subset = \"random\""
            ));
        }
        args.keep(SUBSET.name, subset.clone());
    }
    if torn && share == 0.0 {
        return Err("torn = true has no effect if keep is 0%: add keep = \"50%\"".to_owned());
    }
    Ok((crash, Rng::new(args.seed()?)))
}

/// Fails the power of nodes until the fault heals.
async fn fail(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    how: Crash,
    is_silent: bool,
    rng: Rng,
) -> Result<Active, String> {
    let outage = Outage::begin(&cluster, nodes.clone(), is_silent).await;
    let losses = match crash(&cluster, &nodes, how, &rng).await {
        Ok(losses) => losses,
        Err(reason) => {
            let ended = outage.end(&cluster).await;
            return Err(ended.err().map_or(reason.clone(), |more| format!("{reason}; {more}")));
        }
    };
    let all = not_kept_down(&cluster, &nodes, 1).len();
    let mut words = words(&losses);
    let mut detail: BTreeMap<_, _> = BTreeMap::from([("lost".to_owned(), words.as_str().into())]);
    if nodes.iter().filter_map(|node| cluster.disks.get(*node)).all(|it| it.way() == DiskKind::Fuse)
    {
        detail.insert(CrashState::ARG.to_owned(), crash_state(&losses).into_value());
    }
    if let Some(reason) = &outage.not_cut_off {
        // Other machines notice at once that the connections are gone.
        detail.insert("not-cut-off".to_owned(), reason.as_str().into());
    }
    if let Err(reason) = &outage.half_open {
        words += &format!("; peers get a FIN after the restart ({reason})");
    }
    Ok(Active::new(nodes, Value::Map(detail), async move {
        let hit = outage.killed.len();
        if hit < all {
            words = format!("{hit} of {all} nodes were running; {words}");
        }
        outage.end(&cluster).await?;
        Ok(Effect { observed: hit >= all, words })
    }))
}

/// Removes the unsynced data from the nodes' disks.
async fn crash(
    cluster: &Arc<Cluster>,
    nodes: &[NodeId],
    how: Crash,
    rng: &Rng,
) -> Result<Vec<(NodeId, Aftermath)>, String> {
    all_down(cluster, nodes)?;
    let mut losses = Vec::new();
    for node in nodes {
        let (disk, seed) = (cluster.disks.for_node(*node)?, rng.split(&node.to_string()).bits());
        losses.push((*node, run_blocking(move || disk.crash_as(how, seed)).await?));
    }
    Ok(losses)
}

fn words(losses: &[(NodeId, Aftermath)]) -> String {
    let words = losses.iter().map(|(node, aftermath)| {
        let model = if aftermath.needs_posix { ", as only the model posix allows" } else { "" };
        format!("{node} {}{model}", describe_loss(&aftermath.loss))
    });
    words.collect::<Vec<_>>().join("; ")
}

/// Whether a fault of this schedule cuts nodes off before their power fails.
pub(crate) fn has_silent_outage(schedule: &Schedule) -> bool {
    schedule.injections.iter().map(|it| &it.fault).any(|fault| {
        (fault.kind == POWER_FAILURE.kind || fault.kind == FSYNC_LIE.kind)
            && fault.args.get("silent") != Some(&Value::Bool(false))
    })
}

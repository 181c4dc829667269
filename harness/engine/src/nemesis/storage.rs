//! Faults of disks while nodes run: operations that fail, take long, or corrupt data; full and
//! read-only disks. Each reads its arguments into a [`Rule`], which applies until the fault heals.

use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::disk::{DiskFault, MAX_DELAY, Op, Rule, RuleId, RuleStats};
use danso_vocab::{NodeId, Rng, Value};

use super::active::{Active, Effect, Inject, inject, none_failed};
use super::arg::MAX_INTEGER;
use super::choices::Choices;
use super::lifecycle::{end_limit, reach_from_count, restart_crashed};
use super::outage::{describe_rule_stats, run_blocking};
use super::{Arg, ArgKind, Impairs, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// The argument for the affected files.
pub(super) const FILES: Arg =
    Arg::new("files", ArgKind::Patterns, "the names or paths of the files to affect")
        .computed("all")
        .example(r#"["*.wal", "snap/*"]"#);
/// The argument for the share of the operations.
pub(super) const SHARE: Arg =
    Arg::new("share", ArgKind::Percent, "the share of the operations to affect")
        .default(r#""100%""#)
        .example(r#""20%""#);
/// The argument for the seed of the choices that are made while a fault is in force.
pub(super) const SEED: Arg =
    Arg::new("seed", ArgKind::SignedInteger, "the seed of its random choices")
        .computed("random")
        .example("7");
/// The argument for syncs that fail as in Linux.
pub(super) const DROP_PAGES: Arg = Arg::new("drop-pages", ArgKind::Boolean,
    "a failed fsync drops the dirty pages: they stay readable, but are not written unless they change again").default("false").example("true");
const COUNT: Arg = Arg::new(
    "count",
    ArgKind::Integer { min: 1, max: MAX_INTEGER },
    "the greatest number of operations to affect",
)
.example("3");

/// The errors of disks by name.
pub const ERRORS: [(&str, i32); 10] = [
    ("EIO", libc::EIO),
    ("ENOSPC", libc::ENOSPC),
    ("EDQUOT", libc::EDQUOT),
    ("EROFS", libc::EROFS),
    ("EACCES", libc::EACCES),
    ("ENOMEM", libc::ENOMEM),
    ("EAGAIN", libc::EAGAIN),
    ("EINTR", libc::EINTR),
    ("EUCLEAN", libc::EUCLEAN),
    ("ETIMEDOUT", libc::ETIMEDOUT),
];

const ERROR_NAMES: [&str; ERRORS.len()] = {
    let (mut names, mut i) = ([""; ERRORS.len()], 0);
    while i < names.len() {
        names[i] = ERRORS[i].0;
        i += 1;
    }
    names
};

/// The argument for the error of a call.
pub(super) const ERRNO: Arg = Arg::new("errno", ArgKind::Word(&ERROR_NAMES), "the error")
    .default(r#""EIO""#)
    .example(r#""ENOSPC""#);

/// Reads [`ERRNO`]: the name and the number of the error.
pub(super) fn errno(args: &mut Choices<'_>) -> Result<(&'static str, i32), String> {
    let name = args.word(ERRNO.name, &ERROR_NAMES, |_| "EIO")?;
    Ok((name, ERRORS.iter().find(|(known, _)| *known == name).map_or(libc::EIO, |e| e.1)))
}

const OPS: &[&str] =
    &["open", "create", "read", "write", "fsync", "truncate", "remove", "rename", "change"];
const OP: Arg =
    Arg::new("op", ArgKind::Words(OPS), "the operations to affect").example(r#""write""#);

const CHANGING: [Op; 7] =
    [Op::Open, Op::Create, Op::Write, Op::Truncate, Op::Remove, Op::Rename, Op::Change];

/// Errors.
pub(super) static ERROR: Nemesis = failing(
    "disk-error",
    "makes file operations fail",
    &[
        NODES,
        OP.computed("random, one of read, write and fsync"),
        ERRNO,
        SHARE,
        COUNT,
        FILES,
        DROP_PAGES,
        SEED,
    ],
    |args| {
        let drops_pages = args.option(DROP_PAGES.name, false)?;
        let ops: &[Op] = if drops_pages { &[Op::Sync] } else { &[Op::Read, Op::Write, Op::Sync] };
        let rule = rule(args, &Op::ALL, |rng| Vec::from_iter(rng.pick(ops).copied()), None)?;
        if drops_pages && !rule.ops.contains(&Op::Sync) {
            return Err("drop-pages = true affects only syncs: add \"fsync\" to op".to_owned());
        }
        let fault = if drops_pages { DiskFault::DropPages } else { DiskFault::Fail };
        apply(Rule { fault: fault(errno(args)?.1), ..rule }, "failed")
    },
);

/// Full disks.
pub(super) static FULL: Nemesis = failing(
    "disk-full",
    "fills disks: no file can grow, existing data can be overwritten",
    &[NODES, FILES],
    |args| {
        let ops = [Op::Create, Op::Write];
        let rule = rule(args, &ops, |_| ops.to_vec(), None)?;
        apply(Rule { fault: DiskFault::Full, ..rule }, "refused")
    },
);

/// Delays.
pub(super) static SLOW: Nemesis = Nemesis {
    chosen_by_auto: true,
    impairs: |_| Impairs::Nothing,
    ..failing(
        "disk-slow",
        "delays operations on files",
        &[
            NODES,
            OP.default(r#"["write", "fsync"]"#),
            Arg::new("by", ArgKind::Duration, "the mean delay, with jitter at most 2s")
                .computed("random, 5ms to 200ms")
                .example(r#""100ms""#),
            Arg::new("jitter", ArgKind::Duration, "the variation of the delay")
                .computed("half of the mean")
                .example(r#""20ms""#),
            SHARE,
            FILES,
            SEED,
        ],
        |args| {
            let rule = rule(args, &Op::ALL, |_| vec![Op::Write, Op::Sync], None)?;
            let by = args.time("by", |rng| Duration::from_millis(rng.between(5, 200)))?;
            let jitter = args.time("jitter", |_| by / 2)?;
            if by.is_zero() || by + jitter > MAX_DELAY {
                return Err(format!(
                    "by and jitter must add up to more than 0 and at most {MAX_DELAY:?}: a node that is killed waits for its disk"
                ));
            }
            let fault = DiskFault::Slow(by.saturating_sub(jitter), by + jitter);
            apply(Rule { fault, ..rule }, "delayed")
        },
    )
};

/// Read-only disks.
pub(super) static READ_ONLY: Nemesis = failing(
    "read-only",
    "makes disks read-only, as a file system does after an error",
    &[NODES, FILES],
    |args| {
        let rule = rule(args, &CHANGING, |_| CHANGING.to_vec(), None)?;
        apply(Rule { fault: DiskFault::ReadOnly, ..rule }, "refused")
    },
);

/// Corruption of data that is read or written.
pub(super) static CORRUPTION: Nemesis = failing(
    "disk-corruption",
    "flips a bit in what nodes read or write",
    &[
        NODES,
        Arg { kind: ArgKind::Words(&["read", "write"]), ..OP }.computed("random, one of them"),
        SHARE,
        COUNT.default("1"),
        FILES,
        SEED,
    ],
    |args| {
        let ops = [Op::Read, Op::Write];
        let rule = rule(args, &ops, |rng| vec![ops[rng.below(2) as usize]], Some(1))?;
        apply(Rule { fault: DiskFault::Flip, ..rule }, "with a bit flipped")
    },
);

/// A fault of disks that a correct system may answer by terminating.
const fn failing(
    kind: &'static str,
    about: &'static str,
    args: &'static [Arg],
    read: fn(&mut Choices<'_>) -> Result<Inject, String>,
) -> Nemesis {
    Nemesis {
        needs: |_| vec![Need::Processes, Need::Disk],
        chosen_by_auto: false,
        ..Nemesis::new(kind, about, args, read)
    }
}

/// Reads everything but the harm: it affects some of the operations `known`, by default the `usual`
/// ones, at most `count` times.
fn rule(
    args: &mut Choices<'_>,
    known: &[Op],
    usual: impl FnOnce(&mut Rng) -> Vec<Op>,
    count: Option<u64>,
) -> Result<Rule, String> {
    let named = |word: &Value| {
        let op = word.str().and_then(Op::named).filter(|op| known.contains(op));
        let known: Vec<_> = known.iter().map(|op| op.word()).collect();
        op.ok_or_else(|| format!("op = {word} is not one of {}", known.join(", ")))
    };
    let ops = match args.args.get("op") {
        None => usual(args.rng),
        Some(Value::List(words)) if words.is_empty() => {
            return Err("op is an empty list: name at least one operation".to_owned());
        }
        Some(Value::List(words)) => words.iter().map(named).collect::<Result<_, _>>()?,
        Some(word) => vec![named(word)?],
    };
    args.keep("op", ops.iter().map(|op| op.word()).collect::<Vec<_>>());
    let chance = (args.share("share", 1.0)? * 1e6).round() as u64;
    let times = args.optional("count", 1..=MAX_INTEGER, count)?;
    Ok(Rule {
        ops,
        files: args.files()?,
        fault: DiskFault::Flip,
        chance,
        times,
        seed: args.seed()?,
    })
}

/// Applies a rule to the disks of nodes until the fault heals; `what` happens to operations.
fn apply(rule: Rule, what: &'static str) -> Result<Inject, String> {
    inject(async move |cluster: Arc<Cluster>, nodes: Vec<NodeId>| {
        let rng = Rng::new(rule.seed);
        let of = |node: NodeId| Rule { seed: rng.split(&node.to_string()).bits(), ..rule.clone() };
        let rules = add_rules(&cluster, &nodes, of).await?;
        Ok(Active::with_evidence(nodes.clone(), Value::from_entries([]), async move {
            let tallies = lift(&cluster, rules).await?;
            let observed = tallies.iter().any(|(_, rule_stats)| rule_stats.total() > 0);
            let words =
                tallies.iter().map(|(n, t)| format!("{n}: {}", describe_rule_stats(t, what)));
            let words: Vec<_> = words.collect();
            let effect = Effect { observed, words: words.join("; ") };
            if matches!(rule.fault, DiskFault::Full) {
                let reach =
                    |(node, stats): &(_, RuleStats)| (*node, reach_from_count(stats.total()));
                return end_limit(&cluster, effect, &Vec::from_iter(tallies.iter().map(reach)))
                    .await;
            }
            Ok((effect.and(restart_crashed(&cluster, &nodes).await?), None))
        }))
    })
}

/// Applies a rule on each node; if one node fails, on none.
pub(super) async fn add_rules(
    cluster: &Arc<Cluster>,
    nodes: &[NodeId],
    rule: impl Fn(NodeId) -> Rule,
) -> Result<Vec<(NodeId, RuleId)>, String> {
    let mut rules = Vec::new();
    for node in nodes {
        let (disk, rule) = (cluster.disks.for_node(*node), rule(*node));
        let added = match disk {
            Ok(disk) => run_blocking(move || disk.add(rule)).await,
            Err(reason) => Err(reason),
        };
        match added {
            Ok(id) => rules.push((*node, id)),
            Err(reason) => {
                let left = lift(cluster, rules).await.err();
                return Err(left.map_or(reason.clone(), |left| format!("{reason}; {left}")));
            }
        }
    }
    Ok(rules)
}

/// Removes rules and returns their effects.
pub(super) async fn lift(
    cluster: &Arc<Cluster>,
    rules: Vec<(NodeId, RuleId)>,
) -> Result<Vec<(NodeId, RuleStats)>, String> {
    let (mut tallies, mut failed) = (Vec::new(), Vec::new());
    for (node, id) in rules {
        let disk = cluster.disks.for_node(node)?;
        match run_blocking(move || disk.lift(id)).await {
            Ok(rule_stats) => tallies.push((node, rule_stats)),
            Err(reason) => failed.push(format!("{node}: {reason}")),
        }
    }
    none_failed(&failed)?;
    Ok(tallies)
}

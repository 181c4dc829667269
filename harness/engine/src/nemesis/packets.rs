//! Faults of links other than cuts: delayed, lost, duplicated, reordered, corrupted, slowed,
//! size-limited, reset or held traffic, and wrong HTTP responses. Each reads its arguments into a
//! [`Policy`], which applies to the links until the fault heals.

use std::time::Duration;

use danso_vocab::Value;

use super::args::{Args, percent};
use super::choices::Choices;
use super::links::{DIRECTION, WITH, apply, one_way};
use super::{Arg, Impairs, Nemesis};
use crate::need::{Need, Packets};
use crate::network::{Ability, Block, Chance, Delay, Distribution, Http, HttpFault, Policy};

/// The argument for the nodes whose links are affected.
pub(super) const NODES: Arg = ("nodes", "whose links: a node selector (default: one)");
const SHARE: Arg = ("share", "of how many packets, as in \"20%\"");
const CORRELATION: Arg =
    ("correlation", "how much each packet fares like the one before, as in \"25%\" (default: 0%)");

/// Delay.
pub(super) static DELAY: Nemesis = Nemesis {
    needs: |args| changing(args, Ability::Delay),
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "delay",
        "delays traffic: a mean, jitter and its distribution",
        &[
            NODES,
            WITH,
            DIRECTION,
            ("by", "the mean (default: random, 5ms to 300ms)"),
            ("jitter", "the jitter (default: a fifth of the mean)"),
            ("distribution", "uniform, normal or pareto (default: normal)"),
        ],
        |args| {
            // Small delays are as likely as large ones: 5 ms times 1 to 60, on a logarithmic
            // scale.
            let mean =
                args.time("by", |rng| Duration::from_millis((5 << rng.below(6)) + rng.below(140)))?;
            let jitter = args.time("jitter", |_| mean / 5)?;
            let shapes = ["uniform", "normal", "pareto"];
            let distribution = match args.word("distribution", &shapes, |_| "normal")? {
                "uniform" => Distribution::Uniform,
                "pareto" => Distribution::Pareto,
                _ => Distribution::Normal,
            };
            let delay = Delay { mean, jitter, distribution };
            apply(args, Policy { delay, ..Policy::default() })
        },
    )
};

/// Loss.
pub(super) static LOSS: Nemesis = Nemesis {
    needs: |args| match bursts(args) {
        true => changing(args, Ability::Loss),
        false => vec![Need::Link(Ability::Loss)],
    },
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "loss",
        "loses a share of the packets",
        &[NODES, WITH, DIRECTION, SHARE, CORRELATION],
        |args| {
            let loss = chance(args, 500, 4_000)?;
            apply(args, Policy { loss, ..Policy::default() })
        },
    )
};

/// Duplicate.
pub(super) static DUPLICATE: Nemesis = Nemesis {
    needs: |args| changing(args, Ability::Duplicate),
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "duplicate",
        "delivers a share of the packets twice",
        &[NODES, WITH, DIRECTION, SHARE, CORRELATION],
        |args| {
            let duplicate = chance(args, 1_000, 6_000)?;
            apply(args, Policy { duplicate, ..Policy::default() })
        },
    )
};

/// Reorder.
pub(super) static REORDER: Nemesis = Nemesis {
    needs: |args| changing(args, Ability::Reorder),
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "reorder",
        "delivers a share of the packets before others, which are delayed",
        &[
            NODES,
            WITH,
            DIRECTION,
            SHARE,
            CORRELATION,
            ("by", "the delay of the others (default: 10ms)"),
        ],
        |args| {
            let reorder = chance(args, 1_000, 5_000)?;
            let mean = args.time("by", |_| Duration::from_millis(10))?;
            let delay = Delay { mean, ..Delay::default() };
            apply(args, Policy { reorder, delay, ..Policy::default() })
        },
    )
};

/// Corrupt.
pub(super) static CORRUPT: Nemesis = Nemesis {
    needs: |args| {
        // Invalid arguments are rejected when the fault is drawn.
        let believable = matches!(args.flag("believably"), Ok(true));
        let more = believable.then_some(Need::There(Packets::Believable));
        changing(args, Ability::Corrupt).into_iter().chain(more).collect()
    },
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "corrupt",
        "flips a bit in a share of the packets; checksums reveal it, unless believably = true",
        &[
            NODES,
            WITH,
            DIRECTION,
            SHARE,
            CORRELATION,
            ("believably", "true: with checksums that fit, which no TCP survives (default: false)"),
        ],
        |args| {
            let corrupt = chance(args, 500, 3_000)?;
            let fix_checksum = args.flag("believably")?;
            apply(args, Policy { corrupt, fix_checksum, ..Policy::default() })
        },
    )
};

/// Bandwidth.
pub(super) static BANDWIDTH: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Bandwidth)],
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "bandwidth",
        "limits the bandwidth",
        &[NODES, WITH, DIRECTION, ("rate", "as in \"1mbit\" (default: 64kbit to 2mbit)")],
        |args| {
            let (bits, text) = match args.args.bits("rate")? {
                Some(bits) => (bits, format!("{bits}bit")),
                None => {
                    let kbit = 64 << args.rng.below(6);
                    (kbit * 1_000, format!("{kbit}kbit"))
                }
            };
            args.keep("rate", text);
            apply(args, Policy { bandwidth: Some(bits), ..Policy::default() })
        },
    )
};

/// Blackhole.
pub(super) static BLACKHOLE: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Longest)],
    ..Nemesis::new(
        "blackhole",
        "drops packets longer than a limit without an error, as a wrong MTU does",
        &[
            NODES,
            WITH,
            DIRECTION,
            ("longest", "bytes of IP packet that still pass (default: 100 to 400)"),
        ],
        |args| {
            let longest = args.number("longest", 68..=65_535, |rng| rng.between(100, 400))?;
            apply(args, Policy { longest: Some(longest as u32), ..Policy::default() })
        },
    )
};

/// Reset.
pub(super) static RESET: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Reset)],
    ..Nemesis::new(
        "reset",
        "answers a share of the TCP segments with a reset to both ends",
        &[NODES, WITH, DIRECTION, SHARE],
        |args| {
            let reset = chance(args, 100, 3_000)?;
            apply(args, Policy { reset, ..Policy::default() })
        },
    )
};

/// Hold.
pub(super) static HOLD: Nemesis = Nemesis {
    needs: |args| {
        let one_way = one_way(args).then_some(Need::Link(Ability::OneWay));
        [Need::Link(Ability::Hold)].into_iter().chain(one_way).collect()
    },
    ..Nemesis::new(
        "hold",
        "holds traffic back and releases all of it, in order, at the end",
        &[NODES, WITH, DIRECTION],
        |args| apply(args, Policy::blocked(Block::Hold)),
    )
};

/// Slow close.
pub(super) static SLOW_CLOSE: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Linger)],
    impairs: |_| Impairs::Nothing,
    // It takes effect only where connections end: a user who requests it knows that some do.
    chosen_by_auto: false,
    ..Nemesis::new(
        "slow-close",
        "delivers the ends of connections late: peers of a dead node keep half-open connections",
        &[NODES, WITH, DIRECTION, ("by", "how late (default: 2s)")],
        |args| {
            let linger = args.time("by", |_| Duration::from_secs(2))?;
            apply(args, Policy { linger, ..Policy::default() })
        },
    )
};

/// Wrong HTTP responses.
pub(super) static HTTP: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Http)],
    impairs: |_| Impairs::Nothing,
    // A status made by danso misrepresents what happened: the node has done the work.
    chosen_by_auto: false,
    ..Nemesis::new(
        "http",
        "changes a share of the HTTP responses: another status, a late answer, half a body",
        &[
            NODES,
            WITH,
            DIRECTION,
            ("share", "of how many responses, as in \"20%\" (default: random)"),
            ("mishap", "status, delay or truncate (default: a random one)"),
            ("status", "with status: which (default: 503)"),
            ("by", "with delay: how late (default: 300ms)"),
            ("bytes", "with truncate: what is left of the body (default: 1)"),
        ],
        |args| {
            let drawn = percent(args.rng.between(1_000, 5_000));
            let share = args.exact_share("share", drawn)?;
            let kinds = ["status", "delay", "truncate"];
            let fault = match args.word("mishap", &kinds, |rng| kinds[rng.below(3) as usize])? {
                "status" => HttpFault::Status(args.number("status", 200..=599, |_| 503)? as u16),
                "truncate" => HttpFault::Truncate(args.number("bytes", 0..=1 << 30, |_| 1)? as u32),
                _ => HttpFault::Delay(args.time("by", |_| Duration::from_millis(300))?),
            };
            apply(args, Policy { http: Some(Http { share, fault }), ..Policy::default() })
        },
    )
};

/// The needs of a fault that does more to packets than to drop each independently.
fn changing(args: Args<'_>, ability: Ability) -> Vec<Need> {
    let with = args.get("with").and_then(Value::str);
    let direction = args.get("direction").and_then(Value::str);
    let inbound = matches!(with, Some("clients" | "all")) && direction != Some("out");
    let kind = if ability == Ability::Loss { Packets::InBursts } else { Packets::ChangedInBursts };
    let more = [(bursts(args), kind), (inbound, Packets::FromClients)];
    let more = more.into_iter().filter(|(needed, _)| *needed).map(|(_, what)| Need::There(what));
    [Need::Link(ability)].into_iter().chain(more).collect()
}

/// Whether packets are affected in bursts. Invalid arguments are rejected when the fault is drawn.
fn bursts(args: Args<'_>) -> bool {
    matches!(args.share("correlation"), Ok(Some(share)) if share > 0.0)
}

/// A chance from `low` to `high` hundredths of a percent, unless the arguments give one.
fn chance(args: &mut Choices<'_>, low: u64, high: u64) -> Result<Chance, String> {
    let drawn = percent(args.rng.between(low, high));
    let share = args.exact_share("share", drawn)?;
    let correlation = args.exact_share("correlation", percent(0))?;
    if correlation >= 1.0 {
        return Err("correlation must be below 100%".to_owned());
    }
    Ok(Chance { share, correlation })
}

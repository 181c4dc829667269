//! Faults of links other than cuts: delayed, lost, duplicated, reordered, corrupted, slowed,
//! size-limited or reset traffic, and wrong HTTP responses. Each reads its arguments into a
//! [`Policy`], which applies to the links until the fault heals.

use std::time::Duration;

use danso_record::fault_kind;
use danso_sandbox::network::{Ability, Chance, Delay, Distribution, Http, HttpFault, Policy};
use danso_vocab::{Rng, Value};

use super::args::{Args, percent};
use super::choices::Choices;
use super::links::{DIRECTION, WITH, apply};
use super::{Arg, ArgKind, Impairs, Nemesis};
use crate::target::need::{Need, Packets};

/// The argument for the nodes whose links are affected.
pub(super) const NODES: Arg =
    Arg::new("nodes", ArgKind::Selector, "the nodes whose links are affected")
        .default(r#""one""#)
        .example(r#""minority""#);
const CORRELATION: Arg =
    Arg::new("correlation", ArgKind::Percent, "how much each packet depends on the one before it")
        .default(r#""0%""#)
        .example(r#""25%""#);

const DISTRIBUTIONS: &[&str] = &["uniform", "normal", "pareto"];
const HTTP_MODES: &[&str] = &["status", "delay", "truncate"];

/// The argument `share`, with a description of its default.
const fn share(default: &'static str) -> Arg {
    Arg::new("share", ArgKind::Percent, "the share of the packets to affect")
        .computed(default)
        .example(r#""20%""#)
}

/// Delay.
pub(super) static DELAY: Nemesis = Nemesis {
    needs: |args| changing(args, Ability::Delay),
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        fault_kind::DELAY,
        "delays traffic: a mean, jitter and its distribution",
        &[
            NODES,
            WITH,
            DIRECTION,
            Arg::new("by", ArgKind::Duration, "the mean delay")
                .computed("random, 5ms to 300ms")
                .example(r#""50ms""#),
            Arg::new("jitter", ArgKind::Duration, "the variation of the delay")
                .computed("a fifth of the mean")
                .example(r#""10ms""#),
            Arg::new(
                "distribution",
                ArgKind::Word(DISTRIBUTIONS),
                "the distribution of the jitter",
            )
            .default(r#""normal""#)
            .example(r#""pareto""#),
        ],
        |args| {
            // Small delays are as likely as large ones: 5 ms times 1 to 60, on a logarithmic
            // scale.
            let mean =
                args.time("by", |rng| Duration::from_millis((5 << rng.below(6)) + rng.below(140)))?;
            let jitter = args.time("jitter", |_| mean / 5)?;
            let distribution = match args.word("distribution", DISTRIBUTIONS, |_| "normal")? {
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
        &[NODES, WITH, DIRECTION, share("random, 5% to 40%"), CORRELATION],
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
        &[NODES, WITH, DIRECTION, share("random, 10% to 60%"), CORRELATION],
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
            share("random, 10% to 50%"),
            CORRELATION,
            Arg::new("by", ArgKind::Duration, "the delay of the other packets")
                .default(r#""10ms""#)
                .example(r#""30ms""#),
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
        let fix_checksum = matches!(args.flag("fix-checksum"), Ok(true));
        let more = fix_checksum.then_some(Need::There(Packets::FixedChecksum));
        changing(args, Ability::Corrupt).into_iter().chain(more).collect()
    },
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "corrupt",
        "flips a bit in a share of the packets; checksums reveal it, unless fix-checksum = true",
        &[
            NODES,
            WITH,
            DIRECTION,
            share("random, 5% to 30%"),
            CORRELATION,
            Arg::new(
                "fix-checksum",
                ArgKind::Boolean,
                "recompute checksums, so that applications receive the corrupt data",
            )
            .default("false")
            .example("true"),
        ],
        |args| {
            let corrupt = chance(args, 500, 3_000)?;
            let fix_checksum = args.flag("fix-checksum")?;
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
        &[
            NODES,
            WITH,
            DIRECTION,
            Arg::new("rate", ArgKind::Bandwidth, "the limit per second")
                .computed("random, 64kbit to 2mbit")
                .example(r#""1mbit""#),
        ],
        |args| {
            let in_kbit = |bits: u64| format!("{}kbit", bits / 1_000);
            let (bits, text) = match args.args.bits("rate")? {
                // A drawn rate keeps its text if a test repeats it.
                Some(bits) if args.args.get("rate") == Some(&in_kbit(bits).into()) => {
                    (bits, in_kbit(bits))
                }
                Some(bits) => (bits, format!("{bits}bit")),
                None => {
                    let bits = 64_000 << args.rng.below(6);
                    (bits, in_kbit(bits))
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
            Arg::new(
                "mtu",
                ArgKind::Integer { min: 68, max: 65_535 },
                "the longest IP packet that passes, in bytes",
            )
            .computed("random, 100 to 400")
            .example("576"),
        ],
        |args| {
            let mtu = args.number("mtu", 68..=65_535, |rng| rng.between(100, 400))?;
            apply(args, Policy { longest: Some(mtu as u32), ..Policy::default() })
        },
    )
};

/// Reset.
pub(super) static RESET: Nemesis = Nemesis {
    needs: |_| vec![Need::Link(Ability::Reset)],
    ..Nemesis::new(
        fault_kind::RESET,
        "answers a share of the TCP segments with a reset to both ends",
        &[NODES, WITH, DIRECTION, share("random, 1% to 30%")],
        |args| {
            let reset = chance(args, 100, 3_000)?;
            apply(args, Policy { reset, ..Policy::default() })
        },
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
        &[
            NODES,
            WITH,
            DIRECTION,
            Arg::new("by", ArgKind::Duration, "the delay").default(r#""2s""#).example(r#""5s""#),
        ],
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
            Arg { about: "the share of the responses to affect", ..share("random, 10% to 50%") },
            Arg::new("mode", ArgKind::Word(HTTP_MODES), "how responses are changed")
                .computed("random")
                .example(r#""status""#),
            Arg::new(
                "status",
                ArgKind::Integer { min: 200, max: 599 },
                "with mode status: the status code",
            )
            .default("503")
            .example("500"),
            Arg::new("by", ArgKind::Duration, "with mode delay: the delay")
                .default(r#""300ms""#)
                .example(r#""1s""#),
            Arg::new(
                "bytes",
                ArgKind::Integer { min: 0, max: 1 << 30 },
                "with mode truncate: the bytes of the body that are left",
            )
            .default("1")
            .example("10"),
        ],
        |args| {
            let drawn = percent(args.rng.between(1_000, 5_000));
            let share = args.exact_share("share", drawn)?;
            let any = |rng: &mut Rng| HTTP_MODES[rng.below(3) as usize];
            let fault = match args.word("mode", HTTP_MODES, any)? {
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

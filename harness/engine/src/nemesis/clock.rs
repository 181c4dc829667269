//! `clock`: changes the clocks of nodes. The host's clock is not changed.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use danso_record::fault_kind;
use danso_sandbox::clock::inside::ClockReadings;
use danso_sandbox::clock::{Layer, Skew};
use danso_sandbox::task::{self, lock};
use danso_vocab::clock_change::ClockChange;
use danso_vocab::{NodeId, Rng, Schedule, Value};
use futures_util::future::join_all;

use super::active::{Active, Effect, inject};
use super::args::{duration, time};
use super::choices::Choices;
use super::select::NODES;
use super::{Arg, ArgKind, Impairs, Nemesis};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// See the [module](self).
pub(super) static CLOCK: Nemesis = Nemesis {
    needs: |_| vec![Need::Clock],
    // Many correct systems rely on clocks.
    chosen_by_auto: false,
    // A program whose monotonic clock is wrong misses its own deadlines.
    impairs: |args| match args.flag("monotonic") {
        Ok(true) => Impairs::Nodes,
        _ => Impairs::Nothing,
    },
    ..Nemesis::new(
        fault_kind::CLOCK,
        "changes the clocks of nodes, not the host's",
        &[
            NODES,
            Arg::new("mode", ArgKind::Word(&MODES), "how the clock changes (slew: gradually)")
                .computed("random")
                .example(r#""bump""#),
            Arg::new("by", ArgKind::SignedDuration, "the offset")
                .computed("random, 11ms to 5min either way")
                .example(r#""-90s""#),
            Arg::new("rate", ArgKind::Factor, "with mode drift: the speed of the clock")
                .computed("random, 0.5 to 2")
                .example(r#""1.1""#),
            Arg::new(
                "period",
                ArgKind::Duration,
                "with mode strobe: the time from one jump to the next",
            )
            .computed("random, 1ms to 1s")
            .example(r#""100ms""#),
            Arg::new("over", ArgKind::Duration, "with mode slew: how long the change takes")
                .computed("twice the offset")
                .example(r#""15m""#),
            Arg::new(
                "monotonic",
                ArgKind::Boolean,
                "with mode drift or freeze: change the monotonic clocks too",
            )
            .default("false")
            .example("true"),
        ],
        |args| {
            let skew = read(args)?;
            inject(move |cluster, nodes| change(cluster, nodes, skew))
        },
    )
};

/// The ways to change a clock.
const MODES: [&str; 7] = ["bump", "jump-back", "strobe", "drift", "freeze", "slew", "reset"];
/// How many times a node's clocks are read: a process that has just started may not have its clock
/// yet.
const MAX_READ_ATTEMPTS: u32 = 40;
/// The pause before a process without the clock is read again.
const EXEC_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A change of rate takes effect up to 100 ms after its request, and coarse clocks lag behind it.
const CHANGE_MARGIN_NS: i64 = 120_000_000;

/// Whether a fault of this schedule has `monotonic = true`.
pub(crate) fn changes_monotonic_clocks(schedule: &Schedule) -> bool {
    let of_clocks = schedule.injections.iter().filter(|it| it.fault.kind == CLOCK.kind);
    of_clocks
        .filter_map(|it| it.fault.args.get("monotonic"))
        .any(|flag| *flag != Value::Bool(false))
}

/// Reads how the clocks are changed; `None` is a reset.
fn read(args: &mut Choices<'_>) -> Result<Option<Skew>, String> {
    let drawn = args.rng.pick(&DRAWN).copied().unwrap_or("bump");
    let mode = args.word("mode", &MODES, |_| drawn)?;
    let known: &[&str] = match mode {
        "bump" | "jump-back" => &["by"],
        "strobe" => &["by", "period"],
        "slew" => &["by", "over"],
        "drift" => &["rate", "monotonic"],
        "freeze" => &["monotonic"],
        _ => &[],
    };
    let given = args.args;
    let own = ["by", "rate", "period", "over", "monotonic"];
    // A mode that was drawn ignores the arguments that do not concern it.
    if let Some(idle) = own.iter().find(|a| given.get(a).is_some() && !known.contains(a))
        && given.get("mode").is_some()
    {
        return Err(format!("mode = {mode} has no `{idle}`"));
    }
    let by = given.get("by").map(signed).transpose()?;
    let by = by.unwrap_or_else(|| random_span(args.rng));
    let by = if mode == "jump-back" { -by.abs() } else { by };
    let ppm = match given.get("rate") {
        Some(rate) => rate_ppm(rate)?,
        None => args.rng.between(0, 1_500_000).cast_signed() - 500_000,
    };
    let random = Duration::from_millis(1 << args.rng.between(0, 10));
    let every = given.duration("period")?.unwrap_or(random);
    // Half as fast as time passes: whatever the window, part of the change is observable.
    let gently = Duration::from_nanos(by.unsigned_abs()) * 2;
    let over = given.duration("over")?.unwrap_or(gently);
    let monotonic = given.flag("monotonic")?;
    let all = [
        ("by", span(by).into()),
        ("rate", format!("{}", 1.0 + ppm as f64 / 1e6).into()),
        ("period", time(every)),
        ("over", time(over)),
        ("monotonic", monotonic.into()),
    ];
    for (name, value) in all.into_iter().filter(|(name, _)| known.contains(name)) {
        args.keep(name, value);
    }
    let skew = match mode {
        "bump" | "jump-back" => Skew::Bump(by),
        "strobe" => Skew::Strobe { by, every },
        "slew" => Skew::Slew { by, over },
        "drift" => Skew::Drift { ppm, monotonic },
        "freeze" => Skew::Freeze { monotonic },
        _ => return Ok(None),
    };
    skew.check()?;
    Ok(Some(skew))
}

/// Changes the clocks of nodes until the fault heals.
async fn change(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    skew: Option<Skew>,
) -> Result<Active, String> {
    let from = true_time();
    let mut layers: Vec<(NodeId, Layer)> = Vec::new();
    for node in &nodes {
        let applied = match skew {
            Some(skew) => cluster.clocks.apply(*node, skew).map(Some),
            None => cluster.clocks.reset(*node).map(|()| None),
        };
        match applied {
            Ok(layer) => layers.extend(layer.map(|l| (*node, l))),
            Err(reason) => {
                for (node, layer) in layers {
                    cluster.clocks.lift(node, layer)?;
                }
                record_change(&cluster, &nodes, skew, from);
                return Err(format!("{node}: {reason}"));
            }
        }
    }
    // A change of rate takes effect a moment after the request.
    tokio::time::sleep(Duration::from_millis(1)).await;
    let first = observe_all(&cluster, &nodes, skew).await;
    let seen = nodes
        .iter()
        .zip(&first)
        .map(|(n, observation)| (n.to_string(), observation.words().into()));
    let detail = Value::from_entries([("seen", Value::Map(seen.collect()))]);
    Ok(Active::new(nodes.clone(), detail, async move {
        let last = observe_all(&cluster, &nodes, skew).await;
        for (node, layer) in &layers {
            cluster.clocks.lift(*node, *layer)?;
        }
        record_change(&cluster, &nodes, skew, from);
        let healed = observe_all(&cluster, &nodes, None).await;
        let mut words = Vec::new();
        let mut observed = true;
        for (i, node) in nodes.iter().enumerate() {
            observed &= first[i].shows(skew) || last[i].shows(skew);
            // Any process may be the one that serves.
            let partial = [&last[i], &first[i]].into_iter().find(|seen| seen.is_partial());
            observed &= partial.is_none();
            let [last, healed] = [partial.unwrap_or(&last[i]), &healed[i]].map(Observation::words);
            words.push(format!("{node} was {last}; healed: {healed}"));
        }
        Ok(Effect { observed, words: words.join("; ") })
    }))
}

/// The unchanged wall clock of the run, in nanoseconds since 1970.
fn true_time() -> i64 {
    #[allow(clippy::disallowed_methods, reason = "it is compared with the timestamps of nodes")]
    let now = SystemTime::now();
    now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_nanos() as i64
}

/// Leaves the note of a change that has just ended for the schedule, which records it.
fn record_change(cluster: &Cluster, nodes: &[NodeId], skew: Option<Skew>, from: i64) {
    let change = bounds(skew, from - CHANGE_MARGIN_NS, true_time() + CHANGE_MARGIN_NS);
    lock(&cluster.clock_changes).push(change.note().nodes(nodes.to_vec()));
}

/// How far a skew can have moved a wall clock between two true times.
fn bounds(skew: Option<Skew>, from: i64, until: i64) -> ClockChange {
    let lasted = i128::from(until - from);
    let gained = match skew {
        Some(Skew::Bump(by) | Skew::Strobe { by, .. }) => {
            return ClockChange { from, until, least: by, most: by };
        }
        Some(Skew::Drift { ppm, .. }) => lasted * i128::from(ppm) / 1_000_000,
        Some(Skew::Freeze { .. }) => -lasted,
        Some(Skew::Slew { by, over }) => {
            let over = over.as_nanos().max(1) as i128;
            i128::from(by) * lasted.min(over) / over
        }
        None => 0,
    } as i64;
    ClockChange { from, until, least: gained.min(0), most: gained.max(0) }
}

/// The modes drawn by default: mostly errors that clocks have in practice.
const DRAWN: [&str; 8] =
    ["bump", "bump", "jump-back", "strobe", "drift", "drift", "slew", "freeze"];

/// A random time from 1.5^6 to 1.5^31 ms (11 ms to 5 min) in either direction, in nanoseconds.
fn random_span(rng: &mut Rng) -> i64 {
    let exponent = rng.between(6, 31) as u32;
    let ns = (3_u64.pow(exponent) >> exponent).cast_signed() * 1_000_000;
    if rng.chance(1, 2) { ns } else { -ns }
}

/// A time with a sign, in nanoseconds.
fn signed(value: &Value) -> Result<i64, String> {
    let wrong = || format!("by = {value} is not a time: write \"-90s\", \"1h\" or \"2d\"");
    let text = value.str().ok_or_else(wrong)?.trim();
    let (sign, text) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest.trim_start()),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let days = text.strip_suffix('d').and_then(|d| d.trim().parse::<u64>().ok());
    let time = match days {
        Some(days) => Duration::from_secs(days.saturating_mul(86_400)),
        None => duration("by", &text.into()).map_err(|_| wrong())?,
    };
    i64::try_from(time.as_nanos()).map(|ns| sign * ns).map_err(|_| wrong())
}

/// Formats a time so that [`signed`] can read it.
fn span(ns: i64) -> String {
    let sign = if ns < 0 { "-" } else { "" };
    match ns.unsigned_abs() {
        n if n.is_multiple_of(1_000_000_000) => format!("{sign}{}s", n / 1_000_000_000),
        n if n.is_multiple_of(1_000_000) => format!("{sign}{}ms", n / 1_000_000),
        n => format!("{sign}{n}ns"),
    }
}

/// By how many parts per million a rate exceeds 1.
fn rate_ppm(value: &Value) -> Result<i64, String> {
    let wrong = || format!("rate = {value} is not a rate: write \"1.1\" or \"0.9\"");
    let rate: f64 = match value {
        Value::Int(rate) => *rate as f64,
        Value::Str(text) => text.trim().parse().map_err(|_| wrong())?,
        _ => return Err(wrong()),
    };
    if !(0.0..=100.0).contains(&rate) {
        return Err(format!("rate = {value}: a rate is between 0 and 100"));
    }
    Ok(((rate - 1.0) * 1e6).round() as i64)
}

/// Looks at each node. A failed observation is not an error: the skew is active and must still be
/// healed.
async fn observe_all(
    cluster: &Arc<Cluster>,
    nodes: &[NodeId],
    skew: Option<Skew>,
) -> Vec<Observation> {
    let observations = join_all(nodes.iter().map(|n| observation(cluster, *n, skew))).await;
    let why = |reason| Observation {
        seen: ClockReadings { others: vec![reason], ..ClockReadings::default() },
        witness: None,
    };
    observations.into_iter().map(|observation| observation.unwrap_or_else(why)).collect()
}

/// What was observed of one node at one time.
#[derive(Clone, Debug, Default)]
struct Observation {
    seen: ClockReadings,
    /// How far ahead a process started at that time was, in ns, or why it could not be read.
    witness: Option<Result<i64, String>>,
}

/// Reads the clocks of all processes of `node`, and of a new one. A strobing clock is read at a
/// moment when it differs from the true time, if possible.
async fn observation(
    cluster: &Arc<Cluster>,
    node: NodeId,
    skew: Option<Skew>,
) -> Result<Observation, String> {
    let mut observation = Observation::default();
    for attempt in 0..MAX_READ_ATTEMPTS {
        let pids = cluster.processes.processes(node);
        let earlier = std::mem::replace(&mut observation.seen, cluster.clocks.read(node, &pids)?);
        // In a node that keeps starting programs, there is often one between exec and its clock.
        observation.seen.others.retain(|other| attempt == 0 || earlier.others.contains(other));
        let caught = match skew {
            Some(Skew::Strobe { .. }) => observation.seen.readings.iter().any(|r| r.wall_ns != 0),
            _ => true,
        };
        let ClockReadings { readings, others } = &observation.seen;
        if pids.is_empty() || (caught && others.is_empty() && !readings.is_empty()) {
            break;
        }
        // A process is between exec and its clock, or a strobing clock shows the true time now.
        let is_slow = attempt > 1 && observation.is_partial();
        let pause = if is_slow { EXEC_POLL_INTERVAL } else { Duration::from_micros(730) };
        tokio::time::sleep(pause).await;
    }
    if observation.seen.readings.is_empty() {
        return Ok(observation);
    }
    let asking = cluster.clone();
    let asked = task::spawn_blocking(move || asking.clocks.witness(node));
    observation.witness = Some(asked.await.map_err(|e| format!("asking for the time: {e}"))?);
    Ok(observation)
}

impl Observation {
    /// Whether only some processes have the node's clock.
    fn is_partial(&self) -> bool {
        !self.seen.readings.is_empty() && !self.seen.others.is_empty()
    }

    /// Whether a reading shows the requested change.
    fn shows(&self, skew: Option<Skew>) -> bool {
        let monotonic = skew.is_some_and(Skew::monotonic);
        let mut readings = self.seen.readings.iter();
        match skew {
            None => readings.any(|r| r.wall_ns == 0),
            Some(_) if monotonic => readings.any(|r| r.monotonic_ns != 0 && r.wall_ns != 0),
            Some(_) => readings.any(|r| r.wall_ns != 0),
        }
    }

    /// As in `+3600.000 s in 4 processes, +3600.001 s in a new one`.
    fn words(&self) -> String {
        let readings = &self.seen.readings;
        let Some(first) = readings.first() else {
            return match self.seen.others.first() {
                Some(reason) => reason.clone(),
                None => "did not run".to_owned(),
            };
        };
        let mut words = match readings.len() {
            1 => format!("{} in pid {}", seconds(first.wall_ns), first.pid),
            n => format!("{} in {n} processes", seconds(first.wall_ns)),
        };
        if first.monotonic_ns != 0 {
            words += &format!(" (monotonic {})", seconds(first.monotonic_ns));
        }
        match &self.witness {
            Some(Ok(ns)) => words += &format!(", {} in a new one", seconds(*ns)),
            Some(Err(reason)) => words += &format!(", no new process to ask: {reason}"),
            None => {}
        }
        for other in &self.seen.others {
            words += &format!("; {other}");
        }
        words
    }
}

/// With a sign and a precision of milliseconds, or a higher one for small values.
fn seconds(ns: i64) -> String {
    let digits = if ns.unsigned_abs() < 10_000_000 { 6 } else { 3 };
    format!("{:+.digits$} s", ns as f64 / 1e9)
}

#[cfg(test)]
mod tests;

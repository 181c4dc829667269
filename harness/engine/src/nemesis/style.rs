//! [`Style`]: how faults are combined into a schedule: how many at once, which never together, in
//! which phases, at what cost to the quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{Rng, Value};

use super::arg::{Arg, ArgKind};
use super::args::{Args, duration};
use super::error::DrawError;

/// How faults are combined into a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Style {
    /// How many faults may be active at once; `None`: two if danso chooses the times, any number if
    /// the user does.
    pub at_once: Option<u64>,
    /// Sets of kinds of which no two may be active at once.
    pub exclusive: Vec<BTreeSet<String>>,
    /// At all times a majority of the nodes runs and is connected.
    pub keep_quorum: bool,
    /// Time without faults, time with faults, time to recover, repeatedly.
    pub phases: Option<Phases>,
    /// How often each kind is chosen; a kind not named has weight 1, one of weight 0 is not
    /// chosen. Empty: all kinds in turn.
    pub weights: BTreeMap<String, u64>,
    /// How long faults last, at least and at most; `None` adapts to the target and the load.
    pub lasts: Option<(Duration, Duration)>,
    /// The time from the end of one fault to the beginning of the next, at least and at most.
    pub gap: Option<(Duration, Duration)>,
    /// How long the system takes to replace a lost node, or to serve again after a restart. It
    /// replaces the failure timeout that the target reports.
    pub failover: Option<Duration>,
    /// The same as a hunt has measured or assumes it. No outage has to outlast that.
    pub measured_failover: Option<Duration>,
    /// The kinds that the user has named. Each gets a fault if there is any place for one.
    pub required: Vec<&'static str>,
    /// The only nodes or roles that faults select, as written.
    pub(super) nodes: Option<Value>,
    /// The nodes or roles that faults never select, as written.
    pub(super) spare: Option<Value>,
    /// No two faults that remove nodes from the quorum affect the same node at once: a node that is
    /// down cannot be paused. Always set if danso chooses the times.
    pub(super) apart: bool,
    /// Every seed leaves out a random half of the kinds and draws the other settings itself.
    pub swarm: bool,
}

/// Repeated phases. Faults begin and end within `storm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Phases {
    /// Without faults.
    pub calm: Duration,
    /// With faults.
    pub storm: Duration,
    /// Without faults again, everything healed.
    pub recover: Duration,
}

/// The settings of `[schedule]`.
pub const SETTINGS: &[Arg] = &[
    Arg::new(
        "at-once",
        ArgKind::Integer { min: 1, max: 1_000 },
        "how many faults may be active at once",
    )
    .computed("2 if danso chooses the times, else any number")
    .example("1"),
    Arg::new(
        "exclusive",
        ArgKind::KindSets,
        "kinds that are never active together (true: no two kinds)",
    )
    .default("false")
    .example(r#"[["kill", "pause"]]"#),
    Arg::new("keep-quorum", ArgKind::Boolean, "keep a majority running and connected at all times")
        .default("false")
        .example("true"),
    Arg::new(
        "calm",
        ArgKind::Duration,
        "with storm: the time without faults at the beginning of each phase",
    )
    .default(r#""0s""#)
    .example(r#""2s""#),
    Arg::new("storm", ArgKind::Duration, "the time with faults in each phase").example(r#""10s""#),
    Arg::new(
        "recover",
        ArgKind::Duration,
        "with storm: the time without faults at the end of each phase",
    )
    .default(r#""0s""#)
    .example(r#""3s""#),
    Arg::new("weights", ArgKind::Weights, "how often each kind is chosen")
        .computed("all kinds in turn")
        .example("{ kill = 3, pause = 0 }"),
    Arg::new("lasts", ArgKind::DurationRange, "how long faults last")
        .computed("depends on target and load")
        .example(r#"["1s", "3s"]"#),
    Arg::new(
        "gap",
        ArgKind::DurationRange,
        "the time from the end of one fault to the start of the next",
    )
    .computed("depends on target and load")
    .example(r#"["1s", "2s"]"#),
    Arg::new(
        "failover",
        ArgKind::Duration,
        "how long the system takes to replace a lost node; a drawn outage lasts longer",
    )
    .computed("as the target reports, or 500ms")
    .example(r#""5s""#),
    Arg::new("nodes", ArgKind::Names, "the only nodes or roles that faults select")
        .computed("all nodes")
        .example(r#"["hotel", "car"]"#),
    Arg::new("spare", ArgKind::Names, "the nodes or roles that faults never select")
        .example(r#""db""#),
    Arg::new(
        "swarm",
        ArgKind::Boolean,
        "each seed leaves out half of the kinds and draws the other settings",
    )
    .default("false")
    .example("true"),
];

impl Style {
    /// Reads these settings.
    ///
    /// # Errors
    /// One line: an unknown setting, or an invalid value.
    pub fn parse(settings: &BTreeMap<String, Value>, kinds: &[&str]) -> Result<Style, DrawError> {
        Style::from_settings(settings, kinds).map_err(DrawError::Schedule)
    }

    fn from_settings(settings: &BTreeMap<String, Value>, kinds: &[&str]) -> Result<Style, String> {
        if let Some(name) = settings.keys().find(|k| SETTINGS.iter().all(|known| known.name != *k))
        {
            let known: Vec<_> = SETTINGS.iter().map(|setting| setting.name).collect();
            return Err(format!(
                "schedule has no setting `{name}`; there are: {}",
                known.join(", ")
            ));
        }
        let args = Args(settings);
        let style = Style {
            at_once: args.number("at-once", 1, 1_000)?,
            exclusive: exclusive(args, kinds)?,
            keep_quorum: args.flag("keep-quorum")?,
            phases: phases(args)?,
            weights: weights(args, kinds)?,
            lasts: range(args, "lasts")?,
            gap: range(args, "gap")?,
            failover: args.duration("failover")?,
            nodes: args.get("nodes").cloned(),
            spare: args.get("spare").cloned(),
            measured_failover: None,
            required: Vec::new(),
            apart: false,
            swarm: args.flag("swarm")?,
        };
        if style.lasts.is_some_and(|(low, _)| low.is_zero()) {
            return Err("lasts must be longer than 0".to_owned());
        }
        Ok(style)
    }

    /// The time that one generated outage must outlast.
    pub fn failover_to_outlast(&self) -> Option<Duration> {
        if self.lasts.is_some() { None } else { self.failover }
    }

    /// Draws what a swarm leaves to chance: which of the kinds take part, how many at once, how
    /// long and how often. Without `swarm` nothing is changed.
    pub(super) fn swarm<T: Copy>(&self, kinds: &[T], rng: &mut Rng) -> (Style, Vec<T>) {
        if !self.swarm || kinds.is_empty() {
            return (self.clone(), kinds.to_vec());
        }
        let mut left: Vec<T> = kinds.iter().copied().filter(|_| rng.chance(1, 2)).collect();
        if left.is_empty() {
            left.push(kinds[rng.below(kinds.len() as u64) as usize]);
        }
        let ms = |rng: &mut Rng, low, high| Duration::from_millis(rng.between(low, high));
        let (shortest, rest) = (ms(rng, 50, 1_000), ms(rng, 100, 2_500));
        let (least, more) = (ms(rng, 50, 1_000), ms(rng, 100, 2_000));
        let style = Style {
            at_once: self.at_once.or_else(|| Some(rng.between(1, 3))),
            lasts: self.lasts.or(Some((shortest, shortest + rest))),
            gap: self.gap.or(Some((least, least + more))),
            ..self.clone()
        };
        (style, left)
    }
}

fn exclusive(args: Args<'_>, kinds: &[&str]) -> Result<Vec<BTreeSet<String>>, String> {
    match args.get("exclusive") {
        None | Some(Value::Bool(false)) => Ok(Vec::new()),
        Some(Value::Bool(true)) => Ok(vec![kinds.iter().map(|k| (*k).to_owned()).collect()]),
        Some(Value::List(sets)) => sets.iter().map(|set| words(set, kinds)).collect(),
        Some(other) => Err(format!("exclusive = {other}: write [[\"kill\", \"pause\"]] or true")),
    }
}

fn words(set: &Value, kinds: &[&str]) -> Result<BTreeSet<String>, String> {
    let list = set.list().ok_or_else(|| format!("exclusive: {set} is not a list of kinds"))?;
    list.iter().map(|kind| known(kind.str().unwrap_or("?"), kinds)).collect()
}

fn known(kind: &str, kinds: &[&str]) -> Result<String, String> {
    if kinds.contains(&kind) {
        Ok(kind.to_owned())
    } else {
        Err(format!("there is no fault `{kind}`; there are: {}", kinds.join(", ")))
    }
}

fn phases(args: Args<'_>) -> Result<Option<Phases>, String> {
    let [calm, storm, recover] =
        [args.duration("calm")?, args.duration("storm")?, args.duration("recover")?];
    match storm {
        Some(storm) if storm.is_zero() => Err("storm = 0: there is no time for faults".to_owned()),
        Some(storm) => {
            let [calm, recover] = [calm, recover].map(Option::unwrap_or_default);
            Ok(Some(Phases { calm, storm, recover }))
        }
        None if calm.is_some() || recover.is_some() => {
            Err("calm and recover need storm, the time with faults".to_owned())
        }
        None => Ok(None),
    }
}

fn weights(args: Args<'_>, kinds: &[&str]) -> Result<BTreeMap<String, u64>, String> {
    let Some(value) = args.get("weights") else { return Ok(BTreeMap::new()) };
    let map = value.map().ok_or_else(|| format!("weights = {value}: write {{ kill = 3 }}"))?;
    let weight = |(kind, weight): (&String, &Value)| {
        let number = weight.int().and_then(|w| u64::try_from(w).ok()).filter(|w| *w <= 1_000);
        let number = number.ok_or_else(|| format!("weights.{kind} = {weight}: from 0 to 1000"))?;
        Ok((known(kind, kinds)?, number))
    };
    map.iter().map(weight).collect()
}

fn range(args: Args<'_>, name: &str) -> Result<Option<(Duration, Duration)>, String> {
    let Some(value) = args.get(name) else { return Ok(None) };
    let (low, high) = match value.pair() {
        Some((low, high)) => (duration(name, low)?, duration(name, high)?),
        None => (duration(name, value)?, duration(name, value)?),
    };
    if low > high {
        return Err(format!("{name} = {value}: the first must not be longer than the second"));
    }
    Ok(Some((low, high)))
}

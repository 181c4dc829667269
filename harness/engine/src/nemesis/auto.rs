//! [`auto`]: draws a whole schedule.
//!
//! Two series of faults run side by side. One consists of [`Sequence`]s, which target the leader
//! and the quorum. The other one has all kinds in turn. Once there is no fault for a while, so
//! that whatever was interrupted ends. The load ends while a node is isolated, so that nothing
//! overwrites what is lost before it is read back.
//!
//! A node stays away for longer than the others need to replace it, which the target reports as its
//! failure timeout. Restarts are short: they test what a node remembers, and few of them fit between
//! two others otherwise.
//!
//! A platform needs seconds to inject and heal a fault, so there the two series take turns, and the
//! next fault waits that long.
//!
//! With `weights` there are no sequences: each series picks from all kinds in these proportions. A
//! seed must give the same schedule in later versions, unless the changelog says otherwise.
//!
//! `declared.rs` draws the administrative actions and the upgrades of a test, and `alone.rs` the
//! outages of single roles.

mod alone;
mod declared;
pub(super) mod required;
mod sequence;
mod times;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::fault_kind;
use danso_vocab::{Fault, FaultId, Injection, NodeId, Nodes, Rng, Schedule, Start, Time, Value};

use self::alone::RoleOutage;
use self::sequence::Sequence;
use self::times::{Range, Times, between};
use super::action::ACTION;
use super::arrange::{Conflict, MIN_DRAWN_GAP, WITHOUT_LEADER, find_conflict, impairs, in_storm};
use super::select::{SPARE, list};
use super::spare::spared_by;
use super::style::Style;
use super::upgrade::UPGRADE;
use super::{DrawContext, DrawError, Impairs, Nemesis, quorum, set_after_ready};
use crate::target::need::Need;

/// A shorter load has no time for faults.
const MIN_LOAD: Duration = Duration::from_millis(500);
/// A load of this duration has time to spend without faults.
const LONG_LOAD: Duration = Duration::from_secs(5);
/// How many times a fault that would cost the quorum is drawn again.
const MAX_REDRAWS: u32 = 8;
/// A series ends when this many faults in a row have found no place.
const MAX_MISSES: u32 = 10;
/// The kinds that sequences consist of.
const SEQUENCE_KINDS: [&str; 4] =
    [fault_kind::PARTITION, fault_kind::KILL, fault_kind::PAUSE, fault_kind::POWER_FAILURE];

/// Draws a schedule of these kinds. Without settings in `style`, up to two faults are in force at a
/// time. It is empty if the load is too short for any.
///
/// # Errors
/// If a kind cannot be drawn for this cluster.
pub fn auto(
    kinds: &[&'static Nemesis],
    style: &Style,
    context: &DrawContext<'_>,
    rng: &mut Rng,
) -> Result<Schedule, DrawError> {
    let spared = spared_by(style, context)?;
    let wanted = alone::wanted(style, &spared, context);
    let (mut first, mut alone) = (Vec::new(), &[][..]);
    loop {
        let drawn = draw_schedule(kinds, &first, alone, style, &spared, context, rng);
        let schedule = drawn.map_err(DrawError::Schedule)?;
        if alone.is_empty() && !wanted.iter().all(|outage| outage.is_in(&schedule, context)) {
            alone = &wanted;
            continue;
        }
        let mut lacking = style.required.clone();
        lacking.retain(|kind| {
            !first.contains(kind) && schedule.injections.iter().all(|it| it.fault.kind != *kind)
        });
        if lacking.is_empty() {
            return Ok(schedule);
        }
        first.extend(lacking);
    }
}

/// A fault of each of the `first` kinds is placed before the others, and then the outages that are to be `alone`.
fn draw_schedule(
    kinds: &[&'static Nemesis],
    first: &[&str],
    alone: &[RoleOutage<'_>],
    style: &Style,
    spared: &[NodeId],
    context: &DrawContext<'_>,
    rng: &mut Rng,
) -> Result<Schedule, String> {
    if context.load < MIN_LOAD {
        return Ok(Schedule::new(Vec::new()));
    }
    let failover = style.failover_to_outlast();
    let (style, mut kinds) = style.swarm(kinds, rng);
    kinds.retain(|k| style.weights.get(k.kind()) != Some(&0));
    let [actions, upgrades] = [&ACTION, &UPGRADE].map(|own| {
        let count = kinds.len();
        kinds.retain(|kind| kind.kind() != own.kind());
        kinds.len() < count
    });
    let most = style.at_once.unwrap_or(kinds.len().clamp(1, 2) as u64);
    let is_serial = context.capabilities.platform.is_some() && style.at_once.is_none();
    let style = Style { apart: true, at_once: Some(if is_serial { 1 } else { most }), ..style };
    let times = Times::new(&style, context);
    let principal = kinds.iter().any(|kind| SEQUENCE_KINDS.contains(&kind.kind()));
    let sequences = principal && style.weights.is_empty();
    let quiet = (sequences && style.phases.is_none() && context.load >= LONG_LOAD).then(|| {
        let mut rng = rng.split("quiet");
        let from = between(&mut rng, (context.load * 2 / 5, context.load * 3 / 5));
        (from, from + between(&mut rng, times.quiet))
    });
    let nodes = context.nodes.iter().copied().filter(|node| !spared.contains(node)).collect();
    let mut drawing = Planner {
        kinds: &kinds,
        style: &style,
        times,
        reserved: Vec::new(),
        nodes,
        spared,
        context,
    };
    let mut placed = Vec::new();
    if let Some(failover) = failover {
        drawing.outlast(failover, !first.is_empty(), &mut rng.split("failover"), &mut placed)?;
    }
    for kind in kinds.iter().filter(|kind| first.contains(&kind.kind())) {
        drawing.include(kind, &mut rng.split(kind.kind()), &mut placed)?;
    }
    drawing.place_alone(alone, &mut rng.split("alone"), &mut placed)?;
    drawing.reserved.extend(quiet);
    if upgrades {
        drawing.upgrades(&mut rng.split("upgrades"), &mut placed)?;
    }
    // Where each scenario begins in `placed`, and where the last one ends.
    let mut bounds: Vec<usize> = (0..=placed.len()).collect();
    if sequences && most > 1 && style.phases.is_none() {
        let last = drawing.ending(&mut rng.split("ending"))?;
        let begin = length(&last).and_then(|length| context.load.checked_sub(length));
        // In a short load it would leave no time for anything else.
        if let Some(begin) = begin.filter(|begin| *begin > context.load / 2) {
            drawing.place(last, begin, &mut placed);
            bounds.push(placed.len());
        }
    }
    let series = |lane: u64| {
        let mut rng = rng.split(&format!("lane-{lane}"));
        let turns = match sequences && lane + 1 < most {
            true => Turns::Sequences(Rotation::new(drawing.sequences())),
            false => Turns::Kinds(Rotation::new(drawing.by_weight())),
        };
        Series { at: between(&mut rng, drawing.times.first), turns, misses: 0, rng }
    };
    let mut series: Vec<_> = (0..most).map(series).collect();
    while let Some(next) = series.iter_mut().filter(|s| s.misses < MAX_MISSES).min_by_key(|s| s.at)
    {
        let rng = &mut next.rng;
        let steps = match &mut next.turns {
            Turns::Sequences(order) => order.next(rng).map(|s| drawing.sequence(s, rng)),
            Turns::Kinds(order) => order.next(rng).map(|kind| drawing.any(kind, rng)),
        };
        let steps = steps.transpose()?.unwrap_or_default();
        match drawing.place(steps, next.at, &mut placed) {
            Some(end) => {
                next.at = end + between(&mut next.rng, drawing.times.gap);
                next.misses = 0;
                bounds.push(placed.len());
            }
            None => next.misses += 1,
        }
    }
    await_nodes(&mut placed, &bounds, drawing.times.gap.0);
    if actions {
        drawing.actions(&rng.split("actions"), &mut placed)?;
    }
    Ok(Schedule::new(placed))
}

/// Lets each scenario that keeps nodes from serving wait until they have been ready for `time`. One
/// that begins between two faults of another scenario does not wait, since that would separate them.
fn await_nodes(placed: &mut [Injection], bounds: &[usize], time: Duration) {
    let mut scenarios: Vec<_> = bounds
        .windows(2)
        .filter_map(|pair| {
            let steps = &placed[pair[0]..pair[1]];
            let (start, first) = steps.iter().map(begin).zip(pair[0]..).min()?;
            let is_mild = steps.iter().all(|step| impairs(step) == Impairs::Nothing);
            Some((start, first, steps.iter().map(begin).max()?, is_mild))
        })
        .collect();
    scenarios.sort();
    let mut last_start = None;
    for (start, first, last, is_mild) in scenarios {
        if !is_mild && last_start.is_none_or(|last| last < start) {
            set_after_ready(&mut placed[first].fault, Some(time));
        }
        last_start = last_start.max(Some(last));
    }
}

/// Draws one fault or sequence after another.
struct Series {
    /// When the next one may begin.
    at: Duration,
    turns: Turns,
    /// How many in a row have found no place.
    misses: u32,
    rng: Rng,
}

/// What a series consists of.
enum Turns {
    Kinds(Rotation<&'static Nemesis>),
    Sequences(Rotation<Sequence>),
}

/// The conditions for which faults are drawn. The start of a drawn fault is relative to the first
/// one of its sequence.
struct Planner<'a> {
    kinds: &'a [&'static Nemesis],
    style: &'a Style,
    times: Times,
    /// No further fault is in force in these periods.
    reserved: Vec<Range>,
    /// The nodes that faults may select, and the others.
    nodes: Vec<NodeId>,
    spared: &'a [NodeId],
    context: &'a DrawContext<'a>,
}

impl Planner<'_> {
    /// Each kind as often as it is drawn in a round. Those that are not chosen automatically are
    /// there because the user wants them: they are drawn as often as all others together.
    fn by_weight(&self) -> Vec<&'static Nemesis> {
        let usual = self.kinds.iter().filter(|kind| kind.chosen_by_auto()).count();
        let more = self.kinds.len() - usual;
        let weight = |kind: &Nemesis| match self.style.weights.get(kind.kind()) {
            Some(weight) => *weight as usize,
            None if kind.chosen_by_auto() || !self.style.weights.is_empty() => 1,
            None => (usual / more.max(1)).max(1),
        };
        let often = |kind: &&'static Nemesis| std::iter::repeat_n(*kind, weight(kind));
        self.kinds.iter().flat_map(often).collect()
    }

    /// A fault of this kind. One that only slows nodes down or confuses them often affects the
    /// leader; one of links affects all of them, since some may be idle, and the leader may be
    /// away.
    fn any(&self, nemesis: &'static Nemesis, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let mut draw = || self.draw(nemesis, &BTreeMap::new(), rng);
        let mut fault = draw()?;
        for _ in 0..MAX_REDRAWS {
            let impairs = nemesis.impairs(&fault);
            if !self.style.keep_quorum
                || quorum::left(self.context.nodes, [(&fault, impairs)].into_iter())
            {
                break;
            }
            fault = draw()?;
        }
        if nemesis.impairs(&fault) != Impairs::Nothing {
            return Ok(vec![step(Duration::ZERO, between(rng, self.times.long), fault)]);
        }
        if nemesis.nodes == Some("one") {
            let nodes = match (affects_links(nemesis), rng.chance(1, 2)) {
                (true, _) => "all",
                (false, true) => "primaries",
                (false, false) => "one",
            };
            fault = self.fault(nemesis, nodes.into(), rng)?;
        }
        Ok(vec![step(Duration::ZERO, between(rng, self.times.mild), fault)])
    }

    /// A fault that affects these nodes; if they lead, another one in case no node leads.
    fn fault(&self, nemesis: &Nemesis, nodes: Value, rng: &mut Rng) -> Result<Fault, String> {
        self.fault_with(nemesis, &BTreeMap::from([("nodes".to_owned(), nodes)]), rng)
    }

    /// Draws a fault with these arguments.
    fn fault_with(
        &self,
        nemesis: &Nemesis,
        args: &BTreeMap<String, Value>,
        rng: &mut Rng,
    ) -> Result<Fault, String> {
        let mut fault = self.draw(nemesis, args, rng)?;
        if !matches!(fault.nodes, Nodes::These(_))
            && let Value::Map(args) = &mut fault.args
            && let Some(node) = rng.pick(&self.nodes)
        {
            args.insert(WITHOUT_LEADER.to_owned(), node.to_string().into());
        }
        Ok(fault)
    }

    /// Draws a fault that selects no spared node.
    fn draw(
        &self,
        nemesis: &Nemesis,
        args: &BTreeMap<String, Value>,
        rng: &mut Rng,
    ) -> Result<Fault, String> {
        let mut args = args.clone();
        args.insert(SPARE.to_owned(), list(self.spared));
        if nemesis.kind == fault_kind::RESET && self.context.capabilities.aims_at_clients {
            args.insert("with".to_owned(), "all".into());
        }
        nemesis.draw(&args, self.context, rng)
    }

    /// Puts faults that belong together at the first time from `from` on at which no other fault
    /// prevents one of them. Returns when the last one ends; `None` if there is no such time.
    fn place(
        &self,
        steps: Vec<Injection>,
        from: Duration,
        placed: &mut Vec<Injection>,
    ) -> Option<Duration> {
        let length = length(&steps)?;
        let occupied = self.with_overhead(placed);
        let mut at = from;
        loop {
            at = in_storm(at, length, self.style, self.context.load)?;
            if let Some((_, until)) =
                self.reserved.iter().find(|(from, until)| at < *until && *from < at + length)
            {
                at = *until;
                continue;
            }
            let mut next = at;
            for step in &steps {
                let offset = begin(step);
                let start = Start::At(Time::from(at + offset));
                let moved =
                    Injection { start, lasts: step.lasts + self.overhead(step), ..step.clone() };
                let beside = |other: &Injection| {
                    other != step
                        && begin(other) < offset + step.lasts
                        && offset < begin(other) + other.lasts
                };
                let reserved = u64::from(steps.iter().any(beside));
                match find_conflict(&moved, &occupied, reserved, self.style, self.context.nodes) {
                    Conflict::Free => {}
                    Conflict::Until(end) => {
                        next = next.max((end + MIN_DRAWN_GAP).saturating_sub(offset))
                    }
                    Conflict::Never => return None,
                }
            }
            if next == at {
                placed.extend(steps.into_iter().map(|step| {
                    let start = Start::At(Time::from(at + begin(&step)));
                    Injection { start, ..step }
                }));
                return Some(at + length);
            }
            at = next;
        }
    }

    /// How long after its planned end a fault on a platform still prevents the next one.
    fn overhead(&self, step: &Injection) -> Duration {
        let platform = self.context.capabilities.platform.as_ref();
        platform.map_or(Duration::ZERO, |it| it.overhead(&step.fault.kind) + self.times.gap.0)
    }

    /// These faults, each longer by its overhead.
    fn with_overhead<'a>(&self, steps: &'a [Injection]) -> Cow<'a, [Injection]> {
        if self.context.capabilities.platform.is_none() {
            return Cow::Borrowed(steps);
        }
        let longer =
            |it: &Injection| Injection { lasts: it.lasts + self.overhead(it), ..it.clone() };
        steps.iter().map(longer).collect()
    }
}

/// Whether faults of this kind affect links.
fn affects_links(nemesis: &Nemesis) -> bool {
    nemesis.needs(&BTreeMap::new()).iter().any(|need| matches!(need, Need::Link(_)))
}

/// A fault of a sequence.
fn step(at: Duration, lasts: Duration, fault: Fault) -> Injection {
    Injection { id: FaultId(0), fault, start: Start::At(Time::from(at)), lasts }
}

fn begin(step: &Injection) -> Duration {
    step.start.earliest().since_start()
}

/// How long a sequence lasts; `None` if it is empty.
fn length(steps: &[Injection]) -> Option<Duration> {
    steps.iter().map(|step| begin(step) + step.lasts).max()
}

/// Takes all items in turn, in a new random order each time.
struct Rotation<T> {
    order: Vec<T>,
    next: usize,
}

impl<T: Copy> Rotation<T> {
    fn new(order: Vec<T>) -> Rotation<T> {
        Rotation { order, next: 0 }
    }

    fn next(&mut self, rng: &mut Rng) -> Option<T> {
        if self.next == 0 {
            rng.shuffle(&mut self.order);
        }
        let item = self.order.get(self.next).copied();
        self.next = (self.next + 1) % self.order.len().max(1);
        item
    }
}

//! [`Sequence`]s: faults that belong together, because the second one tests what the first one has
//! left behind.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::fault_kind::{
    CRASH_LOOP, DELAY, KILL, MEMBERSHIP, PARTITION, PAUSE, POWER_FAILURE,
};
use danso_vocab::{Fault, Injection, NodeId, Rng, Value};

use super::super::args::Args;
use super::super::style::Style;
use super::super::{Impairs, Nemesis};
use super::times::{Range, between};
use super::{Planner, affects_links, begin, list, step};

/// Restarts in a row while links are slow.
const RESTARTS: u32 = 4;
/// Leaders that are lost in a row.
const LEADERS: u32 = 3;

/// Faults that belong together. Within a sequence, at most two are in force at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sequence {
    /// The leader is isolated, and clients stay connected to it.
    IsolateLeader,
    /// The leader is isolated while a fault that the user has added affects it, such as a wrong
    /// clock.
    IsolateImpairedLeader,
    /// The leader is gone for a while, and so is its successor, soon after its election. The first
    /// one may be back by then, and lead again.
    LoseLeaders,
    /// A majority is gone for a while.
    LoseMajority,
    /// All nodes restart at once: only their disks remember anything.
    RestartAll,
    /// The cluster is divided in any way.
    Divide,
    /// Some nodes are isolated, then others instead. Both majorities have few nodes in common, and
    /// these have restarted: only their disks remember what the first majority has decided.
    ChangeMajority,
    /// One node is gone. Before it is back, all others restart.
    RestartOthers,
    /// Nodes restart one after the other while links are slow, so that many operations are in
    /// progress.
    RestartDuringOperations,
    /// Both halves of the cluster can only reach the same node, which restarts repeatedly: only its
    /// disk remembers what it has promised to one half when the other one asks.
    RestartBridge,
    /// Nodes leave the cluster and join it again; the leader may be isolated meanwhile.
    ChangeMembers,
}

/// The order in which they are drawn is random; the most productive ones are drawn more often.
const SEQUENCES: &[Sequence] = &[
    Sequence::IsolateLeader,
    Sequence::IsolateLeader,
    Sequence::IsolateLeader,
    Sequence::IsolateImpairedLeader,
    Sequence::IsolateImpairedLeader,
    Sequence::LoseLeaders,
    Sequence::LoseMajority,
    Sequence::RestartAll,
    Sequence::Divide,
    Sequence::ChangeMajority,
    Sequence::RestartOthers,
    Sequence::RestartDuringOperations,
    Sequence::RestartBridge,
    Sequence::ChangeMembers,
    Sequence::ChangeMembers,
];

/// How many more times the leader is isolated while a fault that the user has added affects it.
const IMPAIRED_LEADER_REPEATS: usize = 4;

impl Planner<'_> {
    /// The sequences of a round.
    pub(super) fn sequences(&self) -> Vec<Sequence> {
        // Such a fault was added because a promise of the system concerns it.
        let more = if self.impairing().next().is_some() { IMPAIRED_LEADER_REPEATS } else { 0 };
        let more = std::iter::repeat_n(Sequence::IsolateImpairedLeader, more);
        SEQUENCES.iter().copied().chain(more).collect()
    }

    /// The faults that the user has added and that leave a node able to answer.
    fn impairing(&self) -> impl Iterator<Item = &'static Nemesis> {
        self.kinds.iter().copied().filter(|kind| {
            let mild = (kind.impairs)(Args(&BTreeMap::new())) == Impairs::Nothing;
            !kind.chosen_by_auto() && kind.nodes == Some("one") && mild && !affects_links(kind)
        })
    }

    /// The faults of a sequence; none if their kinds are not among those to draw.
    pub(super) fn sequence(
        &self,
        sequence: Sequence,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let (long, short) = (self.times.long, self.times.short);
        match sequence {
            Sequence::IsolateLeader => self.one(&[PARTITION], "primaries", long, rng),
            Sequence::IsolateImpairedLeader => self.isolate_impaired_leader(rng),
            Sequence::LoseLeaders => self.lose_leaders(rng),
            Sequence::LoseMajority => self.one(&[KILL, PAUSE], "majority", long, rng),
            Sequence::RestartAll => self.one(&[KILL, POWER_FAILURE], "all", short, rng),
            Sequence::Divide => match self.kind(&[PARTITION], rng) {
                Some(partition) => self.any(partition, rng),
                None => Ok(Vec::new()),
            },
            Sequence::ChangeMajority => self.change_majority(rng),
            Sequence::RestartOthers => self.restart_others(&[KILL, PARTITION], rng),
            Sequence::RestartDuringOperations => self.restart_during_operations(rng),
            Sequence::RestartBridge => self.restart_bridge(rng),
            Sequence::ChangeMembers => self.change_members(rng),
        }
    }

    /// What the load ends with.
    pub(super) fn ending(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let steps = match rng.below(4) {
            0 | 1 => self.restart_others(&[PARTITION], rng)?,
            2 => self.one(&[PARTITION], "primaries", self.times.long, rng)?,
            _ => self.one(&[PARTITION], "one", self.times.long, rng)?,
        };
        match steps.is_empty() {
            true => self.sequence(Sequence::RestartAll, rng),
            false => Ok(steps),
        }
    }

    /// Half of the time, links are slow when these faults begin: then many operations are in
    /// progress, and some of their messages are lost.
    fn amid_operations(
        &self,
        mut steps: Vec<Injection>,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let delay = self.kind(&[DELAY], rng).filter(|_| self.combines() && rng.chance(1, 2));
        let (Some(delay), false) = (delay, steps.is_empty()) else { return Ok(steps) };
        let before = Duration::from_millis(rng.between(200, 400));
        for each in &mut steps {
            *each = step(before + begin(each), each.lasts, each.fault.clone());
        }
        let slow = self.slow_links(delay, rng)?;
        steps.push(step(Duration::ZERO, before + Duration::from_millis(100), slow));
        Ok(steps)
    }

    fn slow_links(&self, delay: &Nemesis, rng: &mut Rng) -> Result<Fault, String> {
        let by = format!("{}ms", rng.between(20, 60)).into();
        let args = BTreeMap::from([("nodes".to_owned(), "all".into()), ("by".to_owned(), by)]);
        self.draw(delay, &args, rng)
    }

    fn isolate_impaired_leader(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let added: Vec<_> = self.impairing().collect();
        let (added, partition) = (rng.pick(&added).copied(), self.kind(&[PARTITION], rng));
        let (Some((added, partition)), true) = (added.zip(partition), self.combines()) else {
            return Ok(Vec::new());
        };
        let isolated = between(rng, self.times.long);
        // What the leader has derived from its clock before it was isolated may be wrong, and what
        // it derives from then on.
        let (wrong, cut) = match rng.chance(1, 4) {
            true => (Duration::ZERO, isolated / 4),
            false => (Duration::from_millis(rng.between(0, 50)).min(isolated / 4), Duration::ZERO),
        };
        Ok(vec![
            step(wrong, cut + isolated - wrong, self.fault(added, "primaries".into(), rng)?),
            step(cut, isolated, self.fault(partition, "primaries".into(), rng)?),
        ])
    }

    fn lose_leaders(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let kinds = [KILL, PAUSE, POWER_FAILURE];
        let count = if self.combines() { rng.between(1, LEADERS.into()) } else { 1 };
        let (mut steps, mut at, mut free) = (Vec::new(), Duration::ZERO, Duration::ZERO);
        for i in 0..count {
            let leader = if i == 0 && rng.chance(1, 4) { "last-leader" } else { "primaries" };
            let Some(nemesis) = self.kind(&kinds, rng) else { break };
            let lasts = between(rng, self.times.long);
            let fault = self.fault(nemesis, leader.into(), rng)?;
            steps.push(step(at, lasts, fault));
            let next = at + lasts * (rng.between(60, 120) as u32) / 100;
            // At most two are gone at a time.
            (at, free) = (next.max(free), at + lasts);
        }
        Ok(steps)
    }

    fn change_majority(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let (partition, kill) = (self.kind(&[PARTITION], rng), self.kind(&[KILL], rng));
        let (Some((partition, kill)), true) = (partition.zip(kill), self.combines()) else {
            return Ok(Vec::new());
        };
        let order = self.shuffled(rng);
        let (first, others) = order.split_at((order.len() - 1) / 2);
        let (second, common) = others.split_at(first.len());
        let [one, other] = [(); 2].map(|()| between(rng, self.times.long));
        let restart = between(rng, self.times.short).min(one / 3);
        Ok(vec![
            step(Duration::ZERO, one, self.fault(partition, list(first), rng)?),
            step(one / 2, restart, self.fault(kill, list(common), rng)?),
            step(one, other, self.fault(partition, list(second), rng)?),
        ])
    }

    /// The first node is lost to a fault of one of these kinds.
    fn restart_others(&self, by: &[&str], rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let (lose, kill) = (self.kind(by, rng), self.kind(&[KILL], rng));
        let (Some((lose, kill)), true) = (lose.zip(kill), self.combines()) else {
            return Ok(Vec::new());
        };
        let order = self.shuffled(rng);
        let (one, others) = order.split_at(1);
        let lasts = between(rng, self.times.long);
        let restart = between(rng, self.times.short).min(lasts / 3);
        let at = between(rng, (lasts / 2, lasts - restart));
        let steps = vec![
            step(Duration::ZERO, lasts, self.fault(lose, list(one), rng)?),
            step(at, restart, self.fault(kill, list(others), rng)?),
        ];
        self.amid_operations(steps, rng)
    }

    fn restart_during_operations(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let (delay, kill) = (self.kind(&[DELAY], rng), self.kind(&[KILL], rng));
        let (Some((delay, kill)), true) = (delay.zip(kill), self.combines()) else {
            return Ok(Vec::new());
        };
        let (mut steps, mut at) = (Vec::new(), between(rng, self.times.gap));
        for _ in 0..RESTARTS {
            let lasts = between(rng, self.times.short);
            steps.push(step(at, lasts, self.fault(kill, "one".into(), rng)?));
            at += lasts + between(rng, self.times.gap);
        }
        steps.push(step(Duration::ZERO, at, self.slow_links(delay, rng)?));
        Ok(steps)
    }

    fn restart_bridge(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let (partition, crash) = (self.kind(&[PARTITION], rng), self.kind(&[CRASH_LOOP], rng));
        let (Some((partition, crash)), true) = (partition.zip(crash), self.combines()) else {
            return Ok(Vec::new());
        };
        // Without the leader both halves try to replace it.
        let bridge: Value = match rng.chance(2, 3) {
            true => "primaries".into(),
            false => list(&self.shuffled(rng)[..1]),
        };
        let of = |name: &str, value: Value| (name.to_owned(), value);
        let divide = BTreeMap::from([of("shape", "bridge".into()), of("nodes", bridge.clone())]);
        let period = format!("{}ms", between(rng, self.times.up).as_millis()).into();
        let restart = BTreeMap::from([of("nodes", bridge), of("period", period)]);
        let lasts = between(rng, self.times.long) + between(rng, self.times.long);
        // Both faults affect the same leader.
        let soon = Duration::from_millis(50).min(lasts / 4);
        Ok(vec![
            step(Duration::ZERO, lasts, self.fault_with(partition, &divide, rng)?),
            step(soon, lasts - soon, self.fault_with(crash, &restart, rng)?),
        ])
    }

    fn change_members(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let Some(membership) = self.kind(&[MEMBERSHIP], rng) else { return Ok(Vec::new()) };
        let lasts = between(rng, self.times.long);
        let partition = self.kind(&[PARTITION], rng).filter(|_| self.combines());
        let Some(partition) = partition.filter(|_| rng.chance(2, 3)) else {
            return Ok(vec![step(
                Duration::ZERO,
                lasts,
                self.fault(membership, "one".into(), rng)?,
            )]);
        };
        let nodes = if rng.chance(3, 4) { "followers" } else { "one" };
        let args = BTreeMap::from([
            ("nodes".to_owned(), nodes.into()),
            ("mode".to_owned(), "leave".into()),
        ]);
        let leave = self.fault_with(membership, &args, rng)?;
        // A change takes time, and is requested before the others replace the leader.
        let lasts = (lasts * 2).min(self.context.load / 4);
        let soon = Duration::from_millis(rng.between(20, 100)).min(lasts / 4);
        Ok(vec![
            step(Duration::ZERO, lasts, self.fault(partition, "primaries".into(), rng)?),
            step(soon, lasts - soon, leave),
        ])
    }

    /// Whether sequences of several faults fit the settings of the user and the cluster.
    fn combines(&self) -> bool {
        let Style { at_once, exclusive, keep_quorum, lasts, .. } = self.style;
        let two = at_once.is_none_or(|most| most > 1);
        two && exclusive.is_empty() && !keep_quorum && lasts.is_none() && self.nodes.len() > 2
    }

    /// A single fault of one of these kinds.
    fn one(
        &self,
        kinds: &[&str],
        nodes: &str,
        lasts: Range,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let Some(nemesis) = self.kind(kinds, rng) else { return Ok(Vec::new()) };
        let fault = self.fault(nemesis, nodes.into(), rng)?;
        Ok(vec![step(Duration::ZERO, between(rng, lasts), fault)])
    }

    /// One of these kinds, if any of them is to be drawn.
    fn kind(&self, names: &[&str], rng: &mut Rng) -> Option<&'static Nemesis> {
        let mut here = self.kinds.to_vec();
        here.retain(|kind| names.contains(&kind.kind()));
        rng.pick(&here).copied()
    }

    fn shuffled(&self, rng: &mut Rng) -> Vec<NodeId> {
        let mut nodes = self.nodes.clone();
        rng.shuffle(&mut nodes);
        nodes
    }
}

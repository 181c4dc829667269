//! [`Observation`]: what the history of a run says about points: which were reached, in which
//! situations, and what became of its experiments.

mod cause;
mod polls;
#[cfg(test)]
mod simulated;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::hunt::UnsyncedWrites;
use danso_record::notes::{CrashState, FirstStart, NodeNote, Phase};
use danso_record::timeline::{Faults, InjectedFault, Period};
use danso_record::{Judgement, Symptom, Timeline};
use danso_runner::plan::spec::Exclusion;
use danso_vocab::point::{CLIENTS, CallKind, Effects, Point, PointRow, PointTable, Sample};
use danso_vocab::{Fault, FaultId, History, NodeId, Plan, Time};

use self::cause::{Dating, Traces};
use super::sequence::{AGAIN, POINT, Sequencer};
use crate::experiment::site::{Experiment, Reach, Role, Site, Situation};
use crate::experiment::{chain, conditions};

/// A point is frequent if the load alone reaches it this often per second.
const FREQUENT_PER_SECOND: f64 = 2.0;
/// A point that occurs in this many unrelated situations is caused by none of them.
const MIN_PERIODIC_SITUATIONS: usize = 3;
/// A point that is missed this close to the end of the load was cut off by it.
const END_OF_LOAD: Duration = Duration::from_millis(500);

/// What a run showed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observation {
    /// The system calls.
    pub(crate) table: PointTable,
    /// The calls between services.
    requests: Vec<PointRow>,
    pub(crate) effects: Effects,
    /// The service of each node.
    services: Vec<String>,
    /// When the load began and ended.
    load: (Time, Time),
    /// The leaders from each time on.
    leaders: Vec<(Time, Vec<NodeId>)>,
    /// When nodes were started.
    starts: Vec<(Time, NodeId)>,
    /// The sequences that have begun, by name.
    pub(crate) sequences: BTreeMap<String, SequenceRun>,
    /// When the first anomaly of each name happened.
    anomalies: BTreeMap<String, Dating>,
    /// For those that have a diagram, the sequence of its fault, and whether that is evidence.
    drawn: BTreeMap<String, (String, bool)>,
    /// Both for the first anomaly of each symptom that has a detail, such as the name of a check.
    by_symptom: BTreeMap<Symptom, Traces>,
    conditions: Vec<(Time, Exclusion)>,
    /// The power failures that lost something.
    crash_states: Vec<(Time, UnsyncedWrites)>,
    first_starts: Vec<FirstStart>,
}

/// A sequence that has begun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SequenceRun {
    /// The times of its first and its last note.
    pub(crate) period: (Time, Time),
    /// The first node that it affected.
    subject: Option<NodeId>,
    /// Whether its fault was injected at the point; `None` if it did not get that far.
    pub(crate) is_injected: Option<bool>,
    /// When that was, and on which node.
    injection: Option<(Time, NodeId)>,
    /// The point at which its second restart began, if there was one.
    pub(crate) second_point: Option<Point>,
}

impl Observation {
    /// That of a run of `plan`, whose nodes belong to these services.
    pub(crate) fn new(
        history: &History,
        plan: &Plan,
        judgement: &Judgement,
        services: Vec<String>,
    ) -> Observation {
        let timeline = Timeline::new(history);
        let [load, heal] =
            [Phase::Load, Phase::Heal].map(|phase| timeline.phase(phase).unwrap_or(history.end()));
        let mut table = PointTable::from_history(history).unwrap_or_default();
        let requests = table.rows.extract_if(.., |row| row.point.is_request()).collect();
        let starts = timeline.nodes.events.iter().filter(|event| event.what == NodeNote::Up);
        let mut seen = Observation {
            table,
            requests,
            effects: Effects::from_history(history),
            services,
            load: (load, heal),
            leaders: timeline.leaders.iter().map(|(time, nodes)| (*time, nodes.to_vec())).collect(),
            starts: starts.filter_map(|event| Some((event.time, *event.nodes.first()?))).collect(),
            first_starts: FirstStart::all(history),
            ..Default::default()
        };
        seen.add_faults(&timeline.faults, plan);
        for anomaly in judgement.anomalies() {
            let traces = Traces {
                dating: Dating::new(anomaly, history, heal),
                drawn: cause::in_diagram(anomaly, plan),
            };
            seen.add_traces(&anomaly.name, traces.clone());
            let symptom = Symptom::exact(anomaly);
            if symptom.detail.is_some() {
                seen.by_symptom.entry(symptom).or_insert(traces);
            }
        }
        seen
    }

    fn add_faults(&mut self, faults: &Faults<'_>, plan: &Plan) {
        let planned = |id: FaultId| Some(&plan.schedule.injections.get(id.0 as usize)?.fault);
        for injected in &faults.injected {
            if let Some(fault) = planned(injected.id) {
                self.add_injection(fault, injected);
            }
        }
        let missed = faults.missed.iter().map(|(id, fault)| (*id, fault.time, fault.nodes));
        let failed = faults.failed.iter().map(|(id, (time, _))| (*id, *time, &[][..]));
        for (id, time, nodes) in missed.chain(failed) {
            let is_cut_off = time + END_OF_LOAD >= self.load.1;
            if !is_cut_off
                && let Some(fault) = planned(id)
                && let Some(sequence) = self.extend_sequence(fault, (time, time), nodes)
                && fault.trigger.point.is_some()
            {
                sequence.is_injected.get_or_insert(false);
            }
        }
    }

    fn add_injection(&mut self, fault: &Fault, injected: &InjectedFault<'_>) {
        let InjectedFault { time, nodes, what, .. } = *injected;
        if let Some(condition) = conditions::of_injection(fault, what) {
            self.conditions.push((time, condition));
        }
        if let Some(CrashState { survived, lost, .. }) = what.loss() {
            self.crash_states.push((time, UnsyncedWrites { survived, lost }));
        }
        let period = (time, injected.healed().unwrap_or(time));
        let Some(sequence) = self.extend_sequence(fault, period, nodes) else { return };
        let trigger = &fault.trigger;
        let is_part = |part| trigger.label.as_ref().is_some_and(|label| label.ends_with(part));
        if is_part(AGAIN)
            && let Some(at) = &trigger.point
        {
            sequence.second_point = at.point.parse().ok();
        }
        if is_part(POINT) {
            sequence.is_injected = Some(true);
            sequence.injection = nodes.first().map(|node| (time, *node));
        }
    }

    /// Adds the period of a fault at these nodes to its sequence, if it belongs to one.
    fn extend_sequence(
        &mut self,
        fault: &Fault,
        period: Period,
        nodes: &[NodeId],
    ) -> Option<&mut SequenceRun> {
        let subject = nodes.first().copied();
        let new =
            SequenceRun { period, subject, is_injected: None, injection: None, second_point: None };
        let sequence = self.sequences.entry(chain::sequence_of(fault)?).or_insert(new);
        if period.0 < sequence.period.0 {
            sequence.period.0 = period.0;
            sequence.subject = subject;
        }
        sequence.period.1 = sequence.period.1.max(period.1);
        Some(sequence)
    }

    /// Whether any node was seen to lead.
    pub(crate) fn has_leader(&self) -> bool {
        self.leaders.iter().any(|(_, nodes)| !nodes.is_empty())
    }

    /// How long the cluster took to start; zero without a load.
    pub(crate) fn start_time(&self) -> Duration {
        if self.load_time().is_zero() { Duration::ZERO } else { self.load.0 - Time(0) }
    }

    /// How long the load lasted.
    pub(crate) fn load_time(&self) -> Duration {
        self.load.1 - self.load.0
    }

    fn service_of(&self, node: NodeId) -> &str {
        self.services.get(node.index()).map_or("", String::as_str)
    }

    /// Whether a call is from the nodes of one role to those of another, and so has no client.
    pub(crate) fn is_between_roles(&self, call: &Point) -> bool {
        let has_client = call.names_clients() && self.services.iter().all(|role| role != CLIENTS);
        !has_client && call.as_request().is_some_and(|(caller, callee, _)| caller != callee)
    }

    /// The points that were reached, each with its service, and whether that was during the load.
    pub(crate) fn reached(&self) -> BTreeMap<(&str, &Point), bool> {
        let mut reached = BTreeMap::new();
        for row in &self.table.rows {
            let during_load = within(row, self.load).next().is_some();
            *reached.entry((self.service_of(row.node), &row.point)).or_default() |= during_load;
        }
        reached
    }

    /// The calls between services, each with the service of its caller: about how often the load made
    /// it, and whether a start did.
    pub(crate) fn calls(&self) -> BTreeMap<(&str, &Point), (u64, bool)> {
        let mut calls = BTreeMap::<_, (u64, bool)>::new();
        for row in &self.requests {
            let call = calls.entry((self.service_of(row.node), &row.point)).or_default();
            if within(row, self.load).any(|sample| !sample.during_start) {
                call.0 += row.count.saturating_sub(row.during_start);
            }
            call.1 |= row.during_start > 0;
        }
        calls
    }

    /// The same calls. If the first occurrence of one followed a restart in the role of its caller, it has
    /// the time since the last such restart.
    pub(crate) fn first_calls(&self) -> impl Iterator<Item = (&Point, Option<Duration>)> {
        self.requests.iter().filter_map(|row| {
            let first = row.samples.first()?.time;
            let restart = self.starts.iter().rfind(|(time, node)| {
                (self.load.0..=first).contains(time)
                    && self.service_of(*node) == self.service_of(row.node)
            });
            Some((&row.point, restart.map(|(time, _)| first - *time)))
        })
    }

    /// The services that have synced a file.
    pub(crate) fn syncing_services(&self) -> BTreeSet<&str> {
        let syncs = self.table.rows.iter().filter(|row| row.point.call() == CallKind::Fsync);
        syncs.map(|row| self.service_of(row.node)).collect()
    }

    /// The coverage points of the load, each with the time of an occurrence since its beginning.
    pub(crate) fn coverage(&self) -> BTreeMap<String, Option<Duration>> {
        let mut points = BTreeMap::new();
        for row in &self.table.rows {
            if let Some(first) = within(row, self.load).next() {
                let name = coverage_name(self.service_of(row.node), &row.point.to_string());
                points.entry(name).or_insert(Some(first.time - self.load.0));
            }
        }
        points
    }

    /// The mean time from one sequence to the next.
    pub(crate) fn mean_sequence(&self) -> Duration {
        let first = self.sequences.values().map(|run| run.period.0).min().unwrap_or(self.load.1);
        (self.load.1 - first) / self.sequences.len().max(1) as u32
    }

    /// The median time from the loss of a leader to the next one.
    pub(crate) fn failover(&self) -> Option<Duration> {
        let gaps =
            self.leaders.windows(2).filter(|pair| pair[0].0 > self.load.0 && pair[0].1.is_empty());
        let mut gaps: Vec<Duration> = gaps.map(|pair| pair[1].0 - pair[0].0).collect();
        gaps.sort();
        gaps.get(gaps.len().checked_sub(1)? / 2).copied()
    }

    /// The sites of a survey: a run with a load alone, and then a chain that provokes `situations`.
    pub(crate) fn sites(
        &self,
        situations: &[Situation],
        sequencer: &Sequencer,
    ) -> BTreeMap<Site, Reach> {
        let begun = situations.iter().enumerate();
        let begun = begun.filter_map(|(i, s)| Some((s, self.sequences.get(&chain::name(i))?)));
        let begun: Vec<(&Situation, &SequenceRun)> = begun.collect();
        let start = |i: usize| begun.get(i).map_or(self.load.1, |(_, run)| run.period.0);
        let affected =
            |row: &&PointRow| sequencer.nodes_of(self.service_of(row.node)).contains(&row.node);
        let rows: Vec<&PointRow> = self.table.rows.iter().filter(affected).collect();
        let mut sites = BTreeMap::new();
        let calm = (self.load.0, start(0));
        for row in &rows {
            let Some(mut reach) = self.reach(row, calm) else { continue };
            let length = calm.1 - calm.0;
            reach.wait = length / reach.count.min(1_000) as u32;
            reach.is_frequent = reach.count as f64 >= FREQUENT_PER_SECOND * length.as_secs_f64();
            self.add(&mut sites, row, (Situation::Load, self.role(row.node, calm.1)), reach);
        }
        let of_load = sites.clone();
        for (i, (situation, run)) in begun.iter().enumerate() {
            for row in &rows {
                let same = |(site, _): &(&Site, &Reach)| {
                    site.point == row.point && site.service == self.service_of(row.node)
                };
                let usual = of_load.iter().find(same).map(|(_, reach)| reach.is_frequent);
                let period = (run.period.0, start(i + 1));
                let Some((role, from)) = self.part(row, situation, run, usual) else { continue };
                // A single node has nothing to catch up with: once it serves, this is the load again.
                let is_of_load = self.services.len() == 1
                    && role == Role::Starting
                    && usual.is_some()
                    && !within(row, (from, period.1)).any(|sample| sample.during_start);
                if let Some(reach) = self.reach(row, (from, period.1)).filter(|_| !is_of_load) {
                    let reach = Reach { is_frequent: usual == Some(true), ..reach };
                    self.add(&mut sites, row, ((*situation).clone(), role), reach);
                }
            }
        }
        merge_periodic(&mut sites, calm.1 - calm.0);
        let in_new_files: Vec<(Site, Reach)> = first_writes(&sites).collect();
        sites.extend(in_new_files);
        for FirstStart { node, process, point, count, .. } in self.first_starts.iter().cloned() {
            let (service, situation) =
                (self.service_of(node).to_owned(), Situation::FirstStart(process));
            let site = Site { service, point, situation, role: Role::Any, opened_by: None };
            sites.insert(site, Reach { count, ..Reach::default() });
        }
        sites
    }

    /// The sites that a node reached while it started after the crash of this sequence.
    pub(crate) fn recovery_sites(&self, name: &str, crash: &Experiment) -> BTreeMap<Site, Reach> {
        let mut sites = BTreeMap::new();
        let Some((time, node)) = self.sequences.get(name).and_then(|run| run.injection) else {
            return sites;
        };
        let mut starts = self.starts.iter().filter(|(at, own)| *own == node && *at >= time);
        let end = starts.nth(1).map_or(self.load.1, |(at, _)| *at);
        let situation = Situation::Recovery(crash.action, crash.site.point.clone());
        let rows = self.table.rows.iter().filter(|row| row.node == node);
        for row in rows.filter(|row| row.point.call() != CallKind::Send) {
            let mut samples = within(row, (time, end)).take_while(|sample| sample.during_start);
            if let Some(first) = samples.next() {
                let (count, wait) = (1 + samples.count() as u64, first.time - time);
                let reach = Reach { count, wait, ..Reach::default() };
                self.add(&mut sites, row, (situation.clone(), Role::Starting), reach);
            }
        }
        sites
    }

    /// The role of the node of `row` in a situation, and from when its occurrences count. `None` if
    /// the situation adds nothing to the load; `usual` says whether that reaches the point, and
    /// whether frequently.
    fn part(
        &self,
        row: &PointRow,
        situation: &Situation,
        run: &SequenceRun,
        usual: Option<bool>,
    ) -> Option<(Role, Time)> {
        let (begin, is_send) = (run.period.0, row.point.call() == CallKind::Send);
        if let Situation::Action(_) = situation {
            return (usual.is_none() || !is_send).then_some((Role::Any, begin));
        }
        let subject = run.subject.filter(|n| self.service_of(*n) == self.service_of(row.node))?;
        if *situation == Situation::Failover {
            return (row.node != subject).then_some((Role::Peer, begin));
        }
        let (up, _) = self.starts.iter().find(|(time, node)| *node == subject && *time >= begin)?;
        if row.node == subject {
            // The program may reach its first point before its start is noted.
            return Some((Role::Starting, begin.max(Time(up.0.saturating_sub(100_000_000)))));
        }
        (usual.is_none() && *situation != Situation::QuorumChange).then_some((Role::Peer, *up))
    }

    /// How a point was reached in a period, if it was.
    fn reach(&self, row: &PointRow, period: (Time, Time)) -> Option<Reach> {
        let (first, last) = (within(row, period).next()?, within(row, period).last()?);
        let count = last.nth.saturating_sub(first.nth) + 1;
        let follows_change = row.point.call() != CallKind::Send
            && self.follows_change(row.node, (period.0, first.time));
        Some(Reach { count, wait: first.time - period.0, follows_change, ..Reach::default() })
    }

    /// Whether the last recorded change of a node's files in a period added, replaced or removed a
    /// file that is not temporary. A file is temporary if it is renamed.
    fn follows_change(&self, node: NodeId, period: (Time, Time)) -> bool {
        let rows = || self.table.rows.iter().filter(|row| row.node == node);
        let changes = rows().filter(|row| row.point.call() != CallKind::Send);
        let times = changes.filter_map(|row| Some((within(row, period).last()?.time, &row.point)));
        let Some((_, last)) = times.max() else { return false };
        match last.call() {
            CallKind::Rename | CallKind::Link | CallKind::Unlink | CallKind::Truncate => true,
            CallKind::Create => {
                let renamed = Point::file(CallKind::Rename, last.name());
                !rows().any(|row| row.point == renamed)
            }
            _ => false,
        }
    }

    /// Whether a node led before this time.
    fn role(&self, node: NodeId, time: Time) -> Role {
        let is_peer = |other: &NodeId| self.service_of(*other) == self.service_of(node);
        let is_alone = self.services.iter().filter(|s| *s == self.service_of(node)).count() <= 1;
        let known =
            self.leaders.iter().rfind(|(at, nodes)| *at <= time && nodes.iter().any(is_peer));
        match known.filter(|_| !is_alone) {
            Some((_, leaders)) if leaders.contains(&node) => Role::Leader,
            Some(_) => Role::Follower,
            None => Role::Any,
        }
    }

    fn add(
        &self,
        sites: &mut BTreeMap<Site, Reach>,
        row: &PointRow,
        (situation, role): (Situation, Role),
        reach: Reach,
    ) {
        let (service, point) = (self.service_of(row.node).to_owned(), row.point.clone());
        let site = Site { service, point, situation, role, opened_by: None };
        let known = sites.entry(site).or_insert(reach);
        if reach.count > known.count {
            *known = reach;
        }
    }
}

/// The name of a point as a coverage point.
pub(crate) fn coverage_name(service: &str, point: &str) -> String {
    match service {
        "" => format!("point `{point}`"),
        service => format!("point `{point}` of {service}"),
    }
}

/// The recorded occurrences in a period.
fn within(row: &PointRow, (from, to): (Time, Time)) -> impl Iterator<Item = &Sample> {
    row.samples.iter().filter(move |sample| (from..to).contains(&sample.time))
}

/// Leaves the points that occur from time to time, whatever happens, with their sites under load.
/// `calm` is how long the load ran alone.
fn merge_periodic(sites: &mut BTreeMap<Site, Reach>, calm: Duration) {
    let is_incidental = |site: &Site, reach: &Reach| {
        matches!(site.situation, Situation::Action(_) | Situation::Failover) && !reach.is_frequent
    };
    let all = sites.clone();
    for (site, reach) in all.iter().filter(|(site, reach)| is_incidental(site, reach)) {
        let same =
            || all.iter().filter(|(s, _)| (&s.service, &s.point) == (&site.service, &site.point));
        let is_of_load = same().any(|(other, _)| other.situation == Situation::Load);
        let incidents = same().filter(|(other, reach)| is_incidental(other, reach)).count();
        if is_of_load || incidents >= MIN_PERIODIC_SITUATIONS {
            sites.remove(site);
        }
        if !is_of_load && incidents >= MIN_PERIODIC_SITUATIONS {
            let site = Site { situation: Situation::Load, role: Role::Any, ..site.clone() };
            sites.insert(site, Reach { wait: calm, ..*reach });
        }
    }
}

/// The first writes to files that are created again and again, such as the segments of a log. They
/// are too few among all writes to be met by chance.
fn first_writes(sites: &BTreeMap<Site, Reach>) -> impl Iterator<Item = (Site, Reach)> {
    let opens = |(site, reach): &(&Site, &Reach)| {
        let calls = [CallKind::Create, CallKind::Truncate];
        // A file that the load creates all the time is not the work of another situation.
        let is_caused = site.situation == Situation::Load || !reach.is_frequent;
        site.role != Role::Starting && is_caused && calls.contains(&site.point.call())
    };
    sites.iter().filter(opens).filter_map(|(open, reach)| {
        let point = Point::file(CallKind::Write, open.point.name());
        let is_busy = |(site, writes): (&Site, &Reach)| {
            site.point == point && writes.is_frequent && writes.count > reach.count
        };
        sites.iter().any(is_busy).then(|| {
            let site = Site { point, opened_by: Some(open.point.clone()), ..open.clone() };
            (site, Reach { count: 2, is_frequent: false, follows_change: true, ..*reach })
        })
    })
}

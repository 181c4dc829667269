//! A run of registers in virtual time. Like the engine, it does what the monitor says.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use danso_liveness::{Failure, MAX_LOOKS, Monitor, Next};
use danso_record::Judgement;
use danso_record::notes::{Healed, Phase, RunNote};
use danso_vocab::error_code::ErrorClass;
use danso_vocab::plan::Promise;
use danso_vocab::{
    Call, Event, FaultId, History, HistoryBuilder, Limits, Marks, NodeId, Note, Outcome, Params,
    Plan, Process, Rng, Start, Time, Value,
};

use super::scenario::{Quirk, Scenario, Symptom, ms};
use crate::plan::Operation;

/// The pause after an error, once the load has ended.
const BACKOFF: Duration = ms(200);
/// How often the nodes may be probed.
const TICK: Duration = ms(100);
/// The error of each defect.
pub(super) const DEFECT: &str = "defect";

/// What a scenario has led to.
pub(super) struct Run {
    pub(super) plan: Plan,
    pub(super) history: History,
    /// Those of the monitor that has steered the run.
    pub(super) failures: Vec<Failure>,
    pub(super) judgement: Judgement,
}

type Reply = (Outcome, Option<ErrorClass>);

#[derive(Default)]
struct Worker {
    /// When its pending call ends, or its next one begins; `None` if it has finished this phase.
    wakes: Option<Duration>,
    /// With the symptom that it has met, if any.
    pending: Option<(Call, Option<Reply>)>,
    final_reads: VecDeque<i64>,
    calls: u64,
    /// The number of restarts whose stale connection it has had.
    reconnects: usize,
}

struct Simulation<'s> {
    scenario: &'s Scenario,
    rng: Rng,
    now: Duration,
    last_event: Time,
    history: HistoryBuilder,
    monitor: Monitor,
    workers: Vec<Worker>,
    /// The notes of faults that are still to come.
    notes: VecDeque<(Duration, Note)>,
    registers: BTreeMap<Value, Value>,
    used_keys: BTreeSet<i64>,
    values: i64,
    calls: BTreeMap<(String, NodeId), u64>,
    /// When each restarted node was first called.
    first_calls: BTreeMap<usize, Duration>,
}

pub(super) fn run(scenario: &Scenario) -> Run {
    let plan = plan(scenario);
    let mut simulation = Simulation {
        scenario,
        rng: Rng::new(scenario.seed).split("calls"),
        now: Duration::ZERO,
        last_event: Time::ZERO,
        history: HistoryBuilder::new(),
        monitor: Monitor::new(crate::plan::obligations(&plan)),
        workers: (0..scenario.workers).map(|_| Worker::default()).collect(),
        notes: notes_of_faults(scenario),
        registers: BTreeMap::new(),
        used_keys: BTreeSet::new(),
        values: 0,
        calls: BTreeMap::new(),
        first_calls: BTreeMap::new(),
    };
    simulation.phases();
    let (failures, history) = (simulation.monitor.failures(), simulation.history.finish());
    let checkers = (danso_workloads::register::WORKLOAD.checkers)(&Params::stored(BTreeMap::new()));
    let findings = Vec::from_iter(checkers.iter().map(|it| it.check(&history, &Limits::default())));
    let ops = [Operation::new("read", true), Operation::new("write", false)];
    let judgement = crate::judge(&history, Some(&plan), &ops, findings, None);
    Run { plan, history, failures, judgement }
}

fn plan(scenario: &Scenario) -> Plan {
    let mut plan =
        crate::tests::plan(scenario.kills.iter().map(|it| Start::At(it.at.into())).collect());
    for (injection, kill) in plan.schedule.injections.iter_mut().zip(&scenario.kills) {
        injection.fault.kind = kill.kind.into();
    }
    plan.target.seeds = vec![1; scenario.nodes.into()];
    plan.workload.params.insert("ops-per-key".to_owned(), 0.into());
    plan.load.streams = vec![1; scenario.workers as usize];
    plan.load.time = scenario.load;
    plan.rules.deadline = scenario.deadline;
    plan.rules.promise = if scenario.is_promised { Promise::Test } else { Promise::None };
    plan.inspection.refusals.clone_from(&scenario.refusals);
    plan.expect.ok_rate = 0.8;
    plan
}

fn notes_of_faults(scenario: &Scenario) -> VecDeque<(Duration, Note)> {
    let mut notes = VecDeque::new();
    for (id, kill) in (0..).map(FaultId).zip(&scenario.kills) {
        let healed =
            Healed { took_effect: true, is_checked: true, effect: "", took: Duration::ZERO };
        notes.extend([
            (kill.at, RunNote::FaultBegins(id).note()),
            (kill.at, Note::new(kill.kind, ()).nodes([kill.node]).fault(id)),
            (kill.healed, RunNote::Healed(healed).note().nodes([kill.node]).fault(id)),
        ]);
    }
    notes
}

impl Simulation<'_> {
    fn phases(&mut self) {
        self.enter(Phase::Load);
        self.drive(Phase::Load, self.scenario.load);
        self.enter(Phase::Heal);
        let ready = self.scenario.kills.iter().map(|kill| kill.ready).max();
        self.now = self.now.max(ready.unwrap_or_default());
        let limit = self.now + self.scenario.deadline * 4 + ms(60_000);
        for look in 0..MAX_LOOKS {
            self.enter(Phase::Closing);
            if look == 0 && self.scenario.skips_idle {
                let end = self.now + self.scenario.deadline;
                if self.monitor.open_kinds().contains(&"read") {
                    self.read_back();
                }
                self.now = self.now.max(end);
            }
            self.read_back();
            self.enter(Phase::End);
            if look + 1 == MAX_LOOKS || self.monitor.next() == Next::Finish {
                return;
            }
            self.enter(Phase::Recovery);
            while self.monitor.next() != Next::Finish && self.now < limit {
                self.drive(Phase::Recovery, limit);
            }
        }
    }

    fn read_back(&mut self) {
        for worker in &mut self.workers {
            worker.final_reads = self.used_keys.iter().copied().collect();
        }
        self.drive(Phase::Closing, self.now + self.scenario.deadline + ms(1_000));
    }

    fn enter(&mut self, phase: Phase) {
        self.record(Event::Note(RunNote::Phase(phase).note()), None);
    }

    fn record(&mut self, event: Event, class: Option<ErrorClass>) {
        self.last_event = Time::from(self.now).max(Time(self.last_event.0 + 1));
        self.monitor.observe(self.last_event, &event, class);
        self.history.push(self.last_event, event).unwrap();
        self.history.mark(class.map(Marks::of_error).unwrap_or_default());
    }

    /// Lets all workers make the calls of a phase. None begins after `end`.
    fn drive(&mut self, phase: Phase, mut end: Duration) {
        for index in 0..self.workers.len() {
            self.workers[index].wakes = Some(self.now + ms(index as u64));
        }
        loop {
            let waking =
                self.workers.iter().enumerate().filter_map(|(index, it)| Some((it.wakes?, index)));
            let next = waking.min();
            if let Some((at, note)) =
                self.notes.pop_front_if(|(at, _)| next.is_none_or(|(wakes, _)| *at <= wakes))
            {
                self.now = self.now.max(at);
                self.record(Event::Note(note), None);
                continue;
            }
            let Some((wakes, index)) = next else { return };
            self.now = wakes.min(self.now + TICK).max(self.now);
            self.probe();
            if self.now < wakes {
                continue;
            }
            if self.workers[index].pending.is_some() {
                self.complete(index, phase);
                if phase == Phase::Recovery && self.monitor.next() == Next::Finish {
                    end = self.now;
                }
            } else if let Some(call) = self.next_call(index, phase).filter(|_| self.now < end) {
                self.invoke(index, call);
            } else {
                self.workers[index].wakes = None;
            }
        }
    }

    fn probe(&mut self) {
        let is_ready =
            self.scenario.kills.iter().all(|kill| !(kill.at..kill.ready).contains(&self.now));
        if let Some(period) = self.monitor.unready_period()
            && is_ready
            && self.monitor.needs_probe(self.now.into())
        {
            self.record(Event::Note(RunNote::NodesReady(period).note()), None);
        }
    }

    fn home(&self, index: usize) -> NodeId {
        NodeId((index % usize::from(self.scenario.nodes)) as u16 + 1)
    }

    fn next_call(&mut self, index: usize, phase: Phase) -> Option<Call> {
        if phase == Phase::Closing {
            return Some(Call::new("read", ()).on(self.workers[index].final_reads.pop_front()?));
        }
        self.values += 1;
        let call = if self.rng.chance(1, 2) {
            Call::new("read", ())
        } else {
            Call::new("write", self.values)
        };
        let drawn = Value::Int(self.rng.below(self.scenario.keys.unsigned_abs()).cast_signed());
        self.workers[index].calls += 1;
        let is_retry = phase == Phase::Recovery && self.workers[index].calls % 2 == 1;
        let failed = self.monitor.key_to_retry(&call.f, Some(self.home(index)), None);
        Some(call.on(failed.filter(|_| is_retry).cloned().unwrap_or(drawn)))
    }

    fn invoke(&mut self, index: usize, call: Call) {
        let (node, process) = (self.home(index), Process(index as u32));
        self.used_keys.extend(call.key.as_ref().and_then(Value::int));
        let trouble = self.trouble(index, &call, node);
        let hangs =
            matches!(&trouble, Some((Outcome::Fail(error), _)) if error.starts_with("timeout"));
        let latency = if hangs { self.scenario.timeout } else { self.scenario.latency };
        self.record(Event::Invoke { process, node: Some(node), call: call.clone() }, None);
        let worker = &mut self.workers[index];
        (worker.pending, worker.wakes) = (Some((call, trouble)), Some(self.now + latency));
    }

    fn complete(&mut self, index: usize, phase: Phase) {
        let (call, trouble) = self.workers[index].pending.take().unwrap();
        let key = call.key.clone().unwrap();
        let (outcome, class) = trouble.unwrap_or_else(|| {
            let register = self.registers.entry(key.clone()).or_default();
            if call.f == "write" {
                *register = call.arg.clone();
                return (Outcome::Ok(Value::Nil), None);
            }
            (Outcome::Ok(register.clone()), None)
        });
        self.record(Event::Complete { process: Process(index as u32), outcome }, class);
        let is_error = class.is_some_and(|class| class != ErrorClass::Refusal);
        if phase == Phase::Closing
            && is_error
            && !self.monitor.is_overdue("read", Some(self.home(index)))
        {
            self.workers[index].final_reads.extend(key.int());
        }
        let interval = ms(1_000) * self.scenario.workers / self.scenario.rate;
        let at_rate = interval * self.rng.between(1, 19) as u32 / 10;
        let pause = match phase {
            Phase::Load => at_rate,
            _ if is_error => BACKOFF,
            Phase::Recovery if self.monitor.next() == Next::Wait => at_rate,
            _ => Duration::ZERO,
        };
        self.workers[index].wakes = Some(self.now + pause);
    }

    /// The reply to a call that begins now, unless the system performs it.
    fn trouble(&mut self, index: usize, call: &Call, node: NodeId) -> Option<Reply> {
        let fail = |error: &str, class| Some((Outcome::Fail(error.to_owned().into()), Some(class)));
        let (scenario, now) = (self.scenario, self.now);
        if scenario
            .kills
            .iter()
            .any(|kill| kill.node == node && (kill.at..kill.ready).contains(&now))
        {
            return fail("no-connection", ErrorClass::Outage);
        }
        let count = self.calls.entry((call.f.to_string(), node)).or_default();
        *count += 1;
        let count = *count;
        if scenario.quirk == Some(Quirk::OccasionalTimeouts) && count.is_multiple_of(100) {
            return fail("timeout", ErrorClass::Outage);
        }
        if self.has_quirk(index) {
            return fail("http-503", ErrorClass::Outage);
        }
        let defect = scenario.defect.filter(|defect| {
            let (from, to) = scenario.span_of(*defect);
            (from..to).contains(&now)
                && defect.scope.includes(call, node)
                && count.is_multiple_of(defect.every)
        })?;
        match defect.symptom {
            Symptom::Outage => fail(DEFECT, ErrorClass::Outage),
            Symptom::UnclearError => fail(DEFECT, ErrorClass::Unclear),
            Symptom::Hang => fail(&format!("timeout: {DEFECT}"), ErrorClass::Outage),
            Symptom::Refusal => fail(DEFECT, ErrorClass::Refusal),
            Symptom::DroppedWrite => (call.f == "write").then_some((Outcome::Ok(Value::Nil), None)),
        }
    }

    fn has_quirk(&mut self, index: usize) -> bool {
        let (now, half) = (self.now, self.scenario.deadline / 2);
        let restarts = self.scenario.kills.iter().filter(|kill| kill.ready <= now).count();
        let restarted = restarts.checked_sub(1).map(|last| self.scenario.kills[last].ready);
        match (self.scenario.quirk, restarted) {
            (Some(Quirk::Elections(times)), _) => {
                times.iter().any(|at| (*at..*at + ms(300)).contains(&now))
            }
            (Some(Quirk::Backoff), Some(ready)) => (0..5)
                .map(|step| ready + half / (1 << step))
                .any(|at| (at..at + ms(100)).contains(&now)),
            (Some(Quirk::StaleConnections), _) => {
                std::mem::replace(&mut self.workers[index].reconnects, restarts) < restarts
            }
            (Some(Quirk::RecoversWhenCalled), Some(_)) => {
                now < *self.first_calls.entry(restarts).or_insert(now) + half
            }
            _ => false,
        }
    }
}

//! Hunts of a random system, whose events come in a random order.

use danso_record::Anomaly;
use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::Hunt;
use danso_record::judgement::{Cause, Doubt};
use danso_runner::shrink::deadline::Deadline;
use danso_vocab::plan::{Promise, Rules};
use danso_vocab::{Plan, Rng};

use super::driver::SimulatedHunt;
use super::runs::{
    Outcome, Run, TEST, WRITING_CALL, anomaly, crash, doubt, experiment, has_pairs, kinds,
    known_test, pair, plan, plan_of_pairs, points, purpose, violated_check,
};
use crate::assess::{Event, Goal, Requirements, RunId, SearchEnd, WrittenTest};

const KINDS: [&str; 3] = ["kill", "pause", "partition"];
const POINTS: [&str; 3] = ["fsync log", "rename snapshot", WRITING_CALL];
const OPERATIONS: [&str; 2] = ["buy", "refund"];
/// The most events of one hunt, apart from the reruns at its end.
const MAX_EVENTS: u64 = 24;

fn one_of<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    rng.pick(all).unwrap().clone()
}

/// A bug of the system.
struct Bug {
    /// The least that a plan must have to show it.
    needs: Plan,
    anomaly: Anomaly,
    /// In how many of four such runs it shows; in none if it is fixed.
    frequency: u64,
}

impl Bug {
    fn random(rng: &mut Rng) -> Bug {
        let anomalies = [
            anomaly("lost-write"),
            anomaly(NO_RECOVERY),
            violated_check("charges"),
            violated_check("stock"),
            crash("panic: no log"),
            crash("panic: no snapshot"),
        ];
        let mut anomaly = one_of(rng, &anomalies);
        let needs = match rng.below(8) {
            0 => plan(&[]),
            1 | 2 => {
                let name = one_of(rng, &["impossible-state", "impossible-reply"]);
                let pair = Some(pair(one_of(rng, &OPERATIONS)));
                anomaly = Anomaly { pair, ..super::runs::anomaly(name) };
                if rng.chance(1, 4) { plan(&[]) } else { plan_of_pairs() }
            }
            3 | 4 => plan(&[&format!("kill at {}", one_of(rng, &POINTS))]),
            _ => plan(&[one_of(rng, &KINDS)]),
        };
        Bug { needs, anomaly, frequency: one_of(rng, &[0, 2, 4, 4, 4]) }
    }

    fn can_show(&self, plan: &Plan, has_no_effect: bool) -> bool {
        let needed_kinds = kinds(&self.needs);
        let has_faults = needed_kinds.is_subset(&kinds(plan))
            && points(&self.needs).iter().all(|point| points(plan).contains(point));
        has_faults
            && (needed_kinds.is_empty() || !has_no_effect)
            && (has_pairs(plan) || !has_pairs(&self.needs))
    }
}

/// A system, its test and the machine.
struct World {
    bugs: Vec<Bug>,
    /// The doubts that its runs can have.
    doubts: Vec<Doubt>,
    /// One of this many runs has a doubt. Failed runs and faults without effect are rarer.
    runs_per_doubt: u64,
    has_writing_call: bool,
    has_assertion: bool,
}

impl World {
    fn random(rng: &mut Rng) -> World {
        let mut doubts = vec![
            doubt("named points", Cause::Missed),
            doubt("checkers", Cause::Test),
            doubt("restarts", Cause::System),
            doubt("healing", Cause::System),
        ];
        if rng.chance(1, 3) {
            doubts.push(doubt("proxies", Cause::Evidence));
        }
        World {
            bugs: (0..one_of(rng, &[0, 0, 1, 1, 2, 3])).map(|_| Bug::random(rng)).collect(),
            doubts,
            runs_per_doubt: one_of(rng, &[2, 5, 20]),
            has_writing_call: rng.chance(1, 5),
            has_assertion: rng.chance(1, 5),
        }
    }

    fn requirements(&self, rng: &mut Rng) -> Requirements {
        let mut known_tests = Vec::new();
        for bug in &self.bugs {
            if rng.chance(2, 3) {
                known_tests.push(known_test(known_tests.len(), bug.needs.clone(), &bug.anomaly));
            }
        }
        let goal = match rng.below(10) {
            0 => Goal { is_any_anomaly: true, names: Vec::new() },
            1 => Goal { is_any_anomaly: false, names: vec!["lost-write".to_owned()] },
            _ => Goal::default(),
        };
        let assumed = Rules { promise: Promise::Hunt, ..Rules::default() };
        let named = KINDS.into_iter().filter(|_| rng.chance(1, 3));
        Requirements {
            modes: vec![TEST.to_owned()],
            allowed_faults: KINDS.map(str::to_owned).into(),
            named_faults: named.map(str::to_owned).collect(),
            pairs: OPERATIONS.map(|operation| (TEST.to_owned(), pair(operation))).into(),
            assumed_recovery: rng.chance(1, 2).then_some(assumed),
            known_tests,
            goal,
            ..Requirements::default()
        }
    }

    fn outcome(&self, plan: &Plan, rng: &mut Rng) -> Outcome {
        if rng.chance(1, self.runs_per_doubt * 4) {
            return Outcome { has_no_history: true, ..Outcome::default() };
        }
        let mut outcome = Outcome {
            has_no_effect: rng.chance(1, self.runs_per_doubt * 2),
            has_evidence: rng.chance(1, 2),
            has_writing_call: self.has_writing_call,
            assertion: self.has_assertion.then(|| rng.chance(1, 4)),
            ..Outcome::default()
        };
        for bug in &self.bugs {
            if bug.can_show(plan, outcome.has_no_effect) && rng.chance(bug.frequency, 4) {
                let is_output_cut = bug.anomaly.subject.is_some() && rng.chance(1, 10);
                outcome.anomalies.push(Anomaly { is_output_cut, ..bug.anomaly.clone() });
            }
        }
        while outcome.doubts.len() < 2 && rng.chance(1, self.runs_per_doubt) {
            outcome.doubts.push(one_of(rng, &self.doubts));
        }
        outcome
    }
}

/// A plan of the search. Its seed tells it from all others.
fn random_plan(rng: &mut Rng) -> Plan {
    let mut faults = Vec::new();
    for _ in 0..rng.below(3) {
        if rng.chance(1, 3) {
            faults.push(format!("kill at {}", one_of(rng, &POINTS)));
        } else {
            faults.push(one_of(rng, &KINDS).to_owned());
        }
    }
    let faults = Vec::from_iter(faults.iter().map(String::as_str));
    let mut plan = if rng.chance(1, 6) { plan_of_pairs() } else { plan(&faults) };
    plan.seed = rng.bits();
    if rng.chance(1, 4) {
        plan.load.streams.extend([3, 4]);
    }
    if rng.chance(1, 16) {
        plan.target.seeds.truncate(1);
    }
    plan
}

fn random_test(finding: usize, rng: &mut Rng) -> WrittenTest {
    let has_recurred = rng.chance(2, 3);
    let cause = (experiment(one_of(rng, &POINTS).parse().unwrap()), plan(&[]));
    WrittenTest {
        finding,
        name: rng.chance(3, 4).then(|| format!("finding-{finding}.toml")),
        is_reliable: has_recurred && rng.chance(1, 2),
        has_recurred,
        cause: rng.chance(1, 2).then_some(cause),
        unshown: rng.chance(1, 4).then(|| "lost-write".to_owned()).into_iter().collect(),
        ..WrittenTest::default()
    }
}

/// A hunt that has ended, with its results after each event and at the end.
pub(super) struct Simulation {
    pub(super) hunt: SimulatedHunt,
    pub(super) interim: Vec<Hunt>,
    pub(super) results: Hunt,
}

impl Simulation {
    pub(super) fn new(seed: u64) -> Simulation {
        let rng = &mut Rng::new(seed);
        let world = World::random(rng);
        let mut hunt = SimulatedHunt::start(world.requirements(rng));
        let mut interim = vec![hunt.results()];
        for _ in 0..rng.below(MAX_EVENTS) {
            step(&mut hunt, &world, rng);
            interim.push(hunt.results());
        }
        // The runner always does this. The verdict must not depend on it.
        if rng.chance(9, 10) {
            answer_all(&mut hunt, &world, rng);
            hunt.submit(Event::Idle);
            answer_all(&mut hunt, &world, rng);
        }
        let results = hunt.end_with(SearchEnd::default());
        Simulation { hunt, interim, results }
    }
}

fn answer_all(hunt: &mut SimulatedHunt, world: &World, rng: &mut Rng) {
    while let Some((_, proposal)) = &hunt.requested {
        hunt.answer(world.outcome(&proposal.plan, rng));
    }
}

/// Submits a random one of the events that can happen now.
fn step(hunt: &mut SimulatedHunt, world: &World, rng: &mut Rng) {
    if let Some((_, proposal)) = &hunt.requested
        && rng.chance(4, 5)
    {
        hunt.answer(world.outcome(&proposal.plan, rng));
    } else if let Some(proposal) = hunt.repetitions.front()
        && rng.chance(2, 3)
    {
        hunt.repeat(world.outcome(&proposal.plan, rng));
    } else if hunt.has_unexplained_doubt && rng.chance(1, 3) {
        explain_doubt(hunt, world, rng);
    } else if hunt.finding_count > 0 && rng.chance(1, 5) {
        let finding = rng.below(hunt.finding_count as u64) as usize;
        write_test(hunt, finding, world, rng);
    } else if rng.chance(1, 10) {
        hunt.submit(Event::Idle);
    } else if rng.chance(1, 100) {
        hunt.submit(Event::Interrupted("SIGINT".to_owned()));
    } else {
        let plan = random_plan(rng);
        let outcome = world.outcome(&plan, rng);
        hunt.run(plan, outcome);
    }
}

/// Ends the work on a test, in which a run may have shown other anomalies.
fn write_test(hunt: &mut SimulatedHunt, finding: usize, world: &World, rng: &mut Rng) {
    let mut test = random_test(finding, rng);
    let plan = random_plan(rng);
    let outcome = world.outcome(&plan, rng);
    if !outcome.anomalies.is_empty() {
        let id = RunId::Numbered(hunt.next_number());
        let run = Run { id, purpose: purpose(&plan), plan, outcome };
        let finished = run.finished(&hunt.requirements.known_tests);
        test.side_runs.extend(finished.judged().map(|run| (run.clone(), Deadline::Real)));
        hunt.reruns.push(run);
    }
    hunt.submit(Event::TestWritten(Box::new(test)));
}

/// Ends the search for the cause of a doubt, in which another run may have shown anomalies.
fn explain_doubt(hunt: &mut SimulatedHunt, world: &World, rng: &mut Rng) {
    let plan = random_plan(rng);
    let outcome = world.outcome(&plan, rng);
    let mut invalid_runs = Vec::new();
    if !outcome.anomalies.is_empty() {
        let run = Run { id: RunId::ForDoubt, purpose: purpose(&plan), plan, outcome };
        invalid_runs.extend(run.finished(&hunt.requirements.known_tests).judged().cloned());
        hunt.reruns.push(run);
    }
    hunt.has_unexplained_doubt = false;
    let cause = "it occurred with kill".to_owned();
    hunt.submit(Event::DoubtExplained { cause, replay: "replay".to_owned(), invalid_runs });
}

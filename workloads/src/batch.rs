//! Workload `batch`: clients add records to a job, and process them as its workers.
//!
//! **Workers.** A worker claims a task, which is a list of records, and reports them as processed. Of
//! 100 workers, `slow` report only after the time for the task is over, when another one may have got
//! it, and `crash` never report.
//!
//! **Records.** Worker *w* of *n* adds *w*, *w* + *n*, *w* + 2*n*…: no record twice.
//!
//! **Closing.** One worker processes what is left, and reads the result: all records that were
//! added, each once. The load does not read it, since it shows a record only once it is processed.

use crate::end_of_run::{EndOfRun, Repetition};

use std::time::Duration;

use danso_checkers::accounting::SetFull;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "batch",
    about: "lost records and records that count twice: a job for workers that crash or are slow",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(BatchGenerator::new(params, info)?)),
    closing: |params, info| Ok(Box::new(BatchClosing::new(params, info)?)),
    checkers: |_| vec![Box::new(SetFull::new().apart_from(&["claim", "finish"]))],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun {
        repetition: Some(Repetition::OF_JOBS),
        forbids_duplicates: true,
        ..EndOfRun::default()
    }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "add", about: "add a record to the job", reads: false },
    OpSpec {
        f: "claim",
        about: "get a task: {task attempt records}, or {unfinished} if there is none",
        reads: false,
    },
    OpSpec { f: "finish", about: "{task attempt records}: the task is processed", reads: false },
    OpSpec { f: "read", about: "[record …]: all processed records", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "lease-ms",
        about: "the time for a task, after which another worker may get it",
        default: || 500.into(),
    },
    ParamSpec {
        name: "slow",
        about: "percentage of tasks that are reported too late",
        default: || 10.into(),
    },
    ParamSpec {
        name: "crash",
        about: "percentage of tasks that are never reported",
        default: || 10.into(),
    },
];

fn lease(params: &Params) -> Result<i64, ParamError> {
    params.millis("lease-ms", 1..=600_000).map(|lease| lease.as_millis() as i64)
}

fn claim(lease: i64) -> Step {
    Step::Invoke(Call::new("claim", Value::from_entries([("ttl-ms", lease.into())])))
}

/// The task in the result of a claim, if there was one.
fn task(outcome: &Outcome) -> Option<Value> {
    let Outcome::Ok(claimed) = outcome else { return None };
    match claimed {
        Value::Map(entries) => entries.contains_key("task").then(|| claimed.clone()),
        Value::Nil => None,
        number => Some(Value::from_entries([("task", number.clone())])),
    }
}

struct BatchGenerator {
    lease: i64,
    slow: u64,
    crash: u64,
    next: i64,
    step: i64,
    claimed: Option<Value>,
    late: bool,
}

impl BatchGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<BatchGenerator, ParamError> {
        Ok(BatchGenerator {
            lease: lease(params)?,
            slow: params.int("slow", 0..=100)? as u64,
            crash: params.int("crash", 0..=100)? as u64,
            next: info.worker.into(),
            step: info.workers.max(1).into(),
            claimed: None,
            late: false,
        })
    }
}

impl Generator for BatchGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(task) = self.claimed.take() {
            if !std::mem::take(&mut self.late) && rng.chance(self.slow, 100) {
                (self.claimed, self.late) = (Some(task), true);
                return Step::Wait(Duration::from_millis(self.lease as u64 * 5 / 4));
            }
            if !rng.chance(self.crash, 100) {
                return Step::Invoke(Call::new("finish", task));
            }
        }
        // A task has more records than are added per claim.
        if rng.chance(1, 8) {
            return claim(self.lease);
        }
        self.next += self.step;
        Step::Invoke(Call::new("add", self.next - self.step))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if call.f == "claim" {
            self.claimed = task(outcome);
        }
    }
}

/// What the first worker does next.
enum ClosingStep {
    Claim,
    Finish(Value),
    /// Other workers' tasks are not over yet.
    Wait,
    Read,
    Nothing,
}

/// Processes what is left, then reads the result.
struct BatchClosing {
    lease: i64,
    next: ClosingStep,
}

impl BatchClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<BatchClosing, ParamError> {
        let next = if info.worker == 0 { ClosingStep::Claim } else { ClosingStep::Nothing };
        Ok(BatchClosing { lease: lease(params)?, next })
    }
}

impl Generator for BatchClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        match &self.next {
            ClosingStep::Claim => claim(self.lease),
            ClosingStep::Finish(task) => Step::Invoke(Call::new("finish", task.clone())),
            ClosingStep::Wait => {
                self.next = ClosingStep::Claim;
                Step::Wait(Duration::from_millis(self.lease as u64 / 4 + 1))
            }
            ClosingStep::Read => Step::Invoke(Call::new("read", ())),
            ClosingStep::Nothing => Step::Done,
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.next = match (&*call.f, outcome) {
            ("read", Outcome::Ok(_)) => ClosingStep::Nothing,
            ("read", _) => ClosingStep::Read,
            ("claim", Outcome::Ok(claimed)) => match task(outcome) {
                Some(task) => ClosingStep::Finish(task),
                None if claimed.get("unfinished").and_then(Value::int).unwrap_or(0) > 0 => {
                    ClosingStep::Wait
                }
                None => ClosingStep::Read,
            },
            // Whatever became of the task: if it is not finished, it will be claimed again.
            ("finish", Outcome::Ok(_)) => ClosingStep::Claim,
            _ => ClosingStep::Wait,
        };
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn some_workers_are_slow_and_some_crash() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 1, workers: 4, nodes: 3 };
        let mut load = BatchGenerator::new(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let (mut claimed, mut finished, mut waited) = (0, 0, 0);
        for n in 0..20_000 {
            match load.next(&mut rng) {
                Step::Invoke(call) => {
                    claimed += u32::from(call.f == "claim");
                    finished += u32::from(call.f == "finish");
                    load.observe(&call, &Outcome::Ok(Value::from_entries([("task", n.into())])));
                }
                Step::Wait(_) => waited += 1,
                Step::Done => panic!("the load never ends"),
            }
        }
        let share = |part: u32| 100 * part / claimed;
        assert!((85..95).contains(&share(finished)), "{finished} of {claimed}");
        assert!((5..15).contains(&share(waited)), "{waited} of {claimed}");
    }

    #[test]
    fn the_closing_phase_finishes_everything_and_reads_once() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 0, workers: 4, nodes: 3 };
        let mut closing = BatchClosing::new(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let unfinished = |n: i64| Outcome::Ok(Value::from_entries([("unfinished", n.into())]));
        let task = Outcome::Ok(Value::from_entries([("task", 3.into())]));
        for (f, outcome, waits) in [
            ("claim", unfinished(1), true),
            ("claim", task, false),
            ("finish", Outcome::Info("timeout".into()), true),
            ("claim", unfinished(0), false),
            ("read", Outcome::Fail("refused".into()), false),
            ("read", Outcome::Ok(Value::List(Vec::new())), false),
        ] {
            let Step::Invoke(call) = closing.next(&mut rng) else { panic!("expected {f}") };
            assert_eq!(call.f, f);
            closing.observe(&call, &outcome);
            assert!(!waits || matches!(closing.next(&mut rng), Step::Wait(_)), "after {f}");
        }
        assert_eq!(closing.next(&mut rng), Step::Done);
    }
}

//! [`Closing`]: waits until the sagas of a run have ended, and reads their effects.
//!
//! It works in rounds, each of these stages:
//!
//! | stage | calls |
//! | --- | --- |
//! | outcomes | `outcome` of each saga that is not known to have ended, by the worker that started it |
//! | confirmation | once, for at most [`CONFIRMATION_TIME`]: `outcome` of the sagas whose `start` reported their end |
//! | effects | `effects` of every service |
//! | final | `state` where conserved quantities need it, then `effects` again |
//!
//! A round is abandoned, and a new one begins after a pause, as soon as it is clear that waiting can
//! change the verdict. A round that begins after `recovery` is never abandoned.
//!
//! If a `start` did not return the id that the server chose, the effects may show it. The next round
//! then asks for its outcome, too.
//!
//! Invariant: a stage begins when all calls of the previous one have completed. So the effects that
//! are read include those of every saga that was seen to end, and a saga that is left open was seen
//! open after `recovery`.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use danso_checkers::saga::SagaOutcome;
use danso_vocab::{Call, Outcome, Step, Value};

use super::{EFFECTS, OUTCOME, Settings, Shared};

/// How long a `start` without a known outcome may take to show up in the system. After that, and
/// without effects, the saga counts as never started.
pub(super) const ARRIVAL_TIME: Duration = Duration::from_secs(5);
/// The time for confirming outcomes: an application may need seconds for each.
pub(super) const CONFIRMATION_TIME: Duration = Duration::from_secs(5);
/// How often a worker without calls looks for new ones.
const IDLE_DELAY: Duration = Duration::from_millis(20);
/// The pause before a failed read is repeated, and after the first round.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// The longest pause between rounds if the table declares `recovery`. Each round may add all effects
/// to the history.
const MAX_ROUND_DELAY: Duration = Duration::from_secs(5);
/// The attempts of a read in one stage.
const MAX_ATTEMPTS: u32 = 3;
/// How often the final stage is repeated because the effects still change.
const MAX_FINAL_REPEATS: u32 = 2;
/// The number of characters of an error that are shown as progress.
const MAX_ERROR_CHARS: usize = 80;

/// The sagas of a run, by their ids.
type Sagas = BTreeMap<String, Saga>;

/// What the load leaves to the closing phase.
#[derive(Default)]
pub(super) struct Load {
    pub(super) sagas: Sagas,
    /// Whether a `start` did not return the id that the server chose.
    pub(super) has_unnamed: bool,
    /// If the load has resumed: the sagas that an earlier closing phase has seen to end.
    ended: Option<Sagas>,
}

/// A saga that the load has tried to start.
pub(super) struct Saga {
    /// Its id as the key of calls.
    key: Value,
    worker: usize,
    status: Status,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    /// Its `start` failed.
    Refused,
    /// Its `start` has an unknown outcome, and `outcome` has not answered.
    Uncertain,
    /// Its `start` has an unknown outcome, and `outcome` does not know it.
    Absent,
    Open,
    Ended(SagaOutcome),
    /// It has ended, but its result does not say how.
    EndedEitherWay,
}

impl Status {
    /// The status of a saga with this result of `start` or `outcome`.
    fn from_result(result: &Value, settings: &Settings) -> Status {
        match settings.table.outcome_of(result) {
            None if settings.table.ends_either_way(result) => Status::EndedEitherWay,
            None | Some(SagaOutcome::Open) => Status::Open,
            Some(ended) => Status::Ended(ended),
        }
    }

    fn may_continue(self) -> bool {
        matches!(self, Status::Uncertain | Status::Absent | Status::Open)
    }
}

impl Saga {
    /// A saga whose `start` has this outcome.
    pub(super) fn new(key: Value, worker: usize, start: &Outcome, settings: &Settings) -> Saga {
        let status = match start {
            Outcome::Ok(result) => Status::from_result(result, settings),
            Outcome::Fail(_) => Status::Refused,
            Outcome::Info(_) => Status::Uncertain,
        };
        Saga { key, worker, status }
    }

    fn outcome(&self) -> Call {
        Call::new(OUTCOME.f, ()).on(self.key.clone())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Between rounds, until this time.
    Pause(Duration),
    Outcomes,
    /// Until this time.
    Confirmation(Duration),
    Effects,
    /// With the number of repeats so far.
    Final(u32),
    Done,
}

/// The calls of one worker in this stage. The first one stays until it has completed.
#[derive(Clone, Default)]
struct Queue {
    calls: VecDeque<Call>,
    failures: u32,
    must_pause: bool,
}

/// The closing phase, which all workers share. Times count from its beginning.
pub(super) struct Closing {
    sagas: Sagas,
    /// Whether a `start` did not return the id that the server chose.
    has_unnamed: bool,
    began: Duration,
    /// The last round begins no earlier than this.
    watch_time: Duration,
    stage: Stage,
    queues: Vec<Queue>,
    round_began: Duration,
    round_delay: Duration,
    /// The sagas whose outcome only `start` has reported.
    unconfirmed: Vec<Call>,
    /// The last result of `effects` for each service.
    effects: BTreeMap<Option<String>, Value>,
    /// Whether one of them has changed in this stage.
    has_changed: bool,
    /// A read that was given up in this round, and why.
    failure: Option<String>,
}

impl Closing {
    pub(super) fn new(load: Load, workers: u32, run: &Shared) -> Closing {
        let Load { mut sagas, has_unnamed, ended: earlier } = load;
        let ended = sagas.iter().filter(|(_, saga)| matches!(saga.status, Status::Ended(_)));
        let asked = ended.filter(|_| run.settings.asks_outcome);
        let unconfirmed = asked.map(|(_, saga)| saga.outcome()).collect();
        let watch_time =
            if earlier.is_some() { Duration::ZERO } else { run.environment.watch_time() };
        sagas.extend(earlier.into_iter().flatten());
        Closing {
            unconfirmed,
            watch_time,
            has_unnamed,
            sagas,
            began: run.environment.now(),
            stage: Stage::Pause(Duration::ZERO),
            queues: vec![Queue::default(); workers as usize],
            round_began: Duration::ZERO,
            round_delay: RETRY_DELAY,
            effects: BTreeMap::new(),
            has_changed: false,
            failure: None,
        }
    }

    /// Ends it. A saga that is still open has had its time, so the next closing phase does not wait for it.
    pub(super) fn resume_load(&mut self) -> Load {
        let mut ended = std::mem::take(&mut self.sagas);
        ended.retain(|_, saga| !saga.status.may_continue());
        Load { ended: Some(ended), ..Load::default() }
    }

    fn now(&self, run: &Shared) -> Duration {
        run.environment.now().saturating_sub(self.began)
    }

    /// The next step of a worker.
    pub(super) fn next(&mut self, worker: usize, run: &Shared) -> Step {
        let now = self.now(run);
        while self.queues.iter().all(|queue| queue.calls.is_empty()) {
            self.stage = match self.stage {
                Stage::Done => return Step::Done,
                Stage::Pause(until) if now < until => return Step::Wait(until - now),
                _ => self.advance(now, run),
            };
        }
        let queue = &mut self.queues[worker];
        if std::mem::take(&mut queue.must_pause) {
            return Step::Wait(RETRY_DELAY);
        }
        queue.calls.front().cloned().map_or(Step::Wait(IDLE_DELAY), Step::Invoke)
    }

    /// Assigns the calls of the next stage, and returns it.
    fn advance(&mut self, now: Duration, run: &Shared) -> Stage {
        let settings = &run.settings;
        let recovery = settings.table.recovery();
        let has_changed = std::mem::take(&mut self.has_changed);
        let reason = match self.stage {
            Stage::Pause(_) => None,
            _ if self.round_began >= recovery => None,
            Stage::Effects | Stage::Final(_) => {
                self.discover(settings).or_else(|| self.unfinished(settings))
            }
            _ => self.open(settings),
        };
        if let Some(reason) = reason {
            let left = recovery.saturating_sub(now);
            run.environment.waiting(format!("{reason}; waiting up to {} s more", left.as_secs()));
            let delay = self.round_delay.min(left);
            let longest = settings.table.deadline().map_or(MAX_ROUND_DELAY, |it| it / 12);
            self.round_delay = (2 * self.round_delay).min(longest.max(RETRY_DELAY));
            return Stage::Pause(now + delay);
        }
        let (calls, stage) = match self.stage {
            Stage::Pause(_) => {
                (self.round_began, self.failure) = (now, None);
                let asked = |saga: &Saga| settings.asks_outcome && saga.status.may_continue();
                for saga in self.sagas.values().filter(|saga| asked(saga)) {
                    self.queues[saga.worker].calls.push_back(saga.outcome());
                }
                return Stage::Outcomes;
            }
            Stage::Outcomes if !self.unconfirmed.is_empty() => {
                run.environment.waiting("confirming outcomes".to_owned());
                let until = now + CONFIRMATION_TIME;
                (std::mem::take(&mut self.unconfirmed), Stage::Confirmation(until))
            }
            Stage::Outcomes | Stage::Confirmation(_) => (settings.effects(), Stage::Effects),
            Stage::Effects => ([settings.states(), settings.effects()].concat(), Stage::Final(0)),
            Stage::Final(repeats) if has_changed && repeats < MAX_FINAL_REPEATS => {
                ([settings.states(), settings.effects()].concat(), Stage::Final(repeats + 1))
            }
            // A later round could show that a saga has ended, although it did so too late.
            Stage::Final(_) if self.has_overdue_saga(settings) => (Vec::new(), Stage::Done),
            Stage::Final(_) if self.round_began < self.watch_time => {
                run.environment.waiting("watching for repeated effects".to_owned());
                return Stage::Pause(self.watch_time);
            }
            Stage::Final(_) | Stage::Done => (Vec::new(), Stage::Done),
        };
        self.queues[0].calls = calls.into();
        stage
    }

    /// Why it is too early to read the effects, if it is.
    fn open(&self, settings: &Settings) -> Option<String> {
        if self.failure.is_some() {
            return self.failure.clone();
        }
        let may_arrive = self.round_began < ARRIVAL_TIME;
        let is_awaited = |saga: &&Saga| match saga.status {
            Status::Open | Status::Uncertain if settings.asks_outcome => true,
            status => status.may_continue() && may_arrive,
        };
        let count = self.sagas.values().filter(is_awaited).count();
        if count == 0 && self.has_unnamed && may_arrive {
            return Some("a start returned no id".to_owned());
        }
        (count > 0).then(|| format!("{} open", sagas(count)))
    }

    /// Whether this round has seen a saga that had not ended after `recovery`.
    fn has_overdue_saga(&self, settings: &Settings) -> bool {
        if self.round_began < settings.table.recovery() || self.failure.is_some() {
            return false;
        }
        let is_open = |saga: &Saga| settings.asks_outcome && saga.status == Status::Open;
        self.sagas.values().any(is_open) || self.unfinished(settings).is_some()
    }

    fn reads(&self) -> Vec<(Option<&str>, &Value)> {
        self.effects.iter().map(|(of, rows)| (of.as_deref(), rows)).collect()
    }

    /// Adds the sagas whose ids only the effects show, and describes them.
    fn discover(&mut self, settings: &Settings) -> Option<String> {
        if !self.has_unnamed || !settings.asks_outcome || settings.table.has_shared_data() {
            return None;
        }
        let known = self.sagas.len();
        let are_integers = self.sagas.values().any(|saga| saga.key.int().is_some());
        for text in settings.table.ids(&self.reads(), self.sagas.keys()) {
            let number = text.parse().ok().filter(|_| are_integers);
            let key = number.map_or(Value::Str(text), Value::Int);
            let worker = self.sagas.len() % self.queues.len();
            self.sagas.entry(id(&key)).or_insert(Saga { key, worker, status: Status::Uncertain });
        }
        let count = self.sagas.len() - known;
        (count > 0).then(|| format!("{} found in the effects", sagas(count)))
    }

    /// Why the effects that were read may not be the final ones, if so.
    fn unfinished(&self, settings: &Settings) -> Option<String> {
        if self.failure.is_some() {
            return self.failure.clone();
        }
        let ended = self.sagas.iter().filter_map(|(id, saga)| match saga.status {
            Status::Ended(outcome) => Some((id.clone(), outcome)),
            Status::Refused => Some((id.clone(), SagaOutcome::Aborted)),
            _ => None,
        });
        let unfinished = settings.table.unfinished(&self.reads(), &ended.collect());
        // A system that danso has not started also has the sagas of others.
        let table = &settings.table;
        let may_all_be_ours =
            self.has_unnamed || table.has_server_ids() && !table.has_shared_data();
        let count =
            unfinished.iter().filter(|id| may_all_be_ours || self.sagas.contains_key(*id)).count();
        (count > 0).then(|| format!("{} with incomplete effects", sagas(count)))
    }

    /// Takes the outcome of a worker's call.
    pub(super) fn observe(&mut self, worker: usize, call: &Call, outcome: &Outcome, run: &Shared) {
        let is_over = matches!(self.stage, Stage::Confirmation(until) if self.now(run) >= until);
        let queue = &mut self.queues[worker];
        match outcome {
            Outcome::Ok(result) => {
                queue.failures = 0;
                queue.calls.pop_front();
                if is_over {
                    queue.calls.clear();
                }
                self.record(call, result, &run.settings);
            }
            _ if queue.failures + 1 < MAX_ATTEMPTS => {
                queue.failures += 1;
                queue.must_pause = true;
            }
            Outcome::Fail(why) | Outcome::Info(why) => {
                queue.failures = 0;
                queue.calls.pop_front();
                // The other outcomes come from the same node, and each could take its timeout.
                queue.calls.retain(|call| call.f != OUTCOME.f);
                let why = why.chars().filter(|c| !c.is_control()).take(MAX_ERROR_CHARS);
                self.failure = Some(format!("{call} failed: {}", why.collect::<String>()));
            }
        }
    }

    fn record(&mut self, call: &Call, result: &Value, settings: &Settings) {
        if call.f == EFFECTS.f {
            let service = call.arg.get("service").and_then(Value::str).map(str::to_owned);
            self.has_changed |=
                self.effects.insert(service, result.clone()).as_ref() != Some(result);
        }
        let id = call.key.as_ref().map(id);
        let Some(saga) = id.and_then(|id| self.sagas.get_mut(&id)) else { return };
        saga.status = match saga.status {
            _ if !result.is_nil() => Status::from_result(result, settings),
            Status::Uncertain => Status::Absent,
            known => known,
        };
    }
}

/// The key of a saga as the text that rows have.
pub(super) fn id(key: &Value) -> String {
    key.str().map_or_else(|| key.to_string(), |text| text.trim().to_owned())
}

fn sagas(count: usize) -> String {
    if count == 1 { "1 saga".to_owned() } else { format!("{count} sagas") }
}

//! [`Run`]: the evidence in a history.
//!
//! | operation | key | argument | result |
//! | --- | --- | --- | --- |
//! | `start` | the saga, unless the result has it | anything | an outcome; anything else if the saga continues |
//! | `outcome` | the saga | | an outcome; nil if the application does not know the saga |
//! | `effects` | | `{service}`, or nil | all rows of the service so far |
//! | `state` | | `{service}`, or nil | the amounts that it holds |
//!
//! The last `effects` of each service counts. An effect is missing if that read began after the effect
//! was due. The read before it shows which effects existed by then.

mod true_times;
mod unnamed;

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_vocab::words::{counted, joined};
use danso_vocab::{History, Op, OpId, Status, Time, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use self::true_times::TrueTimes;
use self::unnamed::UnnamedStarts;
use crate::effects::clock::duration;
use crate::effects::log::{Claim, Effect, Log, Place, SagaIdx};
use crate::journals::timestamps::has_clock_faults;
use crate::judge::case::{Case, Coverage, Due, Gap, Proof};
use crate::judge::verdict::Remarks;
use crate::review::{Origin, review};
use crate::table::{Action, Promise, Reported, SagaTable, members, scalar, unwrapped};

pub(crate) const OPS: [&str; 4] = ["start", "effects", "outcome", "state"];
/// The number of unknown outcomes that are listed.
const MAX_WORDS: usize = 3;

/// The reads of one service.
#[derive(Default)]
struct Service<'h> {
    /// `the effects of hotel`
    effects: String,
    steps: u32,
    /// Its last `effects`, and the last one that ended before that began.
    last: Option<Op<'h>>,
    previous: Option<Op<'h>>,
    /// Whether both have the same number of effects.
    is_stable: bool,
    state: Option<(Op<'h>, Value)>,
}

pub(crate) struct Run<'h> {
    history: &'h History,
    table: &'h SagaTable,
    pub(crate) log: Log,
    services: Vec<Service<'h>>,
    /// The effects that the previous reads show.
    seen_before: FxHashSet<(SagaIdx, Action)>,
    /// When all sagas must have ended.
    deadline: Time,
    /// Whether sagas still advanced in the last third of `expect.deadline`.
    is_catching_up: bool,
    has_starts: bool,
    /// The sagas that the application did not know when it was last asked.
    forgotten: FxHashSet<Box<str>>,
    /// Whether a saga that the application has neither ended nor forgotten can be overdue.
    pub(crate) has_bound: bool,
    /// Whether there is such a saga.
    pub(crate) has_pending: Cell<bool>,
    remarks: Remarks,
}

impl<'h> Run<'h> {
    /// # Errors
    /// Why the history cannot be judged.
    pub(crate) fn read(history: &'h History, table: &'h SagaTable) -> Result<Run<'h>, String> {
        let closing = history.closing_phase().map(|(_, time)| time);
        let last_start = history.ops().filter(|op| op.f() == "start").map(Op::inv_time).max();
        let mut run = Run {
            history,
            table,
            log: Log::default(),
            services: Vec::new(),
            seen_before: FxHashSet::default(),
            deadline: closing.or(last_start).unwrap_or_default() + table.recovery(),
            is_catching_up: false,
            has_starts: last_start.is_some(),
            forgotten: FxHashSet::default(),
            has_bound: table.promise == Promise::Test,
            has_pending: Cell::new(false),
            remarks: Remarks::default(),
        };
        for service in table.services() {
            run.read_service(service)?;
        }
        let (unnamed, repeated) = run.read_outcomes()?;
        if let Some((closing, deadline)) = closing.zip(table.deadline()) {
            run.read_progress(closing, deadline);
        }
        let mut owners = run.log.effects.iter().map(|effect| &run.log.sagas[effect.saga]);
        let has_ids = run.log.sagas.iter().any(|saga| saga.start.is_some());
        if let Some(first) = owners.clone().next().filter(|_| has_ids)
            && !owners.any(|saga| saga.start.is_some())
        {
            return Err(format!(
                "no effect belongs to a saga that was started: `{}` has ids such as {}; it must \
                 have the {} of `start`",
                table.effect.saga,
                brief(&first.id),
                if table.has_server_ids() { "id in the result" } else { "key" }
            ));
        }
        run.log.settle(std::iter::empty());
        run.order_effects();
        review(table, &mut run.log, Origin::Run, &show, &mut run.remarks);
        unnamed.assign(table, &mut run.log, &mut run.remarks);
        for (saga, why) in repeated {
            run.log.unjudged.insert(saga, why.into());
        }
        Ok(run)
    }

    /// Decides what the timestamps of the effects prove.
    fn order_effects(&mut self) {
        let (table, log) = (self.table, &mut self.log);
        let is_own =
            |effect: &&Effect| !table.shared_data || log.sagas[effect.saga].start.is_some();
        let true_times = TrueTimes::read(self.history).filter(|times| {
            let mut shown = log.effects.iter().filter(is_own).filter_map(|effect| effect.time);
            table.shared_clock && log.clock.has_calendar() && shown.all(|it| times.explains(it))
        });
        let has_faults = true_times.is_none() && has_clock_faults(self.history);
        let is_exact = table.shared_clock && !has_faults;
        if !is_exact && table.max_skew.is_none() && !log.clock.is_empty() {
            let why = if has_faults {
                "the run has clock faults"
            } else {
                "the nodes may have different clocks"
            };
            log.clock.distrust(|| format!("{why}; declare max-skew"));
        }
        let skew = if is_exact { Duration::ZERO } else { table.max_skew.unwrap_or_default() };
        log.clock.finish(skew);
        log.measure_clock(table);
        let Some(true_times) = true_times else { return };
        let error = log.clock.error();
        for time in log.effects.iter_mut().filter_map(|effect| effect.time.as_mut()) {
            let possible = true_times.of(*time, error);
            log.clock.is_ambiguous |= possible != *time;
            *time = possible;
        }
    }

    fn read_service(&mut self, name: Option<&str>) -> Result<(), String> {
        let is_ours = |op: &Op<'_>| {
            let arg = op.arg();
            op.is_ok() && arg.get("service").unwrap_or(&arg).str() == name
        };
        let reads =
            |f: &'static str| self.history.ops().filter(move |op| op.f() == f).filter(is_ours);
        let last = reads("effects").last();
        let is_earlier = |op: &Op<'_>| last.is_some_and(|last| op.res_rank() < last.inv_rank());
        let mut service = Service {
            effects: name.map_or("the effects".to_owned(), |name| format!("the effects of {name}")),
            steps: self.table.steps_of(name),
            last,
            previous: reads("effects").filter(is_earlier).last(),
            is_stable: false,
            state: reads("state").last().and_then(|op| Some((op, op.ret()?.into_owned()))),
        };
        let (mut previous, before) = (Log::default(), self.log.effects.len());
        for (op, log) in [(last, &mut self.log), (service.previous, &mut previous)] {
            let Some(op) = op else { continue };
            let place = Place { op: op.id().0, ..Place::default() };
            log.add_read(self.table, service.steps, &op.ret().unwrap_or_default(), place)
                .map_err(|why| format!("cannot read {} in {}: {why}", service.effects, op.id()))?;
        }
        service.is_stable = previous.effects.len() == self.log.effects.len() - before;
        for effect in previous.effects.iter().filter(|effect| effect.is_proven()) {
            let saga = self.log.find(&previous.sagas[effect.saga].id);
            self.seen_before.extend(saga.map(|saga| (saga, effect.action)));
        }
        if last.is_none() {
            self.remarks.doubts.push(format!("{} could not be read", service.effects));
        }
        self.services.push(service);
        Ok(())
    }

    /// Returns the starts without an id, and the sagas whose id the server chose twice, with that doubt.
    fn read_outcomes(&mut self) -> Result<(UnnamedStarts, Vec<(SagaIdx, String)>), String> {
        let (mut unnamed, mut repeated) = (UnnamedStarts::default(), Vec::new());
        let (mut not_refused, mut accepted) = (FxHashSet::default(), FxHashSet::default());
        let (mut lost, mut is_answered) = (Vec::new(), false);
        // The last answer about each saga, if it has no meaning; `None` stands for nil.
        let mut last_words = FxHashMap::<SagaIdx, Option<String>>::default();
        for op in self.history.ops().filter(|op| op.f() == "start" || op.f() == "outcome") {
            let (mut key, mut result) =
                (op.key().unwrap_or_default(), op.ret().filter(|_| op.is_ok()));
            let is_chosen = op.f() == "start" && self.table.has_server_ids();
            if is_chosen {
                let Some((id, rest)) = result.and_then(|it| self.table.split_start(&it)) else {
                    unnamed.add(op, self.table);
                    continue;
                };
                (key, result) = (Cow::Owned(id), Some(Cow::Owned(rest)));
            }
            let id =
                scalar(&key).ok_or_else(|| format!("`{}` has no saga as its key", brief(op)))?;
            let (at, is_start) = (self.log.saga(&id), op.f() == "start");
            let saga = &mut self.log.sagas[at];
            if let Some(first) = saga.start.filter(|_| is_chosen) {
                let why = format!(
                    "`start` returned its id twice ({first} and {}), so the first saga may be lost",
                    op.id()
                );
                repeated.push((at, why));
            }
            if is_start {
                saga.start.get_or_insert(op.id());
                not_refused.extend((op.status() != Status::Fail).then_some(at));
                accepted.extend(op.is_ok().then_some(at));
            }
            let Some(result) = result else { continue };
            let word = SagaTable::outcome_word(&result).unwrap_or_default();
            let outcome = self.table.outcomes.get(&word);
            is_answered |= !is_start && outcome.is_some();
            let is_nothing =
                matches!(&*unwrapped(&result), Value::Nil | Value::List(_)) && word.is_empty();
            if outcome.is_some() {
                last_words.remove(&at);
            }
            match outcome {
                Some(Reported::Committed) => {
                    _ = saga.committed.get_or_insert_with(|| claim(&word, op.id()))
                }
                Some(Reported::Aborted) => {
                    _ = saga.aborted.get_or_insert_with(|| claim(&word, op.id()))
                }
                Some(Reported::Ended) => {
                    _ = saga.ended.get_or_insert_with(|| claim(&word, op.id()))
                }
                _ if is_start => {}
                Some(Reported::Open) => saga.open = Some(claim(&word, op.id())),
                None if is_nothing || result.str() == Some("") => {
                    lost.push((at, op.id()));
                    last_words.entry(at).or_default();
                }
                None => _ = last_words.insert(at, Some(brief(&*result))),
            }
        }
        // If `outcome` knows no saga at all, it more likely asks in the wrong place.
        let forgotten = last_words.iter().filter(|(_, word)| is_answered && word.is_none());
        self.forgotten = forgotten.map(|(at, _)| Box::from(&*self.log.sagas[*at].id)).collect();
        let unknown_words: BTreeSet<_> = last_words.into_values().flatten().collect();
        let with_effects: FxHashSet<SagaIdx> = self.log.effects.iter().map(|it| it.saga).collect();
        for (at, op) in lost {
            if is_answered && accepted.contains(&at) && !with_effects.contains(&at) {
                let open = &mut self.log.sagas[at].open;
                if open.as_ref().is_none_or(|open| open.place.op() < op) {
                    *open = Some(claim("unknown to the application, which had accepted it,", op));
                }
            }
        }
        for (at, saga) in self.log.sagas.iter_mut_enumerated() {
            if let Some(start) = saga.start.filter(|_| !not_refused.contains(&at)) {
                saga.aborted.get_or_insert_with(|| claim("", start));
            }
        }
        if !unknown_words.is_empty() {
            let words =
                joined(unknown_words.iter().take(MAX_WORDS).map(|it| format!("`{it}`")), "and");
            self.remarks.doubts.push(format!(
                "`outcome` returned {words}, which `outcomes` does not define: give each word the \
                 meaning \"committed\", \"aborted\" or \"open\" there"
            ));
        }
        Ok((unnamed, repeated))
    }

    /// Finds the outcomes and effects that a closing read lacked and a later one shows.
    fn read_progress(&mut self, closing: Time, deadline: Duration) {
        let time = |claim: &Claim| self.history.op(claim.place.op()).map(Op::inv_time);
        let reads = || self.history.ops().filter(|op| op.is_ok() && op.inv_time() >= closing);
        let mut arrivals = Vec::new();
        for op in reads().filter(|op| op.f() == "outcome") {
            let id = op.key().and_then(|key| scalar(&key).map(|id| id.to_string()));
            let Some(at) = id.and_then(|id| self.log.find(&id)) else { continue };
            let saga = &self.log.sagas[at];
            let ended = saga
                .committed
                .as_deref()
                .or(saga.aborted.as_deref())
                .or(saga.ended.as_deref())
                .and_then(time);
            arrivals.extend(ended.filter(|ended| *ended > op.inv_time()).map(|ended| (at, ended)));
        }
        for service in &self.services {
            let is_ours = |op: &Op<'_>| {
                service.last.is_some_and(|last| (last.f(), last.arg()) == (op.f(), op.arg()))
            };
            let mut seen = FxHashSet::default();
            for (nth, op) in reads().filter(is_ours).enumerate() {
                let (mut log, rows) = (Log::default(), op.ret().unwrap_or_default());
                // Only the last reads have to be well formed.
                if log.add_read(self.table, service.steps, &rows, Place::default()).is_err() {
                    continue;
                }
                for effect in log.effects.iter().filter(|effect| effect.is_proven()) {
                    let Some(at) = self.log.find(&log.sagas[effect.saga].id) else { continue };
                    if seen.insert((at, effect.action)) && nth > 0 {
                        arrivals.push((at, op.inv_time()));
                    }
                }
            }
        }
        let are_all_ours = self.table.has_server_ids() && !self.table.shared_data;
        arrivals.retain(|(at, _)| are_all_ours || self.log.sagas[*at].start.is_some());
        let Some(&(last, time)) = arrivals.iter().max_by_key(|(_, time)| *time) else { return };
        self.is_catching_up = time - closing > deadline * 2 / 3;
        let count = arrivals.iter().map(|(at, _)| at).collect::<FxHashSet<_>>().len();
        self.remarks.note(format!(
            "{} came late, the last ({}) {} after healing",
            counted(count as u64, "saga"),
            brief(&self.log.sagas[last].id),
            duration(time - closing)
        ));
    }

    /// The proof that a read after the deadline gives.
    fn overdue(&self, case: &Case<'_>) -> Proof {
        if self.is_catching_up {
            let deadline = self.deadline();
            return Proof::No(format!(
                "the system was still catching up {deadline}; raise that setting"
            ));
        }
        if self.has_bound || !self.is_pending(case) {
            return Proof::Yes;
        }
        self.has_pending.set(true);
        Proof::No(format!(
            "no end was seen {}; if sagas must end in that time, set saga.recovery or \
             expect.deadline to make this an anomaly; if the system has a longer timer, set a longer one",
            self.deadline()
        ))
    }

    /// Whether the application has neither ended a saga nor forgotten it.
    fn is_pending(&self, case: &Case<'_>) -> bool {
        case.claim().is_none()
            && case.saga.ended.is_none()
            && !self.forgotten.contains(&*case.saga.id)
    }

    fn service(&self, step: usize) -> &Service<'h> {
        let found = self.services.iter().find(|it| members(it.steps).any(|own| own == step));
        found.expect("every step has a service")
    }

    fn is_late(&self, read: Option<Op<'_>>) -> bool {
        read.is_some_and(|read| read.inv_time() >= self.deadline)
    }

    fn ended_before(&self, place: Place, read: Op<'_>) -> bool {
        self.history.op(place.op()).is_some_and(|op| op.res_rank() < read.inv_rank())
    }
}

fn show(place: Place) -> String {
    match place.line {
        0 => place.op().to_string(),
        line => format!("row {line} of {}", place.op()),
    }
}

fn claim(word: &str, op: OpId) -> Box<Claim> {
    Box::new(Claim { word: word.into(), place: Place { op: op.0, ..Place::default() }, time: None })
}

impl Coverage for Run<'_> {
    fn log(&self) -> &Log {
        &self.log
    }

    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        let service = self.service(gap.action.step());
        // A service that was not read makes the verdict unknown anyway.
        let Some(read) = service.last else { return Proof::TooEarly };
        let end = case.claim().map(|(_, claim)| claim).or(case.saga.ended.as_deref());
        let is_ended = end.is_some_and(|claim| self.ended_before(claim.place, read));
        let is_due = match gap.due {
            Due::Before(action) => case.first(action).is_some_and(|effect| {
                let previous = self.service(action.step()).previous;
                let has_same_items = gap.compensation().is_some() && service.is_stable;
                let is_seen = (effect.item.is_none() || has_same_items)
                    && self.seen_before.contains(&(effect.saga, action));
                self.ended_before(effect.place, read)
                    || is_seen && previous.is_some_and(|op| op.res_rank() < read.inv_rank())
            }),
            Due::BeforeOutcome => is_ended,
            Due::WithOutcome | Due::AfterRecovery => false,
        };
        let is_over = self.services.iter().all(|service| self.is_late(service.last));
        if is_due {
            return Proof::Yes;
        }
        if is_over || is_ended && self.is_late(service.last) {
            return self.overdue(case);
        }
        let name = self.table.name(gap.action);
        Proof::No(format!(
            "{name} was missing when the effects were last read, but could still follow"
        ))
    }

    fn proves_stuck(&self, case: &Case<'_>, open: &Claim) -> Proof {
        match self.is_late(self.history.op(open.place.op())) {
            true => self.overdue(case),
            false => Proof::No(
                "the last `outcome` shows no end, but the time for recovery was not over".into(),
            ),
        }
    }

    fn deadline(&self) -> String {
        let setting = if self.table.deadline().is_some() { " (expect.deadline)" } else { "" };
        format!("{} after all faults had healed{setting}", duration(self.table.recovery()))
    }

    fn advice(&self, case: &Case<'_>) -> Option<String> {
        let setting =
            if self.table.recovery.is_some() { "saga.recovery" } else { "expect.deadline" };
        self.is_pending(case).then(|| {
            format!("a longer timer of the system, such as a backoff, could explain this: then raise {setting}")
        })
    }

    fn has_starts(&self) -> bool {
        self.has_starts
    }

    fn show(&self, place: Place) -> String {
        show(place)
    }

    fn state(&self, step: usize) -> Result<(&Value, OpId), String> {
        let service = self.service(step);
        let of = self.table.steps[step].service.as_ref().map(|name| format!(" of {name}"));
        let unread = || format!("the state{} could not be read", of.unwrap_or_default());
        let (op, state) = service.state.as_ref().ok_or_else(unread)?;
        let is_between = service.previous.zip(service.last).is_some_and(|(before, after)| {
            before.res_rank() < op.inv_rank() && op.res_rank() < after.inv_rank()
        });
        match is_between && service.is_stable {
            true => Ok((state, op.id())),
            false => Err(format!(
                "{} may have changed while {} read the state",
                service.effects,
                op.id()
            )),
        }
    }

    fn remarks(&self) -> Remarks {
        self.remarks.clone()
    }

    fn caveat(&self, _: &Case<'_>, gap: Option<Gap>) -> Option<String> {
        let Some(gap) = gap else {
            let skew = self.table.max_skew.filter(|_| self.log.clock.skew() > 0)?;
            return Some(format!(
                "this assumes that clocks differ by at most max-skew = {}",
                duration(skew)
            ));
        };
        let (service, name) = (self.service(gap.action.step()), self.table.name(gap.action));
        Some(format!("{} read {}, without {name}", service.last?.id(), service.effects))
    }
}

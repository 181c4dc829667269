//! [`Steps`]: a program as a [`Model`], for one pass over a history.
//!
//! A state of this model is the set of states that the program may be in (the power-set
//! construction), so a step may have several outcomes.
//!
//! Some steps are *doubtful*: the program threw, a limit was reached, or a result is not known well
//! enough. A [`Bias::Lenient`] pass allows them, so its `invalid` is certain. A [`Bias::Strict`] pass
//! forbids them, so its `valid` is certain. A pass without doubtful steps is exact.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_vocab::{Model, Ret, Stop, Value};

use crate::protocol::Expected;
use crate::session::{Answer, Call, Failure, Given, Question, Session, StateId};

/// The number of states that guessed results may lead to at one point of an order.
const MAX_GUESSED_STATES: usize = 10_000;

/// The moves of a search that take about as long as a question to the program.
const STEP_COST: u64 = 64;

/// The number of states that a description lists.
const MAX_DESCRIBED: usize = 4;

/// What a pass makes of doubtful steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bias {
    Lenient,
    Strict,
}

/// Why a step is doubtful.
#[derive(Clone, Debug)]
pub(super) enum Doubt {
    /// The program failed with a placeholder or with a guessed result.
    Guess(Question),
    /// The program accepts no placeholder, so guesses cannot cover all results.
    NoPlaceholder(Question),
    /// A lost result may be an object or a list, whose parts no guess covers.
    Composite(Question),
    TooManyGuesses,
    /// The model says nothing about a result, but there was this one.
    Void(Question, Value),
    Limit,
}

/// What a pass noticed.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// The first step at which the program threw, without any guess before it.
    pub(super) thrown: Option<Question>,
    pub(super) doubt: Option<Doubt>,
    /// The values that placeholders were compared with.
    pub(super) compared: BTreeSet<Value>,
    /// The pass was stopped because it needs guesses, or because its reads are not reads.
    pub(super) must_restart: bool,
}

/// A program's session, and the notes of the current pass.
pub(super) struct Shared {
    pub(super) session: Session,
    pub(super) notes: Notes,
    /// Whether a search of the current check has reached its limit of states or memory.
    pub(super) reached_limit: bool,
}

/// Locks what all threads of a pass share. A panic elsewhere has ended the check anyway.
pub(super) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The results to try for an operation with an unknown outcome whose result the server chooses.
#[derive(Clone, Debug)]
pub(super) enum Guesses {
    /// None have been prepared. The history has unknown outcomes of these operations.
    Unprepared(BTreeSet<String>),
    These(BTreeSet<Value>),
}

/// A state of the program, and the number of results that were guessed on the way there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Branch {
    state: StateId,
    guessed: u32,
}

/// The states that the program may be in.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Possible {
    One(Branch),
    /// At least two, in ascending order.
    Several(Arc<[Branch]>),
    /// A doubtful step was allowed, so everything is possible from here on.
    Anything,
}

impl Possible {
    fn branches(&self) -> Option<&[Branch]> {
        match self {
            Possible::One(branch) => Some(std::slice::from_ref(branch)),
            Possible::Several(branches) => Some(branches),
            Possible::Anything => None,
        }
    }
}

/// See the [module](self).
pub(super) struct Steps {
    pub(super) shared: Arc<Mutex<Shared>>,
    pub(super) name: &'static str,
    pub(super) bias: Bias,
    pub(super) guesses: Guesses,
    /// The operations that leave the set of states as it is.
    pub(super) reads: Vec<String>,
    /// Ends the pass.
    pub(super) stop: Stop,
}

fn seen(ret: Ret<'_>) -> Option<&Value> {
    if let Ret::Saw(seen) = ret { Some(seen) } else { None }
}

/// One step from a set of states.
struct Transition<'a> {
    steps: &'a Steps,
    shared: &'a mut Shared,
    f: &'a str,
    arg: &'a Value,
    call: Call,
    next: Vec<Branch>,
    /// Some of the next states are not known.
    is_open: bool,
}

impl Transition<'_> {
    fn doubt(&mut self, doubt: Doubt) {
        self.shared.notes.doubt.get_or_insert(doubt);
        self.is_open = true;
    }

    /// The answer to a question, unless that is doubtful. Errors count against the model only if
    /// nothing was guessed.
    fn ask(&mut self, question: Question, is_guess: bool) -> Option<Arc<Answer>> {
        let answer = match self.shared.session.ask(question) {
            Ok(answer) => answer,
            Err(failure) => {
                if failure != Failure::Memory {
                    self.steps.stop.trip();
                }
                self.doubt(Doubt::Limit);
                return None;
            }
        };
        match &*answer {
            Answer::Outcomes(_, compared) => {
                self.shared.notes.compared.extend(compared.iter().cloned())
            }
            Answer::NeedsResult => {}
            Answer::Error(_) if is_guess => self.doubt(Doubt::Guess(question)),
            Answer::Error(_) => {
                self.shared.notes.thrown.get_or_insert(question);
                self.is_open = true;
            }
        }
        Some(answer)
    }

    /// Adds the states that follow `from`.
    fn follow(&mut self, from: Branch, ret: Ret<'_>) {
        let mut question = Question { state: from.state, call: self.call, result: Given::Nothing };
        match (self.shared.session.needs_result(self.call), ret) {
            (None, _) => question.result = self.shared.session.given(seen(ret)),
            (Some(_), Ret::Saw(seen)) => {
                question.result = Given::Value(self.shared.session.value(seen))
            }
            (Some(placeholders), Ret::Unknown) => return self.guess(from, placeholders),
        }
        let Some(answer) = self.ask(question, from.guessed > 0) else { return };
        let outcomes = match &*answer {
            Answer::Outcomes(outcomes, _) => outcomes,
            Answer::NeedsResult => return self.follow(from, ret),
            Answer::Error(_) => return,
        };
        for (expected, state) in outcomes {
            let is_allowed = match (expected, ret) {
                (_, Ret::Unknown) => true,
                // Jepsen and others repeat the argument of an operation that has no result.
                (Expected::Void, Ret::Saw(seen)) if !expected.allows(seen) && seen != self.arg => {
                    self.shared
                        .notes
                        .doubt
                        .get_or_insert_with(|| Doubt::Void(question, seen.clone()));
                    self.steps.bias == Bias::Lenient
                }
                (Expected::Void, _) => true,
                (_, Ret::Saw(seen)) => expected.allows(seen),
            };
            self.next.extend(is_allowed.then_some(Branch { state: *state, ..from }));
        }
    }

    /// Adds the states that follow `from` if the server chose a result that no client received: a
    /// placeholder for all values that occur nowhere else, and each of the guesses.
    fn guess(&mut self, from: Branch, placeholders: bool) {
        let (call, guessed) = (self.call, from.guessed + 1);
        let question = |result| Question { state: from.state, call, result };
        let guesses = match &self.steps.guesses {
            Guesses::These(guesses) => guesses,
            Guesses::Unprepared(unknown) => {
                // Otherwise this step is not in the history: an explanation tries it.
                if unknown.contains(self.f) {
                    self.shared.notes.must_restart = true;
                    self.steps.stop.trip();
                }
                self.is_open = true;
                return;
            }
        };
        let add = |this: &mut Self, answer: &Answer, result: &Value| {
            let Answer::Outcomes(outcomes, _) = answer else { return Vec::new() };
            let (allowed, others): (Vec<_>, Vec<_>) =
                outcomes.iter().partition(|it| it.0.allows(result));
            this.next.extend(allowed.into_iter().map(|&(_, state)| Branch { state, guessed }));
            others.into_iter().map(|(expected, _)| expected.example(&Value::Nil)).collect()
        };
        // The model may compute a result itself, such as "sold out".
        let mut computed = Vec::new();
        if !placeholders {
            self.doubt(Doubt::NoPlaceholder(question(Given::Nothing)));
        } else if let Some(answer) = self.ask(question(Given::Placeholder(guessed)), true) {
            let (asked, placeholder) = (question(Given::Nothing), format!("<unknown {guessed}>"));
            if !self.shared.session.is_scalar(asked, &answer, &placeholder) {
                self.doubt(Doubt::Composite(asked));
            }
            computed = add(self, &answer, &placeholder.into());
        }
        for result in guesses.iter().chain(&computed) {
            if self.is_finished() {
                return;
            }
            let question = question(Given::Value(self.shared.session.value(result)));
            // A list or a table cannot be the key that the placeholder was.
            let is_composite = result.list().is_some() || result.map().is_some();
            if is_composite
                && let Ok(Answer::Error(error)) = self.shared.session.ask(question).as_deref()
                && error.contains("unhashable type")
            {
                continue;
            }
            if let Some(answer) = self.ask(question, true) {
                add(self, &answer, result);
            }
        }
    }

    /// Whether further states need not or cannot be added.
    fn is_finished(&mut self) -> bool {
        if self.steps.stop.is_tripped() {
            self.doubt(Doubt::Limit);
            return true;
        }
        if self.next.len() > MAX_GUESSED_STATES && self.next.last().is_some_and(|it| it.guessed > 0)
        {
            self.doubt(Doubt::TooManyGuesses);
            return true;
        }
        self.is_open && self.steps.bias == Bias::Lenient
    }
}

impl Steps {
    /// The next state, and the notes of this step, which the pass does not get.
    fn unnoted(
        &self,
        state: &Possible,
        f: &str,
        arg: &Value,
        ret: Ret<'_>,
    ) -> (Option<Possible>, Notes) {
        let shared = &mut *lock(&self.shared);
        let mut before = std::mem::take(&mut shared.notes);
        let next = self.next(shared, state, f, arg, ret);
        before.must_restart |= shared.notes.must_restart;
        (next, std::mem::replace(&mut shared.notes, before))
    }

    fn next(
        &self,
        shared: &mut Shared,
        state: &Possible,
        f: &str,
        arg: &Value,
        ret: Ret<'_>,
    ) -> Option<Possible> {
        let Some(branches) = state.branches() else { return Some(Possible::Anything) };
        let call = shared.session.call(f, arg);
        let mut transition =
            Transition { steps: self, shared, f, arg, call, next: Vec::new(), is_open: false };
        for (at, branch) in branches.iter().enumerate() {
            if at > 0 && transition.is_finished() {
                break;
            }
            transition.follow(*branch, ret);
        }
        let Transition { mut next, is_open, shared, .. } = transition;
        if is_open && self.bias == Bias::Lenient {
            return Some(Possible::Anything);
        }
        // An operation with an unknown outcome is always possible, since it need not have happened.
        // If it changes nothing, its guess does not count.
        let is_idle = |next: &Branch| matches!(branches, [from] if from.state == next.state);
        if ret == Ret::Unknown && next.iter().all(is_idle) {
            return Some(state.clone());
        }
        next.sort_unstable();
        next.dedup();
        // Of several states, a read may exclude some.
        if !self.reads.is_empty()
            && (next.len() > 1 || self.is_read(f) && !next.is_empty() && next != branches)
        {
            shared.session.forget_reads();
            shared.notes.must_restart = true;
            self.stop.trip();
        }
        match next.as_slice() {
            [] => None,
            [only] => Some(Possible::One(*only)),
            _ => Some(Possible::Several(next.into())),
        }
    }
}

impl Model for Steps {
    type State = Possible;

    fn name(&self) -> &'static str {
        self.name
    }

    fn init(&self) -> Possible {
        Possible::One(Branch { state: 0, guessed: 0 })
    }

    fn step(&self, state: &Possible, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Possible> {
        self.next(&mut lock(&self.shared), state, f, arg, ret)
    }

    /// A doubtful step is impossible here, and is not noted.
    fn probe(&self, state: &Possible, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Possible> {
        self.unnoted(state, f, arg, ret).0.filter(|next| *next != Possible::Anything)
    }

    fn is_certain(&self, state: &Possible, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        let (_, notes) = self.unnoted(state, f, arg, ret);
        notes.thrown.is_none() && notes.doubt.is_none()
    }

    fn prefetch(&self, steps: &mut dyn Iterator<Item = (&Possible, &str, &Value, Ret<'_>)>) {
        let (session, mut questions) = (&mut lock(&self.shared).session, Vec::new());
        for (state, f, arg, ret) in steps {
            let (call, result) = (session.call(f, arg), session.given(seen(ret)));
            let branches = state.branches().filter(|_| session.needs_result(call).is_none());
            let question = |it: &Branch| Question { state: it.state, call, result };
            questions.extend(branches.into_iter().flatten().map(question));
        }
        session.ask_all(&questions);
    }

    fn step_cost(&self, state: &Possible) -> u64 {
        STEP_COST * state.branches().map_or(0, <[Branch]>::len) as u64
    }

    fn is_read(&self, f: &str) -> bool {
        self.reads.iter().any(|read| read == f)
    }

    /// The program reports an operation that it lacks when it is asked about it.
    fn knows(&self, _: &str, _: &Value) -> bool {
        true
    }

    fn allowed_results(&self, state: &Possible, f: &str, arg: &Value) -> Option<Vec<Value>> {
        let session = &mut lock(&self.shared).session;
        let (call, any) = (session.call(f, arg), Value::from("…"));
        let mut results = BTreeSet::new();
        let lists_results = session.needs_result(call).is_none() && !session.takes_results();
        for branch in state.branches().filter(|_| lists_results)? {
            let question = Question { state: branch.state, call, result: Given::Nothing };
            let answer = session.ask(question).ok()?;
            let Answer::Outcomes(outcomes, _) = &*answer else { return None };
            results.extend(outcomes.iter().map(|(expected, _)| expected.example(&any)));
        }
        Some(results.into_iter().collect())
    }

    fn describe(&self, state: &Possible) -> String {
        let Some(branches) = state.branches() else { return "not known".to_owned() };
        let session = &mut lock(&self.shared).session;
        let shown =
            branches.iter().take(MAX_DESCRIBED).map(|branch| session.describe(branch.state));
        let shown = shown.collect::<Vec<_>>().join(" or ");
        match branches.len().saturating_sub(MAX_DESCRIBED) {
            0 => shown,
            more => format!("{shown} or one of {more} more"),
        }
    }
}

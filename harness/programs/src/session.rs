//! [`Session`]: one process of a model, with the memo of its answers.
//!
//! States, operations and values are numbered, and each question is sent once. [`Session::audit`]
//! repeats some, since a memo is correct only for a pure model.

mod audit;
mod batch;
mod numbers;
mod paths;
mod pitfalls;
mod results;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_vocab::codec::spelling::Spellings;
use danso_vocab::suggest::no_such;
use danso_vocab::{Stop, Value, codec};
use fnv::FnvHashMap;

use crate::model_program::{ModelProgram, ProgramKind};
use crate::process::{Process, Silence, resident_bytes};
use crate::protocol::{self, Driver, Expected, Greeting, Line};

/// The time for the first line, in multiples of the time for a step: the program may be compiled first.
const STARTUP_FACTOR: u32 = 6;

/// How long danso still asks and waits for answers once the time of the check is up.
const OVERTIME: Duration = Duration::from_secs(2);

/// The time between two measurements of the memory.
const MEMORY_INTERVAL: Duration = Duration::from_millis(20);

/// The characters of a value or a line that a message shows.
const MAX_SHOWN: usize = 200;

/// A state, numbered in the order of the program's answers. The first is the initial state.
pub(super) type StateId = u32;

/// An operation with its argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Call {
    f: u32,
    value: u32,
}

/// The `result` of a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Given {
    Nothing,
    Value(u32),
    /// The placeholder with this number.
    Placeholder(u32),
}

/// A step that the program is asked about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Question {
    pub(super) state: StateId,
    pub(super) call: Call,
    pub(super) result: Given,
}

/// The program's answer to a question.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// Results with the next state, and the values that a placeholder was compared with.
    Outcomes(Vec<(Expected, StateId)>, Vec<Value>),
    NeedsResult,
    /// An exception, with its traceback.
    Error(String),
}

impl Answer {
    /// Its results, each with the next state.
    pub(super) fn outcomes(&self) -> &[(Expected, StateId)] {
        if let Answer::Outcomes(outcomes, _) = self { outcomes } else { &[] }
    }
}

/// A question, and the position of one of its outcomes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) question: Question,
    pub(super) outcome: u32,
}

/// Why a question has no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The program cannot be used. The text is a sentence; further lines are its traceback or output.
    Broken(String),
    /// The states need more memory than the limit.
    Memory,
    /// The time of the check is up, and so is its overtime.
    Time,
    /// The model has used the order of a dict, which its states did not include, or has greeted with an
    /// initial state. The check must begin again, after [`Session::restart`].
    Restart,
}

/// Texts of JSON, numbered.
#[derive(Default)]
struct Numbered {
    ids: FnvHashMap<Arc<str>, u32>,
    texts: Vec<Arc<str>>,
}

impl Numbered {
    fn id(&mut self, text: &str) -> u32 {
        if let Some(id) = self.ids.get(text) {
            return *id;
        }
        let (text, id) = (Arc::<str>::from(text), self.texts.len() as u32);
        self.ids.insert(text.clone(), id);
        self.texts.push(text);
        id
    }

    fn text(&self, id: u32) -> &str {
        &self.texts[id as usize]
    }
}

/// A running model.
pub(super) struct Session {
    program: ModelProgram,
    process: Process,
    greeting: Option<Greeting>,
    has_answered: bool,
    /// Once the exchange has failed, it cannot continue.
    failure: Option<Failure>,
    states: Numbered,
    shown: FnvHashMap<StateId, String>,
    names: Numbered,
    /// The operations that need the server's result, and whether they accept a placeholder for it.
    chosen: FnvHashMap<u32, bool>,
    /// The operations that have returned anything, and whether that included an object or a list.
    is_composite: FnvHashMap<u32, bool>,
    /// The first step that led from another state to the state `0`.
    return_to_zero: Option<Question>,
    value_ids: FnvHashMap<Value, u32>,
    values: Vec<String>,
    large_integers: BTreeSet<String>,
    spellings: Spellings,
    memo: FnvHashMap<Question, Arc<Answer>>,
    /// The questions since the last audit.
    unaudited: Vec<Question>,
    repeated: usize,
    batches: batch::Batches,
    paths: paths::Paths,
    measured: Instant,
    stop: Stop,
    /// When the session noticed that it was tripped.
    stopped: Option<Instant>,
    /// The limit of the program's memory plus danso's, in bytes.
    memory: u64,
    is_full: bool,
    /// danso's own memory when the session began.
    baseline: u64,
}

impl Session {
    /// Starts the program without waiting for it.
    pub(super) fn start(program: &ModelProgram) -> Result<Session, Failure> {
        let process = Process::start(&program.kind).map_err(|why| {
            Failure::Broken(format!("the model {} cannot be started: {why}", program.label()))
        })?;
        let mut states = Numbered::default();
        states.id("0");
        Ok(Session {
            program: program.clone(),
            process,
            greeting: None,
            has_answered: false,
            failure: None,
            states,
            shown: FnvHashMap::default(),
            names: Numbered::default(),
            chosen: FnvHashMap::default(),
            is_composite: FnvHashMap::default(),
            return_to_zero: None,
            value_ids: FnvHashMap::default(),
            values: Vec::new(),
            large_integers: BTreeSet::new(),
            spellings: Spellings::default(),
            memo: FnvHashMap::default(),
            unaudited: Vec::new(),
            repeated: 0,
            batches: batch::Batches::default(),
            paths: paths::Paths::default(),
            measured: Instant::now(),
            stop: Stop::new(),
            stopped: None,
            memory: u64::MAX,
            is_full: false,
            baseline: 0,
        })
    }

    /// Discards all states and answers after a [`Failure::Restart`]. False if there was none.
    pub(super) fn restart(&mut self) -> bool {
        if self.failure.take_if(|failure| *failure == Failure::Restart).is_none() {
            return false;
        }
        (self.shown, self.memo, self.unaudited) = Default::default();
        (self.batches, self.paths, self.value_ids) = Default::default();
        self.reset_states();
        true
    }

    fn reset_states(&mut self) {
        self.states = Numbered::default();
        self.states.id(self.greeting.as_ref().and_then(|it| it.init.as_deref()).unwrap_or("0"));
    }

    /// What the program has said about a class, if it is danso's Python driver.
    pub(super) fn driver(&self) -> Option<&Driver> {
        self.greeting.as_ref()?.driver.as_ref()
    }

    /// Whether this is an operation of a Python class whose result the server chooses.
    pub(super) fn chooses(&self, f: &str) -> bool {
        self.driver().is_some_and(|it| it.chosen.iter().any(|name| is_method_of(name, f)))
    }

    /// Whether any step of this operation has changed a state.
    pub(super) fn has_changed_state(&self, f: &str) -> bool {
        let f = self.names.ids.get(f);
        let mut asked = self.memo.iter().filter(|(question, _)| Some(&question.call.f) == f);
        asked.any(|(question, answer)| answer.outcomes().iter().any(|it| it.1 != question.state))
    }

    /// Sets the limits of the following questions.
    pub(super) fn limit(&mut self, stop: &Stop, memory: u64) {
        if self.memo.is_empty() {
            self.baseline = resident_bytes("self");
        }
        (self.stop, self.memory) = (stop.clone(), memory.saturating_add(self.baseline));
        self.stopped = None;
    }

    /// Whether no further question may be asked, however soon each is answered.
    fn is_out_of_time(&mut self) -> bool {
        self.stop.is_tripped() && self.stopped.get_or_insert_with(Instant::now).elapsed() > OVERTIME
    }

    /// Waits until a Python class is loaded. Other programs need not greet.
    pub(super) fn load(&mut self) -> Result<(), Failure> {
        let greets = !matches!(self.program.kind, ProgramKind::Command { .. });
        if !greets || self.has_answered {
            return self.failure.clone().map_or(Ok(()), Err);
        }
        match self.exchange("", &|_| "as it started".to_owned())? {
            Line::Greeting(greeting) => {
                self.greeting = Some(greeting);
                self.reset_states();
            }
            Line::Error(error) => return Err(self.fail(&self.thrown("cannot be loaded", &error))),
            _ => return Err(self.fail(&format!("the model {} did not greet", self.name()))),
        }
        Ok(())
    }

    /// The name of the model.
    pub(super) fn name(&self) -> String {
        self.greeting.as_ref().map_or_else(|| clip(&self.program.label()), |it| clip(&it.name))
    }

    /// The message for an operation that is not among those that the program has listed.
    pub(super) fn lacks(&self, f: &str) -> Option<String> {
        let listed = self.greeting.as_ref()?.operations.as_ref()?;
        let method = f.replace(|c: char| !c.is_alphanumeric(), "_");
        let known: Vec<&str> = listed.iter().map(String::as_str).collect();
        (!listed.iter().any(|name| is_method_of(name, f))).then(|| {
            let unknown = no_such("operation", &clip(f), &known);
            format!("the model {} needs a method `{}`: {unknown}", self.name(), clip(&method))
        })
    }

    /// The operations that the program has declared never to change a state.
    pub(super) fn reads(&self) -> Vec<String> {
        self.greeting.as_ref().map(|greeting| greeting.reads.clone()).unwrap_or_default()
    }

    /// Withdraws that declaration.
    pub(super) fn forget_reads(&mut self) {
        self.greeting.iter_mut().for_each(|greeting| greeting.reads.clear());
    }

    /// The number of an operation with this argument.
    pub(super) fn call(&mut self, f: &str, arg: &Value) -> Call {
        Call { f: self.names.id(f), value: self.value(arg) }
    }

    /// The number of a value.
    pub(super) fn value(&mut self, value: &Value) -> u32 {
        if let Some(id) = self.value_ids.get(value) {
            return *id;
        }
        self.value_ids.insert(value.clone(), self.values.len() as u32);
        self.values.push(self.json(value));
        self.values.len() as u32 - 1
    }

    /// `None` unless the operation is known to need the server's result; then whether a placeholder
    /// may stand for it.
    pub(super) fn needs_result(&self, call: Call) -> Option<bool> {
        self.chosen.get(&call.f).copied()
    }

    /// The operations that are known to need the server's result.
    pub(super) fn needing_results(&self) -> BTreeSet<String> {
        self.chosen.keys().map(|f| self.names.text(*f).to_owned()).collect()
    }

    /// The answer to a question, from the memo if possible.
    pub(super) fn ask(&mut self, question: Question) -> Result<Arc<Answer>, Failure> {
        if let Some(answer) = self.memo.get(&question) {
            return Ok(answer.clone());
        }
        if self.is_out_of_time() {
            return Err(Failure::Time);
        }
        self.check_memory()?;
        let answer = Arc::new(self.send(question)?);
        self.remember(question, answer.clone());
        Ok(answer)
    }

    /// The answer to a question, if it has been asked.
    pub(super) fn known(&self, question: Question) -> Option<&Answer> {
        self.memo.get(&question).map(|answer| &**answer)
    }

    fn remember(&mut self, question: Question, answer: Arc<Answer>) {
        self.paths.add(question, &answer);
        self.memo.insert(question, answer);
        self.unaudited.push(question);
    }

    /// Fails once the memory limit is reached.
    pub(super) fn check_memory(&mut self) -> Result<(), Failure> {
        if !self.is_full && self.measured.elapsed() > MEMORY_INTERVAL {
            (self.is_full, self.measured) = (is_over(&self.process, self.memory), Instant::now());
        }
        if self.is_full { Err(Failure::Memory) } else { Ok(()) }
    }

    /// A question as JSON, without the braces.
    pub(super) fn fields(&self, Question { state, call, result }: Question) -> String {
        let f = codec::json::to_string(&self.names.text(call.f).into());
        let (state, value) = (self.states.text(state), &self.values[call.value as usize]);
        let result = match result {
            Given::Nothing => String::new(),
            Given::Value(id) => format!(r#","result":{}"#, self.values[id as usize]),
            Given::Placeholder(n) => format!(r#","result":"<unknown {n}>","placeholder":true"#),
        };
        format!(r#""state":{state},"f":{f},"value":{value}{result}"#)
    }

    /// Sends a line that is not a single question. An error ends the exchange.
    pub(super) fn request(&mut self, line: &str, doing: &str) -> Result<Line, Failure> {
        match self.exchange(line, &|_| doing.to_owned())? {
            Line::Error(error) => Err(self.fail(&self.thrown(&format!("failed {doing}"), &error))),
            line => Ok(line),
        }
    }

    /// The failure for a wrong answer to such a line.
    pub(super) fn misunderstood(&mut self) -> Failure {
        self.fail(
            "danso's Python code gave a wrong answer; use the module and the binary of one version",
        )
    }

    fn send(&mut self, question: Question) -> Result<Answer, Failure> {
        if self.takes_results() {
            return Ok(self.send_steps(&[question])?.remove(0));
        }
        let Question { state, call, result } = question;
        let line = format!("{{{}}}\n", self.fields(question));
        let doing = |session: &Session| format!("at {}", session.step(question));
        let mut answer = self.exchange(&line, &doing)?;
        if let (Line::Greeting(greeting), None) = (&mut answer, &self.greeting) {
            self.greeting = Some(std::mem::take(greeting));
            if self.takes_results() {
                return Err(self.failure.insert(Failure::Restart).clone());
            }
            answer = self.exchange("", &doing)?;
        }
        match answer {
            Line::Outcomes(outcomes, compared) => {
                let outcomes = outcomes.into_iter().map(|outcome| {
                    let next = outcome.state.map_or(state, |next| self.states.id(&next));
                    if next == 0 && state != 0 {
                        self.return_to_zero.get_or_insert(question);
                    }
                    self.shown.extend(outcome.shown.map(|shown| (next, shown)));
                    (outcome.result, next)
                });
                Ok(Answer::Outcomes(outcomes.collect(), compared))
            }
            Line::NeedsResult { placeholders } if result == Given::Nothing => {
                self.chosen.insert(call.f, placeholders);
                Ok(Answer::NeedsResult)
            }
            Line::Error(error) => Ok(Answer::Error(error)),
            _ => {
                let (name, step) = (self.name(), self.step(question));
                Err(self.fail(&format!(
                    "the model {name} did not answer {step} with a list of outcomes"
                )))
            }
        }
    }

    /// Sends text and reads a line. `doing` says for messages what the program was doing.
    fn exchange(
        &mut self,
        text: &str,
        doing: &dyn Fn(&Session) -> String,
    ) -> Result<Line, Failure> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone());
        }
        let factor = if self.has_answered { 1 } else { STARTUP_FACTOR };
        let (began, timeout) = (Instant::now(), self.program.timeout.saturating_mul(factor));
        let (stop, memory, mut is_full) = (&self.stop, self.memory, false);
        let mut gives_up = |process: &Process| {
            is_full = is_over(process, memory);
            is_full || began.elapsed() > timeout || stop.is_tripped() && began.elapsed() > OVERTIME
        };
        let sent = self.process.send(text.as_bytes(), &mut gives_up);
        let line = sent.and_then(|()| self.process.receive(&mut gives_up)).map(|line| {
            protocol::parse(line).map_err(|why| (clip(&String::from_utf8_lossy(line)), why))
        });
        let (what, fix) = match line {
            Ok(Ok(Line::Restart)) if self.driver().is_some() => {
                return Err(self.failure.insert(Failure::Restart).clone());
            }
            Ok(Ok(line)) => {
                self.has_answered = true;
                return Ok(line);
            }
            Ok(Err((line, why))) => (format!("answered `{line}`"), format!(": {why}")),
            Err(Silence::TooLong) => ("sent a line of more than 64 MiB".to_owned(), String::new()),
            Err(Silence::Ended) => (self.process.ending(), String::new()),
            Err(Silence::Abandoned) if is_full => {
                self.failure = Some(Failure::Memory);
                return Err(Failure::Memory);
            }
            Err(Silence::Abandoned) => {
                let waited = began.elapsed().as_secs_f64();
                let fix = match (self.process.interrupt().map(protocol::parse), &self.program.kind)
                {
                    (Some(Ok(Line::Error(traceback))), _) => format!("\n{traceback}"),
                    (_, ProgramKind::Command { .. }) => ", and flush each answer".to_owned(),
                    _ => String::new(),
                };
                let fix =
                    format!("; if it is only slow, raise its `timeout` (danso help models){fix}");
                (format!("did not answer within {waited:.1} s"), fix)
            }
        };
        Err(self.fail(&format!("the model {} {what} {}{fix}", self.name(), doing(self))))
    }

    /// Ends the exchange with this message and the program's output.
    fn fail(&mut self, message: &str) -> Failure {
        self.failure.insert(Failure::Broken(self.with_output(message))).clone()
    }

    /// A message, followed by what the program has printed.
    pub(super) fn with_output(&self, message: &str) -> String {
        match self.process.output() {
            output if output.is_empty() => message.to_owned(),
            output => format!("{message}\nOutput of the model:\n{output}"),
        }
    }

    /// Why the exchange has ended, if it has.
    pub(super) fn failure(&self) -> Option<&Failure> {
        self.failure.as_ref()
    }

    /// Whether questions were refused for lack of memory.
    pub(super) fn is_full(&self) -> bool {
        self.is_full || self.failure == Some(Failure::Memory)
    }

    /// The numbers of distinct questions and states.
    pub(super) fn size(&self) -> (usize, usize) {
        (self.memo.len(), self.states.texts.len())
    }

    /// A step as users would write it: `hold(2)`.
    pub(super) fn step(&self, Question { call, result, .. }: Question) -> String {
        let value = Some(clip(&self.values[call.value as usize])).filter(|value| value != "null");
        let result = match result {
            Given::Nothing => self.takes_results().then(|| "result=unknown".to_owned()),
            Given::Value(id) => Some(format!("result={}", clip(&self.values[id as usize]))),
            Given::Placeholder(_) => Some("result=a placeholder".to_owned()),
        };
        let arguments: Vec<String> = value.into_iter().chain(result).collect();
        format!("{}({})", clip(self.names.text(call.f)), arguments.join(", "))
    }

    /// The message for an error that the program reported: a sentence, then the traceback.
    fn thrown(&self, what: &str, error: &str) -> String {
        let error = error.trim();
        // Python names the exception last, other languages first.
        let is_python = error.starts_with("Traceback") || error.starts_with("File \"");
        let summary = if is_python { error.lines().last() } else { error.lines().next() };
        let traceback = if error.contains('\n') { format!("\n{error}") } else { String::new() };
        format!("the model {} {what}: {}{traceback}", self.name(), summary.unwrap_or_default())
    }

    /// The message for a question that the program answered with an error.
    pub(super) fn error(&mut self, question: Question) -> String {
        let answer = self.memo.get(&question).cloned();
        let error =
            if let Some(Answer::Error(error)) = answer.as_deref() { error.as_str() } else { "" };
        let state = clip(&self.describe(question.state));
        self.thrown(&format!("failed at {} in the state ({state})", self.step(question)), error)
    }

    /// A state as text.
    pub(super) fn describe(&mut self, state: StateId) -> String {
        let describes = self.greeting.as_ref().is_some_and(|greeting| greeting.describes);
        if describes && !self.shown.contains_key(&state) {
            let line = format!("{{\"state\":{}}}\n", self.states.text(state));
            // A failure is kept, and ends the check.
            if let Ok(Line::Shown(shown)) =
                self.exchange(&line, &|_| "as it described a state".into())
            {
                self.shown.insert(state, shown);
            }
        }
        match self.shown.get(&state) {
            Some(shown) => shown.clone(),
            None if state == 0 && !self.takes_results() => "initial".to_owned(),
            None => self.states.text(state).to_owned(),
        }
    }
}

/// Whether the method with this name performs the operation `f`.
pub(super) fn is_method_of(name: &str, f: &str) -> bool {
    let method = f.chars().map(|c| if c.is_alphanumeric() { c } else { '_' });
    name == f || method.eq(name.strip_suffix('_').unwrap_or(name).chars())
}

/// Whether the program and danso together have more memory than this.
fn is_over(process: &Process, memory: u64) -> bool {
    memory != u64::MAX && process.memory() + resident_bytes("self") > memory
}

/// A text as one short line.
fn clip(text: &str) -> String {
    danso_reports::inert_line(text, MAX_SHOWN)
}

//! [`Session`]: one process of a model, with the memo of its answers.
//!
//! States, operations and values are numbered, and each question is sent once. [`Session::audit`]
//! repeats some, since a memo is correct only for a pure model.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_vocab::suggest::no_such;
use danso_vocab::{Stop, Value, codec};
use fnv::FnvHashMap;

use super::process::{Process, Silence, resident_bytes};
use super::protocol::{self, Expected, Greeting, Line};
use crate::plan::model_program::{ModelProgram, ProgramKind};

/// The time for the first line, in multiples of the time for a step: the program may be compiled first.
const STARTUP_FACTOR: u32 = 6;

/// How long danso still waits for an answer once the time of the check is up.
const OVERTIME: Duration = Duration::from_secs(2);

/// The number of questions between two measurements of the memory.
const MEMORY_INTERVAL: usize = 256;

/// The first questions of a session are repeated until this many have been, however few they are.
const MIN_REPEATED: usize = 200;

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

/// Why a question has no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The program cannot be used. The text is a sentence; further lines are its traceback or output.
    Broken(String),
    /// The states need more memory than the limit.
    Memory,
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
    value_ids: FnvHashMap<Value, u32>,
    values: Vec<String>,
    memo: FnvHashMap<Question, Arc<Answer>>,
    /// The questions since the last audit.
    unaudited: Vec<Question>,
    repeated: usize,
    stop: Stop,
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
            value_ids: FnvHashMap::default(),
            values: Vec::new(),
            memo: FnvHashMap::default(),
            unaudited: Vec::new(),
            repeated: 0,
            stop: Stop::new(),
            memory: u64::MAX,
            is_full: false,
            baseline: 0,
        })
    }

    /// Sets the limits of the following questions.
    pub(super) fn limit(&mut self, stop: &Stop, memory: u64) {
        if self.memo.is_empty() {
            self.baseline = resident_bytes("self");
        }
        (self.stop, self.memory) = (stop.clone(), memory.saturating_add(self.baseline));
    }

    /// Waits until a Python class is loaded. Other programs need not greet.
    pub(super) fn load(&mut self) -> Result<(), Failure> {
        let greets = !matches!(self.program.kind, ProgramKind::Command { .. });
        if !greets || self.has_answered {
            return self.failure.clone().map_or(Ok(()), Err);
        }
        match self.exchange("", &|_| "as it started".to_owned())? {
            Line::Greeting(greeting) => self.greeting = Some(greeting),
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
        let is_known =
            |name: &String| name == f || name.strip_suffix('_').unwrap_or(name) == method;
        let known: Vec<&str> = listed.iter().map(String::as_str).collect();
        (!listed.iter().any(is_known)).then(|| {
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
        self.values.push(protocol::argument(value));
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
        if (self.memo.len() + 1).is_multiple_of(MEMORY_INTERVAL) && !self.is_full {
            self.is_full = is_over(&self.process, self.memory);
        }
        if self.is_full {
            return Err(Failure::Memory);
        }
        let answer = Arc::new(self.send(question)?);
        self.memo.insert(question, answer.clone());
        self.unaudited.push(question);
        Ok(answer)
    }

    fn send(&mut self, question: Question) -> Result<Answer, Failure> {
        let Question { state, call, result } = question;
        let f = codec::json::to_string(&self.names.text(call.f).into());
        let (state_text, value) = (self.states.text(state), &self.values[call.value as usize]);
        let mut line = format!(r#"{{"state":{state_text},"f":{f},"value":{value}"#);
        // Writing to a string cannot fail.
        let _ = match result {
            Given::Nothing => writeln!(line, "}}"),
            Given::Value(id) => writeln!(line, r#","result":{}}}"#, self.values[id as usize]),
            Given::Placeholder(n) => {
                writeln!(line, r#","result":"<unknown {n}>","placeholder":true}}"#)
            }
        };
        let doing = |session: &Session| format!("at {}", session.step(question));
        let mut answer = self.exchange(&line, &doing)?;
        if let (Line::Greeting(greeting), None) = (&mut answer, &self.greeting) {
            self.greeting = Some(std::mem::take(greeting));
            answer = self.exchange("", &doing)?;
        }
        match answer {
            Line::Outcomes(outcomes, compared) => {
                let outcomes = outcomes.into_iter().map(|outcome| {
                    let next = outcome.state.map_or(state, |next| self.states.id(&next));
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
            Given::Nothing => None,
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
            None if state == 0 => "initial".to_owned(),
            None => self.states.text(state).to_owned(),
        }
    }

    /// Repeats one in `share` of the new questions, the last first, and fails if an answer differs.
    pub(super) fn audit(&mut self, share: usize) -> Result<(), Failure> {
        let asked = std::mem::take(&mut self.unaudited);
        let wanted = (asked.len() / share).max(MIN_REPEATED.saturating_sub(self.repeated));
        let stride = (asked.len() / wanted.max(1)).max(1);
        for (count, &question) in
            asked.iter().rev().step_by(stride).cycle().take(wanted).enumerate()
        {
            if count >= MIN_REPEATED && self.stop.is_tripped() {
                break;
            }
            self.repeated += 1;
            let (first, again) = (self.memo[&question].clone(), self.send(question)?);
            if *first != again && !matches!((&*first, &again), (Answer::Error(_), Answer::Error(_)))
            {
                let state = clip(&self.describe(question.state));
                let (first, again) = (self.summary(&first), self.summary(&again));
                let (name, step) = (self.name(), self.step(question));
                return Err(self.fail(&format!(
                    "the model {name} is not pure: {step} in the state ({state}) gave first {first}, \
                     then {again}; a step must depend only on the state and the operation, not on \
                     time, chance or variables outside of the state"
                )));
            }
        }
        Ok(())
    }

    fn summary(&mut self, answer: &Answer) -> String {
        match answer {
            Answer::Outcomes(outcomes, _) if outcomes.is_empty() => "no outcome".to_owned(),
            Answer::Outcomes(outcomes, _) => {
                let each = outcomes.iter().take(3).map(|(result, next)| {
                    format!(
                        "{} with the next state ({})",
                        result.example(&"any".into()),
                        self.describe(*next)
                    )
                });
                clip(&each.collect::<Vec<_>>().join(" or "))
            }
            Answer::NeedsResult => "a request for the result".to_owned(),
            Answer::Error(error) => {
                format!("the error {}", clip(error.lines().last().unwrap_or_default()))
            }
        }
    }
}

/// Whether the program and danso together have more memory than this.
fn is_over(process: &Process, memory: u64) -> bool {
    memory != u64::MAX && process.memory() + resident_bytes("self") > memory
}

/// A text as one short line.
fn clip(text: &str) -> String {
    danso_reports::inert_line(text, MAX_SHOWN)
}

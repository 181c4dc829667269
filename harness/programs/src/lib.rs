//! Models that are programs: linearizability and eventual consistency against a model in another
//! process, which is a Python class, a command or a socket.
//!
//! | module | content |
//! | --- | --- |
//! | [`model_program`] | the program, as users name it and as plans store it |
//! | `process.rs`, `driver/` | the process, and the program in it that serves a Python class |
//! | `protocol.rs` | its answers |
//! | `session.rs` | its questions, their memo, and the test for purity |
//! | `steps.rs` | the program as a `Model` |
//! | `guesses.rs` | results that the server chose and no client received |
//! | `decide.rs` | the passes over a history |
//! | `ids.rs`, `solver.rs` | such results for a Python class, by symbolic execution |
//! | `replay.rs` | confirms a verdict on a Python object that is never copied |
//! | `reads.rs` | a wrong `reads = true` |
//! | `convergence.rs` | eventual consistency, which it reduces to these checks |
//!
//! **A Python model.** `driver/` serves the class; a new file there needs an entry in `DRIVER` of
//! `process.rs`. The search works on copies of states, so `replay.rs` confirms its verdict. `ids.rs` gives
//! keys with unknown ids to `driver/ids/`, which executes the model symbolically: its summaries only
//! refute, and its orders are replayed.
//!
//! **Models in other languages.** `session/results.rs` sends steps with their results, and `guesses.rs`
//! serves the programs that list outcomes.
//!
//! The memory limit covers the search together with the program, and memory grows with the number of
//! distinct states. In Python, containers of numbers, text and tuples are several times faster than
//! containers of objects. There are no certificates, since `danso verify` would have to trust the
//! program.
//!
//! **Tests.** They run the binary, so they are in `harness/cli/tests/it/models/`. There, `oracle.py`
//! compares symbolic execution with brute force. `ci/test models::` runs them.

mod convergence;
mod decide;
mod guesses;
mod ids;
pub mod model_program;
mod output;
mod process;
mod protocol;
mod reads;
mod replay;
mod session;
mod solver;
mod steps;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use danso_checkers::linearizable::{self, Algorithm, Linearizability, RemovalRules};
use danso_engine::target::script::quote_words;
use danso_record::stat::COMPARED;
use danso_vocab::codec::spelling::Spellings;
use danso_vocab::{
    Anomaly, Call, Checker, Finding, History, Limits, Model, Name, Op, OpId, Ret, Status, Stop,
    Value, Verdict,
};

use self::decide::{Decision, NAME};
use self::model_program::ModelProgram;
use self::session::{Answer, Failure, Given, Question, Session, is_method_of};
use self::steps::{Notes, Shared, lock};

pub use self::convergence::{Convergence, WRONG_FINAL_STATE};

/// The statistic of a finding that is `unknown` because the model is broken.
const MODEL_ERRORS: &str = "model-errors";

/// Before a verdict other than `invalid`, one in this many steps is asked again; otherwise all
/// are, or a few thousand for a Python class.
const AUDITED_SHARE: usize = 32;

/// Why a program cannot serve as a model.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ProgramError(String);

/// Whether the program that a plan names may be started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trust {
    /// The user runs this plan, or has given `--trust`.
    Granted,
    /// No program that a run folder names is started.
    Withheld,
}

impl Trust {
    /// The meaning of `--trust`.
    pub fn from_flag(is_given: bool) -> Trust {
        if is_given { Trust::Granted } else { Trust::Withheld }
    }
}

/// Decides linearizability against a program. Its clones share one process, which starts when it is
/// first needed and serves all their checks.
#[derive(Clone)]
pub struct ProgramChecker {
    connection: Arc<Connection>,
    trust: Trust,
    algorithm: Algorithm,
    /// The time after which a check is `unknown`, and whether its one key gets a solver.
    time: Option<Duration>,
    prefers_solver: bool,
    /// Those of the file. Parts of its history no longer have them.
    pub large_integers: BTreeSet<String>,
}

struct Connection {
    program: ModelProgram,
    /// Locked for a whole check.
    running: Mutex<Option<Arc<Mutex<Shared>>>>,
    name: OnceLock<&'static str>,
    /// The operations that the test file declares to be reads.
    reads: OnceLock<Vec<Name>>,
    /// Those of all histories so far, for each new session.
    spellings: Mutex<Spellings>,
}

impl ProgramChecker {
    /// A checker that has started nothing yet.
    pub fn new(program: ModelProgram, trust: Trust) -> ProgramChecker {
        let connection = Connection {
            program,
            running: Mutex::default(),
            name: OnceLock::new(),
            reads: OnceLock::new(),
            spellings: Mutex::default(),
        };
        ProgramChecker {
            connection: Arc::new(connection),
            trust,
            algorithm: Algorithm::Auto,
            time: None,
            prefers_solver: false,
            large_integers: BTreeSet::new(),
        }
    }

    /// Names the operations that the test file declares to be reads. Only the first call counts.
    pub fn declare_reads(&self, reads: Vec<Name>) {
        self.connection.reads.get_or_init(|| reads);
    }

    /// Learns which numbers of a history were texts, also for the checks of its parts.
    pub fn add_spellings(&self, history: &History) {
        lock(&self.connection.spellings).extend(Spellings::of_history(history));
    }

    /// Its program.
    pub fn program(&self) -> &ModelProgram {
        &self.connection.program
    }

    /// Starts the program without waiting for it.
    ///
    /// # Errors
    /// If it cannot be started.
    pub fn start(&self) -> Result<(), ProgramError> {
        self.with_session(|_| Ok(())).map_err(error)
    }

    /// Waits until the program is ready.
    ///
    /// # Errors
    /// If it cannot be started, or its class cannot be loaded.
    pub fn load(&self) -> Result<(), ProgramError> {
        self.with_session(|shared| lock(shared).session.load()).map_err(error)
    }

    fn with_session<T>(
        &self,
        work: impl Fn(&Arc<Mutex<Shared>>) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        assert_eq!(self.trust, Trust::Granted, "an untrusted program is never started");
        let mut running = lock(&self.connection.running);
        let shared = match running.take() {
            Some(shared) => shared,
            None => {
                let session = Session::start(self.program())?;
                Arc::new(Mutex::new(Shared {
                    session,
                    notes: Notes::default(),
                    reached_limit: false,
                }))
            }
        };
        lock(&shared).session.set_spellings(&lock(&self.connection.spellings));
        let mut result = work(&shared);
        while lock(&shared).session.restart() {
            lock(&shared).notes = Notes::default();
            result = work(&shared);
        }
        // A session that ran out of memory is ended, so the next check has all of it.
        let is_full = lock(&shared).session.is_full();
        *running = (!is_full).then_some(shared);
        result
    }

    fn decide(
        &self,
        shared: &Arc<Mutex<Shared>>,
        history: &History,
        limits: &Limits,
    ) -> Result<Finding, Failure> {
        let lacking = |session: &Session| {
            let used: BTreeSet<&str> =
                history.ops().filter(|op| op.status() != Status::Fail).map(|op| op.f()).collect();
            let lacks = used.into_iter().find_map(|f| session.lacks(f));
            lacks.map_or(Ok(()), |why| Err(Failure::Broken(why)))
        };
        let name = {
            let session = &mut lock(shared).session;
            session.limit(&limits.stop, limits.memory);
            session.set_large_integers(&self.large_integers);
            session.load()?;
            lacking(session)?;
            session.learn_forms(history);
            // `Model::name` is static. This happens once for each program.
            *self.connection.name.get_or_init(|| session.name().leak())
        };
        let decision = Decision { shared, name, algorithm: self.algorithm, limits };
        lock(shared).reached_limit = false;
        let decide = if self.prefers_solver { ids::decide_with_solver } else { ids::decide };
        let decided = match self.time {
            Some(time) => ids::within(&decision, time, |it| decide(it, history)).0,
            None => decide(&decision, history),
        };
        let decided =
            decided.and_then(|finding| self.unless_reads_explain(&decision, history, finding));
        // A command greets with its first answer, after `name` was set. Merging uses the new name.
        let decided = decided.map(|finding| decision.merge(history, vec![finding]));
        let Shared { session, reached_limit, .. } = &mut *lock(shared);
        let (steps, states) = session.size();
        let mut finding = match decided {
            Err(Failure::Memory) => Finding::unknown(NAME, ""),
            Err(Failure::Time) => Finding::unknown(NAME, "time was up"),
            decided => decided?,
        };
        if session.failure().is_none() {
            session.audit(if finding.verdict == Verdict::Invalid { 1 } else { AUDITED_SHARE })?;
            if session.takes_results() && finding.verdict == Verdict::Invalid {
                session.require_unknown_results(history)?;
            }
            if session.driver().is_some() {
                finding
                    .anomalies
                    .iter()
                    .try_for_each(|it| replay::refusal(session, history, it))?;
            }
        }
        if finding.verdict == Verdict::Invalid {
            finding.reason.extend(spread_lists(session, history));
        }
        finding.reason.extend(session.warning_of_zero().map(|it| format!("; warning: {it}")));
        if finding.verdict == Verdict::Valid
            && compares_none(session, history.ops().filter(|op| op.is_ok()))?
        {
            mark_uncompared(&mut finding);
        }
        let is_limited = session.is_full() || limits.stop.is_tripped() || *reached_limit;
        if finding.verdict == Verdict::Unknown && is_limited {
            if session.is_full() {
                finding.reason =
                    format!("the memory limit of {} MiB was reached", limits.memory >> 20);
            }
            let flag = if limits.stop.is_tripped() && !session.is_full() {
                "--timeout"
            } else {
                "--memory"
            };
            finding.reason += &format!(
                "; the model has reached {states} distinct states: use more keys with fewer operations \
                 each, or fewer clients, keep only what results depend on in the state, or raise {flag}"
            );
        }
        let finding = session.with_ambiguous_numbers(finding);
        Ok(finding.stat("model-steps", steps as u64).stat("model-states", states as u64))
    }

    /// The finding, unless each of its anomalies may be caused by a wrong `reads = true`.
    fn unless_reads_explain(
        &self,
        decision: &Decision<'_>,
        history: &History,
        mut finding: Finding,
    ) -> Result<Finding, Failure> {
        let declared = self.connection.reads.get().filter(|_| !finding.anomalies.is_empty());
        let changes = |f: &&str| lock(decision.shared).session.has_changed_state(f);
        let wrong: Vec<&str> =
            declared.into_iter().flatten().map(|f| &**f).filter(changes).collect();
        let Some(first) = wrong.first() else { return Ok(finding) };
        let mut confirmed = Vec::new();
        for anomaly in std::mem::take(&mut finding.anomalies) {
            match reads::as_unknown(history, &anomaly, &wrong) {
                Some(key) if ids::decide(decision, &key)?.verdict != Verdict::Invalid => {}
                _ => confirmed.push(anomaly),
            }
        }
        let (stats, violated) = (finding.stats, confirmed.len() as u64);
        let finding = match confirmed.is_empty() {
            true => Finding::unknown(NAME, reads::reason(first)),
            false => Finding::invalid(NAME, confirmed),
        };
        Ok(Finding { stats, ..finding }.stat("keys-violated", violated))
    }
}

/// Whether the model is a class whose method for `f` says nothing about its result.
fn is_void(session: &Session, f: &str) -> bool {
    session.driver().is_some_and(|driver| driver.void.iter().any(|name| is_method_of(name, f)))
}

/// Whether the model ignores the results of all these operations.
fn compares_none<'h>(
    session: &mut Session,
    ops: impl Iterator<Item = Op<'h>>,
) -> Result<bool, Failure> {
    let mut kinds = BTreeSet::new();
    for op in ops.filter(|op| kinds.insert(op.f_id())) {
        if !(is_void(session, op.f()) || session.takes_results() && session.ignores_result(op)?) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A note about a list that became several arguments, although the first parameter could take it.
fn spread_lists(session: &Session, history: &History) -> Option<String> {
    let gets_list =
        |name| history.ops().any(|op| is_method_of(name, op.f()) && op.arg().list().is_some());
    let (name, first) = session.driver()?.ambiguous.iter().find(|(name, _)| gets_list(name))?;
    Some(format!(
        "; a list that fits the parameters of `{name}` is spread over them: write `{first}: list` to receive it whole"
    ))
}

/// Records that the checker of a finding has compared nothing.
fn mark_uncompared(finding: &mut Finding) {
    if finding.verdict == Verdict::Valid {
        finding.stats.insert(COMPARED.into(), 0);
    }
}

fn error(failure: Failure) -> ProgramError {
    ProgramError(message(failure))
}

fn message(failure: Failure) -> String {
    match failure {
        Failure::Broken(message) => message,
        Failure::Memory => "the model needs more memory than the limit; raise --memory".to_owned(),
        Failure::Time => "the model needs more time than the limit; raise --timeout".to_owned(),
        Failure::Restart => unreachable!("`with_session` begins again"),
    }
}

/// A model of which nothing is known, so that only operations without an effect may be removed.
struct Opaque;

impl Model for Opaque {
    type State = ();

    fn name(&self) -> &'static str {
        "program"
    }

    fn init(&self) {}

    fn step(&self, (): &(), _: &str, _: &Value, _: Ret<'_>) -> Option<()> {
        Some(())
    }
}

impl Checker for ProgramChecker {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        linearizable::linearizable(Opaque).decides()
    }

    fn anomalies(&self) -> &'static [&'static str] {
        linearizable::ANOMALIES
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if self.trust == Trust::Withheld {
            let model = quote_words([self.program().option().as_str()]);
            let why = format!(
                "the model of this run is a program, {model}, which danso did not start; if you trust \
                 the run folder, add --trust"
            );
            return Finding::unknown(NAME, why);
        }
        self.add_spellings(history);
        let finding = self.with_session(|shared| self.decide(shared, history, limits));
        finding.unwrap_or_else(|failure| {
            Finding::unknown(NAME, message(failure)).stat(MODEL_ERRORS, 1)
        })
    }
}

impl Linearizability for ProgramChecker {
    fn decide_by(&mut self, algorithm: Algorithm) {
        self.algorithm = algorithm;
    }

    fn standalone(
        &self,
        history: &History,
        anomaly: &Anomaly,
        limits: &Limits,
    ) -> Option<Vec<u32>> {
        // There is a name once the program has been started.
        let (name, algorithm) = (*self.connection.name.get()?, self.algorithm);
        let rows = self.with_session(|shared| {
            lock(shared).session.limit(&limits.stop, limits.memory);
            Ok(ids::standalone(&Decision { shared, name, algorithm, limits }, history, anomaly))
        });
        rows.ok().flatten()
    }

    fn removal_rules(&self, history: &History, about: &[OpId], cut: bool) -> RemovalRules {
        linearizable::linearizable(Opaque).removal_rules(history, about, cut)
    }
}

impl ProgramChecker {
    /// Tries the program before a run: it must know all operations in `names`, and answer the first
    /// of `calls` of each kind in the initial state. Returns warnings.
    ///
    /// # Errors
    /// If it does not, is not pure, or changes its state in one of the `declared` reads.
    pub fn rehearse(
        &self,
        names: &[&str],
        declared: &[Name],
        calls: &[Call],
    ) -> Result<Vec<String>, ProgramError> {
        for call in calls {
            let known = &mut lock(&self.connection.spellings);
            let own = known.of_argument(&call.arg);
            known.extend(own);
        }
        let rehearsal = |shared: &Arc<Mutex<Shared>>| {
            let session = &mut lock(shared).session;
            let lacking = |session: &Session| names.iter().find_map(|f| session.lacks(f));
            session.limit(&Stop::new(), Limits::default().memory);
            session.load()?;
            let mut tried = BTreeSet::new();
            for call in calls.iter().filter(|call| tried.insert(&call.f)) {
                let call = session.call(&call.f, &call.arg);
                let question = Question { state: 0, call, result: Given::Nothing };
                if matches!(*session.ask(question)?, Answer::Error(_)) && lacking(session).is_none()
                {
                    let message = session.error(question);
                    return Err(Failure::Broken(session.with_output(&message)));
                }
            }
            lacking(session).map_or_else(|| session.audit(1), |why| Err(Failure::Broken(why)))?;
            let read = |f: &str| declared.iter().map(|read| &**read).find(|read| *read == f);
            let calls: Vec<_> =
                calls.iter().map(|it| (session.call(&it.f, &it.arg), read(&it.f))).collect();
            reads::rehearse(session, &calls)?;
            let void = declared.iter().filter(|f| is_void(session, f));
            let warning = |f| {
                format!(
                    "the model returns nothing for the read {f}: add a `return`, so that its results are compared"
                )
            };
            Ok(void.map(warning).chain(session.warning_of_zero()).collect())
        };
        self.with_session(rehearsal).map_err(error)
    }
}

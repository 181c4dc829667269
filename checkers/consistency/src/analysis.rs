//! [`Analysis`]: a history whose levels are decided, and the choice of the algorithm for each kind of
//! object.

use std::cell::{OnceCell, RefCell};

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::late::{MISSING, PERMANENT, STATES, stat};
use danso_checkers_common::limits::CheckError;
use danso_linearizable::linearizable::Linearizability;
use danso_vocab::{Anomaly, Finding, History, Limits, Progress, Verdict};
use rustc_hash::FxHashMap;

use super::convergence::{self, ConvergenceParams};
use super::counterexample::minimal_counterexample;
use super::entries::{Entries, EntriesError};
use super::execution::ImplicitValues;
use super::ids::OpIdx;
use super::object::ObjectKind;
use super::reads_from::{GUESSES, ReadsFrom};
use super::replay::{self, Replay};
use super::rule::{Rule, Visibility};
use super::sessions::ranks;
use super::{counters, explain, greedy_order, locality, prefix, visibility};

/// Whether a level allows a history.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Decision {
    Holds,
    Violated(Box<Anomaly>),
    /// It is not known, for this reason.
    Undecided(String),
}

impl Decision {
    pub(super) fn violated(anomaly: Anomaly) -> Decision {
        Decision::Violated(Box::new(anomaly))
    }
}

/// The object whose levels are decided, and their parameters.
#[derive(Clone, Copy)]
pub(super) struct ObjectSpec<'a> {
    pub(super) kind: ObjectKind,
    /// Decides its linearizability.
    pub(super) model: &'a dyn Linearizability,
    /// Decides its sequential consistency, if it has a sequential specification.
    pub(super) replay: Option<&'a dyn Replay>,
    pub(super) implicit: ImplicitValues<'a>,
    pub(super) convergence: ConvergenceParams,
    /// The greatest staleness that is allowed, in nanoseconds.
    pub(super) staleness: Option<u64>,
}

/// A history with what several levels need, each part of which is computed once and on demand.
pub(super) struct Analysis<'a> {
    pub(super) object: ObjectSpec<'a>,
    pub(super) history: &'a History,
    /// The history in the notation of the model.
    pub(super) translated: &'a History,
    pub(super) limits: &'a Limits,
    /// The operations on registers if no value was written twice, and otherwise.
    unique: OnceCell<Option<ReadsFrom<'a>>>,
    repeated: OnceCell<Result<ReadsFrom<'a>, CheckError>>,
    entries: OnceCell<Result<Entries, EntriesError>>,
    linearizability: OnceCell<Finding>,
    /// The result of [`replay::find_violation`], if the object has a specification.
    replayed: OnceCell<Option<Result<Option<Vec<Row>>, CheckError>>>,
    has_ties: OnceCell<bool>,
    /// Whether a fast path found one order of all operations on registers.
    is_sequential: OnceCell<bool>,
    notes: RefCell<Vec<String>>,
    /// The findings about convergence whose last reads lack something.
    lacking: RefCell<Vec<Finding>>,
}

impl<'a> Analysis<'a> {
    pub(super) fn new(
        object: ObjectSpec<'a>,
        history: &'a History,
        translated: &'a History,
        limits: &'a Limits,
    ) -> Analysis<'a> {
        Analysis {
            object,
            history,
            translated,
            limits,
            unique: OnceCell::new(),
            repeated: OnceCell::new(),
            entries: OnceCell::new(),
            linearizability: OnceCell::new(),
            replayed: OnceCell::new(),
            has_ties: OnceCell::new(),
            is_sequential: OnceCell::new(),
            notes: RefCell::default(),
            lacking: RefCell::default(),
        }
    }

    /// Adds what users should know about the levels that hold.
    pub(super) fn note(&self, text: String) {
        self.notes.borrow_mut().push(text);
    }

    pub(super) fn into_notes(self) -> Vec<String> {
        self.notes.into_inner()
    }

    /// The finding about linearizability.
    pub(super) fn linearizability(&self) -> &Finding {
        self.linearizability.get_or_init(|| self.object.model.check(self.translated, self.limits))
    }

    /// Whether an operation began at the very time at which the one before it in its process ended.
    /// Linearizability treats such operations as concurrent, while other levels respect their
    /// session order.
    pub(super) fn has_ties(&self) -> bool {
        *self.has_ties.get_or_init(|| {
            // Most processes have small numbers.
            let (mut ends, mut others) = ([0; 1 << 10], FxHashMap::default());
            self.history.ops().any(|op| {
                let process = op.process().0;
                let last = match ends.get_mut(process as usize) {
                    Some(last) => last,
                    None => others.entry(process).or_default(),
                };
                std::mem::replace(last, op.res_rank()) > op.inv_rank()
            })
        })
    }

    /// Whether replicas converge, to what was written last if `last_wins`.
    pub(super) fn decide_convergence(&self, last_wins: bool) -> Decision {
        let ObjectSpec { kind, implicit, convergence: params, .. } = self.object;
        let finding =
            convergence::check(kind, last_wins, self.history, implicit, params, self.limits);
        if stat(&finding, MISSING) > 0 {
            self.lacking.borrow_mut().push(finding.clone());
        }
        match finding.verdict {
            Verdict::Valid => self.unwritten_read().unwrap_or(Decision::Holds),
            Verdict::Unknown => match self.unwritten_read() {
                Some(decision) => decision,
                None => self.undecided(finding.reason),
            },
            // A write of unknown outcome may have taken effect between two of the last reads.
            Verdict::Invalid => {
                let mut duplicates =
                    finding.anomalies.iter().filter(|it| it.name == "duplicate-element");
                let duplicate = duplicates.next().map(|anomaly| anomaly.because.clone());
                let decision = finding.anomalies.into_iter().next().map(Decision::violated);
                let decision = self
                    .unless_linearizable(decision.unwrap_or(Decision::Undecided(finding.reason)));
                if let (Decision::Holds, Some(duplicate)) = (&decision, duplicate) {
                    self.note(format!("{duplicate} (an anomaly with the model g-set or set-full)"));
                }
                decision
            }
        }
    }

    /// The finding of all levels, with the statistics of what later reads could change.
    pub(super) fn with_missing(&self, finding: Finding) -> Finding {
        let lacking = self.lacking.borrow();
        if lacking.is_empty() || finding.verdict == Verdict::Valid {
            return finding;
        }
        let most = |name: &str| lacking.iter().map(|it| stat(it, name)).max().unwrap_or(0);
        let is_other =
            |anomaly: &&Anomaly| !lacking.iter().any(|it| it.anomalies.contains(anomaly));
        let permanent = most(PERMANENT)
            + finding.anomalies.iter().filter(is_other).count() as u64
            + u64::from(matches!(self.unwritten_read(), Some(Decision::Violated(_))));
        finding.stat(MISSING, most(MISSING)).stat(STATES, most(STATES)).stat(PERMANENT, permanent)
    }

    /// The decision for every level if an operation shows what no other one can have written.
    fn unwritten_read(&self) -> Option<Decision> {
        let anomaly = match self.object.kind {
            ObjectKind::Register => match self.reads_from().ok()?.unwritten_read() {
                Ok(anomaly) => anomaly?,
                Err(error) => return Some(Decision::Undecided(error.into())),
            },
            ObjectKind::Log | ObjectKind::GrowingSet => match self.entries() {
                Err(EntriesError::Violated(anomaly)) => (**anomaly).clone(),
                _ => return None,
            },
            _ => return None,
        };
        // Logs may converge after their entries had another order.
        (anomaly.name != "conflicting-order").then_some(Decision::violated(anomaly))
    }

    fn unique(&self) -> Option<&ReadsFrom<'a>> {
        let new = || ReadsFrom::from_unique_values(self.history, self.object.implicit);
        self.unique.get_or_init(new).as_ref()
    }

    fn reads_from(&self) -> Result<&ReadsFrom<'a>, &CheckError> {
        if let Some(unique) = self.unique() {
            return Ok(unique);
        }
        self.repeated.get_or_init(|| ReadsFrom::new(self.history, self.object.implicit)).as_ref()
    }

    fn entries(&self) -> &Result<Entries, EntriesError> {
        self.entries.get_or_init(|| Entries::new(self.object.kind, self.history, false))
    }

    /// Whether the history is linearizable in a way that implies all other levels.
    fn satisfies_all_levels(&self) -> bool {
        self.linearizability().verdict == Verdict::Valid && !self.has_ties()
    }

    fn unless_linearizable(&self, decision: Decision) -> Decision {
        if self.satisfies_all_levels() { Decision::Holds } else { decision }
    }

    /// The decision if the algorithm of a level gave up.
    fn undecided(&self, reason: impl Into<String>) -> Decision {
        self.unless_linearizable(Decision::Undecided(reason.into()))
    }

    /// Whether a level allows the history. Its violation has this name.
    pub(super) fn decide(&self, name: &'static str, rule: Rule) -> Decision {
        match self.object.kind {
            ObjectKind::Register => self.decide_registers(name, rule),
            ObjectKind::Log | ObjectKind::GrowingSet => self.decide_entries(name, rule.visibility),
            ObjectKind::GrowingCounter => self.decide_counters(name, rule.visibility),
            _ => self.decide_by_replay(name),
        }
    }

    /// Whether a fast path finds one order of all operations on registers.
    fn is_quickly_sequential(&self) -> bool {
        *self.is_sequential.get_or_init(|| match self.unique() {
            Some(unique) => {
                unique.only_execution().is_some_and(|it| greedy_order::finds_order(&it))
            }
            None => {
                let (implicit, stop) = (self.object.implicit, &self.limits.stop);
                !self.has_ties() && locality::is_linearizable(self.history, implicit, stop)
            }
        })
    }

    /// The fast paths for registers with unique values that cost less than an order of all operations.
    fn try_fast_paths(&self, name: &'static str, rule: Rule) -> Option<Decision> {
        if self.is_sequential.get() == Some(&true) {
            return Some(Decision::Holds);
        }
        let unique = self.unique()?;
        let execution = unique.only_execution()?;
        if let Visibility::Session(guarantee) = rule.visibility {
            let holds = ranks::finds_orders(&execution, guarantee, self.limits);
            return holds.then_some(Decision::Holds);
        }
        let (length, found) = prefix::find_violation(&execution, rule, self.limits)?;
        let prefix = unique.subset(&indices(length).collect::<Vec<_>>());
        Some(Decision::violated(self.counterexample(name, &prefix, &found, rule)))
    }

    /// Decides a level for registers.
    fn decide_registers(&self, name: &'static str, rule: Rule) -> Decision {
        if let Some(decision) = self.try_fast_paths(name, rule) {
            return decision;
        }
        if self.is_quickly_sequential() {
            return Decision::Holds;
        }
        let reads_from = match self.reads_from() {
            Ok(reads_from) => reads_from,
            Err(error) => return self.fall_back_to_replay(name, rule, error.to_string()),
        };
        match reads_from.unwritten_read() {
            Ok(None) => {}
            Ok(Some(anomaly)) => return Decision::violated(anomaly),
            Err(error) => return Decision::Undecided(error.into()),
        }
        match (reads_from.find_violation(rule, self.limits), reads_from.ambiguity()) {
            (Ok(None), None) => Decision::Holds,
            (Ok(None), Some(ambiguity)) => {
                let holds = |guess| {
                    reads_from.find_violation_with(Some(guess), rule, self.limits) == Ok(None)
                };
                if (0..GUESSES).any(holds) {
                    return Decision::Holds;
                }
                self.fall_back_to_replay(name, rule, ambiguity.to_owned())
            }
            (Ok(Some(found)), _) => {
                Decision::violated(self.counterexample(name, reads_from, &found, rule))
            }
            (Err(limit), _) => self.undecided(limit),
        }
    }

    /// Decides a level for registers if the writes that reads show are not known: one order of all
    /// operations is enough for each level, and necessary for sequential consistency.
    fn fall_back_to_replay(&self, name: &'static str, rule: Rule, reason: String) -> Decision {
        let replay = |replay| replay::find_violation(replay, self.translated, self.limits);
        match self.replayed.get_or_init(|| self.object.replay.map(replay)) {
            Some(Ok(None)) => Decision::Holds,
            Some(Ok(Some(rows))) if rule.visibility == Visibility::Sequential => {
                Decision::violated(explain::unexplained_results(name, self.history, rows))
            }
            _ => self.undecided(reason),
        }
    }

    /// Decides a level for logs and growing sets.
    fn decide_entries(&self, name: &'static str, visibility: Visibility) -> Decision {
        let entries = match self.entries() {
            Ok(entries) => entries,
            Err(EntriesError::Violated(anomaly)) => return Decision::violated((**anomaly).clone()),
            Err(EntriesError::Undecided(error)) => return self.undecided(error.to_string()),
        };
        let find_violation = |it: &Entries| visibility::find_violation(it, visibility, self.limits);
        let ambiguity = match (find_violation(entries), &entries.ambiguity) {
            (Ok(None), None) => return Decision::Holds,
            (Ok(Some(cycle)), _) => {
                return Decision::violated(entries.anomaly(name, self.history, &cycle));
            }
            (Ok(None), Some(ambiguity)) => ambiguity,
            (Err(limit), _) => return self.undecided(limit),
        };
        match Entries::new(self.object.kind, self.history, true).map(|it| find_violation(&it)) {
            Ok(Ok(None)) => Decision::Holds,
            _ => self.undecided(ambiguity),
        }
    }

    /// Decides a level for growing counters.
    fn decide_counters(&self, name: &'static str, visibility: Visibility) -> Decision {
        let initial = self.object.implicit.initial.int().unwrap_or_default().into();
        match counters::find_violation(name, self.history, visibility, initial) {
            Ok(Some(anomaly)) => Decision::violated(anomaly),
            Ok(None) if visibility == Visibility::Sequential => self.decide_by_replay(name),
            Ok(None) => Decision::Holds,
            Err(error) => self.undecided(error),
        }
    }

    /// Decides whether one order of all operations explains their results.
    fn decide_by_replay(&self, name: &'static str) -> Decision {
        if self.satisfies_all_levels() {
            return Decision::Holds;
        }
        let Some(replay) = self.object.replay else {
            return Decision::Undecided("this object has no sequential specification".to_owned());
        };
        match replay::find_violation(replay, self.translated, self.limits) {
            Ok(None) => Decision::Holds,
            Ok(Some(rows)) => {
                Decision::violated(explain::unexplained_results(name, self.history, &rows))
            }
            Err(error) => Decision::Undecided(error.into()),
        }
    }

    /// The anomaly of the fewest operations on registers that violate a level.
    fn counterexample(
        &self,
        name: &'static str,
        reads_from: &ReadsFrom<'_>,
        found: &[OpIdx],
        rule: Rule,
    ) -> Anomaly {
        let limits = Limits { progress: Progress::default(), ..self.limits.clone() };
        let is_violated =
            |part: &ReadsFrom<'_>| matches!(part.find_violation(rule, &limits), Ok(Some(_)));
        let part = minimal_counterexample(reads_from, found, &limits, &is_violated);
        match part.only_execution() {
            Some(execution) => {
                explain::register_anomaly(name, self.history, &execution, rule.scope)
            }
            None => explain::unexplained_reads(name, self.history, &part.rows()),
        }
    }
}

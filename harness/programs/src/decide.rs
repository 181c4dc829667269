//! [`Decision`]: the passes that decide a history against a program.
//!
//! Most histories need one pass. If it had doubtful steps (see `steps.rs`), a second one with the
//! other bias follows. Keys on which a result must be guessed (see `guesses.rs`) are decided one by
//! one: first with the likely guesses, which suffice to find an order, then with all of them. For
//! a Python class, `ids.rs` decides these keys instead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use danso_checkers::linearizable;
use danso_checkers::linearizable::{Algorithm, Details, Linearizability};
use danso_checkers::shrink::{Restricted, restrict};
use danso_vocab::{Anomaly, Finding, History, Limits, Op, Status, UnknownCause, Value, Verdict};

use crate::session::Failure;
use crate::steps::{Bias, Doubt, Guesses, Notes, Shared, Steps, lock};
use crate::{guesses, replay};

/// The name of the checker.
pub(super) const NAME: &str = "linearizable";

/// The reason for a history that cannot be split.
pub(super) const INSEPARABLE: &str =
    "the keys cannot be checked separately; record more precise timestamps";

/// How often a key is decided again because its placeholders were compared with further values.
const MAX_ROUNDS: usize = 4;

/// One check.
pub(super) struct Decision<'a> {
    pub(super) shared: &'a Arc<Mutex<Shared>>,
    pub(super) name: &'static str,
    pub(super) algorithm: Algorithm,
    pub(super) limits: &'a Limits,
}

/// The result of one or two passes.
struct Passed {
    finding: Finding,
    notes: Notes,
}

impl Decision<'_> {
    /// The finding about a history.
    ///
    /// # Errors
    /// If the model is broken.
    pub(super) fn history(&self, history: &History) -> Result<Finding, Failure> {
        loop {
            let chosen = lock(self.shared).session.needing_results();
            let (plain, guessed) = split(history, &chosen);
            let finding = match guessed.is_empty() {
                true => self.without_guesses(history)?,
                false => self.by_key(history, &plain, &guessed, &chosen)?,
            };
            // Otherwise the program has revealed something that changes the passes.
            if let Some(finding) = finding {
                return Ok(finding);
            }
        }
    }

    /// `None` if the check must begin again.
    fn without_guesses(&self, history: &History) -> Result<Option<Finding>, Failure> {
        let unknown = history.counts().into_iter().filter(|(_, counts)| counts.info > 0);
        let guesses = Guesses::Unprepared(unknown.map(|(f, _)| f.to_owned()).collect());
        let passed = self.both_ways(history, &guesses)?;
        Ok((!passed.notes.must_restart).then_some(passed.finding))
    }

    fn by_key(
        &self,
        history: &History,
        plain: &[u32],
        guessed: &[Vec<u32>],
        chosen: &BTreeSet<String>,
    ) -> Result<Option<Finding>, Failure> {
        let parts: Option<Vec<Restricted>> = (guessed.iter().map(Vec::as_slice).chain([plain]))
            .filter(|rows| !rows.is_empty())
            .map(|rows| restrict(history, rows, History::NEVER))
            .collect();
        let Some(parts) = parts else {
            return Ok(Some(Finding::unknown(NAME, INSEPARABLE)));
        };
        let (guessed, plain) = parts.split_at(guessed.len());
        let mut findings = Vec::new();
        for part in plain {
            let Some(finding) = self.without_guesses(&part.history)? else { return Ok(None) };
            findings.push(original(part, finding));
        }
        let is_refuted =
            |findings: &[Finding]| findings.iter().any(|it| it.verdict == Verdict::Invalid);
        let mut hard = Vec::new();
        for part in guessed.iter().take(if is_refuted(&findings) { 0 } else { usize::MAX }) {
            let likely = Guesses::These(guesses::likely(&part.history, chosen));
            match self.pass(&part.history, Bias::Strict, &likely)? {
                Passed { finding, notes }
                    if finding.verdict == Verdict::Valid && notes.thrown.is_none() =>
                {
                    findings.push(finding);
                }
                Passed { notes, .. } => hard.push((part, notes.compared)),
            }
        }
        // The cost grows exponentially with the unknown outcomes.
        hard.sort_by_key(|(part, _)| {
            part.history.ops().filter(|op| needs_guess(*op, chosen)).count()
        });
        for (part, compared) in hard {
            if !is_refuted(&findings) {
                findings
                    .push(original(part, self.with_all_guesses(&part.history, chosen, compared)?));
            }
        }
        Ok(Some(self.merge(history, findings)))
    }

    /// The finding about one key, if there is an order in which the server chose some of these results.
    pub(super) fn find_order(
        &self,
        history: &History,
        results: BTreeSet<Value>,
    ) -> Result<Option<Finding>, Failure> {
        let Passed { finding, notes } =
            self.pass(history, Bias::Strict, &Guesses::These(results))?;
        match notes.thrown {
            Some(_) if finding.verdict == Verdict::Valid => Err(self.thrown(&notes)),
            _ => Ok(Some(finding).filter(|finding| finding.verdict == Verdict::Valid)),
        }
    }

    fn with_all_guesses(
        &self,
        history: &History,
        chosen: &BTreeSet<String>,
        compared: BTreeSet<Value>,
    ) -> Result<Finding, Failure> {
        let mut values = guesses::all(history, chosen);
        values.extend(compared);
        for _ in 0..MAX_ROUNDS {
            let Passed { finding, notes } =
                self.both_ways(history, &Guesses::These(values.clone()))?;
            let is_complete = notes.compared.is_subset(&values);
            if finding.verdict == Verdict::Valid
                || is_complete
                || self.limits.stop.is_tripped() && finding.verdict == Verdict::Unknown
            {
                return Ok(finding);
            }
            values.extend(notes.compared);
        }
        Ok(self.undecided(history, &Doubt::TooManyGuesses))
    }

    /// A verdict that does not depend on doubtful steps.
    fn both_ways(&self, history: &History, guesses: &Guesses) -> Result<Passed, Failure> {
        let Passed { finding, mut notes } = self.pass(history, Bias::Lenient, guesses)?;
        let is_certain = match finding.verdict {
            _ if notes.must_restart => true,
            Verdict::Invalid => notes.thrown.is_none(),
            Verdict::Valid | Verdict::Unknown if notes.thrown.is_some() => {
                return Err(self.thrown(&notes));
            }
            Verdict::Valid => notes.doubt.is_none(),
            Verdict::Unknown => true,
        };
        if is_certain {
            return Ok(Passed { finding, notes });
        }
        let mut strict = self.pass(history, Bias::Strict, guesses)?;
        notes.compared.append(&mut strict.notes.compared);
        notes.must_restart = strict.notes.must_restart;
        let finding = match (finding.verdict, &notes.doubt) {
            _ if notes.must_restart => finding,
            // An explanation tries orders that the history excludes, and a model may throw there.
            // That is harmless only if it changes the verdict of no key.
            (Verdict::Invalid, _) => {
                let counts = |it: &Finding| {
                    ["keys-violated", "keys-undecided"].map(|stat| it.stats.get(stat).copied())
                };
                if counts(&finding) != counts(&strict.finding) {
                    return Err(self.thrown(&notes));
                }
                finding
            }
            _ if strict.notes.thrown.is_some() && strict.finding.verdict == Verdict::Valid => {
                return Err(self.thrown(&strict.notes));
            }
            (_, Some(doubt)) if strict.finding.verdict != Verdict::Valid => {
                self.undecided(history, doubt)
            }
            _ => strict.finding,
        };
        Ok(Passed { finding, notes })
    }

    /// As [`Linearizability::standalone`]. The caller checks these rows again, so doubts do not matter.
    pub(super) fn standalone(&self, history: &History, anomaly: &Anomaly) -> Option<Vec<u32>> {
        let key = history.op(*anomaly.ops.first()?)?.key_id();
        let rows: Vec<u32> =
            history.ops().filter(|op| op.key_id() == key).map(|op| op.row() as u32).collect();
        let part = restrict(history, &rows, History::NEVER)?.history;
        let chosen = lock(self.shared).session.needing_results();
        let guesses = match part.ops().any(|op| needs_guess(op, &chosen)) {
            true => Guesses::These(guesses::all(&part, &chosen)),
            false => Guesses::Unprepared(BTreeSet::new()),
        };
        let (checker, limits) = self.checker(Bias::Lenient, &guesses);
        let rows = checker.standalone(history, anomaly, &limits);
        lock(self.shared).notes = Notes::default();
        rows
    }

    /// The checker of one pass, and its limits.
    fn checker(&self, bias: Bias, guesses: &Guesses) -> (Box<dyn Linearizability>, Limits) {
        let stop = self.limits.stop.child();
        let limits = Limits { stop: stop.clone(), ..self.limits.clone() };
        let reads = match guesses {
            Guesses::Unprepared(_) => lock(self.shared).session.reads(),
            Guesses::These(_) => Vec::new(),
        };
        let (shared, guesses) = (self.shared.clone(), guesses.clone());
        let mut checker =
            linearizable(Steps { shared, name: self.name, bias, guesses, reads, stop });
        checker.decide_by(self.algorithm);
        (checker, limits)
    }

    fn pass(&self, history: &History, bias: Bias, guesses: &Guesses) -> Result<Passed, Failure> {
        let (checker, limits) = self.checker(bias, guesses);
        let Details { finding, cause, orders, .. } = checker.check_in_detail(history, &limits);
        let Shared { session, notes, reached_limit } = &mut *lock(self.shared);
        // A strict pass that is undecided is followed by another, or gets the reason of its doubt.
        *reached_limit |= bias == Bias::Lenient && cause == Some(UnknownCause::Limit);
        let notes = std::mem::take(notes);
        session.failure().cloned().map_or(Ok(()), Err)?;
        let is_exact = notes.doubt.is_none() && notes.thrown.is_none();
        let is_valid = finding.verdict == Verdict::Valid && (is_exact || bias == Bias::Strict);
        if is_valid && !notes.must_restart && session.driver().is_some() {
            let guesses = match guesses {
                Guesses::These(values) => values.iter().cloned().collect(),
                Guesses::Unprepared(_) => Vec::new(),
            };
            replay::orders(session, history, &orders, &guesses)?;
        }
        Ok(Passed { finding, notes })
    }

    fn thrown(&self, notes: &Notes) -> Failure {
        let session = &mut lock(self.shared).session;
        let message = notes.thrown.map(|question| session.error(question)).unwrap_or_default();
        Failure::Broken(session.with_output(&message))
    }

    /// The finding about a history whose verdict depends on a doubtful step.
    pub(super) fn undecided(&self, history: &History, doubt: &Doubt) -> Finding {
        const DEPENDS: &str =
            "the verdict depends on a result that the server chose and no client received";
        let session = &mut lock(self.shared).session;
        let reason = match doubt {
            Doubt::Void(question, seen) => format!(
                "the model returns nothing for {}, but the system returned {}; return what the \
                 system must answer, or `...` to allow any result",
                session.step(*question),
                danso_reports::inert_line(&seen.to_string(), 200)
            ),
            Doubt::Guess(question) => {
                let error = session.error(*question);
                let error = error.lines().next().unwrap_or_default();
                format!(
                    "{DEPENDS}, and {error}; a model may only store, return and test such results for equality"
                )
            }
            Doubt::NoPlaceholder(question) => format!(
                "{DEPENDS}: no value from the history fits {}, and the model accepts no placeholders",
                session.step(*question)
            ),
            Doubt::Composite(question) => format!(
                "{DEPENDS}: that of {} may be an object or a list, which cannot be guessed; write the model with \
                 `init` and steps (danso help model-protocol)",
                session.step(*question)
            ),
            Doubt::TooManyGuesses => {
                format!(
                    "{DEPENDS}, and there are too many values to try; use more keys with fewer operations each"
                )
            }
            Doubt::Limit => "time was up".to_owned(),
        };
        let key = history
            .ops()
            .next()
            .and_then(Op::key)
            .filter(|_| !matches!(doubt, Doubt::Void(..) | Doubt::Limit));
        Finding::unknown(
            NAME,
            format!("{}{reason}", key.map_or_else(String::new, |key| format!("key {key}: "))),
        )
    }

    /// The finding about a whole history from those about its keys.
    pub(super) fn merge(&self, history: &History, findings: Vec<Finding>) -> Finding {
        let mut stats = BTreeMap::new();
        for (name, value) in findings.iter().flat_map(|finding| &finding.stats) {
            let all: &mut u64 = stats.entry(name.clone()).or_default();
            *all = if name == "concurrency" || name == "bytes" {
                *value.max(all)
            } else {
                *all + value
            };
        }
        let worst = findings.into_iter().rev().max_by_key(|finding| finding.verdict);
        let finding =
            worst.filter(|finding| finding.verdict != Verdict::Valid).unwrap_or_else(|| {
                let ok = history.ops().filter(|op| op.is_ok()).count();
                let keys = stats.get("keys").filter(|keys| **keys > 1);
                let on = keys.map_or_else(String::new, |keys| format!(" on {keys} keys"));
                let name = lock(self.shared).session.name();
                Finding::valid(
                    NAME,
                    format!("{ok} successful operations{on} are linearizable (model {name})"),
                )
            });
        Finding { stats, ..finding }
    }
}

pub(super) fn needs_guess(op: Op<'_>, chosen: &BTreeSet<String>) -> bool {
    op.status() == Status::Info && chosen.contains(op.f())
}

/// The rows of all keys that need no guesses, and the rows of each other key.
fn split(history: &History, chosen: &BTreeSet<String>) -> (Vec<u32>, Vec<Vec<u32>>) {
    let mut plain = Vec::new();
    if chosen.is_empty() {
        return (plain, Vec::new());
    }
    // The checker rejects a history in which only some operations have a key, if it sees them together.
    let is_keyed = history.ops().all(|op| op.key_id().is_some());
    let key = |op: Op<'_>| op.key_id().filter(|_| is_keyed);
    let unknown = history.ops().filter(|op| needs_guess(*op, chosen));
    let mut guessed: BTreeMap<_, Vec<u32>> = unknown.map(|op| (key(op), Vec::new())).collect();
    for op in history.ops() {
        guessed.get_mut(&key(op)).unwrap_or(&mut plain).push(op.row() as u32);
    }
    (plain, guessed.into_values().collect())
}

/// A finding about a part, with the ids that its operations have in the whole history.
pub(super) fn original(part: &Restricted, finding: Finding) -> Finding {
    let anomalies = finding.anomalies.iter().map(|anomaly| part.original(anomaly)).collect();
    Finding { anomalies, ..finding }
}

//! Checks a saga that a [`SagaTable`] defines, from the rows in which services record its effects.
//!
//! **The evidence** is a run (`run.rs`) or files (`exports/files.rs`). Both give a [`Log`]: a set of
//! effects for each saga, and the outcomes that were reported. The order of rows means nothing, since a
//! query need not sort them; only timestamps order effects (`effects/clock.rs`). Journals (`journals.rs`)
//! are a third kind, which also proves orders without timestamps.
//!
//! **What is decided.** An effect that is repeated, forbidden or misplaced is an anomaly at once. One
//! that is missing is an anomaly only if the evidence would show it ([`Coverage`]); otherwise
//! the saga is still in progress, or the verdict is unknown. A compensation of a step that never
//! happened is legal unless `rows` forbids it: a coordinator cannot know whether a step that timed out took effect.
//!
//! **Cost.** O(n·s) for n rows of sagas with s steps, and 150 bytes for each row.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::late::OVERDUE;
use danso_vocab::codec::ReadError;
use danso_vocab::history::IllFormed;
use danso_vocab::{Checker, Finding, History, Limits, Op, Value, Verdict};

use crate::effects::log::{Log, Place};
use crate::excerpt::{self, Excerpt};
use crate::exports::recorded::RecordedEffects;
use crate::judge::case::{Case, Coverage};
use crate::judge::{self, items, tally};
use crate::run::{self, Run};
use crate::table::{Promise, SagaOutcome, SagaTable};

const NAME: &str = "saga";

impl SagaTable {
    /// The checker of a history of `start`, `outcome`, `effects` and `state` operations.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(TableChecker::for_runs(self))
    }

    /// The sagas for which waiting can still change the verdict, given the last result of `effects`
    /// for each service and the outcomes that are known.
    pub fn unfinished(
        &self,
        reads: &[(Option<&str>, &Value)],
        outcomes: &BTreeMap<String, SagaOutcome>,
    ) -> BTreeSet<String> {
        let log = self.log_of(reads, outcomes.keys());
        let (effects, items) = (log.by_saga(), items::Items::new(self, &log));
        let unfinished = log.sagas.iter_enumerated().filter(|(at, saga)| {
            let case = Case::new(self, &log, *at, effects.of(*at));
            let (outcome, mut is_unfinished) = (outcomes.get(&*saga.id).copied(), false);
            items.for_each(&case, |it| is_unfinished |= it.is_unfinished(outcome));
            is_unfinished
        });
        unfinished.map(|(_, saga)| saga.id.to_string()).collect()
    }

    /// The known ids, and those of all other sagas in these results of `effects`.
    #[doc(hidden)]
    pub fn ids<'a>(
        &self,
        reads: &[(Option<&str>, &Value)],
        known: impl Iterator<Item = &'a String>,
    ) -> Vec<String> {
        self.log_of(reads, known).sagas.iter().map(|saga| saga.id.to_string()).collect()
    }

    /// The known ids keep their spelling.
    fn log_of<'a>(
        &self,
        reads: &[(Option<&str>, &Value)],
        known: impl Iterator<Item = &'a String>,
    ) -> Log {
        let mut log = Log::default();
        for id in known {
            log.saga(id);
        }
        for (service, result) in reads {
            // Waiting does not make a result readable; the checker reports it.
            if log.add_read(self, self.steps_of(*service), result, Place::default()).is_err() {
                return Log::default();
            }
        }
        log
    }
}

impl RecordedEffects {
    /// The effects as a history, with one operation for each, and the checker that decides it.
    ///
    /// # Errors
    /// If there are more effects than a history can hold.
    pub fn finish(self) -> Result<(History, Box<dyn Checker>), IllFormed> {
        let (history, checker) = TableChecker::for_files(self)?;
        Ok((history, Box::new(checker)))
    }
}

/// The checker of the sagas of a [`SagaTable`].
pub struct TableChecker {
    table: SagaTable,
    /// The evidence, if the history only illustrates it.
    files: Option<Box<dyn Coverage + Send + Sync>>,
}

impl TableChecker {
    /// The checker of [`SagaTable::checker`].
    pub fn for_runs(table: SagaTable) -> TableChecker {
        TableChecker { table, files: None }
    }

    /// The history and the checker of [`RecordedEffects::finish`].
    ///
    /// # Errors
    /// If there are more effects than a history can hold.
    pub fn for_files(effects: RecordedEffects) -> Result<(History, TableChecker), IllFormed> {
        let (table, history, files) = effects.into_parts()?;
        Ok((history, TableChecker { table, files: Some(Box::new(files)) }))
    }

    /// The same for the lines of [`TableChecker::excerpt`], with their numbers.
    ///
    /// # Errors
    /// If a line is malformed, or does not fit the table.
    pub fn for_excerpt(
        table: SagaTable,
        lines: &[(usize, Value)],
    ) -> Result<(History, TableChecker), ReadError> {
        let (history, excerpt) = Excerpt::read(&table, lines)?;
        Ok((history, TableChecker { table, files: Some(Box::new(excerpt)) }))
    }

    /// Sagas that may still end are judged last, so that the finding can say if only they are wrong.
    fn decide_run(&self, mut run: Run<'_>, limits: &Limits) -> Finding {
        let decide = |run: &Run<'_>| judge::decide(NAME, &self.table, run, limits);
        if self.table.recovery.is_some() {
            return decide(&run);
        }
        run.has_bound = false;
        let without_bound = decide(&run);
        let is_invalid = without_bound.verdict == Verdict::Invalid;
        run.has_bound = true;
        match self.table.promise {
            _ if !run.has_pending.get() => without_bound,
            Promise::Test if is_invalid => decide(&run),
            Promise::Test | Promise::Hunt if !is_invalid => decide(&run).stat(OVERDUE, 1),
            _ if is_invalid => without_bound,
            _ => without_bound.stat(OVERDUE, 1),
        }
    }

    /// Its table.
    pub fn table(&self) -> &SagaTable {
        &self.table
    }

    /// The evidence about the saga with this id, if there is any: a line with what the rest of the
    /// evidence proves about it, and a line for each of its rows.
    pub fn excerpt(&self, history: &History, id: &str) -> Option<Vec<Value>> {
        match &self.files {
            Some(files) => excerpt::write(&self.table, &**files, id),
            None => {
                let mut run = Run::read(history, &self.table).ok()?;
                run.has_bound = self.table.promise != Promise::None;
                excerpt::write(&self.table, &run, id)
            }
        }
    }
}

impl Checker for TableChecker {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "every saga is completed or compensated as a whole, each step once and in order"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        tally::NAMES
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if let Some(files) = &self.files {
            return judge::decide(NAME, &self.table, &**files, limits);
        }
        let known = KnownOps { names: &run::OPS, certain: &[], before: &[] };
        let fit = |op: Op<'_>| if run::OPS.contains(&op.f()) { Fit::Known } else { Fit::other(op) };
        known.check(history, fit, || match Run::read(history, &self.table) {
            Ok(run) => self.decide_run(run, limits),
            Err(why) => Finding::unknown(NAME, why),
        })
    }
}

//! The finding: what was found, what was judged, and what the evidence does not show.

use std::collections::BTreeMap;

use danso_checkers_common::brief::brief;
use danso_vocab::words::{counted, joined};
use danso_vocab::{Finding, Property, Unchecked};

use crate::effects::log::Log;
use crate::judge::tally::AnomalyTally;
use crate::table::{Action, SagaTable};

/// The number of names or doubts that a reason lists.
const MAX_LISTED: usize = 4;

/// What decides whether a compensation needs its step.
pub(super) const ROWS_ADVICE: &str = "set rows = \"effects\" in [saga] if a row records a real effect, or \
                                      rows = \"requests\" if it may have changed nothing";

/// What the evidence does not show, as clauses.
#[derive(Clone, Default)]
pub(crate) struct Remarks {
    /// These keep the verdict from being valid.
    pub(crate) doubts: Vec<String>,
    /// These do too, unless the test waives them.
    pub(crate) unchecked: Vec<Unchecked>,
    /// What was counted, and how the evidence was read.
    pub(crate) notes: Vec<String>,
}

impl Remarks {
    /// Adds a reason why some amounts were not compared.
    pub(crate) fn unchecked_amounts(&mut self, reason: String) {
        let unchecked = Property::SagaAmounts.unchecked(reason);
        if !self.unchecked.contains(&unchecked) {
            self.unchecked.push(unchecked);
        }
    }

    pub(crate) fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

/// A number of sagas, and the id of the first one.
#[derive(Default)]
pub(crate) struct Sagas {
    pub(crate) count: u64,
    first: String,
}

impl Sagas {
    pub(crate) fn add(&mut self, id: &str) {
        if self.count == 0 {
            self.first = brief(id);
        }
        self.count += 1;
    }
}

impl std::fmt::Display for Sagas {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.count {
            1 => write!(out, "1 saga ({})", self.first),
            count => write!(out, "{count} sagas ({}, …)", self.first),
        }
    }
}

/// What is known about the order of steps, and about that of compensations.
#[derive(Clone, Copy, Default)]
pub(crate) struct Orders {
    /// The number of sagas in which a part of it is unknown.
    pub(crate) unknown: [u64; 2],
    /// Whether some saga shows all of it.
    pub(crate) is_checked: [bool; 2],
}

impl Orders {
    /// Whether an order is unknown in every saga that has one. Otherwise the others are a sample.
    pub(crate) fn is_unchecked(self) -> bool {
        self.unknown
            .into_iter()
            .zip(self.is_checked)
            .any(|(unknown, is_checked)| unknown > 0 && !is_checked)
    }

    /// In how many sagas some order is unknown, if in any.
    pub(crate) fn described(self) -> Option<String> {
        let sides = ["steps", "compensations"].iter().zip(self.unknown).rev();
        let unknown = sides.filter(|(_, count)| *count > 0);
        let unknown: Vec<_> = unknown
            .map(|(what, count)| format!("of {what} in {}", counted(count, "saga")))
            .collect();
        (!unknown.is_empty())
            .then(|| format!("the order {} was not checked", joined(unknown, "and")))
    }
}

/// The results of all sagas.
#[derive(Default)]
pub(crate) struct Totals {
    pub(crate) tally: AnomalyTally,
    pub(crate) remarks: Remarks,
    pub(crate) committed: u64,
    pub(crate) aborted: u64,
    pub(crate) compensations: u64,
    pub(crate) null_compensations: u64,
    /// The compensations without a step, if the table does not say whether they are legal.
    pub(crate) unmatched: u64,
    /// Sagas that were judged by their effects alone.
    pub(crate) without_outcome: Sagas,
    /// Sagas with neither an outcome nor an effect.
    pub(crate) without_effect: Sagas,
    pub(crate) open: Sagas,
    /// Sagas that may have rows outside a window.
    pub(crate) cut: Sagas,
    /// Sagas that the run did not start.
    pub(crate) foreign: Sagas,
    /// By the action: sagas in which it failed and was not compensated, or failed to compensate a
    /// committed step.
    pub(crate) unproven: BTreeMap<Action, Sagas>,
    pub(crate) orders: Orders,
    /// The sagas that could not be judged, by the reason.
    pub(crate) undecided: BTreeMap<String, Sagas>,
}

impl Totals {
    pub(crate) fn finding(self, name: &'static str, table: &SagaTable, log: &Log) -> Finding {
        let mut notes = self.notes(table, log);
        let undecided =
            self.undecided.iter().map(|(why, sagas)| format!("{sagas} cannot be judged: {why}"));
        let mut doubts = self.remarks.doubts.clone();
        doubts.extend(undecided.take(MAX_LISTED));
        let mut unchecked = self.unchecked(table, log);
        if let Some(order) = self.orders.described() {
            let why = format!("{order}: {}", log.clock.why_unordered(table));
            // The timestamps that were not used may show an anomaly.
            if !self.orders.is_unchecked() && !log.clock.is_distrusted() {
                notes.insert(0, why);
            } else if !log.clock.is_empty() || self.remarks.doubts.is_empty() {
                // Otherwise a doubt may name the field that has the timestamps.
                unchecked.push(Property::SagaOrder.unchecked(why + log.clock.order_advice()));
            }
        }
        let counts: Vec<(&str, u64)> = self.tally.counts().collect();
        let mut finding = if !counts.is_empty() {
            let all: Vec<String> = counts.iter().map(|(name, n)| format!("{n} {name}")).collect();
            let mut finding = Finding::invalid(name, self.tally.shown());
            finding.reason += &format!(" (in all {})", all.join(", "));
            finding.reason.extend(doubts.iter().map(|doubt| format!("; {doubt}")));
            finding
        } else if !doubts.is_empty() {
            Finding::unknown(name, doubts.join("; "))
        } else if !log.effects.iter().any(|effect| effect.is_proven()) {
            Finding::unknown(name, "no row shows an effect of a step, so nothing could be judged")
        } else if self.committed + self.aborted == 0 {
            let advice = match self.open.count {
                0 => "",
                _ => "; if all had ended when they were exported, set export = \"complete\"",
            };
            Finding::unknown(
                name,
                format!("no saga is known to have ended, so nothing could be judged{advice}"),
            )
        } else {
            let reason = format!(
                "{} committed and {} aborted, with {}",
                counted(self.committed, "saga"),
                self.aborted,
                counted(self.compensations, "compensation")
            );
            Finding::valid(name, reason)
        };
        finding.reason.extend(notes.iter().map(|note| format!("; {note}")));
        finding.unchecked = unchecked;
        for (name, value) in [
            ("sagas", log.sagas.len() as u64),
            ("committed", self.committed),
            ("aborted", self.aborted),
            ("open", self.open.count),
            ("unsettled", self.undecided.values().map(|sagas| sagas.count).sum()),
            ("entries", log.effects.len() as u64),
            ("compensations", self.compensations),
            ("null-compensations", self.null_compensations),
            ("unordered-steps", self.orders.unknown[0]),
            ("unordered-compensations", self.orders.unknown[1]),
        ] {
            finding.stats.insert(name.into(), value);
        }
        for (name, count) in counts {
            finding.stats.insert(format!("anomalies-{name}").into(), count);
        }
        finding
    }

    /// What the evidence does not show, apart from the order.
    fn unchecked(&self, table: &SagaTable, log: &Log) -> Vec<Unchecked> {
        let mut all = self.remarks.unchecked.clone();
        let has_compensations = table.steps.iter().any(|step| step.undo.is_some());
        if has_compensations && self.compensations == 0 && self.committed + self.aborted > 0 {
            all.push(Property::Compensation.unchecked(
                "no saga compensated a step: set start = { fail = { one-of = [false, true] } } in [saga], send \
                 {value.fail|json} with the operation `start`, and let your system fail such sagas after \
                 their first step",
            ));
        }
        if self.unmatched > 0 {
            let count = counted(self.unmatched, "compensation");
            let reason = format!("{count} had no step: {ROWS_ADVICE}");
            all.push(Property::OrphanCompensations.unchecked(reason));
        }
        for (action, sagas) in &self.unproven {
            let harm = if action.is_undo {
                "may have reverted a committed step"
            } else {
                "was not compensated, and may have taken effect"
            };
            let mut advice = log.refusal_advice(table, *action);
            if advice.is_empty() {
                advice += "; if a field marks the attempts that never take effect, set `refused` in `effect`";
            }
            let reason = format!("a failed attempt of {sagas} {harm}{advice}");
            all.push(Property::FailedAttempts.unchecked(reason).of(table.name(*action)));
        }
        all
    }

    fn notes(&self, table: &SagaTable, log: &Log) -> Vec<String> {
        let mut notes = Vec::new();
        let open = match table.recovery {
            Some(_) => ", still open and not judged",
            None => ", still open and not judged (set `recovery` if sagas end sooner)",
        };
        for (sagas, before, after) in [
            (&self.open, "the evidence ends early for ", open),
            (&self.cut, "left out ", " that the window may have cut"),
            (&self.without_outcome, "no outcome is known for ", ", judged by effects alone"),
            (&self.without_effect, "there is neither an outcome nor an effect of ", ""),
            (&self.foreign, "ignored ", " that this run did not start"),
        ] {
            if sagas.count > 0 {
                notes.push(format!("{before}{sagas}{after}"));
            }
        }
        notes.extend(self.remarks.notes.iter().cloned());
        if !log.ignored.is_empty() {
            let mut names: Vec<_> = log.ignored.iter().collect();
            names.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
            let listed =
                names.iter().take(MAX_LISTED).map(|(name, _)| format!("`{}`", brief(name)));
            let more = (names.len() > MAX_LISTED).then(|| "others".to_owned());
            notes.push(format!(
                "ignored {}, which the table does not define",
                joined(listed.chain(more), "and")
            ));
        }
        notes
    }
}

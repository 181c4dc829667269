//! The finding: what was found, what was judged, and what the evidence does not show.

use std::collections::BTreeMap;

use danso_checkers_common::brief::brief;
use danso_vocab::Finding;
use danso_vocab::words::{counted, joined};

use crate::effects::log::Log;
use crate::judge::tally::AnomalyTally;
use crate::table::SagaTable;

/// The number of names or doubts that a reason lists.
const MAX_LISTED: usize = 4;

/// What the evidence does not show, as clauses.
#[derive(Clone, Default)]
pub(crate) struct Remarks {
    /// These keep the verdict from being valid.
    pub(crate) doubts: Vec<String>,
    pub(crate) notes: Vec<String>,
}

impl Remarks {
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
    /// Sagas with a failed step that was not compensated, and complete ones with a failed compensation.
    pub(crate) unproven: [Sagas; 2],
    /// Sagas in which the order of some steps is unknown, and that of some compensations.
    pub(crate) unordered: [u64; 2],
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
        match self.unchecked_order(table, log) {
            // The timestamps that were not used may show an anomaly.
            Some(order) if log.clock.is_distrusted() => doubts.push(order),
            Some(order) => notes.insert(0, order),
            None => {}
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
            let none =
                if self.compensations == 0 { ", so compensation was not tested" } else { "" };
            let reason = format!(
                "{} committed and {} aborted, with {}{none}",
                counted(self.committed, "saga"),
                self.aborted,
                counted(self.compensations, "compensation")
            );
            Finding::valid(name, reason)
        };
        finding.reason.extend(notes.iter().map(|note| format!("; {note}")));
        for (name, value) in [
            ("sagas", log.sagas.len() as u64),
            ("committed", self.committed),
            ("aborted", self.aborted),
            ("open", self.open.count),
            ("unsettled", self.undecided.values().map(|sagas| sagas.count).sum()),
            ("entries", log.effects.len() as u64),
            ("compensations", self.compensations),
            ("null-compensations", self.null_compensations),
            ("unordered-steps", self.unordered[0]),
            ("unordered-compensations", self.unordered[1]),
        ] {
            finding.stats.insert(name.into(), value);
        }
        for (name, count) in counts {
            finding.stats.insert(format!("anomalies-{name}").into(), count);
        }
        finding
    }

    /// In how many sagas some order is unknown, and why.
    fn unchecked_order(&self, table: &SagaTable, log: &Log) -> Option<String> {
        let unordered = ["steps", "compensations"].iter().zip(self.unordered).rev();
        let unordered = unordered.filter(|(_, count)| *count > 0);
        let unordered: Vec<_> = unordered
            .map(|(what, count)| format!("of {what} in {}", counted(count, "saga")))
            .collect();
        if unordered.is_empty() {
            return None;
        }
        let why = log.clock.why_unordered(table);
        Some(format!("the order {} was not checked: {why}", joined(unordered, "and")))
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
            (
                &self.unproven[0],
                "a failed step of ",
                " was not compensated, and may have taken effect",
            ),
            (&self.unproven[1], "a failed compensation of ", " may have reverted a committed step"),
            (&self.foreign, "ignored ", " that this run did not start"),
        ] {
            if sagas.count > 0 {
                notes.push(format!("{before}{sagas}{after}"));
            }
        }
        if self.unmatched > 0 {
            let count = counted(self.unmatched, "compensation");
            notes.push(format!(
                "{count} had no step, which rows = \"effects\" in [saga] would forbid"
            ));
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

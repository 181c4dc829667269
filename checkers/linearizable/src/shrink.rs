//! Shrinks a refuted history to the smallest part of it that is refuted for the same reason.
//!
//! **Witnesses.** A part is a *witness* if the checker finds in it an anomaly of the same name on
//! the same key, and if any refutation of the part refutes the whole (see [`RemovalRules`]). The
//! latter is what makes shrinking of histories difficult: a read whose write was removed is
//! invalid, too, but that proves nothing about the system.
//!
//! Checkers other than linearizability have no such rules. [`shrink_any`] compares what they
//! report for a part with what they report for the whole.
//!
//! **Method.** The operations that a checker lists in its anomaly are refuted on their own; together
//! with the operations they require they are the start. If that does not show the same anomaly, the
//! start is the shortest prefix of the object's history that does. From there operations are
//! removed until no single one can be (`minimize`): the result is 1-minimal, as in delta debugging
//! (Zeller and Hildebrandt 2002).
//!
//! If the rules keep every change, since the model gives no hints, the checker chooses the part
//! ([`Linearizability::standalone`]): the same operation is impossible in it, and the model expects
//! the same of it.
//!
//! **The result.** At the end every operation is removed once more, alone. Either the rest is valid
//! then, or it is not a witness: [`Shrunk::each`] has the result for each operation.

mod any;
mod restrict;
mod sources;

use danso_checkers_common::index::Row;
use danso_checkers_common::minimize::{count, minimize};
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, OpId, Progress, Verdict};

use crate::linearizable::{Linearizability, RemovalRules};
pub use any::{shrink_any, shrink_to_part};
pub use restrict::{Restricted, restrict};

/// A small witness.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The rows of the remaining operations, by invocation.
    pub rows: Vec<u32>,
    /// The rank of the last event taken into account; an operation that completes later stays open.
    pub upto: u32,
    /// The anomaly that the checker finds in them, with the ids of the operations in the whole
    /// history.
    pub anomaly: Anomaly,
    /// The number of operations of the object.
    pub of: usize,
    /// The result without each of the operations; empty if a limit was reached before that.
    pub each: Vec<(OpId, Without)>,
    /// The number of parts that were checked.
    pub tried: u64,
}

/// The result of removing one of the operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Without {
    /// A valid history.
    Valid,
    /// A refuted history, but with another anomaly.
    Other(String),
    /// A history that proves nothing: the rest may require the removed operation.
    Unfounded,
    /// The checker could not decide.
    Unknown(String),
}

/// Why the history cannot be shrunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The history is valid.
    Valid,
    /// The verdict is unknown.
    Unknown(String),
    /// No part was found that shows the same anomaly on its own.
    Whole(String),
}

/// The smallest witness found for any of the reported anomalies.
///
/// # Errors
/// If the history is not refuted, or no part of it can be left out.
pub fn shrink(
    history: &History,
    checker: &dyn Linearizability,
    limits: &Limits,
) -> Result<Shrunk, Refusal> {
    let rules = |anomaly: &Anomaly, cut| checker.removal_rules(history, &anomaly.ops, cut);
    let finding = refuted(history, checker, limits)?;
    let parts = finding.anomalies.iter().filter_map(|it| standalone(history, checker, limits, it));
    match parts.min_by_key(|shrunk| shrunk.rows.len()) {
        Some(shrunk) => Ok(shrunk),
        None => smallest(history, checker, limits, &finding, &rules),
    }
}

/// The part that the checker chooses for an anomaly, if it shows the same anomaly.
fn standalone(
    history: &History,
    checker: &dyn Linearizability,
    limits: &Limits,
    anomaly: &Anomaly,
) -> Option<Shrunk> {
    let rows = checker.standalone(history, anomaly, limits)?;
    let blamed = history.op(*anomaly.ops.first()?)?;
    let limits = Limits { progress: Progress::default(), ..limits.clone() };
    let shown = |upto: u32| {
        let part = restrict(history, &rows, upto)?;
        let found = checker.check(&part.history, &limits).anomalies;
        let mut found = found.iter().map(|found| part.original(found));
        let same = found.find(|it| it.name == anomaly.name && it.ops.first() == Some(&blamed.id()));
        Some((upto, same?))
    };
    // The anomaly may depend on the result of an operation that completes later.
    let ok = rows.iter().map(|row| history.row(*row as usize)).filter(|op| op.is_ok());
    let last = ok.map(|op| op.res_rank()).max().filter(|last| *last > blamed.res_rank());
    let (upto, same) = shown(blamed.res_rank()).or_else(|| shown(last?))?;
    let without = |row: &u32| {
        let fewer: Vec<u32> = rows.iter().copied().filter(|other| other != row).collect();
        let finding = restrict(history, &fewer, upto).map(|it| checker.check(&it.history, &limits));
        match finding {
            _ if fewer.is_empty() => Without::Valid,
            None => Without::Unknown(NOT_A_HISTORY.to_owned()),
            Some(Finding { verdict: Verdict::Valid, .. }) => Without::Valid,
            Some(Finding { verdict: Verdict::Invalid, .. }) => Without::Unfounded,
            Some(Finding { reason, .. }) => Without::Unknown(reason),
        }
    };
    let many = rows.len() > MAX_RECHECKED_OPS;
    let is_checked = |id: OpId| !many || anomaly.ops.contains(&id);
    let ids = rows.iter().map(|row| (history.row(*row as usize).id(), row));
    let each =
        ids.map(|(id, row)| (id, if is_checked(id) { without(row) } else { Without::Unfounded }));
    let each: Vec<_> = if limits.stop.is_tripped() { Vec::new() } else { each.collect() };
    let tried = 1 + each.iter().filter(|(id, _)| is_checked(*id)).count() as u64;
    let of = history.ops().filter(|op| op.key_id() == blamed.key_id()).count();
    Some(Shrunk { rows, upto, anomaly: same, of, each, tried })
}

/// The rules for an anomaly; without later events if that is possible and asked for.
type Rules<'a> = &'a dyn Fn(&Anomaly, bool) -> RemovalRules;

/// The finding for a history that is not valid.
fn refuted(history: &History, checker: &dyn Checker, limits: &Limits) -> Result<Finding, Refusal> {
    let finding = checker.check(history, limits);
    match finding.verdict {
        Verdict::Valid => Err(Refusal::Valid),
        Verdict::Unknown => Err(Refusal::Unknown(finding.reason)),
        Verdict::Invalid => Ok(finding),
    }
}

fn smallest(
    history: &History,
    checker: &dyn Checker,
    limits: &Limits,
    finding: &Finding,
    rules: Rules<'_>,
) -> Result<Shrunk, Refusal> {
    let shrunk = finding.anomalies.iter().filter_map(|anomaly| {
        // Later events may be part of the anomaly: a value that was read before it was written.
        [true, false].into_iter().find_map(|cut| {
            let removal_rules = &rules(anomaly, cut);
            let mut search = Search { history, checker, limits, anomaly, removal_rules, tried: 0 };
            let start = search.core()?;
            Some(search.minimize(start))
        })
    });
    if let Some(best) = shrunk.min_by_key(|shrunk| shrunk.rows.len()) {
        return Ok(best);
    }
    let first = &finding.anomalies[0];
    let removal_rules = &rules(first, false);
    let mut search = Search { history, checker, limits, anomaly: first, removal_rules, tried: 0 };
    let why = || {
        let name = &first.name;
        format!("the operations of its object alone do not show the same {name}")
    };
    let start = search.beginning().ok_or_else(|| Refusal::Whole(why()))?;
    Ok(search.minimize(start))
}

/// The number of operations beyond which required ones are not removed to check the result.
const MAX_RECHECKED_OPS: usize = 64;

/// Why a part has no verdict if [`restrict`] cannot build it.
const NOT_A_HISTORY: &str = "it is not a history on its own";

/// The search for one anomaly.
struct Search<'a> {
    history: &'a History,
    checker: &'a dyn Checker,
    limits: &'a Limits,
    anomaly: &'a Anomaly,
    removal_rules: &'a RemovalRules,
    tried: u64,
}

impl Search<'_> {
    /// The checker's finding for a part.
    fn found(&mut self, kept: &[bool]) -> Option<(Restricted, Finding)> {
        self.tried += 1;
        let rows = self.removal_rules.rows(kept);
        let part = restrict(self.history, &rows, self.removal_rules.upto())?;
        // The progress display counts the objects of the whole history.
        let limits = Limits { progress: Progress::default(), ..self.limits.clone() };
        let finding = self.checker.check(&part.history, &limits);
        Some((part, finding))
    }

    /// The anomaly of a part that matches the original one in name and key.
    fn same(&self, part: &Restricted, finding: &Finding) -> Option<Anomaly> {
        let mut of_part = finding.anomalies.iter().map(|anomaly| part.original(anomaly));
        of_part.find(|a| a.name == self.anomaly.name && a.key == self.anomaly.key)
    }

    /// Whether a part is a witness.
    fn witness(&mut self, kept: &[bool]) -> bool {
        if !kept.contains(&true) || !self.removal_rules.hold(kept) {
            return false;
        }
        let Some((part, finding)) = self.found(kept) else { return false };
        self.same(&part, &finding).is_some()
    }

    /// The operations listed in the anomaly, with the operations they require.
    fn core(&mut self) -> Option<Vec<bool>> {
        let named = self.anomaly.ops.iter().filter_map(|id| self.history.op(*id));
        let rows: Vec<Row> = named.map(Row::from).collect();
        let mut kept = self.removal_rules.mark_rows(&rows);
        self.removal_rules.complete(&mut kept);
        self.witness(&kept).then_some(kept)
    }

    /// The shortest prefix that is a witness, found by bisection; possibly a longer one if not
    /// every extension of a witness is a witness.
    fn beginning(&mut self) -> Option<Vec<bool>> {
        let all = vec![true; self.removal_rules.len()];
        if !self.witness(&all) {
            return None;
        }
        let upto = |n: usize| -> Vec<bool> { (0..all.len()).map(|i| i < n).collect() };
        let (mut short, mut long) = (0, all.len());
        while long - short > 1 && !self.limits.stop.is_tripped() {
            let middle = short + (long - short) / 2;
            if self.witness(&upto(middle)) { long = middle } else { short = middle }
        }
        Some(upto(long))
    }

    /// Removes all operations that can be removed.
    fn minimize(&mut self, kept: Vec<bool>) -> Shrunk {
        let (rules, stop) = (self.removal_rules, &self.limits.stop);
        let kept = minimize(rules, kept, stop, |kept| self.witness(kept));
        self.shrunk(&kept)
    }

    fn shrunk(&mut self, kept: &[bool]) -> Shrunk {
        let anomaly = match self.found(kept) {
            Some((part, finding)) => self.same(&part, &finding),
            None => None,
        };
        let each = if self.limits.stop.is_tripped() { Vec::new() } else { self.each(kept) };
        Shrunk {
            rows: self.removal_rules.rows(kept),
            upto: self.removal_rules.upto(),
            anomaly: anomaly.unwrap_or_else(|| self.anomaly.clone()),
            of: self.removal_rules.len(),
            each,
            tried: self.tried,
        }
    }

    fn each(&mut self, kept: &[bool]) -> Vec<(OpId, Without)> {
        let mut each = Vec::new();
        let many = count(kept) > MAX_RECHECKED_OPS;
        for i in (0..kept.len()).filter(|i| kept[*i]) {
            let mut fewer = kept.to_vec();
            fewer[i] = false;
            let only: Vec<bool> = (0..kept.len()).map(|j| j == i).collect();
            let id = self.removal_rules.kept_rows(&only)[0].op(self.history).id();
            // With many operations the individual results matter little, so required ones are not
            // checked.
            let needed = many && !self.removal_rules.hold(&fewer);
            each.push((id, if needed { Without::Unfounded } else { self.without(&fewer) }));
        }
        each
    }

    fn without(&mut self, fewer: &[bool]) -> Without {
        if !fewer.contains(&true) {
            return Without::Valid;
        }
        let Some((_, finding)) = self.found(fewer) else {
            return Without::Unknown(NOT_A_HISTORY.to_owned());
        };
        match finding.verdict {
            Verdict::Valid => Without::Valid,
            Verdict::Unknown => Without::Unknown(finding.reason),
            Verdict::Invalid if self.removal_rules.hold(fewer) => {
                Without::Other(finding.anomalies[0].name.to_string())
            }
            Verdict::Invalid => Without::Unfounded,
        }
    }
}

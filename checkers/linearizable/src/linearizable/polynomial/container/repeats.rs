//! Containers into which a value is inserted more than once.
//!
//! Each insertion is an element of its own, but a result does not show which of several equal ones it
//! is. The history is linearizable exactly if it is so under some assignment of results to insertions.
//! [`assignment::search`] looks for one, and the procedure for distinct elements decides each. Its
//! conflicts consist of whole elements, so they depend only on the results among them; and, for an
//! element that was not removed, on all removals of its value.

use std::ops::Range;

use danso_checkers_common::assignment::{self, Assignment, Conflict, Variable};
use danso_checkers_common::index::Row;
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{Op, Status};
use rustc_hash::{FxHashMap, FxHashSet};

use super::parse::{Sources, check_supported, parse};
use super::{Discipline, decide_distinct};
use crate::alphabet::container::{ContainerOp, nothing};
use crate::linearizable::polynomial::{
    DecideOptions, Decision, NoOrder, Refuted, Subhistory, Unsupported,
};

/// The operations in the smallest window. Tests need windows of small histories.
const WINDOW: usize = if cfg!(test) { 2 } else { 128 };

/// For each operation, the pairs of a result and an equal insertion beyond which the general search
/// is the better choice: with few values it has few states.
const MAX_PAIRS_PER_OP: usize = 32;

/// The general search also takes over when all checks add up to this many of the whole history.
const MAX_CHECKS: usize = 500;

pub(super) fn decide(
    kind: &dyn Discipline,
    part: &Subhistory<'_>,
    options: &DecideOptions,
) -> Decision {
    let (repeats, len) = (Repeats::new(kind, *part)?, part.rows.len());
    let variable = |(row, candidates): &(Row, Vec<Row>)| Variable {
        position: part.rows.partition_point(|other| other < row),
        candidates: candidates.len(),
    };
    let variables: Vec<Variable> = repeats.results.iter().map(variable).collect();
    let quick = DecideOptions { witness: false, ..options.clone() };
    // What is wrong without the repeated values needs no search.
    let distinct = part.happened().filter(|op| repeats.copies(*op).is_none_or(|it| !it.repeats()));
    let distinct: Vec<Row> = distinct.map(Row::from).collect();
    if let refuted @ Err(Refuted(_)) = repeats.check(&distinct, &[], &quick) {
        return refuted;
    }
    let (mut order, mut left) = (None, MAX_CHECKS * len);
    let found = assignment::search(&variables, (len, WINDOW), &options.stop, |window, choices| {
        let is_whole = window.len() == len;
        let rows = if is_whole { part.rows.to_vec() } else { repeats.closure(&part.rows[window]) };
        left = left.checked_sub(rows.len()).ok_or(assignment::TOO_MANY_ASSIGNMENTS)?;
        match repeats.check(&rows, choices, if is_whole { options } else { &quick }) {
            Ok(found) => order = found,
            Err(Refuted(rows)) => return Ok(Some(repeats.conflict(rows, choices))),
            Err(Unsupported(_)) if !is_whole => {}
            Err(other) => return Err(other),
        }
        Ok(None)
    });
    match found {
        Ok(Assignment::Found(_)) => Ok(order),
        Ok(Assignment::Impossible(conflicts)) => Err(Refuted(repeats.closure(&conflicts.concat()))),
        Err(NoOrder::Limit(LimitExceeded::TooLarge(why))) => Err(Unsupported(why.to_owned())),
        Err(other) => Err(other),
    }
}

/// The operations on one value, by invocation.
#[derive(Default)]
struct Copies {
    inserts: Vec<Row>,
    results: Vec<Row>,
    /// The positions of its results in [`Repeats::results`].
    variables: Range<usize>,
}

impl Copies {
    fn repeats(&self) -> bool {
        self.inserts.len() > 1
    }
}

struct Repeats<'r> {
    kind: &'r dyn Discipline,
    part: Subhistory<'r>,
    /// By the id of the value.
    values: FxHashMap<u32, Copies>,
    /// The operations that returned a repeated value, each with the insertions it may come from.
    results: Vec<(Row, Vec<Row>)>,
    /// Removals of unknown result.
    crashed: Vec<Row>,
}

impl<'r> Repeats<'r> {
    fn new(kind: &'r dyn Discipline, part: Subhistory<'r>) -> Result<Repeats<'r>, NoOrder> {
        let (mut values, mut crashed) = (FxHashMap::<u32, Copies>::default(), Vec::new());
        for op in part.happened() {
            let word = kind.word(op.f());
            check_supported(op, word)?;
            match (word, op.ret_id()) {
                (Some(ContainerOp::Insert), _) => {
                    values.entry(op.arg_id()).or_default().inserts.push(op.into());
                }
                (Some(ContainerOp::Remove), None) => crashed.push(op.into()),
                (_, Some(id)) if !nothing(&part.history.value(id)) => {
                    values.entry(id).or_default().results.push(op.into());
                }
                _ => {}
            }
        }
        let mut repeated: Vec<&mut Copies> =
            values.values_mut().filter(|it| it.repeats()).collect();
        repeated.sort_unstable_by_key(|copies| copies.inserts[0]);
        let pairs: usize = repeated.iter().map(|it| it.inserts.len() * it.results.len()).sum();
        if pairs > MAX_PAIRS_PER_OP * part.rows.len() {
            return Err(Unsupported("the same values are inserted many times".to_owned()));
        }
        let mut results = Vec::new();
        for copies in repeated {
            copies.variables = results.len()..results.len() + copies.results.len();
            results.extend(candidates(kind, part, copies)?);
        }
        Ok(Repeats { kind, part, values, results, crashed })
    }

    fn word(&self, row: Row) -> Option<ContainerOp> {
        self.kind.word(self.part.op(row).f())
    }

    /// The operations on the value that an operation inserts or returns.
    fn copies(&self, op: Op<'_>) -> Option<&Copies> {
        let inserts = self.kind.word(op.f()) == Some(ContainerOp::Insert);
        self.values.get(&if inserts { op.arg_id() } else { op.ret_id()? })
    }

    /// The variable of an operation that returned a repeated value.
    fn variable(&self, row: Row) -> Option<usize> {
        let copies = self.copies(self.part.op(row))?;
        copies.variables.clone().nth(copies.results.binary_search(&row).ok()?)
    }

    /// These operations, all others on their values, and enough removals of unknown result to take
    /// all elements; by invocation. If the history is linearizable, so are these.
    fn closure(&self, rows: &[Row]) -> Vec<Row> {
        let (mut all, mut seen, mut elements) = (Vec::new(), FxHashSet::default(), 0);
        for op in self.part.history.ops_in(rows).filter(|op| op.status() != Status::Fail) {
            match self.copies(op) {
                Some(copies) if seen.insert(copies.inserts.first().or(copies.results.first())) => {
                    elements += copies.inserts.len();
                    all.extend(copies.inserts.iter().chain(&copies.results));
                }
                None if op.is_ok() => all.push(op.into()),
                _ => {}
            }
        }
        all.extend(self.crashed.iter().take(elements));
        all.sort_unstable();
        all.dedup();
        all
    }

    fn check(&self, rows: &[Row], choices: &[usize], options: &DecideOptions) -> Decision {
        let source = |row| self.variable(row).map(|at| self.results[at].1[choices[at]]);
        let part = Subhistory { rows, ..self.part };
        let container = parse(self.kind, &part, Some(&source as Sources<'_>))?;
        decide_distinct(self.kind, &part, container.expect("sources are given"), options)
    }

    /// The choices without which these operations might not conflict.
    fn conflict(&self, rows: Vec<Row>, choices: &[usize]) -> Conflict<Vec<Row>> {
        let mut variables: Vec<usize> = rows.iter().filter_map(|row| self.variable(*row)).collect();
        for row in rows.iter().filter(|row| self.word(**row) == Some(ContainerOp::Insert)) {
            let of_value = self.copies(self.part.op(*row)).map_or(0..0, |it| it.variables.clone());
            let removals =
                of_value.filter(|at| self.word(self.results[*at].0) == Some(ContainerOp::Remove));
            if !removals.clone().any(|at| self.results[at].1[choices[at]] == *row) {
                variables.extend(removals);
            }
        }
        Conflict { variables, evidence: rows }
    }
}

/// Each result of a value with the insertions that had begun when it ended, the most likely first.
fn candidates(
    kind: &dyn Discipline,
    part: Subhistory<'_>,
    copies: &Copies,
) -> Result<Vec<(Row, Vec<Row>)>, NoOrder> {
    let removes = |row: Row| kind.word(part.op(row).f()) == Some(ContainerOp::Remove);
    let insert = |at: usize| part.op(copies.inserts[at]);
    let begun = |row: Row| {
        copies.inserts.partition_point(|put| part.op(*put).inv_rank() < part.op(row).res_rank())
    };
    // The search would try all ways to share too few insertions.
    let mut removals: Vec<Row> = copies.results.iter().copied().filter(|it| removes(*it)).collect();
    removals.sort_unstable_by_key(|row| part.op(*row).res_rank());
    let excess = (0..).zip(&removals).find(|(earlier, row)| begun(**row) <= *earlier);
    let too_early = || copies.results.iter().find(|row| begun(**row) == 0);
    if let Some(row) = excess.map(|(_, row)| row).or_else(too_early) {
        let others = copies.inserts.iter().chain(&removals).filter(|other| *other != row);
        return Err(Refuted([row].into_iter().chain(others).copied().collect()));
    }
    // Insertions of unknown outcome are assumed only as far as the others are too few.
    let certain = (0..copies.inserts.len()).filter(|at| insert(*at).is_ok()).count();
    let mut missing = removals.len().saturating_sub(certain);
    let mut is_taken = vec![false; copies.inserts.len()];
    let each = |&row: &Row| {
        let mut all: Vec<usize> = (0..begun(row)).collect();
        if kind.takes_newest() {
            all.reverse();
        }
        let doubt = |at: &usize| (is_taken[*at], missing == 0 && !insert(*at).is_ok());
        let best = all.iter().copied().min_by_key(doubt).unwrap_or_default();
        if removes(row) {
            is_taken[best] = true;
            missing = missing.saturating_sub(usize::from(!insert(best).is_ok()));
        }
        all.sort_by_key(|at| at.abs_diff(best));
        (row, all.into_iter().map(|at| copies.inserts[at]).collect())
    };
    Ok(copies.results.iter().map(each).collect())
}

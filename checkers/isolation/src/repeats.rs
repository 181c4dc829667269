//! Transactions that write a value twice.
//!
//! The history is checked first without knowing the writers of such values: anomalies that exist even
//! then are reported at once. A level holds if it does for some choice of the writers, which
//! [`assignment::search`] looks for. If each choice has an anomaly, these are the cases of one.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use danso_checkers_common::assignment::{self, Assignment, Conflict, Variable};
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_checkers_common::minimize::minimize;
use danso_vocab::words::{counted_as, joined};
use danso_vocab::{Anomaly, Evidence, Limits};

use crate::explain::{add_ops, anomaly};
use crate::ids::TxnId;
use crate::levels::{LevelStatuses, Requirement, weakest};
use crate::report::AnomalyCollector;
use crate::txns::{Ambiguity, Txns, Write, Writers};

/// The transactions in the smallest window. Tests need windows of small histories.
const WINDOW: usize = if cfg!(test) { 1 } else { 64 };

/// The number of conflicts after which only the orders of equal appends that agree with real time are
/// tried, if the others violate the requirement anyway.
const MAX_CONFLICTS: usize = if cfg!(test) { 8 } else { 256 };

/// The anomaly of those other orders.
const AGAINST_REAL_TIME: &str = "G0-realtime";

/// The maximum number of cases that are spelled out.
const MAX_CASES: usize = 8;

/// Checks transactions in which each value that is read has at most one writer.
pub(crate) type Analysis<'a> =
    &'a dyn Fn(&Txns<'_>, &mut AnomalyCollector<'_>) -> Result<LevelStatuses, CheckError>;

/// An anomaly that some transactions have if some reads have these writers.
pub(crate) struct WriterCase {
    pub(crate) txns: Vec<TxnId>,
    pub(crate) writers: BTreeMap<usize, Write>,
    name: &'static str,
    pub(crate) anomaly: Anomaly,
}

/// The result of a search for writers.
pub(crate) enum Choice<'r> {
    /// With these writers the requirement is not violated, and this is what the check found.
    Possible(Vec<Write>, LevelStatuses, AnomalyCollector<'r>),
    /// Every choice is one of these cases, or has the anomaly of this name.
    Impossible(Vec<WriterCase>, Option<&'static str>),
}

/// Checks any transactions.
pub(crate) fn analyze(
    txns: &Txns<'_>,
    analysis: Analysis<'_>,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let requirement = report.requirement();
    let Some(search) = WriterSearch::new(txns, requirement, analysis, limits) else {
        return analysis(txns, report);
    };
    let certain = analysis(&search.whole(&|_| None), report);
    if search.ambiguity.reads.is_empty() {
        return certain;
    }
    report.stat("ambiguous-reads", search.ambiguity.reads.len());
    if let Some((read, appends)) = search.ambiguity.excess() {
        let (key, value, count) = (txns.key(read.key), txns.value(read.value), read.group.len());
        let because = format!(
            "{} read element {value} of key {key} {count} times, but it was appended only {appends} times",
            txns.name(read.txn)
        );
        report.anomaly("duplicate-element", || {
            let anomaly = anomaly("duplicate-element", Some(&key), &[txns.op(read.txn)], because);
            marks::labelled(anomaly, format!("has {value} too often"))
        });
    }
    // Whatever else it found, or could not decide, depends on the writers.
    let mut statuses = LevelStatuses::new(report.names());
    if !report.is_violated() {
        match search.run()? {
            Choice::Possible(_, found, details) => {
                statuses.allow_as(found);
                report.undecided_as(details);
            }
            Choice::Impossible(cases, others) => {
                let names = || cases.iter().map(|case| case.name).chain(others);
                report.anomaly(weakest(names()), || {
                    let mut anomaly = search.explain(&cases);
                    if others.is_some() {
                        let other =
                            "either equal elements are not in the real-time order of their appends";
                        anomaly.because = format!("{other}, or {}", anomaly.because);
                    }
                    anomaly
                });
                statuses.rule_out_each(names());
            }
        }
    }
    for (level, alone) in Requirement::each_level().filter(|_| requirement.lists_all()) {
        let search = statuses.is_undecided(level).then_some(&alone);
        let search = search.and_then(|alone| WriterSearch::new(txns, alone, analysis, limits));
        match search.map(|search| search.run()) {
            Some(Ok(Choice::Possible(_, found, _))) => statuses.allow_as(found),
            Some(Ok(Choice::Impossible(cases, others))) => {
                statuses.rule_out_each(cases.iter().map(|case| case.name).chain(others));
            }
            Some(Err(why)) => statuses.give_up(level, why),
            None => {}
        }
    }
    Ok(statuses)
}

/// Two occurrences of an element with the same append, or with those of one transaction in the wrong
/// order. Such a choice is impossible, so it is rejected without an anomaly.
fn out_of_order(mut occurrences: Range<usize>, writers: Writers<'_>) -> Option<[usize; 2]> {
    let mut last = BTreeMap::new();
    occurrences.find_map(|read| {
        let (txn, at) = writers(read)?;
        let (earlier, _) = last.insert(txn, (read, at)).filter(|(_, before)| *before >= at)?;
        Some([earlier, read])
    })
}

/// The search for writers with which a requirement holds.
pub(crate) struct WriterSearch<'s, 'h> {
    pub(crate) ambiguity: Ambiguity<'s, 'h>,
    requirement: &'s Requirement,
    analysis: Analysis<'s>,
    limits: &'s Limits,
}

impl<'s, 'h> WriterSearch<'s, 'h> {
    /// `None` if no value is written twice.
    pub(crate) fn new(
        txns: &'s Txns<'h>,
        requirement: &'s Requirement,
        analysis: Analysis<'s>,
        limits: &'s Limits,
    ) -> Option<Self> {
        let ambiguity = Ambiguity::new(txns, requirement.prohibits("internal"))?;
        Some(WriterSearch { ambiguity, requirement, analysis, limits })
    }

    /// All transactions with these writers.
    pub(crate) fn whole(&self, writers: Writers<'_>) -> Txns<'h> {
        self.ambiguity.select(&Vec::from_iter(self.ambiguity.txns.ids()), writers).0
    }

    pub(crate) fn run(&self) -> Result<Choice<'s>, CheckError> {
        let mut candidates = self.ambiguity.candidates()?;
        let is_timed = self.requirement.implies("strong-snapshot-isolation")
            && !self.ambiguity.ordered_groups().is_empty();
        match self.among(&candidates, is_timed.then_some(MAX_CONFLICTS), None) {
            Err(_) if is_timed && !self.limits.stop.is_tripped() => {
                self.ambiguity.keep_real_time(&mut candidates);
                self.among(&candidates, None, Some(AGAINST_REAL_TIME))
            }
            decided => decided,
        }
    }

    /// Searches among these candidates, for a limited number of checks that find a conflict. All
    /// other choices have the anomaly `others`.
    fn among(
        &self,
        candidates: &[Vec<Write>],
        limit: Option<usize>,
        others: Option<&'static str>,
    ) -> Result<Choice<'s>, CheckError> {
        let (ambiguity, len) = (&self.ambiguity, self.ambiguity.txns.len());
        let variables = ambiguity.reads.iter().zip(candidates);
        let variables: Vec<Variable> = variables
            .map(|(read, all)| Variable { position: read.txn.index(), candidates: all.len() })
            .collect();
        let groups = ambiguity.ordered_groups();
        let (mut last, stop, mut conflicts) = (None, &self.limits.stop.child(), 0);
        let mut conflict = |variables, evidence| {
            conflicts += 1;
            if limit == Some(conflicts) {
                stop.trip();
            }
            Ok(Some(Conflict { variables, evidence }))
        };
        let found = assignment::search(&variables, (len, WINDOW), stop, |window, choices| {
            let writers = |read: usize| Some(candidates[read][choices[read]]);
            // Among all candidates, the first choices are in order.
            let changed = |it: &&Range<usize>| {
                others.is_some() || choices[(*it).clone()].iter().any(|nth| *nth > 0)
            };
            let mut changed = groups.iter().filter(changed);
            if let Some(pair) = changed.find_map(|it| out_of_order(it.clone(), &writers)) {
                return conflict(pair.into(), None);
            }
            let is_whole = window.len() == len;
            let selected = match window.map(TxnId::new) {
                all if is_whole => all.collect(),
                window => ambiguity.with_writers(window, &writers),
            };
            let (txns, used) = ambiguity.select(&selected, &writers);
            let mut report = AnomalyCollector::until_violated(self.requirement);
            let statuses = (self.analysis)(&txns, &mut report);
            let Some(found) = report.take_violation() else {
                last = Some((statuses, report));
                return Ok::<_, CheckError>(None);
            };
            self.limits.progress.visited(1);
            let case = self.reduced(self.case(&selected, &used, &writers, found));
            conflict(case.writers.keys().copied().collect(), Some(case))
        })?;
        Ok(match found {
            Assignment::Impossible(cases) => {
                Choice::Impossible(cases.into_iter().flatten().collect(), others)
            }
            Assignment::Found(choices) => {
                let (statuses, report) = last.expect("the whole history was checked last");
                let writers = candidates.iter().zip(choices).map(|(all, choice)| all[choice]);
                Choice::Possible(writers.collect(), statuses?, report)
            }
        })
    }

    fn case(
        &self,
        txns: &[TxnId],
        reads: &BTreeSet<usize>,
        writers: Writers<'_>,
        (name, anomaly): (&'static str, Anomaly),
    ) -> WriterCase {
        let writers: BTreeMap<_, _> =
            reads.iter().filter_map(|&read| Some((read, writers(read)?))).collect();
        WriterCase { txns: txns.to_vec(), writers, name, anomaly }
    }

    /// The violation that these transactions have with these writers, if one is found.
    pub(crate) fn violation(&self, selected: &[TxnId], writers: Writers<'_>) -> Option<WriterCase> {
        let (txns, used) = self.ambiguity.select(selected, writers);
        let mut report = AnomalyCollector::until_violated(self.requirement);
        (self.analysis)(&txns, &mut report).ok()?;
        Some(self.case(selected, &used, writers, report.take_violation()?))
    }

    /// A case with only the transactions and the choices that it needs.
    fn reduced(&self, case: WriterCase) -> WriterCase {
        let is_named = |txn: &TxnId| case.anomaly.ops.contains(&self.ambiguity.txns.op(*txn).id());
        let named: Vec<TxnId> = case.txns.iter().copied().filter(is_named).collect();
        let fewer = self.violation(&named, &|read| case.writers.get(&read).copied());
        let (case, mut best) = (fewer.unwrap_or(case), None);
        let reads: Vec<usize> = case.writers.keys().copied().collect();
        minimize(&(), vec![true; reads.len()], &self.limits.stop, |kept| {
            let is_kept = |read| reads.binary_search(&read).is_ok_and(|at| kept[at]);
            let found = self.violation(&case.txns, &|it| is_kept(it).then(|| case.writers[&it]));
            found.map(|found| best = Some(found)).is_some()
        });
        best.unwrap_or(case)
    }

    fn explain(&self, cases: &[WriterCase]) -> Anomaly {
        let (ambiguity, txns) = (&self.ambiguity, self.ambiguity.txns);
        let condition = |case: &WriterCase| {
            joined(
                case.writers.iter().map(|(read, write)| ambiguity.describe(*read, *write)),
                "and",
            )
        };
        let mut anomaly = cases[0].anomaly.clone();
        let differ = cases.iter().any(|case| case.anomaly.because != anomaly.because);
        let read = cases[0].writers.keys().next().filter(|_| differ);
        let Some(read) = read.map(|at| &ambiguity.reads[*at]) else { return anomaly };
        anomaly.because = format!(
            "value {} of key {} has several possible writers, and each causes an anomaly: if {}, then {}",
            txns.value(read.value),
            txns.key(read.key),
            condition(&cases[0]),
            anomaly.because
        );
        anomaly.evidence.retain(|line| matches!(line, Evidence::Mark(_)));
        let mut lines = Vec::new();
        for case in cases.iter().take(MAX_CASES) {
            let Anomaly { name, because, .. } = &case.anomaly;
            lines.push(format!("if {} ({name}): {because}", condition(case)));
            lines.extend(case.anomaly.prose().map(|line| format!("  {line}")));
        }
        if cases.len() > MAX_CASES {
            let more = counted_as(cases.len() - MAX_CASES, "more case", "more cases");
            lines.push(format!("and {more}"));
        }
        anomaly.evidence.extend(lines.into_iter().map(Evidence::Reasoning));
        let named = cases.iter().flat_map(|case| {
            case.txns
                .iter()
                .map(|txn| txns.op(*txn))
                .filter(|op| case.anomaly.ops.contains(&op.id()))
        });
        add_ops(&mut anomaly, named);
        anomaly
    }
}

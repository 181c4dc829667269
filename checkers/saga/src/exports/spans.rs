//! [`Spans`]: effects as distributed traces record them.
//!
//! The step is the attribute that `effect.step` names, or else the name of the span. Its saga
//! (`owners.rs`) and what it proves (`attempts.rs`) depend on other spans, so they are decided when all
//! have been read. O(n) for n spans and links.

mod attempts;
mod marks;
mod owners;
mod span;
mod temporal;
mod tree;

use std::borrow::Cow;

use danso_checkers_common::brief::brief;
use danso_vocab::words::counted;
use rustc_hash::FxHashSet;

use self::attempts::{AttemptEvidence, Attempts};
use self::marks::Marks;
use self::owners::{Owner, Owners};
use self::temporal::{Role, Workflows};
use self::tree::{Node, NodeIdx, Tree};
use super::attributes::{Attributes, Draft, Reports};
use crate::effects::attempt::{Attempt, Uncertainty};
use crate::effects::clock::Interval;
use crate::effects::log::{Claim, Log, Place, SagaIdx};
use crate::judge::verdict::Remarks;
use crate::table::{Action, Export, Reported, SagaTable};

pub use self::span::{Span, SpanKind, TraceSpan};

const MILLISECOND: i128 = 1_000_000;

/// A span that has a step or an outcome.
struct Pending {
    at: NodeIdx,
    id: String,
    role: Role,
    draft: Option<Draft>,
    /// A word that is, or may be, an outcome.
    claim: Option<Box<Claim>>,
}

/// The spans that have been read.
pub(super) struct Spans {
    fields: Attributes,
    tree: Tree,
    workflows: Workflows,
    pending: Vec<Pending>,
    duplicates: u64,
    /// The first span of a step that ends before it starts.
    reversed: Option<String>,
    /// Whether a file of spans ends within a document.
    pub(super) is_torn: bool,
}

impl Spans {
    pub(super) fn new(table: &SagaTable) -> Spans {
        Spans {
            fields: Attributes::new(table),
            tree: Tree::default(),
            workflows: Workflows::default(),
            pending: Vec::new(),
            duplicates: 0,
            reversed: None,
            is_torn: false,
        }
    }

    /// Adds a span. Returns its action and its time, if it has one.
    pub(super) fn add(
        &mut self,
        mut new: TraceSpan,
        place: Place,
        log: &mut Log,
    ) -> Option<(Action, Option<Interval>)> {
        self.fields.complete(&mut new.span.attributes, &new.record);
        let (table, tree, marks) =
            (&self.fields.table, &mut self.tree, Marks::new(&new, &self.fields));
        let (span, fields) = (new.span, &table.effect);
        let (row, step) = (&span.attributes, fields.step.text(&span.attributes));
        let name = span.name.trim();
        let name = if new.ignores_case { self.fields.declared_name(name) } else { name };
        let names = || step.as_deref().into_iter().chain([name]);
        let action = names().find_map(|name| table.action(name)).map(|it| fields.action(row, it));
        let named = fields.outcome.text(row).filter(|_| !fields.ignores(&fields.outcome));
        log.reading.has_outcome_field |= named.is_some();
        let mut words = named.as_deref().into_iter().chain(names().filter(|_| action.is_none()));
        let outcome = words.find(|word| table.outcomes.contains_key(*word));
        let (trace, time) = (tree.trace(span.trace.clone()), log.clock.span(span.start, span.end));
        let node = Node {
            trace,
            id: tree.id(trace, &span.id),
            parent_id: (!matches!(&*span.parent, "" | "0000000000000000"))
                .then(|| tree.id(trace, &span.parent)),
            links: new.links.into_iter().map(|(trace, id)| tree.link(trace, &id)).collect(),
            kind: new.kind,
            marks,
            time,
            saga: fields.saga.text(row).map(|id| tree.name(&id)),
            action,
            has_outcome: outcome.is_some(),
            is_fragment: name.is_empty() && action.is_none() && outcome.is_none(),
        };
        let Some(at) = tree.add(node) else {
            self.duplicates += u64::from(!name.is_empty());
            return None;
        };
        if action.is_some() && (1..span.start).contains(&span.end) {
            self.reversed.get_or_insert_with(|| brief(&span.id));
        }
        let role = self.workflows.add(&span, at, tree, table);
        let place = Place { span: self.pending.len() as u32 + 1, ..place };
        let scheduled = if let Role::Schedule(action) = role { Some(action) } else { None };
        let draft = action.or(scheduled).map(|action| self.fields.draft(row, action, place));
        // Libraries have attributes named `outcome` too.
        let is_outcome = |word: &Cow<'_, str>| {
            self.fields.resembles_outcome(word)
                || action.is_none()
                    && (fields.outcome.is_declared() || tree.nodes[at].saga.is_some())
        };
        let word = outcome.or((role == Role::Complete).then_some(name));
        let word = word.or(named.as_ref().filter(|it| is_outcome(it)).map(|it| &**it));
        let is_misspelled = |name: &&str| draft.is_none() && self.fields.is_misspelled(name);
        let claim = word.or_else(|| names().find(is_misspelled)).map(|word| {
            // The outcome of a span is known in its last nanosecond.
            let time = time
                .filter(|_| action.is_none())
                .map(|it| Interval { start: it.end, end: it.end + 1 });
            Box::new(Claim { word: word.into(), place, time })
        });
        if draft.is_some() || claim.is_some() {
            self.pending.push(Pending { at, id: span.id.clone(), role, draft, claim });
        } else if !name.is_empty() || step.is_some() {
            log.ignore(step.as_deref().unwrap_or(name));
        }
        Some((action?, time))
    }

    /// The ids of the spans that places refer to.
    pub(super) fn ids(&mut self) -> Vec<String> {
        self.pending.iter_mut().map(|span| std::mem::take(&mut span.id)).collect()
    }

    /// Whether an ancestor of some effect or outcome is missing.
    pub(super) fn lack_parents(&self) -> bool {
        let tops = self.tree.nearest(|_, parent| parent.is_none());
        self.pending
            .iter()
            .filter_map(|span| tops[span.at])
            .any(|top| self.tree.nodes[top].parent_id.is_some())
    }

    /// Adds the effects to the log, and returns the outcomes.
    pub(super) fn finish(mut self, log: &mut Log, remarks: &mut Remarks) -> Reports {
        self.workflows.finish(&mut self.tree, &self.fields.table);
        let pending = std::mem::take(&mut self.pending);
        let (tree, table) = (&self.tree, &self.fields.table);
        let (mut owners, attempts) =
            (Owners::new(tree, table), Attempts::new(tree, table, self.is_torn));
        // Spans may have been selected by their starts.
        let starts = tree.nodes.iter().filter_map(|node| Some(node.time?.start));
        let last_start = starts.max().filter(|_| table.export == Some(Export::Window));
        let (mut effects, mut reports, mut unassigned) = (Vec::new(), Vec::new(), 0);
        let (mut failed, tops) = (Vec::new(), tree.nearest(|_, parent| parent.is_none()));
        for (number, span) in (1..).zip(&pending) {
            let (node, evidence) = (&tree.nodes[span.at], self.evidence(span, &attempts));
            if evidence.iter().any(|it| it.attempt == Attempt::Refused)
                && !tops[span.at].is_some_and(|top| attempts.has_beginning(top))
            {
                log.unseen.retries.insert(number);
            }
            let ending = self.workflows.endings.get(&span.at);
            let is_reported = node.has_outcome && !self.workflows.inner_ends.contains(&span.at);
            let claim = span
                .claim
                .as_deref()
                .filter(|_| span.role != Role::Complete || is_reported || ending.is_some());
            let is_used = claim.is_some() || !evidence.is_empty();
            let sagas = if is_used { owners.of(span.at) } else { Vec::new() };
            for owner in &sagas {
                let saga = match owner {
                    Some(Owner::Named(name)) => log.saga(&tree.names[*name]),
                    Some(Owner::Trace(trace)) => log.saga(&tree.traces[*trace]),
                    None => {
                        unassigned += 1;
                        log.unseen.add_span(span.draft.as_ref().map(Draft::action), node.time);
                        continue;
                    }
                };
                if let Some(draft) = &span.draft {
                    effects.extend(evidence.iter().map(|it| (saga, *it, draft, sagas.len() > 1)));
                }
                let Some(mut claim) = claim.cloned() else { continue };
                claim.time.take_if(|time| last_start.is_some_and(|last| time.start > last));
                log.sagas[saga].is_whole |= ending.is_some_and(|it| it.is_whole);
                match ending {
                    Some(_) if !is_reported => {
                        failed.extend(node.marks.has_error.then_some(saga));
                        reports.push((saga, Reported::Ended, claim));
                    }
                    None if span.draft.is_none() && node.marks.attempt() != Attempt::Done => {
                        let report = self.fields.report(saga, claim, log);
                        log.reading.failed_outcomes.extend(report.zip(Some(node.marks.attempt())));
                    }
                    _ => reports.extend(self.fields.report(saga, claim, log)),
                }
            }
        }
        self.add_effects(effects, log);
        self.fields.abort(&failed, &mut reports, log, remarks);
        self.remark(unassigned, owners.has_names, remarks);
        reports
    }

    fn evidence(&self, span: &Pending, attempts: &Attempts<'_>) -> Vec<AttemptEvidence> {
        let node = &self.tree.nodes[span.at];
        match (node.action, span.role) {
            (Some(action), _) => attempts.of(span.at, action),
            // The worker may have crashed, or may export its span later.
            (None, Role::Schedule(_)) if !self.workflows.answered.contains(&span.at) => {
                vec![AttemptEvidence {
                    attempt: Attempt::Failed,
                    uncertainty: Uncertainty::Timeout,
                    time: node.time,
                    is_confirmation: false,
                }]
            }
            (None, _) => Vec::new(),
        }
    }

    /// Each effect comes with whether its span handles several sagas.
    fn add_effects(&self, effects: Vec<(SagaIdx, AttemptEvidence, &Draft, bool)>, log: &mut Log) {
        let (mut done, mut precise) = (FxHashSet::default(), FxHashSet::default());
        for (saga, evidence, draft, _) in &effects {
            if evidence.attempt == Attempt::Done && !evidence.is_confirmation {
                done.insert((*saga, draft.subject()));
            }
            precise.extend(evidence.time.filter(|it| it.start % MILLISECOND != 0).map(|_| *saga));
        }
        for (
            saga,
            AttemptEvidence { attempt, uncertainty, time, is_confirmation },
            draft,
            is_batch,
        ) in effects
        {
            if !is_confirmation || done.insert((saga, draft.subject())) {
                let time = time.map(|time| unrounded(time, !precise.contains(&saga)));
                let mut draft = if is_batch { draft.without_amounts() } else { draft.clone() };
                draft.doubt(uncertainty);
                self.fields.add(draft, saga, attempt, time, log);
            }
        }
    }

    fn remark(&self, unassigned: u64, has_names: bool, remarks: &mut Remarks) {
        let field = self.fields.table.effect.saga.name();
        if unassigned > 0 {
            let spans = counted(unassigned, "span");
            remarks.doubts.push(format!(
                "the saga of {spans} is unknown: the attribute `{field}` is missing; export whole \
                 traces and those that they link to, or set it on each step"
            ));
        } else if !has_names && !self.tree.nodes.is_empty() {
            remarks.note(format!(
                "each trace was taken as one saga, since no span has the attribute `{field}`"
            ));
        }
        let reversed = self.reversed.iter();
        remarks.doubts.extend(
            reversed.map(|id| format!("span {id} ends before it starts; correct its times")),
        );
        if self.duplicates > 0 {
            remarks.note(format!("ignored {}", counted(self.duplicates, "duplicate span")));
        }
    }
}

/// The SDK for Node.js rounds a start down to ms, and adds the exact duration. So a span may have begun
/// up to 1 ms later, and if `all_are_rounded`, one that follows it may seem to overlap it by that much.
/// Spans whose starts differ by at most 2 ms may have been started together.
fn unrounded(time: Interval, all_are_rounded: bool) -> Interval {
    let (start, end) = (time.start, time.end + 1);
    if start % MILLISECOND != 0 || end % MILLISECOND == 0 || start == time.end {
        time
    } else if all_are_rounded && end - start > 3 * MILLISECOND {
        Interval { start, end: end - end % MILLISECOND - 1 }
    } else {
        Interval { start, end: end.max(start + MILLISECOND) - 1 }
    }
}

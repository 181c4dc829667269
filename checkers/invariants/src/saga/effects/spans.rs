//! [`Span`]: effects as OpenTelemetry records them.
//!
//! The step is the attribute that `effect.step` names, or else the name of the span. The saga is the
//! attribute that `effect.saga` names: of the span, of its nearest ancestor that has it, or of any
//! other span of its trace; without one, the trace is the saga. Spans of one step that contain each
//! other, such as those of a client and of its server, are one effect. O(n) for n spans.

use danso_vocab::Value;
use rustc_hash::{FxHashMap, FxHashSet};

use super::clock::Interval;
use super::log::{self, Attempt, Claim, Effect, Log, Place, SagaIdx};
use super::verdict::{Remarks, counted};
use crate::saga::table::{Action, SagaOutcome, SagaTable};

/// The number of ancestors that are searched. Ids of parents may form a cycle.
const MAX_DEPTH: usize = 64;

/// A span of a trace.
#[derive(Clone, Debug, Default)]
pub struct Span {
    /// The id of its trace.
    pub trace: String,
    /// Its id.
    pub id: String,
    /// The id of its parent; empty if it has none.
    pub parent: String,
    /// Its name.
    pub name: String,
    /// When it began, in ns since 1970; 0 if that is unknown.
    pub start: u64,
    /// When it ended.
    pub end: u64,
    /// Whether its status is an error. It then proves no effect.
    pub failed: bool,
    /// Its attributes, as a map.
    pub attributes: Value,
}

/// A span as an ancestor of others.
struct Node {
    parent: String,
    saga: Option<SagaIdx>,
    action: Option<Action>,
}

/// A span that has a step or an outcome. Its saga is only known when all spans have been read.
struct Pending {
    key: (usize, String),
    effect: Option<(Effect, Option<Box<str>>)>,
    outcome: Option<(SagaOutcome, Claim)>,
}

struct Trace {
    id: String,
    /// The saga that its spans name, and whether they name others too.
    saga: Option<SagaIdx>,
    has_several: bool,
}

/// The spans that have been read.
pub(super) struct Spans {
    /// The table, with the fields as names of attributes.
    table: SagaTable,
    traces: Vec<Trace>,
    trace_ids: FxHashMap<String, usize>,
    nodes: FxHashMap<(usize, String), Node>,
    pending: Vec<Pending>,
    duplicates: u64,
}

impl Spans {
    pub(super) fn new(table: &SagaTable) -> Spans {
        let mut table = table.clone();
        let effect = &mut table.effect;
        effect.condition_fields_mut().for_each(|field| *field = field.as_attribute());
        let fields = [&mut effect.saga, &mut effect.step, &mut effect.outcome].into_iter();
        let fields = fields.chain(&mut effect.id);
        let amounts = table.conserved.iter_mut().flat_map(|it| [&mut it.amount, &mut it.object]);
        fields.chain(amounts.flatten()).for_each(|field| *field = field.as_attribute());
        let (trace_ids, nodes) = Default::default();
        Spans { table, traces: Vec::new(), trace_ids, nodes, pending: Vec::new(), duplicates: 0 }
    }

    /// Adds a span. Returns its action and its time, if it has one.
    pub(super) fn add(
        &mut self,
        span: Span,
        place: Place,
        log: &mut Log,
    ) -> Option<(Action, Option<Interval>)> {
        let (table, fields, row) = (&self.table, &self.table.effect, &span.attributes);
        let trace = *self.trace_ids.entry(span.trace).or_insert_with_key(|id| {
            self.traces.push(Trace { id: id.clone(), saga: None, has_several: false });
            self.traces.len() - 1
        });
        // Spans without ids are not duplicates of each other.
        let key =
            (trace, if span.id.is_empty() { format!(" {}", self.nodes.len()) } else { span.id });
        if self.nodes.contains_key(&key) {
            self.duplicates += 1;
            return None;
        }
        let place = Place { span: self.pending.len() as u32 + 1, ..place };
        let saga = fields.saga.text(row).map(|id| log.saga(&id));
        let trace = &mut self.traces[trace];
        trace.has_several |= saga.zip(trace.saga).is_some_and(|(a, b)| a != b);
        trace.saga = trace.saga.or(saga);
        let step = fields.step.text(row);
        let names = || step.as_deref().into_iter().chain([span.name.trim()]);
        let action = names().find_map(|name| table.action(name)).map(|it| fields.action(row, it));
        let time = log.clock.span(span.start, span.end);
        let effect = action.map(|action| {
            let effect = log::effect(table, row, SagaIdx::default(), action, time, place);
            (
                Effect {
                    attempt: if span.failed { Attempt::Failed } else { effect.attempt },
                    ..effect
                },
                log::effect_id(table, row),
            )
        });
        let named = fields.outcome.text(row);
        let mut words = named.as_deref().into_iter().chain(names().filter(|_| action.is_none()));
        let outcome = words.find_map(|word| {
            // The outcome of a span is known at its end.
            let time = time.filter(|_| action.is_none()).map(|it| Interval { start: it.end, ..it });
            Some((*table.outcomes.get(word)?, Claim { word: word.into(), place, time }))
        });
        if effect.is_some() || outcome.is_some() {
            self.pending.push(Pending { key: key.clone(), effect, outcome });
        } else {
            log.ignore(step.as_deref().unwrap_or(&span.name));
        }
        self.nodes.insert(key, Node { parent: span.parent, saga, action });
        Some((action?, time))
    }

    /// The ids of the spans that places refer to.
    pub(super) fn ids(&self) -> Vec<String> {
        self.pending.iter().map(|span| span.key.1.clone()).collect()
    }

    /// Whether the parent of some effect or outcome is missing.
    pub(super) fn lack_parents(&self) -> bool {
        let mut top = self.pending.iter().filter_map(|span| self.lineage(&span.key).last());
        top.any(|(_, node)| !node.parent.is_empty())
    }

    /// A span and its ancestors.
    fn lineage(&self, key: &(usize, String)) -> impl Iterator<Item = (&(usize, String), &Node)> {
        let parent = |(key, node): &(&(usize, String), &Node)| {
            self.nodes.get_key_value(&(key.0, node.parent.clone()))
        };
        std::iter::successors(self.nodes.get_key_value(key), parent).take(MAX_DEPTH)
    }

    /// Adds the effects to the log, and returns the outcomes.
    pub(super) fn finish(
        mut self,
        log: &mut Log,
        remarks: &mut Remarks,
    ) -> Vec<(SagaIdx, SagaOutcome, Claim)> {
        let pending = std::mem::take(&mut self.pending);
        let named: Vec<SagaIdx> = self.traces.iter().filter_map(|trace| trace.saga).collect();
        let sagas_are_traces = named.iter().collect::<FxHashSet<_>>().len() == named.len();
        let mut outer = FxHashSet::default();
        for span in &pending {
            if let Some((effect, _)) = span.effect.as_ref().filter(|(effect, _)| effect.is_proven())
            {
                let ancestors = self.lineage(&span.key).filter(|(key, _)| **key != span.key);
                outer.extend(
                    ancestors.filter(|(_, it)| it.action == Some(effect.action)).map(|it| it.0),
                );
            }
        }
        let (mut outcomes, mut unassigned) = (Vec::new(), 0);
        let field = self.table.effect.saga.name();
        for Pending { key, effect, outcome } in pending {
            let trace = &self.traces[key.0];
            let saga = match self
                .lineage(&key)
                .find_map(|(_, node)| node.saga)
                .or(trace.saga.filter(|_| !trace.has_several))
            {
                Some(saga) => saga,
                None if sagas_are_traces && !trace.has_several => log.saga(&trace.id),
                None => {
                    unassigned += 1;
                    continue;
                }
            };
            if let Some((effect, id)) = effect.filter(|_| !outer.contains(&key)) {
                log.add(Effect { saga, ..effect }, id);
            }
            outcomes.extend(outcome.map(|(outcome, claim)| (saga, outcome, claim)));
        }
        if unassigned > 0 {
            let spans = counted(unassigned, "span");
            remarks.doubts.push(format!(
                "the saga of {spans} is unknown: the attribute `{field}` is missing"
            ));
        } else if named.is_empty() && !self.traces.is_empty() {
            remarks.note(format!(
                "each trace was taken as one saga, since no span has the attribute `{field}`"
            ));
        }
        if self.duplicates > 0 {
            remarks.note(format!("ignored {}", counted(self.duplicates, "duplicate span")));
        }
        outcomes
    }
}

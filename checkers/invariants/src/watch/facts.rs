//! [`Facts`]: what results say about the state of a key at a revision.

use std::collections::BTreeMap;
use std::ops::Range;

use danso_checkers_common::brief::brief;
use danso_checkers_common::objects::describe;
use danso_vocab::{Op, Value};

use super::changes::Changes;
use super::parse::{Change, Ops, Parsed, Response};

/// What an operation says about a key.
#[derive(Clone, Copy)]
pub(super) enum State<'a> {
    /// A read lacks it, or a deletion did not find it.
    Absent,
    /// It is deleted at the next revision.
    Present,
    /// This is its previous value at the next revision.
    Value(&'a Value),
    /// A read shows the change of this revision.
    Since(i64),
}

/// The state of a key after a revision.
#[derive(Clone, Copy)]
pub(super) struct Fact<'a> {
    pub(super) op: Op<'a>,
    pub(super) key: &'a str,
    pub(super) revision: i64,
    pub(super) state: State<'a>,
}

impl Fact<'_> {
    /// Whether it holds if this is the last write of its key.
    pub(super) fn holds(&self, (revision, value): (i64, &Value)) -> bool {
        match self.state {
            State::Absent => value.is_nil(),
            State::Present => !value.is_nil(),
            State::Value(expected) => value == expected,
            State::Since(changed) => revision == changed,
        }
    }

    /// The name of the anomaly if it does not hold, and the beginning of its sentence.
    pub(super) fn describe(&self) -> (&'static str, String) {
        let (who, key, at) = (describe(self.op), brief(self.key), self.revision);
        let next = at.saturating_add(1);
        match self.state {
            State::Absent if self.op.f() == "read" => {
                ("wrong-read", format!("{who} at revision {at} lacks {key}"))
            }
            State::Since(changed) => {
                ("wrong-read", format!("{who} at revision {at} shows {key} of revision {changed}"))
            }
            State::Absent if self.op.is_ok() => {
                ("wrong-deletion", format!("{who} did not find {key}"))
            }
            State::Absent => (
                "missing-event",
                format!(
                    "{who} happened at revision {next}, and no watch delivered its deletion of {key}"
                ),
            ),
            State::Present => (
                "wrong-deletion",
                format!("{who} says that {key} existed and was deleted at revision {next}"),
            ),
            State::Value(value) => (
                "wrong-previous-value",
                format!("{who} says that {key} was {} before revision {next}", brief(value)),
            ),
        }
    }
}

/// All facts. Those of reads are derived when they are needed, since a read has one for every key.
#[derive(Default)]
pub(super) struct Facts<'a> {
    /// By key, revision and the row of the operation.
    stated: BTreeMap<(&'a str, i64, usize), Vec<Fact<'a>>>,
    reads: BTreeMap<(i64, usize), (Op<'a>, &'a [Change])>,
}

impl<'a> Facts<'a> {
    pub(super) fn new(ops: Ops<'a>, changes: &Changes<'a>) -> Facts<'a> {
        let mut facts = Facts::default();
        let before = |op, change: &'a Change, state| Fact {
            op,
            key: &change.key,
            revision: change.revision - 1,
            state,
        };
        for known in changes.all().filter(|it| it.change.value.is_nil()) {
            facts.add(before(known.op, known.change, State::Present));
        }
        for &(op, ref parsed) in ops {
            match parsed {
                Parsed::Read { revision, values } => {
                    facts.reads.insert((*revision, op.row()), (op, values));
                }
                Parsed::Write { revision, not_found, .. } => {
                    for key in not_found {
                        facts.add(Fact { op, key, revision: *revision, state: State::Absent });
                    }
                }
                _ => {}
            }
            for event in parsed.responses().iter().flat_map(Response::events) {
                let Some(previous) = &event.previous else { continue };
                let fact = before(op, &event.change, State::Value(previous));
                // Many watches deliver the same event.
                let is_same = |it: Fact<'_>| matches!(it.state, State::Value(it) if it == previous);
                if !facts.of(fact.key, fact.revision..fact.revision + 1).any(is_same) {
                    facts.add(fact);
                }
            }
        }
        facts
    }

    pub(super) fn add(&mut self, fact: Fact<'a>) {
        let position = (fact.key, fact.revision, fact.op.row());
        self.stated.entry(position).or_insert_with(|| Vec::with_capacity(1)).push(fact);
    }

    /// Removes the facts that its operation states about its key and revision.
    pub(super) fn remove(&mut self, fact: Fact<'a>) {
        self.stated.remove(&(fact.key, fact.revision, fact.op.row()));
    }

    /// The facts about a key at these revisions.
    pub(super) fn of(&self, key: &'a str, at: Range<i64>) -> impl Iterator<Item = Fact<'a>> {
        let reads = self.reads.range((at.start, 0)..(at.end, 0));
        let reads = reads.map(move |(&(revision, _), &(op, values))| {
            let found = values.binary_search_by(|it| it.key.as_str().cmp(key));
            let state = found.map_or(State::Absent, |at| State::Since(values[at].revision));
            Fact { op, key, revision, state }
        });
        let stated = self.stated.range((key, at.start, 0)..(key, at.end, 0));
        stated.flat_map(|(_, facts)| facts).copied().chain(reads)
    }
}

//! [`Unseen`]: effects that a saga may have, although the files do not show them as its own.

use std::collections::{BTreeMap, BTreeSet};

use super::clock::Interval;
use crate::table::{Action, SagaTable};

#[derive(Default)]
pub(crate) struct Unseen {
    /// The numbers of the refused spans that may repeat a successful one before the export.
    pub(crate) retries: BTreeSet<u32>,
    /// What the files lack of some sagas, by their ids.
    parts: BTreeMap<String, &'static str>,
    /// When the spans without a saga began, by their action; `None` for outcomes.
    unassigned: BTreeMap<Option<Action>, BTreeSet<Option<i128>>>,
}

impl Unseen {
    /// `why` continues the sentence "a step is missing, but".
    pub(crate) fn add_part(&mut self, saga: &str, why: &'static str) {
        self.parts.entry(saga.to_owned()).or_insert(why);
    }

    pub(crate) fn add_span(&mut self, action: Option<Action>, time: Option<Interval>) {
        self.unassigned.entry(action).or_default().insert(time.map(|it| it.start));
    }

    /// What the files lack of a saga.
    pub(crate) fn part(&self, saga: &str) -> Option<&'static str> {
        self.parts.get(saga).copied()
    }

    /// Whether a span without a saga may be this action of a saga with these times. `None` is any.
    pub(crate) fn may_belong(
        &self,
        table: &SagaTable,
        times: impl Iterator<Item = Interval>,
        action: Option<Action>,
    ) -> bool {
        let extent = times.reduce(Interval::hull);
        // A saga pauses for at most `recovery`, so one of its spans would be this close.
        let pause = table
            .recovery
            .map(|it| it.saturating_add(table.max_skew.unwrap_or_default()).as_nanos() as i128);
        let is_close = |starts: &BTreeSet<Option<i128>>| {
            extent.zip(pause).is_none_or(|(saga, pause)| {
                let mut close = starts.range(Some(saga.start - pause)..=Some(saga.end + pause));
                starts.contains(&None) || close.next().is_some()
            })
        };
        (action.is_none() || self.unassigned.contains_key(&action))
            && self.unassigned.values().any(is_close)
    }
}

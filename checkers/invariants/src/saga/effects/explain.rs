//! An anomaly of one saga: its rows as lines, and their order as a graph.

use danso_checkers_common::brief::joined;
use danso_vocab::{Anomaly, Figure, OpId};

use super::case::{Case, Coverage};
use super::log::{Attempt, Claim, Effect};
use super::violation::{Mark, Violation};
use crate::saga::table::members;

/// The number of rows of a saga that are listed.
const MAX_ROWS: usize = 80;

impl Case<'_> {
    /// `book_flight and book_hotel applied, book_flight compensated`
    pub(super) fn progress(&self) -> String {
        let list = |mask: u32| match mask {
            0 => "nothing".to_owned(),
            _ => joined(members(mask).map(|i| &self.table.steps[i].name), "and"),
        };
        format!("{} applied, {} compensated", list(self.applied), list(self.compensated()))
    }

    pub(super) fn anomaly(
        &self,
        evidence: &dyn Coverage,
        Violation { name, because, mark }: Violation,
    ) -> Anomaly {
        let mut rows: Vec<&Effect> = self.all().collect();
        rows.sort_by_key(|effect| effect.time);
        rows.truncate(MAX_ROWS);
        let saga = self.saga;
        let open = self.open();
        let claims: Vec<&Claim> = [saga.committed.as_deref(), saga.aborted.as_deref(), open]
            .into_iter()
            .flatten()
            .collect();
        let places = rows.iter().map(|it| it.place).chain(claims.iter().map(|it| it.place));
        let mut ops: Vec<OpId> = places.map(|place| place.op()).chain(saga.start).collect();
        ops.sort_unstable();
        ops.dedup();
        let line = |effect: &&Effect| {
            let at = effect.time.map(|time| format!(" at {}", self.log.clock.show(time.start)));
            let (at, place) = (at.unwrap_or_default(), evidence.show(effect.place));
            format!("{}{at} ({place})", self.attempt(effect))
        };
        let caveat = match mark {
            Mark::Reversed(..) | Mark::Cycle => evidence.caveat(self, None),
            Mark::Missing(gap) => evidence.caveat(self, Some(gap)),
            _ => None,
        };
        let (_, graph) = self.diagram(&mark);
        Anomaly {
            name: name.into(),
            key: Some((*saga.id).into()),
            ops,
            because,
            explain: rows.iter().map(line).chain(caveat).collect(),
            figure: graph.map(Figure::Graph),
        }
    }

    fn attempt(&self, effect: &Effect) -> String {
        match effect.attempt {
            Attempt::Done => self.words(self.event(effect.action)),
            Attempt::Failed => format!("{} (failed)", self.table.name(effect.action)),
            Attempt::Refused => format!("{} (refused)", self.table.name(effect.action)),
        }
    }
}

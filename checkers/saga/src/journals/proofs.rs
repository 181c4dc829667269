//! What the journals prove about one saga: the order of its entries, and that an entry is missing.

use danso_vocab::evidence::SagaRow;
use danso_vocab::{Op, OpId, Value};

use super::entries::{DECIDER, Entries, NO_JOURNAL};
use crate::effects::clock::duration;
use crate::effects::log::{Claim, Log, Place};
use crate::judge::case::{Case, Coverage, Due, Gap, Journal, Proof};
use crate::judge::precedence::{Edge, Event};
use crate::judge::verdict::Remarks;

impl Entries<'_> {
    /// Whether the decider's records separate two entries; see `windows.rs`.
    fn window_precedes(&self, a: Place, b: Place) -> bool {
        let (all, windows) = (self.all, &self.all.windows);
        let high = all.effect_at(a).map_or(Some(a.line), |at| Some(windows.high[at].get()?.raw()));
        high.is_some_and(|high| high < all.effect_at(b).map_or(b.line + 1, |at| windows.low[at]))
    }

    /// Whether the journal of a step was read, to its end, after the saga had ended.
    fn is_settled(&self, step: usize) -> bool {
        let (all, evidence) = (self.all, self.all.evidence);
        let Some(read) = evidence.journals[all.journal[step]].end.map(|end| all.op(end)) else {
            return false;
        };
        let is_earlier = |op: Op<'_>| op.res_rank() < read.inv_rank();
        match self.ended {
            Some(end) if is_earlier(all.op(evidence.decisions.row[end])) => return true,
            None if self.begun.is_some() => return false,
            _ => {}
        }
        let answer = self.order.row.get().map(|row| all.op(row));
        // A client may receive the answer before the last compensation.
        let aborted = answer.filter(|_| self.order.aborted).and_then(Op::res_time);
        self.order.committed && answer.is_some_and(is_earlier)
            || aborted.is_some_and(|known| known + all.definition.recovery <= read.inv_time())
    }
}

impl Journal for Entries<'_> {
    fn decider(&self) -> &str {
        &self.all.definition.decider
    }

    fn events(&self) -> &[(Event, Place)] {
        &self.events
    }

    fn observed(&self, a: Place, b: Place) -> Option<Edge> {
        if a.file == b.file {
            return (a.line < b.line).then_some(Edge::Journal);
        }
        let time = |place| self.all.timestamps.get(self.all.effect_at(place)?);
        let is_earlier = || time(a).is_some_and(|a| Some(a) < time(b));
        (self.window_precedes(a, b) || is_earlier()).then_some(Edge::HappensBefore)
    }

    fn needs_timestamps(&self, a: Place, b: Place) -> bool {
        a.file != b.file && !self.window_precedes(a, b)
    }

    fn key(&self, entry: Place) -> Option<&str> {
        self.all.evidence.effects.key[self.all.effect_at(entry)?]?.str()
    }

    fn rows(&self) -> Vec<(Place, SagaRow)> {
        self.listing()
    }
}

impl Coverage for Entries<'_> {
    fn log(&self) -> &Log {
        self.log
    }

    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        let is_next_step = !gap.action.is_undo && matches!(gap.due, Due::AfterRecovery);
        match (case.claim(), case.open()) {
            (None, Some(open)) if is_next_step => self.proves_stuck(case, open),
            (None, _) => Proof::No("the saga has no decision".into()),
            _ if self.steps.late & gap.action.mask() != 0 => {
                Proof::No("the compensation came before its step".into())
            }
            _ if self.is_settled(gap.action.step()) => Proof::Yes,
            _ => Proof::TooEarly,
        }
    }

    /// The time for recovery begins when a read first shows the saga.
    fn proves_stuck(&self, _: &Case<'_>, _: &Claim) -> Proof {
        let (all, evidence) = (self.all, self.all.evidence);
        let (began, ended) = (|row| all.op(row).inv_time(), |row| all.op(row).res_time());
        let (seen, read) = if evidence.decisions.asked {
            let reads = all.records.of(self.saga).iter().map(|at| evidence.decisions.row[*at]);
            (reads.filter_map(ended).min(), evidence.decisions.end.map(began))
        } else {
            let reads = self.effects().map(|at| evidence.effects.row[at]);
            let ends = evidence.journals.iter().map(|journal| journal.end.map(began));
            (reads.filter_map(ended).min(), ends.min().flatten())
        };
        match seen.zip(read) {
            Some((seen, read)) if seen + all.definition.recovery <= read => Proof::Yes,
            _ => Proof::TooEarly,
        }
    }

    fn deadline(&self) -> String {
        format!("{} after a read first showed it", duration(self.all.definition.recovery))
    }

    fn has_starts(&self) -> bool {
        true
    }

    fn show(&self, place: Place) -> String {
        match place.file {
            NO_JOURNAL => place.op().to_string(),
            DECIDER => format!("record {} of {}", place.line, self.decider()),
            journal => {
                let service = &self.all.evidence.journals.raw[journal as usize].service;
                format!("position {} of the journal of {service}", place.line)
            }
        }
    }

    fn state(&self, _: usize) -> Result<(&Value, OpId), String> {
        Err("each state is compared with a part of its journal".to_owned())
    }

    fn remarks(&self) -> Remarks {
        Remarks::default()
    }

    fn caveat(&self, _: &Case<'_>, _: Option<Gap>) -> Option<String> {
        None
    }
}

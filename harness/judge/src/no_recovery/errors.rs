//! [`Errors`]: the recorded operations behind a failure to recover.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use danso_record::notes::recovery::{Attempts, Kind, describe};
use danso_vocab::{History, Op, Time, Value};

use crate::case::Begun;

/// A kind had stopped working without a fault if this many operations in a row had failed before any.
const MAX_EARLIER_ERRORS: usize = 3;

/// The doubt about unclear errors.
pub(super) const MAY_BE_REFUSAL: &str = "an error may be a refusal: list the refusals of the system in expect.refusals, or write [] for none";

/// The operations of a kind, on one key or on any, that have failed since the last success.
#[derive(Clone, Copy)]
pub(super) struct Errors<'h, 'a> {
    pub(super) history: &'h History,
    pub(super) kind: &'a Kind,
    pub(super) key: Option<&'a Value>,
    /// Operations that end later do not count.
    pub(super) until: Option<Time>,
}

impl<'h> Errors<'h, '_> {
    /// The operations on any key.
    fn of_kind(self) -> impl Iterator<Item = Op<'h>> {
        let (f, node) = self.kind;
        self.history.ops().filter(move |op| {
            op.f() == f
                && (node.is_none() || op.node() == *node)
                && self.until.is_none_or(|until| op.res_time().is_some_and(|end| end <= until))
        })
    }

    /// The operations, with any outcome.
    pub(super) fn ops(self) -> impl Iterator<Item = Op<'h>> {
        self.of_kind().filter(move |op| self.key.is_none() || op.key().as_deref() == self.key)
    }

    pub(super) fn last_ok(self) -> Option<Op<'h>> {
        self.ops().filter(|op| op.is_ok()).last()
    }

    fn failed(self) -> impl Iterator<Item = Op<'h>> {
        let since = self.last_ok().map(Op::inv_time);
        self.ops().filter(move |op| Some(op.inv_time()) > since)
    }

    pub(super) fn first(self) -> Option<Op<'h>> {
        self.failed().next()
    }

    /// The last one at each node, the latest first.
    pub(super) fn last_at_each_node(self) -> Vec<Op<'h>> {
        let last: BTreeMap<_, _> = self.failed().map(|op| (op.node(), op)).collect();
        let mut last: Vec<_> = last.into_values().collect();
        last.sort_by_key(|op| Reverse(op.inv_time()));
        last
    }

    pub(super) fn subject(self) -> String {
        describe(&self.kind.0, self.kind.1, self.key)
    }

    /// The first of these faults after the last success, or else the time of that success.
    pub(super) fn since(self, faults: &[Begun<'_>]) -> String {
        // A key may have been used first during a fault.
        let worked_until = self.last_ok().or_else(|| self.ops().next()).map(Op::inv_time);
        match (faults.iter().find(|fault| Some(fault.period.1) > worked_until), faults.last()) {
            (Some(next), _) => next.name(),
            (None, Some(last)) => {
                format!("{}, after {}", worked_until.unwrap_or_default(), last.name())
            }
            (None, None) => worked_until.unwrap_or_default().to_string(),
        }
    }

    /// Why these attempts do not prove that the faults have caused a failure.
    pub(super) fn doubt(self, faults: &[Begun<'_>], attempts: &Attempts) -> Option<&'static str> {
        let precedes = |op: &Op<'_>, fault: Option<&Begun<'_>>| {
            op.res_time().zip(fault).is_some_and(|(end, fault)| end < fault.period.0)
        };
        if attempts.unclear > 0 {
            Some(MAY_BE_REFUSAL)
        } else if !attempts.fails_at_deadline() {
            Some("too few operations ended after the deadline to tell")
        } else if !self.of_kind().any(|op| op.is_ok() && precedes(&op, faults.last()))
            || self.failed().filter(|op| precedes(op, faults.first())).count() >= MAX_EARLIER_ERRORS
        {
            Some("it did not work before the faults either")
        } else if self.key.is_some() && attempts.reliability.is_some_and(|it| it.before.outages > 0)
        {
            Some(
                "it failed at times before the faults too: if that error is a refusal, list it in expect.refusals",
            )
        } else {
            None
        }
    }
}

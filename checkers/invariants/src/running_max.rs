//! [`RunningMax`]: tokens, terms and revisions must not decrease in real-time order.

use danso_vocab::Op;

/// Finds the greatest number that an operation had shown before another one began: a sweep over
/// the completions, O(n log n) in all.
pub(crate) struct RunningMax<'h> {
    /// The operations that have not ended yet, the last to end first.
    open: Vec<(Op<'h>, i64)>,
    ended: Option<(Op<'h>, i64)>,
}

impl<'h> RunningMax<'h> {
    pub(crate) fn new(mut open: Vec<(Op<'h>, i64)>) -> RunningMax<'h> {
        open.sort_by_key(|(op, _)| std::cmp::Reverse(op.res_rank()));
        RunningMax { open, ended: None }
    }

    /// Must be called in the order of invocations.
    pub(crate) fn before(&mut self, op: Op<'_>) -> Option<(Op<'h>, i64)> {
        while let Some(next) = self.open.pop_if(|(other, _)| other.res_rank() < op.inv_rank()) {
            self.ended = self.ended.filter(|(_, max)| *max >= next.1).or(Some(next));
        }
        self.ended
    }
}

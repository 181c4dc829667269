//! The depth-first engine: backtracking with an explicit stack, so that a long history needs no deep
//! call stack.
//!
//! **Invariant.** The stack holds a path from the initial configuration, and the trail the order of
//! operations along it. Every move of a frame before [`Frame::next`] has failed.

use super::mask::Mask;
use super::moves::{Priority, Source};
use super::restarts::Restarts;
use super::timeline::{EventIdx, PoolIdx};
use super::{Budget, Configuration, MoveOrder, Search, SearchOutcome};

/// A configuration being explored.
pub(super) struct Frame<M> {
    config: Configuration<M>,
    /// The order of its candidates, and the one to try next.
    preference: MoveOrder,
    next: Priority,
    /// The pool that is tried last.
    last: Option<PoolIdx>,
    /// The length of the linearization here.
    trail: u32,
    /// The lowest depth that its failure depends on so far, and how many configurations had failed
    /// when it began; see [`PendingFailures`](super::PendingFailures).
    low: u32,
    since: u32,
    /// Whether a path may return to it.
    pending: bool,
    /// The pools, as in [`PoolIdx::bit`], whose exhaustion its failure may depend on: it fails
    /// however often the others were used.
    exhausted: u64,
}

impl<M: Mask> Search<'_, '_, M> {
    /// Searches until this number of configurations have failed; `None` if that decided nothing.
    pub(super) fn depth_first(
        &mut self,
        budget: &Budget,
        max_failed: u64,
    ) -> Option<SearchOutcome> {
        if self.stack.is_empty() {
            let mut config = Configuration::initial(self.line);
            if self.advance(&mut config) {
                return Some(SearchOutcome::Linearizable(std::mem::take(&mut self.trail)));
            }
            self.push(config);
        }
        let relaxed = !self.counted;
        for steps in 1_u64.. {
            if let Err(limit) = self.check_limits(steps, budget) {
                return Some(SearchOutcome::Undecided(limit));
            }
            if self.failed >= max_failed {
                return None;
            }
            let Some(frame) = self.stack.last() else { break };
            let (config, from) = (frame.config.clone(), frame.next);
            let order = (frame.preference, frame.last);
            self.cursor.seek(config.key.event);
            self.trail.truncate(frame.trail as usize);
            self.exhausted.set(frame.exhausted);
            let Some((candidate, next)) = self.candidate(&config, order, from) else {
                self.fail();
                continue;
            };
            let returns = relaxed && matches!(candidate.from, Source::Pool(_));
            let depth = self.stack.len() as u32 - 1;
            let frame = self.stack.last_mut().expect("the frame is still there");
            frame.next = next;
            if returns && !std::mem::replace(&mut frame.pending, true) {
                self.pending.enter(&config, depth);
            }
            let mut config = config;
            self.apply(&mut config, &candidate);
            if self.advance(&mut config) {
                return Some(SearchOutcome::Linearizable(std::mem::take(&mut self.trail)));
            }
            let dead = self.dead.has(&config, &self.used, self.reductions.dominance);
            let bits = self.exhausted.get() | dead.map_or(0, |used| self.used.bits(used));
            self.stack.last_mut().expect("the frame is still there").exhausted = bits;
            if dead.is_some() {
                continue;
            }
            match self.pending.rests_on(&config).filter(|_| returns) {
                Some(low) => self.rest_on(low),
                None => self.push(config),
            }
        }
        Some(SearchOutcome::Refuted)
    }

    /// Discards the decisions of the last events, or since an operation of unknown outcome was used
    /// that is missing now, so that they are made again in another order.
    pub(super) fn step_back(&mut self, restarts: &Restarts) {
        let Some(top) = self.stack.last() else { return };
        let to = EventIdx::from_raw(top.config.key.event.raw().saturating_sub(restarts.events()));
        let mut kept = self.stack.partition_point(|frame| frame.config.key.event <= to).max(1);
        let mut last = None;
        if let Some(uses) = restarts.uses().filter(|_| self.many_unknown) {
            let exhausted =
                self.stack[kept - 1..].iter().fold(0, |bits, frame| bits | frame.exhausted);
            let used = (1..self.stack.len()).rev().filter_map(|at| {
                let [before, after] = [at - 1, at].map(|at| self.stack[at].config.used);
                let more = |pool| self.used.count(after, pool) > self.used.count(before, pool);
                let mut pools = self.line.pools.indices().filter(|_| before != after);
                Some((at, pools.find(|pool| exhausted & pool.bit() != 0 && more(*pool))?))
            });
            if let Some((at, pool)) = used.take(uses).last() {
                (kept, last) = (at, Some(pool));
            }
        }
        self.stack.truncate(kept);
        if let Some(top) = self.stack.last_mut() {
            (top.preference, top.next, top.last) = (self.preference, 0, last);
        }
    }

    fn push(&mut self, config: Configuration<M>) {
        self.visited += 1;
        let (low, trail) = (self.stack.len() as u32, self.trail.len() as u32);
        let (since, preference) = (self.pending.failed(), self.preference);
        let (pending, exhausted) = (false, 0);
        let (next, last) = (0, None);
        let frame = Frame { config, preference, next, last, trail, low, since, pending, exhausted };
        self.stack.push(frame);
    }

    /// Handles the failure of the configuration on top.
    fn fail(&mut self) {
        let Some(Frame { mut config, low, since, pending, .. }) = self.stack.pop() else { return };
        self.failed += 1;
        let dominance = self.reductions.dominance;
        if pending {
            let depth = self.stack.len() as u32;
            for config in self.pending.fail(config, depth, low, since) {
                self.dead.add(config, &self.used, dominance);
            }
            self.rest_on(low);
            return;
        }
        let exhausted = self.exhausted.get();
        if let Some(top) = self.stack.last_mut() {
            top.exhausted |= exhausted;
        }
        if dominance {
            config.used = self.used.only(config.used, exhausted);
        }
        self.dead.add(config, &self.used, dominance);
    }

    /// Records that the failure of the configuration on top, if it fails, also depends on this
    /// depth.
    fn rest_on(&mut self, low: u32) {
        if let Some(top) = self.stack.last_mut() {
            top.low = top.low.min(low);
        }
    }
}

//! Splits: a shard that has prepared many transactions gives the upper half of its keys to its
//! sibling, a group that has none.
//!
//! 1. `Split` chooses the first key to move. New transactions on the keys from there on are refused.
//!    When none is prepared on them any more, the range ends there.
//! 2. `Adopt` gives the sibling these keys with their versions.
//! 3. `Adopted` ends the split. The old copy is not used any more.
//!
//! The leader of the shard repeats each step until its effect is visible, so a new leader continues.

use std::collections::BTreeMap;

use super::group::Command;
use super::range::Range;
use super::settings::Rules;
use super::shard::{Shard, Versions};

impl Shard {
    /// The next step of a split, and the group for which it is; `None` if the shard need not split.
    pub(super) fn next_split_step(&self, rules: &Rules) -> Option<(usize, Command)> {
        if let Some(range) = &self.moving {
            let values = self.values.range(range.start.clone()..);
            let values: BTreeMap<_, _> =
                values.map(|(key, versions)| (key.clone(), versions.clone())).collect();
            return Some((rules.sibling, Command::Adopt { range: range.clone(), values }));
        }
        let can = self.range.is_none() && rules.range.is_some() && self.values.len() > 1;
        let is_hot = rules.split_after > 0 && self.load >= rules.split_after;
        (can && is_hot).then_some((rules.group, Command::Split))
    }

    /// Begins or continues a split.
    pub(super) fn split(&mut self, rules: &Rules) {
        let (None, Some(range)) = (&self.range, &rules.range) else { return };
        let middle = || self.values.keys().nth(self.values.len() / 2).cloned();
        let Some(from) = self.leaving.clone().or_else(middle) else { return };
        if self.is_in_use(&from) {
            self.leaving = Some(from);
            return;
        }
        self.leaving = None;
        self.moving = Some(Range { start: from.clone(), end: range.end.clone() });
        let end = Some((from, rules.sibling));
        self.range = Some(Range { start: range.start.clone(), end });
    }

    /// Becomes the shard of a range.
    pub(super) fn adopt(
        &mut self,
        rules: &Rules,
        range: &Range,
        values: &BTreeMap<String, Versions>,
    ) {
        if self.range.is_none() && rules.range.is_none() {
            self.range = Some(range.clone());
            self.values = values.clone();
        }
    }

    /// Ends a split: the sibling has the keys.
    pub(super) fn adopted(&mut self) {
        self.moving = None;
    }
}

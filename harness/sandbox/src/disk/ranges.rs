//! [`Ranges`]: a set of bytes of a file.

use std::collections::BTreeMap;
use std::ops::Range;

/// Bytes in a page: the unit in which the kernel writes back.
pub(super) const PAGE: u64 = 4096;
/// Bytes in a sector: the unit that a disk writes atomically.
pub(super) const SECTOR: u64 = 512;
/// All bytes of any file.
pub(super) const WHOLE: Range<u64> = 0..u64::MAX;

/// The end of each range by its start. No two of them touch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ranges(BTreeMap<u64, u64>);

impl Ranges {
    pub(super) fn insert(&mut self, mut new: Range<u64>) {
        if new.is_empty() {
            return;
        }
        while let Some((&start, &end)) = self.0.range(..=new.end).next_back()
            && end >= new.start
        {
            self.0.remove(&start);
            new = new.start.min(start)..new.end.max(end);
        }
        self.0.insert(new.start, new.end);
    }

    /// Removes all bytes from `cut` on.
    pub(super) fn truncate(&mut self, cut: u64) {
        drop(self.0.split_off(&cut));
        if let Some(end) = self.0.values_mut().next_back() {
            *end = cut.min(*end);
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Range<u64>> {
        self.0.iter().map(|(start, end)| *start..*end)
    }

    /// The parts of `span` that are in the set.
    pub(super) fn within(&self, span: &Range<u64>) -> Ranges {
        let near = self.0.range(..span.end).rev().take_while(|(_, end)| **end > span.start);
        near.map(|(start, end)| overlap(&(*start..*end), span)).collect()
    }

    /// The parts of `span` that are not in the set.
    pub(super) fn gaps(&self, span: &Range<u64>) -> Ranges {
        let (mut gaps, mut at) = (Ranges::default(), span.start);
        for range in self.within(span).iter() {
            gaps.insert(at..range.start);
            at = range.end;
        }
        gaps.insert(at..span.end);
        gaps
    }

    /// Each range, extended to whole units.
    pub(super) fn aligned(&self, unit: u64) -> impl Iterator<Item = Range<u64>> {
        self.iter().map(move |range| align(&range, unit))
    }

    /// The end of the last range, or 0.
    pub(super) fn end(&self) -> u64 {
        self.0.values().next_back().copied().unwrap_or_default()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.iter().map(|range| range.end - range.start).sum()
    }
}

impl Extend<Range<u64>> for Ranges {
    fn extend<T: IntoIterator<Item = Range<u64>>>(&mut self, ranges: T) {
        ranges.into_iter().for_each(|range| self.insert(range));
    }
}

impl FromIterator<Range<u64>> for Ranges {
    fn from_iter<T: IntoIterator<Item = Range<u64>>>(ranges: T) -> Ranges {
        let mut all = Ranges::default();
        all.extend(ranges);
        all
    }
}

/// The whole units that a range touches.
pub(super) fn align(range: &Range<u64>, unit: u64) -> Range<u64> {
    if range.is_empty() {
        return 0..0;
    }
    range.start / unit * unit..range.end.next_multiple_of(unit)
}

/// The bytes that are in both ranges.
pub(super) fn overlap(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    let start = one.start.max(other.start);
    start..one.end.min(other.end).max(start)
}

/// Splits a range at the multiples of `unit`.
pub(super) fn split(range: Range<u64>, unit: u64) -> impl Iterator<Item = Range<u64>> {
    align(&range, unit).step_by(unit as usize).map(move |at| overlap(&(at..at + unit), &range))
}

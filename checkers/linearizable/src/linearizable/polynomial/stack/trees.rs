//! Two segment trees and a bit set with levels, in flat arrays.

/// An array of numbers with range addition and a query for the leftmost zero. All numbers are at
/// least zero. Each node stores how much its minimum exceeds that of its sibling, so that no second
/// array is needed for pending additions.
pub(super) struct MinTree {
    leaves: usize,
    over: Vec<i32>,
}

/// Greater than any number that is added.
const INFINITE_HEIGHT: i32 = 1 << 29;

impl MinTree {
    /// Creates the tree of these numbers. O(n).
    pub(super) fn new(heights: &[i32]) -> MinTree {
        // One more leaf on either side, so that ranges have neighbours.
        let leaves = (heights.len() + 2).next_power_of_two();
        let mut over = vec![INFINITE_HEIGHT; 2 * leaves];
        over[leaves + 1..=leaves + heights.len()].copy_from_slice(heights);
        let mut tree = MinTree { leaves, over };
        (1..leaves).rev().for_each(|node| {
            tree.over[node] = 0;
            tree.pull(node);
        });
        tree
    }

    fn pull(&mut self, node: usize) {
        let least = self.over[2 * node].min(self.over[2 * node + 1]);
        self.over[2 * node] -= least;
        self.over[2 * node + 1] -= least;
        self.over[node] += least;
    }

    /// Adds `by` to all numbers from `from` up to, not including, `to`. O(log n).
    pub(super) fn add(&mut self, from: usize, to: usize, by: i32) {
        let (mut left, mut right) = (self.leaves + from, self.leaves + to + 1);
        while left ^ right != 1 {
            if left & 1 == 0 {
                self.over[left + 1] += by;
            }
            if right & 1 == 1 {
                self.over[right - 1] += by;
            }
            (left, right) = (left / 2, right / 2);
            self.pull(left);
            self.pull(right);
        }
        while left > 1 {
            left /= 2;
            self.pull(left);
        }
    }

    /// Raises one number so far that it is never found again.
    pub(super) fn lift(&mut self, at: usize) {
        self.add(at, at + 1, INFINITE_HEIGHT);
    }

    /// The position of the leftmost zero. O(log n).
    pub(super) fn zero(&self) -> Option<usize> {
        let mut node = 1;
        while node < self.leaves {
            node *= 2;
            node += usize::from(self.over[node] > 0);
        }
        (self.over[1] == 0).then(|| node - self.leaves - 1)
    }
}

/// An array of numbers with a query for the last one in a prefix that is at least a given number.
pub(super) struct MaxTree {
    leaves: usize,
    max: Vec<u32>,
}

impl MaxTree {
    /// Creates the tree of these numbers. O(n).
    pub(super) fn new(ends: &[u32]) -> MaxTree {
        let leaves = ends.len().next_power_of_two();
        let mut max = vec![0; 2 * leaves];
        max[leaves..leaves + ends.len()].copy_from_slice(ends);
        for node in (1..leaves).rev() {
            max[node] = max[2 * node].max(max[2 * node + 1]);
        }
        MaxTree { leaves, max }
    }

    /// Sets one number to 0. O(log n), usually less.
    pub(super) fn clear(&mut self, at: usize) {
        let mut node = self.leaves + at;
        self.max[node] = 0;
        while node > 1 {
            node /= 2;
            let max = self.max[2 * node].max(self.max[2 * node + 1]);
            if std::mem::replace(&mut self.max[node], max) == max {
                return;
            }
        }
    }

    /// The position of the last number before `before` that is at least `end`, which is not 0.
    /// O(log n).
    pub(super) fn last(&self, before: usize, end: u32) -> Option<usize> {
        let mut node = self.leaves + before.checked_sub(1)?;
        // Go up until a subtree to the left has such a number; then down to the last one.
        if self.max[node] < end {
            while node & 1 == 0 || self.max[node - 1] < end {
                if node.is_power_of_two() {
                    return None;
                }
                node /= 2;
            }
            node -= 1;
        }
        while node < self.leaves {
            node = 2 * node + usize::from(self.max[2 * node + 1] >= end);
        }
        Some(node - self.leaves)
    }
}

/// A set of positions with queries for the nearest neighbours.
pub(super) struct PositionSet {
    /// 64 positions per word; then one bit per word of that level; and so on.
    levels: Vec<Vec<u64>>,
}

impl PositionSet {
    /// An empty set of positions in `0..n`.
    pub(super) fn new(n: usize) -> PositionSet {
        let mut levels = vec![vec![0; n / 64 + 1]];
        while let Some(words) = levels.last().map(Vec::len).filter(|words| *words > 1) {
            levels.push(vec![0; words / 64 + 1]);
        }
        PositionSet { levels }
    }

    pub(super) fn insert(&mut self, mut at: usize) {
        for level in &mut self.levels {
            level[at / 64] |= 1 << (at % 64);
            at /= 64;
        }
    }

    /// The last position up to `at`.
    pub(super) fn before(&self, mut at: usize) -> Option<usize> {
        for (height, level) in self.levels.iter().enumerate() {
            let word = level.get(at / 64)? & (u64::MAX >> (63 - at % 64));
            if word != 0 {
                let start = at / 64 * 64 + word.ilog2() as usize;
                return Some(self.down(height, start, |word| word.ilog2()));
            }
            at = (at / 64).checked_sub(1)?;
        }
        None
    }

    /// The first position from `at` on.
    pub(super) fn after(&self, mut at: usize) -> Option<usize> {
        for (height, level) in self.levels.iter().enumerate() {
            let word = level.get(at / 64)? & (u64::MAX << (at % 64));
            if word != 0 {
                let start = at / 64 * 64 + word.trailing_zeros() as usize;
                return Some(self.down(height, start, u64::trailing_zeros));
            }
            at = at / 64 + 1;
        }
        None
    }

    fn down(&self, height: usize, start: usize, pick: impl Fn(u64) -> u32) -> usize {
        let levels = self.levels[..height].iter().rev();
        levels.fold(start, |at, level| at * 64 + pick(level[at]) as usize)
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;

    use super::*;

    #[test]
    fn trees_agree_with_plain_arrays() {
        let mut rng = Rng::new(5);
        for _ in 0..300 {
            let n = rng.between(1, 200);
            let mut plain: Vec<i32> = (0..n).map(|_| rng.below(4) as i32).collect();
            let mut ends: Vec<u32> = (0..n).map(|_| rng.below(50) as u32).collect();
            let mut set = vec![false; n as usize];
            let (mut heights, mut tree) = (MinTree::new(&plain), MaxTree::new(&ends));
            let mut positions = PositionSet::new(n as usize);
            for _ in 0..60 {
                let from = rng.below(n) as usize;
                let to = rng.between(from as u64 + 1, n) as usize;
                let down = plain[from..to].iter().all(|height| *height > 0);
                let by = if down { -1 } else { 1 };
                plain[from..to].iter_mut().for_each(|height| *height += by);
                heights.add(from, to, by);
                assert_eq!(heights.zero(), plain.iter().position(|height| *height == 0));
                let end = rng.between(1, 50) as u32;
                let last = ends[..to].iter().rposition(|e| *e >= end);
                assert_eq!(tree.last(to, end), last);
                ends[from] = 0;
                tree.clear(from);
                positions.insert(from);
                set[from] = true;
                let at = rng.below(n) as usize;
                assert_eq!(positions.before(at), set[..=at].iter().rposition(|is| *is));
                assert_eq!(
                    positions.after(at),
                    set[at..].iter().position(|is| *is).map(|i| i + at)
                );
            }
        }
    }
}

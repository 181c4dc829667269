//! [`Rule`]: a fault injected into some operations on some files; [`Rules`]: all active rules, with
//! their observed effects.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use danso_vocab::Rng;
use glob::{MatchOptions, Pattern};
use nix::errno::Errno;
use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};

use super::crash::MILLION;
use crate::task::lock;

/// The longest delay of an operation: a node that is killed during it cannot exit before it ends.
pub const MAX_DELAY: Duration = Duration::from_secs(2);
/// The maximum number of places recorded per rule.
const MAX_PLACES: usize = 32;

/// An operation of a node on its disk.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    EnumString,
    IntoStaticStr,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Op {
    /// Opening a file.
    Open,
    /// Creating a file, directory, node or link.
    Create,
    /// Reading.
    Read,
    /// Writing, or allocating space.
    Write,
    /// Making data durable: fsync, fdatasync, also of directories.
    #[strum(serialize = "fsync")]
    Sync,
    /// Setting a file's size.
    Truncate,
    /// Removing a name.
    Remove,
    /// Renaming.
    Rename,
    /// Changing owner, mode or times.
    Change,
}

impl Op {
    /// All operations.
    pub const ALL: [Op; 9] = [
        Op::Open,
        Op::Create,
        Op::Read,
        Op::Write,
        Op::Sync,
        Op::Truncate,
        Op::Remove,
        Op::Rename,
        Op::Change,
    ];

    /// Its name in fault arguments.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The operation with this name.
    pub fn named(word: &str) -> Option<Op> {
        word.parse().ok()
    }
}

/// The fault to inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskFault {
    /// The operation fails with this error number, without effect.
    Fail(i32),
    /// As `Fail`, and a failed sync of a file marks its dirty pages as clean without writing them.
    DropPages(i32),
    /// A write performs and reports only its first part. Writes that cannot be divided do not count.
    Short,
    /// It takes longer by a random time between these bounds, at most [`MAX_DELAY`].
    Slow(Duration, Duration),
    /// A sync reports success without making anything durable.
    Lie,
    /// One bit is flipped in the data read or written.
    Flip,
    /// The disk is full: only existing data can be overwritten.
    Full,
    /// The file system is read-only.
    ReadOnly,
}

/// A fault, with the operations and files it applies to, and how often.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// The affected operations.
    pub ops: Vec<Op>,
    /// Patterns of file names, such as `*.wal`, or of paths relative to the data directory, such as
    /// `wal/*`. Empty means all files.
    pub files: Vec<String>,
    /// The fault.
    pub fault: DiskFault,
    /// The probability for each operation, in millionths.
    pub chance: u64,
    /// The maximum number of injections.
    pub times: Option<u64>,
    /// The seed of the random stream for its probabilities, delays and bits.
    pub seed: u64,
}

/// The observed effects of a rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleStats {
    /// The number of affected operations, by kind.
    pub hits: Vec<(Op, u64)>,
    /// The sum of all delays.
    pub delayed: Duration,
    /// The longest delay.
    pub longest: Duration,
    /// The first affected places: files, with offsets for flipped bits.
    pub places: Vec<String>,
}

impl RuleStats {
    /// The total number of affected operations.
    pub fn total(&self) -> u64 {
        self.hits.iter().map(|(_, n)| n).sum()
    }

    fn hit(&mut self, op: Op) {
        match self.hits.iter_mut().find(|(o, _)| *o == op) {
            Some((_, count)) => *count += 1,
            None => self.hits.push((op, 1)),
        }
    }
}

/// The faults to apply to one operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct OpFault {
    pub(super) errno: Option<Errno>,
    pub(super) delay: Duration,
    pub(super) lie: bool,
    pub(super) drops_pages: bool,
    /// The bit to flip: the number of the rule, and a random number that the caller reduces to the
    /// length of the data.
    pub(super) flip: Option<(u64, u64)>,
}

impl OpFault {
    /// Returns the injected error, if any.
    pub(super) fn allow(self) -> nix::Result<OpFault> {
        self.errno.map_or(Ok(self), Err)
    }
}

#[derive(Debug)]
struct Active {
    id: u64,
    rule: Rule,
    files: Vec<Pattern>,
    rng: Rng,
    rule_stats: RuleStats,
}

/// All active rules.
#[derive(Debug, Default)]
pub(super) struct Rules {
    active: Mutex<(u64, Vec<Active>)>,
    /// The number of active rules, so that checking costs almost nothing when there are none.
    count: AtomicUsize,
}

impl Rules {
    /// Activates a rule. Returns its number.
    pub(super) fn add(&self, rule: Rule) -> Result<u64, String> {
        let pattern = |p: &String| Pattern::new(p).map_err(|e| format!("files: `{p}`: {e}"));
        let files = rule.files.iter().map(pattern).collect::<Result<_, _>>()?;
        let mut active = lock(&self.active);
        active.0 += 1;
        let id = active.0;
        let rng = Rng::new(rule.seed);
        active.1.push(Active { id, rule, files, rng, rule_stats: RuleStats::default() });
        self.count.store(active.1.len(), Ordering::Release);
        Ok(id)
    }

    /// Removes a rule. Returns its observed effects.
    pub(super) fn lift(&self, id: u64) -> Option<RuleStats> {
        let mut active = lock(&self.active);
        let at = active.1.iter().position(|a| a.id == id)?;
        let rule = active.1.remove(at);
        self.count.store(active.1.len(), Ordering::Release);
        Some(rule.rule_stats)
    }

    /// The observed effects of a rule so far.
    pub(super) fn rule_stats(&self, id: u64) -> Option<RuleStats> {
        lock(&self.active).1.iter().find(|a| a.id == id).map(|a| a.rule_stats.clone())
    }

    /// Whether any rule is active.
    pub(super) fn any(&self) -> bool {
        self.count.load(Ordering::Acquire) > 0
    }

    /// Whether any active rule affects reads.
    pub(super) fn reading(&self) -> bool {
        self.any() && lock(&self.active).1.iter().any(|a| a.rule.ops.contains(&Op::Read))
    }

    /// Whether an active rule simulates a full disk.
    pub(super) fn full(&self) -> bool {
        self.any() && lock(&self.active).1.iter().any(|a| a.rule.fault == DiskFault::Full)
    }

    /// The faults to apply to an operation on the file at `path`. `grows` says whether the
    /// operation needs new space; for `Open`, whether the file is opened for writing.
    pub(super) fn fault_for(&self, op: Op, path: &str, grows: bool) -> OpFault {
        self.fault_among(op, path, grows, |fault| fault != DiskFault::Short)
    }

    /// The faults to apply to a sync of the file at `path`, by a call that may be unable to fail.
    pub(super) fn fault_for_sync(&self, path: &str, can_fail: bool) -> OpFault {
        self.fault_among(Op::Sync, path, false, |fault| {
            can_fail || matches!(fault, DiskFault::Lie | DiskFault::Slow(..))
        })
    }

    fn fault_among(
        &self,
        op: Op,
        path: &str,
        grows: bool,
        is_possible: impl Fn(DiskFault) -> bool,
    ) -> OpFault {
        let mut verdict = OpFault::default();
        for active in &mut lock(&self.active).1 {
            if !is_possible(active.rule.fault) || !active.applies_to(op, path, grows) {
                continue;
            }
            active.rule_stats.hit(op);
            let mut place = path.to_owned();
            match active.rule.fault {
                DiskFault::Fail(errno) => verdict.errno = Some(Errno::from_raw(errno)),
                DiskFault::DropPages(errno) => {
                    (verdict.errno, verdict.drops_pages) = (Some(Errno::from_raw(errno)), true);
                }
                DiskFault::Short => {}
                DiskFault::Full => verdict.errno = Some(Errno::ENOSPC),
                DiskFault::ReadOnly => verdict.errno = Some(Errno::EROFS),
                DiskFault::Lie => verdict.lie = true,
                DiskFault::Flip => {
                    verdict.flip = Some((active.id, active.rng.bits()));
                    // `flipped` records the place with its offset, once that is known.
                    place.clear();
                }
                DiskFault::Slow(least, most) => {
                    let nanos = active.rng.between(least.as_nanos() as u64, most.as_nanos() as u64);
                    let delay = Duration::from_nanos(nanos).min(MAX_DELAY);
                    verdict.delay = (verdict.delay + delay).min(MAX_DELAY);
                    active.rule_stats.delayed += delay;
                    active.rule_stats.longest = active.rule_stats.longest.max(delay);
                }
            }
            active.place(place);
        }
        verdict
    }

    /// Whether a write to the file at `path`, which can be divided, is to be short.
    pub(super) fn shortens(&self, path: &str) -> bool {
        for active in &mut lock(&self.active).1 {
            if active.rule.fault == DiskFault::Short && active.applies_to(Op::Write, path, true) {
                active.rule_stats.hit(Op::Write);
                active.place(path.to_owned());
                return true;
            }
        }
        false
    }

    /// Records where a bit was flipped.
    pub(super) fn flipped(&self, id: u64, place: String) {
        if let Some(active) = lock(&self.active).1.iter_mut().find(|a| a.id == id) {
            active.place(place);
        }
    }
}

impl Active {
    /// Whether the rule affects the operation. Draws a random number only if all other conditions
    /// hold.
    fn applies_to(&mut self, op: Op, path: &str, grows: bool) -> bool {
        if !self.rule.ops.contains(&op)
            || self.rule.times == Some(0)
            || (self.rule.fault == DiskFault::Full && !grows)
            || (self.rule.fault == DiskFault::ReadOnly && op == Op::Open && !grows)
            || !matches(&self.files, path)
            || !self.rng.chance(self.rule.chance, MILLION)
        {
            return false;
        }
        if let Some(times) = &mut self.rule.times {
            *times -= 1;
        }
        true
    }

    fn place(&mut self, place: String) {
        let places = &mut self.rule_stats.places;
        if !place.is_empty() && places.len() < MAX_PLACES && !places.contains(&place) {
            places.push(place);
        }
    }
}

/// Whether any pattern matches: a pattern with a slash is matched against the whole path, others
/// against the file name.
pub(super) fn matches(patterns: &[Pattern], path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let options = MatchOptions {
        case_sensitive: true,
        require_literal_separator: true,
        require_literal_leading_dot: false,
    };
    patterns.is_empty()
        || patterns.iter().any(|pattern| {
            let whole = pattern.as_str().contains('/');
            pattern.matches_with(if whole { path } else { name }, options)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(fault: DiskFault, ops: &[Op], files: &[&str]) -> Rule {
        Rule {
            ops: ops.to_vec(),
            files: files.iter().map(|f| (*f).to_owned()).collect(),
            fault,
            chance: MILLION,
            times: None,
            seed: 1,
        }
    }

    #[test]
    fn rules_affect_only_what_they_name() {
        let rules = Rules::default();
        assert!(!rules.any());
        let id =
            rules.add(rule(DiskFault::Fail(5), &[Op::Write, Op::Sync], &["*.wal", "a/*"])).unwrap();
        assert_eq!(rules.fault_for(Op::Write, "x/1.wal", false).errno, Some(Errno::EIO));
        assert_eq!(rules.fault_for(Op::Sync, "a/data", false).errno, Some(Errno::EIO));
        assert_eq!(rules.fault_for(Op::Read, "1.wal", false), OpFault::default());
        assert_eq!(rules.fault_for(Op::Write, "a/b/data", false), OpFault::default());
        let rule_stats = rules.lift(id).unwrap();
        assert_eq!(rule_stats.hits, [(Op::Write, 1), (Op::Sync, 1)]);
        assert_eq!(rule_stats.places, ["x/1.wal", "a/data"]);
        assert!(!rules.any() && rules.lift(id).is_none());
    }

    #[test]
    fn a_full_disk_can_be_overwritten() {
        let rules = Rules::default();
        rules.add(rule(DiskFault::Full, &[Op::Write, Op::Create], &[])).unwrap();
        assert_eq!(rules.fault_for(Op::Write, "f", true).errno, Some(Errno::ENOSPC));
        assert_eq!(rules.fault_for(Op::Write, "f", false).errno, None);
    }

    #[test]
    fn chances_counts_and_delays_are_kept() {
        let rules = Rules::default();
        let mut few = rule(DiskFault::Fail(28), &[Op::Write], &[]);
        few.times = Some(3);
        rules.add(few).unwrap();
        let hits =
            (0..10).filter(|_| rules.fault_for(Op::Write, "f", true).errno.is_some()).count();
        assert_eq!(hits, 3);
        let mut some = rule(DiskFault::Fail(5), &[Op::Read], &[]);
        some.chance = MILLION / 4;
        rules.add(some).unwrap();
        let hits =
            (0..1000).filter(|_| rules.fault_for(Op::Read, "f", false).errno.is_some()).count();
        assert!((150..350).contains(&hits), "{hits}");
        let (least, most) = (Duration::from_millis(1), Duration::from_secs(60));
        let slow = rules.add(rule(DiskFault::Slow(least, most), &[Op::Sync], &[])).unwrap();
        for _ in 0..100 {
            let delay = rules.fault_for(Op::Sync, "f", false).delay;
            assert!(delay >= least && delay <= MAX_DELAY);
        }
        let rule_stats = rules.lift(slow).unwrap();
        assert!(
            rule_stats.longest == MAX_DELAY
                && rule_stats.delayed > rule_stats.longest
                && rule_stats.total() == 100
        );
        assert!(rules.add(rule(DiskFault::Lie, &[Op::Sync], &["[a"])).is_err());
    }
}

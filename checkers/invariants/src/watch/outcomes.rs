//! [`Outcomes`]: a revision for each write of unknown outcome that happened, and for each deletion
//! that found no key.
//!
//! A write of unknown outcome happens only if a result needs it. It then happens once and as a whole,
//! at a revision of its own, and no watch may have passed a change of it. `backtrack` tries the
//! writes and revisions that are possible, the most recent write first. It skips a write that can be
//! exchanged for a later one with the same entries (symmetry breaking).

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::finding::anomaly;
use danso_checkers_common::limits::{CheckError, check_time};
use danso_checkers_common::marks;
use danso_checkers_common::objects::describe;
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, Evidence, Limits, Op, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::changes::{Changes, Known};
use super::facts::{Fact, Facts, State};
use super::parse::{Ops, Parsed};
use super::revisions::{Passed, Revisions};
use crate::backtrack::{Branch, Problem, TOO_MANY_CHOICES, conflict};

/// The number of further results that an explanation names.
const MAX_NAMED: usize = 4;

/// An anomaly if no outcomes explain all results.
///
/// # Errors
/// If a limit is reached.
pub(super) fn search<'a>(
    ops: Ops<'a>,
    changes: &'a Changes<'a>,
    passed: Passed<'a>,
    limits: &Limits,
) -> Result<Option<Anomaly>, CheckError> {
    let mut outcomes = Outcomes::new(ops, changes, passed);
    let goals = outcomes.goals(limits)?;
    let Some(goals) = conflict(&mut outcomes, &goals, limits)? else { return Ok(None) };
    // Only the search of these goals has to be exhaustive.
    outcomes.has_filled_gap = false;
    if conflict(&mut outcomes, &goals, limits)?.is_none() || outcomes.has_filled_gap {
        return Err(TOO_MANY_CHOICES.into());
    }
    Ok(Some(outcomes.anomaly(&goals, limits)))
}

/// A result that needs an explanation.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Fact(Fact<'a>),
    /// A change at a revision that no acknowledged write has.
    Observed(Known<'a>),
    /// A deletion that found no key, at the revision of this fact or a later one.
    NotFound(Fact<'a>),
}

impl<'a> Subject<'a> {
    fn origin(self) -> (Op<'a>, &'a str, i64) {
        match self {
            Subject::Fact(fact) | Subject::NotFound(fact) => (fact.op, fact.key, fact.revision),
            Subject::Observed(seen) => (seen.op, &seen.change.key, seen.change.revision),
        }
    }

    fn describe(self) -> (&'static str, String) {
        match self {
            Subject::Fact(fact) | Subject::NotFound(fact) => fact.describe(),
            Subject::Observed(seen) => {
                (seen.invention(), format!("{} {}", seen.source(), seen.change))
            }
        }
    }
}

/// A result must be explained by a write in a row before this one.
type Goal<'a> = (Subject<'a>, usize);

const ANY_ROW: usize = usize::MAX;

/// The operation in a row happens at a revision.
type Placement = (usize, i64);

struct Outcomes<'a> {
    ops: Ops<'a>,
    changes: &'a Changes<'a>,
    passed: Passed<'a>,
    revisions: Revisions,
    facts: Facts<'a>,
    /// The rows of the writes of unknown outcome, by key and value; `None` is any put.
    attempts: FxHashMap<(&'a str, Option<&'a Value>), Vec<usize>>,
    /// For the row of such a write, that of the next one with the same entries.
    next_equal: FxHashMap<usize, usize>,
    /// The known changes, and the entries of the writes that are placed.
    log: BTreeMap<(&'a str, i64), &'a Value>,
    /// The placements by revision: of writes, and of deletions that found no key.
    writes: BTreeMap<i64, usize>,
    not_found: BTreeSet<(i64, usize)>,
    is_placed: Vec<bool>,
    /// The placements in order, each with the facts that it added.
    trail: Vec<(Placement, Vec<Fact<'a>>)>,
    /// Whether writes have taken all revisions that are tried in a larger gap.
    has_filled_gap: bool,
}

impl<'a> Outcomes<'a> {
    fn new(ops: Ops<'a>, changes: &'a Changes<'a>, passed: Passed<'a>) -> Outcomes<'a> {
        let mut attempts = FxHashMap::<_, Vec<usize>>::default();
        let (mut latest, mut next_equal) = (FxHashMap::default(), FxHashMap::default());
        for (op, parsed) in ops {
            if let Parsed::Attempt(entries) = parsed
                && let Some(previous) = latest.insert(entries, op.row())
            {
                next_equal.insert(previous, op.row());
            }
            for (key, value) in parsed.attempted() {
                attempts.entry((key.as_str(), Some(value))).or_default().push(op.row());
                if !value.is_nil() {
                    attempts.entry((key, None)).or_default().push(op.row());
                }
            }
        }
        let known = changes.all().map(|known| known.change);
        Outcomes {
            ops,
            changes,
            passed,
            revisions: Revisions::new(ops),
            facts: Facts::new(ops, changes),
            attempts,
            next_equal,
            log: known.map(|it| ((it.key.as_str(), it.revision), &it.value)).collect(),
            writes: BTreeMap::new(),
            not_found: BTreeSet::new(),
            is_placed: vec![false; ops.len()],
            trail: Vec::new(),
            has_filled_gap: false,
        }
    }

    /// Places the writes that alone explain a change, and returns what is left to explain.
    fn goals(&mut self, limits: &Limits) -> Result<Vec<Goal<'a>>, CheckError> {
        let (changes, mut goals) = (self.changes, Vec::new());
        let observed = changes.all().filter(|it| !changes.is_acknowledged(it.change.revision));
        // Values are usually unique, so puts leave fewer writes for the deletions.
        let (deletions, puts): (Vec<_>, Vec<_>) = observed.partition(|it| it.change.value.is_nil());
        for subject in puts.into_iter().chain(deletions).map(Subject::Observed) {
            check_time(&limits.stop)?;
            let all = |before| self.placements((subject, before), |_| true);
            match all(ANY_ROW).as_deref() {
                Some(&[only]) if all(only.0) == Some(Vec::new()) => {
                    self.choose(only);
                }
                Some(_) => goals.push((subject, ANY_ROW)),
                None => {}
            }
        }
        for key in self.log.keys().map(|(key, _)| *key).collect::<BTreeSet<_>>() {
            check_time(&limits.stop)?;
            goals.extend(self.violated(self.facts.of(key, -1..i64::MAX)));
        }
        for &(op, ref parsed) in self.ops {
            if let Parsed::NotFound(key) = parsed {
                let (revision, state) = (self.revisions.floor(op.inv_rank()), State::Absent);
                goals.push((Subject::NotFound(Fact { op, key, revision, state }), ANY_ROW));
            }
        }
        goals.sort_by_key(|(subject, _)| subject.origin().2);
        Ok(goals)
    }

    /// The last write of a key up to a revision.
    fn last(&self, key: &'a str, revision: i64) -> (i64, &'a Value) {
        let last = self.log.range((key, -1)..=(key, revision)).next_back();
        last.map_or((-1, &Value::Nil), |((_, revision), value)| (*revision, *value))
    }

    fn violated(&self, facts: impl Iterator<Item = Fact<'a>>) -> Vec<Goal<'a>> {
        let wrong = facts.filter(|fact| !fact.holds(self.last(fact.key, fact.revision)));
        wrong.map(|fact| (Subject::Fact(fact), ANY_ROW)).collect()
    }

    /// The operation with which a watch passed a revision without a change of this key.
    fn passed_without(&self, key: &'a str, revision: i64) -> Option<Op<'a>> {
        self.passed.by(key, revision).filter(|_| self.changes.get(key, revision).is_none())
    }

    /// Whether a placement keeps the real-time order with the other ones.
    fn is_in_order(&self, (row, revision): Placement) -> bool {
        let (op, of) = (self.ops[row].0, |row: &usize| self.ops[*row].0);
        // A deletion that finds nothing follows the write of its revision.
        let later = self.not_found.range((revision + i64::from(op.is_ok()), 0)..);
        let ceiling = self.revisions.ceiling(op.inv_rank());
        let mut later = later.take_while(|(at, _)| *at <= ceiling);
        if later.any(|(_, other)| of(other).res_rank() < op.inv_rank()) {
            return false;
        }
        let floor = self.revisions.floor(op.res_rank()).min(revision);
        let earlier = self.not_found.range((floor, 0)..(revision, 0)).map(|(_, row)| row);
        let mut earlier = earlier.chain(self.writes.range(floor..=revision).map(|(_, row)| row));
        earlier.all(|other| of(other).inv_rank() < op.res_rank())
    }

    /// Whether a write of unknown outcome agrees with what is known about a revision.
    fn fits(&self, (row, revision): Placement) -> bool {
        let (op, entries) = (self.ops[row].0, self.ops[row].1.attempted());
        let mut known = self.changes.at(revision);
        let mut puts = entries.iter().filter(|(_, value)| !value.is_nil());
        self.revisions.floor(op.inv_rank()) < revision
            && known
                .all(|it| entries.iter().any(|(key, value)| *key == it.key && *value == it.value))
            && puts.all(|(key, _)| self.passed_without(key, revision).is_none())
            && self.is_in_order((row, revision))
    }

    /// Whether a later, equal write is unused and certainly began before this revision. Any solution
    /// remains one if the two are exchanged, since the earlier write can happen whenever the later can.
    fn is_dominated(&self, (row, revision): Placement) -> bool {
        let mut later =
            std::iter::successors(self.next_equal.get(&row), |row| self.next_equal.get(row));
        later.find(|row| !self.is_placed[**row]).is_some_and(|&row| {
            self.revisions.ceiling(self.ops[row].0.inv_rank()) < revision
                && self.fits((row, revision))
        })
    }

    /// The placements of the last operation that can satisfy a goal; `None` if it is satisfied. Of a
    /// write, only the wanted ones count.
    fn placements(
        &self,
        (subject, before): Goal<'a>,
        is_wanted: impl Fn(Placement) -> bool,
    ) -> Option<Vec<Placement>> {
        let (op, key, revision) = subject.origin();
        let (value, free) = match subject {
            Subject::NotFound(_) => {
                let all = self.revisions.tried(revision..=self.revisions.ceiling(op.res_rank()));
                let all = all.iter().map(|at| (op.row(), *at));
                let mut all: Vec<_> =
                    all.filter(|it| it.0 < before && self.is_in_order(*it)).collect();
                all.sort_by_cached_key(|(_, at)| !self.last(key, *at).1.is_nil());
                return Some(all);
            }
            Subject::Observed(_) if self.writes.contains_key(&revision) => return None,
            Subject::Observed(seen) => (Some(&seen.change.value), vec![revision]),
            Subject::Fact(fact) => {
                let last = Some(self.last(key, revision)).filter(|last| !fact.holds(*last))?;
                let value = match fact.state {
                    State::Absent => Some(&Value::Nil),
                    State::Present => None,
                    State::Value(value) => Some(value),
                    State::Since(_) => return Some(Vec::new()),
                };
                let is_free = |at: &i64| {
                    !self.changes.is_acknowledged(*at)
                        && !self.writes.contains_key(at)
                        && self.passed.by(key, *at).is_none()
                };
                let all = self.revisions.tried(last.0 + 1..=revision).iter().rev().copied();
                (value, all.filter(is_free).collect())
            }
        };
        let rows = self.attempts.get(&(key, value)).map_or(&[][..], Vec::as_slice);
        let begun = rows.partition_point(|row| {
            *row < before && Some(&self.revisions.floor(self.ops[*row].0.inv_rank())) < free.first()
        });
        let unused = rows[..begun].iter().rev().filter(|row| !self.is_placed[**row]);
        let mut each = unused.map(|row| {
            free.iter()
                .map(|at| (*row, *at))
                .filter(|it| self.fits(*it) && is_wanted(*it))
                .collect::<Vec<_>>()
        });
        Some(each.find(|all| !all.is_empty()).unwrap_or_default())
    }

    /// If the goals can be satisfied without regard to watches: a write that this needs, and an
    /// operation with which a watch passed it.
    fn undelivered(&mut self, goals: &[Goal<'a>], limits: &Limits) -> Option<[Op<'a>; 2]> {
        let (passed, before) = (std::mem::take(&mut self.passed), self.trail.len());
        let is_possible = matches!(conflict(self, goals, limits), Ok(None));
        self.passed = passed;
        self.trail[before..].iter().filter(|_| is_possible).find_map(|((row, revision), _)| {
            let (op, parsed) = &self.ops[*row];
            let mut entries = parsed.attempted().iter();
            Some([*op, entries.find_map(|(key, _)| self.passed_without(key, *revision))?])
        })
    }

    /// The anomaly of goals that cannot all be satisfied.
    fn anomaly(&mut self, goals: &[Goal<'a>], limits: &Limits) -> Anomaly {
        let subjects: Vec<Subject<'a>> = goals.iter().rev().map(|goal| goal.0).collect();
        let ((_, key, revision), (mut name, mut because)) =
            (subjects[0].origin(), subjects[0].describe());
        let mut ops: Vec<Op<'a>> = subjects.iter().map(|it| it.origin().0).collect();
        let (since, _) = self.last(key, revision);
        because += &match (subjects[0], self.changes.get(key, since), self.writes.get(&since)) {
            (Subject::Observed(_), ..) => String::new(),
            (_, Some(last), _) => {
                ops.push(last.op);
                format!(", but {} {}", last.source(), last.change)
            }
            (_, None, Some(row)) => {
                ops.push(self.ops[*row].0);
                format!(", but {} wrote it at revision {since}", describe(self.ops[*row].0))
            }
            (_, None, None) => String::new(),
        };
        because += &match self.undelivered(goals, limits) {
            Some([write, poll]) => {
                name = "missing-event";
                ops.extend([write, poll]);
                format!(
                    "; only a write of unknown outcome such as {} explains this, but {} passed its \
                     revision without delivering it",
                    describe(write),
                    describe(poll)
                )
            }
            None => "; no order of the writes explains this".to_owned(),
        };
        let others = joined(subjects[1..].iter().take(MAX_NAMED).map(|it| it.describe().1), "and");
        let addition = (!others.is_empty()).then(|| format!("in addition, {others}"));
        let mut seen = FxHashSet::default();
        ops.retain(|op| seen.insert(op.id()));
        let evidence = Vec::from_iter(addition.map(Evidence::Reasoning));
        let anomaly = anomaly(Some(key.into()), ops, because);
        marks::with_label(Anomaly { name: name.into(), evidence, ..anomaly })
    }
}

impl<'a> Problem for Outcomes<'a> {
    type Goal = Goal<'a>;
    type Choice = Placement;

    fn branches(&self, goal: Goal<'a>) -> Option<Vec<Branch<Self>>> {
        let placements = self.placements(goal, |it| !self.is_dominated(it))?;
        let more = placements.first().map(|(row, _)| Branch::More((goal.0, *row)));
        Some(placements.into_iter().map(Branch::Choose).chain(more).collect())
    }

    fn choose(&mut self, (row, revision): Placement) -> Option<Vec<Goal<'a>>> {
        let (op, ref parsed) = self.ops[row];
        let (mut added, mut goals, state) = (Vec::new(), Vec::new(), State::Absent);
        if let Parsed::NotFound(key) = parsed {
            self.not_found.insert((revision, row));
            added.push(Fact { op, key, revision, state });
        } else {
            self.writes.insert(revision, row);
            let sample = self.revisions.sample(revision);
            self.has_filled_gap |=
                sample.is_some_and(|mut it| it.all(|at| self.writes.contains_key(&at)));
        }
        for (key, value) in parsed.attempted() {
            if self.log.insert((key, revision), value).is_some() {
                continue;
            }
            // A deletion without an event has not found its key.
            if self.passed.by(key, revision).is_some() {
                added.push(Fact { op, key, revision: revision - 1, state });
            }
            let next = self.log.range((key.as_str(), revision + 1)..=(key, i64::MAX)).next();
            let until = next.map_or(i64::MAX, |((_, next), _)| *next);
            goals.extend(self.violated(self.facts.of(key, revision..until)));
        }
        added.iter().for_each(|fact| self.facts.add(*fact));
        goals.extend(self.violated(added.iter().copied()));
        self.is_placed[row] = true;
        self.trail.push(((row, revision), added));
        Some(goals)
    }

    fn undo(&mut self) {
        let Some(((row, revision), added)) = self.trail.pop() else { return };
        self.is_placed[row] = false;
        added.into_iter().for_each(|fact| self.facts.remove(fact));
        if !self.not_found.remove(&(revision, row)) {
            self.writes.remove(&revision);
        }
        for (key, _) in self.ops[row].1.attempted() {
            if self.changes.get(key, revision).is_none() {
                self.log.remove(&(key.as_str(), revision));
            }
        }
    }
}

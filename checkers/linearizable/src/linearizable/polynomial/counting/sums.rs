//! Counters whose steps have several sizes, but one direction.
//!
//! The values that were read are in order, so each step belongs into a gap between two of them, and
//! the steps of a gap must add up to its size.
//!
//! **Refutation.** If steps could be split into units, earliest deadline first would decide the
//! counter, as in `schedule.rs`. What is impossible even then is impossible. O(*n* log *c*).
//!
//! **Order.** A [`Beam`] fills one gap after the other. Of the steps of one size, the one that
//! completes first is always the best choice, so only the number of each size is chosen. Choices are
//! better if they leave small steps with late deadlines, and steps of unknown outcome of every size.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use danso_checkers_common::index::Row;
use danso_vocab::History;

use super::super::ranks::events;
use super::super::{DecideOptions, Decision, NoOrder, Subhistory, Unsupported};
use super::{CounterOp, CounterParser, conflict};
use crate::linearizable::beam::{Beam, Layers, Path};
use crate::linearizable::object::parts::merge;

/// The choices that are looked at without progress before the general search takes over.
const MAX_STALLED: u64 = 20_000_000;

/// The choices that are looked at for one gap, and in addition for each unit of width.
const MAX_CHOICES: (u64, u64) = (20_000, 200);

/// The number of sizes of unknown outcome from which a gap is filled.
const MAX_UNKNOWN_SIZES: usize = 128;

/// Decides a counter whose steps have this sign, or are 0.
pub(super) fn decide(
    initial: i64,
    sign: i64,
    part: &Subhistory<'_>,
    options: &DecideOptions,
) -> Decision {
    let parser = CounterParser::new(part.history, initial);
    // As if it went up from 0.
    let upwards = |row: &Row| {
        Ok(match parser.parse(part.op(*row))? {
            CounterOp::Add(by) => CounterOp::Add(by * sign),
            CounterOp::Read(value) => {
                CounterOp::Read(value.saturating_sub(initial).saturating_mul(sign))
            }
            CounterOp::Nothing => CounterOp::Nothing,
        })
    };
    let ops = part.rows.iter().map(upwards).collect::<Result<Vec<_>, NoOrder>>()?;
    check_in_units(part, &ops)?;
    let gaps = Gaps::new(part, &ops);
    let root = Node { used: vec![0; gaps.unknown.len()], ..Node::default() };
    let end = Beam::new(&gaps, root).run(MAX_STALLED, u64::MAX, &options.stop)?;
    let why = "no steps were found that add up to the values read";
    let end = end.ok_or_else(|| Unsupported(why.to_owned()))?;
    Ok(options.witness.then(|| {
        // By gap, and in a gap the steps before the reads. Steps without a gap come last.
        let (mut order, mut zeros) = (Vec::new(), Vec::new());
        let placed: BTreeMap<Row, i64> = end.path.backwards().collect();
        for (row, op) in part.rows.iter().copied().zip(&ops) {
            let (inv, is_ok) = (part.op(row).inv_rank(), part.op(row).is_ok());
            match (*op, placed.get(&row)) {
                (CounterOp::Read(value), _) => order.push((value, 1, inv, row)),
                (_, Some(value)) => order.push((*value, 0, inv, row)),
                (CounterOp::Add(0), _) if is_ok => zeros.push(row),
                (CounterOp::Add(_), _) if is_ok => order.push((i64::MAX, 2, inv, row)),
                _ => {}
            }
        }
        order.sort_unstable();
        merge(part.history, &[order.into_iter().map(|(.., row)| row).collect(), zeros])
    }))
}

/// Counts each unit of each step as late as possible.
fn check_in_units(part: &Subhistory<'_>, ops: &[CounterOp]) -> Result<(), NoOrder> {
    // The completion of each step that began, and how much of it is not counted yet.
    let (mut open, mut count, mut forced) = (BinaryHeap::new(), 0, Vec::new());
    for (place, is_end) in events(part) {
        let (row, res) = (part.rows[place], part.op(part.rows[place]).res_rank());
        match (ops[place], is_end) {
            (CounterOp::Add(size), false) => open.push((Reverse(res), size)),
            (CounterOp::Add(_), true) if open.peek().is_some_and(|first| first.0.0 == res) => {
                count += open.pop().map_or(0, |(_, rest)| rest);
            }
            (CounterOp::Read(value), false) if value < count => {
                return Err(conflict(part, row, &forced));
            }
            (CounterOp::Read(value), true) if value > count => {
                forced.push(row);
                while count < value {
                    let (end, rest) = open.pop().ok_or_else(|| conflict(part, row, &[]))?;
                    let units = rest.min(value - count);
                    open.extend((units < rest).then_some((end, rest - units)));
                    count += units;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Ordered by completion.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    res: u32,
    inv: u32,
    row: Row,
    size: i64,
    /// The least value that was read after it.
    limit: i64,
}

/// The steps up to a value that was read.
#[derive(Clone, Copy, Default)]
struct Gap {
    value: i64,
    /// The last invocation of a read of at most this value: steps that ended before are included.
    after: u32,
    /// The first completion of a read of at least this value: steps that began later are not.
    before: u32,
}

struct Gaps {
    gaps: Vec<Gap>,
    /// The steps that took effect, by invocation.
    steps: Vec<Step>,
    /// The others, in one such list for each size.
    unknown: Vec<Vec<Step>>,
}

#[derive(Clone, Default)]
struct Node {
    /// The steps that took effect and began, but have no gap yet; by completion.
    open: Vec<Step>,
    /// How many steps of each list of [`Gaps::unknown`] have a gap.
    used: Vec<usize>,
    /// Each step with the value at the end of its gap.
    path: Path<(Row, i64)>,
}

/// Steps of one size that can be added to a gap.
struct Supply {
    size: i64,
    open: usize,
    /// A list of [`Gaps::unknown`], and how many of it can.
    unknown: (usize, usize),
}

impl Supply {
    fn count(&self) -> i64 {
        (self.open + self.unknown.1) as i64
    }
}

impl Gaps {
    fn new(part: &Subhistory<'_>, ops: &[CounterOp]) -> Gaps {
        let all = || part.history.ops_in(part.rows).zip(ops.iter().copied());
        let mut by_value = BTreeMap::new();
        for (op, kind) in all() {
            let CounterOp::Read(value) = kind else { continue };
            let gap = by_value.entry(value).or_insert(Gap { value, after: 0, before: u32::MAX });
            (gap.after, gap.before) = (gap.after.max(op.inv_rank()), gap.before.min(op.res_rank()));
        }
        let mut gaps: Vec<Gap> = by_value.into_values().collect();
        for (at, back) in (1..gaps.len()).zip((1..gaps.len()).rev()) {
            gaps[at].after = gaps[at].after.max(gaps[at - 1].after);
            gaps[back - 1].before = gaps[back - 1].before.min(gaps[back].before);
        }
        let (mut steps, mut unknown) = (Vec::new(), BTreeMap::<i64, Vec<Step>>::new());
        for (op, kind) in all() {
            let CounterOp::Add(size @ 1..) = kind else { continue };
            let next = gaps.get(gaps.partition_point(|gap| gap.after < op.res_rank()));
            let limit = next.map_or(i64::MAX, |gap| gap.value);
            let list = if op.is_ok() { &mut steps } else { unknown.entry(size).or_default() };
            list.push(Step { res: op.res_rank(), inv: op.inv_rank(), row: op.into(), size, limit });
        }
        let mut unknown: Vec<Vec<Step>> = unknown.into_values().take(MAX_UNKNOWN_SIZES).collect();
        unknown.iter_mut().chain([&mut steps]).for_each(|list| list.sort_by_key(|step| step.inv));
        Gaps { gaps, steps, unknown }
    }

    /// Adds a node to `found` for each way to add steps with this sum. The first `forced` open steps are among
    /// them and the next one is not, so all began before it ended, and no other has its size.
    /// At most `max_unknown` of each size have an unknown outcome.
    fn fill(
        &self,
        node: &Node,
        (gap, mut sum): (Gap, i64),
        max_unknown: usize,
        left: &mut u64,
        found: &mut Vec<Node>,
    ) {
        for forced in 0.. {
            let next = node.open.get(forced).filter(|step| step.res < gap.before.max(gap.after));
            if next.is_none_or(|step| step.res > gap.after) {
                let end = next.map_or(History::NEVER, |step| step.res).min(gap.before);
                let mut supplies = self.supplies(node, forced, end);
                supplies
                    .retain(|it| it.size <= sum && next.is_none_or(|next| next.size != it.size));
                supplies.iter_mut().for_each(|it| it.unknown.1 = it.unknown.1.min(max_unknown));
                combinations(&supplies, sum, &mut Vec::new(), left, &mut |counts| {
                    let mut child = node.clone();
                    let Node { open, used, path } = &mut child;
                    let mut place = |step: Step| path.push((step.row, gap.value));
                    open.drain(..forced).for_each(&mut place);
                    for (supply, count) in supplies.iter().zip(counts) {
                        let fits = |step: &mut Step| step.size == supply.size && step.inv < end;
                        open.extract_if(.., fits).take(*count).for_each(&mut place);
                        for _ in supply.open..*count {
                            place(self.unknown[supply.unknown.0][used[supply.unknown.0]]);
                            used[supply.unknown.0] += 1;
                        }
                    }
                    found.push(child);
                });
            }
            match next.filter(|step| step.size <= sum) {
                Some(step) => sum -= step.size,
                None => return,
            }
        }
    }

    /// The steps that began before `end`, without the first `forced` open ones; the largest first.
    fn supplies(&self, node: &Node, forced: usize, end: u32) -> Vec<Supply> {
        let lists = self.unknown.iter().zip(&node.used).enumerate();
        let unknown = lists.map(|(at, (list, used))| {
            let count = list[*used..].partition_point(|step| step.inv < end);
            Supply { size: list[0].size, open: 0, unknown: (at, count) }
        });
        let mut all: Vec<Supply> = unknown.rev().filter(|supply| supply.count() > 0).collect();
        for step in node.open[forced..].iter().filter(|step| step.inv < end) {
            match all.binary_search_by_key(&Reverse(step.size), |supply| Reverse(supply.size)) {
                Ok(at) => all[at].open += 1,
                Err(at) => all.insert(at, Supply { size: step.size, open: 1, unknown: (0, 0) }),
            }
        }
        all
    }

    /// Lower for a better node; `None` if its open steps do not fit below the values read after them.
    fn cost(&self, node: &Node, gap: Gap, begun: &[usize]) -> Option<f64> {
        let (mut sum, mut cost) = (0, 0.0);
        for step in &node.open {
            sum += step.size;
            let room = Some(step.limit - gap.value).filter(|room| sum <= *room)?;
            cost += step.size as f64 / room as f64;
        }
        // One more step of unknown outcome costs the inverse of the share of its size that is left.
        let worth =
            |(begun, used): (&usize, &usize)| *begun as f64 * ((begun - used) as f64).ln_1p();
        Some(cost - begun.iter().zip(&node.used).map(worth).sum::<f64>())
    }
}

/// Calls `found` with the numbers of steps from the first supplies for each way to reach a sum.
fn combinations(
    supplies: &[Supply],
    sum: i64,
    counts: &mut Vec<usize>,
    left: &mut u64,
    found: &mut dyn FnMut(&[usize]),
) {
    if sum == 0 {
        return found(counts);
    }
    let Some((supply, rest)) = supplies.split_first() else { return };
    let others: i64 = rest.iter().map(|it| it.size * it.count()).sum();
    for count in (0..=supply.count().min(sum / supply.size)).rev() {
        if *left == 0 || sum - count * supply.size > others {
            return;
        }
        *left -= 1;
        counts.push(count as usize);
        combinations(rest, sum - count * supply.size, counts, left, found);
        counts.pop();
    }
}

impl Layers for &Gaps {
    type Node = Node;

    fn len(&self) -> usize {
        self.gaps.len()
    }

    fn horizon(&self) -> usize {
        16
    }

    fn advance(
        &mut self,
        at: usize,
        mut nodes: Vec<Node>,
        width: usize,
        visited: &mut u64,
    ) -> Vec<Node> {
        let (last, gap) = (self.gaps[..at].last().copied().unwrap_or_default(), self.gaps[at]);
        let begun = |list: &[Step], gap: Gap| list.partition_point(|step| step.inv < gap.before);
        let new = &self.steps[begun(&self.steps, last)..begun(&self.steps, gap)];
        let allowed = MAX_CHOICES.0 + MAX_CHOICES.1 * width as u64;
        let (mut found, mut left) = (Vec::new(), allowed);
        *visited += nodes.len() as u64;
        for node in &mut nodes {
            node.open.extend(new);
            node.open.sort();
        }
        // Unused steps of unknown outcome accumulate, and add up to any sum in many ways.
        for max_unknown in [width.ilog2() as usize, width, 2 * width, usize::MAX] {
            for node in &nodes {
                self.fill(node, (gap, gap.value - last.value), max_unknown, &mut left, &mut found);
            }
            if !found.is_empty() {
                break;
            }
        }
        *visited += allowed - left;
        let unknown: Vec<usize> = self.unknown.iter().map(|list| begun(list, gap)).collect();
        let rated = found.into_iter().filter_map(|it| Some((self.cost(&it, gap, &unknown)?, it)));
        let mut rated: Vec<(f64, Node)> = rated.collect();
        let compare = |a: &Node, b: &Node| (&a.used, &a.open).cmp(&(&b.used, &b.open));
        rated.sort_by(|a, b| a.0.total_cmp(&b.0).then_with(|| compare(&a.1, &b.1)));
        rated.dedup_by(|a, b| compare(&a.1, &b.1).is_eq());
        rated.into_iter().take(width).map(|(_, node)| node).collect()
    }
}

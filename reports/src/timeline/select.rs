//! Selects the operations to draw.

use std::borrow::Cow;
use std::collections::BTreeSet;

use danso_record::Anomaly;
use danso_vocab::{History, Op, Process, Status, Value};
use strum::IntoStaticStr;

/// The maximum number of operations in one timeline.
const MAX_OPS: usize = 60;
/// The maximum number of the anomaly's own operations. The table beside the timeline links to the
/// same number.
pub(crate) const MAX_ANOMALY_OPS: usize = 40;
/// The number of operations before the first and after the last one of the anomaly.
const CONTEXT: usize = 8;
/// The maximum number of lanes, unless the anomaly itself has more.
const MAX_LANES: usize = 18;
/// The maximum number of operations of unknown outcome that began long before.
const MAX_PENDING_OPS: usize = 5;

/// The role of an operation in the anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum OpRole {
    /// It is not part of the anomaly, but close to it in time.
    Context,
    /// It contradicts the anomalous operation.
    Evidence,
    /// It is the anomalous operation: the first that the anomaly lists.
    Anomaly,
}

impl OpRole {
    pub(super) fn word(self) -> &'static str {
        self.into()
    }
}

/// The operations to draw, by invocation.
pub(super) struct Selection<'h> {
    pub(super) ops: Vec<(Op<'h>, OpRole)>,
    /// The gaps: an index in `ops` and the number of operations left out before it.
    pub(super) gaps: Vec<(usize, usize)>,
    /// The number of operations left out between those shown.
    pub(super) left_out: usize,
    /// The number of operations on the key, or without one in the history.
    pub(super) total: usize,
    pub(super) key: Option<Cow<'h, Value>>,
}

impl<'h> Selection<'h> {
    /// The anomaly's own operations.
    pub(super) fn anomaly_ops(&self) -> impl Iterator<Item = Op<'h>> {
        self.ops.iter().filter(|(_, part)| *part != OpRole::Context).map(|(op, _)| *op)
    }
}

/// The operations on the keys of an anomaly, the closest to its own first. At most `others` other
/// operations are included, as far as there is room.
pub(super) fn around<'h>(
    history: &'h History,
    anomaly: &Anomaly,
    others: usize,
) -> Option<Selection<'h>> {
    let own: Vec<Op<'_>> =
        anomaly.ops.iter().filter_map(|id| history.op(*id)).take(MAX_ANOMALY_OPS).collect();
    let anomalous = own.first()?.row();
    let keys: Vec<Option<u32>> = own.iter().map(|op| op.key_id()).collect();
    let near: Vec<Op<'h>> = history.ops().filter(|op| keys.contains(&op.key_id())).collect();
    let mut at: Vec<usize> = own
        .iter()
        .filter_map(|op| near.binary_search_by_key(&op.row(), |near| near.row()).ok())
        .collect();
    at.sort();
    at.dedup();

    let shown = choose(&near, &at, others)?;
    let part = |p: usize| match (at.binary_search(&p), near[p].row() == anomalous) {
        (_, true) => OpRole::Anomaly,
        (Ok(_), false) => OpRole::Evidence,
        (Err(_), false) => OpRole::Context,
    };
    // Operations left out before the window are not relevant.
    let window = at.first()?.saturating_sub(CONTEXT);
    let mut gaps = Vec::new();
    for (i, pair) in shown.windows(2).enumerate() {
        let between = pair[1] - pair[0] - 1;
        if between > 0 && pair[1] > window && pair[0] >= window {
            gaps.push((i + 1, between));
        }
    }
    let same_key = keys.iter().all(|key| *key == keys[0]);
    let key = near[*at.first()?].key().filter(|_| same_key);
    Some(Selection {
        ops: shown.iter().map(|p| (near[*p], part(*p))).collect(),
        left_out: gaps.iter().map(|(_, n)| n).sum(),
        gaps,
        total: if key.is_some() { near.len() } else { history.len() },
        key,
    })
}

/// The indices to show, ascending: the anomaly's own operations, those closest to them, and a few
/// of unknown outcome, since those may have taken effect at any later time.
fn choose(near: &[Op<'_>], own: &[usize], others: usize) -> Option<Vec<usize>> {
    let max = MAX_OPS.min(own.len().saturating_add(others));
    let (first, last) = (*own.first()?, *own.last()?);
    let from = first.saturating_sub(CONTEXT);
    let to = (last + CONTEXT + 1).min(near.len());
    let opened = near[first].inv_rank();
    let mut shown = own.to_vec();
    let before = (0..from).rev();
    let open = before.clone().filter(|p| near[*p].status() == Status::Info).take(MAX_PENDING_OPS);
    let across = before
        .take(4 * MAX_OPS)
        .filter(|p| near[*p].status() == Status::Ok && near[*p].res_rank() > opened);
    shown.extend(open.chain(across.take(MAX_PENDING_OPS)));

    let distance = |p: usize| {
        let after = own.partition_point(|o| *o < p);
        let left = after.checked_sub(1).map_or(usize::MAX, |i| p - own[i]);
        let right = own.get(after).map_or(usize::MAX, |o| o - p);
        left.min(right)
    };
    let mut rest: Vec<usize> = (from..to).filter(|p| own.binary_search(p).is_err()).collect();
    rest.sort_by_key(|p| (distance(*p), *p));
    let mut lanes: BTreeSet<Process> = shown.iter().map(|p| near[*p].process()).collect();
    for p in rest {
        let process = near[p].process();
        if shown.len() < max && (lanes.len() < MAX_LANES || lanes.contains(&process)) {
            lanes.insert(process);
            shown.push(p);
        }
    }
    shown.sort();
    shown.dedup();
    Some(shown)
}

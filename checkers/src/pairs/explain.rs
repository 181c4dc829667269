//! The fields in which a trial differs from its two serial orders.

use std::collections::BTreeSet;

use danso_vocab::compact::{CompactCollect, CompactSort};
use danso_vocab::stored::FieldRow;

use super::observation::{Observation, Reply};
use super::orders::SerialOrders;
use super::pattern::{ABSENT, Difference};

/// The most differences from one order that are shown.
const MAX_DIFFERENCES: usize = 20;
/// Rows with longer values come later.
const LONG_VALUE: usize = 60;

/// A difference, and the position of the operation whose reply has it; `None` for the state.
type Located = (Option<usize>, Difference);

fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.starts_with(['.', '[', ' ']))
}

/// A path without the positions of elements, and without a remark.
fn general(path: &str) -> String {
    let parts = path.split(" (").next().unwrap_or_default().split('[');
    Vec::from_iter(parts.map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit())))
        .join("[")
}

impl SerialOrders<'_> {
    /// The differences of a trial from this order of its steps; of its runs, from the most similar ones.
    fn differences(&self, trial: &Observation, order: &[usize]) -> Vec<Located> {
        let along = |way: Vec<usize>| {
            let end = way[order.len()];
            let state = self
                .state_differences(end, trial)
                .into_iter()
                .chain(self.nodes[end].ids.differences(trial, |_| true));
            let replies = order.iter().zip(&way[1..]).flat_map(|(at, node)| {
                self.reply_differences(*node, &trial.steps[*at])
                    .into_iter()
                    .take(MAX_DIFFERENCES)
                    .map(|it| (Some(*at), it))
            });
            state.take(MAX_DIFFERENCES).map(|it| (None, it)).chain(replies).collect::<Vec<_>>()
        };
        self.ways(order.iter().map(|at| &trial.steps[*at]))
            .into_iter()
            .map(along)
            .min_by_key(Vec::len)
            .unwrap_or_default()
    }

    /// Whether a trial differs from an order only at paths where other elements vary.
    pub(super) fn may_be_chance(&self, trial: &Observation) -> bool {
        let varying: BTreeSet<String> = self.varying.iter().map(|path| general(path)).collect_set();
        let is_known = |(at, it): &Located| {
            varying.contains(&general(&it.path))
                || at.is_some_and(|at| matches!(trial.steps[at].reply, Reply::Unknown(..)))
        };
        // An operation that was not accepted may be left out.
        let mut orders = Vec::from(trial.both_orders());
        for at in (0..trial.steps.len()).rev().take(2).filter(|at| !trial.steps[*at].is_accepted())
        {
            orders.extend(
                orders
                    .clone()
                    .into_iter()
                    .map(|order| order.into_iter().filter(|it| *it != at).collect()),
            );
        }
        orders.iter().any(|order| self.differences(trial, order).iter().all(is_known))
    }

    /// The rows of a trial. The first ones suffice to rule out both orders.
    pub(super) fn rows(&self, trial: &Observation, state_first: bool) -> Vec<FieldRow> {
        let (orders, mut seen, mut rows) = (
            trial.both_orders().map(|order| self.differences(trial, &order)),
            BTreeSet::new(),
            Vec::new(),
        );
        for all in &orders {
            let mut one_sided = [0, 0];
            for (at, own) in all.iter().filter(|(at, it)| seen.insert((*at, it.path.clone()))) {
                let [first, second] = orders.each_ref().map(|order| expected(order, *at, own));
                let is_status = at.is_some_and(|at| own.observed == trial.steps[at].reply.word());
                // The fields in which only one order differs take turns.
                let turn = &mut one_sided[usize::from(at.is_some())];
                let rank = if first == own.observed || second == own.observed {
                    *turn += 1;
                    *turn
                } else {
                    0
                };
                let reply = match at.map(|at| trial.steps.len() - at) {
                    Some(2) => "A's ",
                    Some(1) => "B's ",
                    _ => "",
                };
                let values = [&first, &second, &own.observed].map(|it| trial.restore(it));
                let is_long = values.iter().any(|it| it.len() > LONG_VALUE);
                rows.push((
                    (at.is_some() == state_first, !is_status, is_long, rank),
                    FieldRow { field: trial.restore(&format!("{reply}{}", own.path)), values },
                ));
            }
        }
        rows.compact_sort_by_key(|(rank, _)| *rank);
        rows.into_iter().map(|(_, row)| row).collect()
    }
}

/// What an order with these differences has at the place of `own`.
fn expected(order: &[Located], at: Option<usize>, own: &Difference) -> String {
    let all = || order.iter().filter(|it| it.0 == at).map(|it| &it.1);
    if let Some(same) = all().find(|it| it.path == own.path) {
        return same.expected.clone();
    }
    if all().any(|it| is_within(&own.path, it.path.trim_end_matches(" (status)"))) {
        return ABSENT.to_owned();
    }
    if all().any(|it| is_within(&it.path, &own.path)) {
        "differs".to_owned()
    } else {
        own.observed.clone()
    }
}

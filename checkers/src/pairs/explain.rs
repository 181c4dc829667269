//! The fields in which a trial differs from its two serial orders.

use std::collections::BTreeSet;

use super::ids::DISTINCT;
use super::observation::{Observation, Reply};
use super::orders::SerialOrders;
use super::pattern::{ABSENT, Difference};
use danso_checkers_common::paths::general;
use danso_vocab::evidence::FieldRow;

/// The most differences from one order that are shown.
const MAX_DIFFERENCES: usize = 20;
/// Rows with longer values come later.
const LONG_VALUE: usize = 60;

/// A difference, and the position of the operation whose reply has it; `None` for the state.
type Located = (Option<usize>, Difference);

fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.starts_with(['.', '[', ' ']))
}

impl SerialOrders<'_> {
    /// The differences of a trial from this order of its steps; of its runs, from the most similar ones.
    fn differences(&self, trial: &Observation, order: &[usize]) -> Vec<Located> {
        let along = |way: Vec<usize>| {
            let end = way[order.len()];
            let state = self
                .state_differences(end, trial)
                .into_iter()
                .chain(self.differences_of_ids_and_dates(end, trial, &|_| true));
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
        let varying: BTreeSet<String> =
            self.varying_anywhere.iter().map(|path| general(path)).collect();
        let is_known = |(at, it): &Located| {
            // Ids vary, but chance does not make two of them equal.
            varying.contains(&general(&it.path))
                && !(trial.is_dated() && it.path.ends_with(DISTINCT))
                || at.is_some_and(|at| matches!(trial.steps[at].reply, Reply::Unknown(..)))
        };
        self.candidates(trial)
            .iter()
            .any(|order| self.differences(trial, order).iter().all(is_known))
    }

    /// If one operation of a trial was refused, and neither order refuses it: the title of the order without it, and its differences.
    fn without_refused(&self, trial: &Observation) -> Option<(&'static str, Vec<Located>)> {
        let last = trial.steps.len() - 1;
        let (title, refused) = match [last - 1, last].map(|at| trial.steps[at].is_accepted()) {
            [true, false] => ("A alone", last),
            [false, true] => ("B alone", last - 1),
            _ => return None,
        };
        let is_unusual = trial
            .both_orders()
            .iter()
            .all(|order| self.differences(trial, order).iter().any(|(at, _)| *at == Some(refused)));
        let order = Vec::from_iter((0..=last).filter(|at| *at != refused));
        is_unusual.then(|| (title, self.differences(trial, &order)))
    }

    /// The rows of a trial. The first ones suffice to rule out all orders.
    pub(super) fn rows(&self, trial: &Observation, state_first: bool) -> Vec<FieldRow> {
        let orders = trial.both_orders().map(|order| self.differences(trial, &order));
        let alone = self.without_refused(trial).filter(|_| state_first);
        let (mut seen, mut rows) = (BTreeSet::new(), Vec::new());
        for all in alone.iter().map(|(_, all)| all).chain(&orders) {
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
                // Ids and dates are compared across the state and the replies.
                let has_path = |at: &usize| {
                    trial.steps[*at].is_accepted() && is_within(&own.path, &trial.steps[*at].call.f)
                };
                let is_state = at.is_none()
                    && trial.reads.keys().any(|f| own.path == *f || is_within(&own.path, f));
                let owners = Vec::from_iter((0..trial.steps.len()).filter(has_path));
                let owner =
                    at.or(owners.first().copied().filter(|_| !is_state && owners.len() == 1));
                let reply = match owner.map(|at| trial.steps.len() - at) {
                    Some(2) => "A's ",
                    Some(1) => "B's ",
                    _ => "",
                };
                let values = [&first, &second, &own.observed].map(|it| trial.restore(it));
                let is_long = values.iter().any(|it| it.len() > LONG_VALUE);
                let alone = alone.as_ref().map(|(title, all)| {
                    [(*title).to_owned(), trial.restore(&expected(all, *at, own))]
                });
                let is_as_alone = alone.as_ref().is_some_and(|[_, value]| *value == values[2]);
                rows.push((
                    (is_state != state_first, is_as_alone, !is_status, is_long, rank),
                    FieldRow {
                        field: trial.restore(&format!("{reply}{}", own.path)),
                        values,
                        alone,
                    },
                ));
            }
        }
        rows.sort_by_key(|(rank, _)| *rank);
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

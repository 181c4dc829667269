//! Shows where linearization gets stuck: each order of the operations up to its last possible step.

use danso_record::{Record, inert};
use danso_vocab::figure::{Order, OrderStep};
use danso_vocab::{OpId, Status};
use maud::{Html, html};

use crate::{label, link};

/// The number of orders that are visible, and that are folded.
const EXPANDED_ORDERS: usize = 3;
const MAX_ORDERS: usize = 12;
/// The number of steps shown at the start and the end of a long order.
const LEADING_STEPS: usize = 2;
const TRAILING_STEPS: usize = 9;
/// The maximum number of states named in the sentence.
const MAX_STATES: usize = 8;

pub(super) fn render(record: &Record<'_>, orders: &[Order], ops: &[OpId]) -> Option<Html> {
    if orders.is_empty() {
        return None;
    }
    let (common, later) = (common_prefix(orders), begin_later(orders, ops));
    let rest = orders.get(EXPANDED_ORDERS..orders.len().min(MAX_ORDERS)).unwrap_or_default();
    Some(html! {
        figure .orders {
            h4 { "Attempted linearizations" }
            p { (states(record, orders, later)) }
            @for order in orders.iter().take(EXPANDED_ORDERS) { (row(record, order, common, later)) }
            @if !rest.is_empty() {
                details {
                    summary { (rest.len()) " more orders" }
                    @for order in rest { (row(record, order, common, later)) }
                }
            }
            @if orders.len() > MAX_ORDERS {
                p .none { (orders.len() - MAX_ORDERS) " more orders are listed only in results.json." }
            }
            figcaption {
                "Each line is a possible order of the operations, with the state after each. The \
                 struck-out operation must come next, but is impossible in that state."
            }
        }
    })
}

/// Whether the orders begin in a later state than the initial one. The first step of each is then
/// the last of the earlier operations, and the only one that is not among those of the anomaly.
fn begin_later(orders: &[Order], ops: &[OpId]) -> bool {
    let is_listed = |step: &OrderStep| ops.contains(&step.op);
    let mut steps = orders.iter().map(|order| order.steps.split_first());
    steps.all(|it| it.is_some_and(|(first, rest)| !is_listed(first) && rest.iter().all(is_listed)))
}

/// The length of the common prefix of all orders.
fn common_prefix(orders: &[Order]) -> usize {
    let Some((first, rest)) = orders.split_first() else { return 0 };
    let same = |order: &Order| {
        let pairs = first.steps.iter().zip(&order.steps);
        pairs.take_while(|(a, b)| a.op == b.op).count()
    };
    rest.iter().map(same).min().unwrap_or(first.steps.len())
}

/// The states in which the orders end: all that were still possible before the stuck point.
fn states(record: &Record<'_>, orders: &[Order], later: bool) -> Html {
    let mut states: Vec<&str> = Vec::new();
    for order in orders {
        if !states.contains(&order.state.as_str()) {
            states.push(&order.state);
        }
    }
    let refused = orders[0].refused;
    let same = orders.iter().all(|order| order.refused == refused);
    let separator = if states.iter().any(|state| state.contains(',')) { " and " } else { ", " };
    let named = |state: &&str| html! { code { (inert::clip(*state, 120)) } };
    html! {
        @if same { "Operation " (link::op(record, refused, refused.to_string())) " had to come next" }
        @else { "Another operation had to come next" }
        @if later { ". These orders end in the state" @if states.len() > 1 { "s" } " " }
        @else if states.len() == 1 { ". With only these operations, the state then was " }
        @else { ". With only these operations, the " (states.len()) " states possible then were " }
        @for (i, state) in states.iter().take(MAX_STATES).enumerate() {
            @if i > 0 { (separator) }
            (named(state))
        }
        @if states.len() > MAX_STATES { " and " (states.len() - MAX_STATES) " more" }
        @if states.len() == 1 { "; it does not allow it." } @else { "; none of them allows it." }
    }
}

fn row(record: &Record<'_>, order: &Order, common: usize, later: bool) -> Html {
    let shown = choose(order.steps.len(), common);
    html! {
        ol .order {
            @for (at, what) in shown {
                @match what {
                    RowItem::OrderStep if later && at == 0 => li .gap {
                        "earlier operations"
                        span .state { (inert::clip(&order.steps[0].state, 60)) }
                    },
                    RowItem::OrderStep => (chip(record, &order.steps[at])),
                    RowItem::Gap(n) => li .gap { "… " (n) " more" },
                }
            }
            li .refused {
                (link::op(record, order.refused, html! { s { (words(record, order.refused)) } }))
                span .state { "impossible in state " (inert::clip(&order.state, 60)) }
            }
        }
    }
}

/// The content of a row.
#[derive(Debug, PartialEq, Eq)]
enum RowItem {
    OrderStep,
    Gap(usize),
}

/// The steps to show, out of `len`: those after the common prefix are relevant, the last ones most.
fn choose(len: usize, common: usize) -> Vec<(usize, RowItem)> {
    let from = len.saturating_sub(TRAILING_STEPS).max(common.min(len).saturating_sub(2));
    let steps = |range: std::ops::Range<usize>| range.map(|at| (at, RowItem::OrderStep));
    if from <= LEADING_STEPS + 1 {
        return steps(0..len).collect();
    }
    let gap = (LEADING_STEPS, RowItem::Gap(from - LEADING_STEPS));
    steps(0..LEADING_STEPS).chain([gap]).chain(steps(from..len)).collect()
}

fn chip(record: &Record<'_>, step: &OrderStep) -> Html {
    let status = record.history.op(step.op).map(|op| op.status());
    let class = match status {
        Some(Status::Info) => "info",
        Some(Status::Fail) => "fail",
        Some(Status::Ok) | None => "ok",
    };
    html! {
        li .(class) {
            (link::op(record, step.op, words(record, step.op)))
            span .state { (inert::clip(&step.state, 60)) }
        }
    }
}

/// `p4 w 3`, or only its number if the history does not contain it.
fn words(record: &Record<'_>, id: OpId) -> String {
    match record.history.op(id) {
        Some(op) => format!("{} {}", op.process(), label::bar(op)),
        None => id.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(ops: &[u32]) -> Order {
        let step = |op: &u32| OrderStep { op: OpId(*op), state: String::new() };
        Order { steps: ops.iter().map(step).collect(), refused: OpId(9), state: String::new() }
    }

    #[test]
    fn what_all_orders_share_is_shown_least() {
        assert_eq!(common_prefix(&[order(&[1, 2, 3]), order(&[1, 2, 4]), order(&[1, 2])]), 2);
        assert_eq!(common_prefix(&[order(&[1, 2])]), 2);
        assert_eq!(common_prefix(&[order(&[]), order(&[2])]), 0);
        assert_eq!(choose(3, 3).len(), 3, "a short order is shown whole");
        let long = choose(40, 35);
        assert_eq!(long[2], (2, RowItem::Gap(31)));
        assert_eq!((long[3].0, long.last().unwrap().0), (33, 39));
        let unshared = choose(40, 0);
        assert_eq!((unshared[2].0, unshared.len()), (2, LEADING_STEPS + 1 + TRAILING_STEPS));
    }
}

//! The calls between services that a hunt has seen, and how many of them it has tried.

use std::collections::BTreeMap;

use danso_record::inert;
use danso_vocab::point::Point;
use danso_vocab::words::counted;
use maud::{Markup, html};

use super::points::{self, CrashPoint, CrashPoints};

impl CrashPoint {
    /// How many of its possible actions were injected.
    pub fn tried_actions(&self) -> usize {
        self.possible.iter().filter(|action| self.injected(action) > 0).count()
    }

    /// The number of all injections at it.
    pub fn faults(&self) -> u32 {
        self.trials.iter().map(|trials| trials.injected).sum()
    }
}

impl CrashPoints {
    /// The number of pairs of a call and an action for which no fault has waited yet.
    pub fn untried_pairs(&self) -> usize {
        let untried = |call: &CrashPoint| {
            call.possible
                .iter()
                .filter(|it| call.trials.iter().all(|trials| trials.action != **it))
                .count()
        };
        self.points.iter().map(untried).sum()
    }

    /// A line for each pair of services, as in `app -> db: 41 of 44 calls tried, …`.
    pub fn pair_summaries(&self) -> Vec<String> {
        let mut pairs = BTreeMap::<String, Vec<&CrashPoint>>::new();
        for call in &self.points {
            if let Ok(point) = call.point.parse::<Point>()
                && let Some((caller, callee, _)) = point.as_request()
            {
                pairs.entry(format!("{caller} -> {callee}")).or_default().push(call);
            }
        }
        let line = |(pair, calls): (String, Vec<&CrashPoint>)| {
            let sum =
                |count: fn(&CrashPoint) -> usize| calls.iter().map(|it| count(it)).sum::<usize>();
            let starts = match sum(|call| (!call.during_load && !call.is_tried()).into()) {
                0 => String::new(),
                count => format!("; untried calls that only a start makes: {count}"),
            };
            format!(
                "{pair}: {} of {} tried, with {} of their {} actions; faults: {}{starts}",
                sum(|call| call.is_tried().into()),
                counted(calls.len(), "call"),
                sum(CrashPoint::tried_actions),
                sum(|call| call.possible.len()),
                sum(|call| call.faults() as usize),
            )
        };
        let unseen = self.unavailable.iter().map(|why| format!("not seen: {why}"));
        let lacks =
            |action: &str| !self.points.is_empty() && self.actions.iter().all(|it| it != action);
        let left_out = [("lose-request", "lost", "reset"), ("hold-request", "late", "hold")];
        let left_out =
            left_out.into_iter().filter(|(action, ..)| lacks(action)).map(|(_, how, kind)| {
                format!("left out: {how} messages, which `{kind}` in `faults` allows")
            });
        unseen.chain(pairs.into_iter().map(line)).chain(left_out).collect()
    }
}

/// The section of the page; nothing if there are no calls, and no reason for that.
pub(super) fn section(table: &CrashPoints) -> Markup {
    let lines = table.pair_summaries();
    html! {
        @if !lines.is_empty() {
            section #calls aria-labelledby="calls-title" {
                h2 #calls-title { "Calls between services" }
                @for line in lines { p { strong { (inert::clip(line, 400)) } } }
                @if !table.points.is_empty() { (points::rows(table, "calls-title")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::PointExperiments;
    use super::*;

    #[test]
    fn each_pair_of_services_has_a_line() {
        let call = |point: &str, injected| CrashPoint {
            point: point.to_owned(),
            during_load: true,
            possible: vec!["a".to_owned(), "b".to_owned()],
            trials: vec![PointExperiments {
                action: "a".to_owned(),
                injected,
                ..PointExperiments::default()
            }],
            ..CrashPoint::default()
        };
        let points =
            vec![call("app -> db GET <img>", 3), call("app -> db PUT", 0), call("app -> x PUT", 1)];
        let table = CrashPoints { points, ..CrashPoints::default() };
        let first = "app -> db: 1 of 2 calls tried, with 1 of their 4 actions; faults: 3";
        assert_eq!((&*table.pair_summaries()[0], table.untried_pairs()), (first, 3));
        assert!(table.pair_summaries()[2].starts_with("left out: lost messages"));
        assert!(section(&table).into_string().contains("GET &lt;img"));
    }
}

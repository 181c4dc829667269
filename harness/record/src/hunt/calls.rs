//! The calls between services that a hunt has seen, and how many of them it has tried.

use std::collections::BTreeMap;

use danso_vocab::point::Point;
use danso_vocab::words::counted;

use super::points::{CrashPoint, CrashPoints};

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

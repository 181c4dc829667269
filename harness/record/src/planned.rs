//! What a plan says about its target, its checks and its closing phase. The engine and the adapters
//! perform a run by these facts, and the judge evaluates it by them.

use std::time::Duration;

use danso_vocab::{Plan, Value};

use crate::fault;

/// How long the closing operations usually may take.
pub const CLOSING_TIMEOUT: Duration = Duration::from_secs(20);

/// The kinds of targets that a test file describes. A test of the adapters compares them with theirs.
pub const TARGET_KINDS: [&str; 6] =
    ["process", "compose", "external", "ssh", "kubernetes", "maelstrom"];

/// By how much the load may be extended while generated restarts wait for operations to work again.
pub fn recovery_allowance(plan: &Plan) -> Duration {
    let has_scenarios = plan.schedule.injections.iter().any(fault::begins_scenario);
    if has_scenarios { plan.rules.deadline } else { Duration::ZERO }
}

/// The share of operations that must succeed, from 0 to 1, if the plan requires one.
pub fn required_availability(plan: &Plan) -> Option<f64> {
    // The options of other targets have meanings of their own.
    if !TARGET_KINDS.contains(&&*plan.target.name) {
        return None;
    }
    availability(plan.target.options.get("availability")?)
}

/// The share that a value of the setting `availability` stands for; `None` if it is invalid.
pub fn availability(given: &Value) -> Option<f64> {
    let share = match given {
        Value::Str(word) if word == "total" => Some(1.0),
        Value::Str(text) => text.trim().parse::<f64>().ok(),
        Value::Int(int) => Some(*int as f64),
        _ => None,
    };
    share.filter(|share| (0.0..=1.0).contains(share))
}

/// The name of the check at this position of a plan, from 0.
pub fn check_name(table: &Value, position: usize) -> String {
    let given = table.get("name").and_then(Value::str);
    given.map_or_else(|| format!("check {}", position + 1), str::to_owned)
}

/// Whether a check of a plan is repeated until it holds.
pub fn check_repeats(table: &Value) -> bool {
    table.get("repeat").and_then(Value::bool) == Some(true)
}

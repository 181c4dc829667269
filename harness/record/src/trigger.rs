//! What a planned injection waits for besides its time, in words: a point, or another injection.

use danso_vocab::fault::args::time;
use danso_vocab::fault::trigger::{Relative, Trigger, When};
use danso_vocab::point::Message;
use danso_vocab::{Fault, Value};

use crate::inert;
use crate::notes::FIRST_START;

/// The most characters of a point or a label that are shown.
const MAX_CHARS: usize = 120;

/// Whether `fault` begins before the load, whatever its planned time.
pub fn precedes_load(fault: &Fault) -> bool {
    fault.args.get(FIRST_START).is_some()
}

fn shown(value: &Value) -> String {
    let text = match value.list() {
        Some(list) => list.iter().filter_map(Value::str).collect::<Vec<_>>().join(","),
        None => value.str().map_or_else(|| value.to_string(), str::to_owned),
    };
    clip(&text)
}

fn clip(text: &str) -> String {
    inert::clip(text, MAX_CHARS)
}

/// "`crash` is ready".
fn stage((label, when): (String, When)) -> String {
    format!("`{}` is {}", clip(&label), when.word())
}

/// The events at which `fault` begins: "once `down` is injected, before `fsync log` (occurrence
/// 2)". `None` if it waits for none.
pub fn awaited(fault: &Fault) -> Option<String> {
    let Trigger { point, after, delay, .. } = fault.trigger.clone();
    let follows = after.map(stage).map(|stage| match delay.is_zero() {
        false => format!("{} after {stage}", shown(&time(delay))),
        true => format!("once {stage}"),
    });
    let point = point.map(|at| {
        let point = clip(&at.point);
        let word = if at.is_request { "at" } else { "before" };
        let details = [
            (at.nth > 1).then(|| format!("occurrence {}", at.nth)),
            at.preceded_by.map(|point| format!("directly after `{}`", clip(&point))),
            at.reached_by.map(|nodes| format!("reached by {}", shown(&nodes))),
            at.armed_for.map(|long| format!("armed for {}", shown(&time(long)))),
            (at.message == Message::Reply).then(|| "at its reply".to_owned()),
            at.once_per_op.then(|| "once per operation".to_owned()),
            (!at.hold.is_zero()).then(|| format!("held for {}", shown(&time(at.hold)))),
        ];
        match &details.into_iter().flatten().collect::<Vec<_>>()[..] {
            [] => format!("{word} `{point}`"),
            details => format!("{word} `{point}` ({})", details.join(", ")),
        }
    });
    let process = fault.args.get(FIRST_START);
    let start = process.map(|process| format!("in the first start of `{}`", shown(process)));
    let parts: Vec<_> = start.or(follows).into_iter().chain(point).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// What follows the length of `fault` in a line about it: its end, and its label.
pub fn ending(fault: &Fault) -> String {
    let Trigger { until, ends_load, label, .. } = fault.trigger.clone();
    let until = until.map(|until| format!(" after {}", stage(until)));
    let ends_load = ends_load.then(|| ", then the load ends".to_owned());
    let label = label.map(|label| format!(" [{}]", clip(&label)));
    [until, ends_load, label].into_iter().flatten().collect()
}

/// The nodes of a fault that selects them in relation to the source of its sequence.
pub(crate) fn relative_nodes(fault: &Fault) -> Option<String> {
    let Trigger { point, after, relative, .. } = fault.trigger.clone();
    let source = match point {
        Some(_) => "the node that reaches the point".to_owned(),
        None => format!("the source of `{}`", clip(&after?.0)),
    };
    Some(match relative {
        Relative::Others => format!("all peers of {source}"),
        Relative::QuorumPeers => format!("the quorum peers of {source}"),
        Relative::OutsideQuorum => format!("the nodes outside the quorum of {source}"),
        Relative::Callee => "the callee".to_owned(),
        Relative::Source => source,
    })
}

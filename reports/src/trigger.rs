//! What a planned injection waits for besides its time, in words: a point, or another injection.

use danso_vocab::{Fault, Value};

use crate::inert;

/// The most characters of a point or a label that are shown.
const MAX_CHARS: usize = 120;

fn argument(fault: &Fault, name: &str) -> Option<String> {
    let text = |value: &Value| match value.list() {
        Some(list) => list.iter().filter_map(Value::str).collect::<Vec<_>>().join(","),
        None => value.str().map_or_else(|| value.to_string(), str::to_owned),
    };
    fault.args.get(name).map(|value| inert::clip(text(value), MAX_CHARS))
}

/// "`crash` is ready", from the arguments with the label and the stage.
fn stage(fault: &Fault, label: &str, when: &str) -> Option<String> {
    let when = argument(fault, when).unwrap_or_else(|| "ready".to_owned());
    Some(format!("`{}` is {when}", argument(fault, label)?))
}

/// The events at which `fault` begins: "once `down` is injected, before `fsync log` (occurrence
/// 2)". `None` if it waits for none.
pub fn awaited(fault: &Fault) -> Option<String> {
    let with = |name, words: &str| Some(format!("{words} {}", argument(fault, name)?));
    let follows = stage(fault, "follows", "when").map(|stage| match argument(fault, "delay") {
        Some(delay) => format!("{delay} after {stage}"),
        None => format!("once {stage}"),
    });
    let point = argument(fault, "point").map(|point| {
        let details = [
            with("nth", "occurrence"),
            argument(fault, "preceded-by").map(|point| format!("directly after `{point}`")),
            with("reached-by", "reached by"),
            with("armed-for", "armed for"),
            with("hold", "held for"),
        ];
        match &details.into_iter().flatten().collect::<Vec<_>>()[..] {
            [] => format!("before `{point}`"),
            details => format!("before `{point}` ({})", details.join(", ")),
        }
    });
    let parts: Vec<_> = follows.into_iter().chain(point).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// What follows the length of `fault` in a line about it: its end, and its label.
pub fn ending(fault: &Fault) -> String {
    let until = stage(fault, "until", "until-when").map(|stage| format!(" after {stage}"));
    let ends_load = fault.args.get("ends-load").map(|_| ", then the load ends".to_owned());
    let label = argument(fault, "label").map(|label| format!(" [{label}]"));
    [until, ends_load, label].into_iter().flatten().collect()
}

/// The nodes of a fault that selects them in relation to the source of its sequence.
pub(crate) fn relative_nodes(fault: &Fault) -> Option<String> {
    let source = match argument(fault, "follows") {
        _ if fault.args.get("point").is_some() => "the node that reaches the point".to_owned(),
        label => format!("the source of `{}`", label?),
    };
    Some(match argument(fault, "relative").as_deref() {
        Some("others") => format!("all peers of {source}"),
        Some("quorum-peers") => format!("the quorum peers of {source}"),
        Some("outside-quorum") => format!("the nodes outside the quorum of {source}"),
        _ => source,
    })
}

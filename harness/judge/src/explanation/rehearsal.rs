//! What an explanation adds if its first operations ended the run: the facts that reveal a mistake in the test.

use std::time::Duration;

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::notes::FailedRehearsal;
use danso_record::{Anomaly, Record, inert, serving_node, stack};
use danso_vocab::{Op, OpId};

use super::proof::Proof;
use super::request;

const MAX_PRINTED: usize = 2;
/// How long after an operation its lines may be read.
const LOG_DELAY: Duration = Duration::from_millis(500);

/// The beginning of the headline and the proof, if an operation never succeeded.
pub(super) fn failing(record: &Record<'_>, rehearsal: &FailedRehearsal) -> Option<(String, Proof)> {
    let f = rehearsal.failing.as_deref()?;
    let has_exchange =
        |op: &Op<'_>| rehearsal.exchanges.iter().any(|it| it.invoked == op.inv_time());
    let last = record.history.ops().filter(|op| op.f() == f).max_by_key(has_exchange)?;

    let mut proof = Proof::default();
    proof.add_operations(record, &Anomaly::default(), &[last]);
    add(record, rehearsal, &mut proof);
    Some((format!("the operation {} never succeeded", inert::brief(f, 40)), proof))
}

/// Adds the request and the response of the wrong operation, the output of its node, and its place.
pub(super) fn add(record: &Record<'_>, rehearsal: &FailedRehearsal, proof: &mut Proof) {
    let Some(at) = proof.steps.iter().position(|step| step.wrong) else { return };
    let wrong = proof.steps[at].clone();
    let Some(op) = wrong.op.and_then(|id| record.history.op(OpId(id))) else { return };
    let exchanges = rehearsal.exchanges.iter().filter(|it| it.invoked == op.inv_time());
    let texts = exchanges.flat_map(|it| [("request", &it.request), ("response", &it.response)]);
    let calls = texts.map(|(name, text)| {
        let text = if text.is_empty() {
            "none".to_owned()
        } else {
            text.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        ExplanationStep {
            kind: StepKind::Call,
            text: format!("{name}: {}", inert::brief(text, 200)),
            wrong: false,
            label: String::new(),
            period_ns: None,
            ..wrong.clone()
        }
    });
    proof.steps.splice(at + 1..at + 1, calls);
    // The last lines of the node replace those of this period.
    proof.occurrence.wrong = None;
    let mut notes = vec![suspicion(record, rehearsal, op).to_owned()];
    let ok = request::setting(record, op, "ok");
    let place = rehearsal.places.iter().find(|(f, _)| f == op.f());
    let ok = ok.map(|ok| format!(", with ok = {ok}")).unwrap_or_default();
    notes.extend(place.map(|(f, place)| inert::brief(format!("{place} defines {f}{ok}"), 200)));
    let logs = record.logs.iter().filter(|log| Some(log.node) == serving_node(op));
    let mut lines: Vec<_> =
        logs.flat_map(|log| log.around.iter().flatten().map(|it| (log.node, it))).collect();
    let end = op.res_time().unwrap_or(op.inv_time()) + LOG_DELAY;
    lines.retain(|(_, it)| {
        it.time <= end && it.line.contains(char::is_alphabetic) && !is_access_log(&it.line)
    });
    lines.sort_by_key(|(_, it)| it.time);
    let Some((node, _)) = lines.first() else {
        proof.notes = notes;
        return;
    };
    let name = record.names().name(*node);
    let lines: Vec<_> = lines.iter().map(|(_, it)| it.line.as_str()).collect();
    if let Some((exception, place)) = stack::last_exception(&lines) {
        let place = place.map(|place| format!(" (at {place})")).unwrap_or_default();
        notes.insert(0, format!("{name} printed: {}{place}", inert::brief(exception, 110)));
    } else {
        let last = &lines[lines.len().saturating_sub(MAX_PRINTED)..];
        notes.extend(
            last.iter().map(|it| format!("{name} printed: {}", inert::brief(it.trim(), 130))),
        );
    }
    proof.notes = notes;
}

/// Whether a line quotes an HTTP request line, as the Common Log Format does.
fn is_access_log(line: &str) -> bool {
    let mut quoted = line.split('"').skip(1).step_by(2);
    quoted.any(|text| text.rsplit(' ').next().is_some_and(|word| word.starts_with("HTTP/")))
}

/// What may be wrong with the test.
fn suspicion(record: &Record<'_>, rehearsal: &FailedRehearsal, wrong: Op<'_>) -> &'static str {
    if rehearsal.failing.is_some() {
        return "It failed from the start, so the test itself may be wrong: its request, or the responses that it accepts.";
    }
    if request::follows_overlap(record, wrong) {
        "Unless these first operations show a race, the test itself may be wrong: its request, conversion or model, or data that an earlier run left."
    } else {
        "These were the first operations, so the test itself may be wrong: its request, conversion or model, or data that an earlier run left."
    }
}

//! The explanation of an anomaly in a trial: its operations A and B, and their interleaved calls.

use danso_record::anomaly::field_rows;
use danso_record::explanation::{Explanation, ExplanationStep, StepKind};
use danso_record::{Anomaly, Record, inert};
use danso_vocab::evidence::RowKind;
use danso_vocab::scenario::Scenario;
use danso_vocab::{Op, Time, Value};

use super::operations;

/// The longest id in a headline.
const MAX_ID: usize = 10;

/// `patch 1`.
fn call(op: Op<'_>) -> String {
    inert::brief(danso_vocab::Call::new(op.f().to_owned(), op.arg().into_owned()), 40)
}

/// The call, and only the status of a whole response.
fn completion(op: Op<'_>) -> String {
    match op
        .ret()
        .filter(|it| it.get("body").is_some())
        .and_then(|it| it.get("status").and_then(Value::int))
    {
        Some(status) => format!("{} → {status}", call(op)),
        None => operations::words(op, &Default::default()),
    }
}

/// Replaces the headline and the steps of an explanation. `what` begins the headline.
pub(super) fn rewrite(
    record: &Record<'_>,
    scenario: &Scenario,
    anomaly: &Anomaly,
    what: &str,
    explanation: &mut Explanation,
) {
    let Some((ops, trial)) = scenario.concurrent(record.history).zip(scenario.trial.as_ref())
    else {
        return;
    };
    let step = |kind, time: Time, op: Op<'_>, text| ExplanationStep {
        kind,
        time_ns: Some(time.0),
        node: ops.iter().position(|it| it.id() == op.id()).map(|at| ["A", "B"][at].to_owned()),
        text,
        op: Some(op.id().0),
        ..ExplanationStep::default()
    };
    explanation.fields = field_rows(anomaly);
    // The table shows what the reads returned.
    explanation.steps.retain(|it| {
        explanation.fields.is_empty()
            && it.kind <= StepKind::Effect
            && ops.iter().all(|op| Some(op.id().0) != it.op)
    });
    explanation.steps.extend(ops.map(|op| ExplanationStep {
        wrong: explanation.fields.is_empty() && anomaly.ops.first() == Some(&op.id()),
        ..step(StepKind::Operation, op.res_time().unwrap_or(op.inv_time()), op, completion(op))
    }));
    let rows = anomaly.call_rows();
    let calls =
        rows.iter().filter(|row| row.kind != RowKind::Reply && !row.from.starts_with("client"));
    explanation.steps.extend(calls.filter_map(|row| {
        let (kind, start) = match () {
            () if !row.remark.is_empty() => (StepKind::Effect, format!("{}: ", row.remark)),
            () if row.is_guess => (StepKind::Call, "probably: ".to_owned()),
            () => (StepKind::Call, String::new()),
        };
        Some(step(
            kind,
            row.time,
            record.history.op(row.op?)?,
            inert::brief(start + &row.text, 240),
        ))
    }));
    explanation.steps.sort_by_key(|it| it.time_ns.unwrap_or(u64::MAX));
    // The ids that arguments take from results say nothing.
    let [a, b] = ops.map(|op| {
        let text = danso_vocab::Call::new(op.f().to_owned(), op.arg().into_owned()).to_string();
        let ids = scenario.names.iter().filter(|(own, _)| own.len() > MAX_ID);
        inert::brief(ids.fold(text, |text, (own, _)| text.replace(own, "…")), 40)
    });
    explanation.timing = match &trial.held {
        Some(held) => {
            format!(
                "when B ({b}) ran while A ({a}) was held {} {}",
                if held.reply_resumed.is_some() { "after" } else { "at" },
                inert::brief(held.point.split(" (").next().unwrap_or_default(), 60)
            )
        }
        None => format!("when A ({a}) and B ({b}) ran at the same time"),
    };
    explanation.headline = format!("{what}, {}.", explanation.timing);
    explanation.headline.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    explanation.pair = Some(trial.pair.each_ref().map(|name| inert::clip(name, 200)));
    if !explanation.fields.is_empty() {
        explanation.notes = anomaly.prose().map(|line| inert::brief(line, 300)).collect();
    }
}

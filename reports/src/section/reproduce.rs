//! How to reproduce the run: everything that was decided before it.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::planned::check_name;
use danso_record::{NodeNames, Record, inert};
use danso_vocab::plan::{ChosenSettings, InspectionRequest};
use danso_vocab::time::human;
use danso_vocab::words::counted;
use danso_vocab::{Injection, Plan, Start, Value};
use maud::{Html, html};

use crate::layout::{pairs, scroller};

/// The maximum number of injections; the plan's file has all.
const MAX_FAULTS: usize = 60;
/// The number of options above which the list is folded.
const MAX_EXPANDED_OPTIONS: usize = 3;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let judgement = record.judgement;
    let Some(plan) = record.plan else {
        if judgement.reproduce.is_empty() {
            return None;
        }
        return Some(html! {
            p { "The history was recorded elsewhere; this command checks it again." }
            (command(&judgement.reproduce))
        });
    };
    let target = inert::clip(&plan.target.name, 80);
    let workload = inert::clip(&plan.workload.name, 80);
    Some(html! {
        p {
            "Seed " b { (plan.seed) } " fixes the plan: every client's operations, every fault and \
             its start time. Real processes interleave differently in each run, so a rare anomaly \
             may need several runs."
        }
        @if !judgement.reproduce.is_empty() { (command(&judgement.reproduce)) }
        (pairs(&plan_summary(plan)))
        (settings(plan))
        (choices(&format!("Options of {target}"), &plan.target.options))
        (choices(&format!("Parameters of {workload}"), &plan.workload.params))
        (choices("Checks", &checks(plan)))
        (schedule(plan))
        @if !plan.left_out.is_empty() {
            h3 { "Omitted from the plan" }
            ul { @for line in &plan.left_out { li { (inert::clip(line, 400)) } } }
        }
    })
}

fn command(command: &str) -> Html {
    html! { pre .command tabindex="0" { code { (inert::line(command)) } } }
}

fn plan_summary(plan: &Plan) -> Vec<(String, String)> {
    let rate = plan.load.rate.map_or("full speed".to_owned(), |r| format!("{r} ops/s"));
    vec![
        ("target".to_owned(), inert::clip(&plan.target.name, 80)),
        ("nodes".to_owned(), plan.target.nodes().to_string()),
        ("workload".to_owned(), inert::clip(&plan.workload.name, 80)),
        (
            "load".to_owned(),
            format!(
                "{} clients, {rate}, for {}, timeout {}",
                plan.load.workers(),
                plain(plan.load.time),
                plain(plan.load.timeout)
            ),
        ),
        ("network".to_owned(), inert::clip(&plan.network, 80)),
        (
            "expected".to_owned(),
            format!(
                "{}, at least {}, and a success rate of {:.0} % after healing",
                plan.expect.verdict,
                counted(plan.expect.min_ops, "successful operation"),
                plan.expect.ok_rate * 100.0
            ),
        ),
    ]
}

/// The values that were chosen from the test's `[settings]`.
fn settings(plan: &Plan) -> Html {
    let ChosenSettings { choice, defaults, .. } = &plan.settings;
    let row = |(name, value): (&String, &Value)| {
        let default = defaults.get(name).filter(|default| *default != value);
        let default = default.map(|default| format!(" (default: {})", inert::clip(default, 200)));
        (inert::clip(name, 60), inert::clip(value, 200) + &default.unwrap_or_default())
    };
    html! {
        @if !choice.is_empty() {
            h3 { "Settings" }
            (pairs(&choice.iter().map(row).collect::<Vec<_>>()))
        }
    }
}

/// What the run inspects besides the operations, by its name in the test file.
fn checks(plan: &Plan) -> BTreeMap<String, Value> {
    let InspectionRequest { checks, logs_lack, assertions, refusals, .. } = plan.inspection.clone();
    let checks = checks.into_iter().enumerate();
    let mut all: BTreeMap<_, _> =
        checks.map(|(at, check)| (check_name(&check, at), check)).collect();
    all.extend((!logs_lack.is_empty()).then(|| ("expect.logs-lack".to_owned(), logs_lack.into())));
    all.extend(assertions.then(|| ("expect.assertions".to_owned(), true.into())));
    all.extend(refusals.map(|refusals| ("expect.refusals".to_owned(), refusals.into())));
    all.extend(plan.inspection.written_waivers().map(|all| ("expect.waive".to_owned(), all)));
    all
}

/// Names and values that the user can change.
fn choices(title: &str, chosen: &BTreeMap<String, Value>) -> Html {
    let row = |(name, value): (&String, &Value)| {
        let value = if value.is_nil() { "–".to_owned() } else { inert::clip(value, 200) };
        (inert::clip(name, 60), value)
    };
    let rows: Vec<_> = chosen.iter().map(row).collect();
    html! {
        @if !rows.is_empty() {
            details open[rows.len() <= MAX_EXPANDED_OPTIONS] {
                summary { (title) }
                (pairs(&rows))
            }
        }
    }
}

/// A duration from the user's settings, so usually a round one.
fn plain(span: Duration) -> String {
    human(span).replace(".000 s", " s").replace(".0 ms", " ms")
}

fn schedule(plan: &Plan) -> Html {
    let injections = &plan.schedule.injections;
    if injections.is_empty() {
        return html! { p .none { "The plan schedules no faults." } };
    }
    let names = NodeNames::new(Some(plan));
    let table = html! {
        table {
            thead { tr { th { "fault" } th { "kind" } th { "nodes" } th { "start" } th { "duration" } th { "details" } } }
            tbody {
                @for injection in injections.iter().take(MAX_FAULTS) { (row(injection, &names)) }
            }
        }
        @if injections.len() > MAX_FAULTS {
            p .none { "… and " (injections.len() - MAX_FAULTS) " more." }
        }
    };
    html! {
        details {
            summary { "The schedule: " (injections.len()) " planned " @if injections.len() == 1 { "fault" } @else { "faults" } }
            (scroller("Schedule", &table))
        }
    }
}

fn row(Injection { id, fault, start, lasts }: &Injection, names: &NodeNames) -> Html {
    let (kind, args) = (&fault.kind, Value::Map(fault.all_args()));
    html! {
        tr {
            th scope="row" { (id) }
            td { (inert::clip(kind, 40)) }
            td { (names.selected(fault, " ")) }
            td { (match start {
                Start::At(time) => match danso_record::trigger::awaited(fault) {
                    Some(event) if danso_record::trigger::precedes_load(fault) => event,
                    Some(event) => format!("{event}, from {time}"),
                    None => time.to_string(),
                },
                Start::OnLog { from, text, delay } => {
                    let text = inert::clip(text, 80);
                    format!("{} after a node logs “{text}”, from {from}", plain(*delay))
                }
            }) }
            td .num { (plain(*lasts)) }
            td .prose { @if !fault.args.is_nil() { (inert::clip(args, 160)) } }
        }
    }
}

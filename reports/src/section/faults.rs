//! The injected faults, and their observed effects.

use danso_record::notes::{CrashState, Injected};
use danso_record::{Record, inert};
use danso_vocab::event::note;
use danso_vocab::results::FaultReport;
use danso_vocab::time::human;
use danso_vocab::{Time, Value};
use maud::{Html, html};

use crate::fault_count::FaultCount;
use crate::layout::scroller;
use crate::link;
use crate::windows::nodes;

/// The maximum number of rows; the results have all faults.
const MAX_FAULTS: usize = 300;
/// The maximum number of lines of each of its lists.
const MAX_CHANGES: usize = 200;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let faults = &record.judgement.faults;
    if faults.is_empty() {
        return unreported(record);
    }
    let table = html! {
        table {
            thead { tr {
                th { "fault" } th { "kind" } th { "nodes" } th .num { "start" } th .num { "end" }
                th .num { "duration" } th { "took effect" } th { "arguments" } th { "observed effect" }
            } }
            tbody { @for fault in faults.iter().take(MAX_FAULTS) { (row(record, fault)) } }
        }
    };
    let without = faults.iter().filter(|f| !f.took_effect()).count();
    Some(html! {
        (summary(faults))
        @if without > 0 {
            p .warning {
                (without) " of " (faults.len()) " faults had no observed effect."
            }
        }
        (scroller("Faults", &table))
        @if faults.len() > MAX_FAULTS {
            p .none { (faults.len() - MAX_FAULTS) " more faults are listed only in results.json." }
        }
    })
}

/// The number of injections of each kind, in a line.
fn summary(faults: &[FaultReport]) -> Html {
    let kinds = FaultCount::by_kind(faults);
    html! {
        @if faults.len() > 3 {
            ul .kinds {
                @for (kind, count) in kinds.iter().take(40) {
                    li { b { (inert::clip(kind, 40)) } " × " (count.all) (count.suffix()) }
                }
            }
        }
    }
}

fn row(record: &Record<'_>, fault: &FaultReport) -> Html {
    let time = |t: Option<Time>, none| t.map_or(none, |t| t.to_string());
    let lasted = fault.start.zip(fault.stop).map(|(start, stop)| human(stop - start));
    let id = fault.id.to_string();
    let end = fault.stop.unwrap_or(record.history.end());
    html! {
        tr {
            th scope="row" {
                @match fault.start {
                    Some(start) => (link::span(record, start, end.max(start), id)),
                    None => (id),
                }
            }
            td { (inert::clip(&fault.kind, 60)) }
            td { (nodes(record, &fault.nodes)) }
            td .num { (time(fault.start, "never".to_owned())) }
            td .num { (time(fault.stop, if fault.start.is_some() { "not healed" } else { "–" }.to_owned())) }
            td .num { (lasted.unwrap_or_else(|| "–".to_owned())) }
            td {
                @if record.is_unchecked(fault) { span .badge.unknown { span aria-hidden="true" { "? " } "not checked" } }
                @else if fault.is_only_applied() { span .badge.unknown { span aria-hidden="true" { "? " } (FaultReport::NOT_OBSERVED) } }
                @else if fault.took_effect() { span .badge.effective { span aria-hidden="true" { "✓ " } "yes" } }
                @else { span .badge.unknown { span aria-hidden="true" { "? " } "not observed" } }
            }
            td .how { @if let Some(how) = fault_arguments(record, fault) { (how) } }
            td .prose {
                (inert::clip(&fault.effect, 800))
                @if let Some(changes) = injection(record, fault).and_then(unsynced) { (changes) }
            }
        }
    }
}

fn injection<'a>(record: &Record<'a>, fault: &FaultReport) -> Option<Injected<'a>> {
    Some(record.timeline.faults.get(fault.id)?.what)
}

/// The unsynced changes that survived a power failure, and those that did not.
fn unsynced(injection: Injected<'_>) -> Option<Html> {
    let state = injection.crash_state()?;
    let lists = [("Survived", state.survived), ("Lost", state.lost)];
    lists.iter().any(|(_, lines)| !lines.is_empty()).then(|| {
        html! {
            details {
                summary { "Unsynced changes" }
                @for (title, lines) in lists.iter().filter(|(_, lines)| !lines.is_empty()) {
                    b { (title) }
                    ul {
                        @for line in lines.iter().take(MAX_CHANGES) {
                            li { (inert::clip(line, 300)) }
                        }
                    }
                }
            }
        }
    })
}

/// The arguments of a fault from the plan, as text; choices made only at injection come from the
/// notes in the history.
fn fault_arguments(record: &Record<'_>, fault: &FaultReport) -> Option<String> {
    let planned = record
        .plan
        .and_then(|plan| plan.schedule.injections.iter().find(|i| i.id == fault.id))
        .map(|injection| &injection.fault);
    let noted = || Some(injection(record, fault)?.args.clone());
    let role = planned.and_then(|f| f.nodes.word().map(|_| record.names().selected(f, " ")));
    let args =
        planned.filter(|f| !f.args.is_nil()).map(|f| Value::Map(f.all_args())).or_else(noted);
    let parts: Vec<String> = role.into_iter().chain(args.as_ref().map(arguments)).collect();
    let parts = record.names().annotate(&parts.join("; "), &|_| false);
    (!parts.is_empty()).then(|| inert::clip(parts, 240))
}

/// `mode drop, shape majority, cut n1→n2 n2→n1`.
fn arguments(args: &Value) -> String {
    let Some(map) = args.map() else {
        return if args.is_nil() { String::new() } else { inert::clip(args, 160) };
    };
    let link = |value: &Value| match value.pair() {
        Some((from, to)) => format!("{}→{}", inert::brief(from, 20), inert::brief(to, 20)),
        None => inert::brief(value, 60),
    };
    let words = |value: &Value| match value {
        Value::Bool(true) => String::new(),
        Value::Str(text) => inert::brief(text, 80),
        Value::List(list) => list.iter().take(24).map(link).collect::<Vec<_>>().join(" "),
        value => inert::brief(value, 80),
    };
    let entry = |(name, value): (&String, &Value)| {
        format!("{} {}", inert::brief(name, 30), words(value)).trim_end().to_owned()
    };
    // Details that only the injection or the verdict needed add nothing to the observed effect.
    let is_shown = |name: &str| {
        ![note::TOOK, "effect", "spare", "primary", "relative", CrashState::ARG].contains(&name)
    };
    let entries = map.iter().filter(|(name, value)| !value.is_nil() && is_shown(name));
    entries.map(entry).collect::<Vec<_>>().join(", ")
}

/// The results contain no faults, but the history may.
fn unreported(record: &Record<'_>) -> Option<Html> {
    let windows = &record.windows;
    if windows.is_empty() {
        // Faults in a history from another source are unknown here.
        record.plan?;
        return Some(html! { p .none { "No fault was injected." } });
    }
    let table = html! {
        table {
            thead { tr { th { "fault" } th { "nodes" } th .num { "start" } th .num { "end" } } }
            tbody {
                @for window in windows {
                    tr {
                        th scope="row" { (link::span(record, window.start, window.stop, window.short())) }
                        td { (nodes(record, &window.nodes)) }
                        td .num { (window.start) }
                        td .num { @if window.healed { (window.stop) } @else { "not healed" } }
                    }
                }
            }
        }
    };
    Some(html! {
        p .none { "These faults come from the history; their effects were not recorded." }
        (scroller("Faults", &table))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsynced_changes_are_listed_as_text() {
        let lists =
            [("survived", vec!["n1: create <a>"].into()), ("lost", vec!["n1: unlink b"].into())];
        let note = Value::from_entries([(CrashState::ARG, Value::from_entries(lists))]);
        let html = unsynced(Injected { kind: "power-failure", args: &note }).unwrap().into_string();
        assert!(html.contains("<b>Survived</b><ul><li>n1: create &lt;a&gt;</li></ul>"), "{html}");
        assert!(html.contains("<b>Lost</b><ul><li>n1: unlink b</li></ul>"), "{html}");
        assert!(unsynced(Injected { kind: "kill", args: &Value::Nil }).is_none());
    }

    #[test]
    fn arguments_read_as_words() {
        let cut = Value::List(vec![["n1", "n2"].into(), ["n2", "n1"].into()]);
        let args = Value::from_entries([
            ("cut", cut),
            ("mode", "drop".into()),
            ("symmetric", true.into()),
            ("took", 12.into()),
            ("none", ().into()),
        ]);
        assert_eq!(arguments(&args), "cut n1→n2 n2→n1, mode drop, symmetric");
        assert_eq!(arguments(&Value::Nil), "");
        assert_eq!(arguments(&7.into()), "7");
    }
}

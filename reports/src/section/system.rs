//! What the system itself reported: the results of the user's checks, panics and reports of
//! sanitizers in its logs, and assertions that never held.

use danso_vocab::{History, Note, Time, Value, Verdict};
use maud::{Markup, html};

use crate::layout::scroller;
use crate::notes::{ASSERTIONS_READ, named, text, texts};
use crate::section::checkers::badge;
use crate::{NodeNames, Record, inert};

/// The names of the notes, which the engine records.
const CHECK: &str = "check";
const LOG_EXCERPT: &str = "log-excerpt";
/// The maximum number of excerpts, and of messages in a list.
const MAX_EXCERPTS: usize = 30;
const MAX_MESSAGES: usize = 200;
/// The number of excerpts that are not folded.
const EXPANDED_EXCERPTS: usize = 3;
/// The maximum number of bytes of an output.
const MAX_BLOCK_BYTES: usize = 32 << 10;

pub(crate) fn render(record: &Record<'_>) -> Option<Markup> {
    let history = record.history;
    let parts: Vec<_> =
        [checks(history), reports(record), assertions(history)].into_iter().flatten().collect();
    (!parts.is_empty()).then(|| html! { @for part in parts { (part) } })
}

fn block(lines: &[&str]) -> Markup {
    html! { pre .tail tabindex="0" { (inert::block(&lines.join("\n"), MAX_BLOCK_BYTES)) } }
}

fn checks(history: &History) -> Option<Markup> {
    named(history, CHECK).next()?;
    let verdict = |note: &Note| match note.value.get("holds").and_then(Value::bool) {
        Some(true) => Verdict::Valid,
        Some(false) => Verdict::Invalid,
        None => Verdict::Unknown,
    };
    let table = html! {
        table {
            thead { tr { th { "check" } th { "verdict" } th { "result" } } }
            tbody {
                @for note in named(history, CHECK) {
                    tr {
                        th scope="row" { (inert::clip(text(note, "name").unwrap_or_default(), 80)) }
                        td { (badge(verdict(note))) }
                        td .prose {
                            (inert::clip(text(note, "why").unwrap_or_default(), 600))
                            @for (field, title) in [("output", "Output"), ("errors", "Standard error")] {
                                @let lines = texts(note, field);
                                @if !lines.is_empty() { details { summary { (title) } (block(&lines)) } }
                            }
                        }
                    }
                }
            }
        }
    };
    Some(html! { h3 { "Checks" } (scroller("Checks", &table)) })
}

fn reports(record: &Record<'_>) -> Option<Markup> {
    let (history, names) = (record.history, NodeNames::new(record.plan));
    let all = named(history, LOG_EXCERPT).filter_map(|note| Some((note, text(note, "report")?)));
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|(note, _)| note.value.get("at").and_then(Value::int).unwrap_or(i64::MAX));
    let heading = |note: &Note, what: &str| {
        let at = note.value.get("at").and_then(Value::int);
        let at = at.map(|at| format!(" at {}", Time(at.cast_unsigned()))).unwrap_or_default();
        let log = text(note, "log").unwrap_or_default();
        inert::clip(format!("{} logged {what}{at} ({log})", names.join(&note.nodes, ", ")), 200)
    };
    let lines = |note| {
        [texts(note, "before"), Vec::from_iter(text(note, "line")), texts(note, "after")].concat()
    };
    (!all.is_empty()).then(|| {
        html! {
            h3 { "Panics and sanitizer reports" }
            p .none { "These do not change the verdict. A line that matches " code { "expect.logs-lack" } " is an anomaly." }
            @for (i, (note, what)) in all.iter().take(MAX_EXCERPTS).enumerate() {
                details open[i < EXPANDED_EXCERPTS] { summary { (heading(note, what)) } (block(&lines(note))) }
            }
            @if all.len() > MAX_EXCERPTS { p .none { "… and " (all.len() - MAX_EXCERPTS) " more in the history." } }
        }
    })
}

fn assertions(history: &History) -> Option<Markup> {
    let note = named(history, ASSERTIONS_READ).next()?;
    let lists = [
        ("never_held", "“Sometimes” assertions that never held"),
        ("never_reached", "“Always” assertions that were never reached"),
        ("held", "“Sometimes” assertions that held"),
    ];
    let mut lists = lists.map(|(field, title)| (title, texts(note, field))).to_vec();
    lists.retain(|(_, messages)| !messages.is_empty());
    (!lists.is_empty()).then(|| {
        html! {
            @for (title, messages) in &lists {
                h3 { (title) }
                ul { @for message in messages.iter().take(MAX_MESSAGES) { li { (inert::clip(message, 400)) } } }
                @if messages.len() > MAX_MESSAGES { p .none { "… and " (messages.len() - MAX_MESSAGES) " more in the history." } }
            }
        }
    })
}

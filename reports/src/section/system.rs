//! What the system itself reported: the results of the user's checks, panics and reports of
//! sanitizers in its logs, and assertions that never held.

use danso_record::notes::Recorded;
use danso_record::notes::inspection::{AssertionsRead, CheckResult, LogExcerpt};
use danso_record::{Record, inert};
use danso_vocab::{History, NodeId, Time, Verdict};
use maud::{Html, html};

use crate::layout::scroller;
use crate::section::checkers::badge;

/// The maximum number of excerpts, and of messages in a list.
const MAX_EXCERPTS: usize = 30;
const MAX_MESSAGES: usize = 200;
/// The number of excerpts that are not folded.
const EXPANDED_EXCERPTS: usize = 3;
/// The maximum number of bytes of an output.
const MAX_BLOCK_BYTES: usize = 32 << 10;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let history = record.history;
    let parts: Vec<_> =
        [checks(history), reports(record), assertions(history)].into_iter().flatten().collect();
    (!parts.is_empty()).then(|| html! { @for part in parts { (part) } })
}

fn block(lines: &[String]) -> Html {
    html! { pre .tail tabindex="0" { (inert::block(&lines.join("\n"), MAX_BLOCK_BYTES)) } }
}

fn checks(history: &History) -> Option<Html> {
    let checks = CheckResult::latest(CheckResult::intact(history));
    checks.first()?;
    let verdict = |check: &CheckResult| match check.holds {
        Some(true) => Verdict::Valid,
        Some(false) => Verdict::Invalid,
        None => Verdict::Unknown,
    };
    let table = html! {
        table .checks {
            thead { tr { th { "check" } th { "verdict" } th { "result" } } }
            tbody {
                @for (_, _, check) in &checks {
                    tr {
                        th scope="row" { (inert::clip(&check.name, 80)) }
                        td { (badge(verdict(check))) }
                        td .prose {
                            (inert::clip(&check.why, 600))
                            @for (lines, title) in [(&check.output, "Output"), (&check.errors, "Standard error")] {
                                @if !lines.is_empty() { details { summary { (title) } (block(lines)) } }
                            }
                        }
                    }
                }
            }
        }
    };
    Some(html! { h3 { "Checks" } (scroller("Checks", &table)) })
}

fn reports(record: &Record<'_>) -> Option<Html> {
    let mut all = LogExcerpt::intact(record.history);
    all.retain(|(.., excerpt)| excerpt.report.is_some() && !excerpt.is_defect);
    all.sort_by_key(|(.., excerpt)| excerpt.at.unwrap_or(u64::MAX));
    let heading = |node: Option<NodeId>, excerpt: &LogExcerpt| {
        let node = record.names().join(node.as_slice(), ", ");
        let what = excerpt.report.as_deref().unwrap_or_default();
        let at = excerpt.at.map(|at| format!(" at {}", Time(at))).unwrap_or_default();
        inert::clip(format!("{node} logged {what}{at} ({})", excerpt.log), 200)
    };
    let lines = |excerpt: &LogExcerpt| {
        [&excerpt.before, std::slice::from_ref(&excerpt.line), &excerpt.after].concat()
    };
    (!all.is_empty()).then(|| {
        html! {
            h3 { "Panics and failures of sanitizers" }
            p .none { "A panic that no fault explains makes the run unknown. A line that matches " code { "expect.logs-lack" } " is an anomaly." }
            @for (i, (_, node, excerpt)) in all.iter().take(MAX_EXCERPTS).enumerate() {
                details open[i < EXPANDED_EXCERPTS] { summary { (heading(*node, excerpt)) } (block(&lines(excerpt))) }
            }
            @if all.len() > MAX_EXCERPTS { p .none { "… and " (all.len() - MAX_EXCERPTS) " more in the history." } }
        }
    })
}

fn assertions(history: &History) -> Option<Html> {
    let (.., read) = AssertionsRead::intact(history).pop()?;
    let mut lists = vec![
        ("“Sometimes” assertions that never held", read.never_held),
        ("“Always” assertions that were never reached", read.never_reached),
        ("“Sometimes” assertions that held", read.held),
    ];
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

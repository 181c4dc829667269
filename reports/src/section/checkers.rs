//! The checkers, and their statistics.

use danso_record::{Record, inert};
use danso_vocab::Verdict;
use danso_vocab::words::number;
use maud::{Html, html};

use crate::layout::scroller;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let findings = &record.judgement.findings;
    if findings.is_empty() {
        return Some(html! { p .none { "No checker ran on this history." } });
    }
    Some(scroller(
        "Checkers",
        &html! {
            table {
                thead { tr { th { "checker" } th { "verdict" } th { "reason" } th { "statistics" } } }
                tbody {
                    @for finding in findings {
                        tr {
                            th scope="row" { (inert::clip(&finding.checker, 80)) }
                            td { (badge(finding.verdict)) }
                            td .prose { (inert::clip(&finding.reason, 600)) }
                            td .stats {
                                @for (name, value) in finding.stats.iter().filter(|(name, _)| !name.starts_with(danso_record::stat::IGNORED)) {
                                    span { (inert::clip(name, 60)) " " b { (number(*value)) } }
                                }
                            }
                        }
                    }
                }
            }
        },
    ))
}

/// A verdict in a line: symbol and word.
pub(crate) fn badge(verdict: Verdict) -> Html {
    let sign = crate::checklist::sign(verdict);
    html! { span .badge.(verdict.word()) { span aria-hidden="true" { (sign) " " } (verdict.word()) } }
}

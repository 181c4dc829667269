//! The page about a hunt: its findings, what it tried and what it did not, and then the details.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::hunt::{Found, Hunt, PairRuns, SingleOutage};
use danso_record::{Symptom, inert};
use danso_vocab::Verdict;
use danso_vocab::words::seconds_or_minutes;
use maud::{Html, html};

use super::{calls, points};
use crate::index::{frame, link};
use crate::layout::with_code;

/// The size of the plot.
const WIDTH: u32 = 1000;
const HEIGHT: u32 = 160;

/// The page, without a script.
pub fn html(hunt: &Hunt) -> String {
    let title = format!("{} · hunt {} · danso", state(hunt).1, inert::brief(&hunt.name, 80));
    let body = html! {
        a .skip href="#main" { "Skip to the results" }
        (head(hunt))
        main #main {
            @if !hunt.found.is_empty() {
                section #anomalies aria-labelledby="anomalies-title" {
                    h2 #anomalies-title { @if hunt.known_bugs.is_empty() { "Anomalies" } @else { "New anomalies" } }
                    @for found in &hunt.found { (anomaly(hunt, found)) }
                }
            }
            @if !hunt.known_bugs.is_empty() {
                section #known aria-labelledby="known-title" {
                    h2 #known-title { "Known bugs" }
                    @for bug in &hunt.known_bugs {
                        p { code { (inert::clip(&bug.test, 200)) } ": " (with_code(&inert::clip(bug.described(), 600))) }
                    }
                }
            }
            (overview(hunt))
            @if !hunt.undecided.is_empty() {
                section #undecided aria-labelledby="undecided-title" {
                    h2 #undecided-title { "Runs without a verdict" }
                    @for runs in &hunt.undecided {
                        p {
                            (runs.times) " × " (inert::clip(&runs.reason, 600)) ". "
                            @if let Some(folder) = &runs.folder {
                                a href=(link(&format!("{folder}/report.html"))) { "Report" }
                            }
                        }
                    }
                }
            }
            @if !hunt.pairs.is_empty() {
                section #pairs aria-labelledby="pairs-title" {
                    h2 #pairs-title { "Pairs of operations" }
                    (crate::layout::pairs(&Vec::from_iter(hunt.pairs.iter().map(|it| pair_row(hunt, it)))))
                }
            }
            @if !hunt.outages.0.is_empty() {
                section #outages aria-labelledby="outages-title" {
                    h2 #outages-title { "Single outages" }
                    (crate::layout::pairs(&Vec::from_iter(hunt.outages.by_target().map(outage_row))))
                }
            }
            (calls::section(&hunt.calls))
            section #points aria-labelledby="points-title" {
                h2 #points-title { "Crash points" }
                (points::section(&hunt.crash_points))
            }
            section #behaviours aria-labelledby="behaviours-title" {
                h2 #behaviours-title { "Coverage" }
                (growth(hunt))
            }
            section #strategies aria-labelledby="strategies-title" {
                h2 #strategies-title { "Time by strategy" }
                (crate::layout::pairs(&Vec::from_iter(hunt.strategies.iter().map(|(name, time)| (name.clone(), seconds_or_minutes(*time))))))
            }
            section #faults aria-labelledby="faults-title" {
                h2 #faults-title { "Faults" }
                @for (name, error) in &hunt.failed_actions {
                    p {
                        "The action " code { (inert::clip(name, 80)) } " succeeded in no run: "
                        (inert::clip(error, 400))
                    }
                }
                (faults(hunt))
            }
        }
    };
    frame(&title, &body, !hunt.over)
}

/// What was tried, and what was not.
fn overview(hunt: &Hunt) -> Html {
    let share = |tried: usize, all: usize| {
        if all > 0 { format!("{tried} of {all}") } else { String::new() }
    };
    let tried = vec![
        ("faults", hunt.fault_counts()),
        ("single outages", hunt.outages.tried()),
        ("crash points", share(hunt.crash_points.tried(), hunt.crash_points.points.len())),
        ("calls between services", share(hunt.calls.tried(), hunt.calls.points.len())),
        ("pairs of operations", share(hunt.completed_pairs(), hunt.pairs.len())),
    ];
    html! {
        @for (id, title, lines) in [("tried", "Tried", tried), ("untried", "Not tried", hunt.untried())] {
            @if lines.iter().any(|(_, words)| !words.is_empty()) {
                section id=(id) aria-label=(title) {
                    h2 { (title) }
                    ul { @for (name, words) in lines.iter().filter(|(_, words)| !words.is_empty()) {
                        li { (name) ": " (inert::clip(words, 1000)) }
                    } }
                }
            }
        }
    }
}

/// The lengths that were tried at one target, and the others.
fn outage_row(outages: &[SingleOutage]) -> (String, String) {
    let lists =
        [("tried", true), ("not tried", false)].into_iter().filter_map(|(title, is_tried)| {
            let listed = outages.iter().filter(|outage| outage.is_tried == is_tried);
            let lengths = Vec::from_iter(listed.map(|outage| format!("{:?}", outage.length)));
            (!lengths.is_empty()).then(|| format!("{title}: {}", lengths.join(", ")))
        });
    (outages[0].target.to_string(), Vec::from_iter(lists).join("; "))
}

fn pair_row(hunt: &Hunt, runs: &PairRuns) -> (String, String) {
    let test = if runs.test == hunt.name { String::new() } else { format!("{}: ", runs.test) };
    let result = match (&runs.anomaly, runs.completed) {
        (Some(anomaly), _) => anomaly.clone(),
        (None, 0) => "not completed".to_owned(),
        (None, count) => format!("no anomaly in {}", danso_vocab::words::counted(count, "run")),
    };
    (test + &danso_vocab::scenario::pair_name(&runs.pair), result)
}

/// The state of a hunt, as a class and as text.
fn state(hunt: &Hunt) -> (&'static str, String) {
    match (hunt.verdict, hunt.over) {
        (Verdict::Invalid, _) => {
            let count = hunt.found.len();
            let what = if count == 1 { "anomaly" } else { "distinct anomalies" };
            ("invalid", format!("{count} {what} found"))
        }
        (_, false) => ("interrupted", "not finished".to_owned()),
        (Verdict::Valid, true) if !hunt.known_bugs.is_empty() => {
            ("valid", "no new anomaly found".to_owned())
        }
        (Verdict::Valid, true) => ("valid", "no anomaly found".to_owned()),
        (Verdict::Unknown, true) => ("unknown", "unknown".to_owned()),
    }
}

fn head(hunt: &Hunt) -> Html {
    let (class, words) = state(hunt);
    let points = &hunt.crash_points;
    let facts = [
        ("Runs", hunt.lifetimes.total().to_string()),
        ("Crash points tried", format!("{} of {}", points.tried(), points.points.len())),
        ("Coverage points", hunt.behaviours().to_string()),
        ("Duration", seconds_or_minutes(hunt.took)),
        ("Started", inert::clip(&hunt.started, 40)),
        ("Seed", hunt.seed.to_string()),
    ];
    html! {
        header .banner.(class).explained[!hunt.found.is_empty()] {
            div .verdict {
                div {
                    p .title { "Hunt on " (inert::clip(&hunt.name, 200)) @if let Some(shard) = hunt.shard { ", shard " (shard) } }
                    h1 { (words) }
                    @if let Some(remark) = hunt.first_remark() { p .warning { "Warning: " (remark) } }
                    p .reason { (with_code(&inert::clip(&hunt.reason, 600))) }
                }
            }
            dl .facts {
                @for (name, value) in facts { div { dt { (name) } dd { (value) } } }
            }
            div .again {
                span #again { "Reproduce" }
                pre tabindex="0" aria-labelledby="again" {
                    code { (inert::line(&hunt.reproduce)) }
                }
            }
        }
    }
}

fn anomaly(hunt: &Hunt, found: &Found) -> Html {
    let names = Symptom::join(&found.anomalies);
    let lifetimes = if found.times == 1 { "run" } else { "runs" };
    html! {
        article .card {
            h3 {
                span .name { (inert::clip(names, 300)) }
                small { "after " (seconds_or_minutes(found.after)) ", run " (found.lifetime) }
            }
            @if let Some(explanation) = &found.explanation {
                p .because { b { (explanation.headline) } }
                (crate::explanation::html::render(None, explanation, ""))
            }
            @if found.reason != hunt.reason {
                p .because { (with_code(&inert::clip(&found.reason, 1000))) }
            }
            // A cause may follow the name.
            details {
                summary { "Definitions" }
                @for name in found.anomalies.iter().map(|symptom| &symptom.name).collect::<BTreeSet<_>>() {
                    (crate::definition::definition(name, None))
                }
            }
            @if !found.diagram.is_empty() {
                (crate::calls::figure(&found.diagram, &format!("calls-{}", found.lifetime)))
            }
            table { tbody {
                @for lines in found.circumstances().chunk_by(|a, b| a.0 == b.0) {
                    tr {
                        th scope="row" { (lines[0].0) }
                        td .how { @for (_, line) in lines { div { (inert::clip(line, 600)) } } }
                    }
                }
            } }
            p {
                "Seen in " (found.times) " " (lifetimes) ". "
                @if let Some(folder) = &found.folder {
                    a href=(link(&format!("{folder}/report.html"))) { "Report of the run" }
                }
                @if let Some(history) = &found.history {
                    ", " a href=(link(history)) { "smallest history" }
                }
            }
            @if !found.recurs.is_empty() {
                p {
                    @if found.test.is_some() { "Its test reproduces it in " }
                    (inert::clip(&found.recurs, 400))
                }
            }
            pre tabindex="0" { code { (inert::line(&found.reproduce)) } }
            @for related in &found.related {
                details {
                    summary { "With the same cause: " (inert::clip(Symptom::join(&related.anomalies), 300)) }
                    (anomaly(hunt, related))
                }
            }
        }
    }
}

/// The number of behaviours over time.
fn growth(hunt: &Hunt) -> Html {
    let last = match hunt.last_new() {
        Some(last) => {
            let since = hunt.took.saturating_sub(last);
            format!(
                "Coverage last grew {} before this page was written.",
                seconds_or_minutes(since)
            )
        }
        None => "This hunt added no coverage.".to_owned(),
    };
    let most = hunt.behaviours().max(1) as f64;
    let x = |at: Duration| at.as_secs_f64() / hunt.took.as_secs_f64().max(0.001) * f64::from(WIDTH);
    let y = |count: usize| (1.0 - count as f64 / most) * f64::from(HEIGHT - 4) + 2.0;
    let mut path = format!("M0 {:.1}", y(hunt.known));
    for growth in &hunt.growth {
        path += &format!("H{:.1}V{:.1}", x(growth.after), y(growth.behaviours));
    }
    path += &format!("H{WIDTH}");
    let words = format!(
        "{} coverage points, {} of them new",
        hunt.behaviours(),
        hunt.behaviours() - hunt.known
    );
    html! {
        p {
            "A coverage point is an event, an event during a fault, or two successive events. Events \
             are node starts and exits, leader changes, crash points, log lines, client errors and \
             slow operations."
        }
        p { (words) ". " (last) }
        svg viewBox=(format!("0 0 {WIDTH} {HEIGHT}")) width="100%" role="img" aria-label=(words) {
            path d=(path) fill="none" stroke="currentColor" stroke-width="2" {}
        }
        p .none { "From the start to " (seconds_or_minutes(hunt.took)) }
    }
}

/// How often each kind of fault affected each part of the cluster.
fn faults(hunt: &Hunt) -> Html {
    let (tried, all) = hunt.combinations();
    let is_possible = |role: &usize| hunt.faults.iter().any(|fault| fault.possible[*role]);
    let columns: Vec<usize> = (0..hunt.roles.len()).filter(is_possible).collect();
    html! {
        p {
            (tried) " of " (all) " combinations of a fault and the nodes it affects took effect. \
             Each cell counts runs."
        }
        div .scroller tabindex="0" role="group" aria-labelledby="faults-title" {
            table {
                thead { tr {
                    th scope="col" { "Fault" }
                    @for i in &columns { th .num scope="col" { (inert::clip(&hunt.roles[*i], 40)) } }
                } }
                tbody {
                    @for fault in &hunt.faults {
                        tr {
                            th scope="row" { (inert::clip(&fault.kind, 60)) }
                            @for &i in &columns {
                                td .num {
                                    @if fault.lifetimes[i] > 0 { (fault.lifetimes[i]) }
                                    @else if fault.possible[i] { small { "not yet" } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::hunt::{FaultCoverage, Growth, Lifetimes, UnsyncedWrites};

    use super::super::write;
    use super::*;

    fn hunt() -> Hunt {
        Hunt {
            name: "shop".to_owned(),
            took: Duration::from_secs(60),
            over: true,
            lifetimes: Lifetimes { valid: 3, ..Lifetimes::default() },
            known: 2,
            growth: vec![Growth { after: Duration::from_secs(7), behaviours: 40 }],
            roles: vec!["leader".to_owned(), "all".to_owned()],
            faults: vec![FaultCoverage {
                kind: "kill".to_owned(),
                lifetimes: vec![3, 0],
                possible: vec![true; 2],
            }],
            ..Hunt::default()
        }
    }

    #[test]
    fn the_page_shows_what_was_tried() {
        let page = html(&hunt());
        assert!(page.contains("<h1>no anomaly found</h1>") && !page.contains("refresh"), "{page}");
        assert!(page.contains("1 of 2 combinations") && page.contains("not yet"), "{page}");
        assert!(page.contains("40 coverage points, 38 of them new"), "{page}");
        assert!(page.contains("last grew 53.0 s before"), "{page}");
        let running = html(&Hunt { over: false, ..hunt() });
        assert!(
            running.contains("<h1>not finished</h1>") && running.contains("refresh"),
            "{running}"
        );
        let stored: serde_json::Value = serde_json::from_slice(&write(&hunt())).unwrap();
        assert_eq!((&stored["format"], &stored["lifetimes"]["valid"]), (&1.into(), &3.into()));
    }

    #[test]
    fn what_a_target_sent_stays_text() {
        let evil = "<img src=x onerror=alert(1)>\u{202e}".to_owned();
        let found = Found {
            anomalies: vec![evil.clone().into()],
            reason: evil.clone(),
            recurs: evil.clone(),
            writes: Some(UnsyncedWrites { survived: Vec::new(), lost: vec![evil.clone()] }),
            reproduce: evil,
            folder: Some("javascript:alert(1)\"".to_owned()),
            ..Found::default()
        };
        let hunt = Hunt { found: vec![found], verdict: Verdict::Invalid, ..hunt() };
        let page = html(&hunt);
        assert!(page.contains("1 anomaly found"), "{page}");
        assert!(!page.contains("<img") && !page.contains("href=\"javascript:"), "{page}");
        assert!(!page.contains('\u{202e}'));
    }
}

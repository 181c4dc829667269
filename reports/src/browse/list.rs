//! All runs, the newest first.

use danso_record::inert;
use danso_vocab::words::number;
use maud::{Html, html};

use super::{Run, State, address, encode, page, share};

/// The filter that the reader has chosen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// Words that all have to occur.
    pub text: String,
    /// The word of a state, or empty for any.
    pub verdict: String,
    /// A target, or empty for any.
    pub target: String,
    /// A workload, or empty for any.
    pub workload: String,
    /// The page, counted from 1.
    pub page: usize,
}

impl Choice {
    /// Whether a run matches the filter.
    pub fn takes(&self, run: &Run) -> bool {
        let is = |chosen: &str, has: &str| chosen.is_empty() || chosen == has;
        if !is(&self.verdict, run.state.word())
            || !is(&self.target, &run.target)
            || !is(&self.workload, &run.workload)
        {
            return false;
        }
        if self.text.is_empty() {
            return true;
        }
        let seed = run.seed.map(|seed| seed.to_string()).unwrap_or_default();
        let anomalies: Vec<&str> = run.anomalies.keys().map(String::as_str).collect();
        let all = [
            run.path.as_str(),
            &run.name,
            &run.target,
            &run.workload,
            &run.reason,
            run.headline.as_deref().unwrap_or_default(),
            &seed,
            &run.faults.join(" "),
            &anomalies.join(" "),
            run.state.word(),
        ];
        let all = all.join("\n").to_lowercase();
        self.text.to_lowercase().split_whitespace().all(|word| all.contains(word))
    }

    /// The address of another page with the same filter.
    fn address(&self, page: usize) -> String {
        let mut out = format!("/?page={page}");
        let fields = [
            ("q", &self.text),
            ("verdict", &self.verdict),
            ("target", &self.target),
            ("workload", &self.workload),
        ];
        for (name, value) in fields.into_iter().filter(|(_, value)| !value.is_empty()) {
            out.push('&');
            out.push_str(name);
            out.push('=');
            encode(value, "-_.~", &mut out);
        }
        out
    }
}

/// The page of a suite or a hunt in the list of runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its folder, relative to the folder that is served.
    pub path: String,
}

/// One page of runs.
#[derive(Clone, Debug)]
pub struct List<'a> {
    /// The folder, in readable form.
    pub folder: &'a str,
    /// The filter.
    pub choice: &'a Choice,
    /// The runs of this page.
    pub runs: &'a [&'a Run],
    /// The number of runs that match.
    pub found: usize,
    /// The number of all runs.
    pub all: usize,
    /// The number of pages.
    pub pages: usize,
    /// All targets.
    pub targets: Vec<&'a str>,
    /// All workloads.
    pub workloads: Vec<&'a str>,
    /// All hunts.
    pub hunts: &'a [Listed],
    /// All suites.
    pub suites: &'a [Listed],
    /// A notice for the reader.
    pub note: Option<String>,
}

/// The page of all runs.
pub fn list(list: &List<'_>) -> String {
    let runs = if list.found == list.all {
        String::new()
    } else {
        format!("{} of ", number(list.found as u64))
    };
    let body = html! {
        header .top {
            h1 { "Runs" }
            p .none { (runs) (number(list.all as u64)) " in " code { (inert::clip(list.folder, 300)) } }
        }
        @if let Some(note) = &list.note { p .warning { (note) } }
        (filters(list))
        section aria-label="Runs" {
            @if list.runs.is_empty() {
                p .none {
                    @if list.all == 0 { "This folder contains no runs yet. " code { "danso run raft-kv --time 10s" } " creates one." }
                    @else { "No run matches the filter. " a href="/" { "Show all" } }
                }
            } @else { (table(list.runs)) (pages(list)) }
        }
        @let kinds = [("hunts", "Hunts", "report", list.hunts), ("suites", "Suites", "index", list.suites)];
        @for (id, title, file, all) in kinds.into_iter().filter(|kind| !kind.3.is_empty()) {
            section aria-labelledby=(id) {
                h2 id=(id) { (title) }
                ul {
                    @for it in all {
                        li { a href={ (address("/files/", &it.path)) "/" (file) ".html" } { (inert::clip(&it.path, 200)) } }
                    }
                }
            }
        }
    };
    page("runs", None, body)
}

fn filters(list: &List<'_>) -> Html {
    let choice = list.choice;
    let states: Vec<&str> = State::ALL.iter().map(|state| state.word()).collect();
    let select = |name: &str, label: &str, chosen: &str, values: &[&str]| {
        html! {
            label { (label)
                select name=(name) {
                    option value="" selected[chosen.is_empty()] { "any" }
                    @for value in values {
                        option value=(value) selected[chosen == *value] { (inert::brief(value, 60)) }
                    }
                }
            }
        }
    };
    html! {
        form .filters method="get" action="/" role="search" {
            label .grow { "Search" input type="search" name="q" value=(choice.text) placeholder="name, seed, reason, anomaly, fault"; }
            (select("verdict", "Verdict", &choice.verdict, &states))
            (select("target", "Target", &choice.target, &list.targets))
            (select("workload", "Workload", &choice.workload, &list.workloads))
            button { "Show" }
        }
    }
}

fn table(runs: &[&Run]) -> Html {
    html! {
        form method="get" action="/compare" {
            div .scroller tabindex="0" role="group" aria-label="Runs, newest first" {
                table .runs {
                    thead {
                        tr {
                            th { span .hidden { "Compare" } } th { "Verdict" } th { "Run" } th { "Target" } th { "Workload" }
                            th { "Faults" } th .num { "Operations" } th .num { "Duration" } th { "Started (UTC)" }
                        }
                    }
                    tbody { @for run in runs { (row(run)) } }
                }
            }
            p .actions { button { "Compare two" } span .none { "Select two runs to compare them." } }
        }
    }
}

fn row(run: &Run) -> Html {
    let name = inert::brief(&run.name, 80);
    let faults = match run.faults.len() {
        0 => "none".to_owned(),
        1 | 2 => inert::brief(run.faults.join(", "), 60),
        count => format!("{count} kinds"),
    };
    html! {
        tr {
            td { input type="checkbox" name="run" value=(run.path) aria-label={ "Compare " (name) " of " (run.began) }; }
            td { (run.state.badge()) }
            td .what {
                a href=(address("/run/", &run.path)) { (name) }
                small { (inert::brief(run.headline.as_ref().unwrap_or(&run.reason), 160)) }
                @if run.anomaly_count.is_partial() { small { "Anomalies in the report: " (run.anomaly_count) } }
            }
            td { (inert::brief(&run.target, 40)) }
            td { (inert::brief(&run.workload, 40)) }
            td .faults title=(inert::brief(run.faults.join(", "), 400)) { (faults) }
            // Operations are counted when the run ends; its own page has them before.
            td .num { @if run.state == State::Running { "–" } @else { (share(run.total())) } }
            td .num { (run.lasted()) }
            td .began { time { (run.began) } @if let Some(seed) = run.seed { small { "seed " (seed) } } }
        }
    }
}

fn pages(list: &List<'_>) -> Html {
    let page = list.choice.page;
    html! {
        @if list.pages > 1 {
            nav .pages aria-label="Pages of runs" {
                @if page > 1 { a rel="prev" href=(list.choice.address(page - 1)) { "← newer" } }
                span { "page " (page) " of " (list.pages) }
                @if page < list.pages { a rel="next" href=(list.choice.address(page + 1)) { "older →" } }
            }
        }
    }
}

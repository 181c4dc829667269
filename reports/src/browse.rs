//! Pages about many runs, for `danso serve`. Every page is readable without its script, which only
//! reloads it automatically.
//!
//! Addresses: `/` lists the runs, `/run/PATH` shows one, `/files/PATH` and `/log/PATH` show the
//! content of its folder, `/compare?run=PATH&run=PATH` compares two.

mod compare;
mod files;
mod list;
mod live;
mod run;
mod summary;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use danso_record::{AnomalyCount, Judgement, inert};
use danso_vocab::Verdict;
use danso_vocab::history::Counts;
use danso_vocab::words::{number, stopwatch};
use maud::{DOCTYPE, Html, html};
use strum::IntoStaticStr;

use crate::label::percent;

pub use compare::{Comparison, Measured, Side};
pub use files::{File, Folder, Tail, folder, tail};
pub use list::{Choice, List, Listed, list};
pub use live::{Live, Moment, live};
pub use run::{Overview, run};

/// The pages' style sheet.
pub const STYLE: &str = concat!(include_str!("page/style.css"), include_str!("browse/browse.css"));
/// The pages' script.
pub const SCRIPT: &str = include_str!("browse/browse.js");

/// The state of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum State {
    /// It is running.
    Running,
    /// It found a violation.
    Invalid,
    /// Its verdict is unknown.
    Unknown,
    /// It was interrupted.
    Interrupted,
    /// The run ended without a verdict: its controller exited.
    #[strum(serialize = "killed")]
    Dead,
    /// Its files cannot be read.
    Damaged,
    /// Everything it checked holds.
    Valid,
}

impl State {
    /// All states, the most urgent first.
    pub const ALL: [State; 7] = [
        State::Running,
        State::Invalid,
        State::Unknown,
        State::Interrupted,
        State::Dead,
        State::Damaged,
        State::Valid,
    ];

    /// The state of a run that has ended: the same as in its report's banner.
    pub fn from_judgement(judgement: &Judgement) -> State {
        match (judgement.verdict, &judgement.interrupted) {
            (Verdict::Invalid, _) => State::Invalid,
            (_, Some(_)) => State::Interrupted,
            (Verdict::Unknown, None) => State::Unknown,
            (Verdict::Valid, None) => State::Valid,
        }
    }

    /// The state as one word.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// A symbol that is distinct without colour.
    fn sign(self) -> &'static str {
        match self {
            State::Running => "▶",
            State::Invalid => "✗",
            State::Unknown => "?",
            State::Interrupted => "‖",
            State::Dead => "†",
            State::Damaged => "!",
            State::Valid => "✓",
        }
    }

    fn badge(self) -> Html {
        html! { span .badge.(self.word()) { span aria-hidden="true" { (self.sign()) " " } (self.word()) } }
    }
}

/// The summary of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// Its folder, relative to the folder that is served.
    pub path: String,
    /// Its name.
    pub name: String,
    /// When it began: UTC, in readable form.
    pub began: String,
    /// Its seed.
    pub seed: Option<u64>,
    /// The system under test.
    pub target: String,
    /// What clients did.
    pub workload: String,
    /// The kinds of its faults, each once.
    pub faults: Vec<String>,
    /// Its state.
    pub state: State,
    /// One sentence: the reason.
    pub reason: String,
    /// The release that gave the verdict, unless it is this one.
    pub other_release: Option<String>,
    /// The headline of its first explanation.
    pub headline: Option<String>,
    /// The names of the anomalies, each with its number of occurrences.
    pub anomalies: BTreeMap<String, usize>,
    /// The number of all anomalies, and of those that its report shows.
    pub anomaly_count: AnomalyCount,
    /// The number of operations by name and outcome.
    pub counts: BTreeMap<String, Counts>,
    /// How long it took, by its own clock.
    pub lasted: Option<Duration>,
}

impl Run {
    /// The number of all operations by outcome.
    pub fn total(&self) -> Counts {
        let mut total = Counts::default();
        for counts in self.counts.values() {
            total.ok += counts.ok;
            total.fail += counts.fail;
            total.info += counts.info;
        }
        total
    }

    fn lasted(&self) -> String {
        self.lasted.map_or_else(|| "–".to_owned(), stopwatch)
    }
}

/// An error page with the reason, and what to do.
pub fn refusal(status: u16, words: &str) -> String {
    let body = html! {
        section aria-labelledby="refused" {
            h2 #refused { (status) }
            p { (inert::clip(words, 400)) }
            p { a href="/" { "All runs" } }
        }
    };
    page(&status.to_string(), None, body)
}

/// A complete page; `again` reloads it after this many seconds, by the script or, without one, by
/// the browser.
fn page(title: &str, again: Option<u32>, body: Html) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                @if let Some(seconds) = again {
                    noscript { meta http-equiv="refresh" content=(seconds); }
                }
                title { (inert::brief(title, 100)) " · danso" }
                link rel="icon" href="data:,";
                link rel="stylesheet" href="/-/style.css";
                script src="/-/browse.js" defer {}
            }
            body .browse {
                a .skip href="#main" { "Skip to the content" }
                nav aria-label="Pages" { a href="/" { "danso: all runs" } a href="/latest" { "Newest run" } a href="/files/" { "Files" } }
                main #main data-again=[again] { (body) }
                footer { "danso " (env!("CARGO_PKG_VERSION")) " · served from local files" }
            }
        }
    };
    page.into_string()
}

/// An address below `prefix`, for any path.
pub fn address(prefix: &str, path: &str) -> String {
    let mut out = prefix.to_owned();
    encode(path, "/-_.~", &mut out);
    out
}

/// Percent-encodes a text for an address, except `plain` characters.
fn encode(text: &str, plain: &str, out: &mut String) {
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || plain.contains(char::from(byte)) && byte.is_ascii() {
            out.push(char::from(byte));
        } else {
            let _ = write!(out, "%{byte:02X}");
        }
    }
}

/// A size in readable form.
fn size(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["bytes", "KiB", "MiB"] {
        if value < 1024.0 {
            return if unit == "bytes" {
                format!("{bytes} bytes")
            } else {
                format!("{value:.1} {unit}")
            };
        }
        value /= 1024.0;
    }
    format!("{value:.1} GiB")
}

/// The share of operations that succeeded, and the total.
fn share(counts: Counts) -> Html {
    let total = counts.total();
    html! { (number(total)) @if total > 0 { " " small { (percent(counts.ok, total)) " ok" } } }
}

/// Facts about a run, as in a report's banner.
fn facts(run: &Run) -> Html {
    let faults = if run.faults.is_empty() { "none".to_owned() } else { run.faults.join(", ") };
    let facts = [
        ("Target", run.target.clone()),
        ("Workload", run.workload.clone()),
        ("Faults", faults),
        ("Started", run.began.clone()),
        ("Duration", run.lasted()),
        ("Operations", number(run.total().total())),
        ("Seed", run.seed.map_or_else(|| "–".to_owned(), |seed| seed.to_string())),
    ];
    html! {
        dl .facts { @for (name, value) in facts { div { dt { (name) } dd { (inert::clip(value, 120)) } } } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_hold_any_path() {
        assert_eq!(address("/run/", "a b/<\"é?#%"), "/run/a%20b/%3C%22%C3%A9%3F%23%25");
        assert_eq!(address("/files/", "raft-kv/2026-7"), "/files/raft-kv/2026-7");
    }

    #[test]
    fn figures_are_for_people() {
        assert_eq!(stopwatch(Duration::from_millis(12_340)), "12.3 s");
        assert_eq!(stopwatch(Duration::from_secs(62)), "1 min 02 s");
        assert_eq!(stopwatch(Duration::from_secs(3720)), "1 h 02 min");
        assert_eq!([size(999), size(2048), size(5 << 30)], ["999 bytes", "2.0 KiB", "5.0 GiB"]);
    }
}

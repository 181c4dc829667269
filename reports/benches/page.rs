//! Measures how long generating a page from the bytes of a history takes, the page's size, and the
//! memory used: `cargo bench -p danso-reports --bench page`. The targets are at most 5 s and 1 GB
//! for a million events, and 15 MB for a page.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

#[path = "page/run.rs"]
mod run;

use std::time::Instant;

use danso_import::jsonl::{self, Tail};
use danso_record::Record;

const EVENTS: [u64; 3] = [40_000, 400_000, 1_000_000];

fn main() {
    println!("{:>9} {:>8} {:>8} {:>8} {:>9}", "events", "read", "render", "page", "peak");
    for events in EVENTS {
        let bytes = run::history(events);
        let started = Instant::now();
        let history = jsonl::read(&bytes, Tail::Strict).unwrap().history;
        let read = started.elapsed();
        let judgement = run::judgement(&history);
        let record = Record::new("bench", None, &history, &judgement);
        let started = Instant::now();
        let page = danso_reports::html(&record);
        let render = started.elapsed();
        let (page, peak) = (page.len() as f64 / 1e6, peak());
        println!("{events:>9} {read:>8.2?} {render:>8.2?} {page:>5.1} MB {peak:>6} MB");
    }
}

/// The maximum memory of this process so far, in MB; 0 if it is unknown.
fn peak() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or_default();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap_or_default() / 1000
}

//! Every view says how many anomalies it omits.

use danso_record::{AnomalyCount, reason_with_count};
use danso_reports::browse::{self, Choice, List, Run};
use danso_vocab::Verdict;

use crate::sample::{self, Sample};

/// A run with `stored` stale reads in its results, and these statistics.
fn with(stored: usize, stats: &[(&'static str, u64)]) -> Sample {
    let mut sample = sample::invalid();
    let finding = &mut sample.results.findings[0];
    finding.anomalies = vec![finding.anomalies[0].clone(); stored];
    finding.stats = stats.iter().map(|(name, count)| ((*name).into(), *count)).collect();
    sample
}

fn count(sample: &Sample) -> String {
    AnomalyCount::from_judgement(&sample.judgement()).to_string()
}

#[test]
fn the_total_comes_from_the_statistics() {
    assert_eq!(count(&with(4, &[])), "4");
    assert_eq!(count(&with(4, &[("stale-read", 4)])), "4");
    assert_eq!(count(&with(4, &[("stale-read", 18)])), "4 shown of 18");
    assert_eq!(count(&with(4, &[("anomalies-stale-read", 18)])), "4 shown of 18");
    assert_eq!(count(&with(4, &[("keys-violated", 18)])), "4 shown of 18");
    assert_eq!(count(&with(4, &[("G2-item", 18)])), "4", "the required level allows these");
    let mut survey = with(4, &[("stale-read", 18)]);
    survey.results.findings[0].verdict = Verdict::Valid;
    assert_eq!(count(&survey), "4");
}

#[test]
fn all_views_say_how_many_are_shown() {
    let sample = with(4, &[("stale-read", 18)]);
    let html = sample.html();
    assert!(html.contains("<dt>Anomalies</dt><dd>4<small> shown of 18</small>"));
    assert!(html.contains(" × 4 shown of 18: "));
    assert!(sample.text().contains("\nanomalies   4 shown of 18\n"));
    assert!(with(7, &[]).text().contains("\nanomalies   5 shown of 7\n"));
    assert!(reason_with_count(&sample.judgement()).ends_with("in the report: 4 shown of 18"));

    let results = Ok(sample.judgement());
    let run = Run::new("run".to_owned(), String::new(), &Err(String::new()), Some(&results));
    assert_eq!(run.anomalies["stale-read"], 18);
    let list = browse::list(&List {
        folder: "runs",
        choice: &Choice::default(),
        runs: &[&run],
        hunts: &[],
        found: 1,
        all: 1,
        pages: 1,
        targets: Vec::new(),
        workloads: Vec::new(),
        suites: &[],
        note: None,
    });
    assert!(list.contains("4 shown of 18"));
}

#[test]
fn a_complete_list_has_no_remark() {
    let sample = with(4, &[("stale-read", 4)]);
    assert!(!sample.html().contains("shown of") && !sample.text().contains("shown of"));
    assert_eq!(reason_with_count(&sample.judgement()), sample.results.reason);
}

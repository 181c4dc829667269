//! The rows of a saga, and the faults beside them.

use danso_record::results;
use danso_vocab::evidence::{RowResult, SagaRow};

use crate::markup;
use crate::sample::{self, Sample};

/// A stored run with a partition from 5 s to 9.5 s, and a step that takes effect at these seconds.
fn repeated(step: &str, seconds: [&str; 2]) -> Sample {
    let mut sample = sample::invalid();
    let rows = seconds.map(|second| {
        let mut row = SagaRow::new("hotel", step, RowResult::Done);
        (row.time, row.problem) = (format!("2026-03-02T09:00:{second}Z"), "repeated".into());
        row.into()
    });
    sample.results.findings[0].anomalies[0].evidence = rows.into();
    sample.results.time_zero = Some("2026-03-02T09:00:00Z".into());
    sample.results = results::read(&results::write(&sample.results)).unwrap();
    sample
}

#[test]
fn a_fault_is_shown_between_the_rows() {
    let sample = repeated("book", ["04.994", "09.600"]);
    let (text, page) = (sample.text(), markup::read(&sample.html()).text);
    let steps = text.lines().skip_while(|line| !line.contains("4.994 s")).take(3);
    let steps: Vec<_> =
        steps.map(|line| Vec::from_iter(line.split_whitespace()).join(" ")).collect();
    assert_eq!(steps[0], "✗ 4.994 s hotel book ← repeated");
    assert!(steps[1].starts_with("5.000 s ── partition of n1"), "{text}");
    assert!(steps[1].ends_with("until 9.500 s"), "{text}");
    assert_eq!(steps[2], "✗ 9.600 s hotel book ← repeated");
    assert!(text.contains("after a partition of n1."), "{text}");
    let mut rest = &*page;
    assert_eq!(markup::read(&sample.html()).tag("em").count(), 2, "the rows are shown once");
    assert!(!page.contains("Rows of the saga"));
    for part in ["✗ 4.994 s", "hotel", "partition of n1", "until 9.500 s", "✗ 9.600 s"] {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no {part} in {rest}")).1;
    }
}

#[test]
fn only_faults_near_known_times_are_named() {
    assert!(repeated("book", ["06", "07"]).text().contains("during a partition of n1"));
    let just_before = repeated("book", ["04.8", "04.9"]).text();
    assert!(
        just_before.contains("before any fault") && !just_before.contains("partition of"),
        "{just_before}"
    );
    let after_the_run = repeated("book", ["58", "59"]);
    assert!(markup::read(&after_the_run.html()).text.contains("2026-03-02T09:00:58Z"));
    assert!(!after_the_run.text().contains("a partition of"));
}

#[test]
fn a_row_stays_text() {
    let sample = repeated("<blink>\u{1b}[2J | result: missing", ["06", "07"]);
    let page = markup::read(&sample.html());
    assert_eq!(page.tag("blink").count(), 0);
    assert!(!page.text.contains('\u{1b}') && !sample.text().contains('\u{1b}'));
    assert!(sample.text().contains("| result: missing  ← repeated"));
}

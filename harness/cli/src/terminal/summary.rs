//! The summary of a run or of a checked history.

use danso_vocab::Results;

use super::say;
use crate::check::load::Loaded;
use crate::check::{judge, record};
use crate::terminal::escape;

/// Prints the most important results.
pub(crate) fn print(loaded: &Loaded, results: &Results) {
    let record = record::record(loaded, results, &[]);
    super::print(&escape::lines(&danso_reports::text(&record)));
    let expected = loaded.plan.as_ref().and_then(|plan| judge::expectation::outcome(plan, results));
    if let Some(words) = expected {
        say!("expected    {words}");
    }
    if let Some(advice) = judge::advice(results) {
        say!("{advice}");
    }
}

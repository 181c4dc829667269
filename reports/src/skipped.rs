//! What a summary and a page say about skipped time.

use std::time::Duration;

use danso_record::Record;
use danso_record::notes::{Phase, Recorded, SkippedTime};
use danso_vocab::Verdict;
use danso_vocab::plan::IdleTime;

/// A run that has waited this long after healing recommends `skip-idle`.
const LONG_WAIT: Duration = Duration::from_secs(25);

/// As in `63 min passed in 20 s`; `None` if the run had the true time.
pub(crate) fn words(record: &Record<'_>) -> Option<String> {
    if record.plan?.rules.idle_time != IdleTime::Skipped {
        return None;
    }
    // A killed run lacks the note.
    let recorded = SkippedTime::intact(record.history).pop();
    Some(recorded.map_or_else(|| "idle time was skipped".to_owned(), |(.., time)| time.words()))
}

/// The same, and for an anomaly how to repeat the run in true time.
pub(crate) fn with_advice(record: &Record<'_>) -> Option<String> {
    let words = words(record)?;
    Some(match record.judgement.verdict {
        Verdict::Invalid => format!("{words}; to repeat it in true time, add --skip-idle=wait"),
        Verdict::Valid | Verdict::Unknown => words,
    })
}

/// Recommends `skip-idle` to a run of the user's own processes that has ended with pending work, or has
/// waited long.
pub(crate) fn recommendation(record: &Record<'_>) -> Option<&'static str> {
    let plan = record.plan?;
    if plan.rules.idle_time != IdleTime::Avoided
        || !["process", "compose"].contains(&&*plan.target.name)
    {
        return None;
    }
    let rounds = danso_record::notes::late::Round::intact(record.history);
    let is_pending = rounds.last().is_some_and(|(.., round)| round.backlog.is_pending);
    let closing = record.timeline.first_phase(Phase::Closing)?;
    let has_waited = rounds.last().is_some_and(|(time, ..)| *time - closing >= LONG_WAIT);
    (is_pending || has_waited)
        .then_some("--skip-idle tests long timers in seconds: use it with a longer expect.deadline")
}

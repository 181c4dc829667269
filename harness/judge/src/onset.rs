//! [`Onset`]: when a repeated check turned to violated. With a long deadline, that can be long before the run ends.

use danso_record::notes::Recorded;
use danso_record::notes::late::Round;
use danso_vocab::words::seconds;
use danso_vocab::{History, Time};

/// The rounds around the last change of a check. Times are those of the history.
pub(crate) struct Onset {
    /// The end of the last round in which it held or reported pending work.
    last_without: Time,
    was_pending: bool,
    /// The end of the first violated round after that.
    pub(crate) first_violated: Time,
}

impl Onset {
    /// That of the check at this position; `None` unless it is violated, and once was not.
    pub(crate) fn of_check(history: &History, position: usize) -> Option<Onset> {
        let mut rounds = Round::intact(history);
        rounds.retain(|(.., round)| round.check == Some(position));
        let last = rounds
            .iter()
            .rposition(|(.., round)| round.backlog.is_pending || round.is_complete())?;
        let (last_without, _, round) = &rounds[last];
        let (first_violated, ..) =
            rounds[last + 1..].iter().find(|(.., round)| round.backlog.missing > 0)?;
        Some(Onset {
            last_without: *last_without,
            was_pending: round.backlog.is_pending,
            first_violated: *first_violated,
        })
    }

    /// As in `it still held at 3.1 s`.
    pub(crate) fn earlier_result(&self) -> String {
        let result = if self.was_pending { "reported only pending work" } else { "held" };
        format!("it still {result} at {}", seconds(self.last_without.since_start()))
    }
}

//! A run that mostly waits after its load. On an axis of the whole run, its load would be unreadable.

use std::time::Duration;

use danso_record::Record;
use danso_record::notes::Phase;
use danso_vocab::Time;

/// Such a run lasts this many times as long as its load, and at least this long.
const LOAD_FACTOR: u32 = 3;
const MIN_LENGTH: Duration = Duration::from_secs(120);

/// A time shortly after the load of such a run; `None` for any other run.
pub(crate) fn start(record: &Record<'_>) -> Option<Time> {
    let closing = record.timeline.first_phase(Phase::Closing)?;
    let load = closing.since_start();
    let is_long = record.history.end().since_start() > (load * LOAD_FACTOR).max(MIN_LENGTH);
    is_long.then(|| closing + load / 10)
}

//! Parses a long block on a second thread, while this one assembles the events before.

use std::sync::mpsc::{self, TryRecvError};
use std::thread;

use super::ParseError;

/// Blocks of this many bytes are worth a second thread.
pub(super) const MIN_PARALLEL_BYTES: usize = if cfg!(test) { 256 } else { 1 << 20 };
/// Bytes parsed at a time, at least.
pub(super) const SECTION_BYTES: usize = if cfg!(test) { 64 } else { 128 << 10 };
/// The number of sections that may wait.
const MAX_QUEUED_SECTIONS: usize = 4;

/// Calls `parse` with one section after the other until it returns false, and `take` with each.
/// Sections are used again. `idle` is called while there is nothing to take; it returns whether it did
/// anything. Nothing happens if there is no second thread.
///
/// # Errors
/// The first one of `take`.
pub(super) fn run<S: Default + Send>(
    mut parse: impl FnMut(&mut S) -> bool + Send,
    mut take: impl FnMut(&mut S) -> Result<(), ParseError>,
    idle: &mut dyn FnMut() -> bool,
) -> Result<(), ParseError> {
    thread::scope(|scope| {
        // The receiver must be gone before the scope waits for the parser.
        let (parsed, next) = mpsc::sync_channel(MAX_QUEUED_SECTIONS);
        let (done, used) = mpsc::channel();
        let parse_all = move || {
            loop {
                let mut section = used.try_recv().unwrap_or_default();
                let continues = parse(&mut section);
                if parsed.send(section).is_err() || !continues {
                    return;
                }
            }
        };
        if thread::Builder::new().name("parser".to_owned()).spawn_scoped(scope, parse_all).is_err()
        {
            return Ok(());
        }
        loop {
            let section = match next.try_recv() {
                Err(TryRecvError::Empty) if idle() => continue,
                received => received.or_else(|_| next.recv()),
            };
            let Ok(mut section) = section else { return Ok(()) };
            take(&mut section)?;
            // The parser may have finished.
            let _ = done.send(section);
        }
    })
}

//! [`CallLog`]: writes the calls of a run as they end, on a thread of its own.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use danso_vocab::codec::calls;
use danso_vocab::point::LoggedCall;

use crate::task;

/// The most calls in a log, and the most that wait to be written.
const MAX_CALLS: u64 = 1_000_000;
const MAX_QUEUED: usize = 16_384;
/// The writer pauses between batches, so that the forwarding thread seldom has to wake it.
const PAUSE: Duration = Duration::from_millis(20);

/// See the [module](self).
pub(super) struct CallLog {
    queue: SyncSender<Box<LoggedCall>>,
    writer: JoinHandle<io::Result<()>>,
    written: u64,
    omitted: u64,
}

impl CallLog {
    pub(super) fn create(path: &Path) -> io::Result<CallLog> {
        let (file, (queue, calls)) = (File::create(path)?, sync_channel(MAX_QUEUED));
        let writer = task::spawn_thread("calls", move || write(BufWriter::new(file), &calls))?;
        Ok(CallLog { queue, writer, written: 0, omitted: 0 })
    }

    /// Never blocks.
    pub(super) fn add(&mut self, call: Box<LoggedCall>) {
        match self.written < MAX_CALLS && self.queue.try_send(call).is_ok() {
            true => self.written += 1,
            false => self.omitted += 1,
        }
    }

    /// Completes the file. Returns the number of calls that it lacks.
    pub(super) fn finish(self) -> io::Result<u64> {
        drop(self.queue);
        self.writer.join().map_err(|_| io::Error::other("its thread panicked"))??;
        Ok(self.omitted)
    }
}

fn write(mut file: BufWriter<File>, queue: &Receiver<Box<LoggedCall>>) -> io::Result<()> {
    file.write_all(calls::head().as_bytes())?;
    while let Ok(first) = queue.recv() {
        for call in [first].into_iter().chain(queue.try_iter()) {
            file.write_all(calls::line(&call).as_bytes())?;
        }
        file.flush()?;
        std::thread::sleep(PAUSE);
    }
    file.flush()
}

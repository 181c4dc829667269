//! [`Recorder`]: writes the history to disk as it happens. The only component that assigns times.
//! It passes each event to the monitor of recovery too, which so sees exactly what the judge will.

use std::fs::File;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use danso_liveness::Monitor;
use danso_sandbox::clock::skipping::spawn_unfiltered;
use danso_sandbox::task::lock;
use danso_vocab::codec::jsonl::Writer;
use danso_vocab::error_code::ErrorClass;
use danso_vocab::{Event, NodeId, Time};
use tokio::sync::watch;

use crate::record::progress::Interrupt;

/// How long an event may stay in memory before it is passed to the kernel.
const FLUSH_INTERVAL: Duration = Duration::from_millis(250);
/// How many bytes may accumulate before they are passed on at once.
const FLUSH_BYTES: usize = 1 << 16;

/// Is called with every event as it is recorded, and with its history index, until it returns
/// `Break`. It must return at once: the recorder waits for it.
pub type Observer = Box<dyn FnMut(u32, Time, &Event) -> ControlFlow<()> + Send + Sync>;

/// Appends events to `history.jsonl`. Timestamps increase strictly, so that no two events have the
/// same. If the disk fails, the run is interrupted, and data that is not yet written stays in
/// memory for the next attempt.
pub struct Recorder {
    inner: Mutex<Inner>,
    base: Instant,
    interrupt: Interrupt,
    unready_period: watch::Sender<Option<Time>>,
}

struct Inner {
    writer: Writer<Buffer>,
    last: Time,
    monitor: Monitor,
    observer: Option<Observer>,
    failed: Option<String>,
}

/// A buffer in front of a file that keeps the data a failed write left over.
struct Buffer {
    bytes: Vec<u8>,
    file: File,
}

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let mut done = 0;
        let result = loop {
            if done == self.bytes.len() {
                break Ok(());
            }
            match self.file.write(&self.bytes[done..]) {
                Ok(0) => break Err(io::ErrorKind::WriteZero.into()),
                Ok(n) => done += n,
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) => break Err(e),
            }
        };
        self.bytes.drain(..done);
        result
    }
}

impl Recorder {
    /// Creates a new history and starts the clock. A thread flushes it until the recorder is
    /// dropped; write errors raise `interrupt`.
    ///
    /// # Errors
    /// If the file or the thread cannot be created.
    pub fn create(
        path: &Path,
        monitor: Monitor,
        interrupt: Interrupt,
    ) -> io::Result<Arc<Recorder>> {
        let file = File::create(path)?;
        let mut writer = Writer::new(Buffer { bytes: Vec::new(), file })?;
        writer.sink().flush()?;
        let inner = Inner { writer, last: Time::ZERO, monitor, observer: None, failed: None };
        let recorder = Arc::new(Recorder {
            inner: Mutex::new(inner),
            base: Instant::now(),
            interrupt,
            unready_period: watch::Sender::default(),
        });
        let weak = Arc::downgrade(&recorder);
        spawn_unfiltered("recorder", move || flush_often(&weak))?;
        Ok(recorder)
    }

    /// Reports every event to `observer` from now on.
    pub fn observe(&self, observer: Observer) {
        lock(&self.inner).observer = Some(observer);
    }

    /// Asks the monitor of recovery. No event can be recorded meanwhile.
    pub(crate) fn ask<T>(&self, question: impl FnOnce(&Monitor) -> T) -> T {
        question(&lock(&self.inner).monitor)
    }

    /// Follows [`Monitor::unready_period`].
    pub(crate) fn unready_period(&self) -> watch::Receiver<Option<Time>> {
        self.unready_period.subscribe()
    }

    /// The current time.
    pub fn now(&self) -> Time {
        Time::from(self.base.elapsed())
    }

    /// The instant of [`Time::ZERO`].
    pub fn base(&self) -> Instant {
        self.base
    }

    /// Assigns a timestamp to an event and appends it; returns the timestamp. Never blocks on more
    /// than a write to the kernel; a failing disk is reported by [`Recorder::finish`] and the
    /// interrupt.
    pub fn record(&self, event: &Event) -> Time {
        self.record_answered(event, None, None)
    }

    /// Like [`Recorder::record`]; a completion also has the node that answered and the class of its error,
    /// if there are any.
    pub(crate) fn record_answered(
        &self,
        event: &Event,
        answered_by: Option<NodeId>,
        class: Option<ErrorClass>,
    ) -> Time {
        let event = &*super::redact::event(event);
        let mut inner = lock(&self.inner);
        // Assigned inside the lock: file order is time order.
        let time = self.now().max(Time(inner.last.0 + 1));
        inner.last = time;
        inner.monitor.observe(time, event, class);
        if let Event::Note(_) = event {
            let period = inner.monitor.unready_period();
            self.unready_period
                .send_if_modified(|known| std::mem::replace(known, period) != period);
        }
        let written =
            inner.writer.write_answered(time, event, answered_by, class).and_then(|index| {
                if let Some(observer) = &mut inner.observer
                    && observer(index, time, event).is_break()
                {
                    inner.observer = None;
                }
                let full = inner.writer.sink().bytes.len() >= FLUSH_BYTES && inner.failed.is_none();
                if full { inner.writer.sink().flush() } else { Ok(()) }
            });
        if let Err(error) = written {
            self.fail(&mut inner, &error);
        }
        time
    }

    /// Writes all remaining events to disk.
    ///
    /// # Errors
    /// If they cannot be written; what was written before is complete and readable.
    pub fn finish(&self) -> io::Result<()> {
        let mut inner = lock(&self.inner);
        let result =
            inner.writer.sink().flush().and_then(|()| inner.writer.sink().file.sync_data());
        if let Err(error) = &result {
            self.fail(&mut inner, error);
        }
        result
    }

    fn fail(&self, inner: &mut Inner, error: &io::Error) {
        if inner.failed.is_none() {
            let reason = format!("the history cannot be written: {error}");
            tracing::error!("{reason}");
            self.interrupt.raise(&reason);
            inner.failed = Some(reason);
        }
    }

    /// Writes the events so far to the file.
    pub(crate) fn flush(&self) {
        let mut inner = lock(&self.inner);
        if inner.failed.is_none()
            && let Err(error) = inner.writer.sink().flush()
        {
            self.fail(&mut inner, &error);
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        let mut inner = lock(&self.inner);
        if let Err(error) = inner.writer.sink().flush() {
            tracing::error!(%error, "the end of the history is lost");
        }
    }
}

fn flush_often(recorder: &Weak<Recorder>) {
    loop {
        std::thread::sleep(FLUSH_INTERVAL);
        let Some(recorder) = recorder.upgrade() else { return };
        recorder.flush();
    }
}

#[cfg(test)]
mod tests {
    use danso_import::jsonl::{Tail, read};
    use danso_vocab::{Call, Note, Outcome, Process};

    use super::*;

    #[test]
    fn events_reach_the_disk_without_a_request_and_stamps_grow() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("history.jsonl");
        let recorder =
            Recorder::create(&path, Monitor::new(Default::default()), Interrupt::default())
                .unwrap();
        let mut last = Time::ZERO;
        for i in 0..100 {
            let call = Call::new("write", i);
            let process = Process(0);
            let a = recorder.record(&Event::Invoke { process, node: None, call });
            let outcome = Outcome::Ok(().into());
            let b = recorder.record(&Event::Complete { process, outcome });
            assert!(last < a && a < b);
            last = b;
        }
        let written = || read(&std::fs::read(&path).unwrap(), Tail::Strict);
        let deadline = Instant::now() + Duration::from_secs(60);
        while !written().is_ok_and(|loaded| loaded.history.len() == 100) {
            assert!(Instant::now() < deadline, "they stay in memory");
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    #[test]
    fn an_observer_receives_the_indices_of_the_file_until_it_ends() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("h");
        let recorder =
            Recorder::create(&path, Monitor::new(Default::default()), Interrupt::default())
                .unwrap();
        recorder.record(&Event::Note(Note::new("unseen", ())));
        let (sender, receiver) = std::sync::mpsc::channel();
        recorder.observe(Box::new(move |index, time, event| {
            sender.send((index, time, event.clone())).unwrap();
            if index == 3 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }));
        for i in 0..5 {
            recorder.record(&Event::Note(Note::new("seen", i)));
        }
        recorder.finish().unwrap();
        let receiver: Vec<_> = receiver.iter().collect();
        let history = read(&std::fs::read(&path).unwrap(), Tail::Strict).unwrap().history;
        let noted = history.notes().filter(|(index, ..)| (2..4).contains(index));
        let noted: Vec<_> = noted.map(|(i, t, note)| (i, t, Event::Note(note.clone()))).collect();
        assert_eq!(receiver, noted);
        assert_eq!(receiver.len(), 2);
    }

    #[test]
    fn a_full_disk_interrupts_and_keeps_what_was_written() {
        let path = Path::new("/dev/full");
        danso_testing::require!(path.exists(), "/dev/full");
        let interrupt = Interrupt::default();
        assert!(
            Recorder::create(path, Monitor::new(Default::default()), interrupt.clone()).is_err(),
            "the first line is flushed"
        );
        let dir = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(
            &dir.path().join("h"),
            Monitor::new(Default::default()),
            interrupt.clone(),
        )
        .unwrap();
        lock(&recorder.inner).writer.sink().file = File::options().write(true).open(path).unwrap();
        recorder.record(&Event::Note(Note::new("x", ())));
        assert!(recorder.finish().is_err());
        assert!(interrupt.raised().unwrap().contains("cannot be written"));
    }
}

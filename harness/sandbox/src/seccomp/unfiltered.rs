//! Threads without the filter of their process. A thread inherits the filters of the one that starts it, so
//! one thread from before the filter starts all of these.

use std::io;
use std::sync::{OnceLock, mpsc};
use std::thread::JoinHandle;

use crate::task;

type Work = Box<dyn FnOnce() + Send>;

static STARTER: OnceLock<mpsc::Sender<Work>> = OnceLock::new();

/// To be called before this process installs a filter in itself.
pub(crate) fn prepare() -> io::Result<()> {
    let (sender, requests) = mpsc::channel::<Work>();
    task::spawn_thread("unfiltered", move || {
        for work in requests {
            work();
        }
    })?;
    STARTER.set(sender).map_err(|_| io::Error::other("this process has a filter already"))
}

/// Whether [`prepare`] was called.
pub(crate) fn has_filter() -> bool {
    STARTER.get().is_some()
}

/// Like [`task::spawn_thread`]. Only the relative waits of that thread are right, such as `sleep`: they
/// keep the true time, and do not limit how much time is skipped.
///
/// # Errors
/// If the system refuses another thread.
pub fn spawn_unfiltered<T: Send + 'static>(
    name: &'static str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let Some(starter) = STARTER.get() else { return task::spawn_thread(name, work) };
    let (reply, started) = mpsc::channel();
    // The receiver waits below.
    let start = move || drop(reply.send(task::spawn_thread(name, work)));
    starter.send(Box::new(start)).map_err(|_| io::Error::other("no thread can be started"))?;
    started.recv().map_err(io::Error::other)?
}

//! Starts tasks and threads with their work in a box.
//!
//! Tokio and the standard library compile about a hundred functions for each type of future or
//! closure that is spawned. In a box, all are the same type.

use std::any::Any;
use std::io;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard};
use std::thread;

use futures_util::FutureExt;
use tokio::task::{JoinError, JoinHandle};

/// A boxed future, for the methods of trait objects.
pub type Fut<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Locks `mutex`, even if it is poisoned.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A panic elsewhere must not prevent healing and recording.
    mutex.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}

/// Makes all futures with the same output one type, for a `JoinSet` or another runtime.
pub fn boxed<T>(
    work: impl Future<Output = T> + Send + 'static,
) -> Pin<Box<dyn Future<Output = T> + Send>> {
    Box::pin(work)
}

/// As `tokio::spawn`.
pub fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(boxed(work))
}

/// As `tokio::task::spawn_blocking`: the work starts at once, and continues if the future is dropped.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(|| Box::new(work()));
    tokio::task::spawn_blocking(work).map(|done| done.map(unboxed))
}

fn unboxed<T: 'static>(result: Box<dyn Any + Send>) -> T {
    *result.downcast().expect("the box holds what the work returned")
}

/// Starts a thread with this name.
///
/// # Errors
/// If the system refuses another thread.
pub fn spawn_thread<T: Send + 'static>(
    name: impl Into<String>,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<thread::JoinHandle<T>> {
    let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
    thread::Builder::new().name(name.into()).spawn(work)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn blocking_work_starts_without_being_awaited() {
        let (started, seen) = mpsc::channel();
        let work = spawn_blocking(move || started.send(()).map(|()| "done"));
        seen.recv().unwrap();
        assert_eq!(work.await.unwrap(), Ok("done"));
    }

    #[tokio::test]
    async fn a_panic_is_an_error_of_the_caller() {
        assert!(spawn_blocking::<()>(|| panic!("planted")).await.unwrap_err().is_panic());
        assert!(spawn::<()>(async { panic!("planted") }).await.unwrap_err().is_panic());
    }

    #[test]
    fn a_thread_has_its_name() {
        let name = spawn_thread("named", || thread::current().name().map(str::to_owned));
        assert_eq!(name.unwrap().join().unwrap().as_deref(), Some("named"));
    }
}

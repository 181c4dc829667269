//! How tests exclude each other. These are file locks, so they work whether tests are threads
//! (`cargo test`) or processes (`cargo nextest run`), and end with a test that is killed.

use std::fs::{File, TryLockError};
use std::time::Duration;

use crate::log;

/// How many tests may run clusters at the same time: they wait most of the time.
const TURNS: usize = 3;

/// An exclusive lock, which is released when it is dropped.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Waits for the lock of this name.
    pub fn acquire(name: &str) -> Lock {
        let file = open(name);
        file.lock().expect("the file system supports locks");
        Lock(file)
    }

    fn try_acquire(name: &str) -> Option<Lock> {
        let file = open(name);
        match file.try_lock() {
            Ok(()) => Some(Lock(file)),
            Err(TryLockError::WouldBlock) => None,
            Err(TryLockError::Error(error)) => panic!("cannot lock {name}: {error}"),
        }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing is not enough while a child that another thread has forked shares the descriptor.
        self.0.unlock().expect("a lock can be released");
    }
}

/// Opens the file of a lock. It is beside Cargo's own in `target/debug`, or else beside a copied test binary.
fn open(name: &str) -> File {
    let binary = std::env::current_exe().expect("the test binary has a path");
    let file_name = format!("{name}.test-lock");
    let path = match binary.ancestors().find(|folder| folder.join(".cargo-lock").exists()) {
        Some(profile_folder) => profile_folder.join(file_name),
        None => binary.with_file_name(file_name),
    };
    File::create(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The right to start clusters, until it is dropped.
#[derive(Debug)]
pub struct Turn {
    _locks: Vec<Lock>,
}

/// Ends the current test if `ci/test` does not want it to start clusters now. The runner then
/// starts it again later, or leaves it to `--full`. The test fails, so nothing counts it as passed.
fn defer_if_asked(reason: &str) {
    const LOG: &str = "DANSO_DEFER_LOG";
    if std::env::var_os(LOG).is_some() {
        log::append(LOG, &log::test_name(), reason);
        panic!("this test {reason}, and {LOG} is set");
    }
}

/// Waits until fewer than three tests run clusters. Every test that starts clusters holds this.
pub fn turn() -> Turn {
    defer_if_asked("starts clusters");
    // Only the first in the queue tries, so that a test that needs all turns gets them.
    let _first = Lock::acquire("queue");
    loop {
        if let Some(lock) = (0..TURNS).find_map(|at| Lock::try_acquire(&format!("turn-{at}"))) {
            return Turn { _locks: vec![lock] };
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Waits until no other test runs clusters. Every test that measures time or memory, or inspects the
/// whole machine, holds this.
pub fn alone() -> Turn {
    defer_if_asked("runs alone");
    let _first = Lock::acquire("queue");
    Turn { _locks: (0..TURNS).map(|at| Lock::acquire(&format!("turn-{at}"))).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_excludes_others_until_it_is_dropped() {
        let lock = Lock::acquire("example");
        assert!(Lock::try_acquire("example").is_none());
        drop(lock);
        assert!(Lock::try_acquire("example").is_some());
    }
}

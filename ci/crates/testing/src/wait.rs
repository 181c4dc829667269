//! Waiting for an event instead of a fixed time.

use std::time::{Duration, Instant};

/// This only ends a test that hangs. No test may rely on it to assert that something is fast.
const TIMEOUT: Duration = Duration::from_secs(300);
/// The pause between two polls doubles up to this.
const MAX_PAUSE: Duration = Duration::from_millis(32);

/// Waits until the event that `what` describes has happened.
///
/// # Panics
/// If it never does.
#[track_caller]
pub fn until(what: &str, mut has_happened: impl FnMut() -> bool) {
    until_ok(|| has_happened().then_some(()).ok_or_else(|| format!("expected: {what}")));
}

/// Polls until `poll` succeeds, and returns its value. An error describes the current state.
///
/// # Panics
/// With the last error, if it never succeeds.
#[track_caller]
pub fn until_ok<T>(mut poll: impl FnMut() -> Result<T, String>) -> T {
    let (deadline, mut pause) = (Instant::now() + TIMEOUT, Duration::from_millis(1));
    loop {
        match poll() {
            Ok(value) => return value,
            Err(state) => assert!(Instant::now() < deadline, "waited for {TIMEOUT:?}; {state}"),
        }
        std::thread::sleep(pause);
        pause = MAX_PAUSE.min(2 * pause);
    }
}

//! [`Deadline`]: the time that the current operation may take. Clients derive their own limits from
//! it, such as that for connecting.

use std::time::Duration;

use tokio::time::Instant;

/// The timeout of an operation, or of one attempt at it.
#[derive(Clone, Copy, Debug)]
pub struct Deadline {
    /// The setting of the test file that determines it.
    pub setting: &'static str,
    /// When the operation began.
    pub start: Instant,
    /// How long it may take.
    pub timeout: Duration,
}

tokio::task_local! {
    static CURRENT: Deadline;
}

impl Deadline {
    /// The deadline of the operation that this task performs, if any.
    pub fn current() -> Option<Deadline> {
        CURRENT.try_with(|deadline| *deadline).ok()
    }

    fn remaining(self) -> Duration {
        self.timeout.saturating_sub(self.start.elapsed())
    }
}

/// Runs `work`, which the caller ends after `timeout`. Within it this is the current deadline,
/// unless an outer one ends earlier.
pub async fn scope<T>(
    setting: &'static str,
    timeout: Duration,
    work: impl Future<Output = T>,
) -> T {
    let earlier = Deadline::current().filter(|outer| outer.remaining() < timeout);
    let deadline = earlier.unwrap_or(Deadline { setting, start: Instant::now(), timeout });
    CURRENT.scope(deadline, work).await
}

/// Runs `work` with the current timeout counted from now, after the startup of a client.
pub async fn restarted<T>(work: impl Future<Output = T>) -> T {
    match Deadline::current() {
        Some(deadline) => CURRENT.scope(Deadline { start: Instant::now(), ..deadline }, work).await,
        None => work.await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_earlier_deadline_is_current() {
        assert!(Deadline::current().is_none());
        for (inner, expected) in [(1, "inner"), (3, "outer")] {
            let setting = async { Deadline::current().unwrap().setting };
            let inner = scope("inner", Duration::from_secs(inner), setting);
            assert_eq!(scope("outer", Duration::from_secs(2), inner).await, expected);
        }
    }
}

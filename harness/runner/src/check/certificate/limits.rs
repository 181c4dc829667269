//! `--timeout` and `--memory` for work that does not observe them at every step: constructing a proof
//! includes verifying it, and a verifier is kept free of everything but its definitions.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use danso_vocab::Limits;

use super::ProofError;

/// How often the limits are compared.
const INTERVAL: Duration = Duration::from_millis(10);

/// The stack size of a main thread.
const STACK: usize = 8 << 20;

/// The result of `work`, unless it exceeds a limit. Then it is asked to stop and is not waited for, so
/// it must have no effects.
///
/// # Errors
/// The limit that was exceeded, or the error of `work`.
pub(super) fn enforce<T: Send + 'static>(
    limits: &Limits,
    work: impl FnOnce(&Limits) -> Result<T, String> + Send + 'static,
) -> Result<T, ProofError> {
    let (before, own) = (resident(), limits.clone());
    let (sender, results) = mpsc::channel();
    // The receiver is gone only if the result is no longer needed.
    let thread = std::thread::Builder::new().stack_size(STACK);
    thread
        .spawn(move || _ = sender.send(work(&own)))
        .map_err(|error| ProofError::Undecided(error.to_string()))?;
    loop {
        match results.recv_timeout(INTERVAL) {
            Ok(Ok(result)) => return Ok(result),
            _ if limits.stop.is_tripped() => return Err(ProofError::Timeout),
            Ok(Err(why)) => return Err(ProofError::Undecided(why)),
            Err(RecvTimeoutError::Disconnected) => return Err(ProofError::Panicked),
            Err(RecvTimeoutError::Timeout) => {}
        }
        if before
            .zip(resident())
            .is_some_and(|(before, now)| now > before.saturating_add(limits.memory))
        {
            limits.stop.trip();
            return Err(ProofError::OutOfMemory);
        }
    }
}

/// The resident memory of this process in bytes, where the system reports it.
fn resident() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
    Some(line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()? << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_that_ignores_the_time_limit_is_abandoned() {
        let (_release, blocked) = mpsc::channel::<()>();
        let result = enforce(&Limits::default(), move |limits| {
            limits.stop.trip();
            blocked.recv().map_err(|error| error.to_string())
        });
        assert_eq!(result, Err(ProofError::Timeout));
    }

    #[test]
    fn work_that_ignores_the_memory_limit_is_abandoned() {
        let limits = Limits { memory: 1 << 20, ..Limits::default() };
        let result = enforce(&limits, |limits| {
            let mut blocks = Vec::new();
            while !limits.stop.is_tripped() && blocks.len() < 1 << 10 {
                blocks.push(vec![1_u8; 1 << 20]);
                std::thread::sleep(INTERVAL);
            }
            Err::<(), _>(format!("{} blocks", blocks.len()))
        });
        assert_eq!(result, Err(ProofError::OutOfMemory));
    }

    #[test]
    fn results_errors_and_panics_are_passed_on() {
        let limits = Limits::default();
        assert_eq!(enforce(&limits, |_| Ok(1)), Ok(1));
        assert_eq!(
            enforce::<()>(&limits, |_| Err("no".to_owned())),
            Err(ProofError::Undecided("no".to_owned()))
        );
        let failed = enforce::<()>(&limits, |_| panic!("on purpose"));
        assert!(failed.unwrap_err().to_string().contains("please report this"));
    }
}

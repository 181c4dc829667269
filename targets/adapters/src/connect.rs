//! The time limit for opening a connection, with TLS and the login. No part of an operation is sent
//! before that, so the operation has failed if the limit expires. The limit is a little shorter
//! than the operation's own timeout, after which its outcome would be unknown.

use std::time::Duration;

use danso_engine::target::deadline::Deadline;
use danso_vocab::time::human;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{sleep, timeout};

/// The share of an operation's timeout that connecting may take.
const TIMEOUT_SHARE: f64 = 0.9;
/// The limit for requests that are not operations of the load.
const DEFAULT_LIMIT: Duration = Duration::from_secs(9);

fn limit(deadline: Option<Deadline>) -> Duration {
    deadline.map_or(DEFAULT_LIMIT, |deadline| deadline.timeout.mul_f64(TIMEOUT_SHARE))
}

/// The time that the current operation has left for connecting.
pub(crate) fn remaining() -> Duration {
    let deadline = Deadline::current();
    limit(deadline).saturating_sub(deadline.map_or(Duration::ZERO, |d| d.start.elapsed()))
}

/// Runs `connecting` within the limit.
///
/// # Errors
/// If the limit expires: a reason that names it.
pub(crate) async fn limited<T>(connecting: impl Future<Output = T>) -> Result<T, String> {
    timeout(remaining(), connecting).await.map_err(|_| {
        let deadline = Deadline::current();
        let fix = deadline.map(|deadline| format!("; on a slow link, raise {}", deadline.setting));
        format!("no answer within {}{}", human(limit(deadline)), fix.unwrap_or_default())
    })
}

/// The result of the first attempt that succeeds. The next attempt starts when one fails, or after
/// `delay` while the earlier ones continue: a silent node costs little time, and a distant one can
/// still answer. `failed` receives the errors.
pub(crate) async fn first<T, E>(
    attempts: Vec<impl Future<Output = Result<T, E>>>,
    delay: Duration,
    mut failed: impl FnMut(E),
) -> Option<T> {
    // Every attempt starts in the first half of the time.
    let delay = delay.min(remaining().div_f64(2.0 * attempts.len().max(1) as f64));
    let (mut waiting, mut running) = (attempts.into_iter(), FuturesUnordered::new());
    loop {
        running.extend(waiting.next());
        tokio::select! {
            biased;
            ended = running.next() => match ended? {
                Ok(result) => return Some(result),
                Err(error) => failed(error),
            },
            () = sleep(delay), if waiting.len() > 0 => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_engine::target::deadline;

    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_follows_the_timeout_of_the_operation() {
        let connect = |timeout, takes| {
            let connecting = async move { limited(sleep(ms(takes))).await };
            deadline::scope("load.timeout", ms(timeout), connecting)
        };
        assert_eq!(connect(5_000, 4_000).await, Ok(()));
        let why = connect(1_000, 4_000).await.unwrap_err();
        assert!(why.starts_with("no answer within 900"), "{why}");
        assert!(why.ends_with("raise load.timeout"), "{why}");
    }

    #[tokio::test(start_paused = true)]
    async fn silent_nodes_are_passed_over_and_distant_ones_awaited() {
        async fn ask(nodes: &[(u64, bool)]) -> (Option<usize>, Vec<usize>) {
            let attempt = |(at, &(takes, succeeds))| async move {
                sleep(ms(takes)).await;
                if succeeds { Ok(at) } else { Err(at) }
            };
            let (attempts, mut errors) = (nodes.iter().enumerate().map(attempt).collect(), vec![]);
            (first(attempts, ms(300), |at| errors.push(at)).await, errors)
        }
        assert_eq!(ask(&[(200, true), (1, true)]).await, (Some(0), vec![]));
        assert_eq!(ask(&[(60_000, true), (1, false), (1, true)]).await, (Some(2), vec![1]));
        assert_eq!(ask(&[(2_000, true), (2_000, true)]).await, (Some(0), vec![]));
        assert_eq!(ask(&[(1, false), (1, false)]).await, (None, vec![0, 1]));
    }
}

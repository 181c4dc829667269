//! [`Startup`]: a client that cannot answer yet, and the timeout of a call to it.

use std::time::Duration;

use danso_sandbox::task::Fut;
use danso_vocab::{Name, Outcome, Value};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// A client that is still starting, such as a program that loads its libraries.
pub struct Startup {
    /// Completes when the client has reported that it is ready, has answered, or has ended.
    pub finished: Fut<'static, ()>,
    /// Whether the client is known to report that it is ready without receiving a call.
    pub announced: bool,
}

/// What is known of a call before the load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectedCall {
    /// Its operation.
    pub f: Name,
    /// Whether it has a key, and an example of its value; `None` if these depend on results.
    pub arguments: Option<(bool, Value)>,
}

/// Completes when a call has taken too long, and returns its outcome. The `limit` of a call begins
/// when its client has finished starting, which may take up to `ready_timeout`.
pub(crate) async fn expiry(
    startup: Option<Startup>,
    ready_timeout: Duration,
    limit: Duration,
) -> Outcome {
    if let Some(startup) = startup {
        let deadline = Instant::now() + limit;
        if timeout(ready_timeout, startup.finished).await.is_err() {
            sleep_until(deadline).await;
            let waited = ready_timeout.max(limit);
            let why = format!("timeout: the client's program printed nothing within {waited:?}");
            return Outcome::Info(why.into());
        }
    }
    sleep(limit).await;
    Outcome::Info("timeout".into())
}

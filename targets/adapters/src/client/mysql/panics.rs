//! [`catch`]: turns panics of `mysql_async` into errors. It panics on some invalid packets, on an
//! authentication plugin that was not compiled in, and on a password too long for the server's key.

use std::cell::Cell;
use std::future::poll_fn;
use std::panic::{self, AssertUnwindSafe};
use std::pin::pin;
use std::sync::Once;
use std::task::Poll;

thread_local! {
    /// Whether [`catch`] reports a panic of this thread, so that it is not printed.
    static CAUGHT: Cell<bool> = const { Cell::new(false) };
}

/// The result of `work`, or the message of its panic. What it has used must be discarded then.
pub(super) async fn catch<T>(work: impl Future<Output = T>) -> Result<T, String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !CAUGHT.get() {
                usual(info);
            }
        }));
    });
    let mut work = pin!(work);
    poll_fn(|context| {
        let before = CAUGHT.replace(true);
        let polled = panic::catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context)));
        CAUGHT.set(before);
        match polled {
            Ok(polled) => polled.map(Ok),
            Err(payload) => {
                let formatted = payload.downcast_ref::<String>().map(String::as_str);
                let message = formatted.or_else(|| payload.downcast_ref::<&str>().copied());
                Poll::Ready(Err(message.unwrap_or("a panic").to_owned()))
            }
        }
    })
    .await
}

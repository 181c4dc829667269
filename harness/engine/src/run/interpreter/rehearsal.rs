//! The first operations of a worker, which it performs alone under version 3 of the rules.
//!
//! They are few and on one key, because a race may need an object that nothing has changed yet.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::notes::{Exchange, FailedRehearsal};
use danso_vocab::{Name, Outcome};
use tokio::time::{Instant, sleep, timeout};

use super::{Calls, ErrorClass, Pace, Worker};
use crate::run::first_operations::MAX_FAILING;

/// How often each kind of operation is performed.
const REPETITIONS: u32 = 2;
/// The rehearsal ends when this many calls in a row are of kinds that it has performed often enough.
const MAX_SKIPPED: u32 = 16;
/// It also ends after this time, unless an operation is failing.
const USUAL_TIME: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const MAX_EXCHANGES: usize = 40;

impl Worker {
    /// Performs a few operations of each kind. Returns what is recorded if they end the run.
    pub(crate) async fn rehearse(&mut self, calls: &mut Calls, mut pace: Pace) -> FailedRehearsal {
        self.rehearsed = Some(Default::default());
        let (mut answered, mut failing) =
            (BTreeMap::<Name, u32>::new(), BTreeMap::<Name, Instant>::new());
        let (mut report, mut skipped, mut began) = (FailedRehearsal::default(), 0, None::<Instant>);
        let mut is_unread = false;
        while !failing.is_empty()
            || skipped < MAX_SKIPPED && began.is_none_or(|it| it.elapsed() < USUAL_TIME)
        {
            // The client may still be starting, or the generator may wait for other clients.
            let limit = began.map_or(MAX_FAILING, |_| USUAL_TIME);
            let Ok(Some(call)) = timeout(limit, self.next_call(calls, &mut None, &mut pace)).await
            else {
                break;
            };
            let is_read = self.context.reads.contains(&*call.f);
            if answered.get(&call.f) >= Some(&REPETITIONS)
                && failing.is_empty()
                && !(is_read && is_unread)
            {
                calls.generator.observe(&call, &Outcome::Fail("unsent".into()));
                skipped += 1;
                continue;
            }
            let start = Instant::now();
            let (outcome, class) = self.invoke(&call, calls, &pace).await;
            calls.generator.observe(&call, &outcome);
            (skipped, is_unread) = (0, !is_read);
            began.get_or_insert(start);
            let (invoked, answer) = self.rehearsed.replace(Default::default()).unwrap_or_default();
            let exchanges = answer.exchanges.into_iter().flatten();
            report.exchanges.extend(exchanges.map(|[request, response]| Exchange {
                invoked,
                request,
                response,
            }));
            report.exchanges.drain(..report.exchanges.len().saturating_sub(MAX_EXCHANGES));
            if class.is_none_or(|it| it == ErrorClass::Refusal)
                || answer.is_declared
                || answered.contains_key(&call.f)
            {
                failing.remove(&call.f);
                *answered.entry(call.f).or_default() += 1;
            } else if failing.entry(call.f.clone()).or_insert(start).elapsed() >= MAX_FAILING {
                report.failing = Some(call.f.to_string());
                break;
            }
            // Stop waiting for an operation that the generator no longer produces.
            failing.retain(|_, since| since.elapsed() < 2 * MAX_FAILING);
            if !failing.is_empty() {
                sleep(RETRY_PAUSE).await;
            }
        }
        self.rehearsed = None;
        report
    }
}

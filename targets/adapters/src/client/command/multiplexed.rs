//! `shared = true`: one program that serves all clients at the same time.
//!
//! Requests have the number of their client, and responses come in any order. The program is not
//! killed when an operation's time is up. Its client is closed instead, and the next operation has a
//! new one; the late response is ignored. If the program dies or prints an invalid response, all
//! operations that it owes a response are `info`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use danso_engine::target::{Client, Fut, Startup};
use danso_sandbox::task;
use danso_vocab::{Call, Outcome, Value};
use tokio::sync::{Notify, mpsc, oneshot};

use super::Shared;
use super::protocol::{Response, encode_close, encode_request, parse_numbered_response};
use super::running::{ClientProcess, DIED, Starting};
use crate::cluster_view::ClusterView;

/// A running program.
pub(super) struct Program {
    /// Closed when it has ended.
    lines: mpsc::UnboundedSender<String>,
    starting: Starting,
    pending: Mutex<Pending>,
    /// The number of the last client.
    clients: AtomicI64,
    /// Makes it end.
    replaced: Notify,
}

/// The operations that await a response.
#[derive(Default)]
struct Pending {
    /// The number of the last operation.
    last: i64,
    waiting: BTreeMap<i64, oneshot::Sender<Response>>,
}

impl Program {
    /// Takes over a process, which ends with the runtime of the clients.
    fn new(mut process: ClientProcess, shared: Arc<Shared>) -> Arc<Program> {
        let (lines, mut requests) = mpsc::unbounded_channel();
        let (starting, pending, clients) = (process.starting(), Mutex::default(), 0.into());
        let program =
            Arc::new(Program { lines, starting, pending, clients, replaced: Notify::new() });
        let served = program.clone();
        task::spawn(async move {
            let deliver = |line: &[u8]| served.deliver(line).map(|()| shared.answered());
            let why = tokio::select! {
                why = process.exchange(&mut requests, deliver) => why,
                () = served.replaced.notified() => "client-reopened: its program was replaced".to_owned(),
            };
            drop(process);
            tracing::warn!(why, "the clients' program");
            if DIED.is_code_of(&why) {
                shared.record_death(&why);
            }
            requests.close();
            for waiting in std::mem::take(&mut served.pending().waiting).into_values() {
                let _timed_out = waiting.send(Response::missing(&why));
            }
        });
        program
    }

    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Passes a response to its operation.
    fn deliver(&self, line: &[u8]) -> Result<(), String> {
        let mut pending = self.pending();
        let (number, response) = parse_numbered_response(line, 1..=pending.last)?;
        let waiting = pending.waiting.remove(&number);
        let _timed_out = waiting.ok_or("bad-answer: a second response")?.send(response);
        Ok(())
    }
}

/// A client as the program knows it; dropping this closes it.
struct Session {
    program: Arc<Program>,
    number: i64,
}

impl Drop for Session {
    fn drop(&mut self) {
        let _ended = self.program.lines.send(encode_close(self.number));
    }
}

/// One client.
pub(super) struct MultiplexedClient {
    shared: Arc<Shared>,
    cluster: ClusterView,
    /// Its session, unless that is owed a response.
    session: Option<Session>,
    /// The program that got its last operation.
    last_program: Weak<Program>,
}

impl MultiplexedClient {
    pub(super) fn new(shared: Arc<Shared>, cluster: ClusterView) -> MultiplexedClient {
        MultiplexedClient { shared, cluster, session: None, last_program: Weak::new() }
    }

    /// The running program, which is started if there is none.
    fn program(&self) -> Result<Arc<Program>, Outcome> {
        let mut current = self.shared.multiplexed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(program) = current.as_ref().filter(|program| !program.lines.is_closed()) {
            return Ok(program.clone());
        }
        let process = self.shared.start_unless_paused(&self.cluster)?;
        Ok(current.insert(Program::new(process, self.shared.clone())).clone())
    }
}

impl Client for MultiplexedClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let program = match self.program() {
                Ok(program) => program,
                Err(outcome) => return outcome,
            };
            self.last_program = Arc::downgrade(&program);
            // Taken out: if this future is dropped, the session is closed with it.
            let kept = self.session.take().filter(|old| Arc::ptr_eq(&old.program, &program));
            let session = kept.unwrap_or_else(|| Session {
                number: program.clients.fetch_add(1, Ordering::Relaxed) + 1,
                program: program.clone(),
            });
            let (respond, response) = oneshot::channel();
            {
                let mut pending = program.pending();
                pending.last += 1;
                let (number, client) = (pending.last, Some(session.number));
                let line = encode_request(number, client, call, &self.cluster, self.shared.port);
                if program.lines.send(line).is_err() {
                    return Outcome::Fail(format!("not sent after {}", DIED.word()).into());
                }
                pending.waiting.insert(number, respond);
            }
            let response = response.await.unwrap_or_else(|_| Response::missing(DIED.word()));
            self.session = Some(session);
            response.report()
        })
    }

    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        Box::pin(async move {
            // If there is no program, the next operation records why.
            if !self.shared.chooses() || self.program().is_err() {
                return Ok(Value::Nil);
            }
            self.shared.clone().choice(self.invoke(request), limit).await
        })
    }

    fn end_shared_program(&mut self) {
        let mut current = self.shared.multiplexed.lock().unwrap_or_else(PoisonError::into_inner);
        // Another client may have replaced it already.
        let is_own =
            |program: &mut Arc<Program>| Arc::as_ptr(program) == self.last_program.as_ptr();
        if let Some(program) = current.take_if(is_own) {
            program.replaced.notify_one();
        }
    }

    fn startup(&mut self) -> Option<Startup> {
        // If it cannot be started, the next operation records why.
        self.program().ok()?.starting.startup()
    }
}

#[cfg(test)]
mod tests;

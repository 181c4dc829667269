//! [`InstanceClient`]: the program with one instance of a client class, and its restarts.
//!
//! The request [`CONNECT`] precedes the first operation, and each one after an exception. In it the
//! program runs the constructor if it needs to, so that no operation includes a login.
//!
//! The instance is replaced after a method has hung, ended its process or raised `TimeoutError`,
//! because a response may still arrive. It is also replaced after three unlisted exceptions in a row,
//! once they have lasted as long as the constructor took; if the constructor then fails, the old
//! instance stays. The constructor's time counts against `load.timeout` only within the retries of
//! `load.client`. Before the load, a constructor gets three attempts.

use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::{Client, ExpectedCall, Fut, Startup};
use danso_sandbox::{redact, task};
use danso_vocab::{Call, Outcome, Process, Value};
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;

use crate::client::command::Shared;
use crate::client::command::running::ClientProcess;
use crate::cluster_view::ClusterView;

/// Its result is nil, [`RESTART`], or a table with an `error` or with `chooses`.
const CONNECT: &str = "danso:connect";
/// The program asks to be replaced.
const RESTART: &str = "restart";
/// The time that a program has beyond its limit, to report where it hangs.
const GRACE: Duration = Duration::from_secs(10);

enum State {
    /// It needs [`CONNECT`], and a program if it has none.
    Unconnected(Option<ClientProcess>),
    /// A task connects it, and then closes the second channel. Dropping the first ends the task.
    Connecting(oneshot::Receiver<State>, watch::Receiver<()>),
    /// It could not connect, which the next operation records.
    Failed(Option<ClientProcess>, String),
    Ready(ClientProcess),
}

/// What is needed to make an instance.
#[derive(Clone)]
struct Connector {
    programs: Arc<Shared>,
    cluster: ClusterView,
}

impl Connector {
    /// Sends [`CONNECT`]. `checks` is nil, except before the load.
    async fn connect(&self, mut running: Option<ClientProcess>, checks: Value) -> State {
        let roles = self.cluster.roles().into_iter().map(|(role, nodes)| {
            (role, Value::List(nodes.iter().map(|node| node.to_string().into()).collect()))
        });
        let value =
            Value::from_entries([("roles", Value::Map(roles.collect())), ("checks", checks)]);
        let call = Call::new(CONNECT, value);
        loop {
            let kept = running.take().and_then(ClientProcess::usable);
            let mut program =
                match kept.map_or_else(|| self.programs.start_or_explain(&self.cluster), Ok) {
                    Ok(program) => program,
                    Err(why) => return State::Failed(None, why),
                };
            let why = match program.request(&call, &self.cluster, self.programs.port).await {
                Ok(Outcome::Ok(answer)) if answer.str() == Some(RESTART) => continue,
                Ok(Outcome::Ok(answer)) => {
                    self.programs.answered();
                    return match answer.get("error").and_then(Value::str) {
                        Some(why) => State::Failed(Some(program), why.to_owned()),
                        None => {
                            self.programs.set_chooses(answer.get("chooses") == Some(&true.into()));
                            State::Ready(program)
                        }
                    };
                }
                Ok(Outcome::Fail(why) | Outcome::Info(why)) => why.into_owned(),
                Err(why) => why,
            };
            self.programs.record_crash(&why);
            return State::Failed(
                None,
                format!("client-not-started: {why}; its output is in danso.log"),
            );
        }
    }

    fn connect_in_background(self, running: Option<ClientProcess>) -> State {
        let ((mut send, state), (finish, finished)) = (oneshot::channel(), watch::channel(()));
        task::spawn(async move {
            tokio::select! {
                () = send.closed() => {}
                state = self.connect(running, Value::Nil) => drop(send.send(state)),
            }
            drop(finish);
        });
        State::Connecting(state, finished)
    }
}

/// The client of one worker.
pub(super) struct InstanceClient {
    connector: Connector,
    state: State,
}

impl InstanceClient {
    pub(super) fn new(programs: Arc<Shared>, cluster: ClusterView) -> InstanceClient {
        InstanceClient {
            connector: Connector { programs, cluster },
            state: State::Unconnected(None),
        }
    }

    /// Takes out the current state, so that the program is killed with a future that is dropped.
    fn take_state(&mut self) -> State {
        match std::mem::replace(&mut self.state, State::Unconnected(None)) {
            State::Connecting(mut state, finished) => {
                state.try_recv().unwrap_or(State::Connecting(state, finished))
            }
            State::Ready(program) => {
                program.usable().map_or(State::Unconnected(None), State::Ready)
            }
            state => state,
        }
    }
}

impl Client for InstanceClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let state = match self.take_state() {
                // The retry of a call has no startup of its own.
                State::Unconnected(running) => self.connector.connect(running, Value::Nil).await,
                state => state,
            };
            let mut program = match state {
                State::Ready(program) => program,
                State::Failed(running, why) => {
                    self.state = State::Unconnected(running);
                    return Outcome::Fail(why.into());
                }
                // The worker has already waited for its startup.
                _ => {
                    return Outcome::Fail(
                        "client-not-started: the constructor did not return".into(),
                    );
                }
            };
            let Connector { programs, cluster } = &self.connector;
            match program.request(call, cluster, programs.port).await {
                Ok(outcome) => {
                    self.state = match outcome {
                        Outcome::Info(_) => State::Unconnected(Some(program)),
                        _ => State::Ready(program),
                    };
                    outcome
                }
                Err(why) => Outcome::Info(why.into()),
            }
        })
    }

    fn prepare<'a>(
        &'a mut self,
        calls: &'a [ExpectedCall],
        limit: Duration,
    ) -> Fut<'a, Result<(), String>> {
        Box::pin(async move {
            let calls = calls.iter().map(|call| {
                let arguments = call.arguments.iter().flat_map(|(has_key, value)| {
                    [("has_key", (*has_key).into()), ("value", value.clone())]
                });
                let entries = arguments.chain([("f", call.f.to_string().into())]);
                Value::Map(entries.map(|(name, value)| (name.to_owned(), value)).collect())
            });
            let checks = Value::from_entries([
                ("calls", Value::List(calls.collect())),
                ("limit_ms", i64::try_from(limit.as_millis()).unwrap_or(i64::MAX).into()),
            ]);
            match timeout(limit + GRACE, self.connector.connect(None, checks)).await {
                Ok(State::Failed(_, why)) => Err(redact::text(&why).into_owned()),
                Ok(state) => {
                    self.state = state;
                    Ok(())
                }
                Err(_) => Err(format!(
                    "the client did not start within {limit:?}; if it needs longer, raise \
                     target.ready-timeout"
                )),
            }
        })
    }

    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        Box::pin(async move {
            self.state = self.take_state();
            let programs = self.connector.programs.clone();
            // If there is no instance, the next operation records why.
            if !programs.chooses() || !matches!(self.state, State::Ready(_)) {
                return Ok(Value::Nil);
            }
            programs.choice(self.invoke(request), limit).await
        })
    }

    fn continue_as(&mut self, process: Process) -> bool {
        self.connector.cluster.process = process;
        true
    }

    fn startup(&mut self) -> Option<Startup> {
        self.state = match self.take_state() {
            State::Unconnected(running) => self.connector.clone().connect_in_background(running),
            state => state,
        };
        let State::Connecting(_, finished) = &self.state else { return None };
        let mut finished = finished.clone();
        let finished = Box::pin(async move { while finished.changed().await.is_ok() {} });
        Some(Startup { finished, announced: true })
    }
}

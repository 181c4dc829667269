//! The client of services on Raft: it repeats a command, under one sequence number, until it has a
//! result.
//!
//! | how an attempt ends | what the client does |
//! | --- | --- |
//! | a result, according to the [`RequestCodec`] | returns it; every attempt gets the first one's result |
//! | 400 | `fail`, unless an earlier attempt may have had an effect |
//! | an error the node calls definite; no connection | tries another node |
//! | any other error, or no response in time | tries another node; the outcome is now uncertain |
//!
//! After a while without a result a query is `fail`: it has no effect. So is a command of which no
//! attempt can have had an effect. A command that may have had one is repeated until the engine's
//! timeout, and that is `info`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use danso_engine::target::{Client, Fut, Member};
use danso_sandbox::task;
use danso_vocab::{Call, Name, NodeId, Outcome, Process, Value};
use tokio::time::Instant;

use super::machine::Service;
use crate::kit::client::{Nodes, Reply};
use crate::kit::http::Method;
use crate::kit::options::Options;
use crate::kit::target;

/// Pause before the next attempt after an error that was returned immediately.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// How long the client avoids its home node after that node did not answer.
const AVOID_HOME_FOR: Duration = Duration::from_millis(500);

/// The timeout of an attempt doubles up to this many times the first one's.
const MAX_TIMEOUT_FACTOR: u32 = 8;

/// How long a membership change is retried, and the timeout of each attempt.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_secs(12);
const MEMBERSHIP_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// A definite failure is reported after this many times the first attempt's timeout.
const RETRY_TIMEOUT_FACTOR: u32 = 4;

/// A call as a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct HttpCall {
    pub(crate) method: Method,
    /// Begins with a slash and is URL-encoded.
    pub(crate) path: String,
    pub(crate) body: Option<Value>,
    /// Whether the request changes any state.
    pub(crate) writes: bool,
}

/// Converts calls to requests, and responses to outcomes. May keep state between calls.
pub(crate) trait RequestCodec: Send {
    /// The request for a call; the error is the reason of a `fail`.
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name>;

    /// The outcome for a response that is a result of the service; `None` if it is an error of
    /// Raft's, or invalid.
    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome>;
}

/// The client of one process.
pub(crate) struct RaftClient {
    codec: Box<dyn RequestCodec>,
    nodes: Nodes,
    /// The node that last returned a result.
    good: usize,
    avoid_home_until: Option<Instant>,
    /// Globally unique: two clients must not share a session.
    name: String,
    seq: u64,
    timeout: Duration,
}

/// How an attempt ended.
enum Attempt {
    Result(Outcome),
    /// The node rejected the request as invalid.
    Bad(Name),
    /// No result. Includes whether the error is definite for this attempt, and the probable leader.
    Error {
        name: Name,
        definite: bool,
        leader: Option<usize>,
    },
}

impl RaftClient {
    /// A client called `name` for these nodes.
    pub(crate) fn new(
        codec: Box<dyn RequestCodec>,
        nodes: Nodes,
        name: String,
        timeout: Duration,
    ) -> RaftClient {
        let good = nodes.home;
        RaftClient { codec, nodes, good, avoid_home_until: None, name, seq: 0, timeout }
    }

    async fn call(&mut self, call: &Call) -> Outcome {
        let mut encoded = match self.codec.encode(call) {
            Ok(encoded) => encoded,
            Err(why) => return Outcome::Fail(why),
        };
        if encoded.writes {
            // The number is consumed even if no request is sent in the end: it must never be used
            // twice.
            self.seq += 1;
            let joint = if encoded.path.contains('?') { '&' } else { '?' };
            encoded.path += &format!("{joint}client={}&seq={}", self.name, self.seq);
        }
        let start = Instant::now();
        let mut certain = true;
        let mut at = self.first_choice(start);
        let mut timeout = self.timeout;
        loop {
            let sent_at = Instant::now();
            let (name, leader) = match self.attempt(call, &encoded, at, timeout).await {
                Attempt::Result(outcome) => {
                    self.good = at;
                    return outcome;
                }
                Attempt::Bad(why) if certain => return Outcome::Fail(why),
                Attempt::Bad(why) => (why, None),
                Attempt::Error { name, definite, leader } => {
                    certain &= definite;
                    (name, leader)
                }
            };
            if (certain || !encoded.writes)
                && start.elapsed() >= self.timeout * RETRY_TIMEOUT_FACTOR
            {
                return Outcome::Fail(name);
            }
            if at == self.nodes.home {
                self.avoid_home_until = Some(Instant::now() + AVOID_HOME_FOR);
            }
            if sent_at.elapsed() < timeout {
                tokio::time::sleep(RETRY_DELAY).await;
            } else {
                // The node may be slow rather than down; and the next node answers with the result
                // of the first attempt if that has been applied by then.
                timeout = (timeout * 2).min(self.timeout * MAX_TIMEOUT_FACTOR);
            }
            at = leader.filter(|l| *l != at).unwrap_or((at + 1) % self.nodes.len());
        }
    }

    fn first_choice(&self, now: Instant) -> usize {
        let is_avoided = self.avoid_home_until.is_some_and(|until| now < until);
        if is_avoided { self.good } else { self.nodes.home }
    }

    async fn attempt(
        &mut self,
        call: &Call,
        encoded: &HttpCall,
        at: usize,
        timeout: Duration,
    ) -> Attempt {
        let body = encoded.body.as_ref();
        let reply = self.nodes.ask(at, encoded.method, &encoded.path, body, timeout).await;
        if let Reply::Response { status, body } = &reply {
            if let Some(outcome) = self.codec.result(call, *status, body) {
                return Attempt::Result(outcome);
            }
            if *status == 400 {
                return Attempt::Bad("bad-request".into());
            }
        }
        let leader = match &reply {
            Reply::Response { body, .. } => body.get("leader").and_then(Value::str),
            _ => None,
        };
        let leader = leader.and_then(|l| l.parse::<NodeId>().ok()).map(|l| l.index());
        Attempt::Error {
            name: reply.error(),
            definite: reply.is_definite(),
            leader: leader.filter(|l| *l < self.nodes.len()),
        }
    }
}

impl Client for RaftClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(self.call(call))
    }
}

/// The nodes, with those that report to be the leader first.
async fn leaders_first(all: &[Member]) -> Vec<&Member> {
    let encoded: Vec<_> =
        all.iter().map(|m| (m, task::spawn(target::status(target::address(m))))).collect();
    let mut sorted = Vec::new();
    for (member, status) in encoded {
        let leads = status.await.ok().flatten().is_some_and(|status| leads(&status));
        sorted.insert(if leads { 0 } else { sorted.len() }, member);
    }
    sorted
}

fn leads(status: &Value) -> bool {
    status.get("role").and_then(Value::str) == Some("leader")
}

/// Changes the membership. Any node accepts the request, but a node that cannot reach a majority
/// cannot complete it. So the nodes are tried in turn, leaders first, until one reports success.
async fn change_members(hook: &str, node: NodeId, all: &[Member]) -> Result<String, String> {
    let start = Instant::now();
    let mut last = "no node was asked".to_owned();
    while start.elapsed() < MEMBERSHIP_TIMEOUT {
        for member in leaders_first(all).await {
            let url = format!("http://{}/members/{node}", target::address(member));
            let http = target::http(MEMBERSHIP_ATTEMPT_TIMEOUT)?;
            let request = if hook == "join" { http.put(url) } else { http.delete(url) };
            let result = match request.send().await {
                Ok(response) => target::body_or_error(response).await,
                Err(error) => Err(error.to_string()),
            };
            match result {
                Ok(members) => return Ok(members),
                Err(error) => last = error,
            }
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
    Err(last)
}

/// The recipe of a target on Raft.
pub(crate) struct Recipe {
    name: &'static str,
    options: BTreeMap<String, Value>,
    timeout: Duration,
    /// A new one for each client.
    codec: fn() -> Box<dyn RequestCodec>,
}

impl Recipe {
    /// The recipe of a target that replicates `M`, with the given options, completed by defaults.
    /// `C` converts the calls of its clients. The error is one line.
    pub(crate) fn new<M: Service, C: RequestCodec + Default + 'static>(
        given: &BTreeMap<String, Value>,
    ) -> Result<Recipe, String> {
        let options = Options::new(M::OPTIONS, given)?.all().clone();
        let (settings, _) = M::settings(&options)?;
        let timeout = Duration::from_nanos(settings.attempt_timeout);
        Ok(Recipe { name: M::NAME, options, timeout, codec: || Box::new(C::default()) })
    }
}

impl target::Recipe for Recipe {
    fn name(&self) -> &'static str {
        self.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        &self.options
    }

    fn leads(&self, status: &Value) -> bool {
        leads(status)
    }

    fn hooks(&self) -> &'static [&'static str] {
        &["leave", "join"]
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(change_members(hook, node.id, all))
    }

    fn client(&self, nodes: Nodes, process: Process) -> Box<dyn Client> {
        static CLIENTS: AtomicU64 = AtomicU64::new(0);
        // Process ids are unique within a run; the other parts make the name unique across runs.
        let nth = CLIENTS.fetch_add(1, Ordering::Relaxed);
        let name = format!("{process}-{}-{nth}", std::process::id());
        Box::new(RaftClient::new((self.codec)(), nodes, name, self.timeout))
    }
}

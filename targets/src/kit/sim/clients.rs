//! Clients of a simulated cluster: one call at a time. They retry a call that may have had an effect
//! only if the workload says that the target deduplicates requests.

use danso_vocab::codec::json;
use danso_vocab::{Call, Event, HistoryBuilder, NodeId, Outcome, Process, Rng, Time};

use super::super::client::Reply;
use super::super::http::{Request, Response};
use super::MS;

/// The time after which a client completes an operation as indeterminate and continues as a new
/// process.
const CALL_TIMEOUT: u64 = 3_000 * MS;

/// The number of refusals after which a call is failed.
const MAX_ATTEMPTS: u32 = 8;

/// The calls of the clients, and how they interpret answers.
pub(crate) trait SimWorkload {
    /// The next call of a client.
    fn call(&mut self, client: usize, rng: &mut Rng) -> Call;

    /// The node that a client sends this call to, and no other, as an index; `None` for any.
    fn home(&self, client: usize, call: &Call) -> Option<usize> {
        let _ = (client, call);
        None
    }

    /// The final calls, after everything is healed; each must succeed.
    fn closing(&self) -> Vec<Call>;

    /// For targets that deduplicate requests: the time in ns after which a client repeats an
    /// unanswered request at another node. `None` if it must not.
    fn attempt_timeout(&self) -> Option<u64> {
        None
    }

    /// The request for a call of a client.
    fn request(&self, client: usize, call: &Call) -> Request;

    /// The outcome of a call with this answer; `None` if the client should try another node.
    fn outcome(&mut self, client: usize, call: &Call, reply: &Reply) -> Option<Outcome>;

    /// Receives the outcome of a call.
    fn observe(&mut self, client: usize, call: &Call, outcome: &Outcome) {
        let _ = (client, call, outcome);
    }
}

/// A client.
pub(super) struct Client {
    number: usize,
    process: Process,
    nodes: usize,
    /// The next node to try, as an index.
    at: usize,
    pending: Option<PendingCall>,
    /// The remaining final calls; `None` before the final phase.
    closing: Option<Vec<Call>>,
    pub(super) turn_at: u64,
}

struct PendingCall {
    call: Call,
    since: u64,
    attempts: u32,
    /// The attempt in progress.
    ticket: Option<u64>,
    /// When that attempt began.
    sent_at: u64,
    /// Whether no attempt can have had an effect.
    is_definite: bool,
    /// Whether it is one of the final calls.
    is_final: bool,
}

/// The history that all clients write to.
pub(super) struct Recorder {
    pub(super) history: HistoryBuilder,
    pub(super) succeeded: u64,
    processes: u32,
    tickets: u64,
    /// The time of the last event: every event has a unique time.
    last: u64,
}

impl Recorder {
    pub(super) fn new(clients: usize) -> Recorder {
        let history = HistoryBuilder::new();
        Recorder { history, succeeded: 0, processes: clients as u32, tickets: 0, last: 0 }
    }

    /// An unused number for a request.
    pub(super) fn next_ticket(&mut self) -> u64 {
        self.tickets += 1;
        self.tickets
    }

    fn push(&mut self, now: u64, event: Event) {
        self.last = now.max(self.last + 1);
        self.history.push(Time(self.last), event).expect("clients make well-formed histories");
    }
}

/// An attempt: the node, the number of the request, and the request.
pub(super) type Attempt = (usize, u64, Request);

impl Client {
    pub(super) fn new(number: usize, nodes: usize) -> Client {
        let process = Process(number as u32);
        let turn_at = 10 * MS;
        let at = number % nodes;
        Client { number, process, nodes, at, pending: None, closing: None, turn_at }
    }

    /// From now on the client makes only these calls.
    pub(super) fn close(&mut self, calls: Vec<Call>) {
        self.closing = Some(calls);
    }

    pub(super) fn is_done(&self) -> bool {
        self.closing.as_ref().is_some_and(Vec::is_empty) && self.pending.is_none()
    }

    /// Runs the client's next action: a new call, another attempt, or giving up.
    pub(super) fn turn<W: SimWorkload>(
        &mut self,
        now: u64,
        rng: &mut Rng,
        workload: &mut W,
        recorder: &mut Recorder,
    ) -> Option<Attempt> {
        let expired = self.pending.as_ref().is_some_and(|o| now >= o.since + CALL_TIMEOUT);
        if expired {
            self.end(now, Outcome::Info("timeout".into()), workload, recorder);
            self.at = rng.below(self.nodes as u64) as usize;
        }
        if self.pending.is_none() {
            let call = match &mut self.closing {
                Some(calls) => calls.last()?.clone(),
                None => workload.call(self.number, rng),
            };
            let is_final = self.closing.is_some();
            match workload.home(self.number, &call) {
                Some(home) => self.at = home,
                None if rng.chance(1, 8) => self.at = rng.below(self.nodes as u64) as usize,
                None => {}
            }
            let node = Some(NodeId(self.at as u16 + 1));
            let process = self.process;
            recorder.push(now, Event::Invoke { process, node, call: call.clone() });
            self.pending = Some(PendingCall {
                call,
                since: now,
                attempts: 0,
                ticket: None,
                sent_at: now,
                is_definite: true,
                is_final,
            });
        }
        let pending = self.pending.as_mut()?;
        let timeout = workload.attempt_timeout().unwrap_or(CALL_TIMEOUT);
        if pending.ticket.is_some() && now >= pending.sent_at + timeout {
            (pending.ticket, pending.is_definite) = (None, false);
            self.at = (self.at + 1) % self.nodes;
        }
        let attempt = pending.ticket.is_none().then(|| {
            let ticket = recorder.next_ticket();
            (pending.ticket, pending.sent_at) = (Some(ticket), now);
            (self.at, ticket, workload.request(self.number, &pending.call))
        });
        self.turn_at = (pending.since + CALL_TIMEOUT).min(pending.sent_at + timeout);
        attempt
    }

    /// Processes an answer.
    pub(super) fn answered<W: SimWorkload>(
        &mut self,
        now: u64,
        ticket: u64,
        response: Option<Response>,
        rng: &mut Rng,
        workload: &mut W,
        recorder: &mut Recorder,
    ) {
        let Some(pending) = self.pending.as_mut().filter(|o| o.ticket == Some(ticket)) else {
            return;
        };
        let reply = match response {
            Some(Response { status, body }) => {
                // Encodes and decodes the body, as a real connection does.
                let body = json::from_str(&json::to_string(&body)).expect("JSON");
                Reply::Response { status, body }
            }
            None => Reply::ConnectFailed,
        };
        if let Some(outcome) = workload.outcome(self.number, &pending.call, &reply) {
            self.end(now, outcome, workload, recorder);
            self.turn_at = now + rng.below(30 * MS);
            return;
        }
        pending.ticket = None;
        pending.attempts += 1;
        // Other workloads retry only what had no effect.
        pending.is_definite &= reply.is_definite() || workload.attempt_timeout().is_none();
        if workload.home(self.number, &pending.call).is_none() {
            self.at = reply.leader().map_or((self.at + 1) % self.nodes, NodeId::index);
        }
        self.turn_at = now + 5 * MS + rng.below(20 * MS);
        if pending.attempts >= MAX_ATTEMPTS && pending.is_definite {
            self.end(now, Outcome::Fail(reply.error()), workload, recorder);
        }
    }

    fn end<W: SimWorkload>(
        &mut self,
        now: u64,
        outcome: Outcome,
        workload: &mut W,
        recorder: &mut Recorder,
    ) {
        let Some(pending) = self.pending.take() else { return };
        workload.observe(self.number, &pending.call, &outcome);
        if matches!(outcome, Outcome::Ok(_)) {
            recorder.succeeded += 1;
            if let Some(calls) = self.closing.as_mut().filter(|_| pending.is_final) {
                calls.pop();
            }
        }
        let retired = matches!(outcome, Outcome::Info(_));
        recorder.push(now, Event::Complete { process: self.process, outcome });
        if retired {
            self.process = Process(recorder.processes);
            recorder.processes += 1;
        }
    }
}

//! Clients that behave like the real one: one call at a time, retried with the same sequence number.

use std::cell::RefCell;

use danso_vocab::{Call, Outcome, Rng, Value};

use super::CLIENTS;
use super::oracle::Oracle;
use crate::kit::client::Reply;
use crate::kit::sim::{MS, SimWorkload};
use crate::kit::{Request, Response};
use crate::raft::client::RequestCodec;
use crate::raft::replica::Session;
use crate::raft_kv::KvCodec;

/// The timeout of an attempt, in ns.
pub(super) const ATTEMPT_TIMEOUT: u64 = 300 * MS;
/// The number of registers.
const KEYS: u64 = 2;

/// Reads, writes, compare-and-sets and deletions, whose results the oracle checks.
pub(super) struct SessionWorkload<'o> {
    oracle: &'o RefCell<Oracle>,
    clients: [ClientState; CLIENTS],
    /// The last value written; no value is written twice.
    written: i64,
}

#[derive(Default)]
struct ClientState {
    /// The number of its session; it opens a new one after a call of unknown outcome.
    session: u64,
    seq: u64,
    last_read: Value,
    /// The oracle's `visible` at the invocation of its call.
    visible: u64,
}

impl<'o> SessionWorkload<'o> {
    pub(super) fn new(oracle: &'o RefCell<Oracle>) -> SessionWorkload<'o> {
        SessionWorkload { oracle, clients: Default::default(), written: 0 }
    }

    fn session(&self, client: usize) -> Session {
        let ClientState { session, seq, .. } = self.clients[client];
        Session { client: format!("c{client}-{session}"), seq }
    }
}

impl SimWorkload for SessionWorkload<'_> {
    fn call(&mut self, client: usize, rng: &mut Rng) -> Call {
        let state = &mut self.clients[client];
        state.visible = self.oracle.borrow().visible;
        let key = format!("k{}", rng.below(KEYS));
        if rng.chance(2, 5) {
            return Call::new("read", ()).on(key);
        }
        state.seq += 1;
        self.written += 1;
        let call = match rng.below(4) {
            0 => Call::new("cas", vec![state.last_read.clone(), Value::Int(self.written)]),
            1 => Call::new("delete", ()),
            _ => Call::new("write", self.written),
        };
        call.on(key)
    }

    fn closing(&self) -> Vec<Call> {
        (0..KEYS).map(|k| Call::new("read", ()).on(format!("k{k}"))).collect()
    }

    fn attempt_timeout(&self) -> Option<u64> {
        Some(ATTEMPT_TIMEOUT)
    }

    fn request(&self, client: usize, call: &Call) -> Request {
        let mut request = KvCodec.encode(call).expect("a call for registers");
        if request.writes {
            let Session { client, seq } = self.session(client);
            request.path += &format!("?client={client}&seq={seq}");
        }
        Request::new(request.method, &request.path, request.body.unwrap_or_default())
    }

    fn outcome(&mut self, client: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        let Reply::Response { status, body } = reply else { return None };
        let outcome = KvCodec.result(call, *status, body);
        let (mut oracle, visible) = (self.oracle.borrow_mut(), self.clients[client].visible);
        match (&outcome, &call.key) {
            (Some(Outcome::Ok(value)), Some(key)) if call.f == "read" => {
                oracle.check_read(&key.to_string(), value, visible);
                self.clients[client].last_read = value.clone();
            }
            (Some(_), _) => {
                let response = Response { status: *status, body: body.clone() };
                oracle.check_command(&self.session(client), &response, visible);
            }
            // Overloaded, without a leader, or timed out.
            (None, _) if [429, 503, 504].contains(status) => return None,
            // This includes `superseded`: a client never waits for an earlier command.
            (None, _) => oracle.report(format!("unexpected response {status} {body} to {call:?}")),
        }
        oracle.answered(client);
        outcome
    }

    fn observe(&mut self, client: usize, call: &Call, outcome: &Outcome) {
        match outcome {
            _ if call.f == "read" => {}
            Outcome::Fail(error) if error != "mismatch" => {
                self.oracle.borrow_mut().failed(self.session(client));
            }
            Outcome::Info(_) => {
                self.clients[client].session += 1;
                self.clients[client].seq = 0;
            }
            _ => {}
        }
        // For the final reads, which `call` does not draw.
        self.clients[client].visible = self.oracle.borrow().visible;
    }
}

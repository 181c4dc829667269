//! Requests. The node that receives a request coordinates it: it queries or updates the owners of
//! the key and waits for R or W of them (Dynamo, §4.5).
//!
//! ```text
//!          abd                                 lww, siblings
//! read     query R ─▶ write back to W ─▶ answer    query R ─▶ answer ─▶ repair who lags behind
//! write    query R ─▶ store at W ─▶ answer         store at W ─▶ answer
//! ```
//!
//! In mode `abd` both are the two phases of Attiya, Bar-Noy and Dolev 1995, with the query before a
//! write that Lynch and Shvartsman 1997 (§3) add for several writers. A write is stamped once:
//! however often its messages are repeated, it is one write.
//!
//! | error | status | definite | when |
//! | --- | --- | --- | --- |
//! | `overloaded` | 429 | yes | too many requests are in progress |
//! | `too-few-members` | 503 | yes | the ring is smaller than the quorum |
//! | `no-quorum` | 503 | yes | too few owners reported their state; no write was sent |
//! | `timeout` | 504 | writes: no | too few owners have stored the state so far; others still may |

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{NodeId, Value};

use super::{MS, QuorumKv};
use crate::kit::http::Method;
use crate::kit::{Now, Request, Response, Ticket};
use crate::quorum_kv::message::Message;
use crate::quorum_kv::ring::position;
use crate::quorum_kv::settings::{Bug, Mode};
use crate::quorum_kv::siblings::{Context, Siblings};
use crate::quorum_kv::state::{State, newest};

/// The maximum number of requests in progress.
const MAX_IN_FLIGHT: usize = 4_096;

/// Unanswered messages are repeated after this time, in ns; the interval doubles each time.
const RETRY_INTERVAL: u64 = 100 * MS;

/// The operation that a client requested.
enum RequestKind {
    Get,
    Put(Write),
}

/// The value to write, and the context its writer has seen.
struct Write {
    value: Value,
    context: Context,
}

/// A request in progress.
pub(super) struct Op {
    /// The client's request; `None` once it is answered.
    ticket: Option<Ticket>,
    key: String,
    kind: RequestKind,
    read_quorum: usize,
    write_quorum: usize,
    phase: Phase,
    repeat_at: u64,
    pause: u64,
    deadline: u64,
}

enum Phase {
    /// Asks replicas for their states.
    Query { found: BTreeMap<NodeId, Option<State>> },
    /// Stores this state: a write, or the result of a read. `done` are the owners that have stored
    /// it, or for which another node keeps it.
    Store { state: State, quorum: usize, done: BTreeSet<NodeId> },
}

impl Op {
    pub(super) fn due(&self) -> u64 {
        self.repeat_at.min(self.deadline)
    }
}

impl QuorumKv {
    /// Starts a request.
    pub(super) fn begin(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Response> {
        let key = request.path[1].clone();
        let kind = match request.method {
            Method::Get => RequestKind::Get,
            Method::Put => {
                let value = request.field("value")?.clone();
                if let Some(after) = request.body.get("after") {
                    let after = after.int().and_then(|after| u64::try_from(after).ok());
                    let bad = || Response::bad("`after` must be the first number of a version");
                    self.clock = self.clock.max(after.ok_or_else(bad)?);
                }
                let context = match request.body.get("context") {
                    None | Some(Value::Nil) => Context::default(),
                    Some(given) => given.str().and_then(Context::parse).ok_or_else(|| {
                        Response::bad("`context` must be what a read gave with the values")
                    })?,
                };
                RequestKind::Put(Write { value, context })
            }
            Method::Delete if self.settings.mode != Mode::Siblings => {
                RequestKind::Put(Write { value: Value::Nil, context: Context::default() })
            }
            _ => return Err(Response::no_route()),
        };
        let read_quorum = self.quorum(request, "r", self.settings.read_quorum)?;
        let write_quorum = self.quorum(request, "w", self.settings.write_quorum)?;
        if self.owners(&key).len() < read_quorum.max(write_quorum) {
            return Err(Response::error(503, "too-few-members", true));
        }
        if self.ops.len() >= MAX_IN_FLIGHT {
            return Err(Response::error(429, "overloaded", true));
        }
        let mut op = Op {
            ticket: Some(ticket),
            key,
            kind,
            read_quorum,
            write_quorum,
            phase: Phase::Query { found: BTreeMap::new() },
            repeat_at: now.mono + RETRY_INTERVAL,
            pause: RETRY_INTERVAL,
            deadline: now.mono + self.settings.request_timeout,
        };
        if let (RequestKind::Put(write), Mode::Lww | Mode::Siblings) =
            (&op.kind, self.settings.mode)
        {
            op.phase = self.write(now, &op.key, write, write_quorum, 0);
        }
        // An answer to a message sent before a restart must not count.
        let number = u64::from(self.life) << 32 | (self.origin().nth & 0xFFFF_FFFF);
        self.send_phase(now.mono, number, &op);
        self.ops.insert(number, op);
        self.settle(number);
        Ok(())
    }

    /// R or W: the value in the request, or the cluster's default.
    fn quorum(&self, request: &Request, name: &str, usual: usize) -> Result<usize, Response> {
        let max = self.settings.replicas;
        match request.number(name)? {
            None => Ok(usual),
            Some(n) => usize::try_from(n).ok().filter(|n| (1..=max).contains(n)).ok_or_else(|| {
                Response::bad(format!("{name} is {n}, but there are {max} replicas"))
            }),
        }
    }

    /// The phase that stores a write, where a quorum has no state later than `highest`.
    fn write(&mut self, now: Now, key: &str, write: &Write, quorum: usize, highest: u64) -> Phase {
        let mut done = BTreeSet::new();
        let state = if self.settings.mode == Mode::Siblings {
            // The coordinator of a write stores it, so that its writes can be counted. If it is not
            // an owner it hands the key over later.
            let entry = self.store.get(key).cloned();
            let actor = entry.as_ref().and_then(|e| e.actor);
            let actor = actor.unwrap_or_else(|| self.origin());
            let mut siblings = match entry.map(|e| e.state) {
                Some(State::Siblings(siblings)) => siblings,
                _ => Siblings::default(),
            };
            let drops = self.settings.bug == Some(Bug::SiblingDrop);
            siblings.write(actor, &write.context, write.value.clone(), drops);
            let record = self.store.put(key, State::Siblings(siblings.clone()), Some(actor));
            self.persist(now.mono, record);
            done.extend(self.owners(key).contains(&self.id).then_some(self.id));
            State::Siblings(siblings)
        } else {
            State::Last { stamp: self.stamp(now, highest), value: write.value.clone() }
        };
        Phase::Store { state, quorum, done }
    }

    /// The node to contact for each owner: the owner itself or, in a sloppy quorum, the next
    /// healthy node on the ring if the owner seems to be down (Dynamo, §4.6).
    fn preference_list(&self, now: u64, key: &str) -> Vec<(NodeId, NodeId)> {
        let walk = self.ring.walk(position(key));
        let (owners, others) = walk.split_at(walk.len().min(self.settings.replicas));
        let mut healthy = others.iter().filter(|n| !self.detector.suspects(**n, now));
        let place = |owner: &NodeId| {
            let down = self.settings.sloppy && self.detector.suspects(*owner, now);
            let stands_in = if down { healthy.next() } else { None };
            (*stands_in.unwrap_or(owner), *owner)
        };
        owners.iter().map(place).collect()
    }

    /// Sends the message of the current phase to all nodes that have not answered.
    fn send_phase(&mut self, now: u64, number: u64, op: &Op) {
        for (at, owner) in self.preference_list(now, &op.key) {
            let key = op.key.clone();
            match &op.phase {
                Phase::Query { found } if !found.contains_key(&at) => {
                    self.send(at, Message::Read { op: number, key });
                }
                Phase::Store { state, done, .. } if !done.contains(&owner) => {
                    let (state, owner) = (state.clone(), owner.0);
                    self.send(at, Message::Write { op: number, key, state, owner });
                }
                _ => {}
            }
        }
    }

    /// Processes the state that a replica reported.
    pub(super) fn found(&mut self, now: Now, from: NodeId, number: u64, state: Option<State>) {
        state.iter().for_each(|state| self.see(state));
        let Some(mut op) = self.ops.remove(&number) else { return };
        match &mut op.phase {
            Phase::Query { found } => {
                found.insert(from, state);
                if found.len() >= op.read_quorum {
                    self.finish_read_phase(now, number, &mut op);
                }
            }
            // A late answer: it shows whether this replica needs a repair.
            Phase::Store { state: newest, done, .. } => {
                done.extend((state.as_ref() == Some(newest)).then_some(from));
            }
        }
        self.ops.insert(number, op);
        self.settle(number);
    }

    /// Continues after R replicas have reported their states.
    fn finish_read_phase(&mut self, now: Now, number: u64, op: &mut Op) {
        let Phase::Query { found } = &op.phase else { return };
        let state = newest(found.values());
        match (&op.kind, state) {
            (RequestKind::Put(write), state) => {
                let highest = state.map_or(0, |s| s.time());
                op.phase = self.write(now, &op.key, write, op.write_quorum, highest);
                self.send_phase(now.mono, number, op);
            }
            (RequestKind::Get, None) => {
                let nothing = match self.settings.mode {
                    Mode::Siblings => State::Siblings(Siblings::default()).shown(),
                    _ => value(Value::Nil),
                };
                self.answer(op, nothing);
                op.deadline = 0;
            }
            (RequestKind::Get, Some(state)) => {
                let same = found.iter().filter(|(_, s)| s.as_ref() == Some(&state));
                let done: BTreeSet<_> = same.map(|(node, _)| *node).collect();
                if self.settings.bug == Some(Bug::NoReadRepair) {
                    self.answer(op, state.shown());
                    op.deadline = 0;
                    return;
                }
                // No later read may miss the value that this read returns, so a quorum must store
                // it first (ABD 1995, §3). In the other modes replicas are repaired, but the client
                // does not wait for that (Dynamo, §5).
                let quorum = if self.settings.mode == Mode::Abd { op.write_quorum } else { 0 };
                op.phase = Phase::Store { state, quorum, done };
                let enough = matches!(&op.phase, Phase::Store { done, .. } if done.len() >= quorum);
                if !enough {
                    self.send_phase(now.mono, number, op);
                }
            }
        }
    }

    /// An owner has stored the state, or another node keeps it for that owner.
    pub(super) fn wrote(&mut self, _: Now, number: u64, owner: NodeId) {
        if let Some(Op { phase: Phase::Store { done, .. }, .. }) = self.ops.get_mut(&number) {
            done.insert(owner);
            self.settle(number);
        }
    }

    /// Answers a request when enough owners have stored the state, and removes it when all have.
    fn settle(&mut self, number: u64) {
        let Some(mut op) = self.ops.remove(&number) else { return };
        if let Phase::Store { state, quorum, done } = &op.phase {
            if done.len() >= *quorum && op.ticket.is_some() {
                let response = match op.kind {
                    RequestKind::Get => state.shown(),
                    RequestKind::Put(_) => state.stored(),
                };
                self.answer(&mut op, response);
            }
            let Phase::Store { done, .. } = &op.phase else { return };
            let repairs = self.settings.read_repair || self.settings.mode == Mode::Abd;
            let useless = op.ticket.is_none() && matches!(op.kind, RequestKind::Get) && !repairs;
            if useless || self.owners(&op.key).iter().all(|owner| done.contains(owner)) {
                return;
            }
        }
        if op.deadline > 0 {
            self.ops.insert(number, op);
        }
    }

    fn answer(&mut self, op: &mut Op, response: Response) {
        if let Some(ticket) = op.ticket.take() {
            self.ready.answer(ticket, response);
        }
    }

    /// Repeats unanswered messages, and gives up requests whose deadline has passed.
    pub(super) fn retry_or_expire(&mut self, now: Now) {
        let due = self.ops.iter().filter(|(_, op)| op.due() <= now.mono);
        let due: Vec<u64> = due.map(|(number, _)| *number).collect();
        for number in due {
            let Some(mut op) = self.ops.remove(&number) else { continue };
            if now.mono >= op.deadline {
                self.give_up(now.mono, op);
                continue;
            }
            self.send_phase(now.mono, number, &op);
            op.pause *= 2;
            op.repeat_at = now.mono + op.pause;
            // A repair after a read is sent once; replicas it does not reach are repaired by other
            // means.
            if op.ticket.is_some() || matches!(op.kind, RequestKind::Put(_)) {
                self.ops.insert(number, op);
            }
        }
    }

    fn give_up(&mut self, now: u64, mut op: Op) {
        match &op.phase {
            Phase::Query { .. } => self.answer(&mut op, Response::error(503, "no-quorum", true)),
            Phase::Store { state, done, .. } => {
                let (state, done) = (state.clone(), done.clone());
                let reads = matches!(op.kind, RequestKind::Get);
                self.answer(&mut op, Response::error(504, "timeout", reads));
                // This node keeps the write as a hint for each owner that missed it. These hints do
                // not count towards the quorum.
                if reads || !self.settings.hinted_handoff {
                    return;
                }
                for owner in self.owners(&op.key) {
                    if owner != self.id && !done.contains(&owner) {
                        self.store_hint(now, owner, &op.key, &state);
                    }
                }
            }
        }
    }
}

impl State {
    /// The answer to a read.
    fn shown(&self) -> Response {
        match self {
            State::Last { stamp, value: last } => {
                value(last.clone()).with("version", stamp.version())
            }
            State::Siblings(siblings) => Response::ok(Value::from_entries([
                ("values", siblings.values().into()),
                ("context", siblings.context().text().into()),
            ])),
        }
    }

    /// The answer to a write.
    fn stored(&self) -> Response {
        match self {
            State::Last { stamp, .. } => Response::done().with("version", stamp.version()),
            State::Siblings(_) => Response::done(),
        }
    }
}

fn value(value: Value) -> Response {
    Response::ok(Value::from_entries([("value", value)]))
}

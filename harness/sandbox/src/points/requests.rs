//! [`Requests`]: the calls between nodes as points. The switch reports each message, and those that
//! an arm waits for are held.
//!
//! A call is a point of its caller, so it shares the triggers, the tables and the corpus of other
//! points. Clients are no nodes, so their calls are points of the node at the other end. A call
//! passes through these stages:
//!
//! | stage | where |
//! | --- | --- |
//! | decoding | `network/switch/flow.rs` orders the bytes of a connection for a `Decoder` of `danso_protocols`, only if the run has points |
//! | counting, holding | this module is the switch's `CallObserver`; `attribution.rs` finds the operation, and `call_log.rs` writes the record |
//! | faults | `nemesis/message.rs` of `danso_engine` decides what becomes of a `HeldMessage`; `stall` and `kill` use the same trigger |
//! | hunting | `choose/strategy/calls/` of `danso_hunt` chooses the calls and actions of a run, and repeats those of an anomaly for its test |
//! | explanation | `check/calls.rs` of `danso_runner` reads the log, `calls/` of `danso_judge` selects the calls of an anomaly, and `calls/` of `danso_reports` draws them |

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use danso_protocols::{Event, Reply, Request};
use danso_vocab::point::{CLIENTS, Effects, LoggedCall, Message, PEER, Point, PointRow};
use danso_vocab::{NodeId, Time};

use super::arm::{ArmState, Held, HeldRequest, Hit};
use super::attribution::{Attribution, Operation, Operations};
use super::call_log::CallLog;
use super::call_name::CallName;
use super::request_table::RequestTable;
use crate::network::{CallObserver, Decision, HeldMessage, Network, Party, Route};
use crate::redact::with_secrets;
use crate::task::lock;

/// The most calls that wait for their replies, besides one for each connection. A further one
/// displaces the oldest of its connection, which is logged without a reply.
const MAX_PENDING: usize = 65_536;
/// A call is logged without a reply after this many later ones on its connection. Some never get one.
const MAX_OVERTAKEN: u64 = 4_096;

/// The calls between nodes as points.
#[derive(Clone)]
pub struct Requests(Arc<Mutex<State>>);

struct State {
    base: Instant,
    roles: BTreeMap<NodeId, String>,
    has_clients: bool,
    /// The nodes that have been ready since their last start.
    serving: BTreeSet<NodeId>,
    table: RequestTable,
    arms: Vec<Arc<ArmState>>,
    operations: Operations,
    /// The operations that have had a fault at a call.
    disturbed: BTreeSet<Time>,
    /// The seeds of the keys of held calls, by their numbers.
    contended: BTreeMap<u64, u64>,
    /// The number of calls so far.
    calls: u64,
    /// The calls without a reply, by connection and id, each with whether it is held.
    pending: BTreeMap<(u64, u64), (Box<LoggedCall>, CallName, bool)>,
    /// For each open operation, the key in `pending` of the last call of each party.
    last_calls: BTreeMap<Time, BTreeMap<Party, (u64, u64)>>,
    /// The last transaction of each connection, and its operations.
    transactions: BTreeMap<u64, (u64, Attribution)>,
    log: Option<CallLog>,
    /// The calls since [`Requests::trace`], each with whether it has an effect.
    trace: Option<Vec<(Point, bool)>>,
}

/// Keeps other clients on the key of a held call until it is dropped.
pub struct Contention(Requests, u64);

impl Drop for Contention {
    fn drop(&mut self) {
        lock(&self.0.0).contended.remove(&self.1);
    }
}

impl Requests {
    /// Records the calls that pass through `network` in the file `log`, with their times since
    /// `base`. Nodes that `roles` lacks are peers. With `has_clients`, it records their calls too.
    ///
    /// # Errors
    /// If the network cannot decode calls, or the log cannot be created.
    pub fn record(
        network: &dyn Network,
        roles: BTreeMap<NodeId, String>,
        has_clients: bool,
        base: Instant,
        log: &Path,
    ) -> io::Result<Requests> {
        let requests = Requests::new(roles, base, Some(CallLog::create(log)?));
        lock(&requests.0).has_clients = has_clients;
        network.observe_calls(Box::new(requests.clone())).map_err(io::Error::other)?;
        Ok(requests)
    }

    fn new(roles: BTreeMap<NodeId, String>, base: Instant, log: Option<CallLog>) -> Requests {
        Requests(Arc::new(Mutex::new(State {
            base,
            roles,
            has_clients: false,
            serving: BTreeSet::new(),
            table: RequestTable::default(),
            arms: Vec::new(),
            operations: Operations::default(),
            disturbed: BTreeSet::new(),
            contended: BTreeMap::new(),
            calls: 0,
            pending: BTreeMap::new(),
            last_calls: BTreeMap::new(),
            transactions: BTreeMap::new(),
            log,
            trace: None,
        })))
    }

    /// Whether a fault at this point waits for a call of the clients.
    pub fn is_of_clients(&self, point: &Point) -> bool {
        lock(&self.0).has_clients && point.names_clients()
    }

    /// Notes that a client has invoked an operation.
    pub fn begin(&self, operation: Operation) {
        lock(&self.0).operations.begin(operation);
    }

    /// Notes that all calls with this id belong to the operation which was invoked at this time.
    pub fn identify(&self, id: &str, invoked: Time) {
        lock(&self.0).operations.identify(id, invoked);
    }

    /// Notes that the operation which was invoked at this time has completed.
    pub fn end(&self, invoked: Time) {
        let mut state = lock(&self.0);
        state.last_calls.remove(&invoked);
        state.operations.end(invoked);
    }

    /// Whether a client still waits for an operation of this call.
    pub fn has_open_operation(&self, held: &HeldRequest) -> bool {
        let state = lock(&self.0);
        held.ops.iter().any(|op| state.operations.open(*op).is_some())
    }

    /// Whether the callee has not replied to this call, and its connection still exists.
    pub fn is_pending(&self, held: &HeldRequest) -> bool {
        lock(&self.0).pending.values().any(|(call, ..)| call.number == held.number)
    }

    /// Makes [`Requests::contended_key`] return the seed of the key of this call.
    pub fn contend(&self, held: &HeldRequest) -> Contention {
        lock(&self.0).contended.extend(held.key_seed.map(|seed| (held.number, seed)));
        Contention(self.clone(), held.number)
    }

    /// The seed from which clients should draw their keys, while a call is held.
    pub fn contended_key(&self) -> Option<u64> {
        lock(&self.0).contended.values().next_back().copied()
    }

    /// Begins to keep a list of the calls.
    pub fn trace(&self) {
        lock(&self.0).trace = Some(Vec::new());
    }

    /// Ends that. Returns their points, each with whether the call has an effect.
    pub fn take_trace(&self) -> Vec<(Point, bool)> {
        lock(&self.0).trace.take().unwrap_or_default()
    }

    /// How long a later call to the same node than this one has waited for its reply, at most.
    pub fn longest_wait_behind(&self, held: &HeldRequest) -> std::time::Duration {
        let state = lock(&self.0);
        let calls = state.pending.values().map(|(call, ..)| call);
        let later = calls.filter(|call| call.number > held.number && call.callee == held.callee);
        later.map(|call| Time::from(state.base.elapsed()) - call.sent).max().unwrap_or_default()
    }

    /// What the calls so far can do.
    pub fn effects(&self) -> Effects {
        lock(&self.0).table.effects.clone()
    }

    /// Completes the log. Returns the number of calls that it lacks.
    ///
    /// # Errors
    /// If it could not be written.
    pub fn finish(&self) -> io::Result<u64> {
        let mut state = lock(&self.0);
        for (call, ..) in std::mem::take(&mut state.pending).into_values() {
            state.write(call);
        }
        let log = state.log.take();
        drop(state);
        log.map_or(Ok(0), CallLog::finish)
    }

    pub(super) fn set_serving(&self, node: NodeId, is_serving: bool) {
        let serving = &mut lock(&self.0).serving;
        let _ = if is_serving { serving.insert(node) } else { serving.remove(&node) };
    }

    pub(super) fn arm(&self, arm: Arc<ArmState>) {
        lock(&self.0).arms.push(arm);
    }

    pub(super) fn disarm(&self, arm: &Arc<ArmState>) {
        lock(&self.0).arms.retain(|other| !Arc::ptr_eq(other, arm));
    }

    pub(super) fn rows(&self) -> Vec<PointRow> {
        lock(&self.0).table.rows().cloned().collect()
    }
}

impl CallObserver for Requests {
    fn observes_clients(&self) -> bool {
        lock(&self.0).has_clients
    }

    fn message(&mut self, route: Route, event: Event, hold: &dyn Fn() -> HeldMessage) -> Decision {
        let mut state = lock(&self.0);
        // The calls of replication have no useful names, and `send` points cover them.
        if route.may_replicate && state.role(route.from) == state.role(route.to) {
            return Decision::Ignore;
        }
        let is_held = match event {
            Event::Request(request) => state.request(route, request, hold),
            Event::Reply(reply) => state.reply(route, reply, hold),
        };
        if is_held { Decision::Hold } else { Decision::Pass }
    }

    fn resumed(&mut self, connection: u64, sender: Party) {
        let mut state = lock(&self.0);
        let now = state.base.elapsed().into();
        for (_, (call, _, is_held)) in state.pending.range_mut((connection, 0)..(connection + 1, 0))
        {
            if self::sender(call) == sender && std::mem::take(is_held) {
                call.delivered = Some(now);
            }
        }
    }

    fn ended(&mut self, connection: u64, is_cut: bool) {
        let mut state = lock(&self.0);
        state.transactions.remove(&connection);
        let range = (connection, 0)..(connection + 1, 0);
        for (_, (mut call, ..)) in state.pending.extract_if(range, |_, _| true).collect::<Vec<_>>()
        {
            call.is_cut = is_cut;
            state.write(call);
        }
    }
}

fn without_secrets(text: String) -> String {
    with_secrets(|secrets| secrets.text(&text).into_owned()).unwrap_or(text)
}

fn sender(call: &LoggedCall) -> Party {
    if call.is_from_client() { Party::Clients } else { Party::Node(call.caller) }
}

/// The caller and the callee of a request, as [`LoggedCall`] has them.
fn nodes(route: Route) -> (NodeId, NodeId) {
    match (route.from, route.to) {
        (Party::Node(caller), Party::Node(callee)) => (caller, callee),
        (Party::Node(node), _) | (_, Party::Node(node)) => (node, node),
        _ => unreachable!("the switch decodes no connection of the controller"),
    }
}

impl State {
    fn role(&self, party: Party) -> &str {
        let Party::Node(node) = party else { return CLIENTS };
        self.roles.get(&node).map_or(PEER, String::as_str)
    }

    fn point(&self, route: Route, name: String) -> Point {
        let name = without_secrets(self.operations.without_keys(name));
        Point::request(self.role(route.from), self.role(route.to), &name)
    }

    /// Returns whether it is held.
    fn request(&mut self, route: Route, request: Request, hold: &dyn Fn() -> HeldMessage) -> bool {
        let Request { id, name, is_incidental, has_effect, transaction, values } = request;
        let name = CallName { point: self.point(route, name), is_incidental };
        let (caller, callee) = nodes(route);
        let during_start = !self.serving.contains(&caller);
        let point = self.table.point(&name.point, during_start);
        let mut call = Box::new(LoggedCall::new(point, caller, callee, self.base.elapsed().into()));
        self.table.count(call.caller, &call.point, call.sent, during_start);
        if has_effect && !self.table.effects.writes.contains(&call.point) {
            self.table.effects.writes.insert(call.point.clone());
        }
        if let Some(trace) = self.trace.as_mut().filter(|it| it.len() < MAX_PENDING) {
            trace.push((name.point.clone(), has_effect));
        }
        self.calls += 1;
        (call.number, call.connection) = (self.calls, route.connection);
        (call.transaction, call.has_effect) = (transaction, has_effect);
        Attribution { ops: call.ops, is_guess: call.is_guess } = self.attribute(&call, &values);
        let is_held = self.offer(&call, &name, Message::Request, hold);
        for op in call.ops.iter().filter(|op| self.operations.open(**op).is_some()) {
            self.last_calls.entry(*op).or_default().insert(route.from, (route.connection, id));
        }
        if let Some(old) = id.checked_sub(MAX_OVERTAKEN)
            && let Some((unanswered, ..)) = self.pending.remove(&(route.connection, old))
        {
            self.write(unanswered);
        }
        if self.pending.len() >= MAX_PENDING {
            let range = (route.connection, 0)..(route.connection + 1, 0);
            let oldest = self.pending.extract_if(range, |_, _| true).next();
            if let Some((_, (unanswered, ..))) = oldest {
                self.write(unanswered);
            }
        }
        self.pending.insert((route.connection, id), (call, name, is_held));
        is_held
    }

    /// The operations of a request. One without unique values has those of its transaction.
    fn attribute(&mut self, call: &LoggedCall, values: &[u8]) -> Attribution {
        let last_call = |op| self.last_calls.get(&op).and_then(|calls| calls.get(&sender(call)));
        let is_waiting = |op| last_call(op).is_some_and(|last| self.pending.contains_key(last));
        let own = if call.is_from_client() {
            let has_called = |op| last_call(op).is_some();
            self.operations.of_client_request(
                (&call.point, call.has_effect),
                values,
                is_waiting,
                has_called,
            )
        } else {
            self.operations.of_request((call.caller, &call.point), values, is_waiting)
        };
        let Some(number) = call.transaction else { return own };
        let is_exact = !own.ops.is_empty() && !own.is_guess;
        let (known, shared) = self.transactions.entry(call.connection).or_default();
        if *known != number && values.is_empty() {
            // The statement after a `BEGIN` gives a better guess for the transaction.
            return own;
        }
        if *known != number || is_exact || shared.ops.is_empty() {
            (*known, *shared) = (number, own);
        }
        shared.clone()
    }

    /// Returns whether it is held.
    fn reply(&mut self, route: Route, reply: Reply, hold: &dyn Fn() -> HeldMessage) -> bool {
        let Some((mut call, name, _)) = self.pending.remove(&(route.connection, reply.id)) else {
            return false;
        };
        (call.replied, call.status) =
            (Some(self.base.elapsed().into()), without_secrets(reply.status));
        if call.ops.is_empty() {
            Attribution { ops: call.ops, is_guess: call.is_guess } =
                self.operations.of_reply(&reply.values);
        }
        if !reply.is_idle && !self.table.effects.answered.contains(&call.point) {
            self.table.effects.answered.insert(call.point.clone());
        }
        let is_held = !reply.is_idle && self.offer(&call, &name, Message::Reply, hold);
        self.write(call);
        is_held
    }

    /// Counts a message for the arms that match it, up to the first one that holds it.
    fn offer(
        &mut self,
        call: &LoggedCall,
        name: &CallName,
        message: Message,
        hold: &dyn Fn() -> HeldMessage,
    ) -> bool {
        let during_start = !self.serving.contains(&call.caller);
        let is_disturbed = || call.ops.iter().any(|op| self.disturbed.contains(op));
        let due = self.arms.iter().find_map(|armed| {
            let filter = &armed.filter;
            let counts = filter.message == message
                && !(filter.skips_starts && during_start)
                && armed.arm.nodes.contains(&call.caller)
                && name.counts_for(&armed.arm.point)
                // A `*` does not stand for the clients.
                && (!call.has_client() || armed.arm.point.names_clients())
                && !(filter.once_per_op && is_disturbed());
            counts.then(|| armed.count_call(call.caller)).flatten().map(|nth| (armed, nth))
        });
        let Some((armed, nth)) = due else { return false };
        let key_seed = call.ops.iter().find_map(|op| self.operations.open(*op)?.key_seed);
        let (number, callee, ops) = (call.number, call.callee, call.ops.clone());
        let held = HeldRequest {
            number,
            callee,
            has_client: call.has_client(),
            message,
            segments: hold(),
            ops,
            key_seed,
        };
        let (node, point, call_ops) = (call.caller, call.point.clone(), call.ops.iter());
        let call = Held::Request(held);
        armed.keep(Hit { node, point, nth, preceding: Vec::new(), during_start, call });
        self.disturbed.extend(call_ops);
        true
    }

    fn write(&mut self, call: Box<LoggedCall>) {
        if let Some(log) = &mut self.log {
            log.add(call);
        }
    }
}

#[cfg(test)]
mod tests;

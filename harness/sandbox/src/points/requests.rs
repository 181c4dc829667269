//! [`Requests`]: the calls between nodes as points. The switch reports each message, and those that
//! an arm waits for are held.
//!
//! A call is a point of its caller, so it shares the triggers, the tables and the corpus of other
//! points. It passes through these stages:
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

use danso_protocols::{Event, FormerEvent, FormerName, Reply, Request};
use danso_vocab::point::{Effects, LoggedCall, Message, PEER, Point, PointRow};
use danso_vocab::{NodeId, Time};

use super::arm::{ArmState, Held, HeldRequest, Hit};
use super::attribution::{Attribution, Operation, Operations};
use super::call_log::CallLog;
use super::call_names::CallNames;
use super::request_table::RequestTable;
use crate::network::{CallObserver, Decision, HeldMessage, Network, Route};
use crate::redact::{Search, with_secrets};
use crate::task::lock;

/// The most calls that wait for their replies, besides one for each connection. A further one
/// displaces the oldest of its connection, which is logged without a reply.
const MAX_PENDING: usize = 65_536;
/// A call is logged without a reply after this many later ones on its connection. Some never get one.
const MAX_OVERTAKEN: u64 = 4_096;
/// The id of a burst that was a request only in earlier versions. A connection has at most one open.
const FORMER_ID: u64 = u64::MAX;

/// The calls between nodes as points.
#[derive(Clone)]
pub struct Requests(Arc<Mutex<State>>);

struct State {
    base: Instant,
    roles: BTreeMap<NodeId, String>,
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
    pending: BTreeMap<(u64, u64), (Box<LoggedCall>, CallNames, bool)>,
    /// For each open operation, the key in `pending` of the last call of each node.
    last_calls: BTreeMap<Time, BTreeMap<NodeId, (u64, u64)>>,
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
    /// `base`. Nodes that `roles` lacks are peers.
    ///
    /// # Errors
    /// If the network cannot decode calls, or the log cannot be created.
    pub fn record(
        network: &dyn Network,
        roles: BTreeMap<NodeId, String>,
        base: Instant,
        log: &Path,
    ) -> io::Result<Requests> {
        let requests = Requests::new(roles, base, Some(CallLog::create(log)?));
        network.observe_calls(Box::new(requests.clone())).map_err(io::Error::other)?;
        Ok(requests)
    }

    fn new(roles: BTreeMap<NodeId, String>, base: Instant, log: Option<CallLog>) -> Requests {
        Requests(Arc::new(Mutex::new(State {
            base,
            roles,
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

    /// Notes that a client has invoked an operation.
    pub fn begin(&self, operation: Operation) {
        lock(&self.0).operations.begin(operation);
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
    fn message(&mut self, route: Route, event: Event, hold: &dyn Fn() -> HeldMessage) -> Decision {
        let mut state = lock(&self.0);
        // The bursts of a replication protocol have no useful names, and `send` points cover them.
        // They also cover replication in the protocols that were bursts in earlier versions.
        let was_burst = matches!(
            event,
            Event::Request(Request { former: FormerName::Burst(_), .. }) | Event::Former(_)
        );
        if (route.is_opaque || was_burst)
            && state.roles.get(&route.from) == state.roles.get(&route.to)
        {
            return Decision::Ignore;
        }
        let is_held = match event {
            Event::Request(request) => state.request(route, request, hold),
            Event::Reply(mut reply) => {
                let former = reply.former_request.take();
                let former =
                    former.and_then(|name| state.former_request(route, name, &reply.values));
                state.reply(route, reply, hold)
                    || former.is_some_and(|request| state.request(route, request, hold))
            }
            Event::Former(FormerEvent::Request(name)) => {
                let former = state.former_request(route, name, &[]);
                former.is_some_and(|request| state.request(route, request, hold))
            }
            Event::Former(FormerEvent::Reply { id, values }) => {
                state.former_reply((route.connection, id.unwrap_or(FORMER_ID)), &values, hold)
            }
        };
        if is_held { Decision::Hold } else { Decision::Pass }
    }

    fn resumed(&mut self, connection: u64, sender: NodeId) {
        let mut state = lock(&self.0);
        let now = state.base.elapsed().into();
        for (_, (call, _, is_held)) in state.pending.range_mut((connection, 0)..(connection + 1, 0))
        {
            if call.caller == sender && std::mem::take(is_held) {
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
    with_secrets(|secrets| secrets.text(&text, Search::All).into_owned()).unwrap_or(text)
}

impl State {
    fn point(&self, route: Route, name: String) -> Point {
        let role = |node| self.roles.get(&node).map_or(PEER, String::as_str);
        let name = without_secrets(self.operations.without_keys(name));
        Point::request(role(route.from), role(route.to), &name)
    }

    /// The request that earlier versions took a burst for, if an arm waits for that.
    fn former_request(&self, route: Route, former: String, values: &[u8]) -> Option<Request> {
        let point = self.point(route, former.clone());
        self.arms.iter().any(|armed| armed.arm.point.matches(&point)).then(|| Request {
            id: FORMER_ID,
            name: "burst".to_owned(),
            former: FormerName::Other(former),
            has_effect: true,
            transaction: None,
            values: values.to_vec(),
        })
    }

    /// Offers the server's next burst after a call to the arms that match its former name. Returns
    /// whether it is held.
    fn former_reply(
        &mut self,
        key: (u64, u64),
        values: &[u8],
        hold: &dyn Fn() -> HeldMessage,
    ) -> bool {
        let Some((mut call, mut names, was_held)) = self.pending.remove(&key) else { return false };
        let matches = |armed: &Point| names.formerly_count_for(armed);
        let is_awaited = |armed: &Arc<ArmState>| {
            armed.filter.message == Message::Reply && matches(&armed.arm.point)
        };
        if call.ops.is_empty() && self.arms.iter().any(is_awaited) {
            Attribution { ops: call.ops, is_guess: call.is_guess } =
                self.operations.of_reply(values);
        }
        let is_held = self.offer(&call, matches, Message::Reply, hold);
        let is_complete = key.1 == FORMER_ID;
        if is_held || is_complete {
            (call.replied, call.status) = (Some(self.base.elapsed().into()), "reply".to_owned());
        }
        if is_complete {
            self.write(call);
        } else {
            // Its real reply may follow.
            names.has_former_reply = true;
            self.pending.insert(key, (call, names, was_held));
        }
        is_held
    }

    /// Returns whether it is held.
    fn request(&mut self, route: Route, request: Request, hold: &dyn Fn() -> HeldMessage) -> bool {
        let Request { id, name, former, has_effect, transaction, values } = request;
        let names = CallNames::new(name, former, |name| self.point(route, name));
        let during_start = !self.serving.contains(&route.from);
        let is_listed = id != FORMER_ID;
        let point = if is_listed {
            self.table.point(&names.current, during_start)
        } else {
            names.current.clone()
        };
        let mut call =
            Box::new(LoggedCall::new(point, route.from, route.to, self.base.elapsed().into()));
        if is_listed {
            self.table.count(call.caller, &call.point, call.sent, during_start);
        }
        if is_listed && has_effect && !self.table.effects.writes.contains(&call.point) {
            self.table.effects.writes.insert(call.point.clone());
        }
        if let Some(trace) = self.trace.as_mut().filter(|it| is_listed && it.len() < MAX_PENDING) {
            trace.push((names.current.clone(), has_effect));
        }
        self.calls += 1;
        (call.number, call.connection) = (self.calls, route.connection);
        (call.transaction, call.has_effect) = (transaction, has_effect);
        Attribution { ops: call.ops, is_guess: call.is_guess } = self.attribute(&call, &values);
        let is_held = self.offer(&call, |armed| names.count_for(armed), Message::Request, hold);
        for op in call.ops.iter().filter(|op| self.operations.open(**op).is_some()) {
            self.last_calls.entry(*op).or_default().insert(call.caller, (route.connection, id));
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
        if let Some((earlier, ..)) =
            self.pending.insert((route.connection, id), (call, names, is_held))
        {
            self.write(earlier);
        }
        is_held
    }

    /// The operations of a request. One without unique values has those of its transaction.
    fn attribute(&mut self, call: &LoggedCall, values: &[u8]) -> Attribution {
        let is_waiting = |op| {
            let last = self.last_calls.get(&op).and_then(|calls| calls.get(&call.caller));
            last.is_some_and(|last| self.pending.contains_key(last))
        };
        let own = self.operations.of_request((call.caller, &call.point), values, is_waiting);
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
        let Some((mut call, names, _)) = self.pending.remove(&(route.connection, reply.id)) else {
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
        let is_held = !reply.is_idle
            && self.offer(&call, |armed| names.count_for(armed), Message::Reply, hold);
        self.write(call);
        is_held
    }

    /// Counts a message for the arms that match it, up to the first one that holds it.
    fn offer(
        &mut self,
        call: &LoggedCall,
        matches: impl Fn(&Point) -> bool,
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
                && matches(&armed.arm.point)
                && !(filter.once_per_op && is_disturbed());
            counts.then(|| armed.count_call(call.caller)).flatten().map(|nth| (armed, nth))
        });
        let Some((armed, nth)) = due else { return false };
        let key_seed = call.ops.iter().find_map(|op| self.operations.open(*op)?.key_seed);
        let (number, callee, ops) = (call.number, call.callee, call.ops.clone());
        let held = HeldRequest { number, callee, message, segments: hold(), ops, key_seed };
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
mod tests {
    use danso_protocols::{Decoder, Side};

    use super::super::arm::{Arm, RequestFilter};
    use super::*;

    const APP: NodeId = NodeId(1);
    const BUS: NodeId = NodeId(2);

    /// Has an arm that only counts for each of these names of `app -> bus`.
    fn counting(names: &[&str], message: Message) -> Requests {
        let roles = BTreeMap::from([(APP, "app".to_owned()), (BUS, "bus".to_owned())]);
        let requests = Requests::new(roles, Instant::now(), None);
        for name in names {
            let (point, nodes) = (Point::request("app", "bus", name), vec![APP]);
            let arm = Arm { point, nodes, nth: u64::MAX, preceded_by: None, first_start: None };
            let filter = RequestFilter { message, ..RequestFilter::default() };
            requests.arm(Arc::new(ArmState::new(arm, filter)));
        }
        requests
    }

    /// Passes the turns of a NATS connection after the greeting, with `|` between segments. Returns
    /// the counts of the arms.
    fn talk(requests: &mut Requests, connection: u64, turns: &[&str]) -> Vec<u64> {
        let mut decoder = Decoder::default();
        let sides = [(Side::Server, BUS, APP), (Side::Client, APP, BUS)].into_iter().cycle();
        for ((side, from, to), turn) in sides.zip(["INFO {}\r\n"].iter().chain(turns)) {
            for mut text in turn.split('|') {
                while let (used, Some(event)) = decoder.feed(side, text.as_bytes()) {
                    text = &text[used..];
                    let route = Route { connection, from, to, is_opaque: false };
                    requests.message(route, event, &|| unreachable!());
                }
            }
        }
        lock(&requests.0).arms.iter().map(|armed| armed.count()).collect()
    }

    #[test]
    fn unanswered_calls_leave_room_for_the_replies_of_other_connections() {
        let mut requests = counting(&["PUB pay"], Message::Reply);
        let unanswered = "PUB a 0\r\n\r\n".repeat(MAX_OVERTAKEN as usize);
        for connection in 0..=MAX_PENDING as u64 / MAX_OVERTAKEN {
            talk(&mut requests, connection, &[&unanswered]);
        }
        assert_eq!(lock(&requests.0).pending.len(), MAX_PENDING + 1);
        let turns = ["PUB pay _INBOX.a 0\r\n\r\n", "MSG _INBOX.a 1 0\r\n\r\n"];
        assert_eq!(talk(&mut requests, 99, &turns), [1]);
    }

    #[test]
    fn pings_count_for_former_points_and_are_not_listed() {
        for message in [Message::Request, Message::Reply] {
            let mut requests = counting(&["*", "PING", "PUB*"], message);
            let turns = ["PING\r\n|PING\r\n", "PONG\r\n|PING\r\n", "PONG\r\n", "PONG\r\n"];
            assert_eq!(talk(&mut requests, 0, &turns), [2, 1, 0]);
            assert!(requests.rows().is_empty() && requests.effects().writes.is_empty());
            assert!(lock(&requests.0).pending.is_empty());
        }
    }

    #[test]
    fn the_next_burst_is_the_reply_only_for_former_points() {
        let names = ["*", "PUB*", "PUB pay INBOX", "PUB pay"];
        let (sent, reply) = ("PUB pay _INBOX.a 1\r\n|x\r\n", "MSG _INBOX.a 1 0\r\n\r\n");
        for (message, turns, counts) in [
            (Message::Request, &[sent, reply][..], [1, 1, 1, 1]),
            (Message::Reply, &[sent, reply], [1, 1, 1, 1]),
            (Message::Reply, &[sent, "PING\r\n"], [1, 1, 1, 0]),
            (Message::Reply, &[sent, "PING\r\n", "PONG\r\n", reply], [2, 1, 1, 1]),
            (Message::Reply, &["", "MSG a 1 b 0\r\n\r\n", "PUB b 0\r\n\r\n", reply], [1, 1, 0, 0]),
        ] {
            assert_eq!(talk(&mut counting(&names, message), 0, turns), counts, "{turns:?}");
        }
    }

    #[test]
    fn arms_count_calls_by_former_names_and_beyond_the_limit_of_names() {
        let [app, bus] = [1, 2].map(NodeId);
        let roles = BTreeMap::from([(app, "app".to_owned()), (bus, "bus".to_owned())]);
        let mut requests = Requests::new(roles, Instant::now(), None);
        let arms =
            ["app -> bus PUB done ACK", "app -> bus PUB last", "bus -> app MSG*", "* -> * *"];
        let arms = arms.map(|point| {
            let (point, nodes) = (point.parse().unwrap(), vec![app, bus]);
            let arm = Arm { point, nodes, nth: u64::MAX, preceded_by: None, first_start: None };
            let armed = Arc::new(ArmState::new(arm, RequestFilter::default()));
            requests.arm(Arc::clone(&armed));
            armed
        });
        let many = (0..400).map(|n| format!("PUB {}x 0\r\n\r\n", "job.".repeat(n)));
        let sent = format!("{}PUB last 0\r\n\r\n", String::from_iter(many));
        let mut decoder = Decoder::default();
        for (side, from, to, mut text) in [
            (Side::Server, bus, app, "INFO {}\r\nMSG jobs 1 done 0\r\n\r\n"),
            (Side::Client, app, bus, "PUB done 4\r\n+ACK\r\n"),
            (Side::Client, app, bus, &sent),
        ] {
            while let (used, Some(event)) = decoder.feed(side, text.as_bytes()) {
                text = &text[used..];
                let route = Route { connection: 0, from, to, is_opaque: false };
                requests.message(route, event, &|| unreachable!());
            }
        }
        assert_eq!(arms.map(|armed| armed.count()), [1; 4]);
        let shown = format!("{:?}", requests.rows());
        assert!(!shown.contains("ACK") && !shown.contains("last"));
    }
}

//! A node: a replica of the store, a part of the cache, and a proxy to the caches of other nodes.
//!
//! | request | response |
//! | --- | --- |
//! | `GET /cache/{key}` | as `GET /kv/{key}`, but the value may be as old as the bound |
//! | `POST /cache` with `{"keys":[k,…]}` or `{"prefix":p}` | 200 `{"value":{k:v,…}}`: those of the keys that exist, each as in a read of its own; or 503 `incomplete` |
//!
//! It answers all other requests as the [store](super::store) does. A read goes to the node that caches
//! the key. If this one has a value that is fresh enough, it returns it; otherwise it reads the store.
//! The age of a value counts from the beginning of that read, since the value may have been replaced at
//! any time after. A node that gets no answer from another one reads the store itself.
//!
//! For a list, all nodes that cache some of its keys are asked at the same time. If one of them does not
//! answer, there is no list: a part of it would look like a complete one.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, Value};
use serde::{Deserialize, Serialize};

use super::settings::{self, Bug, Policy};
use super::store::{Query, Store};
use crate::kit::http::Method;
use crate::kit::{self, Boot, Input, Now, Ready, Response, Ticket, json};
use crate::raft::encoded::Encoded;
use crate::raft::node::{Envelope, RecordOf};
use crate::raft::{Host, Service, Settings};

/// How long a node waits for another one, in ns.
const PEER_TIMEOUT: u64 = 100_000_000;
/// The first ticket of a node's own reads of the store. The shell counts from 0.
const FIRST_INTERNAL_TICKET: u64 = 1 << 63;

/// A message between nodes.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Message {
    /// From replica to replica.
    Store(Envelope<Encoded>),
    /// A client reads what the receiver caches.
    Read { number: u64, query: Query },
    /// The response for that client.
    Found {
        number: u64,
        status: u16,
        #[serde(with = "json")]
        body: Value,
    },
}

/// A cached response, and when it was requested from the store.
struct Entry {
    since: u64,
    response: Response,
}

/// What waits for a response.
enum Reader {
    /// A client of this node.
    Local(Ticket),
    /// A client of another one.
    Remote(NodeId, u64),
    /// A list for a client of this node.
    List(u64),
}

/// A read of the store.
struct Fetch {
    query: Query,
    since: u64,
    reader: Reader,
}

/// A read that another node was asked for, until the deadline.
struct RemoteRead {
    query: Query,
    reader: Reader,
    until: u64,
}

/// A list for a client of this node.
struct List {
    ticket: Ticket,
    /// The number of reads without a response.
    open: usize,
    values: BTreeMap<String, Value>,
    /// The error that one of the reads returned.
    failed: Option<Response>,
}

/// The response with these values.
fn listed(values: BTreeMap<String, Value>) -> Response {
    Response::ok(Value::from_entries([("value", Value::Map(values))]))
}

/// See the [module](self).
pub(crate) struct Proxy {
    id: NodeId,
    all: Vec<NodeId>,
    policy: Policy,
    store: Host<Store>,
    entries: BTreeMap<Query, Entry>,
    fetches: BTreeMap<Ticket, Fetch>,
    asked: BTreeMap<u64, RemoteRead>,
    lists: BTreeMap<u64, List>,
    next: u64,
    messages: Vec<(NodeId, Message)>,
    answers: Vec<(Ticket, Response)>,
}

impl Proxy {
    /// The node that caches a key.
    fn shard(&self, key: &str) -> NodeId {
        let sum: usize = key.bytes().map(usize::from).sum();
        self.all[sum % self.all.len()]
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// A client of this node reads several keys.
    fn list(&mut self, now: Now, ticket: Ticket, body: &Value) -> Result<(), Response> {
        let wrong = || Response::bad("the body must be {\"keys\":[\"a\"]} or {\"prefix\":\"a\"}");
        let fields = body.map().filter(|fields| fields.len() == 1).ok_or_else(wrong)?;
        let reads: Vec<(NodeId, Query)> = match (fields.get("keys"), fields.get("prefix")) {
            (Some(Value::List(keys)), _) => {
                let read = |key: &Value| {
                    let key = key.str()?;
                    Some((self.shard(key), Query::Key(key.to_owned())))
                };
                keys.iter().map(read).collect::<Option<_>>().ok_or_else(wrong)?
            }
            (_, Some(Value::Str(prefix))) => {
                self.all.iter().map(|node| (*node, Query::Prefix(prefix.clone()))).collect()
            }
            _ => return Err(wrong()),
        };
        let number = self.number();
        let list = List { ticket, open: reads.len(), values: BTreeMap::new(), failed: None };
        self.lists.insert(number, list);
        for (node, query) in reads {
            self.read(now, node, query, Reader::List(number));
        }
        Ok(())
    }

    /// Reads what a node caches.
    fn read(&mut self, now: Now, node: NodeId, query: Query, reader: Reader) {
        if node == self.id {
            return self.look_up(now, query, reader);
        }
        let number = self.number();
        self.messages.push((node, Message::Read { number, query: query.clone() }));
        self.asked.insert(number, RemoteRead { query, reader, until: now.mono + PEER_TIMEOUT });
    }

    /// Reads what this node caches.
    fn look_up(&mut self, now: Now, query: Query, reader: Reader) {
        if let Some(entry) = self.entries.get_mut(&query) {
            let forgotten =
                self.policy.bug != Some(Bug::AbsentForever) || entry.response.status == 200;
            if now.mono < entry.since + self.policy.ttl || !forgotten {
                if self.policy.bug == Some(Bug::SlidingTtl) {
                    entry.since = now.mono;
                }
                let response = entry.response.clone();
                return self.answer(reader, &query, response);
            }
        }
        self.fetch(now, query, reader);
    }

    /// Reads the store.
    fn fetch(&mut self, now: Now, query: Query, reader: Reader) {
        let ticket = Ticket(FIRST_INTERNAL_TICKET + self.number());
        let request = query.request();
        self.fetches.insert(ticket, Fetch { query, since: now.mono, reader });
        kit::Node::step(&mut self.store, now, Input::Request(ticket, request));
    }

    fn answer(&mut self, reader: Reader, query: &Query, response: Response) {
        match reader {
            Reader::Local(ticket) => self.answers.push((ticket, response)),
            Reader::Remote(node, number) => {
                let Response { status, body } = response;
                self.messages.push((node, Message::Found { number, status, body }));
            }
            Reader::List(number) => {
                // Otherwise another read of the list has failed.
                let Some(list) = self.lists.get_mut(&number) else { return };
                list.open -= 1;
                match query.values(&response) {
                    Some(values) => list.values.extend(values),
                    None if self.policy.bug == Some(Bug::PartialList) => {}
                    None => list.failed = Some(response),
                }
            }
        }
    }

    /// The store has answered.
    fn fetched(&mut self, ticket: Ticket, mut response: Response) {
        let Some(Fetch { query, since, reader }) = self.fetches.remove(&ticket) else {
            return self.answers.push((ticket, response));
        };
        if let (Query::Prefix(_), Some(mut values)) = (&query, query.values(&response)) {
            // Other nodes cache the other keys.
            values.retain(|key, _| self.shard(key) == self.id);
            response = listed(values);
        }
        // Anything else is an error.
        if matches!(response.status, 200 | 404) {
            self.entries.insert(query.clone(), Entry { since, response: response.clone() });
        }
        self.answer(reader, &query, response);
    }

    /// Ends the reads that other nodes have not answered in time.
    fn expire_remote_reads(&mut self, now: Now) {
        while let Some(due) = self.asked.first_entry().filter(|it| it.get().until <= now.mono) {
            let RemoteRead { query, reader, .. } = due.remove();
            match reader {
                Reader::List(_) => {
                    let response = Response::error(503, "incomplete", true);
                    self.answer(reader, &query, response);
                }
                _ => self.fetch(now, query, reader),
            }
        }
    }
}

impl kit::Node for Proxy {
    type Settings = (Settings, Policy);
    type Message = Message;
    type Record = RecordOf<Encoded>;

    const NAME: &'static str = Store::NAME;

    fn settings(options: &BTreeMap<String, Value>) -> Result<Self::Settings, String> {
        settings::checked(options)
    }

    fn fsync((settings, _): &Self::Settings) -> bool {
        settings.fsync
    }

    fn new(boot: Boot<Self::Settings>, records: Vec<Self::Record>, now: Now) -> Proxy {
        let Boot { id, all, settings: (settings, policy), rng, start } = boot;
        let settings = (settings, Default::default());
        let store = Boot { id, all: all.clone(), settings, rng, start };
        Proxy {
            id,
            all,
            policy,
            store: Host::new(store, records, now),
            entries: BTreeMap::new(),
            fetches: BTreeMap::new(),
            asked: BTreeMap::new(),
            lists: BTreeMap::new(),
            // No answer to a question from before a restart is mistaken for another one.
            next: u64::from(start) << 32,
            messages: Vec::new(),
            answers: Vec::new(),
        }
    }

    fn step(&mut self, now: Now, input: Input<Message>) {
        match input {
            Input::Request(ticket, request) => match request.route() {
                (Method::Get, path) if path.len() == 2 && path[0] == "cache" => {
                    let (node, query) = (self.shard(path[1]), Query::Key(path[1].to_owned()));
                    self.read(now, node, query, Reader::Local(ticket));
                }
                (Method::Post, path) if path == ["cache"] => {
                    if let Err(refused) = self.list(now, ticket, &request.body) {
                        self.answers.push((ticket, refused));
                    }
                }
                _ => self.store.step(now, Input::Request(ticket, request)),
            },
            Input::Message(from, Message::Store(envelope)) => {
                self.store.step(now, Input::Message(from, envelope));
            }
            Input::Message(from, Message::Read { number, query }) => {
                self.look_up(now, query, Reader::Remote(from, number));
            }
            Input::Message(_, Message::Found { number, status, body }) => {
                // Otherwise it is too late.
                if let Some(RemoteRead { query, reader, .. }) = self.asked.remove(&number) {
                    self.answer(reader, &query, Response { status, body });
                }
            }
        }
    }

    fn ready(&mut self, now: Now) -> Ready<Message, Self::Record> {
        self.expire_remote_reads(now);
        let ready = self.store.ready(now);
        for (ticket, response) in ready.answers {
            self.fetched(ticket, response);
        }
        let done = self.lists.extract_if(.., |_, list| list.open == 0 || list.failed.is_some());
        let response = |list: List| list.failed.unwrap_or_else(|| listed(list.values));
        self.answers.extend(done.map(|(_, list)| (list.ticket, response(list))));
        let mut messages = std::mem::take(&mut self.messages);
        let of_store = ready.messages.into_iter();
        messages.extend(of_store.map(|(to, envelope)| (to, Message::Store(envelope))));
        Ready {
            lines: ready.lines,
            records: ready.records,
            messages,
            answers: std::mem::take(&mut self.answers),
            notices: ready.notices,
        }
    }

    fn due(&self) -> u64 {
        let first = self.asked.first_key_value().map_or(u64::MAX, |(_, asked)| asked.until);
        first.min(self.store.due())
    }

    fn status(&self) -> Value {
        self.store.status()
    }

    fn health(&self) -> Result<(), String> {
        self.store.health()
    }

    fn compact(&self) -> Vec<Self::Record> {
        self.store.compact()
    }
}

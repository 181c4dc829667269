//! A node: a replica of the name table, blocks, and the reads and writes of its clients.
//!
//! | request | response |
//! | --- | --- |
//! | `PUT /files/{file}` with `{"records":[…]}` | 200 `{}`, 409 `superseded` or 503 `busy` |
//! | `GET /files/{file}` | 200 `{"records":[…]}` or 404 `absent` |
//!
//! Any node accepts any request. A write opens the file, stores one block after the other on enough
//! nodes, and closes the file. A read looks up the blocks and collects them.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{NodeId, Value};

use super::message::{BlockId, Message, Record};
use super::names::Names;
use super::pending::{MetadataRequest, Read, Write};
use super::settings::{Bug, OPTIONS, PLANTED_BUGS};
use crate::kit::http::Method;
use crate::kit::{self, Boot, Input, Now, Ready, Request, Response, Ticket};
use crate::raft::{Host, Service, Settings};

/// The number of records in a block.
const BLOCK_RECORDS: usize = 4;
/// The number of nodes that must have a block before its file is closed.
const REPLICATION_FACTOR: usize = 2;
/// How long a node waits for others, in ns.
const PEER_TIMEOUT: u64 = 400_000_000;
/// How long a write waits for copies with the bug [`Bug::CloseEarly`], in ns.
const EARLY_CLOSE_TIMEOUT: u64 = 20_000_000;
/// The first ticket of a node's own requests to the name table. The shell counts from 0.
const FIRST_INTERNAL_TICKET: u64 = 1 << 63;

/// See the [module](self).
pub(crate) struct FileNode {
    id: NodeId,
    others: Vec<NodeId>,
    bug: Option<Bug>,
    names: Host<Names>,
    blocks: BTreeMap<BlockId, Vec<i64>>,
    steps: BTreeMap<Ticket, MetadataRequest>,
    writes: BTreeMap<u64, Write>,
    reads: BTreeMap<u64, Read>,
    next: u64,
    records: Vec<Record>,
    messages: Vec<(NodeId, Message)>,
    answers: Vec<(Ticket, Response)>,
}

/// The file that a request is about.
fn file(request: &Request) -> String {
    request.path.get(1).cloned().unwrap_or_default()
}

impl FileNode {
    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    fn send(&mut self, message: impl Fn() -> Message) {
        self.messages.extend(self.others.iter().map(|node| (*node, message())));
    }

    /// Sends a request to the name table.
    fn request_metadata(&mut self, now: Now, step: MetadataRequest, request: Request) {
        let ticket = Ticket(FIRST_INTERNAL_TICKET + self.number());
        self.steps.insert(ticket, step);
        kit::Node::step(&mut self.names, now, Input::Request(ticket, request));
    }

    fn request(&mut self, now: Now, ticket: Ticket, request: Request) {
        let names = |method, action: Option<&str>| Request {
            method,
            path: ["names".to_owned(), file(&request)]
                .into_iter()
                .chain(action.map(str::to_owned))
                .collect(),
            query: BTreeMap::new(),
            body: Value::Nil,
        };
        if request.method == Method::Get {
            let ask = names(Method::Get, None);
            return self.request_metadata(
                now,
                MetadataRequest::Lookup(ticket, file(&request)),
                ask,
            );
        }
        if records(&request.body).is_none() {
            let wrong = Response::bad("the body needs integers, as in {\"records\":[1,2]}");
            return self.answers.push((ticket, wrong));
        }
        let open = names(Method::Post, Some("open"));
        self.request_metadata(now, MetadataRequest::Open(ticket, request), open);
    }

    /// The name table has answered.
    fn answered(&mut self, now: Now, ticket: Ticket, response: Response) {
        let number = |name| response.body.get(name).and_then(Value::int).map(i64::unsigned_abs);
        match self.steps.remove(&ticket) {
            None => self.answers.push((ticket, response)),
            Some(MetadataRequest::Close(ticket)) => self.answers.push((ticket, response)),
            Some(MetadataRequest::Open(ticket, request)) => match number("generation") {
                Some(generation) => self.store(now, ticket, request, generation),
                // Whatever became of it, nothing was written.
                None => {
                    let error = response.body.get("error").and_then(Value::str).unwrap_or("busy");
                    self.answers.push((ticket, Response::error(503, error, true)));
                }
            },
            Some(MetadataRequest::Lookup(ticket, file)) => {
                match (number("generation"), number("blocks")) {
                    (Some(generation), Some(blocks)) => {
                        self.collect(now, ticket, &file, generation, blocks as usize);
                    }
                    _ => self.answers.push((ticket, response)),
                }
            }
        }
    }

    /// Begins to store the blocks of a file.
    fn store(&mut self, now: Now, ticket: Ticket, request: Request, generation: u64) {
        let number = self.number();
        let content = records(&request.body).unwrap_or_default();
        let blocks = content.chunks(BLOCK_RECORDS).map(<[i64]>::to_vec).collect();
        let timeout =
            if self.bug == Some(Bug::CloseEarly) { EARLY_CLOSE_TIMEOUT } else { PEER_TIMEOUT };
        let (until, copies) = (now.mono + timeout, BTreeSet::new());
        let write = Write { ticket, request, generation, blocks, stored: 0, copies, until };
        self.writes.insert(number, write);
        self.store_next(now, number);
    }

    /// Stores the next block of a file on all nodes, or closes the file after the last one.
    fn store_next(&mut self, now: Now, number: u64) {
        let Some(write) = self.writes.get(&number) else { return };
        let Some(records) = write.blocks.get(write.stored).cloned() else {
            if let Some(write) = self.writes.remove(&number) {
                self.close(now, write);
            }
            return;
        };
        let block = BlockId(file(&write.request), write.generation, write.stored);
        self.send(|| Message::Store { number, block: block.clone(), records: records.clone() });
        let place = block.2;
        self.keep(block, records);
        self.stored(now, number, place, self.id);
    }

    fn keep(&mut self, block: BlockId, records: Vec<i64>) {
        self.records.push(Record::Block(block.clone(), records.clone()));
        self.blocks.insert(block, records);
    }

    /// A node has a block of a write.
    fn stored(&mut self, now: Now, number: u64, place: usize, node: NodeId) {
        let needed = REPLICATION_FACTOR.min(self.others.len() + 1);
        let Some(write) = self.writes.get_mut(&number).filter(|write| write.stored == place) else {
            return;
        };
        write.copies.insert(node);
        if write.copies.len() >= needed {
            write.stored += 1;
            write.copies.clear();
            self.store_next(now, number);
        }
    }

    /// Closes a file with the blocks that are stored.
    fn close(&mut self, now: Now, write: Write) {
        let Write { ticket, request, generation, stored, .. } = write;
        let int = |n: u64| Value::Int(i64::try_from(n).unwrap_or(i64::MAX));
        let close = Request {
            method: Method::Post,
            path: vec!["names".to_owned(), file(&request), "close".to_owned()],
            query: request.query,
            body: Value::from_entries([
                ("generation", int(generation)),
                ("blocks", int(stored as u64)),
            ]),
        };
        self.request_metadata(now, MetadataRequest::Close(ticket), close);
    }

    /// Collects the blocks of a file.
    fn collect(&mut self, now: Now, ticket: Ticket, file: &str, generation: u64, count: usize) {
        let number = self.number();
        let mut blocks = Vec::new();
        for place in 0..count {
            let block = BlockId(file.to_owned(), generation, place);
            let found = self.find(&block);
            if found.is_none() {
                self.send(|| Message::Fetch { number, block: block.clone() });
            }
            blocks.push(found);
        }
        self.reads.insert(number, Read { ticket, blocks, until: now.mono + PEER_TIMEOUT });
        self.answer_if_complete(number);
    }

    /// A block that this node has.
    fn find(&self, block: &BlockId) -> Option<Vec<i64>> {
        if self.bug == Some(Bug::AnyGeneration) {
            let same = |other: &&BlockId| other.0 == block.0 && other.2 == block.2;
            return self.blocks.keys().rfind(same).map(|newest| self.blocks[newest].clone());
        }
        self.blocks.get(block).cloned()
    }

    fn answer_if_complete(&mut self, number: u64) {
        let Some(read) = self.reads.get(&number) else { return };
        if read.blocks.iter().all(Option::is_some)
            && let Some(read) = self.reads.remove(&number)
        {
            let records = read.blocks.into_iter().flatten().flatten().map(Value::Int).collect();
            let body = Value::from_entries([("records", Value::List(records))]);
            self.answers.push((read.ticket, Response::ok(body)));
        }
    }

    /// Ends the reads and writes for which other nodes have not answered in time.
    fn expire(&mut self, now: Now) {
        for (_, read) in self.reads.extract_if(.., |_, read| read.until <= now.mono) {
            self.answers.push((read.ticket, Response::error(503, "no-replica", true)));
        }
        let late: Vec<Write> = self
            .writes
            .extract_if(.., |_, write| write.until <= now.mono)
            .map(|(_, w)| w)
            .collect();
        for write in late {
            if self.bug == Some(Bug::CloseEarly) && write.stored > 0 {
                self.close(now, write);
            } else {
                // The file was not closed, so its content is what it was.
                self.answers.push((write.ticket, Response::error(503, "no-replicas", true)));
            }
        }
    }

    fn message(&mut self, now: Now, from: NodeId, message: Message) {
        match message {
            Message::Names(envelope) => {
                kit::Node::step(&mut self.names, now, Input::Message(from, envelope));
            }
            Message::Store { number, block, records } => {
                let place = block.2;
                self.keep(block, records);
                self.messages.push((from, Message::Stored { number, place }));
            }
            Message::Stored { number, place } => self.stored(now, number, place, from),
            Message::Fetch { number, block } => {
                if let Some(records) = self.find(&block) {
                    let found = Message::Found { number, place: block.2, records };
                    self.messages.push((from, found));
                }
            }
            Message::Found { number, place, records } => {
                if let Some(block) =
                    self.reads.get_mut(&number).and_then(|read| read.blocks.get_mut(place))
                {
                    *block = Some(records);
                    self.answer_if_complete(number);
                }
            }
        }
    }
}

/// The records in the body of a write.
fn records(body: &Value) -> Option<Vec<i64>> {
    body.get("records")?.list()?.iter().map(Value::int).collect()
}

impl kit::Node for FileNode {
    type Settings = (Settings, Option<Bug>);
    type Message = Message;
    type Record = Record;

    const NAME: &'static str = Names::NAME;

    fn settings(options: &BTreeMap<String, Value>) -> Result<Self::Settings, String> {
        Settings::with_bug(OPTIONS, &PLANTED_BUGS, options)
    }

    fn fsync((settings, _): &Self::Settings) -> bool {
        settings.fsync
    }

    fn new(boot: Boot<Self::Settings>, records: Vec<Record>, now: Now) -> FileNode {
        let Boot { id, all, settings: (settings, bug), rng, start } = boot;
        let others = all.iter().copied().filter(|node| *node != id).collect();
        let (mut blocks, mut table) = (BTreeMap::new(), Vec::new());
        for record in records {
            match record {
                Record::Names(record) => table.push(record),
                Record::Block(block, records) => drop(blocks.insert(block, records)),
            }
        }
        let names = Boot { id, all, settings: (settings, ()), rng, start };
        FileNode {
            id,
            others,
            bug,
            names: Host::new(names, table, now),
            blocks,
            steps: BTreeMap::new(),
            writes: BTreeMap::new(),
            reads: BTreeMap::new(),
            // No answer to a question from before a restart is mistaken for another one.
            next: u64::from(start) << 32,
            records: Vec::new(),
            messages: Vec::new(),
            answers: Vec::new(),
        }
    }

    fn step(&mut self, now: Now, input: Input<Message>) {
        match input {
            Input::Message(from, message) => self.message(now, from, message),
            Input::Request(ticket, request) => match request.route() {
                (Method::Get | Method::Put, path) if path.len() == 2 && path[0] == "files" => {
                    self.request(now, ticket, request);
                }
                _ => self.names.step(now, Input::Request(ticket, request)),
            },
        }
    }

    fn ready(&mut self, now: Now) -> Ready<Message, Record> {
        self.expire(now);
        let mut all = Ready::default();
        loop {
            let ready = self.names.ready(now);
            all.lines.extend(ready.lines);
            all.notices.extend(ready.notices);
            all.records.extend(ready.records.into_iter().map(Record::Names));
            let messages = ready.messages.into_iter();
            all.messages.extend(messages.map(|(to, envelope)| (to, Message::Names(envelope))));
            if ready.answers.is_empty() {
                break;
            }
            // An answer can lead to the next request to the name table.
            for (ticket, response) in ready.answers {
                self.answered(now, ticket, response);
            }
        }
        all.records.append(&mut self.records);
        all.messages.append(&mut self.messages);
        all.answers.append(&mut self.answers);
        all
    }

    fn due(&self) -> u64 {
        let writes = self.writes.values().map(|write| write.until);
        let first = writes.chain(self.reads.values().map(|read| read.until)).min();
        first.unwrap_or(u64::MAX).min(self.names.due())
    }

    fn status(&self) -> Value {
        self.names.status()
    }

    fn health(&self) -> Result<(), String> {
        self.names.health()
    }

    fn compact(&self) -> Vec<Record> {
        let blocks = self.blocks.iter();
        let blocks = blocks.map(|(block, records)| Record::Block(block.clone(), records.clone()));
        blocks.chain(self.names.compact().into_iter().map(Record::Names)).collect()
    }
}

//! A whole node without its shell: acceptor, proposers, and incoming requests.

use std::collections::{BTreeMap, VecDeque};

use danso_vocab::{NodeId, Rng, Value};
use serde::{Deserialize, Serialize};

use super::acceptor::{Acceptor, Record, Reply};
use super::ballot::Ballot;
use super::proposer::{AcceptorRequest, Change, Effects, Proposer};
use super::register::{ChangeId, Register};
use super::settings::Settings;
use crate::kit::register::{Action, parse_request};
use crate::kit::{Boot, Input, Node, Now, Ready, Ticket};

/// A message between nodes about a key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Message {
    key: String,
    ballot: Ballot,
    says: Body,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Body {
    Prepare,
    Accept(Register),
    Reply(Reply),
}

/// A node.
pub(crate) struct Paxos {
    id: NodeId,
    all: Vec<NodeId>,
    settings: Settings,
    start: u32,
    rng: Rng,
    acceptor: Acceptor,
    /// The proposers of all keys with requests in progress.
    proposers: BTreeMap<String, Proposer>,
    changes: u64,
    /// Messages from this node to itself.
    own: VecDeque<Message>,
    ready: Ready<Message, Record>,
}

impl Node for Paxos {
    type Settings = Settings;
    type Message = Message;
    type Record = Record;

    const NAME: &'static str = "paxos-register";

    fn settings(options: &BTreeMap<String, Value>) -> Result<Settings, String> {
        Ok(Settings::new(options)?.0)
    }

    fn fsync(settings: &Settings) -> bool {
        settings.fsync
    }

    fn new(boot: Boot<Settings>, records: Vec<Record>, _: Now) -> Paxos {
        Paxos {
            id: boot.id,
            all: boot.all,
            settings: boot.settings,
            start: boot.start,
            rng: boot.rng,
            acceptor: Acceptor::new(boot.settings.bug, records),
            proposers: BTreeMap::new(),
            changes: 0,
            own: VecDeque::new(),
            ready: Ready::default(),
        }
    }

    fn step(&mut self, now: Now, input: Input<Message>) {
        match input {
            Input::Request(ticket, request) => match parse_request(&request) {
                Ok((key, action)) => self.propose(now.mono, ticket, key, action),
                Err(refused) => self.ready.answer(ticket, refused),
            },
            Input::Message(from, message) => self.receive(now.mono, from, message),
        }
    }

    fn ready(&mut self, now: Now) -> Ready<Message, Record> {
        let due: Vec<String> = self
            .proposers
            .iter()
            .filter(|(_, proposer)| proposer.due() <= now.mono)
            .map(|(key, _)| key.clone())
            .collect();
        due.into_iter().for_each(|key| self.tick(now.mono, key));
        // Messages to itself need not wait: the shell sends nothing before the records are on disk.
        while let Some(message) = self.own.pop_front() {
            self.receive(now.mono, self.id, message);
        }
        self.proposers.retain(|_, proposer| !proposer.is_idle());
        std::mem::take(&mut self.ready)
    }

    fn due(&self) -> u64 {
        self.proposers.values().map(Proposer::due).min().unwrap_or(u64::MAX)
    }

    fn status(&self) -> Value {
        Value::from_entries([
            ("id", self.id.to_string().into()),
            ("registers", (self.acceptor.len() as i64).into()),
            ("proposals", (self.proposers.len() as i64).into()),
        ])
    }

    fn compact(&self) -> Vec<Record> {
        self.acceptor.records()
    }
}

impl Paxos {
    fn propose(&mut self, now: u64, ticket: Ticket, key: &str, action: Action) {
        self.changes += 1;
        let id = ChangeId(self.id.0, self.start, self.changes);
        let deadline = now + self.settings.request_timeout;
        let change = Change::new(ticket, id, action, deadline);
        self.proposers.entry(key.to_owned()).or_default().add(change);
    }

    fn receive(&mut self, now: u64, from: NodeId, Message { key, ballot, says }: Message) {
        let ready = &mut self.ready;
        let reply = match says {
            Body::Prepare => {
                self.acceptor.prepare(&key, ballot, &mut ready.records, &mut ready.notices)
            }
            Body::Accept(register) => {
                self.acceptor.accept(&key, ballot, register, &mut ready.records)
            }
            Body::Reply(reply) => return self.on_reply(now, from, key, (ballot, reply)),
        };
        self.send(from, Message { key, ballot, says: Body::Reply(reply) });
    }

    fn on_reply(&mut self, now: u64, from: NodeId, key: String, said: (Ballot, Reply)) {
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        let mut effects = Effects::default();
        let chance = (&self.settings, &mut self.rng);
        proposer.on_reply(now, &self.all, from, said, chance, &mut effects);
        self.apply_effects(&key, effects);
        // If the message ended a ballot, the next one can begin.
        self.tick(now, key);
    }

    fn tick(&mut self, now: u64, key: String) {
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        let mut effects = Effects::default();
        let promised = self.acceptor.promised(&key);
        let chance = (&self.settings, &mut self.rng);
        proposer.tick(now, (self.id, &self.all), promised, chance, &mut effects);
        self.apply_effects(&key, effects);
    }

    fn apply_effects(&mut self, key: &str, effects: Effects) {
        self.ready.answers.extend(effects.answers);
        for (to, ask) in effects.requests {
            let (ballot, says) = match ask {
                AcceptorRequest::Prepare(ballot) => (ballot, Body::Prepare),
                AcceptorRequest::Accept(ballot, register) => (ballot, Body::Accept(register)),
            };
            self.send(to, Message { key: key.to_owned(), ballot, says });
        }
    }

    fn send(&mut self, to: NodeId, message: Message) {
        if to == self.id {
            self.own.push_back(message);
        } else {
            self.ready.messages.push((to, message));
        }
    }
}

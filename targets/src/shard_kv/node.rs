//! A node: a replica of every group, and a coordinator.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, Value};

use super::coordinator::Coordinator;
use super::group::Group;
use super::reply::Reply;
use super::resolver::{self, Resolver};
use super::settings::{Bug, ORACLE, Rules, Settings};
use crate::kit::http::Method;
use crate::kit::{self, Boot, Now, Request, Response, Ticket, txn};
use crate::raft::Machine;
use crate::raft::answer::Answer;
use crate::raft::core::{Restored, Role};
use crate::raft::host::line;
use crate::raft::node::{self, Envelope, Input, Node, RecordOf, RequestOf};
use crate::raft::settings::Limits;

/// A node.
pub(crate) struct ShardKv {
    id: NodeId,
    rules: Vec<Rules>,
    groups: Vec<Node<Group>>,
    coordinator: Coordinator,
    resolver: Resolver,
    refused: Vec<(Ticket, Response)>,
}

impl kit::Node for ShardKv {
    type Settings = Settings;
    /// A message, and the number of its group.
    type Message = (usize, Envelope<Group>);
    type Record = (usize, RecordOf<Group>);

    const NAME: &'static str = "shard-kv";

    fn settings(options: &BTreeMap<String, Value>) -> Result<Settings, String> {
        Ok(Settings::new(options)?.0)
    }

    fn fsync(settings: &Settings) -> bool {
        settings.raft.fsync
    }

    fn new(boot: Boot<Settings>, records: Vec<Self::Record>, now: Now) -> ShardKv {
        let Boot { id, all, settings, rng, start } = boot;
        let peers: Vec<NodeId> = all.into_iter().filter(|n| *n != id).collect();
        let mut logs = BTreeMap::<usize, Vec<RecordOf<Group>>>::new();
        for (group, record) in records {
            logs.entry(group).or_default().push(record);
        }
        // The coordinator repeats its requests, so a group need not wait longer than one attempt.
        let request_timeout = settings.raft.attempt_timeout;
        let limits = Limits { request_timeout, ..settings.raft.limits(start) };
        let rules = settings.rules();
        let group = |rules: &Rules| {
            let config = settings.raft.config(id, peers.clone());
            let restored = Restored::from(logs.remove(&rules.group).unwrap_or_default());
            let rng = rng.split(&format!("group {}", rules.group));
            Node::new(config, limits, rules.clone(), rng, restored, now)
        };
        ShardKv {
            id,
            groups: rules.iter().map(group).collect(),
            rules,
            resolver: Resolver::new(&settings),
            coordinator: Coordinator::new(settings, rng.split("coordinator"), id, start),
            refused: Vec::new(),
        }
    }

    fn step(&mut self, now: Now, input: kit::Input<Self::Message>) {
        match input {
            kit::Input::Message(from, (group, envelope)) => {
                if let Some(group) = self.groups.get_mut(group) {
                    group.step(now, Input::Envelope(from, envelope));
                }
            }
            kit::Input::Request(ticket, request) => match parse_request(&request) {
                Ok(ops) => self.coordinator.request(now.mono, ticket, ops),
                Err(response) => self.refused.push((ticket, response)),
            },
        }
    }

    fn ready(&mut self, now: Now) -> kit::Ready<Self::Message, Self::Record> {
        let mut ready = kit::Ready::default();
        self.coordinator.tick(now.mono);
        self.resolver.tick(now.mono, &self.groups);
        loop {
            self.pass_on_calls(now);
            for group in 0..self.groups.len() {
                let output = self.groups[group].ready(now);
                for event in &output.events {
                    let after = event.is_logged_after_send();
                    let lines = if after { &mut ready.notices } else { &mut ready.lines };
                    lines.push(format!("group {group} {}", line(event)));
                }
                ready.records.extend(output.records.into_iter().map(|record| (group, record)));
                let envelopes = output.envelopes.into_iter();
                ready.messages.extend(envelopes.map(|(to, envelope)| (to, (group, envelope))));
                for (number, answer) in output.answers {
                    self.answered(now, number, answer);
                }
            }
            if self.coordinator.calls.is_empty() && self.resolver.calls.is_empty() {
                break;
            }
        }
        ready.answers = std::mem::take(&mut self.coordinator.answers);
        ready.answers.append(&mut self.refused);
        ready
    }

    fn due(&self) -> u64 {
        let groups = self.groups.iter().map(Node::due).min().unwrap_or(u64::MAX);
        groups.min(self.coordinator.due()).min(self.resolver.due())
    }

    fn status(&self) -> Value {
        let leads = |group: &Node<Group>| group.status().role == Role::Leader;
        let role = if leads(&self.groups[ORACLE]) { "leader" } else { "follower" };
        let shards = self.groups.iter().enumerate().skip(ORACLE + 1);
        let shards = shards.filter_map(|(number, group)| {
            let range = group.machine().shard.range(&self.rules[number])?;
            let end = range.end.as_ref().map_or(Value::Nil, |(end, _)| end.as_str().into());
            let range = [
                ("from", range.start.as_str().into()),
                ("to", end),
                ("leader", leads(group).into()),
            ];
            Some((number.to_string(), Value::from_entries(range)))
        });
        Value::from_entries([
            ("id", self.id.to_string().into()),
            ("role", role.into()),
            ("shards", Value::Map(shards.collect())),
            ("transactions", Value::Int(self.coordinator.len() as i64)),
        ])
    }

    fn health(&self) -> Result<(), String> {
        match self.groups.iter().position(|group| !group.status().serving) {
            Some(group) => Err(format!("group {group} has no leader yet")),
            None => Ok(()),
        }
    }

    fn compact(&self) -> Vec<Self::Record> {
        let groups = self.groups.iter().enumerate();
        let records = |(number, group): (usize, &Node<Group>)| {
            group.compact().into_iter().map(move |record| (number, record))
        };
        groups.flat_map(records).collect()
    }
}

impl ShardKv {
    /// Passes the requests of the coordinator and the resolver to the groups.
    fn pass_on_calls(&mut self, now: Now) {
        let mut calls = std::mem::take(&mut self.coordinator.calls);
        calls.append(&mut self.resolver.calls);
        for (number, call) in calls {
            match self.read_own_replica(call.group, &call.request) {
                Some(reply) => self.answered(now, number, Answer::Reply(reply)),
                None => self.groups[call.group].step(now, Input::Request(number, call.request)),
            }
        }
    }

    /// The reply from this node's own replica, which may lag behind its leader: two of the bugs.
    fn read_own_replica(&self, group: usize, request: &RequestOf<Group>) -> Option<Reply> {
        let node::Request::Read(query) = request else { return None };
        let reads = match self.rules[group].bug {
            Some(Bug::StaleSnapshot) => group == ORACLE,
            Some(Bug::LaggingReplica) => group != ORACLE,
            _ => false,
        };
        reads.then(|| self.groups[group].machine().query(&self.rules[group], 0, query))
    }

    fn answered(&mut self, now: Now, number: u64, answer: Answer<Reply>) {
        if number >= resolver::FIRST_REQUEST_ID {
            self.resolver.answered(number, answer);
        } else {
            self.coordinator.answered(now.mono, number, answer);
        }
    }
}

/// Parses `POST /txn`.
fn parse_request(request: &Request) -> Result<Vec<txn::MicroOp>, Response> {
    match (request.method, request.route().1.as_slice()) {
        (Method::Post, ["txn"]) => txn::parse_request(request),
        _ => Err(Response::no_route()),
    }
}

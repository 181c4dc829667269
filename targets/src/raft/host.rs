//! Runs a [`Node`] in the shell of the [kit](crate::kit): requests and answers are HTTP, events are
//! log lines, and the shell provides the time.
//!
//! The lines a node writes to stderr, so that faults can wait for them:
//!
//! | line | written |
//! | --- | --- |
//! | `became candidate term=5`, `became follower term=5` | before it is persisted |
//! | `became leader term=5` | before the term's first entry is persisted or sent |
//! | `voted for n2 term=5` | when the vote is persisted and has been sent |
//! | `first commit index=121 term=5` | by a leader whose commit index has advanced in its term, after the waiting requests have been answered |
//! | `installed snapshot index=100` | before it is persisted |
//! | `skipped committed entry index=7: …` | when it applies an entry whose command it cannot parse |

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::ops::ControlFlow;

use danso_vocab::{NodeId, Value};

use super::answer::Answer;
use super::core::{Change, Event, Restored};
use super::encoded::{Encoded, InitialMachine, Json, Warnings};
use super::machine::{ClientRequest, Service};
use super::node::{Envelope, Input, Node, RecordOf, Request, Status};
use super::replica::Session;
use super::settings::Settings;
use crate::kit::http::Method;
use crate::kit::{self, Boot, Now, Response, Ticket};

/// A node in the shell, which replicates `M` as JSON.
pub(crate) struct Host<M> {
    pub(crate) node: Node<Encoded>,
    /// The entries and queries that its machine could not parse.
    warnings: Warnings,
    /// Responses that do not involve the node.
    refused: Vec<(Ticket, Response)>,
    machine: PhantomData<fn() -> M>,
}

impl<M: Service> kit::Node for Host<M> {
    type Settings = (Settings, M::Rules);
    type Message = Envelope<Encoded>;
    type Record = RecordOf<Encoded>;

    const NAME: &'static str = M::NAME;

    fn settings(options: &BTreeMap<String, Value>) -> Result<Self::Settings, String> {
        M::settings(options)
    }

    fn fsync((settings, _): &Self::Settings) -> bool {
        settings.fsync
    }

    fn new(boot: Boot<Self::Settings>, records: Vec<Self::Record>, now: Now) -> Host<M> {
        let Boot { id, all, settings: (settings, rules), rng, start } = boot;
        let boot = Boot { id, all, settings, rng, start };
        let machine = InitialMachine::new::<M>(rules);
        let warnings = machine.warnings();
        let node = begin(boot, machine, records, now);
        Host { node, warnings, refused: Vec::new(), machine: PhantomData }
    }

    fn step(&mut self, now: Now, input: kit::Input<Self::Message>) {
        match input {
            kit::Input::Message(from, envelope) => {
                self.node.step(now, Input::Envelope(from, envelope))
            }
            kit::Input::Request(ticket, request) => match parse_request::<M>(&request) {
                Ok(request) => self.node.step(now, Input::Request(ticket.0, request)),
                Err(response) => self.refused.push((ticket, response)),
            },
        }
    }

    fn ready(&mut self, now: Now) -> kit::Ready<Self::Message, Self::Record> {
        let mut ready = ready(&mut self.node, now, std::mem::take(&mut self.refused), result::<M>);
        ready.lines.extend(self.warnings.take());
        ready
    }

    fn due(&self) -> u64 {
        self.node.due()
    }

    fn status(&self) -> Value {
        value(&self.node.status())
    }

    fn health(&self) -> Result<(), String> {
        if self.node.status().serving { Ok(()) } else { Err("no leader yet".to_owned()) }
    }

    fn compact(&self) -> Vec<Self::Record> {
        self.node.compact()
    }
}

fn begin(
    boot: Boot<Settings>,
    machine: InitialMachine,
    records: Vec<RecordOf<Encoded>>,
    now: Now,
) -> Node<Encoded> {
    let peers: Vec<NodeId> = boot.all.into_iter().filter(|n| *n != boot.id).collect();
    let config = boot.settings.config(boot.id, peers);
    let limits = boot.settings.limits(boot.start);
    Node::new(config, limits, machine, boot.rng, Restored::from(records), now)
}

/// The response for a reply, or the command that must be applied before.
type Next = ControlFlow<Response, Json>;

fn result<M: Service>(reply: &Json) -> Next {
    let Ok(reply) = reply.read::<M::Reply>() else {
        // Another node sent it, so the command may have been applied.
        return ControlFlow::Break(Response::error(502, "bad-reply", false));
    };
    match M::next(&reply) {
        Some(command) => ControlFlow::Continue(Json::new(&command)),
        None => ControlFlow::Break(M::respond(reply)),
    }
}

fn ready(
    node: &mut Node<Encoded>,
    now: Now,
    mut answers: Vec<(Ticket, Response)>,
    result: fn(&Json) -> Next,
) -> kit::Ready<Envelope<Encoded>, RecordOf<Encoded>> {
    let ready = node.ready(now);
    let (after, before): (Vec<_>, Vec<_>) =
        ready.events.iter().partition(|event| event.is_logged_after_send());
    for (ticket, answer) in ready.answers {
        let response = match answer {
            Answer::Reply(reply) => match result(&reply) {
                ControlFlow::Continue(command) => {
                    let request = Request::Apply(command, None);
                    node.step(now, Input::Request(ticket, request));
                    continue;
                }
                ControlFlow::Break(response) => response,
            },
            Answer::Members(members) => {
                Response::ok(Value::from_entries([("members", names(members))]))
            }
            Answer::Refused(refusal) => refusal.response(),
        };
        answers.push((Ticket(ticket), response));
    }
    kit::Ready {
        lines: before.into_iter().map(line).collect(),
        records: ready.records,
        messages: ready.envelopes,
        answers,
        notices: after.into_iter().map(line).collect(),
    }
}

/// The status as the API shows it.
fn value(status: &Status) -> Value {
    let leader = status.leader.map_or(Value::Nil, |l| l.to_string().into());
    let int = |i: u64| Value::Int(i64::try_from(i).unwrap_or(i64::MAX));
    Value::from_entries([
        ("id", status.id.to_string().into()),
        ("role", status.role.word().into()),
        ("term", int(status.term)),
        ("leader", leader),
        ("serving", status.serving.into()),
        ("commit", int(status.commit)),
        ("applied", int(status.applied)),
        ("last", int(status.last)),
        ("snapshot", int(status.snapshot)),
        ("members", names(status.members.iter().map(|n| n.0))),
    ])
}

fn parse_request<M: Service>(request: &kit::Request) -> Result<Request<Json, Json>, Response> {
    if let ["members", node] = request.route().1.as_slice() {
        return change(request.method, node).map(Request::Change);
    }
    let session = session(&request.query)?;
    let parsed = match M::parse_request(request)? {
        ClientRequest::Command(command) => ClientRequest::Command(Json::new(&command)),
        ClientRequest::Query(query) => ClientRequest::Query(Json::new(&query)),
    };
    Ok(Request::new(parsed, session))
}

/// `PUT /members/3` and `DELETE /members/3`.
fn change(method: Method, node: &str) -> Result<Change, Response> {
    let number = node.parse::<NodeId>().map(|n| n.0).or_else(|_| node.parse());
    match (method, number) {
        (Method::Put, Ok(node)) => Ok(Change::Join(node)),
        (Method::Delete, Ok(node)) => Ok(Change::Leave(node)),
        (_, Ok(_)) => Err(Response::no_route()),
        (_, Err(_)) => Err(Response::bad(format!("`{node}` is not a node: write 3 or n3"))),
    }
}

fn names(nodes: impl IntoIterator<Item = u16>) -> Value {
    Value::List(nodes.into_iter().map(|n| NodeId(n).to_string().into()).collect())
}

/// Client and sequence number, if the request has them.
fn session(query: &BTreeMap<String, String>) -> Result<Option<Session>, Response> {
    match (query.get("client"), query.get("seq")) {
        (None, None) => Ok(None),
        (Some(client), Some(seq)) if !client.is_empty() => {
            let seq =
                seq.parse().map_err(|_| Response::bad(format!("seq `{seq}` is not a number")))?;
            Ok(Some(Session { client: client.clone(), seq }))
        }
        _ => Err(Response::bad("client and seq belong together: give both or neither")),
    }
}

/// The log line for an event.
pub(crate) fn line(event: &Event) -> String {
    match event {
        Event::Became(role, term) => format!("became {} term={term}", role.word()),
        Event::VotedFor(node, term) => format!("voted for {node} term={term}"),
        Event::Installed(index) => format!("installed snapshot index={index}"),
        Event::FirstCommit { index, term } => format!("first commit index={index} term={term}"),
    }
}

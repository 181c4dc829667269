//! A node: the coordinator if it is `n1`, else a participant.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, Value};

use super::accounts::{self, COORDINATOR};
use super::coordinator::{ClientRequest, Coordinator};
use super::message::{Message, Record};
use super::participant::Participant;
use super::settings::Settings;
use crate::kit::http::Method;
use crate::kit::{Boot, Input, Node, Now, Ready, Request, Response};

/// A node.
pub(crate) struct Member {
    id: NodeId,
    settings: Settings,
    role: Role,
    ready: Ready<Message, Record>,
}

enum Role {
    Coordinator(Box<Coordinator>),
    Participant(Box<Participant>),
}

impl Node for Member {
    type Settings = Settings;
    type Message = Message;
    type Record = Record;

    const NAME: &'static str = "two-phase";

    fn settings(options: &BTreeMap<String, Value>) -> Result<Settings, String> {
        Ok(Settings::new(options)?.0)
    }

    fn fsync(settings: &Settings) -> bool {
        settings.fsync
    }

    fn new(boot: Boot<Settings>, records: Vec<Record>, now: Now) -> Member {
        let Boot { id, all, settings, rng, start } = boot;
        let participants = accounts::participants(&all);
        let role = if id == COORDINATOR {
            let coordinator =
                Coordinator::new(settings, participants, rng, start, records, now.mono);
            Role::Coordinator(Box::new(coordinator))
        } else {
            let opening = accounts::opening(id, &participants, &settings);
            Role::Participant(Box::new(Participant::new(settings, opening, records, now.mono)))
        };
        Member { id, settings, role, ready: Ready::default() }
    }

    fn step(&mut self, now: Now, input: Input<Message>) {
        match (&mut self.role, input) {
            (Role::Coordinator(coordinator), Input::Message(from, message)) => {
                coordinator.receive(now.mono, from, message);
            }
            (Role::Participant(participant), Input::Message(_, message)) => {
                participant.receive(now.mono, message);
            }
            (Role::Coordinator(coordinator), Input::Request(ticket, request)) => {
                match parse_request(&request, self.settings.accounts) {
                    Ok(operation) => coordinator.request(now.mono, ticket, operation),
                    Err(refused) => self.ready.answer(ticket, refused),
                }
            }
            (Role::Participant(_), Input::Request(ticket, _)) => {
                let refused = Response::error(503, "not-coordinator", true);
                self.ready.answer(ticket, refused.with("leader", COORDINATOR.to_string()));
            }
        }
    }

    fn ready(&mut self, now: Now) -> Ready<Message, Record> {
        let mut answers = std::mem::take(&mut self.ready).answers;
        let mut ready = match &mut self.role {
            Role::Coordinator(coordinator) => {
                coordinator.tick(now.mono);
                std::mem::take(&mut coordinator.ready)
            }
            Role::Participant(participant) => {
                participant.tick(now.mono);
                std::mem::take(&mut participant.ready)
            }
        };
        ready.answers.append(&mut answers);
        ready
    }

    fn due(&self) -> u64 {
        match &self.role {
            Role::Coordinator(coordinator) => coordinator.due(),
            Role::Participant(participant) => participant.due(),
        }
    }

    fn status(&self) -> Value {
        match &self.role {
            Role::Coordinator(coordinator) => coordinator.status(self.id),
            Role::Participant(participant) => participant.status(self.id),
        }
    }

    fn compact(&self) -> Vec<Record> {
        match &self.role {
            Role::Coordinator(coordinator) => coordinator.records(),
            Role::Participant(participant) => participant.records(),
        }
    }
}

/// Parses `POST /transfer` with `{"from":0,"to":1,"amount":5}`, and `GET /accounts`.
fn parse_request(request: &Request, accounts: u64) -> Result<ClientRequest, Response> {
    let (method, path) = request.route();
    match (method, path.as_slice()) {
        (Method::Get, ["accounts"]) => Ok(ClientRequest::Read),
        (Method::Post, ["transfer"]) => {
            let number = |name: &str, max: u64| {
                let number = request.field(name)?.int().and_then(|n| u64::try_from(n).ok());
                number.filter(|n| *n <= max).ok_or_else(|| {
                    Response::bad(format!("`{name}` must be a number from 0 to {max}"))
                })
            };
            let (from, to) = (number("from", accounts - 1)?, number("to", accounts - 1)?);
            let amount = number("amount", u64::from(u32::MAX))? as i64;
            if from == to {
                return Err(Response::bad("`from` and `to` must be two accounts"));
            }
            Ok(ClientRequest::Transfer { from, to, amount })
        }
        _ => Err(Response::no_route()),
    }
}

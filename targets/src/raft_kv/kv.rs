//! The state machine: registers by key, and their HTTP interface.
//!
//! `docs/systems/targets.md` lists the requests and responses.
//!
//! Values are JSON without fractions. An absent key and a key with the value `null` are equivalent:
//! a compare-and-set from `null` creates a key, a write of `null` deletes it. In addition, it
//! returns the errors of [`crate::raft::answer`].

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};
use serde::{Deserialize, Serialize};

use super::settings::{self, Rules};
use crate::kit::http::Method;
use crate::kit::json::Held;
use crate::kit::txn::{self, MicroOp};
use crate::kit::{Request, Response, json};
use crate::raft::{ClientRequest, LogTime, Machine, Service, Settings};

/// A command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Command {
    /// Changes one key.
    Key { key: String, action: Action },
    /// Executes a transaction.
    Txn {
        /// The results of the operations that an earlier entry executed: with the bug `txn-split`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        done: Vec<MicroOp>,
        ops: Vec<MicroOp>,
    },
}

/// An action on a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Action {
    /// Sets the value.
    Put {
        #[serde(with = "json")]
        value: Value,
    },
    /// Sets the value to `new` if it is `old`.
    Cas {
        #[serde(with = "json")]
        old: Value,
        #[serde(with = "json")]
        new: Value,
    },
    /// Removes the key.
    Delete,
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    /// The value of a key.
    Value {
        #[serde(with = "json")]
        value: Value,
    },
    /// The key was changed.
    Done,
    /// The compare-and-set found another value and changed nothing.
    Mismatch,
    /// The results of a transaction, and its operations that were not executed yet.
    Txn {
        done: Vec<MicroOp>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        rest: Vec<MicroOp>,
    },
    /// The transaction appends to something that is not a list, and changed nothing.
    NotAList,
}

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Kv {
    values: BTreeMap<String, Held>,
}

impl Kv {
    /// The value of `key`; nil if it is absent.
    pub(crate) fn get(&self, key: &str) -> Value {
        self.values.get(key).map_or(Value::Nil, |held| held.0.clone())
    }

    /// The values of all keys that begin with this text.
    pub(crate) fn list(&self, prefix: &str) -> Reply {
        let keys = self.values.range(prefix.to_owned()..);
        let keys = keys.take_while(|(key, _)| key.starts_with(prefix));
        let values: BTreeMap<_, _> =
            keys.map(|(key, held)| (key.clone(), held.0.clone())).collect();
        Reply::Value { value: Value::Map(values) }
    }

    fn set(&mut self, key: String, value: Value) {
        if value.is_nil() {
            self.values.remove(&key);
        } else {
            self.values.insert(key, Held(value));
        }
    }

    fn change(&mut self, key: &str, action: &Action) -> Reply {
        let new = match action {
            Action::Put { value } => value.clone(),
            Action::Cas { old, new } => {
                if self.values.get(key).map_or(&Value::Nil, |held| &held.0) != old {
                    return Reply::Mismatch;
                }
                new.clone()
            }
            Action::Delete => Value::Nil,
        };
        self.set(key.to_owned(), new);
        Reply::Done
    }

    fn execute(&mut self, done: &[MicroOp], ops: &[MicroOp]) -> Reply {
        let Some((results, changed)) = txn::execute(ops, |key| self.get(key)) else {
            return Reply::NotAList;
        };
        changed.into_iter().for_each(|(key, value)| self.set(key, value));
        Reply::Txn { done: [done, &results].concat(), rest: Vec::new() }
    }
}

impl Machine for Kv {
    type Rules = Rules;
    type Command = Command;
    type Query = String;
    type Reply = Reply;

    fn apply(&mut self, rules: &Rules, _: LogTime, command: &Command) -> Reply {
        match command {
            Command::Key { key, action } => self.change(key, action),
            Command::Txn { done, ops } if rules.split_txn && done.is_empty() && ops.len() > 1 => {
                // The bug: the second half becomes another entry.
                let (first, second) = ops.split_at(ops.len() / 2);
                match self.execute(&[], first) {
                    Reply::Txn { done, .. } => Reply::Txn { done, rest: second.to_vec() },
                    refused => refused,
                }
            }
            Command::Txn { done, ops } => self.execute(done, ops),
        }
    }

    fn query(&self, _: &Rules, _: u64, key: &String) -> Reply {
        Reply::Value { value: self.get(key) }
    }
}

impl Service for Kv {
    const NAME: &'static str = "raft-kv";
    const OPTIONS: &'static [ParamSpec] = settings::OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Rules), String> {
        settings::checked(given)
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Command, String>, Response> {
        let only = |fields: &[&str]| {
            let unknown = request.body.map().into_iter().flatten();
            match unknown.map(|(name, _)| name).find(|name| !fields.contains(&name.as_str())) {
                Some(name) => Err(Response::bad(format!("the body has no use for `{name}`"))),
                None => Ok(()),
            }
        };
        let (key, action) = match (request.method, request.route().1.as_slice()) {
            (Method::Get, ["kv", key]) => return Ok(ClientRequest::Query((*key).to_owned())),
            (Method::Put, ["kv", key]) => {
                only(&["value"])?;
                (*key, Action::Put { value: request.field("value")?.clone() })
            }
            (Method::Post, ["kv", key, "cas"]) => {
                only(&["old", "new"])?;
                let (old, new) = (request.field("old")?.clone(), request.field("new")?.clone());
                (*key, Action::Cas { old, new })
            }
            (Method::Delete, ["kv", key]) => (*key, Action::Delete),
            (Method::Post, ["txn"]) => {
                only(&["ops"])?;
                let ops = txn::parse_request(request)?;
                return Ok(ClientRequest::Command(Command::Txn { done: Vec::new(), ops }));
            }
            _ => return Err(Response::no_route()),
        };
        Ok(ClientRequest::Command(Command::Key { key: key.to_owned(), action }))
    }

    fn next(reply: &Reply) -> Option<Command> {
        match reply {
            Reply::Txn { done, rest } if !rest.is_empty() => {
                Some(Command::Txn { done: done.clone(), ops: rest.clone() })
            }
            _ => None,
        }
    }

    fn respond(reply: Reply) -> Response {
        match reply {
            Reply::Value { value: Value::Nil } => Response::error(404, "absent", true),
            Reply::Value { value } => Response::ok(Value::from_entries([("value", value)])),
            Reply::Done => Response::done(),
            Reply::Mismatch => Response::error(409, "mismatch", true),
            Reply::Txn { done, .. } => txn::response(done),
            Reply::NotAList => txn::not_a_list(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(kv: &mut Kv, action: Action) -> Reply {
        let command = Command::Key { key: "k".into(), action };
        kv.apply(&Rules::default(), LogTime::default(), &command)
    }

    fn cas(old: impl Into<Value>, new: impl Into<Value>) -> Action {
        Action::Cas { old: old.into(), new: new.into() }
    }

    #[test]
    fn absent_and_null_are_the_same() {
        let mut kv = Kv::default();
        assert_eq!(apply(&mut kv, cas((), 1)), Reply::Done);
        assert_eq!(apply(&mut kv, cas((), 2)), Reply::Mismatch);
        assert_eq!(apply(&mut kv, cas(1, ())), Reply::Done);
        assert_eq!(kv, Kv::default());
    }

    /// Executes a transaction; returns the response, and the state after each entry.
    fn txn(rules: Rules, ops: &str) -> (String, Vec<Value>) {
        let body = danso_vocab::codec::json::from_str(ops).unwrap();
        let request = Request::new(Method::Post, "/txn", body);
        let Ok(ClientRequest::Command(mut command)) = Kv::parse_request(&request) else {
            panic!("{ops}")
        };
        let (mut kv, mut states) = (Kv::default(), Vec::new());
        loop {
            let reply = kv.apply(&rules, LogTime::default(), &command);
            states.push(kv.get("1"));
            match Kv::next(&reply) {
                Some(next) => command = next,
                None => return (Kv::respond(reply).body.to_string(), states),
            }
        }
    }

    #[test]
    fn a_transaction_is_one_entry_and_with_the_bug_two() {
        let ops = r#"{"ops":[["append",1,5],["w",2,6],["append",1,7],["r",1,null]]}"#;
        let said = "{ops: [[append 1 5] [w 2 6] [append 1 7] [r 1 [5 7]]]}".to_owned();
        let whole = Value::from([5, 7]);
        assert_eq!(txn(Rules::default(), ops), (said.clone(), vec![whole.clone()]));
        assert_eq!(txn(Rules { split_txn: true }, ops), (said, vec![Value::from([5]), whole]));
        let (said, states) = txn(Rules::default(), r#"{"ops":[["w",1,5],["append",1,7]]}"#);
        assert!(said.contains("not-a-list") && states == [Value::Nil], "{said} {states:?}");
    }

    #[test]
    fn snapshots_round_trip() {
        let mut kv = Kv::default();
        apply(&mut kv, Action::Put { value: 7.into() });
        apply(&mut kv, cas(7, Value::from("x")));
        let json = serde_json::to_string(&kv).unwrap();
        assert_eq!(serde_json::from_str::<Kv>(&json).unwrap(), kv);
    }
}

//! The store behind the cache: that of `raft-kv`.
//!
//! | request | response |
//! | --- | --- |
//! | `GET /kv?prefix=p` | 200 `{"value":{k:v,…}}`: all keys that begin with `p` |
//!
//! It answers all other requests as `raft-kv` does.

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};
use serde::{Deserialize, Serialize};

use super::settings;
use crate::kit::http::Method;
use crate::kit::{Request, Response};
use crate::raft::{ClientRequest, LogTime, Machine, Service, Settings};
use crate::raft_kv::{Kv, Rules};

/// What can be read from the store, and cached.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Query {
    /// The value of a key.
    Key(String),
    /// The values of all keys that begin with this text.
    Prefix(String),
}

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Store(Kv);

impl Machine for Store {
    type Rules = Rules;
    type Command = <Kv as Machine>::Command;
    type Query = Query;
    type Reply = <Kv as Machine>::Reply;

    fn apply(&mut self, rules: &Rules, at: LogTime, command: &Self::Command) -> Self::Reply {
        self.0.apply(rules, at, command)
    }

    fn query(&self, rules: &Rules, time: u64, query: &Query) -> Self::Reply {
        match query {
            Query::Key(key) => self.0.query(rules, time, key),
            Query::Prefix(prefix) => self.0.list(prefix),
        }
    }
}

impl Service for Store {
    const NAME: &'static str = "cache";
    const OPTIONS: &'static [ParamSpec] = settings::OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Rules), String> {
        settings::checked(given).map(|(settings, _)| (settings, Rules::default()))
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Self::Command, Query>, Response> {
        if let ((Method::Get, path), Some(prefix)) = (request.route(), request.query.get("prefix"))
            && path == ["kv"]
        {
            return Ok(ClientRequest::Query(Query::Prefix(prefix.clone())));
        }
        Ok(match Kv::parse_request(request)? {
            ClientRequest::Command(command) => ClientRequest::Command(command),
            ClientRequest::Query(key) => ClientRequest::Query(Query::Key(key)),
        })
    }

    fn next(reply: &Self::Reply) -> Option<Self::Command> {
        Kv::next(reply)
    }

    fn respond(reply: Self::Reply) -> Response {
        Kv::respond(reply)
    }
}

impl Query {
    /// The request that asks the store for it.
    pub(super) fn request(&self) -> Request {
        let (path, query) = match self {
            Query::Key(key) => (vec!["kv".to_owned(), key.clone()], BTreeMap::new()),
            Query::Prefix(prefix) => {
                (vec!["kv".to_owned()], BTreeMap::from([("prefix".to_owned(), prefix.clone())]))
            }
        };
        Request { method: Method::Get, path, query, body: Value::Nil }
    }

    /// The keys and values in a response to it; `None` if it is an error.
    pub(super) fn values(&self, response: &Response) -> Option<BTreeMap<String, Value>> {
        match (self, response.status, response.body.get("value")) {
            (Query::Key(key), 200, Some(value)) => {
                Some(BTreeMap::from([(key.clone(), value.clone())]))
            }
            (Query::Key(_), 404, _) => Some(BTreeMap::new()),
            (Query::Prefix(_), 200, Some(Value::Map(values))) => Some(values.clone()),
            _ => None,
        }
    }
}

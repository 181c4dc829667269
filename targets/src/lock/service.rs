//! The HTTP interface of `lock`.
//!
//! | request | response |
//! | --- | --- |
//! | `POST /lock/{name}` with `{"owner":o,"ttl-ms":n}` | 200 `{"token":t}` or 409 `held` |
//! | `DELETE /lock/{name}?token=t` | 200 `{}` or 409 `not-held` |
//! | `GET /lock/{name}` | 200 `{"owner":o,"token":t}` or 404 `absent` |
//! | `POST /guarded/{name}` with `{"token":t,"value":v}` | 200 `{}` or 409 `stale-token` |
//! | `GET /guarded/{name}` | 200 `{"token":t,"value":v}` or 404 `absent` |
//! | `POST /elections/{name}` with `{"candidate":c,"ttl-ms":n}` | 200 `{"term":n,"leader":c}` or 409 `led` |
//! | `DELETE /elections/{name}?candidate=c` | 200 `{}` or 409 `not-held` |
//! | `GET /elections/{name}` | 200 `{"term":n,"leader":c}` or 404 `absent` |
//!
//! In addition, it returns the errors of [`crate::raft::answer`].

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use super::locks::{Command, Locks, Query, Reply};
use super::settings::{self, Bug};
use crate::kit::http::Method;
use crate::kit::{Request, Response};
use crate::raft::{ClientRequest, Service, Settings};

/// The longest lease, in ms: a day.
const MAX_LEASE_MS: i64 = 86_400_000;

impl Service for Locks {
    const NAME: &'static str = "lock";
    const OPTIONS: &'static [ParamSpec] = settings::OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Option<Bug>), String> {
        settings::checked(given)
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Command, Query>, Response> {
        let route = request.route();
        let parsed = match (route.0, route.1.as_slice()) {
            (Method::Post, ["lock", lock]) => ClientRequest::Command(Command::Acquire {
                lock: (*lock).to_owned(),
                owner: text(request.field("owner")?)?,
                ttl: ttl(request)?,
            }),
            (Method::Delete, ["lock", lock]) => {
                let token = request.number("token")?.and_then(|t| u64::try_from(t).ok());
                let token = token.ok_or_else(|| Response::bad("say ?token=7: the one you got"))?;
                ClientRequest::Command(Command::Release { lock: (*lock).to_owned(), token })
            }
            (Method::Get, ["lock", lock]) => {
                ClientRequest::Query(Query::Holder { lock: (*lock).to_owned() })
            }
            (Method::Post, ["guarded", resource]) => ClientRequest::Command(Command::Write {
                resource: (*resource).to_owned(),
                token: number(request.field("token")?, "token", i64::MAX)?,
                value: request.field("value")?.clone(),
            }),
            (Method::Get, ["guarded", resource]) => {
                ClientRequest::Query(Query::Resource { resource: (*resource).to_owned() })
            }
            (Method::Post, ["elections", election]) => ClientRequest::Command(Command::Campaign {
                election: (*election).to_owned(),
                candidate: text(request.field("candidate")?)?,
                ttl: ttl(request)?,
            }),
            (Method::Delete, ["elections", election]) => {
                let candidate = request.query.get("candidate").cloned();
                let candidate =
                    candidate.ok_or_else(|| Response::bad("say ?candidate=me: who resigns"))?;
                ClientRequest::Command(Command::Resign {
                    election: (*election).to_owned(),
                    candidate,
                })
            }
            (Method::Get, ["elections", election]) => {
                ClientRequest::Query(Query::Leader { election: (*election).to_owned() })
            }
            _ => return Err(Response::no_route()),
        };
        Ok(parsed)
    }

    fn respond(reply: Reply) -> Response {
        let conflict = |error| Response::error(409, error, true);
        let int = |i: u64| Value::Int(i64::try_from(i).unwrap_or(i64::MAX));
        match reply {
            Reply::Done => Response::done(),
            Reply::Token(token) => Response::ok(Value::from_entries([("token", int(token))])),
            Reply::Held => conflict("held"),
            Reply::NotHeld => conflict("not-held"),
            Reply::StaleToken => conflict("stale-token"),
            Reply::Led => conflict("led"),
            Reply::Holder { owner, token } => {
                Response::ok(Value::from_entries([("owner", owner.into()), ("token", int(token))]))
            }
            Reply::Found { token, value } => {
                Response::ok(Value::from_entries([("token", int(token)), ("value", value)]))
            }
            Reply::Leader { term, leader } => {
                Response::ok(Value::from_entries([("term", int(term)), ("leader", leader.into())]))
            }
            Reply::Nothing => Response::error(404, "absent", true),
        }
    }
}

fn text(value: &Value) -> Result<String, Response> {
    value.str().map(str::to_owned).ok_or_else(|| Response::bad(format!("{value} is not a name")))
}

fn number(value: &Value, name: &str, max: i64) -> Result<u64, Response> {
    let number = value.int().filter(|n| (0..=max).contains(n)).and_then(|n| u64::try_from(n).ok());
    number.ok_or_else(|| Response::bad(format!("{name} {value} is not a number from 0 to {max}")))
}

fn ttl(request: &Request) -> Result<u64, Response> {
    Ok(number(request.field("ttl-ms")?, "ttl-ms", MAX_LEASE_MS)? * 1_000_000)
}

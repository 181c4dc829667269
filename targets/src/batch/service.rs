//! The HTTP interface of `batch`.
//!
//! | request | response |
//! | --- | --- |
//! | `POST /records` with `{"record":n}` | 200 `{}` |
//! | `POST /tasks` with `{"ttl-ms":n}` | 200 `{"task":t,"attempt":a,"records":[…]}`, or `{"unfinished":n}` if there is none to claim |
//! | `PUT /tasks/{task}` with `{"attempt":a,"records":[…]}` | 200 `{}` or 409 `superseded` |
//! | `GET /result` | 200 `{"records":[…]}` |
//!
//! In addition, it returns the errors of [`crate::raft::answer`].

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use super::job::{Command, Job, Query, Reply};
use super::settings::{Bug, OPTIONS, PLANTED_BUGS};
use crate::kit::http::Method;
use crate::kit::{Request, Response};
use crate::raft::{ClientRequest, Service, Settings};

/// The longest time for a task, in ms: a day.
const MAX_TASK_MS: u64 = 86_400_000;

impl Service for Job {
    const NAME: &'static str = "batch";
    const OPTIONS: &'static [ParamSpec] = OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Option<Bug>), String> {
        Settings::with_bug(OPTIONS, &PLANTED_BUGS, given)
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Command, Query>, Response> {
        let route = request.route();
        Ok(match (route.0, route.1.as_slice()) {
            (Method::Post, ["records"]) => {
                ClientRequest::Command(Command::Add(int(request, "record")?))
            }
            (Method::Post, ["tasks"]) => {
                let ttl = number(request, "ttl-ms")?;
                if ttl > MAX_TASK_MS {
                    return Err(Response::bad(format!("ttl-ms is at most {MAX_TASK_MS}")));
                }
                ClientRequest::Command(Command::Claim { ttl: ttl * 1_000_000 })
            }
            (Method::Put, ["tasks", task]) => {
                let task = task.parse().map_err(|_| Response::bad("a task is a number"))?;
                let records = request.field("records")?.list().unwrap_or_default();
                let records: Option<Vec<i64>> = records.iter().map(Value::int).collect();
                let records = records.ok_or_else(|| Response::bad("records are integers"))?;
                ClientRequest::Command(Command::Finish {
                    task,
                    attempt: number(request, "attempt")?,
                    records,
                })
            }
            (Method::Get, ["result"]) => ClientRequest::Query(Query::Result),
            _ => return Err(Response::no_route()),
        })
    }

    fn respond(reply: Reply) -> Response {
        let int = |i: u64| Value::Int(i64::try_from(i).unwrap_or(i64::MAX));
        let list = |records: Vec<i64>| Value::List(records.into_iter().map(Value::Int).collect());
        match reply {
            Reply::Done => Response::done(),
            Reply::Claimed { task, attempt, records } => Response::ok(Value::from_entries([
                ("task", int(task)),
                ("attempt", int(attempt)),
                ("records", list(records)),
            ])),
            Reply::Nothing { unfinished } => {
                Response::ok(Value::from_entries([("unfinished", int(unfinished))]))
            }
            Reply::Superseded => Response::error(409, "superseded", true),
            Reply::Result(records) => {
                Response::ok(Value::from_entries([("records", list(records))]))
            }
        }
    }
}

fn int(request: &Request, name: &str) -> Result<i64, Response> {
    let value = request.field(name)?;
    value.int().ok_or_else(|| Response::bad(format!("{name} {value} is not an integer")))
}

fn number(request: &Request, name: &str) -> Result<u64, Response> {
    let int = int(request, name)?;
    u64::try_from(int).map_err(|_| Response::bad(format!("{name} {int} is negative")))
}

//! The state machine: the name table.
//!
//! To write a file, a node opens it, stores its blocks, and closes it. Opening grants a lease, so
//! that one node writes at a time, and a generation, which distinguishes its blocks from those of
//! other writes. When the lease has expired, another node may open the file; then the first one can
//! no longer close it. Readers see what was closed last, and nothing of a write in progress
//! (compare Shvachko, Kuang, Radia and Chansler, *The Hadoop Distributed File System*, MSST 2010,
//! III).
//!
//! | request | response |
//! | --- | --- |
//! | `POST /names/{file}/open` | 200 `{"generation":g}` or 503 `busy` |
//! | `POST /names/{file}/close` with `{"generation":g,"blocks":n}` | 200 `{}` or 409 `superseded` |
//! | `GET /names/{file}` | 200 `{"generation":g,"blocks":n}` or 404 `absent` |

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};
use serde::{Deserialize, Serialize};

use super::settings::{OPTIONS, PLANTED_BUGS};
use crate::kit::http::Method;
use crate::kit::{Request, Response};
use crate::raft::{ClientRequest, LogTime, Machine, Service, Settings};

/// How long a node may write a file, in ns.
const LEASE: u64 = 500_000_000;

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Names(BTreeMap<String, File>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct File {
    closed: Option<Content>,
    lease: Option<Lease>,
}

/// The blocks of a closed file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Content {
    generation: u64,
    blocks: u64,
}

/// The last write, and until when no other one may begin, by the log's time in ns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Lease {
    generation: u64,
    over: u64,
}

/// A command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Command {
    /// Begins to write a file.
    Open(String),
    /// Replaces the content of a file.
    Close { file: String, content: Content },
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    Opened {
        generation: u64,
    },
    /// Another node writes the file.
    Busy,
    Closed,
    /// Another node has opened the file since.
    Superseded,
    Found(Option<Content>),
}

impl Machine for Names {
    type Rules = ();
    type Command = Command;
    type Query = String;
    type Reply = Reply;

    fn apply(&mut self, (): &(), at: LogTime, command: &Command) -> Reply {
        match command {
            Command::Open(file) => {
                let file = self.0.entry(file.clone()).or_default();
                if file.lease.is_some_and(|lease| at.time < lease.over) {
                    return Reply::Busy;
                }
                file.lease = Some(Lease { generation: at.index, over: at.time + LEASE });
                Reply::Opened { generation: at.index }
            }
            Command::Close { file, content } => {
                let file = self.0.entry(file.clone()).or_default();
                if file.lease.is_none_or(|lease| lease.generation != content.generation) {
                    return Reply::Superseded;
                }
                *file = File { closed: Some(*content), lease: None };
                Reply::Closed
            }
        }
    }

    fn query(&self, (): &(), _: u64, file: &String) -> Reply {
        Reply::Found(self.0.get(file).and_then(|file| file.closed))
    }
}

impl Service for Names {
    const NAME: &'static str = "files";
    const OPTIONS: &'static [ParamSpec] = OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, ()), String> {
        Settings::with_bug(OPTIONS, &PLANTED_BUGS, given).map(|(settings, _)| (settings, ()))
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Command, String>, Response> {
        let number = |name: &str| {
            let value = request.field(name)?;
            let number = value.int().and_then(|n| u64::try_from(n).ok());
            number.ok_or_else(|| Response::bad(format!("{name} {value} is not a number")))
        };
        match (request.method, request.route().1.as_slice()) {
            (Method::Post, ["names", file, "open"]) => {
                Ok(ClientRequest::Command(Command::Open((*file).to_owned())))
            }
            (Method::Post, ["names", file, "close"]) => {
                let content =
                    Content { generation: number("generation")?, blocks: number("blocks")? };
                Ok(ClientRequest::Command(Command::Close { file: (*file).to_owned(), content }))
            }
            (Method::Get, ["names", file]) => Ok(ClientRequest::Query((*file).to_owned())),
            _ => Err(Response::no_route()),
        }
    }

    fn respond(reply: Reply) -> Response {
        let int = |i: u64| Value::Int(i64::try_from(i).unwrap_or(i64::MAX));
        match reply {
            Reply::Opened { generation } => {
                Response::ok(Value::from_entries([("generation", int(generation))]))
            }
            Reply::Busy => Response::error(503, "busy", true),
            Reply::Closed => Response::done(),
            Reply::Superseded => Response::error(409, "superseded", true),
            Reply::Found(None) => Response::error(404, "absent", true),
            Reply::Found(Some(Content { generation, blocks })) => {
                Response::ok(Value::from_entries([
                    ("generation", int(generation)),
                    ("blocks", int(blocks)),
                ]))
            }
        }
    }
}

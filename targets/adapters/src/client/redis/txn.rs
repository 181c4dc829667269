//! [`RedisTxn`]: transactions of micro-operations, `[client.ops.txn]`: a command for each, between
//! `MULTI` and `EXEC`.
//!
//! ```toml
//! [client.ops.txn]
//! read   = { send = "LRANGE list:{key} 0 -1", ok = "each int" }
//! append = { send = "RPUSH list:{key} {value}" }
//! watch  = "list:{key}"
//! ```
//!
//! With `watch`, a transaction watches its keys, and the reads before its first write run before
//! `MULTI`, as in applications that decide by what they read.
//!
//! | what happens | outcome |
//! | --- | --- |
//! | an error before `EXEC` was sent, also a connection that breaks | `fail`: the server discards the queued commands |
//! | `EXEC` returns nil, or an error that means that it did not start | `fail` |
//! | a reply within that of `EXEC` is an error or invalid | `info`: the other commands took effect |
//! | a connection that breaks at `EXEC`, any other error | `info` |

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Process, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::command::{Command, CommandLine, RedisStepConfig};
use super::link::Link;
use super::resp::{Reply, code, encode};
use crate::ConfigError;
use crate::client::steps::{self, Saved};
use crate::client::{op, txn};
use crate::config;
use crate::template::Template;

/// A command for each kind of micro-operation. The commands of a transaction are sent between
/// `MULTI` and `EXEC`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "RedisTransaction")]
pub(super) struct RedisTxnConfig {
    /// The command that reads a key.
    #[schemars(extend("examples" = [{ "send": "LRANGE {key} 0 -1", "ok": "each int" }]))]
    read: Option<RedisMicroOpConfig>,
    /// The command that appends a value to a list.
    #[schemars(extend("examples" = [{ "send": "RPUSH {key} {value}" }]))]
    append: Option<RedisMicroOpConfig>,
    /// The command that sets a key.
    #[schemars(extend("examples" = [{ "send": "SET {key} {value}" }]))]
    write: Option<RedisMicroOpConfig>,
    /// The Redis key to `WATCH` for each key of the transaction. The reads before the first write
    /// are then sent before `MULTI`.
    #[schemars(extend("examples" = ["{key}"]))]
    watch: Option<String>,
}

/// The command of a micro-operation.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "RedisMicroOperation")]
struct RedisMicroOpConfig {
    /// The command: a text that is split at spaces, or a list of its words.
    #[schemars(extend("examples" = ["GET {key}"]))]
    send: CommandLine,
    /// The conversions that read the reply. It is required for `read`.
    #[schemars(extend("default" = "nil", "examples" = ["int"]))]
    ok: Option<String>,
}

/// The command for each kind of micro-operation.
pub(super) struct RedisTxn {
    commands: BTreeMap<&'static str, Command>,
    exec: Command,
    watch: Option<Template>,
}

/// A micro-operation and the bytes of its command.
struct Request<'a> {
    command: &'a Command,
    mop: Call,
    bytes: Vec<u8>,
    reads: bool,
}

impl RedisTxn {
    /// Reads `[client.ops.txn]`. `fail` are errors of any command.
    pub(super) fn new(table: &Value, fail: &[String]) -> Result<RedisTxn, ConfigError> {
        let table: RedisTxnConfig = config::parse(table)?;
        let command = |send: CommandLine, ok: Option<String>| {
            let ok = ok.unwrap_or_else(|| "nil".to_owned());
            Command::new(&RedisStepConfig::new(send, ok), fail, &BTreeSet::new())
        };
        let mut commands = BTreeMap::new();
        for (entry, mop) in [("read", table.read), ("append", table.append), ("write", table.write)]
        {
            let Some(mop) = mop else { continue };
            if txn::reads(entry) && mop.ok.is_none() {
                let why = "missing field `ok`: say how to read the reply, as in ok = \"int\"";
                return Err(ConfigError::new(why).at(entry));
            }
            commands.insert(entry, command(mop.send, mop.ok).map_err(|m| m.at(entry))?);
        }
        if commands.is_empty() {
            return Err(txn::missing("GET {key}"));
        }
        let watch = table.watch.map(|key| op::template(&key, &|_| false)).transpose();
        let watch = watch.map_err(|why| ConfigError::new(why).at("watch"))?;
        Ok(RedisTxn { commands, exec: command(CommandLine::Text("EXEC".to_owned()), None)?, watch })
    }

    /// See [`txn::supported_ops`].
    pub(super) fn supported_ops(&self) -> Vec<String> {
        txn::supported_ops(self.commands.keys())
    }

    /// The commands of a transaction, and its keys as far as they are watched.
    fn requests(
        &self,
        call: &Call,
        process: Process,
    ) -> Result<(Vec<Request<'_>>, Vec<String>), String> {
        let (mut requests, mut keys) = (Vec::new(), vec!["WATCH".to_owned()]);
        for mop in txn::calls(call)? {
            let value = |name: &str| op::value(name, &mop, process);
            let command = self.commands.get(&*mop.f);
            let command = command.ok_or_else(|| {
                ErrorCode::Unsupported.with(format_args!("client.ops.txn has no {}", mop.f))
            })?;
            let bytes = command.words(&value)?;
            keys.extend(self.watch.as_ref().map(|key| key.fill(None, &value)).transpose()?);
            requests.push(Request { command, bytes, reads: txn::reads(&mop.f), mop });
        }
        Ok((requests, keys))
    }

    /// Runs a transaction. After an error the connection must be closed, which discards the queued
    /// commands.
    pub(super) async fn run(
        &self,
        call: &Call,
        process: Process,
        link: &mut Link,
        max_response: u64,
    ) -> Result<Value, Outcome> {
        let fail = |why: String| Outcome::Fail(why.into());
        let (requests, keys) = self.requests(call, process).map_err(fail)?;
        let (mut saved, mut results) = (Saved::default(), Vec::new());
        let mut early = 0;
        if self.watch.is_some() {
            expect(link, &encode(&keys), "OK", max_response).await.map_err(fail)?;
            early = requests.iter().take_while(|request| request.reads).count();
            for request in &requests[..early] {
                let reply = link.request(&request.bytes, max_response).await.map_err(fail)?;
                let result = request.command.read(reply, &mut saved, &request.mop, process);
                // Nothing has been written yet.
                results.push(
                    result.map_err(|outcome| steps::operation_outcome(outcome, false, false))?,
                );
            }
        }
        expect(link, &encode(&["MULTI"]), "OK", max_response).await.map_err(fail)?;
        for request in &requests[early..] {
            expect(link, &request.bytes, "QUEUED", max_response).await.map_err(fail)?;
        }
        let reply = link.request(&encode(&["EXEC"]), max_response).await;
        let reply = reply.map_err(|why| Outcome::Info(why.into()))?;
        let replies = match reply {
            Reply::List(replies) if replies.len() == requests.len() - early => replies,
            reply => {
                let odd = || Outcome::Info("bad-response: not a reply for each command".into());
                return Err(self
                    .exec
                    .read(reply, &mut saved, call, process)
                    .err()
                    .unwrap_or_else(odd));
            }
        };
        for (request, reply) in requests[early..].iter().zip(replies) {
            let result = request.command.read(reply, &mut saved, &request.mop, process);
            results.push(result.map_err(|outcome| steps::operation_outcome(outcome, true, true))?);
        }
        Ok(txn::answer(call, results))
    }
}

/// Sends a command that has no effect yet; fails unless the reply is this status.
async fn expect(
    link: &mut Link,
    command: &[u8],
    want: &str,
    max_response: u64,
) -> Result<(), String> {
    match link.request(command, max_response).await? {
        reply if reply.is(want) => Ok(()),
        Reply::Error(error) => Err(code(&error).to_owned()),
        _ => Err("bad-response: the command was not queued".to_owned()),
    }
}

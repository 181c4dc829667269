//! [`Command`]: the command sent for an operation, and the meaning of its replies.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::target::refusal;
use danso_vocab::{Call, Outcome, Process, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::resp::{Reply, code, encode};
use crate::ConfigError;
use crate::client::op;
use crate::client::steps::{self, Save, Saved};
use crate::pipeline::{Pipeline, ReadError};
use crate::secret::Secret;
use crate::template::Template;

/// Errors that mean that the server did not start a command. It checks all of this before it runs
/// one: the user, its own role, whether it may write, and which node has the keys.
///
/// For a script only `fail` in the test file can assert that: it may have had effects before one of
/// its commands was rejected.
const DEFINITE_ERRORS: &[&str] = &[
    "ASK",
    "CLUSTERDOWN",
    "CROSSSLOT",
    "EXECABORT",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOAUTH",
    "NOPERM",
    "NOREPLICAS",
    "OOM",
    "READONLY",
    "TRYAGAIN",
];
/// Commands that run others.
const SCRIPTS: &[&str] = &["EVAL", "EVALSHA", "FCALL"];
/// Commands without effects that a later reader could observe.
const READ_ONLY: &[&str] = &[
    "DISCARD",
    "ECHO",
    "EXISTS",
    "GET",
    "GETRANGE",
    "HEXISTS",
    "HGET",
    "HGETALL",
    "HKEYS",
    "HLEN",
    "HMGET",
    "HVALS",
    "LINDEX",
    "LLEN",
    "LRANGE",
    "MGET",
    "MULTI",
    "PING",
    "PTTL",
    "SCARD",
    "SELECT",
    "SISMEMBER",
    "SMEMBERS",
    "SMISMEMBER",
    "STRLEN",
    "TTL",
    "TYPE",
    "UNWATCH",
    "WAIT",
    "WATCH",
    "XLEN",
    "XRANGE",
    "ZCARD",
    "ZRANGE",
    "ZSCORE",
];

/// A command's words: a text that is split at spaces before names are filled in, or a list.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "write a command, \"GET {key}\", or a list of its words")]
#[schemars(inline)]
pub(super) enum CommandLine {
    Text(String),
    List(Vec<String>),
}

impl CommandLine {
    fn each(&self) -> Vec<&str> {
        match self {
            CommandLine::Text(text) => text.split_whitespace().collect(),
            CommandLine::List(words) => words.iter().map(String::as_str).collect(),
        }
    }

    /// A command without names except those of environment variables, ready to be sent.
    ///
    /// # Errors
    /// If it has no word, or a variable is not set.
    pub(super) fn encoded(&self) -> Result<Vec<u8>, String> {
        let words = self.each().into_iter().map(Secret::new).collect::<Result<Vec<_>, _>>()?;
        match words.as_slice() {
            [] => Err("a command has at least one word".to_owned()),
            words => Ok(encode(&words.iter().map(Secret::reveal).collect::<Vec<_>>())),
        }
    }
}

/// The command for the login, if there is a password.
///
/// # Errors
/// If there is only a user.
pub(super) fn login(
    user: Option<&Secret>,
    password: Option<&Secret>,
) -> Result<Option<Vec<u8>>, ConfigError> {
    match (user, password) {
        (None, None) => Ok(None),
        (Some(_), None) => Err(ConfigError::new("a user needs a password: add one").at("user")),
        (None, Some(password)) => Ok(Some(encode(&["AUTH", password.reveal()]))),
        (Some(user), Some(password)) => {
            Ok(Some(encode(&["AUTH", user.reveal(), password.reveal()])))
        }
    }
}

/// A Redis command, and the meaning of its replies.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "RedisStep")]
pub(super) struct RedisStepConfig {
    /// The command: a text that is split at spaces before placeholders are filled in, or a list of
    /// its words.
    #[schemars(extend("examples" = ["SET {key} {value}"]))]
    send: CommandLine,
    /// The conversions that read the reply. It is required unless the command has `save`.
    #[schemars(extend("examples" = ["expect OK | nil"]))]
    ok: Option<String>,
    /// The prefixes of errors of this command that guarantee that nothing happened.
    #[serde(default)]
    #[schemars(extend("examples" = [["READONLY"]]))]
    fail: Vec<String>,
    /// Values to keep from the response: for each name, the conversions that read it. Later steps
    /// and operations use it as `{name}`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "id": "text" }]))]
    save: BTreeMap<String, String>,
    /// `false` asserts that this step cannot make the operation happen, so the operation is `fail`
    /// however this step goes wrong.
    #[serde(default = "yes")]
    #[schemars(extend("examples" = [false]))]
    effect: bool,
    /// `home` sends the operation to the client's own node, even if sentinels name another primary.
    #[schemars(extend("examples" = ["home"]))]
    to: Option<Routing>,
}

/// The server of an operation, if it is not the primary that sentinels name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum Routing {
    /// That of the client's own node.
    Home,
}

fn yes() -> bool {
    true
}

impl RedisStepConfig {
    /// A command with this meaning of its reply.
    pub(super) fn new(send: CommandLine, ok: String) -> RedisStepConfig {
        let (fail, save) = (Vec::new(), BTreeMap::new());
        RedisStepConfig { send, ok: Some(ok), fail, save, effect: true, to: None }
    }
}

impl steps::StepConfig for RedisStepConfig {
    fn example() -> serde_json::Value {
        serde_json::json!([
            { "send": "SADD all {value}", "ok": "nil" },
            { "send": "WAIT 1 500", "ok": "at-least 1 | nil" }
        ])
    }

    fn saves(&self) -> &BTreeMap<String, String> {
        &self.save
    }
}

/// A command and the meaning of its replies.
pub(super) struct Command {
    words: Vec<Template>,
    ok: Pipeline,
    fail: Vec<String>,
    save: Save,
    script: bool,
    /// Whether it is `EXEC`, which runs the commands queued since `MULTI`.
    exec: bool,
    read_only: bool,
    pub(super) effect: bool,
    /// Whether the operation goes to the server of the client's own node.
    pub(super) at_home: bool,
}

impl Command {
    /// Parses a command. `fail` are errors of any command, `saved` the names that any step saves.
    pub(super) fn new(
        table: &RedisStepConfig,
        fail: &[String],
        saved: &BTreeSet<String>,
    ) -> Result<Command, ConfigError> {
        let words = table.send.each();
        let first = words.first().ok_or_else(|| {
            ConfigError::new("a command has at least one word, as in \"GET {key}\"").at("send")
        })?;
        let upper = first.to_uppercase();
        let script = SCRIPTS.iter().any(|script| upper.starts_with(script));
        let template = |word: &&str| {
            let template = op::template(word, &|name| saved.contains(name));
            template.map_err(|why| ConfigError::new(why).at("send"))
        };
        let ok = match (&table.ok, table.save.is_empty()) {
            (Some(ok), _) => op::pipeline(ok, &|name| saved.contains(name))
                .map_err(|why| ConfigError::new(why).at("ok"))?,
            // Only the saved values of the reply are used.
            (None, false) => op::pipeline("nil", &|_| false)?,
            (None, true) => return Err(ConfigError::new("missing field `ok`: add ok = \"nil\"")),
        };
        Ok(Command {
            words: words.iter().map(template).collect::<Result<_, _>>()?,
            ok,
            fail: fail.iter().chain(&table.fail).cloned().collect(),
            save: Save::new(&table.save, saved)?,
            script,
            exec: upper == "EXEC",
            read_only: READ_ONLY.contains(&&*upper),
            effect: table.effect,
            at_home: table.to == Some(Routing::Home),
        })
    }

    /// The command, ready to be sent, if every name has a value.
    pub(super) fn words(
        &self,
        value: &dyn Fn(&str) -> Result<Value, String>,
    ) -> Result<Vec<u8>, String> {
        let words: Result<Vec<_>, _> =
            self.words.iter().map(|word| word.fill(None, value)).collect();
        Ok(encode(&words?))
    }

    /// Whether part of the operation may have happened once this reply has arrived.
    pub(super) fn begins(&self, reply: &Reply) -> bool {
        // Queued commands take effect at EXEC.
        self.effect && !self.read_only && !reply.is("QUEUED")
    }

    /// The result of a reply, or the outcome of the step without one.
    pub(super) fn read(
        &self,
        reply: Reply,
        saved: &mut Saved,
        call: &Call,
        process: Process,
    ) -> Result<Value, Outcome> {
        if self.exec && reply == Reply::Nil {
            // A watched key has changed: the transaction had no effect.
            return Err(refusal::refused("transaction-aborted"));
        }
        if let Reply::Error(error) = reply {
            let refused = !self.script && DEFINITE_ERRORS.contains(&code(&error));
            let is_declared = self.fail.iter().any(|word| error.starts_with(word));
            return Err(if is_declared && !refused {
                refusal::refused(code(&error).to_owned())
            } else if refused {
                Outcome::Fail(code(&error).to_owned().into())
            } else {
                Outcome::Info(error.into())
            });
        }
        let value = value(reply).map_err(|why| ReadError::BadResponse(why).outcome())?;
        let result = saved.read(&self.ok, value.clone(), call, process)?;
        self.save.store(&value, saved, call, process)?;
        Ok(result)
    }
}

/// A reply as a value.
///
/// # Errors
/// If it has no counterpart in [`Value`], or contains an error: which.
pub(super) fn value(reply: Reply) -> Result<Value, String> {
    Ok(match reply {
        Reply::Nil => Value::Nil,
        Reply::Int(int) => Value::Int(int),
        Reply::Status(text) => Value::Str(text),
        Reply::Bytes(bytes) => {
            Value::Str(String::from_utf8(bytes).map_err(|_| "a string is not UTF-8")?)
        }
        Reply::List(replies) => {
            Value::List(replies.into_iter().map(value).collect::<Result<_, _>>()?)
        }
        Reply::Bool(truth) => Value::Bool(truth),
        Reply::Error(error) => return Err(format!("an error within: {}", code(&error))),
        Reply::Other => return Err("a kind of reply danso does not read".to_owned()),
    })
}

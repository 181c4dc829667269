//! Client `shell`: a command for each operation, whose output is the response.
//!
//! | what happens | outcome |
//! | --- | --- |
//! | it exits with 0 | `ok` with the result of the conversions for its output; `fail` if `expect` fails; `info` if the output is invalid |
//! | it exits with a code listed under `fail` | `fail`: the user asserts that nothing happened |
//! | it exits otherwise, or prints too much | `info` |
//! | it cannot be started, or a value has a meaning for the shell | `fail`: nothing was run |
//!
//! When the operation's time is up, the command is killed with everything it started.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::script::{CommandTemplate, Place, is_inert};
use danso_engine::target::{Client, Fut};
use danso_sandbox::shell::{Command, Failure, Output};
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{ClientKind, ClientProtocol, op};
use crate::cluster_view::ClusterView;
use crate::pipeline::{Pipeline, ReadError};
use crate::template::{self, Part};
use crate::{ConfigError, Settings, config, names, program, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "shell",
    about: "a command for each operation, whose output is the result",
    build: |table, settings| Ok(Arc::new(Shell::new(table, settings)?)),
    schema: ShellConfig::json_schema,
};

/// The default maximum number of bytes of the output.
const DEFAULT_MAX_RESPONSE: u64 = 1 << 26;
/// The number of characters of standard error that the history keeps.
const MAX_ERROR_CHARS: usize = 2_048;

/// `[client]` of kind `shell`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct ShellConfig {
    /// The maximum size of the output in bytes. An operation with a longer one is `info`.
    #[schemars(extend("default" = DEFAULT_MAX_RESPONSE, "examples" = [65536]))]
    max_response: Option<u64>,
    /// The command for each operation of the workload, by its name.
    #[schemars(extend("examples" = [{ "read": { "run": "cat {key}", "ok": "int" } }]))]
    ops: BTreeMap<String, ShellOpConfig>,
}

/// The command of an operation. It runs in the folder of the test file, and can contain the
/// placeholders of the operation and those of its node.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "ShellOperation")]
struct ShellOpConfig {
    /// A line for `/bin/sh`, or a program and its arguments. Only a list can take values with
    /// spaces or quotes.
    #[schemars(extend("examples" = ["sqlite3 -json {data}/db 'SELECT * FROM steps'"]))]
    run: CommandConfig,
    /// The conversions that read the output, which is nil if it is empty. They may begin with
    /// `lines`: the list of its lines.
    #[schemars(extend("default" = "text", "examples" = ["lines | each json"]))]
    ok: Option<String>,
    /// The exit codes that guarantee that nothing happened.
    #[serde(default)]
    #[schemars(extend("examples" = [[3]]))]
    fail: Vec<i32>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "run must be a command, or a list of a program and its arguments")]
#[schemars(inline)]
enum CommandConfig {
    Line(String),
    Words(Vec<String>),
}

struct ShellOp {
    command: CommandTemplate,
    /// Whether it was written as a line for the shell.
    is_line: bool,
    /// Whether `ok` reads the list of the lines.
    reads_lines: bool,
    ok: Pipeline,
    fail: Vec<i32>,
}

impl ShellOp {
    fn new(table: ShellOpConfig, settings: &Settings) -> Result<ShellOp, ConfigError> {
        let (words, is_line) = match table.run {
            CommandConfig::Line(line) => (vec![line], true),
            CommandConfig::Words(words) => (words, false),
        };
        if words.first().is_none_or(|first| first.trim().is_empty()) {
            return Err(ConfigError::new("the command is missing").at("run"));
        }
        let of_node = |name: &str| names::known_to_client(settings, name).is_ok();
        let known = |name: &str| op::check(name, &of_node);
        let command = match is_line {
            true => CommandTemplate::parse_line(&words[0], Place::Usual, &known),
            false => CommandTemplate::parse(&words, Place::Usual, &known),
        };
        let ok = table.ok.as_deref().unwrap_or("text");
        let (first, rest) = ok.split_once('|').map_or((ok, None), |(f, r)| (f, Some(r)));
        let reads_lines = first.trim() == "lines";
        let steps = if reads_lines { rest } else { Some(ok) };
        let ok = steps.map(|steps| op::pipeline(steps, &|_| false)).transpose();
        Ok(ShellOp {
            command: command
                .checked()
                .map_err(|problem| ConfigError::new(problem.why).at("run"))?,
            is_line,
            reads_lines,
            ok: ok.map_err(|why| ConfigError::new(why).at("ok"))?.unwrap_or_default(),
            fail: table.fail,
        })
    }

    fn response(&self, output: &str) -> Value {
        let lines = output.lines().filter(|line| !line.trim().is_empty());
        match output.trim() {
            _ if self.reads_lines => Value::List(lines.map(Value::from).collect()),
            "" => Value::Nil,
            text => text.into(),
        }
    }
}

struct Shell(Arc<Shared>);

struct Shared {
    ops: BTreeMap<String, ShellOp>,
    dir: PathBuf,
    max_response: u64,
}

impl Shell {
    fn new(table: &Value, settings: &Settings) -> Result<Shell, ConfigError> {
        let table: ShellConfig = config::parse(table)?;
        let mut ops = BTreeMap::new();
        for (f, op) in table.ops {
            let op = ShellOp::new(op, settings).map_err(|error| error.at(&f).at("ops"))?;
            ops.insert(f, op);
        }
        let max_response = table.max_response.unwrap_or(DEFAULT_MAX_RESPONSE);
        Ok(Shell(Arc::new(Shared { ops, dir: split_settings(settings).0, max_response })))
    }
}

impl ClientProtocol for Shell {
    fn is_program(&self) -> bool {
        true
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        Some(self.0.ops.keys().cloned().collect())
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        self.0.ops.values().map(|op| op.command.clone()).collect()
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        Box::new(ShellClient { shared: self.0.clone(), cluster })
    }
}

struct ShellClient {
    shared: Arc<Shared>,
    cluster: ClusterView,
}

impl ShellClient {
    fn value(&self, name: &str, call: &Call) -> Result<Value, String> {
        match name {
            "dir" => Ok(Value::Str(self.shared.dir.to_string_lossy().into())),
            _ if op::knows(name) || name.starts_with("env:") => {
                op::value(name, call, self.cluster.process)
            }
            _ => self.cluster.value(name),
        }
    }

    /// The command for a call.
    ///
    /// # Errors
    /// If the call lacks a value, or has one that the shell would interpret: it may come from the
    /// system under test.
    fn command(&self, op: &ShellOp, call: &Call) -> Result<Command, String> {
        let value = |name: &str| self.value(name, call);
        for part in op.command.words().iter().flat_map(|word| &word.parts).filter(|_| op.is_line) {
            if let Part::Name(name, filters) = part
                && op::knows(name)
                && let text = template::apply(value(name)?, filters)
                && let Some(c) = text.chars().find(|c| !is_inert(c.encode_utf8(&mut [0; 4])))
            {
                return Err(format!("a value contains {c:?}: write `run` as a list of words"));
            }
        }
        let mut words = op.command.fill_escaping(op::knows, &value)?;
        let Shared { dir, max_response, .. } = &*self.shared;
        let command = Command::new(program::resolve(&words.remove(0), dir), words).dir(dir);
        // The response is complete only when all processes have closed the output.
        Ok(command.max_output(*max_response as usize).output_grace(Duration::MAX))
    }

    async fn run(&self, op: &ShellOp, call: &Call) -> Result<Value, Outcome> {
        let unsent = |why: String| Outcome::Fail(format!("unsent: {why}").into());
        let info = |why: String| Outcome::Info(why.into());
        let command = self.command(op, call).map_err(unsent)?;
        let Output { status, stdout, is_cut, stderr } = command.output().await;
        let status = status.map_err(|failure| match failure {
            Failure::NotStarted(why) => unsent(format!("the command cannot start: {why}")),
            failure => info(format!("the command {failure}")),
        })?;
        if !status.success() {
            let last = stderr.trim().lines().last().unwrap_or("no message");
            let why = format!("{status}: {last:.MAX_ERROR_CHARS$}");
            let is_definite = status.code().is_some_and(|code| op.fail.contains(&code));
            if is_definite {
                danso_engine::target::refusal::declare();
            }
            return Err(if is_definite { Outcome::Fail(why.into()) } else { info(why) });
        }
        if is_cut {
            return Err(info("response-too-long".to_owned()));
        }
        let not_text = |_| ReadError::BadResponse("the output is not UTF-8".to_owned());
        let response = str::from_utf8(&stdout).map(|text| op.response(text)).map_err(not_text);
        let result = response.and_then(|text| op.ok.read(text, &|name| self.value(name, call)));
        result.map_err(ReadError::outcome)
    }
}

impl Client for ShellClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let Some(op) = self.shared.ops.get(&*call.f) else {
                return Outcome::Fail("unsupported".into());
            };
            self.run(op, call).await.map_or_else(|outcome| outcome, Outcome::Ok)
        })
    }
}

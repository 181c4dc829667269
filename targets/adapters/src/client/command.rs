//! Client `command`: a program in any language, one for each client, that receives an operation as
//! a JSON line on its standard input and reports the outcome as one on its standard output.
//!
//! | what happens | outcome |
//! | --- | --- |
//! | a response of type `ok`, `fail` or `info` | that |
//! | a response that is invalid, belongs to another operation or is longer than a mebibyte | `info` |
//! | the program exits before it responds | `info` |
//! | the program cannot be started, or is in the pause after it died | `fail`: it did not receive the operation |
//!
//! A program that owes a response receives no further operation: when the operation's time is up it
//! is killed with everything it started, and the next operation gets a new one. Its standard error
//! goes to danso's log. With `shared = true`, one program serves all clients: see [`multiplexed`].
//!
//! The first line of a program may report that it is ready. The timeout of an operation begins
//! after that line; without one, the first answer may take as long as a node may take to be ready.

mod choice;
mod multiplexed;
pub(crate) mod protocol;
pub(super) mod running;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use danso_engine::target::script::{CommandTemplate, Place};
use danso_engine::target::secret;
use danso_engine::target::worker::WorkerHandle;
use danso_engine::target::{Client, Fut, Startup};
use danso_sandbox::shell::Command;
use danso_sandbox::task;
use danso_vocab::{Call, Outcome, Process, Value, warning};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::ChildStderr;
use tokio::time::Instant;

use self::choice::{OUTPUT_DELAY, Tail};
use self::multiplexed::{MultiplexedClient, Program};
use self::running::{Announced, ClientProcess, DIED};
use super::{ClientKind, ClientProtocol};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::setting::Text;
use crate::template::Template;
use crate::{ConfigError, Settings, names, program};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "command",
    about: "a program in any language: a JSON line in for each operation, a JSON line out",
    build: |table, settings| Ok(Arc::new(Commands::new(table, settings)?)),
    schema: CommandConfig::json_schema,
};

/// The default maximum number of bytes of a response.
const MAX_RESPONSE: u64 = 1 << 20;
/// The number of bytes of standard error that go to danso's log, of all programs of a run together.
const MAX_LOGGED_BYTES: u64 = 1 << 20;
/// The maximum number of bytes of it that are handled as one line.
const MAX_LOG_LINE: u64 = 4 << 10;
/// The lines of it in the warning about a program that has died.
const WARNING_LINES: usize = 3;
/// The pause after a program died: doubled each time until one responds.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
/// The longest pause.
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// `[client]` of kind `command`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct CommandConfig {
    /// The program and its arguments. danso starts it once for each client, and exchanges a line of
    /// JSON with it for each operation.
    #[schemars(extend("examples" = [["python3", "{dir}/client.py"]]))]
    pub(super) command: Vec<String>,
    /// Variables to add to the environment of the program.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "DATABASE": "{db:1.addr}" }]))]
    pub(super) env: BTreeMap<String, Text>,
    /// The port in the addresses that the program receives. The default is the first port of each
    /// node.
    #[schemars(extend("examples" = [8080]))]
    pub(super) port: Option<u16>,
    /// Whether one program serves all clients at the same time, so that a test needs one JVM and
    /// not ten. Each request then has the number of its `client`.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub(super) shared: bool,
}

struct Commands(Arc<Shared>);

/// The data that all programs of a run share.
pub(super) struct Shared {
    command: CommandTemplate,
    env: BTreeMap<String, Template>,
    /// Variables without placeholders.
    pub(super) literal_env: Vec<(String, String)>,
    /// The maximum number of bytes of a response.
    pub(super) max_response: u64,
    pub(super) dir: PathBuf,
    pub(super) port: Option<u16>,
    /// Whether one program serves all clients.
    is_multiplexed: bool,
    /// That program, once it has been started.
    multiplexed: Mutex<Option<Arc<Program>>>,
    crashes: Mutex<Crashes>,
    announced: Arc<Announced>,
    tail: Mutex<Tail>,
    /// A worker that can record a warning, until the first program has died.
    worker: OnceLock<Mutex<Option<WorkerHandle>>>,
    /// The number of bytes of standard error that may still be logged.
    log: AtomicU64,
}

/// Programs that died since the last response.
#[derive(Default)]
struct Crashes {
    count: u32,
    /// The earliest time to start the next one.
    backoff: Option<Instant>,
    /// How the last one died.
    reason: String,
}

impl Commands {
    fn new(table: &Value, settings: &Settings) -> Result<Commands, ConfigError> {
        Ok(Commands(Arc::new(Shared::new(&config::parse(table)?, settings)?)))
    }
}

impl ClientProtocol for Commands {
    fn is_program(&self) -> bool {
        true
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        None
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        vec![self.0.command.clone()]
    }

    fn fits(&self) -> Result<(), String> {
        self.0.find_program().map_err(|e| format!("client.command: {e}"))
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        self.0.worker.get_or_init(|| Mutex::new(WorkerHandle::current()));
        if self.0.is_multiplexed {
            return Box::new(MultiplexedClient::new(self.0.clone(), cluster));
        }
        Box::new(ProgramClient { shared: self.0.clone(), cluster, running: None })
    }
}

impl Shared {
    pub(super) fn new(table: &CommandConfig, settings: &Settings) -> Result<Shared, ConfigError> {
        let dir = PathBuf::from(settings.get("dir").and_then(Value::str).unwrap_or("."));
        let known = |name: &str| {
            if table.shared && names::differs_between_nodes(name) {
                return Err(format!(
                    "a shared program has no `{{{name}}}`, because it serves the clients of all \
                     nodes: read `node` or `address` from each request"
                ));
            }
            names::known_to_client(settings, name)
        };
        let template = |text: &str, at: &str| {
            let known =
                |name: &str| secret::variable(name).map_or_else(|| known(name), |it| it.map(drop));
            let template =
                Template::new(text, &known).and_then(|it| secret::register_all(&it).map(|()| it));
            template.map_err(|e| ConfigError::new(e).at(at))
        };
        let command = CommandTemplate::parse(&table.command, Place::Usual, &known).checked();
        let command = command
            .map_err(|it| ConfigError::new(it.why).at(&it.word.to_string()).at("command"))?;
        if table.command.is_empty() {
            return Err(ConfigError::new("the program is missing").at("command"));
        }
        let env = table.env.iter().map(|(name, text)| -> Result<_, ConfigError> {
            Ok((name.clone(), template(&text.0, name).map_err(|m| m.at("env"))?))
        });
        Ok(Shared {
            command,
            env: env.collect::<Result<BTreeMap<_, _>, _>>()?,
            literal_env: Vec::new(),
            max_response: MAX_RESPONSE,
            dir,
            port: table.port,
            is_multiplexed: table.shared,
            multiplexed: Mutex::default(),
            crashes: Mutex::default(),
            announced: Arc::default(),
            tail: Mutex::default(),
            worker: OnceLock::new(),
            log: AtomicU64::new(MAX_LOGGED_BYTES),
        })
    }

    /// Fails if this machine lacks the program.
    pub(super) fn find_program(&self) -> Result<(), String> {
        // A program that depends on the node can only be checked once the node is known.
        let Ok(word) = self.fill(&self.command.words()[0], None) else { return Ok(()) };
        let path = self.env.get("PATH").and_then(|path| self.fill(path, None).ok());
        program::exists(&program::resolve(&word, &self.dir), path.as_deref())
    }

    /// A word of the command or a variable, for the client with this view of the cluster.
    fn fill(&self, text: &Template, cluster: Option<&ClusterView>) -> Result<String, String> {
        text.fill(None, &|name| secret::variable(name).unwrap_or_else(|| self.value(name, cluster)))
    }

    fn value(&self, name: &str, cluster: Option<&ClusterView>) -> Result<Value, String> {
        match name {
            "dir" => Ok(Value::Str(self.dir.to_string_lossy().into())),
            _ => cluster.ok_or("the node is not known yet")?.value(name),
        }
    }

    fn crashes(&self) -> MutexGuard<'_, Crashes> {
        self.crashes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How the last program died, if none may be started yet.
    fn backoff_reason(&self) -> Option<String> {
        let crashes = self.crashes();
        crashes.backoff.filter(|until| Instant::now() < *until).map(|_| crashes.reason.clone())
    }

    pub(super) fn record_crash(&self, reason: &str) {
        let mut crashes = self.crashes();
        let backoff = INITIAL_BACKOFF * (1 << crashes.count.min(10));
        crashes.count = crashes.count.saturating_add(1);
        crashes.backoff = Some(Instant::now() + backoff.min(MAX_BACKOFF));
        reason.clone_into(&mut crashes.reason);
    }

    /// Records the crash of a program that had started. The first one gets a warning with its output.
    fn record_death(self: &Arc<Self>, reason: &str) {
        self.record_crash(reason);
        let Some(worker) = self.worker.get().and_then(|worker| task::lock(worker).take()) else {
            return;
        };
        let shared = self.clone();
        task::spawn(async move {
            tokio::time::sleep(OUTPUT_DELAY).await;
            let output = task::lock(&shared.tail).last(WARNING_LINES);
            if !output.is_empty() {
                let text = format!(
                    "a client program died; the output of clients in danso.log ends with: {output}"
                );
                (worker.record)(warning::note(&text));
            }
        });
    }

    pub(super) fn answered(&self) {
        *self.crashes() = Crashes::default();
    }

    /// Starts a program, or returns the outcome of the operation that needed it.
    fn start_unless_paused(
        self: &Arc<Self>,
        cluster: &ClusterView,
    ) -> Result<ClientProcess, Outcome> {
        self.start_or_explain(cluster).map_err(|why| Outcome::Fail(why.into()))
    }

    /// Starts a program, or returns why none can be started now.
    pub(super) fn start_or_explain(
        self: &Arc<Self>,
        cluster: &ClusterView,
    ) -> Result<ClientProcess, String> {
        if let Some(reason) = self.backoff_reason() {
            return Err(format!("not sent after {reason}"));
        }
        self.start(cluster).map_err(|error| {
            let reason = format!("client-not-started: {error}");
            self.record_crash(&reason);
            reason
        })
    }

    /// Starts a program. It does not outlive the controller.
    fn start(self: &Arc<Self>, cluster: &ClusterView) -> Result<ClientProcess, String> {
        let mut words = self.command.fill(&|name| self.value(name, Some(cluster)))?;
        let mut command = Command::new(program::resolve(&words.remove(0), &self.dir), words);
        for (name, text) in &self.env {
            command = command.env(name, self.fill(text, Some(cluster))?);
        }
        for (name, text) in &self.literal_env {
            command = command.env(name, text);
        }
        let (mut child, guard) =
            command.dir(&self.dir).spawn().map_err(|why| format!("it {why}"))?;
        if let Some(errors) = child.stderr.take() {
            let process = (!self.is_multiplexed).then_some(cluster.process);
            task::spawn(log(errors, process, self.clone()));
        }
        ClientProcess::new(child, guard, self.announced.clone(), self.max_response)
            .ok_or_else(|| "it has no pipes".to_owned())
    }
}

/// One client.
struct ProgramClient {
    shared: Arc<Shared>,
    cluster: ClusterView,
    /// The program, unless it owes a response.
    running: Option<ClientProcess>,
}

impl Client for ProgramClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            // Taken out: if this future is dropped, the program is killed with it.
            let mut running = match self.take_program() {
                Ok(running) => running,
                Err(outcome) => return outcome,
            };
            match running.request(call, &self.cluster, self.shared.port).await {
                Ok(outcome) => {
                    self.shared.answered();
                    self.running = Some(running);
                    outcome
                }
                Err(why) => {
                    if DIED.is_code_of(&why) {
                        self.shared.record_death(&why);
                    }
                    tracing::warn!(process = %self.cluster.process, why, "a client's program");
                    Outcome::Info(why.into())
                }
            }
        })
    }

    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        Box::pin(async move {
            // If there is no program, the next operation records why.
            if !self.shared.chooses() || self.running.is_none() {
                return Ok(Value::Nil);
            }
            self.shared.clone().choice(self.invoke(request), limit).await
        })
    }

    fn startup(&mut self) -> Option<Startup> {
        // If it cannot be started, the next operation records why.
        self.running = self.take_program().ok();
        self.running.as_ref()?.starting().startup()
    }
}

impl ProgramClient {
    /// Takes out the running program, or starts one.
    fn take_program(&mut self) -> Result<ClientProcess, Outcome> {
        match self.running.take().and_then(ClientProcess::usable) {
            Some(running) => Ok(running),
            None => self.shared.start_unless_paused(&self.cluster),
        }
    }
}

/// Copies a program's standard error into danso's log, up to the limit; all of it is read.
async fn log(pipe: ChildStderr, process: Option<Process>, shared: Arc<Shared>) {
    let mut pipe = BufReader::new(pipe);
    let mut line = Vec::new();
    loop {
        line.clear();
        match (&mut pipe).take(MAX_LOG_LINE).read_until(b'\n', &mut line).await {
            Ok(0) | Err(_) => return,
            Ok(count) => {
                let room = shared.log.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| {
                    left.checked_sub(count as u64)
                });
                let output = String::from_utf8_lossy(&line);
                task::lock(&shared.tail).push(output.trim_end());
                if room.is_ok() {
                    let process = process.map(tracing::field::display);
                    tracing::info!(process, output = output.trim_end(), "a client's program");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;

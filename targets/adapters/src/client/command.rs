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
//! goes to danso's log.
//!
//! The first line of a program may report that it is ready. The timeout of an operation begins
//! after that line; without one, the first answer may take as long as a node may take to be ready.

mod protocol;
mod running;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_engine::target::{Client, Fut, Startup};
use danso_engine::task;
use danso_vocab::{Call, Outcome, Process, Value};
use nix::sys::signal::Signal;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{ChildStderr, Command};
use tokio::time::Instant;

use self::running::{DIED, Running};
use super::{ClientProtocol, Row};
use crate::mistake::read;
use crate::place::Place;
use crate::setting::Text;
use crate::template::Template;
use crate::{Mistake, Settings, names, program};

/// The registry's row.
pub(super) const ROW: Row = Row {
    name: "command",
    about: "a program in any language: a JSON line in for each operation, a JSON line out",
    build: |table, settings| Ok(Arc::new(Commands::new(table, settings)?)),
};

/// The number of bytes of standard error that go to danso's log, of all programs of a run together.
const LOGGED: u64 = 1 << 20;
/// The maximum number of bytes of it that are handled as one line.
const LOG_LINE: u64 = 4 << 10;
/// The pause after a program died: doubled each time until one responds.
const REST: Duration = Duration::from_millis(50);
/// The longest pause.
const LONGEST_REST: Duration = Duration::from_secs(2);

/// `[client]` of kind `command`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    command: Vec<String>,
    #[serde(default)]
    env: BTreeMap<String, Text>,
    port: Option<u16>,
}

struct Commands(Arc<Shared>);

/// The data that all programs of a run share.
struct Shared {
    program: Template,
    args: Vec<Template>,
    env: BTreeMap<String, Template>,
    dir: PathBuf,
    port: Option<u16>,
    deaths: Mutex<Deaths>,
    /// Whether a program has printed a ready line.
    announces: Arc<AtomicBool>,
    /// The number of bytes of standard error that may still be logged.
    log: AtomicU64,
}

/// Programs that died since the last response.
#[derive(Default)]
struct Deaths {
    count: u32,
    /// The earliest time to start the next one.
    rest: Option<Instant>,
    /// How the last one died.
    how: String,
}

impl Commands {
    fn new(table: &Value, settings: &Settings) -> Result<Commands, Mistake> {
        let table: Table = read(table)?;
        let dir = PathBuf::from(settings.get("dir").and_then(Value::str).unwrap_or("."));
        let template = |text: &str, at: &str| {
            let template = Template::new(text, &|name| names::known_to_client(settings, name));
            template.map_err(|e| Mistake::new(e).at(at))
        };
        let word = |(i, word): (usize, &String)| {
            template(word, &i.to_string()).map_err(|m| m.at("command"))
        };
        let words = table.command.iter().enumerate().map(word);
        let mut words = words.collect::<Result<Vec<_>, _>>()?;
        if words.is_empty() {
            return Err(Mistake::new("the program is missing").at("command"));
        }
        let env = table.env.iter().map(|(name, text)| {
            Ok((name.clone(), template(&text.0, name).map_err(|m| m.at("env"))?))
        });
        Ok(Commands(Arc::new(Shared {
            program: words.remove(0),
            args: words,
            env: env.collect::<Result<_, Mistake>>()?,
            dir,
            port: table.port,
            deaths: Mutex::default(),
            announces: Arc::default(),
            log: AtomicU64::new(LOGGED),
        })))
    }
}

impl ClientProtocol for Commands {
    fn speaks(&self) -> Option<Vec<String>> {
        None
    }

    fn fits(&self) -> Result<(), String> {
        // A program that depends on the node can only be checked once the node is known.
        let Ok(word) = self.0.fill(&self.0.program, None) else { return Ok(()) };
        let path = self.0.env.get("PATH").and_then(|path| self.0.fill(path, None).ok());
        program::exists(&program::resolve(&word, &self.0.dir), path.as_deref())
            .map_err(|e| format!("client.command: {e}"))
    }

    fn client(&self, place: Place) -> Box<dyn Client> {
        Box::new(Asker { shared: self.0.clone(), place, running: None })
    }
}

impl Shared {
    /// A word of the command or a variable, for the client at `place`.
    fn fill(&self, text: &Template, place: Option<&Place>) -> Result<String, String> {
        text.fill(None, &|name| match name {
            "dir" => Ok(Value::Str(self.dir.to_string_lossy().into())),
            _ => place.ok_or("the node is not known yet")?.value(name),
        })
    }

    fn deaths(&self) -> MutexGuard<'_, Deaths> {
        self.deaths.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How the last program died, if none may be started yet.
    fn resting(&self) -> Option<String> {
        let deaths = self.deaths();
        deaths.rest.filter(|until| Instant::now() < *until).map(|_| deaths.how.clone())
    }

    fn died(&self, how: &str) {
        let mut deaths = self.deaths();
        let rest = REST * (1 << deaths.count.min(10));
        deaths.count = deaths.count.saturating_add(1);
        deaths.rest = Some(Instant::now() + rest.min(LONGEST_REST));
        how.clone_into(&mut deaths.how);
    }

    fn answered(&self) {
        *self.deaths() = Deaths::default();
    }

    /// Starts a program. It does not outlive the controller.
    fn start(self: &Arc<Self>, place: &Place) -> Result<Running, String> {
        let fill = |text| self.fill(text, Some(place));
        let mut command = Command::new(program::resolve(&fill(&self.program)?, &self.dir));
        for arg in &self.args {
            command.arg(fill(arg)?);
        }
        for (name, text) in &self.env {
            command.env(name, fill(text)?);
        }
        command
            .current_dir(&self.dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true);
        // SAFETY: between fork and exec only prctl is called, which is async-signal-safe. The
        // thread that forks is a worker of the clients' runtime and lives as long as it.
        unsafe {
            command.pre_exec(|| Ok(nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)?));
        }
        let mut child = command.spawn().map_err(|e| e.to_string())?;
        if let Some(errors) = child.stderr.take() {
            task::spawn(log(errors, place.process, self.clone()));
        }
        Running::new(child, self.announces.clone()).ok_or_else(|| "it has no pipes".to_owned())
    }
}

/// One client.
struct Asker {
    shared: Arc<Shared>,
    place: Place,
    /// The program, unless it owes a response.
    running: Option<Running>,
}

impl Client for Asker {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            // Taken out: if this future is dropped, the program is killed with it.
            let mut running = match self.take_program() {
                Ok(running) => running,
                Err(outcome) => return outcome,
            };
            match running.ask(call, &self.place, self.shared.port).await {
                Ok(outcome) => {
                    self.shared.answered();
                    self.running = Some(running);
                    outcome
                }
                Err(why) => {
                    if why.starts_with(DIED) {
                        self.shared.died(&why);
                    }
                    tracing::warn!(process = %self.place.process, why, "a client's program");
                    Outcome::Info(why.into())
                }
            }
        })
    }

    fn startup(&mut self) -> Option<Startup> {
        // If it cannot be started, the next operation records why.
        self.running = self.take_program().ok();
        self.running.as_ref()?.startup()
    }
}

impl Asker {
    /// Takes out the running program, or starts one.
    fn take_program(&mut self) -> Result<Running, Outcome> {
        if let Some(running) = self.running.take().and_then(Running::usable) {
            return Ok(running);
        }
        if let Some(how) = self.shared.resting() {
            return Err(Outcome::Fail(format!("unasked after {how}").into()));
        }
        self.shared.start(&self.place).map_err(|error| {
            let how = format!("client-not-started: {error}");
            self.shared.died(&how);
            Outcome::Fail(how.into())
        })
    }
}

/// Copies a program's standard error into danso's log, up to the limit; all of it is read.
async fn log(pipe: ChildStderr, process: Process, shared: Arc<Shared>) {
    let mut pipe = BufReader::new(pipe);
    let mut line = Vec::new();
    loop {
        line.clear();
        match (&mut pipe).take(LOG_LINE).read_until(b'\n', &mut line).await {
            Ok(0) | Err(_) => return,
            Ok(count) => {
                let room = shared.log.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| {
                    left.checked_sub(count as u64)
                });
                if room.is_ok() {
                    let said = String::from_utf8_lossy(&line);
                    tracing::info!(%process, said = said.trim_end(), "a client's program");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;

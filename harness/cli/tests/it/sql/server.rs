//! Real servers that a test starts once, on 127.0.0.1, and runs danso against several times.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_testing::wait::until_ok;
use danso_testing::{retry, skip};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{Ran, counted, free_port, has_programs, latest};

/// The path of a program, if it is installed. `system` is its
/// name for `ci/external/install`.
pub(super) fn program(name: &str, system: &str) -> Option<PathBuf> {
    let cache = std::env::var_os("HOME").map(|home| Path::new(&home).join(".cache/danso-external"));
    let chosen = std::env::var_os("DANSO_EXTERNAL").map(PathBuf::from);
    let prefixes = [chosen, Some("/opt/danso-external".into()), cache].into_iter().flatten();
    let mut folders: Vec<_> = prefixes.map(|prefix| prefix.join("bin")).collect();
    // MariaDB has a program named `mysqld`, too.
    if system != "mysql" {
        folders.extend(glob::glob("/usr/lib/postgresql/*/bin").unwrap().flatten());
        folders.extend(["/usr/sbin".into(), "/usr/bin".into()]);
    }
    let found = folders.into_iter().map(|folder| folder.join(name)).find(|path| path.is_file());
    if found.is_none() {
        skip(&format!("{system}: ci/external/install {system}"));
    } else if !has_programs(&["setpriv"]) {
        return None;
    }
    found
}

/// A server, which is stopped when this is dropped.
pub(super) struct Server {
    pub(super) port: u16,
    pub(super) dir: TempDir,
    process: Child,
}

impl Server {
    /// Runs a shell script in a new folder, with `$PORT` set, and waits until it has printed
    /// `ready`. The script must end with `exec`.
    pub(super) fn start(script: &str, ready: &str) -> Server {
        let (dir, port) = (tempfile::tempdir().unwrap(), free_port());
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o777)).unwrap();
        let path = dir.path().join("server.log");
        let log = std::fs::File::create(&path).unwrap();
        let mut command = Command::new("setpriv");
        // Databases refuse to run as root.
        if nix::unistd::geteuid().is_root() {
            command.args(["--reuid=65534", "--regid=65534", "--clear-groups"]);
        }
        command.args(["--pdeathsig=KILL", "sh", "-ec", script]).current_dir(dir.path());
        command.env("PORT", port.to_string()).env("TMPDIR", dir.path());
        let process = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        let mut server = Server { port, dir, process };
        until_ok(|| {
            let printed = std::fs::read_to_string(&path).unwrap();
            if printed.contains(&ready.replace("$PORT", &port.to_string())) {
                return Ok(());
            }
            assert!(server.process.try_wait().unwrap().is_none(), "it has ended:\n{printed}");
            Err(format!("it does not start:\n{printed}"))
        });
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // PostgreSQL ends its other processes and removes its shared memory only if it can react.
        if self.dir.path().join("db/postmaster.pid").exists() {
            kill(Pid::from_raw(self.process.id().cast_signed()), Signal::SIGQUIT).unwrap();
        } else {
            self.process.kill().unwrap();
        }
        self.process.wait().unwrap();
    }
}

/// A run against a server.
pub(super) struct Run {
    pub(super) ran: Ran,
    dir: TempDir,
}

/// Runs a test file without `[target]` against the server at `port`. The load is light and short,
/// unless `--set` with one of `settings` changes that.
pub(super) fn run(port: u16, test: &str, settings: &[&str]) -> Run {
    run_counted(port, test, settings, 0)
}

/// Like [`run`], and fails unless the run is valid. On a busy machine a short load may end before
/// each kind of operation has succeeded, so this one continues until enough have.
#[track_caller]
pub(super) fn run_valid(port: u16, test: &str, settings: &[&str]) -> Run {
    retry(3, |attempt| match run_counted(port, test, settings, 8 * attempt * attempt) {
        run if run.ran.has_tested_too_little() => Err(run.ran.describe()),
        run => {
            run.ran.exits(0);
            Ok(run)
        }
    })
}

fn run_counted(port: u16, test: &str, settings: &[&str], ops: u32) -> Run {
    let dir = tempfile::tempdir().unwrap();
    let text = format!(
        r#"
        load = {{ processes = 2, rate = 40, time = "1s", timeout = "30s" }}
        target = {{ kind = "external", addresses = ["127.0.0.1:{port}"] }}
        expect = {{ ok-rate = 0.0 }}
        {test}"#
    );
    std::fs::write(dir.path().join("t.toml"), text).unwrap();
    let mut args = vec!["run", "t.toml", "--seed", "1"];
    args.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    Run { ran: counted(dir.path(), ops, &args), dir }
}

impl Run {
    /// Fails unless some operations have an error with this text, and all of them this outcome.
    #[track_caller]
    pub(super) fn records(self, error: &str, outcome: &str) -> Run {
        let path = latest(self.dir.path()).join("history.jsonl");
        let history = std::fs::read_to_string(path).unwrap();
        let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let has_error = |event: &Value| event["error"].as_str().is_some_and(|e| e.contains(error));
        let found: Vec<_> = events.filter(has_error).collect();
        assert!(!found.is_empty(), "no `{error}` in\n{history}\n{}", self.ran.out);
        assert!(found.iter().all(|event| event["type"] == outcome), "{found:?}");
        self
    }
}

/// A port that forwards to `port`, with this delay in each direction.
pub(super) fn slow_link(port: u16, delay: Duration) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let slow = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let Ok(server) = TcpStream::connect(("127.0.0.1", port)) else { return };
            forward(client.try_clone().unwrap(), server.try_clone().unwrap(), delay);
            forward(server, client, delay);
        }
    });
    slow
}

fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) {
    let (send, queue) = mpsc::channel();
    std::thread::spawn(move || {
        let mut buffer = [0; 1 << 14];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            if send.send((Instant::now() + delay, buffer[..count].to_vec())).is_err() {
                return;
            }
        }
    });
    std::thread::spawn(move || {
        for (due, data) in queue {
            std::thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&data).is_err() {
                break;
            }
        }
        // It may be closed already.
        let _ = to.shutdown(Shutdown::Both);
    });
}

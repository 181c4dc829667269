//! Running danso from tests.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::SystemTime;

pub(crate) use danso_testing::is_nightly as nightly;
pub(crate) use danso_testing::lock::{Turn, alone, turn};
use danso_testing::retry;
use danso_testing::wait::until;

/// The binary under test.
pub(crate) const DANSO: &str = env!("CARGO_BIN_EXE_danso");

/// The root folder of the project.
pub(crate) fn project() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// Copies a program to where it can be started. Not by this process: a program cannot start while a
/// child that another test has just forked still has its file open for writing.
pub(crate) fn install(from: &Path, to: &Path) {
    let copied = Command::new("install").args(["-m", "755"]).args([from, to]).status();
    assert!(copied.unwrap().success());
}

/// Debian installs some servers in `/usr/sbin`, which the `$PATH` of an ordinary user lacks.
pub(crate) fn search_path() -> String {
    std::env::var("PATH").unwrap_or_default() + ":/usr/sbin"
}

/// Whether all of these programs are in `$PATH` or `/usr/sbin`. Records a skip for each that is not.
#[track_caller]
pub(crate) fn has_programs(names: &[&str]) -> bool {
    let folders: Vec<_> = std::env::split_paths(&search_path()).collect();
    let mut has_all = true;
    for name in names.iter().filter(|name| !folders.iter().any(|it| it.join(name).is_file())) {
        danso_testing::skip(&format!("{name}: install it, as .ci/run or ci/external/install does"));
        has_all = false;
    }
    has_all
}

/// A path in a folder of `ci/external/install`, if it exists.
pub(crate) fn installed(folder: &str, path: &str) -> Option<String> {
    let ran =
        shell(&project(), &format!(". targets/external/common/folders.sh; installed {folder}"));
    let path = format!("{}/{path}", ran.exits(0).out.trim_end());
    Path::new(&path).exists().then_some(path)
}

/// The result of running danso.
pub(crate) struct Ran {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
    /// Whether a run was `unknown` because of what its system did, or of a result that was not checked.
    has_serious_doubt: bool,
}

impl Ran {
    pub(crate) fn new(output: &Output) -> Ran {
        Ran {
            code: output.status.code(),
            out: String::from_utf8_lossy(&output.stdout).into_owned(),
            err: String::from_utf8_lossy(&output.stderr).into_owned(),
            has_serious_doubt: false,
        }
    }

    /// Runs a command in `dir`.
    fn of(command: &mut Command, dir: &Path) -> Ran {
        #[allow(clippy::disallowed_methods, reason = "it is compared with the times of files")]
        let began = SystemTime::now();
        let ran = Ran::new(&command.current_dir(dir).output().unwrap());
        Ran { has_serious_doubt: ran.code == Some(2) && has_serious_doubt(dir, began), ..ran }
    }

    /// Whether it is `unknown` only because it has tested too little, as on a busy machine.
    pub(crate) fn has_tested_too_little(&self) -> bool {
        self.code == Some(2) && !self.has_serious_doubt
    }

    /// Fails unless danso ended with this exit code.
    #[track_caller]
    pub(crate) fn exits(&self, code: i32) -> &Self {
        assert_eq!(self.code, Some(code), "stdout:\n{}\nstderr:\n{}", self.out, self.err);
        self
    }

    /// Whether danso rejected a fault that this machine does not allow this user. Records the skip.
    pub(crate) fn lacks_fault(&self) -> bool {
        let mut kinds = danso_engine::nemesis::NEMESES.iter().map(|nemesis| nemesis.kind());
        let lacking = kinds.find(|kind| {
            self.code == Some(254)
                && self.err.contains(&format!(" {kind}: "))
                && danso(&project(), &["plan", "probe", "--faults", kind]).code == Some(254)
        });
        if let Some(kind) = lacking {
            danso_testing::skip(&format!("the fault {kind}: `danso doctor` says how to enable it"));
        }
        lacking.is_some()
    }

    /// The exit code and the verdict on one line, then both outputs.
    pub(crate) fn describe(&self) -> String {
        let Ran { code, out, err, .. } = self;
        let verdict = out.lines().chain(err.lines()).find_map(|line| line.strip_prefix("verdict"));
        let verdict = verdict.or(out.lines().last()).unwrap_or_default().trim();
        format!("exit {}, {verdict}\nstdout:\n{out}\nstderr:\n{err}", code.unwrap_or(-1))
    }

    /// Fails unless one of the outputs contains this text.
    #[track_caller]
    pub(crate) fn says(&self, text: &str) -> &Self {
        let said = self.out.contains(text) || self.err.contains(text);
        assert!(said, "`{text}` is not in\nstdout:\n{}\nstderr:\n{}", self.out, self.err);
        self
    }
}

/// Whether a run in `dir` that has ended since `began` has such a doubt.
fn has_serious_doubt(dir: &Path, began: SystemTime) -> bool {
    let files = glob::glob(&format!("{}/*/*/*/results.json", dir.display())).unwrap().flatten();
    let mut recent = files.filter(|file| file.metadata().unwrap().modified().unwrap() >= began);
    recent.any(|file| is_seriously_doubted(file.parent().unwrap()))
}

/// Whether this run has a doubt about the system or the evidence.
pub(crate) fn is_seriously_doubted(run: &Path) -> bool {
    let results = results(run);
    let mut doubts = results["judgement"]["doubts"].as_array().into_iter().flatten();
    doubts.any(|doubt| doubt["cause"] == "system" || doubt["cause"] == "evidence")
}

/// A command whose output is the same whether or not a GitHub runner executes the tests.
fn outside_of_github(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
    // Most tests look at details; the others use `briefly`.
    command.env("PATH", search_path()).env("DANSO_VERBOSE", "1");
    command
}

/// Runs danso in `dir`.
pub(crate) fn danso(dir: &Path, args: &[&str]) -> Ran {
    Ran::of(outside_of_github(DANSO).args(args), dir)
}

/// Runs danso in `dir`. Each load continues after its time until `ops` operations have succeeded.
pub(crate) fn counted(dir: &Path, ops: u32, args: &[&str]) -> Ran {
    Ran::of(outside_of_github(DANSO).env("DANSO_LOAD_OPS", ops.to_string()).args(args), dir)
}

/// Retries a run that has tested too little: on a busy machine, a short fault may meet no request.
#[track_caller]
pub(crate) fn conclusive(mut run: impl FnMut() -> Ran) -> Ran {
    retry(3, |_| match run() {
        ran if ran.has_tested_too_little() => Err(ran.describe()),
        ran => Ok(ran),
    })
}

/// Retries a run with the seeds 1, 2, … until it is `invalid`. It is for bugs that need a race.
#[track_caller]
pub(crate) fn finds_bug(attempts: u32, mut run: impl FnMut(&str) -> Ran) -> Ran {
    let ran = retry(attempts, |seed| match run(&seed.to_string()) {
        ran if matches!(ran.code, Some(0 | 2)) => Err(ran.describe()),
        ran => Ok(ran),
    });
    ran.exits(1);
    ran
}

/// Starts danso in `dir`.
pub(crate) fn start(dir: &Path, args: &[&str]) -> Child {
    start_counted(dir, 0, args)
}

/// Starts danso in `dir`, with the loads of [`counted`].
pub(crate) fn start_counted(dir: &Path, ops: u32, args: &[&str]) -> Child {
    outside_of_github(DANSO)
        .env("DANSO_LOAD_OPS", ops.to_string())
        .args(args)
        .current_dir(dir)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Runs a shell script in `dir` with `$DANSO` set.
pub(crate) fn shell(dir: &Path, script: &str) -> Ran {
    Ran::of(outside_of_github("bash").args(["-ec", script]).env("DANSO", DANSO), dir)
}

/// Like [`shell`], with the output that users get without `--verbose`.
pub(crate) fn briefly(dir: &Path, script: &str) -> Ran {
    shell(dir, &format!("unset DANSO_VERBOSE NO_COLOR CLICOLOR CLICOLOR_FORCE\n{script}"))
}

/// Like [`shell`], in a new network namespace with only a loopback interface, where every port is
/// free. If this user cannot create one, a skip is recorded.
#[track_caller]
pub(crate) fn shell_in_own_network(dir: &Path, script: &str) -> Option<Ran> {
    // SIOCSIFFLAGS with IFF_UP; a minimal system lacks `ip`.
    const LOOPBACK_UP: &str = r#"python3 -c 'import fcntl, socket, struct
fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))'"#;
    let run = |script: &str| {
        let mut command = outside_of_github("unshare");
        command.args((!nix::unistd::geteuid().is_root()).then_some("--map-root-user"));
        command.args(["--net", "bash", "-ec", &format!("{LOOPBACK_UP}\n{script}")]);
        Ran::of(command.env("DANSO", DANSO), dir)
    };
    let tried = run("");
    danso_testing::require!(tried.code == Some(0), "network namespaces: {}", tried.err);
    Some(run(script))
}

/// A port of 127.0.0.1 for a server that a test starts. No other program is given it until this
/// process ends, but one that asks for it can listen there.
pub(crate) fn free_port() -> u16 {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let port = socket.local_addr().unwrap().port();
    // It stays bound, and never listens.
    std::mem::forget(socket);
    port
}

/// The newest run folder under `dir`.
pub(crate) fn latest(dir: &Path) -> PathBuf {
    dir.join("danso-runs/latest").canonicalize().unwrap()
}

/// Waits until the history of the newest run under `dir` is as `enough` says.
#[track_caller]
pub(crate) fn recorded(dir: &Path, enough: impl Fn(&str) -> bool) {
    let history = dir.join("danso-runs/latest/history.jsonl");
    until("enough is recorded", || enough(&std::fs::read_to_string(&history).unwrap_or_default()));
}

/// A run's results.
pub(crate) fn results(run: &Path) -> serde_json::Value {
    serde_json::from_slice(&std::fs::read(run.join("results.json")).unwrap()).unwrap()
}

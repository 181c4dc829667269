//! A program with its own clock that prints, for every line it reads, what its clocks show.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use danso_sandbox::clock::{Clock, ClockMethod};
use danso_testing::skip;
use nix::time::{ClockId, clock_gettime};

pub(super) const SECOND: i64 = 1_000_000_000;

/// The reading of one of the machine's clocks, in nanoseconds.
pub(super) fn true_clock(id: ClockId) -> i64 {
    let time = clock_gettime(id).unwrap();
    time.tv_sec() * SECOND + time.tv_nsec()
}

/// A folder with a page that every user may read.
pub(super) fn page() -> (tempfile::TempDir, Clock) {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let clock = Clock::create(&dir.path().join("clock")).unwrap();
    (dir, clock)
}

/// How a program is started.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StartMode {
    pub(super) user: Option<u32>,
    pub(super) in_place: bool,
    pub(super) first_only: bool,
}

/// `program` under the helper, with the clocks of `clock`.
pub(super) fn command(clock: &Clock, program: &[String], start_mode: StartMode) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_danso-internal"));
    command.args(["internal", "clocked"]);
    if start_mode.in_place {
        command.arg("--in-place");
    }
    if start_mode.first_only {
        command.arg("--first-only");
    }
    command.arg(clock.path()).args(program);
    if let Some(user) = start_mode.user {
        command.uid(user).gid(user).current_dir("/");
    }
    command
}

pub(super) struct Node {
    child: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
}

/// One answer: the readings, and the true readings of each clock before and after them.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) readings: Vec<(String, i64)>,
    wall: (i64, i64),
    monotonic: (i64, i64),
}

impl Node {
    pub(super) fn start(clock: &Clock, program: &[String], start_mode: StartMode) -> Node {
        let mut command = command(clock, program, start_mode);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let stdin = child.stdin.take().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        Node { child, stdin, stdout }
    }

    pub(super) fn ask(&mut self) -> Answer {
        let both = || (true_clock(ClockId::CLOCK_REALTIME), true_clock(ClockId::CLOCK_MONOTONIC));
        let before = both();
        self.stdin.write_all(b"?\n").unwrap();
        let mut line = String::new();
        self.stdout.read_line(&mut line).unwrap();
        let after = both();
        let readings: Vec<_> = line.split_whitespace().map(reading).collect();
        assert!(!readings.is_empty(), "the program said nothing");
        Answer { readings, wall: (before.0, after.0), monotonic: (before.1, after.1) }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The program ends with the helper.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// `name=seconds.fraction`.
fn reading(word: &str) -> (String, i64) {
    let (name, value) = word.split_once('=').unwrap_or_else(|| panic!("{word:?}"));
    let (seconds, fraction) = value.split_once('.').unwrap_or((value, ""));
    let fraction = format!("{fraction:0<9}");
    let ns = seconds.parse::<i64>().unwrap() * SECOND + fraction.parse::<i64>().unwrap();
    (name.to_owned(), ns)
}

impl Answer {
    /// Checks that every reading is in the range that the clock's page defines for the time of the
    /// query.
    pub(super) fn check(&self, clock: &Clock) {
        for (name, reading) in &self.readings {
            // By how much a clock with this name may lag.
            let lag = match name.as_str() {
                "time" | "printf" => SECOND,
                "coarse" | "mono-coarse" => SECOND / 10,
                _ => SECOND / 1000,
            };
            let (id, (before, after)) = match name.as_str() {
                "mono" => (1, self.monotonic),
                "coarse" => (5, self.wall),
                "mono-coarse" => (6, self.monotonic),
                // The other clocks of this family have their own zero.
                "raw" | "boot" => continue,
                _ => (0, self.wall),
            };
            let line = clock.lines()[id];
            let (low, high) = (line.at(before) - lag, line.at(after));
            assert!(
                (low..=high).contains(reading),
                "{name} is off by {} to {} ns, not {} ns",
                reading - after,
                reading - before,
                line.at(after) - after
            );
        }
    }

    pub(super) fn of(&self, name: &str) -> i64 {
        self.readings.iter().find(|(n, _)| n == name).unwrap().1
    }
}

/// The folder for built programs, and the folder of their sources.
pub(super) fn folder() -> (PathBuf, PathBuf) {
    let built = Path::new(env!("CARGO_TARGET_TMPDIR")).join("clocks");
    std::fs::create_dir_all(&built).unwrap();
    (built, Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clocks/programs"))
}

/// Builds a program with a compiler that may be missing: then it returns `None` and prints a
/// notice.
pub(super) fn build(compiler: &str, args: &[&str], env: &[(&str, &str)]) -> Option<()> {
    let output = Command::new(compiler).args(args).envs(env.iter().copied()).output();
    match output {
        Ok(output) if output.status.success() => Some(()),
        Ok(output) => {
            let error = String::from_utf8_lossy(&output.stderr);
            skip(&format!("a complete installation of {compiler}: {error}"));
            None
        }
        Err(error) => {
            skip(&format!("{compiler}: install it ({error})"));
            None
        }
    }
}

/// Whether a program is installed.
pub(super) fn has(program: &str) -> bool {
    let found = std::env::var_os("PATH")
        .is_some_and(|path| std::env::split_paths(&path).any(|dir| dir.join(program).is_file()));
    if !found {
        skip(&format!("{program}: install it"));
    }
    found
}

/// Whether processes can be patched.
pub(super) fn can() -> bool {
    match danso_sandbox::clock::way() {
        Ok(ClockMethod::Preloaded) => {
            skip("permission to use ptrace");
            false
        }
        Ok(_) => true,
        Err(unavailable) => {
            skip(&format!("clock faults: {unavailable}"));
            false
        }
    }
}

pub(super) fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|w| (*w).to_owned()).collect()
}

//! [`Process`]: the program of a model, and the lines exchanged with it.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::time::{Duration, Instant};

use danso_adapters::python;
use danso_sandbox::shell::{Command, Failure, KillOnDrop};
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::signal::{Signal, kill};

use crate::model_program::ProgramKind;
use crate::output::Output;

/// The paths and the contents of files in `driver/`.
macro_rules! files {
    ($($path:literal)*) => { &[$(($path, include_str!(concat!("driver/", $path, ".py")))),*] };
}

/// The package that serves a Python class.
const DRIVER: &[(&str, &str)] = files! {
    "__init__" "aggregates" "batches" "choices" "constants" "dict_order" "errors" "graphs"
    "ids/__init__" "ids/facts" "ids/heap" "ids/history" "ids/hooks" "ids/machine" "ids/matching"
    "ids/patterns" "ids/repair" "ids/searches" "ids/solver" "ids/symbols" "ids/syntax"
    "ids/tables" "ids/terms" "ids/views" "ids/world" "loading" "methods" "results" "rewrite"
    "server" "states" "steps"
};

/// The longest line that a program may send, in bytes.
const MAX_LINE: usize = 64 << 20;

/// How often the limits are checked while danso waits, in milliseconds.
const POLL_MS: u8 = 50;

/// How long a program has to finish its output once it is interrupted or has closed its pipe.
const GRACE: Duration = Duration::from_secs(10);

/// Why no line was exchanged.
#[derive(Debug)]
pub(super) enum Silence {
    /// The program has closed its end.
    Ended,
    /// The caller gave up.
    Abandoned,
    /// The line exceeds [`MAX_LINE`].
    TooLong,
}

/// A running model.
pub(super) struct Process {
    questions: File,
    answers: File,
    received: Vec<u8>,
    /// The length of the line that was returned last, with its line break.
    consumed: usize,
    chunk: Vec<u8>,
    /// `None` for a program that listens on a socket.
    group: Option<Group>,
}

/// The processes that danso started for a model. They are killed when this is dropped.
struct Group {
    /// The parent of the program, which ends as that does.
    reaper: Child,
    program: Option<KillOnDrop>,
    output: Option<Output>,
}

impl Process {
    /// Starts the program, or connects to it.
    ///
    /// # Errors
    /// Why that is impossible, and what to do.
    pub(super) fn start(kind: &ProgramKind) -> Result<Process, String> {
        let (program, command, fix) = match kind {
            ProgramKind::Socket(path) => {
                let connect = || {
                    let socket = UnixStream::connect(path)?;
                    Process::new(socket.try_clone()?.into(), socket.into(), None)
                };
                return connect().map_err(|e| format!("{}: {e}", path.display()));
            }
            ProgramKind::Class { file, name } => {
                let python = python::interpreter();
                let mut args = python::ARGUMENTS.map(str::to_owned).to_vec();
                args.extend([file.to_string_lossy().into_owned(), name.clone()]);
                // The order of a set must be the same in every check.
                let mut command = Command::new(&python, args).env("PYTHONHASHSEED", "0");
                for (name, source) in python::environment(DRIVER) {
                    command = command.env(&name, source);
                }
                if let Some(dir) = file.parent().filter(|dir| dir.is_dir()) {
                    command = command.dir(dir);
                }
                let fix = python::INSTALL.to_owned();
                (python.display().to_string(), command, fix)
            }
            ProgramKind::Command { words, dir } => {
                let fix = format!("the command must work in the folder {}", dir.display());
                (words[0].clone(), Command::new(&words[0], words[1..].to_vec()).dir(dir), fix)
            }
        };
        Process::spawn(command).map_err(|e| format!("{program}: {e}; {fix}"))
    }

    fn spawn(command: Command) -> io::Result<Process> {
        let (reaper, program) = command.blocking_spawn().map_err(|failure| match failure {
            Failure::NotStarted(why) => io::Error::other(why),
            failure => io::Error::other(failure),
        })?;
        let mut group = Group { reaper, program: Some(program), output: None };
        let reaper = &mut group.reaper;
        let (Some(questions), Some(answers), Some(errors)) =
            (reaper.stdin.take(), reaper.stdout.take(), reaper.stderr.take())
        else {
            unreachable!("all three are pipes")
        };
        group.output = Some(Output::collect(errors.into())?);
        Process::new(questions.into(), answers.into(), Some(group))
    }

    fn new(questions: OwnedFd, answers: OwnedFd, group: Option<Group>) -> io::Result<Process> {
        // A program that does not read must not block danso.
        fcntl(&questions, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let (questions, answers, chunk) = (questions.into(), answers.into(), vec![0; 1 << 16]);
        Ok(Process { questions, answers, received: Vec::new(), consumed: 0, chunk, group })
    }

    /// Sends bytes. While it waits, it asks `gives_up` from time to time.
    pub(super) fn send(
        &mut self,
        mut bytes: &[u8],
        gives_up: &mut dyn FnMut(&Process) -> bool,
    ) -> Result<(), Silence> {
        while !bytes.is_empty() {
            match self.questions.write(bytes) {
                Ok(written) => bytes = &bytes[written..],
                Err(e) if is_transient(&e) => {
                    if !is_ready(&self.questions, PollFlags::POLLOUT) && gives_up(self) {
                        return Err(Silence::Abandoned);
                    }
                }
                // What the program wrote before it ended may say why, so `receive` reports it.
                Err(_) => break,
            }
        }
        Ok(())
    }

    /// The next line. While it waits, it asks `gives_up` from time to time.
    pub(super) fn receive(
        &mut self,
        gives_up: &mut dyn FnMut(&Process) -> bool,
    ) -> Result<&[u8], Silence> {
        self.received.drain(..std::mem::take(&mut self.consumed));
        let mut searched = 0;
        loop {
            if let Some(at) = self.received[searched..].iter().position(|byte| *byte == b'\n') {
                self.consumed = searched + at + 1;
                return Ok(&self.received[..searched + at]);
            }
            searched = self.received.len();
            if searched > MAX_LINE {
                return Err(Silence::TooLong);
            }
            let is_ready = is_ready(&self.answers, PollFlags::POLLIN);
            if (!is_ready || searched > 0) && gives_up(self) {
                return Err(Silence::Abandoned);
            }
            match is_ready.then(|| self.answers.read(&mut self.chunk)) {
                None => {}
                Some(Err(e)) if is_transient(&e) => {}
                Some(Ok(0) | Err(_)) => return Err(Silence::Ended),
                Some(Ok(read)) => self.received.extend_from_slice(&self.chunk[..read]),
            }
        }
    }

    /// Interrupts the program. Returns the line that it then sends, if it does so soon.
    pub(super) fn interrupt(&mut self) -> Option<&[u8]> {
        kill(self.group.as_ref()?.program.as_ref()?.pid, Signal::SIGINT).ok()?;
        let began = Instant::now();
        self.receive(&mut |_| began.elapsed() > GRACE).ok()
    }

    /// How a program that has closed its end ended, as the end of a sentence.
    pub(super) fn ending(&mut self) -> String {
        let Some(Group { reaper, output: Some(output), .. }) = &mut self.group else {
            return "closed the connection".to_owned();
        };
        let began = Instant::now();
        while (matches!(reaper.try_wait(), Ok(None)) || !output.has_ended())
            && began.elapsed() < GRACE
        {
            std::thread::sleep(Duration::from_millis(2));
        }
        match reaper.try_wait() {
            Ok(Some(status)) => format!("ended ({status})"),
            Ok(None) | Err(_) => "closed its standard output".to_owned(),
        }
    }

    /// The start and the end of what the program has written to standard error.
    pub(super) fn output(&self) -> String {
        let output = self.group.as_ref().and_then(|group| group.output.as_ref());
        output.map(Output::text).unwrap_or_default()
    }

    /// The resident memory of the program and its descendants, in bytes.
    pub(super) fn memory(&self) -> u64 {
        let program = self.group.as_ref().and_then(|group| group.program.as_ref());
        let mut pending: Vec<String> = program.map(|it| it.pid.to_string()).into_iter().collect();
        let mut bytes = 0;
        while let Some(process) = pending.pop() {
            bytes += resident_bytes(&process);
            for thread in std::fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten() {
                let children =
                    thread.and_then(|it| std::fs::read_to_string(it.path().join("children")));
                pending.extend(children.unwrap_or_default().split_whitespace().map(str::to_owned));
            }
        }
        bytes
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.program = None;
        // This fails only if it has been waited for.
        let _ = self.reaper.wait();
    }
}

fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

fn is_ready(file: &File, events: PollFlags) -> bool {
    poll(&mut [PollFd::new(file.as_fd(), events)], POLL_MS).is_ok_and(|ready| ready > 0)
}

/// The resident memory of the process with this name in `/proc`, in bytes; 0 if it has ended.
pub(super) fn resident_bytes(process: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let field = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    field.and_then(|field| field.split_whitespace().next()?.parse().ok()).unwrap_or(0) << 10
}

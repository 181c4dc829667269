//! [`Process`]: the program of a model, and the lines exchanged with it.
//!
//! The program runs in a process group of its own. The leader of that group is a shell that waits
//! for the end of a pipe from danso and then kills the group, so that neither the program nor its
//! children outlive danso, however that ends.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use super::output::Output;
use crate::plan::model_program::ProgramKind;

/// The program that serves a Python class.
const DRIVER: &str = include_str!("driver.py");

/// Runs the driver, which arrives in the environment so that lists of processes stay readable. Files
/// in the working directory must not replace the modules that it imports.
const BOOTSTRAP: &str = "import os, sys; sys.path[:] = filter(None, sys.path); \
                         exec(compile(os.environ.pop('DANSO_DRIVER'), '<danso>', 'exec'))";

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
    leader: Child,
    program: Option<Child>,
    output: Option<Output>,
}

impl Process {
    /// Starts the program, or connects to it.
    ///
    /// # Errors
    /// Why that is impossible, and what to do.
    pub(super) fn start(kind: &ProgramKind) -> Result<Process, String> {
        let (mut command, fix) = match kind {
            ProgramKind::Socket(path) => {
                let connect = || {
                    let socket = UnixStream::connect(path)?;
                    Process::new(socket.try_clone()?.into(), socket.into(), None)
                };
                return connect().map_err(|e| format!("{}: {e}", path.display()));
            }
            ProgramKind::Class { file, name } => {
                let python = std::env::var_os("DANSO_PYTHON").filter(|python| !python.is_empty());
                let mut command = Command::new(python.unwrap_or_else(|| "python3".into()));
                command.args(["-B", "-c", BOOTSTRAP]).arg(file).arg(name);
                // The order of a set must be the same in every check.
                command.env("DANSO_DRIVER", DRIVER).env("PYTHONHASHSEED", "0");
                if let Some(dir) = file.parent().filter(|dir| dir.is_dir()) {
                    command.current_dir(dir);
                }
                (command, "install Python 3.8 or later, or name it in DANSO_PYTHON".to_owned())
            }
            ProgramKind::Command { words, dir } => {
                let mut command = Command::new(&words[0]);
                command.args(&words[1..]).current_dir(dir);
                (command, format!("the command must work in the folder {}", dir.display()))
            }
        };
        let program = command.get_program().display().to_string();
        Process::spawn(&mut command).map_err(|e| format!("{program}: {e}; {fix}"))
    }

    fn spawn(command: &mut Command) -> io::Result<Process> {
        let leader = Command::new("/bin/sh")
            .args(["-c", "trap '' HUP INT TERM; read -r line; kill -s KILL 0"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        let mut group = Group { leader, program: None, output: None };
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let id = group.id();
        let program = group.program.insert(command.process_group(id.as_raw()).spawn()?);
        let (Some(questions), Some(answers), Some(errors)) =
            (program.stdin.take(), program.stdout.take(), program.stderr.take())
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
        kill(pid(self.group.as_ref()?.program.as_ref()?), Signal::SIGINT).ok()?;
        let began = Instant::now();
        self.receive(&mut |_| began.elapsed() > GRACE).ok()
    }

    /// How a program that has closed its end ended, as the end of a sentence.
    pub(super) fn ending(&mut self) -> String {
        let Some(Group { program: Some(program), output: Some(output), .. }) = &mut self.group
        else {
            return "closed the connection".to_owned();
        };
        let began = Instant::now();
        while (matches!(program.try_wait(), Ok(None)) || !output.has_ended())
            && began.elapsed() < GRACE
        {
            std::thread::sleep(Duration::from_millis(2));
        }
        match program.try_wait() {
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
        let mut pending: Vec<String> = program.map(|it| it.id().to_string()).into_iter().collect();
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

impl Group {
    fn id(&self) -> Pid {
        pid(&self.leader)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // These fail only if the processes have already ended.
        let _ = killpg(self.id(), Signal::SIGKILL);
        for child in self.program.iter_mut().chain([&mut self.leader]) {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

fn pid(child: &Child) -> Pid {
    Pid::from_raw(child.id().cast_signed())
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

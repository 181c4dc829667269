use std::io::{BufRead, BufReader, Write};

use danso_testing::{require, wait};
use nix::sys::signal::Signal;

use super::*;
use LimitedResource::{FileSize, Files};

/// Runs each line of its input under low limits, and then prints a line.
const PROGRAM: &str = r#"
import os, resource, signal, sys, tempfile, threading
def grow():
    with tempfile.TemporaryFile() as file:
        try: os.ftruncate(file.fileno(), 8192)
        except OSError: pass
def exhaust():
    files = []
    try:
        while True: files.append(os.dup(0))
    except OSError: [os.close(file) for file in files]
def blocked():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGXFSZ]), grow()
def in_thread(work):
    thread = threading.Thread(target=work)
    thread.start(), thread.join()
def in_child(work):
    os.wait() if os.fork() else (work(), os._exit(0))
resource.setrlimit(resource.RLIMIT_FSIZE, (4096, 4096))
resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))
print(flush=True)
for line in sys.stdin:
    exec(line), print(flush=True)
"#;

/// A shell, and the program as its child.
struct Node(Child);

impl Node {
    fn start() -> Node {
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"python3 -c "$0"; :"#, PROGRAM]);
        let mut node = Node(shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
        node.read_line();
        node
    }

    fn processes(&self) -> impl Fn() -> Vec<Pid> + use<> {
        let shell = Pid::from_raw(self.0.id().cast_signed());
        move || procfs::below(shell)
    }

    fn run(&mut self, line: &str) {
        writeln!(self.0.stdin.as_ref().unwrap(), "{line}").unwrap();
        self.read_line();
    }

    fn read_line(&mut self) {
        BufReader::new(self.0.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.0.wait().unwrap();
    }
}

fn has_python() -> bool {
    Command::new("python3").arg("-V").output().is_ok()
}

fn reach(resource: LimitedResource, new_processes: NewProcesses, line: &str) -> Reach {
    let mut node = Node::start();
    let watch = LimitWatch::start(node.processes(), resource, new_processes);
    node.run(line);
    watch.finish()
}

#[test]
fn a_refusal_is_seen_although_it_leaves_no_trace() {
    require!(has_python(), "python3: install it");
    for (resource, line) in [
        (FileSize, "grow()"),
        (FileSize, "grow(), os._exit(1)"),
        (FileSize, "blocked()"),
        (FileSize, "in_thread(blocked)"),
        (FileSize, "in_child(grow)"),
        (Files, "exhaust()"),
        (Files, "exhaust(), os._exit(1)"),
        (Files, "in_thread(exhaust)"),
        (Files, "in_child(exhaust)"),
    ] {
        assert_eq!(reach(resource, NewProcesses::Follow, line), Reach::Reached, "{line}");
    }
}

#[test]
fn neither_an_exit_nor_another_limit_is_a_refusal() {
    require!(has_python(), "python3: install it");
    for (resource, line) in [
        (FileSize, "in_child(exhaust), os._exit(1)"),
        (Files, "in_thread(grow), os._exit(1)"),
        (Files, "os.system('true')"),
    ] {
        assert_eq!(reach(resource, NewProcesses::Follow, line), Reach::NotReached, "{line}");
    }
}

#[test]
fn what_cannot_be_traced_is_unobserved() {
    require!(has_python(), "python3: install it");
    assert_eq!(reach(FileSize, NewProcesses::Release, "in_child(grow)"), Reach::Unobserved);
    assert_eq!(reach(FileSize, NewProcesses::Release, "in_thread(grow)"), Reach::Reached);
    let node = Node::start();
    let start = || LimitWatch::start(node.processes(), FileSize, NewProcesses::Follow);
    let (first, second) = (start(), start());
    assert_eq!((first.finish(), second.finish()), (Reach::NotReached, Reach::Unobserved));
}

#[test]
fn a_pause_outlasts_the_watch() {
    require!(has_python(), "python3: install it");
    let mut node = Node::start();
    let program = node.processes()()[0];
    let watch = LimitWatch::start(node.processes(), FileSize, NewProcesses::Follow);
    procfs::stop_threads(program).unwrap();
    wait::until("it stops", || procfs::state(program) == Some('t'));
    assert_eq!(watch.finish(), Reach::NotReached);
    wait::until("it is detached", || procfs::state(program) == Some('T'));
    procfs::signal(program, Signal::SIGCONT).unwrap();
    node.run("pass");
    assert!(procfs::is_alive(program));
}

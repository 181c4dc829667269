//! What a node pays for each intercepted call: `cargo bench -p danso-sandbox --bench points`. Each
//! call is timed without and with the filter, alternately. Fails if the median cost exceeds 50 µs.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

use std::fs::File;
use std::io::Write;
use std::net::UdpSocket;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use danso_sandbox::command::NodeCommand;
use danso_sandbox::points::{Peers, Points};
use danso_sandbox::process::{LaunchSpec, ProcessManager};
use danso_vocab::NodeId;

const LIMIT: Duration = Duration::from_micros(50);
const CALLS: usize = 2_000;
const ROUNDS: usize = 5;
const NAMES: [&str; 5] = [
    "a call that is not intercepted",
    "a write that is not a point",
    "a write to a file",
    "a write to a peer",
    "a call with a path",
];

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("node") {
        node();
        return ExitCode::SUCCESS;
    }
    let dir = tempfile::tempdir().unwrap();
    let variants = [Points::default(), Points::new(Instant::now(), |_, text| eprintln!("{text}"))];
    let rounds = [(); ROUNDS].map(|()| variants.each_ref().map(|points| run(points, dir.path())));
    println!("{:<32} {:>10} {:>10} {:>10}", "", "without", "with", "cost");
    let mut exit = ExitCode::SUCCESS;
    for (call, name) in NAMES.iter().enumerate() {
        let [without, with] =
            [0, 1].map(|variant| median(rounds.iter().map(|round| round[variant][call]).collect()));
        let cost = with.saturating_sub(without);
        println!("{name:<32} {without:>10.1?} {with:>10.1?} {cost:>10.1?}");
        if cost > LIMIT {
            exit = ExitCode::FAILURE;
        }
    }
    exit
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

/// Runs [`node`] and returns its times.
fn run(points: &Points, data: &Path) -> Vec<Duration> {
    let processes = ProcessManager::new(env!("CARGO_BIN_EXE_danso-internal").into()).unwrap();
    let (program, args) = (std::env::current_exe().unwrap(), vec!["node".to_owned()]);
    let addresses = vec![([127, 0, 0, 1].into(), "peer".to_owned())];
    let equipment = points.equip(NodeId(1), data, Peers { addresses, ports: Vec::new() }).unwrap();
    let mut spec =
        LaunchSpec::new(NodeCommand { program, args, ..NodeCommand::default() }, data.into());
    spec.points = equipment.as_ref().map(|equipment| equipment.spec.clone());
    processes.start(NodeId(1), spec, data).unwrap();
    while processes.pid(NodeId(1)).is_some() {
        std::thread::sleep(Duration::from_millis(20));
    }
    let printed = processes.stderr(NodeId(1));
    printed.lines().map(|ns| Duration::from_nanos(ns.parse().unwrap())).collect()
}

/// Prints the median time of each of the calls in [`NAMES`], in nanoseconds.
fn node() {
    let (null, log) = (File::create("/dev/null").unwrap(), File::create("log.17").unwrap());
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.connect(socket.local_addr().unwrap()).unwrap();
    let calls: [&dyn Fn(); 5] = [
        &|| assert!(std::process::id() > 0),
        &|| (&null).write_all(b"x").unwrap(),
        &|| log.write_all_at(b"x", 0).unwrap(),
        &|| assert_eq!(socket.send(b"x").unwrap(), 1),
        &|| assert!(std::fs::remove_file("snapshot.17").is_err()),
    ];
    for call in calls {
        let time = |_| {
            let start = Instant::now();
            call();
            start.elapsed()
        };
        eprintln!("{}", median((0..CALLS).map(time).collect()).as_nanos());
    }
}

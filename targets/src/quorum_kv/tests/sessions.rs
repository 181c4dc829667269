//! Sessions provide the four session guarantees, and each of their bugs breaks exactly one of them.

use danso_vocab::{Call, Event, History, NodeId, Outcome, Process, Rng};
use danso_vocab::{Time, Verdict};

use super::net::Net;
use super::random::sim_config;
use crate::kit::Request;
use crate::kit::client::Reply;
use crate::kit::sim::registers::{check, levels_are, record};
use crate::kit::sim::{SimConfig, SimWorkload, healthy, run, seeds};
use crate::quorum_kv::node::QuorumKv;
use crate::quorum_kv::session::Session;
use crate::quorum_kv::settings::{Bug, SESSION_GUARANTEES};

/// A guarantee, the bug that breaks it, and the anomaly that shows this.
const BROKEN: [(&str, Bug, &str); 4] = [
    (SESSION_GUARANTEES[0], Bug::IgnoreOwnWrites, "missed-own-write"),
    (SESSION_GUARANTEES[1], Bug::IgnoreOwnReads, "non-monotonic-read"),
    (SESSION_GUARANTEES[2], Bug::IgnoreEarlierWrites, "reordered-writes"),
    (SESSION_GUARANTEES[3], Bug::IgnoreCauses, "missed-cause"),
];

/// Any node answers alone.
const ALONE: [crate::Setting; 4] = [
    ("mode", || "lww".into()),
    ("read-quorum", || 1.into()),
    ("write-quorum", || 1.into()),
    ("sessions", || true.into()),
];

/// What happens, in order.
enum SessionStep {
    /// n3 misses what is written before [`SessionStep::Back`].
    Away,
    Back,
    /// A client writes 1 to a key at n1.
    Write(usize, &'static str),
    /// A client reads a key at this node, or at n1 if it rejects that node's answer.
    Read(usize, u16, &'static str),
}

/// The history of these steps.
fn play(bug: Option<Bug>, steps: &[SessionStep]) -> History {
    let mut options: Vec<_> = ALONE.iter().map(|(name, value)| (*name, value())).collect();
    options.push(("hinted-handoff", false.into()));
    options.push(("anti-entropy-ms", 0.into()));
    options.push(("read-repair", false.into()));
    let mut net = Net::new(3, &options);
    let mut sessions = vec![Session::new(bug); 3];
    let mut events = Vec::new();
    for step in steps {
        let (client, nodes, call) = match step {
            SessionStep::Away => {
                net.down = [3].into();
                continue;
            }
            SessionStep::Back => {
                // The coordinator gives up.
                net.pass(2_000);
                net.down.clear();
                continue;
            }
            SessionStep::Write(client, key) => (*client, [1, 1], Call::new("write", 1).on(*key)),
            SessionStep::Read(client, node, key) => {
                (*client, [*node, 1], Call::new("read", ()).on(*key))
            }
        };
        let outcome = nodes.into_iter().find_map(|node| {
            let (method, path, body) = sessions[client].request(&call).unwrap();
            let said = net.ask(node, Request::new(method, &path, body.unwrap_or_default()));
            let reply = Reply::Response { status: said.status, body: said.body };
            sessions[client].outcome(&call, &reply)
        });
        let (process, node) = (Process(client as u32), Some(NodeId(nodes[0])));
        events.push(Event::Invoke { process, node, call });
        events.push(Event::Complete { process, outcome: outcome.expect("n1 has everything") });
    }
    History::from_events((0..).map(Time).zip(events)).unwrap()
}

#[test]
fn each_bug_breaks_one_guarantee() {
    use SessionStep::{Away, Back, Read, Write};
    let scenes = [
        vec![Away, Write(0, "x"), Back, Read(0, 3, "x")],
        vec![Away, Write(0, "x"), Back, Read(1, 1, "x"), Read(1, 3, "x")],
        vec![Away, Write(0, "x"), Back, Write(0, "y"), Read(1, 3, "y"), Read(1, 3, "x")],
        vec![
            Away,
            Write(0, "x"),
            Back,
            Read(1, 1, "x"),
            Write(1, "y"),
            Read(2, 3, "y"),
            Read(2, 3, "x"),
        ],
    ];
    for (scene, (guarantee, own, anomaly)) in scenes.iter().zip(BROKEN) {
        for bug in [None].into_iter().chain(BROKEN.map(|(_, bug, _)| Some(bug))) {
            let history = play(bug, scene);
            for other in SESSION_GUARANTEES {
                let finding = check(&history, other);
                let breaks = bug == Some(own) && other == guarantee;
                let want = if breaks { Verdict::Invalid } else { Verdict::Valid };
                assert_eq!(finding.verdict, want, "{bug:?}: {other}: {finding:#?}");
                assert!(!breaks || finding.anomalies[0].name == anomaly, "{finding:#?}");
            }
        }
    }
}

/// Clients that read and write a few registers.
struct Registers {
    written: i64,
    sessions: Vec<Session>,
}

const KEYS: u64 = 3;

impl SimWorkload for Registers {
    fn call(&mut self, _: usize, rng: &mut Rng) -> Call {
        let key = format!("k{}", rng.below(KEYS));
        if rng.chance(3, 5) {
            return Call::new("read", ()).on(key);
        }
        self.written += 1;
        Call::new("write", self.written).on(key)
    }

    fn closing(&self) -> Vec<Call> {
        (0..KEYS).map(|k| Call::new("read", ()).on(format!("k{k}"))).collect()
    }

    fn request(&self, client: usize, call: &Call) -> Request {
        let (method, path, body) = self.sessions[client].request(call).expect("a register's call");
        Request::new(method, &path, body.unwrap_or_default())
    }

    fn outcome(&mut self, client: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        self.sessions[client].outcome(call, reply)
    }
}

/// The history of a cluster under random faults, and how many calls succeeded.
fn world(seed: u64, bug: Option<Bug>) -> (History, u64) {
    let sim_config = sim_config(seed, &ALONE.map(|(name, value)| (name, value())));
    let load = Registers { written: 0, sessions: vec![Session::new(bug); sim_config.clients] };
    run::<QuorumKv, _>(sim_config, load).unwrap_or_else(|e| panic!("seed {seed}: {e}"))
}

#[test]
fn sessions_have_all_guarantees_under_faults() {
    let mut sum = 0;
    for seed in healthy(seeds()) {
        let (history, succeeded) = world(seed, None);
        for guarantee in SESSION_GUARANTEES {
            let finding = check(&history, guarantee);
            assert_eq!(finding.verdict, Verdict::Valid, "seed {seed}: {guarantee}: {finding:#?}");
        }
        sum += succeeded;
    }
    assert!(sum > 150 * seeds(), "too little happened: {sum} calls succeeded");
}

#[test]
fn a_bug_breaks_no_other_guarantee_under_faults() {
    for (guarantee, bug, anomaly) in BROKEN {
        let (mut found, mut worlds) = (0, 0);
        while worlds < 4 || found == 0 {
            assert!(worlds < 60, "{bug:?} is never found");
            let (history, _) = world(worlds, Some(bug));
            worlds += 1;
            for other in SESSION_GUARANTEES {
                let finding = check(&history, other);
                if other == guarantee && finding.verdict == Verdict::Invalid {
                    assert!(finding.anomalies.iter().all(|found| found.name == anomaly));
                    found += 1;
                } else {
                    assert_eq!(finding.verdict, Verdict::Valid, "{bug:?}, seed {worlds}: {other}");
                }
            }
        }
        println!("{guarantee}: violated in {found} of {worlds} worlds");
    }
}

/// The levels of registers where the last write wins, if each client stays with one node.
#[test]
fn clients_that_stay_with_a_node_see_what_quorums_allow() {
    let world = |quorum: i64| {
        move |seed| {
            let quorums = [("read-quorum", quorum.into()), ("write-quorum", quorum.into())];
            let options = [&[("mode", "lww".into())][..], &quorums[..]].concat();
            let sim_config = SimConfig { nodes: 3, ..sim_config(seed, &options) };
            record::<QuorumKv>(sim_config, |client, _| Some(client % 3))
        }
    };
    levels_are(
        world(1),
        &["read-your-writes", "monotonic-reads"],
        &["monotonic-writes", "writes-follow-reads"],
    );
    levels_are(world(2), &["read-your-writes", "monotonic-writes"], &["monotonic-reads"]);
}

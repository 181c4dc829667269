//! What a fault excuses, and at which nodes.

use std::time::Duration;

use danso_record::notes::{Dependents, LimitUse, NodeAtLimit, NodeNote, Recorded};
use danso_vocab::Verdict::{self, Invalid, Unknown, Valid};
use danso_vocab::event::note;
use danso_vocab::plan::Promise;
use danso_vocab::{Call, Event, FaultId, NodeId, Note, Outcome, Process, Start, Time, Value};

use crate::tests::{good, judged, plan};
use crate::{crashes, recovery};

const LIMITS: [&str; 4] = ["limit-files", "limit-file-size", "memory", "disk-full"];
/// The node with the limit, its caller, its peer, and one that does not call it.
const NODES: [NodeId; 4] = [NodeId(1), NodeId(2), NodeId(3), NodeId(4)];

/// Whether n1 has reached its limit; `None` if that was not observed.
type Reached = Option<bool>;

/// The verdict on the nodes or on recovery, of a run in which `failure` follows a limit of n1.
fn verdict(kind: &'static str, reached: Reached, failure: Vec<Event>) -> Verdict {
    let limited = NodeAtLimit {
        node: "n1".to_owned(),
        is_observed: reached.is_some(),
        callers: vec!["n2".to_owned()],
        peers: vec!["n3".to_owned()],
    };
    let nodes = if reached == Some(false) { Vec::new() } else { vec![limited] };
    after(kind, Value::Nil, LimitUse { fault: 0, nodes }.note(), failure).unwrap()
}

/// The same after another fault of n1, with these arguments. `None` if neither rule has a finding.
fn after_damage(kind: &'static str, args: Value, failure: Vec<Event>) -> Option<Verdict> {
    let nodes = ["n1", "n2", "n3"].map(str::to_owned).into();
    after(kind, args, Dependents { fault: 0, nodes }.note(), failure)
}

fn after(kind: &'static str, args: Value, damage: Note, failure: Vec<Event>) -> Option<Verdict> {
    let mut plan = plan(vec![Start::At(Time::ZERO)]);
    plan.schedule.injections[0].fault.kind = kind.into();
    plan.schedule.injections[0].fault.args = args;
    plan.rules.promise = Promise::Test;
    // Each event has its position as its time.
    plan.rules.deadline = Duration::from_nanos(20);
    plan.target.seeds = vec![1; NODES.len()];
    let of_fault = |f, value| Note::new(f, value).nodes([NODES[0]]).fault(FaultId(0));
    let healed = of_fault(note::HEAL, Value::from_entries([("bit", true.into())]));
    let notes = [of_fault(kind, Value::Nil), damage, healed];
    let process = Process(0);
    let writes = NODES.into_iter().flat_map(|node| {
        [
            Event::Invoke { process, node: Some(node), call: Call::new("write", ()) },
            Event::Complete { process, outcome: Outcome::Ok(Value::Nil) },
        ]
    });
    let mut events = good();
    events.splice(5..5, writes.chain(notes.map(Event::Note)));
    let last_phase = events.len() - 1;
    events.splice(last_phase..last_phase, failure);
    let findings = judged(events, &plan).findings;
    let rules = [crashes::NAME, recovery::NAME];
    findings.into_iter().find(|finding| rules.contains(&&*finding.checker)).map(|it| it.verdict)
}

fn exit(node: NodeId) -> Vec<Event> {
    vec![Event::Note(Note::new(note::NODE_CRASHED, Value::Nil).nodes([node]))]
}

/// Writes that keep failing at this node, or at all. Those at the others succeed.
fn no_recovery(failing: Option<NodeId>) -> Vec<Event> {
    let process = Process(0);
    let write = |node| {
        let fails = failing.is_none_or(|failing| failing == node);
        let outcome =
            if fails { Outcome::Fail("http-500".into()) } else { Outcome::Ok(Value::Nil) };
        [
            Event::Invoke { process, node: Some(node), call: Call::new("write", ()) },
            Event::Complete { process, outcome },
        ]
    };
    NODES.into_iter().cycle().take(40).flat_map(write).collect()
}

#[test]
fn a_limit_excuses_only_the_exit_of_a_node_that_reached_it_and_of_its_callers() {
    for kind in LIMITS {
        let of = |reached| NODES.map(|node| verdict(kind, reached, exit(node)));
        assert_eq!(of(Some(true)), [Valid, Valid, Invalid, Invalid], "{kind}");
        assert_eq!(of(Some(false)), [Invalid; 4], "{kind}");
        assert_eq!(of(None), [Unknown, Unknown, Invalid, Invalid], "{kind}");
    }
}

#[test]
fn a_limit_excuses_only_the_recovery_of_a_node_that_reached_it_and_of_those_that_call_it() {
    for kind in LIMITS {
        let of = |reached| NODES.map(|node| verdict(kind, reached, no_recovery(Some(node))));
        assert_eq!(of(Some(true)), [Unknown, Unknown, Unknown, Invalid], "{kind}");
        assert_eq!(of(None), [Unknown, Unknown, Unknown, Invalid], "{kind}");
        assert_eq!(of(Some(false)), [Invalid; 4], "{kind}");
        let everywhere = verdict(kind, Some(true), no_recovery(None));
        assert_eq!(everywhere, Invalid, "{kind} does not explain n4");
    }
}

#[test]
fn other_faults_excuse_only_the_recovery_of_their_nodes_and_of_those_that_depend_on_them() {
    let of =
        |kind| NODES.map(|node| after_damage(kind, Value::Nil, no_recovery(Some(node))).unwrap());
    for kind in ["bit-flip", "disk-error", "fail-call", "custom", "byzantine"] {
        assert_eq!(of(kind), [Unknown, Unknown, Unknown, Invalid], "{kind}");
    }
    for kind in ["partition", "kill", "membership"] {
        assert_eq!(of(kind), [Invalid; 4], "{kind}");
    }
}

#[test]
fn a_node_that_is_not_ready_after_healing_needs_an_excuse() {
    let unready =
        |node| vec![Event::Note(NodeNote::NotRecovered("no answer").note().nodes([node]))];
    let of = |kind| NODES.map(|node| after_damage(kind, Value::Nil, unready(node)));
    assert_eq!(of("bit-flip"), [None, None, None, Some(Unknown)]);
    assert_eq!(of("partition"), [Some(Unknown); 4]);
    assert_eq!(of("membership"), [Some(Unknown); 4]);
}

#[test]
fn an_exit_during_a_custom_fault_is_a_doubt_unless_that_ends_nodes() {
    let of = |ends_nodes: bool| {
        let args = Value::from_entries([("ends-nodes", ends_nodes.into())]);
        NODES.map(|node| after_damage("custom", args.clone(), exit(node)).unwrap())
    };
    assert_eq!(of(false), [Unknown, Invalid, Invalid, Invalid]);
    assert_eq!(of(true), [Valid, Invalid, Invalid, Invalid]);
}

use danso_record::notes::recovery::{Attempts, Recovery};
use danso_record::notes::{LimitUse, NodeAtLimit, Recorded};
use danso_vocab::Verdict::{self, Invalid, Unknown, Valid};
use danso_vocab::event::note;
use danso_vocab::plan::Promise;
use danso_vocab::{Call, Event, FaultId, NodeId, Note, Outcome, Process, Start, Time, Value};

use crate::tests::{good, judged, plan};
use crate::{crashes, no_recovery};

const LIMITS: [&str; 4] = ["limit-files", "limit-file-size", "memory", "disk-full"];
/// The node with the limit, its caller, its peer, and one that does not call it.
const NODES: [NodeId; 4] = [NodeId(1), NodeId(2), NodeId(3), NodeId(4)];

/// Whether n1 has reached its limit; `None` if that was not observed.
type Reached = Option<bool>;

/// The verdict on the nodes or on recovery, of a run in which `failure` follows a limit of n1.
fn verdict(kind: &'static str, reached: Reached, failure: Note) -> Verdict {
    let mut plan = plan(vec![Start::At(Time::ZERO)]);
    plan.schedule.injections[0].fault.kind = kind.into();
    plan.rules.promise = Promise::Test;
    let limited = NodeAtLimit {
        node: "n1".to_owned(),
        is_observed: reached.is_some(),
        callers: vec!["n2".to_owned()],
        peers: vec!["n3".to_owned()],
    };
    let nodes = if reached == Some(false) { Vec::new() } else { vec![limited] };
    let of_fault = |f, value| Note::new(f, value).nodes([NODES[0]]).fault(FaultId(0));
    let notes = [
        of_fault(kind, Value::Nil),
        LimitUse { fault: 0, nodes }.note(),
        of_fault(note::HEAL, Value::from_entries([("bit", true.into())])),
        failure,
    ];
    let process = Process(0);
    let writes = NODES.into_iter().flat_map(|node| {
        [
            Event::Invoke { process, node: Some(node), call: Call::new("write", ()) },
            Event::Complete { process, outcome: Outcome::Ok(Value::Nil) },
        ]
    });
    let mut events = good();
    events.splice(5..5, writes.chain(notes.map(Event::Note)));
    let findings = judged(events, &plan).findings;
    let rules = [crashes::NAME, no_recovery::NAME];
    findings.into_iter().find(|finding| rules.contains(&&*finding.checker)).unwrap().verdict
}

fn exit(node: NodeId) -> Note {
    Note::new(note::NODE_CRASHED, Value::Nil).nodes([node])
}

fn no_recovery(node: Option<NodeId>) -> Note {
    let errors = [("http-500".to_owned(), 9)].into();
    let attempts = Attempts { errors, late: 3, ..Attempts::default() };
    let kinds = [(("write".to_owned(), node), attempts)].into();
    Recovery { after: Some(FaultId(0)), kinds, ..Recovery::default() }.note()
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

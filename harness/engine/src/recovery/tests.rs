use danso_record::notes::recovery::Attempts;
use danso_testing::random;
use danso_vocab::Rng;

use super::*;

const DEADLINE: Duration = Duration::from_secs(5);
/// Each operation takes this long, and the next one begins then.
const STEP: Duration = Duration::from_millis(100);
const NODES: [NodeId; 2] = [NodeId(1), NodeId(2)];

/// A load with one worker for each of two nodes.
struct Load {
    state: State,
    now: Time,
}

impl Load {
    /// Both kinds have worked at both nodes.
    fn new() -> Load {
        let state = State::new(DEADLINE, Peers(vec![NODES.into()]));
        let mut load = Load { state, now: Time::ZERO };
        load.all_work();
        load
    }

    /// The same, after a fault.
    fn healed() -> Load {
        let mut load = Load::new();
        load.fault();
        load
    }

    fn fault(&mut self) -> Option<QuietPeriod> {
        let period = self.state.begin_fault();
        self.state.end_fault(FaultId(0), self.now);
        period
    }

    fn ready(&mut self) {
        self.state.period.as_mut().unwrap().set_ready(self.now);
    }

    fn all_work(&mut self) {
        for node in NODES {
            self.perform("read", node, ".");
            self.perform("write", node, ".");
        }
    }

    fn perform(&mut self, f: &'static str, node: NodeId, outcomes: &str) {
        self.call(&Call::new(f, ()), node, outcomes);
    }

    /// In these outcomes, `.` is a success, `r` a refusal, `x` an outage, and `?` an unclear error.
    fn call(&mut self, call: &Call, node: NodeId, outcomes: &str) {
        for letter in outcomes.chars() {
            let class = match letter {
                '.' => None,
                'r' => Some(ErrorClass::Refusal),
                'x' => Some(ErrorClass::Outage),
                _ => Some(ErrorClass::Unclear),
            };
            let outcome = &class.map_or(Outcome::Ok(().into()), |_| Outcome::Fail("error".into()));
            let invocation = self.invoke(call, node);
            self.now = self.now + STEP;
            self.state.complete(invocation, Completion { outcome, class, time: self.now });
        }
    }

    fn invoke<'a>(&mut self, call: &'a Call, node: NodeId) -> Invocation<'a> {
        let invocation =
            Invocation { worker: node.0.into(), call, node: Some(node), time: self.now };
        self.state.answers.invoke(invocation);
        invocation
    }

    fn awaited(&self) -> Option<String> {
        self.state.awaited(self.now)
    }

    /// The writes at n1 that have missed the deadline.
    fn overdue_writes(&mut self) -> Option<Attempts> {
        self.state.end_period()?.recovery.kinds.remove(&("write".to_owned(), Some(NODES[0])))
    }
}

fn write(key: i64) -> Call {
    Call { key: Some(key.into()), ..Call::new("write", ()) }
}

#[test]
fn a_restart_waits_for_each_kind_at_each_node() {
    assert_eq!(Load::new().awaited(), None);
    let mut load = Load::healed();
    load.perform("read", NODES[0], ".");
    load.perform("read", NODES[1], "r");
    load.perform("write", NODES[1], "?x");
    load.perform("write", NODES[0], "..");
    assert_eq!(load.awaited().as_deref(), Some("write at n2"));
    load.perform("write", NODES[1], "rr");
    assert_eq!(load.awaited(), None);
    load.perform("read", NODES[0], "x");
    assert_eq!(load.awaited().as_deref(), Some("read"));
}

#[test]
fn a_restart_does_not_wait_for_what_did_not_work_before_the_first_fault() {
    let mut load = Load::new();
    load.perform("lead", NODES[0], ".");
    load.perform("lead", NODES[1], "x");
    load.fault();
    load.perform("late", NODES[0], ".x");
    load.perform("lead", NODES[0], "x");
    load.perform("lead", NODES[1], ".");
    load.all_work();
    assert_eq!(load.awaited(), None);
}

#[test]
fn one_success_among_outages_is_not_enough() {
    let mut load = Load::healed();
    load.all_work();
    load.perform("write", NODES[0], "xxxxxxxxx.xxx....");
    assert!(load.awaited().is_some());
    load.perform("write", NODES[0], ".");
    load.all_work();
    assert_eq!(load.awaited(), None);
}

#[test]
fn a_key_is_awaited_while_the_load_returns_to_it() {
    let mut load = Load::healed();
    load.all_work();
    load.call(&write(7), NODES[0], "xx");
    load.call(&write(8), NODES[0], ".....");
    assert_eq!(load.awaited().as_deref(), Some("write on key 7"));
    for _ in 0..20 {
        load.all_work();
    }
    assert_eq!(load.awaited(), None);
}

#[test]
fn the_keys_that_failed_while_a_node_started_are_not_awaited() {
    let mut load = Load::healed();
    load.call(&write(7), NODES[0], "xx");
    for _ in 0..2 {
        load.all_work();
    }
    assert_eq!(load.awaited(), None);
}

#[test]
fn a_kind_that_is_no_longer_called_is_awaited_only_while_it_is_pending() {
    let mut load = Load::new();
    load.perform("create", NODES[0], ".");
    load.fault();
    load.all_work();
    assert_eq!(load.awaited().as_deref(), Some("create"));
    for _ in 0..20 {
        load.all_work();
    }
    assert_eq!(load.awaited(), None);
    load.invoke(&Call::new("create", ()), NODES[0]);
    assert_eq!(load.awaited().as_deref(), Some("create"));
}

#[test]
fn a_node_without_running_workers_is_not_awaited() {
    let mut load = Load::healed();
    load.perform("read", NODES[0], ".");
    load.perform("write", NODES[0], ".");
    assert_eq!(load.awaited().as_deref(), Some("read at n2"));
    load.state.answers.retire(2);
    assert_eq!(load.awaited(), None);
}

#[test]
fn an_operation_that_hangs_is_awaited_and_leads_to_a_probe() {
    let mut load = Load::healed();
    load.all_work();
    load.invoke(&write(7), NODES[0]);
    assert!(!load.state.needs_probe(load.now));
    load.perform("read", NODES[1], ".....");
    assert_eq!(load.awaited().as_deref(), Some("write"));
    assert!(load.state.needs_probe(load.now));
}

#[test]
fn errors_during_another_fault_count_only_until_a_kind_has_worked() {
    let mut load = Load::healed();
    load.state.begin_fault();
    load.perform("write", NODES[0], "x");
    assert!(load.awaited().is_some());
    load.all_work();
    load.perform("write", NODES[0], "xxx");
    assert_eq!(load.awaited(), None);
    load.state.end_fault(FaultId(1), load.now);
    assert!(load.awaited().is_some());
}

#[test]
fn an_excuse_ends_once_operations_have_worked() {
    let mut load = Load::healed();
    load.state.is_excused = true;
    load.perform("write", NODES[0], "xxx");
    load.fault();
    assert_eq!(load.awaited(), None);
    load.all_work();
    load.fault();
    assert!(load.awaited().is_some());
}

#[test]
fn the_deadline_begins_when_all_nodes_are_ready() {
    let errors = "x".repeat(53);
    let mut load = Load::healed();
    load.perform("write", NODES[0], &errors);
    assert!(load.state.needs_probe(load.now));
    load.ready();
    load.perform("write", NODES[0], &errors[1..]);
    assert_eq!(load.fault(), None);

    load.ready();
    load.perform("write", NODES[0], &errors);
    assert!(load.state.restart_period(load.now).is_some());
    load.perform("write", NODES[0], &errors);
    assert_eq!(load.overdue_writes(), None);
}

#[test]
fn a_locked_key_and_a_broken_pool_miss_the_deadline() {
    let mut load = Load::healed();
    load.ready();
    for _ in 0..10 {
        load.call(&write(7), NODES[0], "x");
        load.call(&write(8), NODES[0], "........");
    }
    let recovery = load.fault().unwrap().recovery;
    let proven = recovery.all().filter(|(.., attempts)| attempts.has_only_errors());
    assert_eq!(
        Vec::from_iter(proven.map(|(_, key, _)| key.cloned())),
        [Some(7.into()), Some(7.into())]
    );

    load.ready();
    load.perform("write", NODES[0], &"xxxxxxxxx.".repeat(7));
    assert!(load.overdue_writes().unwrap().is_partial());
}

#[test]
fn errors_that_may_be_refusals_delay_a_restart_and_miss_the_deadline() {
    let mut load = Load::new();
    load.perform("write", NODES[0], ".....");
    load.fault();
    load.ready();
    load.all_work();
    load.perform("write", NODES[0], &"?????????.".repeat(7));
    assert!(load.awaited().is_some());
    let attempts = load.overdue_writes().unwrap();
    assert!(attempts.is_partial() && !attempts.has_more_outages());

    load.fault();
    load.ready();
    load.perform("write", NODES[0], &("?".to_owned() + &"x".repeat(60)));
    assert_eq!(load.overdue_writes().unwrap().unclear, 0);
}

#[test]
fn unclear_errors_that_were_as_common_before_the_faults_change_nothing() {
    let mut load = Load::new();
    load.perform("write", NODES[0], &"?.".repeat(10));
    load.fault();
    load.ready();
    load.perform("write", NODES[0], &".?".repeat(50));
    load.all_work();
    assert_eq!((load.awaited(), load.fault()), (None, None));
}

/// The definition: three outages began more than the deadline after the first one of a series without
/// any answer, and after the nodes were ready.
#[test]
fn exactly_the_series_of_outages_that_outlast_the_deadline_are_proofs() {
    let mut rng = Rng::new(random::seed(1));
    let steps = (DEADLINE.as_millis() / STEP.as_millis()) as usize;
    let mut proofs = 0;
    for _ in 0..2_000 {
        let mut outcomes = String::new();
        for _ in 0..rng.between(1, 4) {
            outcomes += &"x".repeat(rng.between(0, 60) as usize);
            outcomes += &[".", "r"][rng.below(2) as usize].repeat(rng.between(0, 8) as usize);
        }
        let ready = rng.between(0, outcomes.len().min(20) as u64) as usize;
        let mut load = Load::healed();
        load.perform("write", NODES[0], &outcomes[..ready]);
        load.ready();
        load.perform("write", NODES[0], &outcomes[ready..]);

        let expected = outcomes[ready..].contains(&"x".repeat(steps + 3));
        let has_proof = load.overdue_writes().is_some_and(|attempts| attempts.has_only_errors());
        assert_eq!(has_proof, expected, "ready after {ready} of {outcomes}");
        proofs += u32::from(expected);
    }
    assert!((100..1_900).contains(&proofs), "{proofs}");
}

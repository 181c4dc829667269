//! Operations and parameters that are off unless a test asks for them.
//!
//! A client need not have such an operation, and a plan stores such a parameter only if it is on.
//! So the test files and plans that do not use them are those of releases that lacked them.

use std::collections::BTreeMap;

use danso_vocab::{OpSpec, ParamSpec, Params, Value, Workload};

/// The operation of key-value workloads that only `mix` turns on.
pub(crate) const DELETE: OpSpec = OpSpec {
    f: "delete",
    about: "only if `mix` has it: remove the value; it succeeds also if there is none",
    reads: false,
};

/// The operation of logs that only `mix` turns on.
pub(crate) const TXN: OpSpec = OpSpec {
    f: "txn",
    about: "only if `mix` has it: [[send log message] [poll] …] as one transaction",
    reads: false,
};

/// The operation of logs with which a consumer begins.
pub(crate) const ASSIGN: OpSpec = OpSpec {
    f: "assign",
    about: "only if `polls` is `assign` or `subscribe`: [log …]: a new consumer of these logs",
    reads: true,
};

/// The operation of logs with which a member of a group begins.
pub(crate) const SUBSCRIBE: OpSpec = OpSpec {
    f: "subscribe",
    about: "only if `polls` is `subscribe`: [log …]: a new member of the group that reads them",
    reads: true,
};

const OPS: [OpSpec; 4] = [DELETE, TXN, ASSIGN, SUBSCRIBE];

/// How a user's workload marks an operation of its own as optional. This is a released interface.
const USER_MARK: &str = "only if `";

/// The parameter of key-value workloads for the nodes of the closing phase.
pub(crate) const FINAL_READS: ParamSpec = ParamSpec {
    name: "final-reads",
    about: "`every-node` repeats the final read of each key on each node until it succeeds; \
            `any-node` does not",
    default: || "any-node".into(),
};

/// The parameter of registers that are never overwritten.
pub(crate) const WRITE_ONCE: ParamSpec = ParamSpec {
    name: "write-once",
    about: "every write is to a new key, so that no later write hides a lost one",
    default: || false.into(),
};

/// The parameter of logs for consumers that keep their own positions.
pub(crate) const POLLS: ParamSpec = ParamSpec {
    name: "polls",
    about: "`from-offsets`: a poll names its offsets; `assign`: each consumer reads all logs from \
            their beginning; `subscribe`: the consumers share the logs as one group",
    default: || "from-offsets".into(),
};

pub(crate) const PAIRS: ParamSpec = ParamSpec {
    name: "pairs",
    about: "pairs of operations in place of the load",
    default: || Value::Nil,
};

pub(crate) const IGNORE: ParamSpec =
    ParamSpec { name: "ignore", about: "the fields that are not compared", default: || Value::Nil };

pub(crate) const UNORDERED: ParamSpec = ParamSpec {
    name: "unordered",
    about: "the lists whose order is not compared",
    default: || Value::Nil,
};

pub(crate) const ROWS: ParamSpec = ParamSpec {
    name: "rows",
    about: "whether the rows of a saga record real effects, or requests",
    default: || Value::Nil,
};

const PARAMS: [ParamSpec; 3] = [FINAL_READS, WRITE_ONCE, POLLS];

/// Whether a workload calls this operation only if its parameters say so: it is one of danso's
/// optional operations, or a user's whose description begins with "only if" and a parameter in
/// backquotes.
pub fn is_optional(workload: &Workload, f: &str) -> bool {
    let is_ours = |op: &OpSpec| OPS.iter().any(|ours| (ours.f, ours.about) == (op.f, op.about));
    workload.ops.iter().any(|op| op.f == f && (is_ours(op) || op.about.starts_with(USER_MARK)))
}

/// The parameters that a plan stores.
pub fn stored_params(workload: &Workload, params: &Params) -> BTreeMap<String, Value> {
    let mut stored = params.all().clone();
    for spec in
        PARAMS.into_iter().chain([PAIRS, IGNORE, UNORDERED, ROWS, crate::queue::DEAD_LETTERS])
    {
        let is_ours = workload.params.iter().any(|param| param.about == spec.about);
        if is_ours && *params.get(spec.name) == (spec.default)() {
            stored.remove(spec.name);
        }
    }
    stored
}

/// Whether these stored parameters promise that the closing phase reads everything back.
pub fn promises_final_reads(params: &BTreeMap<String, Value>) -> bool {
    PARAMS.iter().any(|spec| params.get(spec.name).is_some_and(|on| *on != (spec.default)()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use danso_vocab::{
        Call, Finding, History, NodeId, Outcome, Rng, Step, Time, Verdict, WorkerInfo,
    };

    use super::*;
    use crate::simulation::Simulation;
    use crate::{WORKLOADS, cache, files, register};

    /// Registers, whose third node fails every second call. After the load, that node lacks the
    /// key `lost`.
    fn run(simulation: &Simulation, lost: &str) -> (History, Finding) {
        let (mut values, mut fails) = (BTreeMap::<Option<Value>, Value>::new(), false);
        simulation.run(1, &mut |call: &Call, node: NodeId, now: Time| {
            fails ^= node == NodeId(3);
            if node == NodeId(3) && fails {
                return Outcome::Fail("unavailable".into());
            }
            let is_lost = node == NodeId(3) && now.secs() > 1.0 && call.key == Some(lost.into());
            let value = values.entry(call.key.clone()).or_default();
            match (&*call.f, call.arg.pair()) {
                ("read", _) => {
                    return Outcome::Ok(if is_lost { Value::Nil } else { value.clone() });
                }
                ("cas", Some((old, new))) if old == value => *value = new.clone(),
                ("cas", _) => return Outcome::Fail("mismatch".into()),
                _ => *value = call.arg.clone(),
            }
            Outcome::Ok(Value::Nil)
        })
    }

    #[test]
    fn only_the_listed_operations_of_bundled_workloads_are_optional() {
        let ops = WORKLOADS.iter().flat_map(|it| it.ops.iter().map(move |op| (it, op.f)));
        let optional = ops.filter(|(workload, f)| is_optional(workload, f));
        let names: Vec<_> =
            optional.map(|(workload, f)| format!("{} {f}", workload.name)).collect();
        assert_eq!(
            names.join(", "),
            "register delete, cache delete, files delete, kafka txn, kafka assign, kafka subscribe"
        );
    }

    #[test]
    fn plans_store_these_parameters_only_if_they_are_on() {
        for workload in WORKLOADS {
            let params = Params::complete(workload.params, &BTreeMap::new()).unwrap();
            let stored = stored_params(workload, &params);
            assert!(PARAMS.iter().all(|spec| !stored.contains_key(spec.name)), "{}", workload.name);
            assert!(!promises_final_reads(&stored));
        }
        let given = [("write-once".to_owned(), true.into())].into();
        let params = Params::complete(register::WORKLOAD.params, &given).unwrap();
        assert!(promises_final_reads(&stored_params(&register::WORKLOAD, &params)));
    }

    #[test]
    fn key_value_workloads_delete_on_request() {
        let mix = Value::from_entries(["read", "write", "delete"].map(|f| (f, Value::Int(1))));
        for workload in [&register::WORKLOAD, &cache::WORKLOAD, &files::WORKLOAD] {
            let (history, finding) =
                run(&Simulation::new(workload, &[("mix", mix.clone())], 2), "");
            assert!(history.counts()["delete"].ok > 20, "{}", workload.name);
            assert_eq!(finding.verdict, Verdict::Valid, "{}: {}", workload.name, finding.reason);
        }
    }

    #[test]
    fn final_reads_continue_after_a_round_of_deleted_keys() {
        let mix = Value::from_entries(["read", "write", "delete"].map(|f| (f, Value::Int(1))));
        let given = [("mix".to_owned(), mix), ("keys".to_owned(), Value::Int(2))].into();
        let params = Params::complete(register::WORKLOAD.params, &given).unwrap();
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        let mut reads = (register::WORKLOAD.closing)(&params, info).unwrap();
        let (mut rng, mut keys) = (Rng::new(0), BTreeSet::new());
        while let Step::Invoke(call) = reads.next(&mut rng) {
            reads.observe(&call, &Outcome::Ok(Value::Nil));
            keys.insert(call.key);
        }
        assert!(keys.contains(&Some(Value::from("k9"))), "{keys:?}");
    }

    #[test]
    fn final_reads_reach_a_node_without_workers() {
        let every_node = ("final-reads", Value::from("every-node"));
        for more in [("keys", Value::Int(3)), ("write-once", true.into())] {
            let of = |given: &[(&str, Value)]| Simulation::new(&register::WORKLOAD, given, 2);
            let simulation = of(&[every_node.clone(), more.clone()]);
            assert_eq!(run(&simulation, "").1.verdict, Verdict::Valid, "{more:?}");
            assert_eq!(run(&simulation, "k1").1.verdict, Verdict::Invalid, "{more:?}");
            assert_eq!(run(&of(&[more]), "k1").1.verdict, Verdict::Valid);
        }
    }

    #[test]
    fn each_key_is_written_once_and_read_at_the_end() {
        let simulation = Simulation::new(&register::WORKLOAD, &[("write-once", true.into())], 3);
        let (history, _) = run(&simulation, "");
        let succeeded = || history.ops().filter(|op| op.is_ok());
        let written: Vec<_> =
            succeeded().filter(|op| op.f() != "read").map(|op| op.key_id()).collect();
        let read: BTreeSet<_> =
            succeeded().filter(|op| op.inv_time().secs() > 1.0).map(|op| op.key_id()).collect();
        assert!(written.len() > 50 && written.iter().all(|key| read.contains(key)));
        assert_eq!(written.iter().collect::<BTreeSet<_>>().len(), written.len());
    }
}

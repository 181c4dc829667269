//! What the first pass does to the recovery of a node, and what it leaves to crash points.

use danso_runner::shrink::test_file;

use super::*;

const STORE: &str = r#"
workload = "register"
load = { processes = 2, rate = 50, time = "15s" }
faults = "auto"
settings.nodes = [3, 1]
client = { kind = "command", command = ["true"] }
target = { kind = "process", command = ["true"], ready = "log started" }
"#;

const SHOP: &str = r#"
load = { processes = 2, rate = 20, time = "15s" }
faults = "kill,partition,reset"
workload.ops.submit.value = { unique = "job-" }
client = { kind = "command", command = ["true"], role = "shop" }
check = [{ run = "true" }]
[target]
kind = "process"
command = ["true"]
ready = "log started"
role = [{ name = "db", nodes = 1 }, { name = "partner", nodes = 1 }, { name = "shop", nodes = 1 }]
"#;
const SHOP_CALLS: &str = "node\tcount\tduring start\tin load\twrites\tcall
3\t90\t0\t1\t1\tshop -> db INSERT orders
3\t30\t0\t1\t1\tshop -> partner POST /charge";
const RECOVERY_CALL: &str = "shop -> db UPDATE orders";

/// The runs of a hunt with one cluster at a time, up to its first random schedule or the end of its
/// budget. `None` if this machine records no points or calls.
fn first_runs(
    (text, set): (&str, &[&str]),
    budget: Duration,
    observe: impl Fn(&Proposal) -> Observation,
) -> Option<Vec<Proposal>> {
    let dir = tempfile::tempdir().unwrap();
    let test = dir.path().join("t.toml").display().to_string();
    std::fs::write(&test, text).unwrap();
    let set = set.iter().map(ToString::to_string).collect();
    let system = HuntedSystem::new(&TestOptions { test, set, ..TestOptions::default() }).unwrap();
    danso_testing::require!(system.calls_unavailable().is_none(), "the network switch");
    danso_testing::require!(system.points_unavailable().is_none(), "crash points");
    let mut search = PlanSearch::new(system, Corpus::default(), true, 1, budget);
    let (mut left, mut runs) = (budget, Vec::new());
    while !left.is_zero() {
        let run = search.next_run(left).unwrap();
        let (observed, took) = (observe(&run), run.plan.load.time.min(Duration::from_secs(20)));
        end_run(&mut search, (&run.plan, &run.purpose), &observed, took);
        if run.purpose.survey.is_some() {
            let row = "0\t3\t1000\t2000\t\tload\tany\tfsync log\t\t10\t100\ttrue\tfalse";
            let rows = [row.split('\t').collect()];
            search.enumeration.adopt_rows(&run.purpose, &rows, &observed, took);
        }
        if matches!(run.purpose.kind, RunKind::SlowRestart | RunKind::DependencyFault) {
            assert_writable(run.plan.clone(), dir.path());
        }
        left = left.saturating_sub(took);
        if run.purpose.is_random() {
            break;
        }
        runs.push(run);
    }
    Some(runs)
}

fn store_runs(set: &[&str], budget: Duration) -> Option<Vec<Proposal>> {
    first_runs((STORE, set), budget, |run| {
        let (sequences, load) = (run.plan.schedule.injections.len(), run.plan.load.time);
        Observation::simulated(vec!["fsync log".parse().unwrap()], sequences, load)
    })
}

fn plans_of(kind: RunKind, runs: Vec<Proposal>) -> Vec<Plan> {
    runs.into_iter().filter(|run| run.purpose.kind == kind).map(|run| run.plan).collect()
}

/// A finding in a run of this plan can become a test file in `folder`.
fn assert_writable(mut plan: Plan, folder: &Path) {
    plan.records_points = false;
    let written = test_file::write(&plan, None, &folder.join("found.toml"), &[]);
    assert!(written.is_ok(), "{written:?}: {:?}", plan.schedule);
}

#[test]
fn the_first_pass_restarts_the_smallest_cluster_with_a_slow_disk() {
    let Some(runs) = store_runs(&[], BUDGET) else { return };
    let faults = runs.iter().flat_map(|run| &run.plan.schedule.injections);
    if faults.into_iter().all(|it| it.fault.kind != "disk-slow") {
        return danso_testing::skip("disk faults");
    }
    let plan = &plans_of(RunKind::SlowRestart, runs)[0];
    let kinds = Vec::from_iter(plan.schedule.injections.iter().map(|it| &*it.fault.kind));
    assert_eq!((plan.target.nodes(), kinds), (1, vec!["disk-slow", "kill"]));
    let slow_restarts = |set| plans_of(RunKind::SlowRestart, store_runs(&[set], BUDGET).unwrap());
    assert_eq!(slow_restarts("schedule.keep-quorum=true")[0].target.nodes(), 3);
    for set in ["faults=kill,pause", "schedule.at-once=1"] {
        assert_eq!(slow_restarts(set), [], "{set}");
    }
}

#[test]
fn crash_points_get_a_share_of_the_first_pass_of_a_replicated_store() {
    let Some(runs) = store_runs(&[], Duration::from_secs(150)) else { return };
    let kinds = Vec::from_iter(runs.iter().map(|run| run.purpose.kind));
    let first_chain = kinds.iter().position(|kind| matches!(kind, RunKind::Points(_)));
    let last_of_pass = kinds.iter().position(|kind| *kind == RunKind::Outages);
    assert!(first_chain.is_some_and(|at| at < last_of_pass.unwrap_or(usize::MAX)), "{kinds:?}");
}

/// The points of the faults of each run in which a dependency fails, in a shop that makes its
/// recovery call in the first such run.
fn dependency_faults(set: &[&str]) -> Option<Vec<Vec<Option<String>>>> {
    let runs = first_runs((SHOP, set), BUDGET, |run| {
        let (sequences, load) = (run.plan.schedule.injections.len(), run.plan.load.time);
        let observed = Observation::simulated(Vec::new(), sequences, load);
        let observed =
            observed.with_calls(SHOP_CALLS, &["db", "partner", "shop"], Duration::from_secs(2));
        if run.purpose.kind != RunKind::DependencyFault {
            return observed;
        }
        // A finding names the call.
        let is_at_call = format!("{:?}", run.plan.schedule).contains(RECOVERY_CALL);
        assert_eq!(run.purpose.has_experiments(), is_at_call);
        observed.with_recovery_call(3, RECOVERY_CALL)
    })?;
    let points = |plan: Plan| {
        let triggers = plan.schedule.injections.iter().map(|it| it.fault.trigger.clone());
        triggers.map(|trigger| Some(trigger.point?.point)).collect()
    };
    Some(plans_of(RunKind::DependencyFault, runs).into_iter().map(points).collect())
}

#[test]
fn a_dependency_fails_at_the_call_that_only_a_recovery_makes() {
    let Some(runs) = dependency_faults(&[]) else { return };
    let unfinished = Some("shop -> partner POST /charge".to_owned());
    assert_eq!(runs[0], [unfinished.clone(), None]);
    assert_eq!(runs[1], [unfinished, Some(RECOVERY_CALL.to_owned())]);
}

#[test]
fn faults_of_dependencies_obey_the_test() {
    let Some(runs) = dependency_faults(&["hunt.exclude=['calls']"]) else { return };
    assert!(!runs.is_empty() && runs.iter().flatten().all(Option::is_none), "{runs:?}");
    for set in ["faults=partition,reset", "schedule.spare=shop", "schedule.keep-quorum=true"] {
        assert!(dependency_faults(&[set]).unwrap().is_empty(), "{set}");
    }
}

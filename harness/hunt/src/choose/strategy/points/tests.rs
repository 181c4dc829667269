use danso_engine::nemesis::Trigger;
use danso_record::{Anomaly, Finding, Judgement};
use danso_runner::plan::options::TestOptions;
use danso_runner::shrink::test_file;
use danso_vocab::event::note;
use danso_vocab::point::{POINTS, PointRow, PointTable, Sample};
use danso_vocab::{
    Call, Event, FaultId, History, Injection, NodeId, Note, Outcome, Process, Time, Value,
};

use super::chains::choose;
use super::priority::Aim;
use super::*;
use crate::experiment::sequence::ChainContext;
use crate::experiment::site::{Role, Site};
use crate::keep::focus::PointSet::WithoutBugs;

const SINGLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/crash/store.toml");

fn system(nodes: u16, faults: &str, set: &[&str]) -> HuntedSystem {
    let options = TestOptions {
        test: if nodes == 1 { SINGLE } else { "raft-kv" }.to_owned(),
        faults: Some(faults.to_owned()),
        nodes: Some(nodes),
        workload: (nodes > 1).then(|| "register".to_owned()),
        set: set.iter().map(ToString::to_string).collect(),
        ..TestOptions::default()
    };
    HuntedSystem::new(&options).unwrap()
}

fn setup(system: &HuntedSystem) -> Setup {
    Setup::draw(system, 0, Some(false), &[], &mut Rng::new(1)).unwrap().unwrap()
}

fn site(point: &str, situation: Situation, role: Role) -> Site {
    let point = point.parse().unwrap();
    Site { service: String::new(), point, situation, role, opened_by: None }
}

fn sequence(setup: &Setup, site: Site, action: PointAction) -> Vec<Injection> {
    let experiment = Experiment { nth: 2, ..Experiment::new(site, Reach::default(), action) };
    setup
        .sequencer
        .experiment(
            &experiment,
            &ChainContext { has_disk: true, ..ChainContext::default() },
            &mut Rng::new(1),
        )
        .unwrap()
}

#[test]
fn a_test_file_can_express_every_sequence() {
    let setup = setup(&system(3, "kill,pause", &[]));
    let opened_by = Some("create log".parse().unwrap());
    let sites = [
        (site("write log", Situation::Load, Role::Leader), PointAction::Stall),
        (site("write log", Situation::Failover, Role::Peer), PointAction::HoldThenKill),
        (site("write log", Situation::CatchUp, Role::Starting), PointAction::Kill),
        (site("write log", Situation::QuorumChange, Role::Starting), PointAction::Kill),
        (
            Site { opened_by, ..site("write log", Situation::Restart, Role::Peer) },
            PointAction::Kill,
        ),
    ];
    let sequences = sites.map(|(site, action)| sequence(&setup, site, action));
    let schedule = Schedule::new(chain::link(sequences.into(), chain::WARM_UP));
    let plan = Plan { schedule, ..setup.plan };
    let dir = tempfile::tempdir().unwrap();
    let text = test_file::write(&plan, None, &dir.path().join("t.toml"), &[]).unwrap();
    assert_eq!(text.matches("point = \"write log\"").count(), 5, "{text}");
}

#[test]
fn after_a_quorum_change_only_the_crashed_node_is_in_both_quorums() {
    for count in [3, 5, 7] {
        let setup = setup(&system(count, "kill", &[]));
        let site = site("write log", Situation::QuorumChange, Role::Starting);
        let sequence = sequence(&setup, site, PointAction::Kill);
        let named = sequence.iter().filter_map(|injection| match &injection.fault.nodes {
            danso_vocab::Nodes::These(nodes) => Some(nodes.clone()),
            _ => None,
        });
        let named: Vec<Vec<NodeId>> = named.collect();
        let spare = usize::from(count - (count / 2 + 1));
        assert_eq!(named.iter().map(Vec::len).collect::<Vec<_>>(), [1, spare, spare]);
        assert_eq!(BTreeSet::from_iter(named.concat()).len(), 1 + 2 * spare);
    }
}

#[test]
fn experiments_keep_to_what_the_test_allows() {
    let actions = |faults| setup(&system(3, faults, &[])).sequencer.actions;
    assert_eq!(actions("kill"), [PointAction::Kill, PointAction::HoldThenKill]);
    assert_eq!(actions("pause"), [PointAction::Stall]);
    assert!(setup(&system(3, "pause", &[])).sequencer.situations().is_empty());

    let careful = setup(&system(3, "kill", &["schedule.keep-quorum=true"]));
    assert_eq!(careful.sequencer.situations(), [(Situation::Restart, String::new())]);
    let crash =
        sequence(&careful, site("write log", Situation::Load, Role::Any), PointAction::Kill);
    let stages = crash.iter().filter_map(|injection| injection.fault.trigger.after.clone());
    assert_eq!(stages.map(|(_, when)| when.word()).collect::<Vec<_>>(), ["ready"; 2]);

    let sparing = setup(&system(3, "kill", &["schedule.spare=n1"]));
    let site = site("write log", Situation::Restart, Role::Starting);
    for Injection { fault, .. } in sequence(&sparing, site, PointAction::Kill) {
        assert_eq!(fault.args.get("spare"), Some(&["n1"].into()), "{fault:?}");
    }
}

#[test]
fn rare_points_come_first_and_later_occurrences_follow() {
    let mut setup = setup(&system(3, "kill", &[]));
    let frequent = Reach { count: 400, is_frequent: true, ..Reach::default() };
    setup.sites = [
        (site("write log", Situation::Load, Role::Leader), frequent),
        (
            site("rename snapshot", Situation::Load, Role::Leader),
            Reach { count: 5, ..Reach::default() },
        ),
    ]
    .into();
    let (mut tally, mut rng) = (PointTally::default(), Rng::new(1));
    let mut next = |aim| {
        let (_, next) = choose(
            &setup,
            &tally,
            (ChainKind::Crashes, aim),
            WithoutBugs,
            &setup.sequencer.actions,
            &mut rng,
        )
        .unwrap();
        tally.cell(&next, &setup.plan).injected += 1;
        next
    };
    let made: Vec<Experiment> = (0..20).map(|_| next(Aim::EverySite)).collect();
    assert_eq!(made[0].to_string(), "kill at `rename snapshot`, during load (leader)");
    let alike =
        made.iter().filter(|other| (&other.site, other.action) == (&made[0].site, made[0].action));
    let occurrences: Vec<u64> = alike.map(|experiment| experiment.nth).collect();
    assert!(occurrences.starts_with(&[1, 2]) && (3..=5).contains(&occurrences[2]), "{made:?}");
    assert!(made.iter().any(|experiment| experiment.reach.is_frequent));
    assert!(next(Aim::EveryTest).reach.is_frequent);
}

#[test]
fn crashes_between_changes_of_files_come_before_those_in_a_temporary_file() {
    let mut setup = setup(&system(3, "kill", &[]));
    let at = |point, follows_change| {
        let reach = Reach { count: 1, follows_change, ..Reach::default() };
        (site(point, Situation::Load, Role::Leader), reach)
    };
    setup.sites =
        [at("write a.tmp", false), at("rename a.tmp", false), at("create b", true)].into();
    let (mut tally, mut rng) = (PointTally::default(), Rng::new(1));
    let mut next = || {
        let kill = [PointAction::Kill];
        let (_, next) = choose(
            &setup,
            &tally,
            (ChainKind::Crashes, Aim::EverySite),
            WithoutBugs,
            &kill,
            &mut rng,
        )
        .unwrap();
        tally.cell(&next, &setup.plan).injected += 1;
        next.site.point.to_string()
    };
    assert_eq!([next(), next(), next()], ["create b", "rename a.tmp", "write a.tmp"]);
}

#[test]
fn a_quorum_change_is_tried_at_a_point_that_other_situations_have_tried() {
    let mut setup = setup(&system(3, "kill", &[]));
    let reach = Reach { count: 1, ..Reach::default() };
    let changed = site("create log", Situation::QuorumChange, Role::Starting);
    let untried = site("create other", Situation::Failover, Role::Peer);
    setup.sites = [(changed.clone(), reach), (untried.clone(), reach)].into();
    let (mut tally, action) = (PointTally::default(), PointAction::Kill);
    let site = site("create log", Situation::Load, Role::Leader);
    tally.cell(&Experiment::new(site, reach, action), &setup.plan).injected += 9;
    let first = |setup: &Setup| {
        choose(
            setup,
            &tally,
            (ChainKind::Crashes, Aim::EverySite),
            WithoutBugs,
            &[action],
            &mut Rng::new(1),
        )
        .unwrap()
        .1
        .site
    };
    assert_eq!(first(&setup), changed);
    // Leases would not show the writes that are lost.
    setup.plan.workload.name = "lease".to_owned();
    assert_eq!(first(&setup), untried);
}

#[test]
fn a_site_with_an_anomaly_is_still_tried_in_other_tests() {
    let mut setup = setup(&system(3, "kill", &[]));
    let reach = Reach { count: 400, is_frequent: true, ..Reach::default() };
    let [log, table] = ["write log", "write table"].map(|p| site(p, Situation::Load, Role::Any));
    setup.sites = [(log.clone(), reach), (table.clone(), reach)].into();
    let (mut tally, action) = (PointTally::default(), PointAction::HoldThenKill);
    let cell = tally.cell(&Experiment::new(log.clone(), reach, action), &setup.plan);
    cell.injected += 1;
    cell.anomalies.insert("conflicting-revision".to_owned());
    let next = |setup: &Setup| {
        choose(
            setup,
            &tally,
            (ChainKind::Crashes, Aim::EveryTest),
            WithoutBugs,
            &[action],
            &mut Rng::new(1),
        )
        .unwrap()
        .1
        .site
    };
    assert_eq!(next(&setup), table);
    setup.plan.name = "another".to_owned();
    assert_eq!(next(&setup), log);
}

#[test]
fn a_sequence_is_no_suspect_of_an_anomaly_that_was_complete_before_it() {
    let setup = setup(&system(3, "kill", &[]));
    let crash = sequence(&setup, site("write log", Situation::Load, Role::Any), PointAction::Kill);
    let plan = Plan { schedule: Schedule::new(chain::link(vec![crash], CALM)), ..setup.plan };
    let process = Process(0);
    let read = || Event::Invoke { process, node: None, call: Call::new("read", ()) };
    let done = || Event::Complete { process, outcome: Outcome::Ok(Value::Nil) };
    let kill = Event::Note(Note::new("kill", ()).nodes([NodeId(2)]).fault(FaultId(0)));
    let events = [read(), done(), kill, read(), done()].into_iter().zip(1..);
    let history = History::from_events(events.map(|(event, at)| (Time(at), event))).unwrap();
    let anomaly = |name: &'static str, ops: usize| Anomaly {
        name: name.into(),
        ops: history.ops().take(ops).map(|op| op.id()).collect(),
        ..Anomaly::default()
    };
    let findings =
        vec![Finding::invalid("register", vec![anomaly("early", 1), anomaly("late", 2)])];
    let judgement = Judgement { findings, ..Judgement::default() };
    let observed = Observation::new(&history, &plan, &judgement, vec![String::new(); 3]);
    let suspects = |name: &str| observed.suspects(&[name.to_owned()].into());
    assert_eq!((suspects("early"), suspects("late")), (vec![], vec!["1"]));
}

#[test]
fn a_survey_assigns_points_to_situations_and_roles() {
    let setup = setup(&system(3, "kill", &[]));
    let restart = setup.sequencer.provoke(&Situation::Restart, "", &mut Rng::new(1)).unwrap();
    let schedule = Schedule::new(chain::link(vec![restart], CALM));
    let plan = Plan { schedule, ..setup.plan.clone() };
    let at = |ms: u64| Time(ms * 1_000_000);
    let row = |node, point: &str, samples: &[(u64, u64)]| {
        let sample =
            |(nth, ms): &(u64, u64)| Sample { nth: *nth, time: at(*ms), during_start: false };
        let (point, samples) = (point.parse().unwrap(), samples.iter().map(sample).collect());
        PointRow { node: NodeId(node), point, count: 0, during_start: 0, samples }
    };
    let rows = vec![
        row(1, "mkdir data", &[(1, 500)]),
        row(1, "create log.#", &[(1, 2_000)]),
        row(1, "write log.#", &[(1, 1_100), (90, 4_900), (150, 7_000)]),
        row(1, "send peer:1", &[(1, 6_500)]),
        row(2, "rename epoch", &[(1, 600), (2, 6_400)]),
    ];
    let notes = [
        (900, Note::new(note::LEADER, ()).nodes([NodeId(1)])),
        (1_000, Note::new(note::PHASE, "load")),
        (5_000, Note::new("kill", ()).nodes([NodeId(2)]).fault(FaultId(0))),
        (6_000, Note::new(note::NODE_UP, ()).nodes([NodeId(2)])),
        (8_000, Note::new(note::PHASE, "heal")),
        (9_000, Note::new(POINTS, PointTable { rows, omitted: 0 }.to_value())),
    ];
    let history =
        History::from_events(notes.map(|(ms, note)| (at(ms), Event::Note(note)))).unwrap();
    let observed = Observation::new(&history, &plan, &Judgement::default(), vec![String::new(); 3]);
    let sites = observed.sites(&[Situation::Restart], &setup.sequencer);
    let write = site("write log.#", Situation::Load, Role::Leader);
    let expected = BTreeSet::from([
        site("create log.#", Situation::Load, Role::Leader),
        Site { opened_by: "create log.#".parse().ok(), ..write.clone() },
        write.clone(),
        site("rename epoch", Situation::Restart, Role::Starting),
        site("send peer:1", Situation::Restart, Role::Peer),
    ]);
    assert_eq!(sites.keys().cloned().collect::<BTreeSet<_>>(), expected);
    assert!(sites[&write].is_frequent);
    let outside = observed.reached().into_iter().filter(|(_, during_load)| !during_load);
    assert_eq!(
        outside.map(|((_, point), _)| point.to_string()).collect::<Vec<_>>(),
        ["mkdir data"]
    );
}

/// The first experiments of a kind of chains.
fn first_choices(setup: &Setup, kind: ChainKind, count: usize) -> Vec<Experiment> {
    let (mut tally, mut rng) = (PointTally::default(), Rng::new(1));
    let actions = kind.actions(&PointAction::ALL);
    let next = || {
        let (_, next) =
            choose(setup, &tally, (kind, Aim::EverySite), WithoutBugs, &actions, &mut rng)?;
        tally.cell(&next, &setup.plan).injected += 1;
        Some(next)
    };
    std::iter::from_fn(next).take(count).collect()
}

fn with_many_points(nodes: u16) -> Setup {
    let mut setup = setup(&system(nodes, "kill", &[]));
    let points = ('g'..='z').flat_map(|file| ["write", "fsync"].map(|it| format!("{it} {file}")));
    let reach = Reach { count: 5, ..Reach::default() };
    setup.sites = points.map(|it| (site(&it, Situation::Load, Role::Any), reach)).collect();
    let row = |site: &Site| {
        let samples = vec![Sample { nth: 1, time: Time(2), during_start: false }];
        PointRow { node: NodeId(1), point: site.point.clone(), count: 1, during_start: 0, samples }
    };
    let table = PointTable { rows: setup.sites.keys().map(row).collect(), omitted: 0 };
    let notes = [(1, Note::new(note::PHASE, "load")), (3, Note::new(POINTS, table.to_value()))];
    let history = History::from_events(notes.map(|(at, it)| (Time(at), Event::Note(it)))).unwrap();
    setup.add_run(&Observation::new(&history, &setup.plan, &Judgement::default(), Vec::new()));
    setup
}

#[test]
fn every_action_and_service_is_tried_early() {
    let mut setup = with_many_points(1);
    let actions = first_choices(&setup, ChainKind::Crashes, 5).into_iter().map(|it| it.action);
    assert_eq!(BTreeSet::from_iter(actions).len(), 5);
    let web = Site { service: "web".to_owned(), ..site("send db:1", Situation::Load, Role::Any) };
    setup.sites.insert(web.clone(), Reach { count: 99, is_frequent: true, ..Reach::default() });
    let mut choices = first_choices(&setup, ChainKind::Crashes, 20);
    choices.retain(|experiment| experiment.site == web);
    assert_eq!(choices.len(), 10);
    assert!(choices.iter().all(|experiment| !experiment.action.needs_disk()));
}

#[test]
fn a_cluster_gets_one_brief_experiment_at_each_point() {
    let choices = first_choices(&with_many_points(3), ChainKind::NewPoints, 99);
    let points: BTreeSet<_> = choices.iter().map(|experiment| &experiment.site.point).collect();
    assert_eq!((choices.len(), points.len()), (40, 40));
    assert!(first_choices(&with_many_points(1), ChainKind::NewPoints, 1).is_empty());
}

#[test]
fn every_second_failed_fsync_is_followed_by_a_power_failure_at_the_next_commit() {
    let mut sequencer = setup(&system(1, "auto", &[])).sequencer;
    if !sequencer.actions.contains(&PointAction::FailedFsync) {
        return danso_testing::skip("FUSE");
    }
    let commit = site("fsync log", Situation::Load, Role::Any);
    sequencer.commit = Some(commit.clone());
    let power_failure = |turn| {
        let first = Experiment::new(commit.clone(), Reach::default(), PointAction::FailedFsync);
        let context = ChainContext { has_disk: true, ..ChainContext::default() };
        let steps = sequencer.experiment(&Experiment { turn, ..first }, &context, &mut Rng::new(1));
        let last = steps.unwrap().pop().unwrap().fault;
        assert_eq!(last.kind, "power-failure");
        let Trigger { after, point, .. } = last.trigger.clone();
        (after.unwrap().1.word(), point.map(|it| it.point))
    };
    assert_eq!(power_failure(0), ("ready", None));
    assert_eq!(power_failure(1), ("injected", Some("fsync log".to_owned())));
}

#[test]
fn each_exclusion_removes_its_actions() {
    let allowed = |excluded: &str| {
        let system = system(1, "kill", &[&format!("hunt.exclude=[{excluded}]")]);
        let kinds = ["kill", "power-failure", "disk-error"].map(str::to_owned);
        BTreeSet::from_iter(actions::allowed(system.spec(0), &kinds))
    };
    for (excluded, removed) in [
        ("torn-writes", &["torn-writes"][..]),
        ("posix", &["posix"]),
        ("failed-fsync", &["failed-fsync"]),
        ("failed-calls", &["fail-call", "short-write", "failed-fsync"]),
    ] {
        let missing = &allowed("") - &allowed(&format!("{excluded:?}"));
        assert_eq!(Vec::from_iter(missing.into_iter().map(PointAction::word)), removed);
    }
}

#[test]
fn a_fault_is_the_cause_only_if_no_other_one_can_be() {
    let setup = setup(&system(3, "pause", &[]));
    let stall = sequence(&setup, site("write log", Situation::Load, Role::Any), PointAction::Stall);
    let plan = Plan { schedule: Schedule::new(chain::link(vec![stall; 2], CALM)), ..setup.plan };
    let process = Process(0);
    let read = || Event::Invoke { process, node: None, call: Call::new("read", ()) };
    let done = || Event::Complete { process, outcome: Outcome::Ok(Value::Nil) };
    let fault = |id| Event::Note(Note::new("stall", ()).nodes([NodeId(2)]).fault(FaultId(id)));
    let events = [read(), done(), fault(0), read(), done(), fault(1), read(), done()];
    let history = History::from_events((1..).map(Time).zip(events)).unwrap();
    let cause = |ops: &[usize]| {
        let ops = ops.iter().map(|row| history.row(*row).id()).collect();
        let anomaly = Anomaly { ops, ..Anomaly::new("a", "") };
        let findings = vec![Finding::invalid("register", vec![anomaly])];
        let judgement = Judgement { findings, ..Judgement::default() };
        let observed = Observation::new(&history, &plan, &judgement, vec![String::new(); 3]);
        observed.cause(&["a".to_owned()].into()).map(str::to_owned)
    };
    assert_eq!([cause(&[0, 1]), cause(&[1, 2])], ["1", "2"].map(|name| Some(name.to_owned())));
    // Both faults are possible; neither is in the period; a violated check has no operations.
    assert_eq!([cause(&[0, 2]), cause(&[2]), cause(&[])], [None, None, None]);

    // Each of two checks has its own cause.
    let check = |subject: &str, rows: [usize; 2]| Anomaly {
        ops: rows.map(|row| history.row(row).id()).into(),
        subject: Some(subject.to_owned()),
        ..Anomaly::new("a", "")
    };
    let checks = [check("known", [0, 1]), check("new", [1, 2])];
    let findings = vec![Finding::invalid("checks", checks.to_vec())];
    let judgement = Judgement { findings, ..Judgement::default() };
    let observed = Observation::new(&history, &plan, &judgement, vec![String::new(); 3]);
    for (check, cause) in checks.iter().zip(["1", "2"]) {
        let own = observed.about(&[danso_record::Symptom::exact(check)]);
        assert_eq!(own.cause(&["a".to_owned()].into()), Some(cause));
    }
}

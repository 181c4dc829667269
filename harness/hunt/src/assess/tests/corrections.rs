//! The verdicts of hunts, shards and known bugs that a release has had to correct.

use std::time::Duration;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::Hunt;
use danso_record::judgement::Cause;
use danso_record::shard::Shard;
use danso_record::{Anomaly, Evidence, Symptom};
use danso_vocab::Verdict::{self, Invalid, Unknown, Valid};
use danso_vocab::anomaly::NodeFailure;
use danso_vocab::plan::{Promise, Rules};
use danso_vocab::point::LoggedCall;
use danso_vocab::{NodeId, Plan, Time};

use super::driver::{SimulatedHunt, merge};
use super::runs::{
    Outcome, TEST, WRITING_CALL, anomaly, crash, doubt, kinds, known_test, pair, plan,
    plan_of_pairs, violated_check,
};
use crate::assess::{Event, Requirements, RunLabel, SearchEnd, WrittenTest};

/// A hunt that would be `valid` if it ended now, as far as its runs are concerned.
fn after_valid_runs(requirements: Requirements) -> SimulatedHunt {
    let mut hunt = SimulatedHunt::start(requirements);
    add_valid_runs(&mut hunt);
    hunt
}

fn add_valid_runs(hunt: &mut SimulatedHunt) {
    for _ in 0..10 {
        hunt.run(plan(&["kill"]), Outcome::valid());
    }
}

fn requirements_with_known(test: Plan, anomaly: &Anomaly) -> Requirements {
    Requirements {
        known_tests: vec![known_test(0, test, anomaly)],
        pairs: ["buy", "refund"].map(|operation| (TEST.to_owned(), pair(operation))).into(),
        ..Requirements::default()
    }
}

/// The same as [`after_valid_runs`], with a known bug whose test has shown it.
fn with_known_bug(test: Plan, anomaly: &Anomaly) -> SimulatedHunt {
    let mut hunt = SimulatedHunt::start(requirements_with_known(test, anomaly));
    hunt.answer(Outcome::invalid(&[anomaly]));
    add_valid_runs(&mut hunt);
    hunt
}

#[track_caller]
fn assert_verdict(results: &Hunt, verdict: Verdict, words: &str) {
    assert_eq!(results.verdict, verdict, "{}", results.reason);
    assert!(results.reason.contains(words), "{}", results.reason);
}

#[track_caller]
fn assert_new_because(hunt: &mut SimulatedHunt, words: &str) {
    assert_eq!(hunt.end().verdict, Invalid);
    assert!(hunt.messages.iter().any(|line| line.contains(words)), "{:?}", hunt.messages);
}

fn findings(results: &Hunt) -> Vec<String> {
    results.found.iter().map(|found| Symptom::join(&found.anomalies)).collect()
}

#[test]
fn a_known_bug_is_tolerated_with_its_cause_and_its_configuration() {
    let lost = anomaly("lost-write");
    let mut hunt = with_known_bug(plan(&["kill"]), &lost);
    hunt.run(plan(&["kill"]), Outcome::invalid(&[&lost]));
    let results = hunt.end();
    assert_verdict(&results, Valid, "no new anomaly in 11 runs");
    assert_eq!(results.known_bugs[0].times, 2);
}

#[test]
fn a_known_bug_of_another_configuration_is_a_new_finding() {
    let lost = anomaly("lost-write");
    let mut single = plan(&["kill"]);
    single.target.seeds.truncate(1);
    let mut unsynced = plan(&["kill"]);
    unsynced.settings.choice.insert("sync".to_owned(), false.into());
    for (other, key) in [(single, "`nodes`"), (unsynced, "`settings.sync`")] {
        let mut hunt = with_known_bug(plan(&["kill"]), &lost);
        hunt.run(other, Outcome::invalid(&[&lost]));
        assert_new_because(&mut hunt, key);
    }
}

#[test]
fn a_known_bug_that_its_test_does_not_reproduce_is_a_new_finding() {
    let lost = anomaly("lost-write");
    let mut hunt = SimulatedHunt::start(requirements_with_known(plan(&["kill"]), &lost));
    hunt.answer(Outcome::valid());
    hunt.answer(Outcome::valid());
    add_valid_runs(&mut hunt);
    hunt.run(plan(&["kill"]), Outcome::invalid(&[&lost]));
    // The test gets another chance, now that its anomaly has occurred.
    hunt.answer(Outcome::valid());
    hunt.answer(Outcome::valid());
    assert_new_because(&mut hunt, "known-0.toml does not reproduce it");
}

#[test]
fn a_known_call_that_only_overlapped_a_fault_explains_nothing() {
    let charged = violated_check("charges");
    let mut call = LoggedCall::new(WRITING_CALL.parse().unwrap(), NodeId(1), NodeId(2), Time(3));
    call.replied = Some(Time(4));
    let outcome = Outcome { calls: vec![call], ..Outcome::invalid(&[&charged]) };
    let test = plan(&[&format!("lose-reply at {WRITING_CALL}")]);

    let mut hunt = with_known_bug(test.clone(), &charged);
    hunt.run(plan(&["pause"]), outcome.clone());
    assert_new_because(&mut hunt, "it does not have the cause of a known bug");

    // A reset can lose the reply, as the test does.
    let mut hunt = with_known_bug(test, &charged);
    hunt.run(plan(&["reset"]), outcome);
    assert_eq!(hunt.end().verdict, Valid);
}

#[test]
fn other_faults_of_a_run_are_ruled_out_by_a_rerun() {
    let lost = anomaly("lost-write");
    let undecided = Outcome::unknown(doubt("checkers", Cause::Test));
    for (reruns, verdict) in [
        (vec![Outcome::valid()], Valid),
        (vec![Outcome::invalid(&[&lost])], Invalid),
        (vec![undecided.clone(), Outcome::valid()], Valid),
        (vec![undecided.clone(), undecided], Invalid),
    ] {
        let mut hunt = with_known_bug(plan(&["kill"]), &lost);
        hunt.run(plan(&["kill", "pause"]), Outcome::invalid(&[&lost]));
        for outcome in reruns {
            assert_eq!(Vec::from_iter(kinds(&hunt.answer(outcome))), ["pause"]);
        }
        assert_eq!(hunt.end().verdict, verdict);
    }
}

#[test]
fn a_doubt_beside_a_known_bug_counts() {
    let lost = anomaly("lost-write");
    let mut hunt = with_known_bug(plan(&["kill"]), &lost);
    let doubts = vec![doubt("dropped results", Cause::Evidence)];
    hunt.run(plan(&["kill"]), Outcome { doubts, ..Outcome::invalid(&[&lost]) });
    assert_verdict(&hunt.end(), Unknown, "beside a known bug, a doubt of the rule dropped results");
}

#[test]
fn a_run_with_a_known_crash_and_unchecked_recovery_is_not_valid() {
    let crashed = crash("panic: no log");
    let doubts = vec![doubt("recovery", Cause::System)];
    let outcome = Outcome { doubts, ..Outcome::invalid(&[&crashed]) };
    let mut hunt = with_known_bug(plan(&["kill"]), &crashed);
    hunt.run(plan(&["kill"]), outcome.clone());
    assert_eq!(hunt.results().lifetimes.unknown, 1);
    hunt.repeat(outcome);
    assert_verdict(&hunt.end(), Unknown, "more than one run unknown");
}

#[test]
fn a_remark_of_danso_is_not_the_last_line_of_a_known_crash() {
    let remark = Evidence::Text("danso could not intercept `sync`".to_owned());
    let [known, other] = ["panic: no log", "panic: no snapshot"].map(|line| {
        let mut crashed = crash(line);
        crashed.evidence.push(remark.clone());
        crashed
    });
    let mut hunt = with_known_bug(plan(&["power-failure"]), &known);
    hunt.run(plan(&["power-failure"]), Outcome::invalid(&[&other]));
    assert_eq!(findings(&hunt.end()), ["node-crashed: panic: no snapshot"]);
}

#[test]
fn a_check_whose_output_was_cut_is_new_unless_the_run_had_no_other_cause() {
    let cut = Anomaly { is_output_cut: true, ..violated_check("charges") };
    let known = "kill at fsync log";
    let outcome = Outcome { has_evidence: true, ..Outcome::invalid(&[&cut]) };

    let mut hunt = with_known_bug(plan(&[known]), &cut);
    hunt.run(plan(&[known, "kill at rename snapshot"]), outcome.clone());
    assert_new_because(&mut hunt, "its check printed more than danso records");

    let mut hunt = with_known_bug(plan(&[known]), &cut);
    hunt.run(plan(&[known]), outcome);
    assert_eq!(hunt.end().verdict, Valid);
}

fn race(name: &'static str, operation: &str) -> Anomaly {
    Anomaly { pair: Some(pair(operation)), ..anomaly(name) }
}

#[test]
fn another_anomaly_of_the_pair_of_a_known_bug_is_a_new_finding() {
    let known = race("impossible-state", "buy");
    let mut hunt = with_known_bug(plan_of_pairs(), &known);
    hunt.run(plan_of_pairs(), Outcome::invalid(&[&known]));
    assert!(hunt.results().found.is_empty());
    hunt.run(plan_of_pairs(), Outcome::invalid(&[&known, &race("impossible-reply", "buy")]));
    let results = hunt.end();
    assert_eq!(
        (results.verdict, findings(&results)),
        (Invalid, vec!["impossible-reply".to_owned()])
    );
}

#[test]
fn a_tolerated_anomaly_of_a_pair_is_not_listed_beside_a_new_one() {
    let known = race("impossible-state", "buy");
    let mut hunt = with_known_bug(plan(&[]), &known);
    hunt.run(plan_of_pairs(), Outcome::invalid(&[&known, &race("impossible-reply", "refund")]));
    assert_eq!(findings(&hunt.end()), ["impossible-reply"]);
}

#[test]
fn no_number_of_valid_runs_outweighs_a_history_that_was_not_read() {
    let mut hunt = after_valid_runs(Requirements::default());
    hunt.run(plan(&["kill"]), Outcome::unknown(doubt("checkers", Cause::Evidence)));
    add_valid_runs(&mut hunt);
    assert_verdict(&hunt.end(), Unknown, "in run 11, a doubt of the rule checkers");
}

#[test]
fn a_system_that_makes_runs_unknown_repeatedly_is_not_valid() {
    let restarts = Outcome::unknown(doubt("restarts", Cause::System));
    let mut hunt = after_valid_runs(Requirements::default());
    hunt.run(plan(&["kill"]), restarts.clone());
    hunt.repeat(Outcome::valid());
    hunt.run(plan(&["pause"]), restarts.clone());
    assert_verdict(&hunt.end(), Unknown, "more than one run unknown; in run 13");

    let mut hunt = after_valid_runs(Requirements::default());
    hunt.run(plan(&["kill"]), restarts);
    hunt.repeat(Outcome::valid());
    assert_verdict(&hunt.end(), Valid, "unknown once, but not when repeated: restarts");
}

#[test]
fn runs_that_only_missed_their_points_count_neither_way() {
    for (cause, verdict) in [(Cause::Missed, Valid), (Cause::Test, Unknown)] {
        let mut hunt = SimulatedHunt::start(Requirements::default());
        hunt.run(plan(&["kill"]), Outcome::valid());
        for _ in 0..5 {
            hunt.run(plan(&["kill at fsync log"]), Outcome::unknown(doubt("named points", cause)));
        }
        assert_eq!(hunt.end().verdict, verdict);
    }
}

#[test]
fn a_hunt_without_a_fault_is_unknown() {
    let mut hunt = SimulatedHunt::start(Requirements::default());
    hunt.run(plan(&[]), Outcome::valid());
    hunt.run(plan(&["kill"]), Outcome { has_no_effect: true, ..Outcome::valid() });
    assert_verdict(&hunt.end(), Unknown, "no fault took effect in 2 runs");
}

#[test]
fn a_hunt_without_a_fault_at_a_writing_call_is_unknown() {
    let writes = Outcome { has_writing_call: true, ..Outcome::valid() };
    for (call, verdict) in [("shop -> bank GET /rates", Unknown), (WRITING_CALL, Valid)] {
        let mut hunt = after_valid_runs(Requirements::default());
        hunt.run(plan(&[&format!("lose-reply at {call}")]), writes.clone());
        assert_eq!(hunt.end().verdict, verdict);
    }
}

#[test]
fn a_hunt_that_has_not_ended_is_unknown() {
    let mut hunt = after_valid_runs(Requirements::default());
    assert_verdict(&hunt.results(), Unknown, "the hunt has not ended");
    assert_eq!(hunt.end().verdict, Valid);
}

#[test]
fn a_named_fault_that_never_takes_effect_makes_a_hunt_unknown() {
    let named_faults = ["kill", "pause"].map(str::to_owned).into();
    let mut hunt = after_valid_runs(Requirements { named_faults, ..Requirements::default() });
    hunt.run(plan(&["pause"]), Outcome { has_no_effect: true, ..Outcome::valid() });
    let [took, start_time, load_time] = [60, 4, 10].map(Duration::from_secs);
    let results = hunt.end_with(SearchEnd { took, start_time, load_time, lacks_pairs: false });
    assert_verdict(&results, Unknown, "no pause took effect in a valid run");
    assert_verdict(&results, Unknown, "about --budget 100s");
}

#[test]
fn hidden_calls_or_an_impossible_outage_make_a_hunt_unknown() {
    let why = Some("the machine lacks something".to_owned());
    for requirements in [
        Requirements { hidden_calls: why.clone(), ..Requirements::default() },
        Requirements { impossible_outage: why, ..Requirements::default() },
    ] {
        assert_verdict(&after_valid_runs(requirements).end(), Unknown, "lacks something");
    }
}

#[test]
fn a_hunt_of_only_pairs_must_complete_each() {
    for (lacks_pairs, verdict) in [(false, Valid), (true, Unknown)] {
        let mut hunt =
            SimulatedHunt::start(Requirements { has_only_pairs: true, ..Requirements::default() });
        hunt.run(plan_of_pairs(), Outcome::valid());
        assert_eq!(
            hunt.end_with(SearchEnd { lacks_pairs, ..SearchEnd::default() }).verdict,
            verdict
        );
    }
}

/// A hunt that is repeating a run of this plan alone, because it did not recover.
fn repeating_alone(requirements: Requirements, plan: Plan) -> SimulatedHunt {
    let mut hunt = after_valid_runs(requirements);
    hunt.run(plan, Outcome::invalid(&[&anomaly(NO_RECOVERY)]));
    assert!(hunt.requested.is_none() && hunt.results().found.is_empty());
    hunt.submit(Event::Idle);
    hunt
}

#[test]
fn a_run_that_recovers_when_it_is_repeated_alone_is_a_doubt() {
    let mut hunt = repeating_alone(Requirements::default(), plan(&["kill"]));
    hunt.answer(Outcome::valid());
    let results = hunt.end();
    assert_verdict(&results, Unknown, "a run alone has not confirmed that");
    assert!(results.found.is_empty());
}

#[test]
fn a_confirmed_lack_of_recovery_is_invalid_only_with_a_deadline() {
    let assumed = Rules { promise: Promise::Hunt, ..Rules::default() };
    for (assumed_recovery, verdict) in [(None, Invalid), (Some(assumed), Unknown)] {
        let requirements = Requirements { assumed_recovery, ..Requirements::default() };
        let mut hunt = repeating_alone(requirements, plan(&["kill"]));
        hunt.answer(Outcome::invalid(&[&anomaly(NO_RECOVERY)]));
        let results = hunt.end();
        assert_eq!((results.verdict, findings(&results)), (verdict, vec![NO_RECOVERY.to_owned()]));
        assert_eq!((results.lifetimes.invalid, results.lifetimes.unknown), (2, 0));
    }
}

#[test]
fn a_lack_of_recovery_says_if_it_needs_the_clients_that_the_hunt_has_added() {
    let mut busy = plan(&["kill"]);
    busy.load.streams.extend([3, 4]);
    let mut hunt = repeating_alone(Requirements::default(), busy);
    assert_eq!(hunt.answer(Outcome::invalid(&[&anomaly(NO_RECOVERY)])).load.workers(), 4);
    assert_eq!(hunt.answer(Outcome::valid()).load.workers(), 2);
    assert_eq!(hunt.end().found[0].needs[0].remedy, "add --processes 2");
}

#[test]
fn crashes_with_different_fatal_lines_are_different_findings() {
    let [first, second] = ["Segmentation fault", "F> no snapshot"].map(|line| {
        let fatal_line = Some(line.to_owned());
        let failure = NodeFailure { node: NodeId(1), time: Time(5), point: None, fatal_line };
        Anomaly { failure: Some(failure), ..crash("#9 0x5 in main+4") }
    });
    let mut hunt = after_valid_runs(Requirements::default());
    hunt.run(plan(&["kill"]), Outcome::invalid(&[&first, &second]));
    hunt.run(plan(&["kill"]), Outcome::invalid(&[&first]));
    assert_eq!(hunt.end().found.len(), 2);
}

#[test]
fn two_points_that_break_one_check_are_two_findings() {
    let outcome = Outcome { has_evidence: true, ..Outcome::invalid(&[&violated_check("stock")]) };
    let mut hunt = after_valid_runs(Requirements::default());
    for fault in ["kill at fsync log", "kill at rename snapshot", "kill at fsync log"] {
        hunt.run(plan(&[fault]), outcome.clone());
    }
    let found = hunt.end().found;
    let causes = Vec::from_iter(found.iter().map(|found| (found.cause.as_deref(), found.times)));
    assert_eq!(causes, [(Some("fsync log"), 2), (Some("rename snapshot"), 1)]);
}

#[test]
fn an_earlier_test_does_not_replace_the_run_that_shows_the_trigger() {
    let outcome = Outcome { has_evidence: true, ..Outcome::invalid(&[&violated_check("stock")]) };
    let mut hunt = after_valid_runs(Requirements::default());
    hunt.run(plan(&["kill at fsync log"]), outcome.clone());
    let folder = hunt.results().found[0].folder.clone();
    let judgement = outcome.judgement(&plan(&["power-failure at fsync log"]));
    hunt.submit(Event::TestWritten(Box::new(WrittenTest {
        name: Some("earlier.toml".to_owned()),
        is_old: true,
        witness: Some((RunLabel::default(), judgement)),
        ..WrittenTest::default()
    })));
    let found = &hunt.end().found[0];
    assert_eq!((&found.folder, found.test.as_deref()), (&folder, Some("earlier.toml")));
}

/// These results as one of two shards.
fn shard(index: u16, results: Hunt) -> Hunt {
    Hunt { shard: Some(Shard { index, count: 2, fingerprint: 7 }), ..results }
}

fn valid_shard(index: u16) -> Hunt {
    shard(index, after_valid_runs(Requirements::default()).end())
}

#[test]
fn a_killed_shard_that_has_found_an_anomaly_fails_the_merged_report() {
    let mut killed = after_valid_runs(Requirements::default());
    assert_eq!(merge(&[valid_shard(1), shard(2, killed.results())]).0, Unknown);
    killed.run(plan(&["kill"]), Outcome::invalid(&[&anomaly("lost-write")]));
    assert_eq!(merge(&[valid_shard(1), shard(2, killed.results())]).0, Invalid);
}

#[test]
fn shards_that_began_more_than_a_day_apart_are_unknown() {
    for (started, verdict) in [("2027-01-05T01:00:00Z", Valid), ("2027-01-05T03:00:00Z", Unknown)] {
        let later = Hunt { started: started.to_owned(), ..valid_shard(2) };
        assert_eq!(merge(&[valid_shard(1), later]).0, verdict);
    }
}

#[test]
fn the_test_of_an_unknown_hunt_is_published() {
    let assumed_recovery = Some(Rules { promise: Promise::Hunt, ..Rules::default() });
    let requirements = Requirements { assumed_recovery, ..Requirements::default() };
    let mut hunt = repeating_alone(requirements, plan(&["kill"]));
    hunt.answer(Outcome::invalid(&[&anomaly(NO_RECOVERY)]));
    let name = "shop-no-recovery.toml";
    let test = WrittenTest { name: Some(name.to_owned()), ..WrittenTest::default() };
    hunt.submit(Event::TestWritten(Box::new(test)));
    assert_eq!(hunt.published, [0]);
    let (verdict, _, new_tests) = merge(&[valid_shard(1), shard(2, hunt.end())]);
    assert_eq!(verdict, Unknown);
    assert_eq!(Vec::from_iter(new_tests.iter().map(|test| test.file.to_str())), [Some(name)]);
}

#[test]
fn a_hunt_ends_if_its_first_runs_have_no_history() {
    let failure = Outcome { has_no_history: true, ..Outcome::default() };
    let mut broken = SimulatedHunt::start(Requirements::default());
    let mut working = after_valid_runs(Requirements::default());
    for _ in 0..3 {
        assert!(!broken.is_aborted);
        broken.run(plan(&[]), failure.clone());
        working.run(plan(&[]), failure.clone());
    }
    assert!(broken.is_aborted && !working.is_aborted);
}

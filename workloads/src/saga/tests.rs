//! Runs against a scripted application, with a simulated clock.

use std::collections::BTreeSet;

use danso_vocab::codec::json;

use super::closing::{ARRIVAL_TIME, CONFIRMATION_TIME};
use super::*;

const RECOVERY: Duration = Duration::from_secs(120);
const LATENCY: Duration = Duration::from_millis(100);
const WORKERS: u32 = 2;

fn params(more: &str) -> Params {
    let steps =
        r#"[{"do":"a","undo":"undo-a","service":"x"},{"do":"b","undo":"undo-b","service":"y"}]"#;
    let table = json::from_str(&format!(r#"{{"recovery":"2m","steps":{steps}{more}}}"#)).unwrap();
    Params::complete(PARAMS, table.map().unwrap()).unwrap()
}

fn info(worker: u32) -> WorkerInfo {
    WorkerInfo { worker, workers: WORKERS, nodes: 1 }
}

#[derive(Clone, Default)]
struct Clock(Arc<Mutex<Duration>>);

impl Environment for Clock {
    fn now(&self) -> Duration {
        *self.0.lock().unwrap()
    }

    fn waiting(&self, _: String) {}
}

fn ok(text: &str) -> Outcome {
    Outcome::Ok(text.into())
}

/// The result of `effects` if saga s1-1 has performed these steps.
fn rows(call: &Call, steps: &[&str]) -> Outcome {
    let own = if call.arg.get("service") == Some(&"x".into()) { "a" } else { "b" };
    let row =
        |step: &&str| Value::from_entries([("saga", "s1-1".into()), ("step", (*step).into())]);
    Outcome::Ok(Value::List(steps.iter().filter(|step| step.ends_with(own)).map(row).collect()))
}

/// The closing calls and their times, after the second worker's starts had these outcomes.
fn close(
    params: &Params,
    starts: &[Outcome],
    answer: impl Fn(&Call, Duration) -> Outcome,
) -> Vec<(Duration, String)> {
    let (clock, mut rng) = (Clock::default(), Rng::new(0));
    let run = SagaRun::new(params, Box::new(clock.clone())).unwrap();
    assert_eq!(run.closing(info(0)).next(&mut rng), Step::Done, "before the load");
    let mut load = run.load(info(1));
    for outcome in starts {
        let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
        load.observe(&call, outcome);
    }
    let mut workers: Vec<_> = (0..WORKERS).map(|worker| run.closing(info(worker))).collect();
    let mut calls = Vec::new();
    while !workers.is_empty() {
        assert!(clock.now() < 2 * RECOVERY, "it does not end");
        workers.retain_mut(|worker| match worker.next(&mut rng) {
            Step::Done => false,
            Step::Wait(_) => true,
            Step::Invoke(call) => {
                calls.push((clock.now(), call.f.to_string()));
                worker.observe(&call, &answer(&call, clock.now()));
                true
            }
        });
        *clock.0.lock().unwrap() += LATENCY;
    }
    calls
}

fn last(calls: &[(Duration, String)], f: &str) -> Duration {
    calls.iter().rfind(|(_, name)| name == f).unwrap().0
}

#[test]
fn every_saga_has_a_new_id_and_a_drawn_argument() {
    let params = params(r#","start":{"n":{"one-of":[1,2]}}"#);
    let (mut ids, mut args) = (BTreeSet::new(), BTreeSet::new());
    for worker in 0..WORKERS {
        let mut load = (WORKLOADS[0].generator)(&params, info(worker)).unwrap();
        let mut rng = Rng::new(1);
        for _ in 0..50 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            assert!(ids.insert(call.key.unwrap()));
            args.insert(call.arg.get("n").unwrap().int());
        }
    }
    assert_eq!(args, [Some(1), Some(2)].into());
}

#[test]
fn effects_are_read_twice_after_the_last_saga_has_ended() {
    let end = Duration::from_secs(70);
    for start in [ok("accepted"), Outcome::Info("timeout".into())] {
        let calls = close(&params(""), &[start], |call, now| match &*call.f {
            "outcome" => ok(if now < end { "open" } else { "committed" }),
            _ => rows(call, &["a", "b"]),
        });
        let effects: Vec<_> = calls.iter().filter(|(_, f)| f == "effects").collect();
        assert_eq!(effects.len(), 4);
        assert!(last(&calls, "outcome") >= end && effects[0].0 > last(&calls, "outcome"));
        assert!(effects[3].0 < RECOVERY && calls.len() < 30, "{calls:?}");
    }
}

#[test]
fn what_never_ends_is_read_once_more_after_the_recovery_time() {
    let refused = || Outcome::Fail("refused".into());
    for (start, outcome, steps) in [
        (ok("accepted"), ok("open"), &["a"][..]),
        (ok("accepted"), Outcome::Ok(Value::Nil), &[]),
        (ok("accepted"), refused(), &[]),
        (Outcome::Info("timeout".into()), Outcome::Ok(Value::Nil), &["a"]),
    ] {
        let calls = close(&params(""), &[start], |call, _| match &*call.f {
            "outcome" => outcome.clone(),
            _ => rows(call, steps),
        });
        assert!(last(&calls, "outcome") >= RECOVERY, "{outcome:?}");
        assert!(last(&calls, "effects") > last(&calls, "outcome"), "{outcome:?}");
    }
    assert!(last(&close(&params(""), &[ok("aborted")], |_, _| refused()), "effects") >= RECOVERY);
}

#[test]
fn a_start_that_never_arrived_is_not_awaited_for_long() {
    let calls = close(&params(""), &[Outcome::Info("timeout".into())], |call, _| match &*call.f {
        "outcome" => Outcome::Ok(Value::Nil),
        _ => rows(call, &[]),
    });
    assert!(last(&calls, "outcome") >= ARRIVAL_TIME && last(&calls, "effects") < 3 * ARRIVAL_TIME);
}

#[test]
fn compensations_are_awaited_with_and_without_outcomes() {
    let end = Duration::from_secs(40);
    for (more, start) in [("", ok("aborted")), (r#","ask-outcome":false"#, ok("accepted"))] {
        let calls = close(&params(more), &[start], |call, now| match &*call.f {
            "outcome" => ok("aborted"),
            _ => rows(call, if now < end { &["a"] } else { &["a", "undo-a"] }),
        });
        assert!((end..RECOVERY).contains(&last(&calls, "effects")), "{more}");
        assert_eq!(calls.iter().any(|(_, f)| f == "outcome"), more.is_empty());
    }
}

#[test]
fn outcomes_are_confirmed_for_a_limited_time() {
    let calls = close(&params(""), &vec![ok("aborted"); 1_000], |call, _| match &*call.f {
        "outcome" => ok("aborted"),
        _ => rows(call, &[]),
    });
    assert_eq!(last(&calls, "outcome"), CONFIRMATION_TIME);
}

#[test]
fn the_operations_depend_on_the_table() {
    let ops = |more: &str| {
        let workload = workload(params(more).all()).map_err(|error| error.at.join("."))?;
        Ok::<_, String>(workload.ops.iter().map(|op| op.f).collect::<Vec<_>>().join(" "))
    };
    assert_eq!(ops("").unwrap(), "start outcome effects");
    assert_eq!(ops(r#","ask-outcome":false"#).unwrap(), "start effects");
    let conserved = r#","conserved":[{"name":"seats","take":["a"],"initial":9,"free":"free"}]"#;
    assert_eq!(ops(conserved).unwrap(), "start outcome effects state");
    assert_eq!(ops(r#","ask-outcome":"no""#).unwrap_err(), "ask-outcome");
    assert!(ops(r#","start":{"int":[3]}"#).unwrap_err().starts_with("start"));
}

#[test]
fn a_saga_whose_id_only_the_effects_show_is_awaited() {
    let end = Duration::from_secs(70);
    let starts = [Outcome::Info("timeout".into())];
    let calls = close(&params(r#","id":"/id""#), &starts, |call, now| match &call.key {
        Some(key) => {
            assert_eq!(key.str(), Some("s1-1"));
            ok(if now < end { "open" } else { "committed" })
        }
        None => rows(call, &["a", "b"]),
    });
    assert!(last(&calls, "outcome") >= end && last(&calls, "effects") < RECOVERY);
}

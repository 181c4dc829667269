//! Tests of the state machine and its interface, without a network.

use danso_vocab::Value;

use super::job::{Command, Job, Query, Reply};
use super::settings::Bug;
use crate::kit::Request;
use crate::kit::http::Method;
use crate::raft::{ClientRequest, LogTime, Machine, Service};

/// Applies this command at that index and time.
fn at(job: &mut Job, bug: Option<Bug>, index: u64, time: u64, command: Command) -> Reply {
    let json = serde_json::to_string(job).unwrap();
    // The complete state must be part of its JSON.
    *job = serde_json::from_str(&json).unwrap();
    job.apply(&bug, LogTime { index, time }, &command)
}

fn finish(attempt: u64) -> Command {
    Command::Finish { task: 3, attempt, records: vec![1, 2] }
}

/// A slow worker and a crashed one: the replies to both results, and the result of the job.
fn story(bug: Option<Bug>) -> (Reply, Reply, Reply, Vec<i64>) {
    let mut job = Job::default();
    for record in [1, 2] {
        assert_eq!(at(&mut job, bug, record as u64, 0, Command::Add(record)), Reply::Done);
    }
    let claim = || Command::Claim { ttl: 100 };
    let claimed = |attempt| Reply::Claimed { task: 3, attempt, records: vec![1, 2] };
    assert_eq!(at(&mut job, bug, 3, 10, claim()), claimed(3));
    let early = at(&mut job, bug, 4, 109, claim());
    at(&mut job, bug, 5, 110, claim());
    let slow = at(&mut job, bug, 6, 120, finish(3));
    let last = at(&mut job, bug, 7, 130, finish(5));
    let Reply::Result(result) = job.query(&bug, 200, &Query::Result) else { panic!() };
    (early, slow, last, result)
}

#[test]
fn only_the_last_attempt_finishes_a_task() {
    let early = Reply::Nothing { unfinished: 1 };
    assert_eq!(story(None), (early.clone(), Reply::Superseded, Reply::Done, vec![1, 2]));
    // With the bug, both results count.
    let twice = vec![1, 2, 1, 2];
    assert_eq!(story(Some(Bug::LateResult)), (early, Reply::Done, Reply::Done, twice));
}

#[test]
fn the_task_of_a_crashed_worker_is_given_away_unless_it_has_the_bug() {
    for (bug, unfinished) in [(None, 1), (Some(Bug::AckEarly), 0)] {
        let mut job = Job::default();
        at(&mut job, bug, 1, 0, Command::Add(7));
        let claim = || Command::Claim { ttl: 100 };
        let claimed = |attempt| Reply::Claimed { task: 2, attempt, records: vec![7] };
        assert_eq!(at(&mut job, bug, 2, 0, claim()), claimed(2));
        assert_eq!(at(&mut job, bug, 3, 99, claim()), Reply::Nothing { unfinished });
        let again = if bug.is_none() { claimed(4) } else { Reply::Nothing { unfinished: 0 } };
        assert_eq!(at(&mut job, bug, 4, 100, claim()), again);
    }
}

#[test]
fn requests_are_understood() {
    let ask = |method, path: &str, body: Value| {
        Job::parse_request(&Request::new(method, path, body)).map_err(|refused| refused.status)
    };
    let list = Value::List(vec![1.into(), 2.into()]);
    let done = |records: Value| Value::from_entries([("attempt", 5.into()), ("records", records)]);
    let ttl = |ms: i64| Value::from_entries([("ttl-ms", ms.into())]);
    let claim = Command::Claim { ttl: 5_000_000 };
    assert_eq!(ask(Method::Post, "/tasks", ttl(5)), Ok(ClientRequest::Command(claim)));
    assert_eq!(ask(Method::Put, "/tasks/3", done(list)), Ok(ClientRequest::Command(finish(5))));
    assert_eq!(ask(Method::Get, "/result", Value::Nil), Ok(ClientRequest::Query(Query::Result)));
    for (method, path, body) in [
        (Method::Post, "/tasks", ttl(-1)),
        (Method::Post, "/tasks", ttl(i64::MAX)),
        (Method::Post, "/records", Value::from_entries([("record", "a".into())])),
        (Method::Put, "/tasks/x", done(Value::List(Vec::new()))),
        (Method::Put, "/tasks/3", done(Value::List(vec!["a".into()]))),
        (Method::Put, "/tasks/3", Value::Nil),
    ] {
        assert_eq!(ask(method, path, body), Err(400), "{path}");
    }
    assert_eq!(ask(Method::Get, "/nowhere", Value::Nil), Err(404));
}

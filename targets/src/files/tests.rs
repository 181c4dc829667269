//! Tests of the name table, and of whole clusters in the simulator.

use danso_checkers::models::cas_register;
use danso_vocab::{Call, Finding, Limits, Outcome, Rng, Value};

use super::codec::FilesCodec;
use super::names::{Names, Reply};
use super::node::FileNode;
use crate::kit::client::Reply as Answer;
use crate::kit::http::Method;
use crate::kit::sim::{SimConfig, SimWorkload, all_valid, is_found, run};
use crate::kit::{Node, Request};
use crate::raft::{ClientRequest, LogTime, Machine, Service, simulated};

/// Applies the command of a request at that index and time.
fn at(names: &mut Names, index: u64, time: u64, path: &str, body: Value) -> Reply {
    let request = Request::new(Method::Post, path, body);
    let Ok(ClientRequest::Command(command)) = Names::parse_request(&request) else {
        panic!("{path}")
    };
    let json = serde_json::to_string(names).unwrap();
    // The complete state must be part of its JSON.
    *names = serde_json::from_str(&json).unwrap();
    names.apply(&(), LogTime { index, time }, &command)
}

#[test]
fn only_the_last_node_that_opened_a_file_can_close_it() {
    let mut names = Names::default();
    let (open, close) = ("/names/f/open", "/names/f/close");
    let lease = 500_000_000;
    let content = |generation: i64| {
        Value::from_entries([("generation", generation.into()), ("blocks", 2.into())])
    };
    assert_eq!(at(&mut names, 1, 0, open, Value::Nil), Reply::Opened { generation: 1 });
    assert_eq!(at(&mut names, 2, lease - 1, open, Value::Nil), Reply::Busy);
    assert_eq!(at(&mut names, 3, lease, open, Value::Nil), Reply::Opened { generation: 3 });
    assert_eq!(at(&mut names, 4, lease, close, content(1)), Reply::Superseded);
    assert_eq!(names.query(&(), lease, &"f".to_owned()), Reply::Found(None));
    assert_eq!(at(&mut names, 5, lease, close, content(3)), Reply::Closed);
    assert_eq!(at(&mut names, 6, lease, close, content(3)), Reply::Superseded);
    let Reply::Found(Some(_)) = names.query(&(), lease, &"f".to_owned()) else { panic!() };
    let wrong = Request::new(Method::Post, close, content(-1));
    assert!(Names::parse_request(&wrong).is_err());
}

/// Writes and reads of two files; no content is written twice.
struct Files {
    written: i64,
}

impl SimWorkload for Files {
    fn call(&mut self, _: usize, rng: &mut Rng) -> Call {
        let file = format!("f{}", rng.below(2));
        if rng.chance(1, 2) {
            return Call::new("read", ()).on(file);
        }
        self.written += 100;
        let records = self.written..self.written + rng.between(1, 12) as i64;
        Call::new("write", Value::List(records.map(Value::Int).collect())).on(file)
    }

    fn closing(&self) -> Vec<Call> {
        (0..2).map(|file| Call::new("read", ()).on(format!("f{file}"))).collect()
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        simulated::request::<FilesCodec>(call)
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Answer) -> Option<Outcome> {
        simulated::outcome::<FilesCodec>(call, reply)
    }
}

fn world(seed: u64, bug: Option<&str>) -> Result<(Finding, u64), String> {
    let bug = bug.map(|bug| ("bug".to_owned(), bug.into()));
    let settings = FileNode::settings(&bug.into_iter().collect()).unwrap();
    let sim_config = SimConfig { seed, nodes: 3, settings, clients: 4, fault_time: 5_000_000_000 };
    let (history, succeeded) = run::<FileNode, _>(sim_config, Files { written: 0 })?;
    Ok((cas_register(Value::Nil).check(&history, &Limits::default()), succeeded))
}

#[test]
fn files_are_complete_and_the_same_for_all() {
    all_valid(|seed| world(seed, None), 50);
}

#[test]
fn bugs_return_parts_of_files_and_other_writes() {
    let anomalies = ["thin-air", "aborted-read", "future-read", "stale-read"];
    is_found(|seed| world(seed, Some("close-early")), &anomalies);
    is_found(|seed| world(seed, Some("any-generation")), &anomalies);
}

//! Commands that print, fail, or receive values with a meaning for the shell.

use danso_vocab::codec::json;
use danso_vocab::{NodeId, Process};

use super::*;
use crate::cluster_view::Host;

fn shell(op: &str) -> Result<Shell, ConfigError> {
    let table = json::from_str(&format!(r#"{{"max-response":20,"ops":{{"f":{op}}}}}"#)).unwrap();
    Shell::new(&table, &[("addresses".to_owned(), ["127.0.0.1:1"].into())].into())
}

async fn outcome(op: &str, arg: &str) -> Outcome {
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", 1)];
    let mut client = shell(op).unwrap().client(ClusterView { hosts, home: 0, process: Process(3) });
    client.invoke(&Call::new("f", arg).on("k1")).await
}

#[tokio::test]
async fn the_output_is_the_response() {
    for (op, result) in [
        (r#"{"run":"echo {key} {value} {ip}"}"#, Value::from("k1 7 127.0.0.1")),
        (r#"{"run":["echo","{value}"],"ok":"int"}"#, 7.into()),
        (r#"{"run":"echo 1; echo; echo 2","ok":"lines | each json"}"#, [1, 2].into()),
        (r#"{"run":"true","ok":"lines"}"#, Value::List(Vec::new())),
        (r#"{"run":"true","ok":"json | or []"}"#, Value::List(Vec::new())),
    ] {
        assert_eq!(outcome(op, "7").await, Outcome::Ok(result), "{op}");
    }
}

#[tokio::test]
async fn only_listed_exit_codes_are_failures() {
    let op = r#"{"run":"echo no >&2; exit {value}","fail":[3]}"#;
    assert_eq!(outcome(op, "3").await, Outcome::Fail("exit status: 3: no".into()));
    assert_eq!(outcome(op, "4").await, Outcome::Info("exit status: 4: no".into()));
    assert_eq!(outcome(r#"{"run":"seq 99"}"#, "").await, Outcome::Info("response-too-long".into()));
    assert!(matches!(outcome(r#"{"run":["./none"]}"#, "").await, Outcome::Fail(_)));
}

#[tokio::test]
async fn the_shell_interprets_no_value() {
    let Outcome::Fail(why) = outcome(r#"{"run":"echo {value}"}"#, "a; echo b").await else {
        panic!("it ran");
    };
    assert!(why.contains("list of words"), "{why}");
    let listed = outcome(r#"{"run":["echo","{value}"]}"#, "a; echo b").await;
    assert_eq!(listed, Outcome::Ok("a; echo b".into()));
}

#[test]
fn mistakes_name_their_setting() {
    for (op, key) in [
        (r#"{"run":[]}"#, "run"),
        (r#"{"run":"{kye}"}"#, "run"),
        (r#"{"run":"x","ok":"jsn"}"#, "ok"),
    ] {
        assert_eq!(shell(op).err().unwrap().at, ["ops", "f", key]);
    }
}

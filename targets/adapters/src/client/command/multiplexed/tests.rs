//! Shared programs that respond out of order, late, twice or never.

use std::time::Duration;

use danso_vocab::{NodeId, Process, Value};

use super::super::Commands;
use super::*;
use crate::client::ClientProtocol;
use crate::cluster_view::Host;
use crate::{ConfigError, Settings};

/// `ok N VALUE` responds to operation N.
const PRELUDE: &str = r#"ok() { printf '\173"op":%s,"type":"ok","value":%s}\n' "$1" "$2"; }; "#;

fn shared(command: Value) -> Result<Commands, ConfigError> {
    let table = Value::from_entries([("command", command), ("shared", true.into())]);
    Commands::new(&table, &Settings::new())
}

fn script(script: &str) -> Commands {
    shared(["sh", "-c", format!("{PRELUDE}{script}").as_str()].into()).unwrap()
}

fn client(commands: &Commands) -> Box<dyn Client> {
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", 7000)];
    commands.client(ClusterView { hosts, home: 0, process: Process(3) })
}

async fn read(client: &mut Box<dyn Client>) -> Outcome {
    client.invoke(&Call::new("read", Value::Nil)).await
}

/// The value of a response, which here is a line that the program has received.
fn line(outcome: Outcome) -> Value {
    let Outcome::Ok(line) = outcome else { panic!("{outcome:?}") };
    line
}

#[tokio::test]
async fn responses_reach_their_clients_in_any_order() {
    let commands = script(r#"read a; read b; ok 2 "$b"; ok 1 "$a"; read c; ok 3 "$c"; read d"#);
    let (mut one, mut other) = (client(&commands), client(&commands));
    let (first, second) = tokio::join!(biased; read(&mut one), read(&mut other));
    let lines = [first, second, read(&mut one).await].map(line);
    let numbers = |name| lines.each_ref().map(|line| line.get(name).and_then(Value::int).unwrap());
    assert_eq!((numbers("op"), numbers("client")), ([1, 2, 3], [1, 2, 1]));
}

#[tokio::test]
async fn a_timeout_closes_the_client_and_its_late_response_is_ignored() {
    let commands = script(r#"read a; read b; read c; ok 1 0; ok 2 "[$b,$c]"; read d"#);
    let mut client = client(&commands);
    tokio::time::timeout(Duration::from_millis(1), read(&mut client)).await.unwrap_err();
    let lines = line(read(&mut client).await);
    let [close, request] = lines.list().unwrap() else { panic!("{lines}") };
    assert_eq!(*close, Value::from_entries([("type", "close".into()), ("client", 1.into())]));
    assert_eq!(request.get("client"), Some(&2.into()));
}

#[tokio::test]
async fn all_pending_operations_are_unknown_when_the_program_fails() {
    for (then, why) in [
        ("exit 3", "client-died: exit status: 3"),
        ("echo Traceback; read c", "bad-answer: not JSON"),
        ("ok 3 0; read c", "bad-answer: it does not repeat the number under `op`"),
    ] {
        let commands = script(&format!("read a; read b; {then}"));
        let (mut one, mut other) = (client(&commands), client(&commands));
        let unknown = Outcome::Info(why.into());
        assert_eq!(tokio::join!(read(&mut one), read(&mut other)), (unknown.clone(), unknown));
    }
}

#[tokio::test]
async fn a_program_that_responds_twice_is_replaced() {
    let commands = script("read a; ok 1 $$; read b; ok 1 $$; read c");
    let mut client = client(&commands);
    let first = line(read(&mut client).await);
    assert_eq!(read(&mut client).await, Outcome::Info("bad-answer: a second response".into()));
    assert_ne!(line(read(&mut client).await), first);
}

#[tokio::test]
async fn all_clients_wait_for_one_ready_line() {
    let commands = script("echo ready; read a; ok 1 7; read b");
    let (mut one, mut other) = (client(&commands), client(&commands));
    one.startup().unwrap().finished.await;
    assert!(other.startup().is_none());
    assert_eq!(read(&mut other).await, Outcome::Ok(7.into()));
}

#[test]
fn the_command_names_no_node_of_its_own() {
    for word in ["{dir}", "{all}", "{nodes}", "{node:1.addr}"] {
        assert!(shared(["sh", word].into()).is_ok(), "{word}");
    }
    for word in ["{addr}", "{port:80}", "{peers}", "{data}"] {
        let Err(error) = shared(["sh", word].into()) else { panic!("{word}") };
        assert!(error.to_string().contains("serves the clients of all nodes"), "{error}");
    }
}

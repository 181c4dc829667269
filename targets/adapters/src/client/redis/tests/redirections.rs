//! `cluster = true` with two servers: the client's own node n1, and n2.

use super::*;

const OK: &str = "+OK\r\n";
const QUEUED: &str = "+QUEUED\r\n";
/// `N2` stands for the address of the second server.
const MOVED: &str = "-MOVED 7 N2\r\n";
const ASK: &str = "-ASK 7 N2\r\n";
const TXN_TABLE: &str = r#"{"ops": {"txn": {"write": {"send": "SET {key} {value}"}}}}"#;

/// The outcomes of calls with the nodes that answered, and the names of the commands that each
/// server received.
async fn run(table: &str, first: &[&str], second: &[&str], calls: &[Call]) -> [String; 3] {
    let (n2, at_n2) = server(second.iter().map(|reply| reply.as_bytes().to_vec()).collect()).await;
    let filled = |reply: &&str| reply.replace("N2", &format!("127.0.0.1:{n2}")).into_bytes();
    let (n1, at_n1) = server(first.iter().map(filled).collect()).await;
    let host = |id, port| Host::external(NodeId(id), "127.0.0.1", port);
    let view = ClusterView { hosts: vec![host(1, n1), host(2, n2)], home: 0, process: Process(0) };
    let table = settings(&table.replacen('{', r#"{"cluster": true, "#, 1));
    let mut client = Redis::new(&table, &Settings::new()).unwrap().client(view);
    let mut outcomes = Vec::new();
    for call in calls {
        assert_eq!(client.destination(call), Destination::Unknown);
        let outcome = output(client.invoke(call).await);
        let node = client.answered_by(call).map(|node| format!(" at {node}"));
        outcomes.push(outcome + &node.unwrap_or_default());
        assert_eq!(client.answered_by(call), None);
    }
    let names = |received: &Received| {
        let commands = received.lock().unwrap().concat();
        commands.iter().filter_map(|words| words.split(' ').nth(2)).collect::<Vec<_>>().join(" ")
    };
    [outcomes.join(", "), names(&at_n1), names(&at_n2)]
}

fn cas() -> Call {
    Call::new("cas", Value::from([1, 2])).on("k")
}

#[tokio::test]
async fn moved_is_remembered_for_the_key() {
    let calls = [write(), write(), Call::new("write", 3).on("other")];
    let seen = run(TABLE, &[MOVED, OK], &[OK, OK], &calls).await;
    assert_eq!(seen, ["ok nil at n2, ok nil at n2, ok nil at n1", "SET SET", "SET SET"]);
}

#[tokio::test]
async fn ask_applies_to_one_operation() {
    let calls = [cas(), write(), write()];
    let seen = run(TABLE, &[ASK, OK, MOVED], &[OK, ":1\r\n", OK], &calls).await;
    let outcomes = "ok nil at n2, ok nil at n1, ok nil at n2";
    assert_eq!(seen, [outcomes, "EVAL SET SET", "ASKING EVAL SET"]);
}

#[tokio::test]
async fn refusals_are_definite_even_for_scripts() {
    for (reply, want) in [
        ("-TRYAGAIN x\r\n", "fail TRYAGAIN at n1"),
        ("-CLUSTERDOWN x\r\n", "fail CLUSTERDOWN at n1"),
        ("-CROSSSLOT x\r\n", "fail CROSSSLOT at n1"),
        ("-MOVED 7 ?:1\r\n", "fail bad-redirection: MOVED 7 ?:1"),
        ("-ERR non local key\r\n", "info ERR non local key at n1"),
    ] {
        assert_eq!(run(TABLE, &[reply], &[], &[cas()]).await, [want, "EVAL", ""]);
    }
}

#[tokio::test]
async fn an_operation_that_may_have_had_an_effect_is_not_repeated() {
    let seen = run(TABLE, &[MOVED], &[""], &[write()]).await;
    assert_eq!(seen, ["info broken-connection", "SET", "SET"]);
    let swap = [Call::new("swap", ()).on("k")];
    let seen = run(TABLE, &[":4\r\n", OK, MOVED], &[], &swap).await;
    assert_eq!(seen, ["info MOVED at n1", "GET SET WAIT", ""]);
    let seen = run(TABLE, &[":4\r\n", MOVED], &[":5\r\n", OK, ":1\r\n"], &swap).await;
    assert_eq!(seen, ["ok nil at n2", "GET SET", "GET SET WAIT"]);
}

#[tokio::test]
async fn a_transaction_starts_again_with_one_asking() {
    let txn = [Call::new("txn", settings(r#"[["w",1,5]]"#))];
    let second = [OK, OK, QUEUED, "*1\r\n+OK\r\n"];
    for (first, sent) in [(&[OK, ASK][..], "MULTI SET"), (&[OK, QUEUED, ASK], "MULTI SET EXEC")] {
        let seen = run(TXN_TABLE, first, &second, &txn).await;
        assert_eq!(seen, ["ok [[w 1 5]] at n2", sent, "ASKING MULTI SET EXEC"]);
    }
    // EXEC ran, so other commands of the transaction may have taken effect.
    let seen = run(TXN_TABLE, &[OK, QUEUED, "*1\r\n-MOVED 7 N2\r\n"], &[], &txn).await;
    assert_eq!(seen, ["info MOVED at n1", "MULTI SET EXEC", ""]);
}

#[tokio::test]
async fn redirections_are_bounded() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut client = client(&TABLE.replacen('{', r#"{"cluster": true, "#, 1), port);
    let redirecting = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut commands = 0;
        while let Ok(1..) = stream.read(&mut [0; 256]).await {
            commands += 1;
            stream.write_all(format!("-MOVED 7 :{port}\r\n").as_bytes()).await.unwrap();
        }
        commands
    });
    assert_eq!(output(client.invoke(&write()).await), "fail too-many-redirections");
    drop(client);
    assert_eq!(redirecting.await.unwrap(), 6);
}

#[tokio::test]
async fn the_next_node_is_asked_after_one_that_is_unavailable() {
    for (reply, first) in
        [("-CLUSTERDOWN x\r\n", "fail CLUSTERDOWN at n1"), ("", "info broken-connection")]
    {
        let [outcomes, ..] = run(TABLE, &[reply], &[OK], &[write(), write()]).await;
        assert_eq!(outcomes, format!("{first}, ok nil at n2"));
    }
}

#[test]
fn a_cluster_has_no_sentinels() {
    let both = r#"{"cluster": true, "sentinels": {"port": 1, "master": "m"}, "#;
    let error = Redis::new(&settings(&TABLE.replacen('{', both, 1)), &Settings::new()).err();
    assert_eq!(error.unwrap().at, ["cluster"]);
}

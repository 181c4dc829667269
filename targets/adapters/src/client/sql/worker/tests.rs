use std::sync::Mutex as Slot;

use danso_engine::target::deadline;
use danso_vocab::codec::json;
use danso_vocab::{NodeId, Process};

use std::time::Duration;

use super::super::Isolation;
use super::super::fake::{DOUBTED, Fake, Handle};
use super::super::statement::SqlOpConfig;
use super::super::transaction::SqlTxn;
use super::*;
use crate::cluster_view::Host;

/// A worker, and the requests its servers received.
struct Test<const ATOMIC: bool> {
    worker: Worker<Handle<ATOMIC>>,
    received: Arc<Slot<Vec<String>>>,
}

const ONE: &str = r#"{"send":"UPDATE","ok":"affected | expect 1 | nil"}"#;
const TWO: &str = r#"{"send":["A","B"],"ok":"affected | expect 1 | nil"}"#;
const MOPS: &str = r#"{
    "read": {"send": "R"}, "append": {"send": "A", "ok": "affected | expect 1"},
    "read-only-to": "home"
}"#;

fn test<const ATOMIC: bool>(
    op: &str,
    to: Routing,
    server: impl Fn(&str) -> Result<SqlResponse, SqlError> + Send + Sync + 'static,
) -> Test<ATOMIC> {
    let table: SqlOpConfig = serde_json::from_str(op).unwrap();
    let received = Arc::default();
    let fake = Arc::new(Fake { server: Box::new(server), received: Arc::clone(&received) });
    let shared = Shared {
        database: Handle(fake),
        ops: [("f".to_owned(), SqlOp::new::<Handle<ATOMIC>>(&table).unwrap())]
            .into_iter()
            .collect(),
        txn: Some(SqlTxn::new::<Handle<ATOMIC>>(&json::from_str(MOPS).unwrap()).unwrap()),
        port: None,
        to,
        isolation: Isolation::Serializable.into(),
        fail: vec!["USER".to_owned()],
        init: vec!["init".to_owned()],
        begun: tokio::sync::Mutex::default(),
        logged: Slot::default(),
    };
    let hosts = (1..=3).map(|i| Host::external(NodeId(i), &format!("n{i}"), 1)).collect();
    let cluster = ClusterView { hosts, home: 1, process: Process(0) };
    Test { worker: Worker::new(Arc::new(shared), cluster), received }
}

impl<const ATOMIC: bool> Test<ATOMIC> {
    async fn call(&mut self) -> Outcome {
        self.worker.invoke(&Call::new("f", ())).await
    }

    /// The requests received since the last call.
    fn received(&self) -> String {
        std::mem::take(&mut *self.received.lock().unwrap()).join(", ")
    }
}

/// A response to a statement.
type Reply = fn() -> Result<SqlResponse, SqlError>;

fn yes() -> Result<SqlResponse, SqlError> {
    Ok(SqlResponse { affected: 1, ..SqlResponse::default() })
}

fn none() -> Result<SqlResponse, SqlError> {
    Ok(SqlResponse::default())
}

fn refused(code: &str, no_effect: bool) -> Result<SqlResponse, SqlError> {
    Err(SqlError::Refused { code: code.to_owned(), why: "no".to_owned(), no_effect })
}

fn broken() -> Result<SqlResponse, SqlError> {
    Err(SqlError::Broken("broken".to_owned()))
}

fn reason(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Ok(_) => "ok",
        Outcome::Fail(_) => "fail",
        Outcome::Info(_) => "info",
    }
}

/// The outcome of an operation if the response to `at` is this one and all others succeed; and
/// whether the session was used again.
async fn end<const ATOMIC: bool>(
    op: &str,
    at: &'static str,
    answer: Reply,
) -> (&'static str, bool) {
    let server = move |sql: &str| match sql {
        sql if sql == at => answer(),
        "ROLLBACK" => none(),
        _ => yes(),
    };
    let mut test = test::<ATOMIC>(op, Routing::Home, server);
    let outcome = test.call().await;
    let first = test.received();
    assert!(first.contains(", init, position, prepare "), "{first}");
    test.call().await;
    (reason(&outcome), !test.received().contains("open"))
}

#[tokio::test]
async fn a_statement_ends_as_the_table_says() {
    let table: &[(&str, Reply, &str, bool)] = &[
        ("UPDATE", yes, "ok", true),
        ("UPDATE", none, "fail", true),
        ("UPDATE", || refused("40001", true), "fail", true),
        ("UPDATE", || refused("USER", false), "fail", true),
        ("UPDATE", || refused("XX000", false), "info", false),
        ("UPDATE", broken, "info", false),
        (
            "UPDATE",
            || Ok(SqlResponse { affected: DOUBTED, ..SqlResponse::default() }),
            "info",
            true,
        ),
        ("prepare UPDATE", || refused("XX000", false), "fail", true),
        ("prepare UPDATE", broken, "fail", false),
    ];
    for (at, answer, word, kept) in table {
        assert_eq!(end::<true>(ONE, at, *answer).await, (*word, *kept), "{at}: {:?}", answer());
        assert_eq!(end::<false>(ONE, at, *answer).await, (*word, *kept), "{at}: {:?}", answer());
    }
}

#[tokio::test]
async fn a_transaction_ends_as_the_table_says() {
    type Row = (&'static str, Reply, [(&'static str, bool); 2]);
    let both = |word, kept| [(word, kept); 2];
    let table: &[Row] = &[
        ("B", yes, both("ok", true)),
        ("B", none, both("fail", true)),
        ("BEGIN", broken, both("fail", false)),
        ("prepare B", broken, both("fail", false)),
        ("A", || refused("XX000", false), both("fail", true)),
        // Only a database whose transactions never outlive a session can guarantee this.
        ("B", broken, [("fail", false), ("info", false)]),
        ("COMMIT", broken, both("info", false)),
        ("COMMIT", || refused("40001", true), both("fail", true)),
        ("COMMIT", || refused("57P01", false), both("info", false)),
        (
            "COMMIT",
            || Ok(SqlResponse { affected: DOUBTED, ..SqlResponse::default() }),
            both("info", true),
        ),
    ];
    for (at, answer, [atomic, other]) in table {
        assert_eq!(end::<true>(TWO, at, *answer).await, *atomic, "{at}: {:?}", answer());
        assert_eq!(end::<false>(TWO, at, *answer).await, *other, "{at}: {:?}", answer());
    }
}

#[tokio::test]
async fn a_transaction_is_rolled_back_and_never_committed_when_a_step_fails() {
    for rolled_back in [none, yes, broken] {
        let server = move |sql: &str| match sql {
            "A" => refused("XX000", false),
            "ROLLBACK" => rolled_back(),
            _ => yes(),
        };
        let mut confirmed = test::<true>(TWO, Routing::Home, server);
        assert_eq!(reason(&confirmed.call().await), "fail");
        let received = confirmed.received();
        assert!(received.ends_with("BEGIN, A, ROLLBACK"), "{received}");
        // Here a rollback without that guarantee proves nothing.
        let mut other = test::<false>(TWO, Routing::Home, server);
        let expected = if rolled_back() == none() { "fail" } else { "info" };
        assert_eq!(reason(&other.call().await), expected);
    }
}

#[tokio::test]
async fn a_call_that_is_dropped_takes_its_session_along() {
    let hangs = |sql: &str| match sql {
        "UPDATE" => Err(SqlError::Broken("never".to_owned())),
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Home, hangs);
    for _ in 0..2 {
        let wait = tokio::time::timeout(Duration::from_millis(20), test.call());
        assert!(wait.await.is_err());
        assert!(test.received().starts_with("open n2:1"));
    }
}

#[tokio::test]
async fn the_primary_is_looked_for_from_home_on_and_again_after_a_refusal() {
    let server = |sql: &str| match sql {
        "primary n1:1" => none(),
        "open n2:1" => broken(),
        "UPDATE" => refused("25006", true),
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Primary, server);
    for _ in 0..2 {
        assert_eq!(reason(&test.call().await), "fail");
        let received = test.received();
        assert!(received.contains("primary n1:1"), "{received}");
        assert!(received.ends_with("prepare UPDATE, UPDATE"), "{received}");
    }
    test.call().await;
    assert!(test.received().starts_with("open n1:1"), "it begins where it was last");
}

#[tokio::test]
async fn the_destination_is_known_while_a_session_with_the_primary_is_open() {
    let call = Call::new("f", ());
    let server = |sql: &str| if sql == "primary n3:1" { none() } else { yes() };
    let mut primary = test::<true>(ONE, Routing::Primary, server);
    assert_eq!(primary.worker.destination(&call), Destination::Unknown);
    primary.call().await;
    assert_eq!(primary.worker.destination(&call), Destination::Node(NodeId(3)));
    // The setting of an operation overrides that of the client.
    let routed = |to: &str| format!(r#"{{"send":"UPDATE","ok":"nil","to":"{to}"}}"#);
    let home = test::<true>(&routed("home"), Routing::Primary, server);
    assert_eq!(home.worker.destination(&call), Destination::Home);
    let mut primary = test::<true>(&routed("primary"), Routing::Home, server);
    assert_eq!(primary.worker.destination(&call), Destination::Unknown);
    primary.call().await;
    assert_eq!(primary.worker.destination(&call), Destination::Node(NodeId(3)));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_answer_does_not_hide_the_primary() {
    let server = |sql: &str| match sql {
        "open n2:1" => Err(SqlError::Broken("never".to_owned())),
        "primary n3:1" => none(),
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Primary, server);
    let outcome = deadline::scope("load.timeout", Duration::from_millis(100), test.call()).await;
    assert_eq!(reason(&outcome), "ok");
    assert!(test.received().starts_with("open n2:1, open n3:1, primary n3:1"));
}

#[tokio::test]
async fn nothing_is_sent_before_init_is_done_and_init_is_done_once() {
    let tries = Slot::new(0);
    let server = move |sql: &str| match sql {
        "init" => {
            *tries.lock().unwrap() += 1;
            if *tries.lock().unwrap() == 1 { refused("XX000", false) } else { yes() }
        }
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Home, server);
    assert_eq!(reason(&test.call().await), "fail");
    assert!(test.received().ends_with(", init"));
    assert_eq!(reason(&test.call().await), "ok");
    let mut other = Worker::new(test.worker.shared.clone(), test.worker.cluster.clone());
    assert_eq!(reason(&other.invoke(&Call::new("f", ())).await), "ok");
    assert_eq!(test.received().matches("init").count(), 1);
}

#[tokio::test]
async fn after_a_lost_connection_the_primary_is_asked_for_again() {
    let lost = std::sync::atomic::AtomicBool::new(false);
    let server = move |sql: &str| match sql {
        // n2 is the primary until the connection breaks, then n3.
        "primary n2:1" if !lost.load(std::sync::atomic::Ordering::Relaxed) => none(),
        "primary n3:1" => none(),
        "UPDATE" if !lost.swap(true, std::sync::atomic::Ordering::Relaxed) => broken(),
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Primary, server);
    assert_eq!(reason(&test.call().await), "info");
    test.received();
    assert_eq!(reason(&test.call().await), "ok");
    let received = test.received();
    assert!(received.starts_with("open n2:1, primary n2:1, open n3:1, primary n3:1"), "{received}");
}

#[tokio::test]
async fn an_operation_that_may_have_committed_a_part_of_itself_is_never_fail() {
    for (op, at, answer) in [
        (r#"{"send":"PART","ok":"nil"}"#, "PART", (|| refused("40001", true)) as Reply),
        (r#"{"send":["A","PART"],"ok":"nil"}"#, "PART", || refused("40001", true)),
        (r#"{"send":["PART","A"],"ok":"nil"}"#, "A", || refused("40001", true)),
        (r#"{"send":["PART","A"],"ok":"nil"}"#, "A", broken),
        (r#"{"send":["PART","A"],"ok":"nil"}"#, "COMMIT", || refused("40001", true)),
        (r#"{"send":["PART","A"],"ok":"affected | expect 7"}"#, "A", yes),
    ] {
        assert_eq!(end::<true>(op, at, answer).await.0, "info", "{op}: {at}");
        // Unless the user declares that this error means that nothing happened.
        if answer() == refused("40001", true) {
            assert_eq!(
                end::<true>(op, at, || refused("USER", false)).await.0,
                "fail",
                "{op}: {at}"
            );
        }
    }
}

/// The transaction that reads a list, appends to it, and reads it again.
fn txn(mops: &str) -> Call {
    Call::new("txn", json::from_str(mops).unwrap())
}

#[tokio::test]
async fn micro_operations_run_one_after_the_other_in_one_transaction() {
    let reads = std::sync::atomic::AtomicI64::new(0);
    let server = move |sql: &str| match sql {
        "R" => {
            let read = reads.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
            Ok(SqlResponse {
                rows: vec![vec![Value::List(vec![read.into()])]],
                affected: 1,
                columns: Vec::new(),
            })
        }
        _ => yes(),
    };
    let mut test = test::<true>(ONE, Routing::Home, server);
    let call = txn(r#"[["r",1,null],["append",1,5],["r",1,null]]"#);
    let outcome = test.worker.invoke(&call).await;
    let answer = txn(r#"[["r",1,[0]],["append",1,5],["r",1,[1]]]"#).arg;
    assert_eq!(outcome, Outcome::Ok(answer));
    let received = test.received();
    assert!(
        received.ends_with("prepare R, prepare A, prepare R, BEGIN, R, A, R, COMMIT"),
        "{received}"
    );
    // Not described by the test file: nothing is sent.
    let outcome = test.worker.invoke(&txn(r#"[["r",1,null],["w",1,5]]"#)).await;
    assert_eq!(outcome, Outcome::Fail("unsupported: client.ops.txn has no write".into()));
    assert_eq!(test.received(), "");
}

#[tokio::test]
async fn a_transaction_of_micro_operations_ends_as_the_table_says() {
    for (at, answer, expected) in [
        ("A", (|| refused("40001", true)) as Reply, "fail"),
        ("A", none, "fail"),
        ("A", broken, "fail"),
        ("COMMIT", || refused("40001", true), "fail"),
        ("COMMIT", broken, "info"),
        ("COMMIT", || refused("57P01", false), "info"),
    ] {
        let server = move |sql: &str| if sql == at { answer() } else { yes() };
        let mut test = test::<true>(ONE, Routing::Home, server);
        let outcome = test.worker.invoke(&txn(r#"[["append",1,5]]"#)).await;
        assert_eq!(reason(&outcome), expected, "{at}: {outcome:?}");
    }
}

#[tokio::test]
async fn transactions_that_only_read_can_go_to_the_clients_own_node() {
    // The client's own node, n2, is a replica.
    let server = |sql: &str| if sql == "primary n2:1" { yes() } else { none() };
    let mut test = test::<true>(TWO, Routing::Primary, server);
    test.worker.invoke(&txn(r#"[["r",1,null]]"#)).await;
    let received = test.received();
    assert!(
        received.starts_with("open n2:1, normalize") && received.ends_with("COMMIT"),
        "{received}"
    );
    test.worker.invoke(&txn(r#"[["r",1,null],["append",1,5]]"#)).await;
    assert!(test.received().starts_with("open n2:1, primary n2:1, open n3:1, primary n3:1"));
}

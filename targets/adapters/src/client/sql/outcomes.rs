//! The outcomes of responses that depend on a server's settings, or can be mistaken for something
//! else, tested against [`StandIn`]s: `ok` is committed, `fail` never is.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use danso_engine::target::Client;
use danso_vocab::codec::json;
use danso_vocab::{Call, NodeId, Outcome, Process};

use super::stand_in::{Identity, Kind, Reply, Session, StandIn};
use crate::client;
use crate::cluster_view::{ClusterView, Host};

/// Clients of servers at these ports: one for each, with it as its own node.
fn clients(kind: Kind, ports: &[u16], settings: &str, op: &str) -> Vec<Box<dyn Client>> {
    let name = if kind == Kind::Postgres { "postgres" } else { "mysql" };
    let text = format!(
        r#"{{"client":{{"kind":"{name}","user":"u",{settings}"ops":{{"f":{op},"again":{{"send":"INSERT {{value}}","ok":"nil"}}}}}}}}"#
    );
    let settings = json::from_str(&text).unwrap().map().unwrap().clone();
    let (protocol, _) = client::build(&settings).unwrap();
    let hosts: Vec<_> =
        (1..).zip(ports).map(|(id, port)| Host::external(NodeId(id), "127.0.0.1", *port)).collect();
    let cluster = |home| ClusterView { hosts: hosts.clone(), home, process: Process(0) };
    (0..ports.len()).map(|home| protocol.client(cluster(home))).collect()
}

fn reason(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Ok(_) => "ok",
        Outcome::Fail(_) => "fail",
        Outcome::Info(_) => "info",
    }
}

/// The outcome of an operation that writes 1, and whether that is committed after the next one,
/// which writes 2 and succeeds.
async fn end(
    kind: Kind,
    session: Session,
    op: &str,
    rule: impl Fn(&str) -> Option<Reply> + Send + Sync + 'static,
) -> (&'static str, bool) {
    let (server, port) = StandIn::start(kind, session, rule).await;
    let mut client = clients(kind, &[port], "", op).remove(0);
    let outcome = client.invoke(&Call::new("f", 1)).await;
    let next = client.invoke(&Call::new("again", 2)).await;
    drop(client);
    assert_eq!(reason(&next), "ok", "{next:?}");
    let committed = server.committed();
    assert!(committed.contains(&"2".to_owned()), "{:?}", server.received());
    let happened = committed.contains(&"1".to_owned());
    assert!(reason(&outcome) != "ok" || happened, "{outcome:?}: {:?}", server.received());
    assert!(reason(&outcome) != "fail" || !happened, "{outcome:?}: {:?}", server.received());
    (reason(&outcome), happened)
}

/// Returns this reply once.
fn once(at: &'static str, reply: Reply) -> impl Fn(&str) -> Option<Reply> + Send + Sync {
    let done = AtomicBool::new(false);
    move |sql| (sql == at && !done.swap(true, Ordering::Relaxed)).then(|| reply.clone())
}

const ONE: &str = r#"{"send":"INSERT {value}","ok":"nil"}"#;
const LIST: &str = r#"{"send":["INSERT {value}","SELECT 1"],"ok":"nil"}"#;
const CALL: &str = r#"{"send":"CALL put({value})","ok":"nil"}"#;
const DDL: &str = r#"{"send":["INSERT {value}","CREATE TABLE t","UPDATE t"],"ok":"nil"}"#;
const EXPECT: &str = r#"{"send":"INSERT {value}","ok":"affected | expect 2 | nil"}"#;

#[tokio::test]
async fn a_servers_settings_do_not_change_what_success_means() {
    for kind in [Kind::MySql, Kind::Postgres] {
        for op in [ONE, LIST] {
            for (autocommit_off, chained) in [(false, false), (true, false), (false, true)] {
                if kind == Kind::Postgres && (autocommit_off || chained) {
                    continue;
                }
                let session = Session { autocommit_off, chained, ..Session::default() };
                assert_eq!(end(kind, session, op, |_| None).await, ("ok", true), "{op}");
            }
        }
    }
}

#[tokio::test]
async fn a_transaction_whose_commit_is_refused_is_never_committed() {
    let session = Session::default;
    for kind in [Kind::MySql, Kind::Postgres] {
        let code = if kind == Kind::MySql { "1047" } else { "40001" };
        let refused = once("COMMIT", Reply::Refused(code));
        assert_eq!(end(kind, session(), LIST, refused).await, ("fail", false));
    }
    // A Galera node that is not ready rejects the rollback, too: the session is closed.
    let (commit, rollback) =
        (once("COMMIT", Reply::Refused("1047")), once("ROLLBACK", Reply::Refused("1047")));
    let both = move |sql: &str| commit(sql).or_else(|| rollback(sql));
    assert_eq!(end(Kind::MySql, session(), LIST, both).await, ("info", false));
}

#[tokio::test]
async fn what_commits_on_its_own_is_not_undone_by_an_error() {
    let session = Session::default;
    for kind in [Kind::MySql, Kind::Postgres] {
        assert_eq!(end(kind, session(), CALL, |_| None).await, ("info", true));
    }
    // MySQL commits the statements before a `CREATE TABLE`, PostgreSQL rolls them back as well.
    let refused = once("UPDATE t", Reply::Refused("1213"));
    assert_eq!(end(Kind::MySql, session(), DDL, refused).await, ("info", true));
    let refused = once("UPDATE t", Reply::Refused("40001"));
    assert_eq!(end(Kind::Postgres, session(), DDL, refused).await, ("fail", false));
}

#[tokio::test]
async fn a_warning_arrives_although_the_role_has_muted_warnings() {
    let session = Session { muted: true, ..Session::default() };
    for op in [ONE, LIST] {
        let at = if op == ONE { "INSERT $1" } else { "COMMIT" };
        let (outcome, _) =
            end(Kind::Postgres, session.clone(), op, once(at, Reply::Warned(1))).await;
        assert_eq!(outcome, "info");
    }
}

#[tokio::test]
async fn an_expectation_comes_too_late_for_a_statement_that_has_committed() {
    for kind in [Kind::MySql, Kind::Postgres] {
        assert_eq!(end(kind, Session::default(), EXPECT, |_| None).await, ("info", true));
        // It is certain that nothing was changed.
        let none = once(if kind == Kind::MySql { "INSERT ?" } else { "INSERT $1" }, Reply::Done(0));
        assert_eq!(end(kind, Session::default(), EXPECT, none).await, ("fail", false));
    }
}

#[tokio::test]
async fn a_primary_is_known_by_number_and_by_word() {
    for (read_only, expected) in
        [("0", "ok"), ("OFF", "ok"), ("1", "fail"), ("ON", "fail"), ("NO_LOCK_NO_ADMIN", "fail")]
    {
        let rule = move |sql: &str| {
            let asked = sql == "SELECT @@global.read_only";
            asked.then(|| Reply::Rows(vec![vec![read_only.to_owned()]]))
        };
        let (_, port) = StandIn::start(Kind::MySql, Session::default(), rule).await;
        let mut client = clients(Kind::MySql, &[port], r#""to":"primary","#, ONE).remove(0);
        let outcome = client.invoke(&Call::new("f", 1)).await;
        assert_eq!(reason(&outcome), expected, "{read_only}: {outcome:?}");
    }
}

/// A Galera node that has applied the history up to this position.
fn galera(applied: &Arc<AtomicU64>) -> impl Fn(&str) -> Option<Reply> + Send + Sync + 'static {
    let applied = applied.clone();
    move |sql| {
        let number = applied.load(Ordering::Relaxed).to_string();
        let status = [
            ("wsrep_ready", "ON"),
            ("wsrep_cluster_state_uuid", "c"),
            ("wsrep_last_committed", &number),
        ];
        let row = |(name, value): (&str, &str)| vec![name.to_owned(), value.to_owned()];
        sql.starts_with("SHOW GLOBAL STATUS").then(|| Reply::Rows(status.map(row).to_vec()))
    }
}

#[tokio::test]
async fn a_node_that_has_not_applied_init_is_not_asked() {
    let (first, second) = (Arc::new(AtomicU64::new(7)), Arc::new(AtomicU64::new(6)));
    let (_, one) = StandIn::start(Kind::MySql, Session::default(), galera(&first)).await;
    let (server, two) = StandIn::start(Kind::MySql, Session::default(), galera(&second)).await;
    let mut clients = clients(Kind::MySql, &[one, two], r#""init":["CREATE TABLE t"],"#, ONE);
    assert_eq!(reason(&clients[0].invoke(&Call::new("f", 1)).await), "ok");
    let early = clients[1].invoke(&Call::new("f", 2)).await;
    assert_eq!(early, Outcome::Fail("no-connection: init: this node does not have it yet".into()));
    assert!(server.committed().is_empty());
    second.store(7, Ordering::Relaxed);
    assert_eq!(reason(&clients[1].invoke(&Call::new("f", 3)).await), "ok");
}

#[tokio::test]
async fn sessions_set_the_isolation_level_of_the_first_one() {
    let rule = |sql: &str| {
        let asked = sql.starts_with("SHOW SESSION VARIABLES");
        let row = vec!["tx_isolation".to_owned(), "READ-COMMITTED".to_owned()];
        asked.then(|| Reply::Rows(vec![row]))
    };
    let (server, port) = StandIn::start(Kind::MySql, Session::default(), rule).await;
    for mut client in clients(Kind::MySql, &[port, port], "", ONE) {
        assert_eq!(reason(&client.invoke(&Call::new("f", 1)).await), "ok");
    }
    let sets = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
    assert!(
        server.received().iter().filter(|sql| *sql == sets).count() >= 2,
        "{:?}",
        server.received()
    );
}

#[tokio::test]
async fn a_server_is_verified_and_the_reason_recorded_if_it_is_not_trusted() {
    for kind in [Kind::Postgres, Kind::MySql] {
        let identity = Identity::new();
        let dir = tempfile::tempdir().unwrap();
        let ca = dir.path().join("ca.pem").display().to_string();
        std::fs::write(&ca, &identity.ca).unwrap();
        let other = dir.path().join("other.pem").display().to_string();
        std::fs::write(&other, Identity::new().ca).unwrap();
        let (_, secured) = StandIn::secured(kind, identity).await;
        let (_, plain) = StandIn::start(kind, Session::default(), |_| None).await;
        for (port, tls, expected) in [
            (secured, format!(r#"{{"ca":"{ca}","server-name":"db.test"}}"#), "ok"),
            (secured, r#"{"verify":false}"#.to_owned(), "ok"),
            (secured, format!(r#"{{"ca":"{ca}"}}"#), "not valid for name"),
            (secured, format!(r#"{{"ca":"{ca}","verify-name":false}}"#), "ok"),
            (secured, format!(r#"{{"ca":"{other}","verify-name":false}}"#), "invalid peer"),
            (
                secured,
                format!(r#"{{"ca":"{other}","server-name":"db.test"}}"#),
                "invalid peer certificate",
            ),
            (plain, r#"{"verify":false}"#.to_owned(), "server"),
        ] {
            let mut client = clients(kind, &[port], &format!(r#""tls":{tls},"#), ONE).remove(0);
            match client.invoke(&Call::new("f", 1)).await {
                Outcome::Ok(_) => assert_eq!(expected, "ok", "{kind:?}"),
                Outcome::Fail(why) => assert!(
                    why.starts_with("no-connection: ") && why.contains(expected),
                    "{kind:?}, {expected}: {why}"
                ),
                Outcome::Info(why) => panic!("{kind:?}, {expected}: {why}"),
            }
        }
    }
}

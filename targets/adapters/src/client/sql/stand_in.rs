//! Minimal servers for the protocols of PostgreSQL and MySQL, to test how clients interpret their
//! responses. A server stores what was committed, whatever it responds.

mod mysql;
mod postgres;
mod tls;

use std::sync::{Arc, Mutex};

use danso_protocols::sql::keyword;
use tokio::net::TcpListener;

pub(super) use self::tls::Identity;

/// A server's response to a statement.
#[derive(Clone, Debug)]
pub(super) enum Reply {
    /// Success, with a number of affected rows.
    Done(u64),
    /// A success with a warning.
    Warned(u64),
    /// Rows of text.
    Rows(Vec<Vec<String>>),
    /// An error: SQLSTATE, or MySQL's number.
    Refused(&'static str),
}

/// The protocol of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Postgres,
    MySql,
}

/// The server's side of a session. Each session starts with the server's settings.
#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// Whether a statement outside of a transaction is not committed.
    pub(super) autocommit_off: bool,
    /// Whether each transaction is followed by the next one: `completion_type = CHAIN`.
    pub(super) chained: bool,
    /// Whether the client receives no warnings: `client_min_messages = error`.
    pub(super) muted: bool,
    /// Whether a transaction has begun.
    pub(super) begun: bool,
    /// What it has written so far.
    pub(super) pending: Vec<String>,
    /// The error of its last statement.
    pub(super) error: Option<&'static str>,
}

impl Session {
    /// Whether a transaction is open.
    fn open(&self) -> bool {
        self.begun || !self.pending.is_empty()
    }
}

/// A server's response in place of its usual behaviour; the statement has no effect then.
type Rule = dyn Fn(&str) -> Option<Reply> + Send + Sync;

/// A server.
pub(super) struct StandIn {
    kind: Kind,
    /// The initial state of sessions.
    session: Session,
    rule: Box<Rule>,
    /// The identity for TLS, if the server supports it.
    identity: Option<Identity>,
    committed: Mutex<Vec<String>>,
    received: Mutex<Vec<String>>,
}

impl StandIn {
    /// Starts a server without TLS; its port.
    pub(super) async fn start(
        kind: Kind,
        session: Session,
        rule: impl Fn(&str) -> Option<Reply> + Send + Sync + 'static,
    ) -> (Arc<StandIn>, u16) {
        let (committed, received) = (Mutex::default(), Mutex::default());
        let rule = Box::new(rule);
        StandIn { kind, session, rule, identity: None, committed, received }.listen().await
    }

    /// Starts a server that offers TLS; its port.
    pub(super) async fn secured(kind: Kind, identity: Identity) -> (Arc<StandIn>, u16) {
        let (committed, received, session) =
            (Mutex::default(), Mutex::default(), Session::default());
        let (rule, identity) = (Box::new(|_: &str| None), Some(identity));
        StandIn { kind, session, rule, identity, committed, received }.listen().await
    }

    async fn listen(self) -> (Arc<StandIn>, u16) {
        let (kind, server) = (self.kind, Arc::new(self));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let shared = server.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let server = shared.clone();
                tokio::spawn(async move {
                    // Uncommitted changes of a session end with it.
                    let _ = match kind {
                        Kind::Postgres => postgres::serve(&server, Box::new(stream)).await,
                        Kind::MySql => mysql::serve(&server, Box::new(stream)).await,
                    };
                });
            }
        });
        (server, port)
    }

    /// The committed data: the arguments of each write.
    pub(super) fn committed(&self) -> Vec<String> {
        self.committed.lock().unwrap().clone()
    }

    /// All statements, in order.
    pub(super) fn received(&self) -> Vec<String> {
        self.received.lock().unwrap().clone()
    }

    fn commit(&self, session: &mut Session) {
        self.committed.lock().unwrap().append(&mut session.pending);
    }

    fn run(&self, session: &mut Session, sql: &str, args: &[String]) -> Reply {
        self.received.lock().unwrap().push(sql.to_owned());
        let reply = (self.rule)(sql).unwrap_or_else(|| self.usual(session, sql, args));
        session.error = if let Reply::Refused(code) = reply { Some(code) } else { None };
        reply
    }

    fn usual(&self, session: &mut Session, sql: &str, args: &[String]) -> Reply {
        if sql == "SHOW WARNINGS" {
            let row = |code: &str| ["Error", code, "no"].map(str::to_owned).to_vec();
            return Reply::Rows(session.error.into_iter().map(row).collect());
        }
        match keyword::first(sql).as_str() {
            "BEGIN" => {
                self.commit(session);
                session.begun = true;
            }
            "COMMIT" => {
                self.commit(session);
                session.begun = session.chained;
            }
            "ROLLBACK" => {
                session.pending.clear();
                session.begun = session.chained;
            }
            "SET" => {
                session.autocommit_off &= !sql.contains("autocommit = 1");
                session.chained &= !sql.contains("completion_type = 0");
                session.muted &= !sql.contains("client_min_messages = warning");
            }
            // The procedure commits its argument and fails after that.
            "CALL" => {
                session.pending.push(args.concat());
                self.commit(session);
                return Reply::Refused(if self.kind == Kind::MySql { "1213" } else { "23505" });
            }
            "CREATE" if self.kind == Kind::MySql => {
                self.commit(session);
                session.begun = false;
            }
            "CREATE" => {}
            "SELECT" | "SHOW" => return Reply::Rows(Vec::new()),
            _ => {
                session.pending.push(args.concat());
                if !session.begun && !session.autocommit_off {
                    self.commit(session);
                }
                return Reply::Done(1);
            }
        }
        Reply::Done(0)
    }
}

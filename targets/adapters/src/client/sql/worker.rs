//! [`Worker`]: a client, and the outcomes of its operations.
//!
//! | response | outcome |
//! | --- | --- |
//! | no session was opened, or a statement was rejected when prepared | `fail`: nothing was sent |
//! | an error that is definite according to the database's table, or `fail` | `fail` |
//! | any other error of a statement that commits on its own, or of a commit | `info` |
//! | an error before the commit of a transaction was sent, or an `expect` | `fail` if the server guarantees that it had no effect, else `info` |
//! | an error or an `expect` of an operation that may have committed a part of itself, as a procedure can | `info`; `fail` if `fail` names the error |
//! | an `expect` on a single statement that has changed rows and committed | `info` |
//! | an `expect` on a single statement whose response does not show its changes (see `Writes` of `danso_protocols`) | `info`; `fail` if `fail` names `mismatch` |
//! | a success that may not be committed | `info` |
//! | a session that breaks | `fail` if it could not have committed by then, else `info` |
//! | success | `ok` with the values read |
//!
//! A rejected commit may leave its transaction open. It is rolled back, or its session is closed,
//! so that no later request can commit it.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::refusal;
use danso_engine::target::{Client, Destination, Fut};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Value};

use super::login::Shared;
use super::session::{Database, Session, SqlError, SqlResponse};
use super::statement::{Routing, SqlOp, values};
use super::transaction::Transaction;
use crate::client::txn::TXN;
use crate::cluster_view::ClusterView;
use crate::pipeline::ReadError;

/// The entry of `fail` by which the user declares that a statement that misses its `expect` has
/// changed nothing.
const MISMATCH: &str = "mismatch";

/// Why a transaction is not committed.
enum Abort {
    /// An `expect` failed.
    Mismatch(String),
    /// A statement failed.
    Error(SqlError),
}

/// A client.
pub(super) struct Worker<D: Database> {
    shared: Arc<Shared<D>>,
    cluster: ClusterView,
    open: SessionSlot<D::Session>,
    /// For operations whose `to` differs from that of `[client]`.
    other: SessionSlot<D::Session>,
}

/// An open session, and the node of the next one.
struct SessionSlot<S> {
    /// The node to use next.
    at: usize,
    /// Taken out during a call, so that a call that is dropped drops it, too.
    session: Option<S>,
}

/// The statements of an operation.
enum Work<'a> {
    /// One, which commits on its own.
    Statement(&'a SqlOp),
    Transaction(Transaction<'a>),
}

impl<'a> Work<'a> {
    fn new<D>(shared: &'a Shared<D>, call: &'a Call) -> Result<Work<'a>, String> {
        match (&shared.txn, shared.ops.get(&*call.f)) {
            (Some(txn), _) if call.f == TXN => txn.transaction(call).map(Work::Transaction),
            (_, Some(op)) if op.transaction => Ok(Work::Transaction(Transaction::new(op, call))),
            (_, Some(op)) => Ok(Work::Statement(op)),
            (_, None) => Err("unsupported".to_owned()),
        }
    }

    /// Where it goes, if not to the node of most operations.
    fn to<D>(&self, shared: &Shared<D>, call: &Call) -> Option<Routing> {
        let reads = matches!(self, Work::Transaction(Transaction { reads: true, .. }));
        let to = match shared.ops.get(&*call.f) {
            Some(op) => op.to,
            None => shared.txn.as_ref().filter(|_| reads).and_then(|txn| txn.read_only_to),
        };
        to.filter(|to| *to != shared.to)
    }
}

/// An operation's outcome, and the session if it can still be used.
type End<S> = (Outcome, Option<S>);

fn fail<S>(why: String, session: Option<S>) -> End<S> {
    (Outcome::Fail(why.into()), session)
}

fn info<S>(why: String, session: Option<S>) -> End<S> {
    (Outcome::Info(why.into()), session)
}

impl<D: Database> Client for Worker<D> {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            let shared = self.shared.clone();
            let work = match Work::new(&shared, call) {
                Ok(work) => work,
                Err(why) => return Outcome::Fail(why.into()),
            };
            let to = work.to(&shared, call);
            let open = if to.is_some() { &mut self.other } else { &mut self.open };
            let session = match open.session.take() {
                Some(session) => Ok(session),
                None => shared.open(to.unwrap_or(shared.to), &self.cluster, &mut open.at).await,
            };
            let session = match session {
                Ok(session) => session,
                Err(why) => return Outcome::Fail(ErrorCode::NoConnection.with(why).into()),
            };
            let (outcome, session) = match &work {
                Work::Transaction(transaction) => self.transaction(session, transaction).await,
                Work::Statement(op) if session.needs_transaction(op.partial) => {
                    let mut transaction = Transaction::new(op, call);
                    transaction.partial = !D::is_atomic(&op.steps[0].sql, true);
                    self.transaction(session, &transaction).await
                }
                Work::Statement(op) => self.statement(session, op, call).await,
            };
            let open = if to.is_some() { &mut self.other } else { &mut self.open };
            open.session = session;
            outcome
        })
    }

    fn destination(&self, call: &Call) -> Destination {
        let to = Work::new(&self.shared, call).ok().and_then(|work| work.to(&self.shared, call));
        if to.unwrap_or(self.shared.to) == Routing::Home || self.cluster.hosts.len() == 1 {
            return Destination::Home;
        }
        // A call never replaces its open session.
        match if to.is_some() { &self.other } else { &self.open } {
            SessionSlot { at, session: Some(_) } => Destination::Node(self.cluster.hosts[*at].id),
            SessionSlot { session: None, .. } => Destination::Unknown,
        }
    }
}

impl<D: Database> Worker<D> {
    pub(super) fn new(shared: Arc<Shared<D>>, cluster: ClusterView) -> Worker<D> {
        let open = || SessionSlot { at: cluster.home, session: None };
        Worker { shared, open: open(), other: open(), cluster }
    }

    /// Whether the user declares that this error means that nothing happened.
    fn claimed(&self, error: &SqlError) -> bool {
        matches!(error, SqlError::Refused { code, .. } if self.shared.fail.contains(code))
    }

    /// Tells the engine if the server works, and has only declined the request.
    fn report_refusal(&self, error: &SqlError) {
        if error.is_conflict() || self.claimed(error) {
            refusal::declare();
        }
    }

    /// Whether this proves that the request to commit had no effect.
    fn definite(&self, partial: bool, error: &SqlError) -> bool {
        let no_effect = matches!(error, SqlError::Refused { no_effect: true, .. });
        no_effect && !partial || self.claimed(error)
    }

    /// An operation of one statement, which commits on its own.
    async fn statement(&self, mut session: D::Session, op: &SqlOp, call: &Call) -> End<D::Session> {
        let step = &op.steps[0];
        let (process, saved) = (self.cluster.process, BTreeMap::new());
        let args = match step.args(call, process, &saved) {
            Ok(args) => args,
            Err(why) => return fail(why, Some(session)),
        };
        if let Err(error) = session.prepare(&step.sql).await {
            return self.unsent(&error, session);
        }
        let values = values(call, process, &saved);
        match session.run(&step.sql, &args).await {
            Ok(answer) => match (session.uncertainty(), op.ok.read(&answer, &values)) {
                (Some(uncertainty), _) => Self::uncertain(session, uncertainty).await,
                (None, Err(ReadError::Mismatch(why))) => match self.committed(op, &answer) {
                    Some(changes) => info(format!("{why}: {changes}"), Some(session)),
                    None => (Outcome::Fail(why), Some(session)),
                },
                (None, read) => (read.map_or_else(ReadError::outcome, Outcome::Ok), Some(session)),
            },
            Err(error) if self.definite(op.partial, &error) => {
                self.report_refusal(&error);
                fail(error.reason(), self.reusable(session, &error))
            }
            Err(error) => info(error.reason(), None),
        }
    }

    /// The changes that a single statement with this response may have committed, if any.
    fn committed(&self, op: &SqlOp, answer: &SqlResponse) -> Option<String> {
        let claimed = || self.shared.fail.iter().any(|code| code == MISMATCH);
        if op.writes.affected_rows && answer.affected > 0 {
            return Some(format!("{} rows changed and committed", answer.affected));
        }
        let unknown = op.writes.unreported && !claimed();
        unknown.then(|| "the statement may have committed changes".to_owned())
    }

    /// An operation that is a transaction.
    async fn transaction(
        &self,
        mut session: D::Session,
        work: &Transaction<'_>,
    ) -> End<D::Session> {
        for (step, _) in &work.steps {
            if let Err(error) = session.prepare(&step.sql).await {
                return self.unsent(&error, session);
            }
        }
        if let Err(error) = session.begin().await {
            return self.unsent(&error, session);
        }
        let value = match self.steps(&mut session, work).await {
            Ok(value) => value,
            Err(Abort::Mismatch(why)) => return Self::roll_back(session, work.partial, why).await,
            Err(Abort::Error(error)) => {
                return self.refused(session, work.partial, &error).await;
            }
        };
        match session.commit().await {
            Ok(()) => match session.uncertainty() {
                Some(uncertainty) => Self::uncertain(session, uncertainty).await,
                None => (Outcome::Ok(value), Some(session)),
            },
            Err(error) if self.definite(work.partial, &error) => {
                self.refused(session, work.partial, &error).await
            }
            Err(error) => info(error.reason(), None),
        }
    }

    /// Everything between begin and commit; returns the result.
    async fn steps(
        &self,
        session: &mut D::Session,
        work: &Transaction<'_>,
    ) -> Result<Value, Abort> {
        let (mut saved, mut results) = (BTreeMap::new(), Vec::new());
        let mut answer = SqlResponse::default();
        let off = |unread: ReadError| match unread {
            ReadError::Mismatch(why) => Abort::Mismatch(why.to_string()),
            ReadError::BadResponse(why) => Abort::Mismatch(format!("bad-response: {why}")),
            ReadError::Reported(error) => Abort::Mismatch(format!("error-reply: {error}")),
        };
        let process = self.cluster.process;
        for (step, call) in &work.steps {
            let args = step.args(call, process, &saved).map_err(Abort::Mismatch)?;
            answer = session.run(&step.sql, &args).await.map_err(Abort::Error)?;
            let result = step
                .ok
                .as_ref()
                .map(|ok| ok.read(&answer, &values(call, process, &saved)))
                .transpose();
            results.push(result.map_err(off)?.unwrap_or_default());
            for (name, take) in &step.save {
                let value = take.read(&answer, &values(call, process, &saved)).map_err(off)?;
                saved.insert(name.clone(), value);
            }
        }
        work.result(results, &answer, &values(work.call, process, &saved)).map_err(off)
    }

    /// The outcome of a transaction that has certainly not committed as a whole.
    async fn refused(
        &self,
        session: D::Session,
        partial: bool,
        error: &SqlError,
    ) -> End<D::Session> {
        self.report_refusal(error);
        let (why, partial) = (error.reason(), partial && !self.claimed(error));
        if let SqlError::Broken(_) = error {
            let nothing_left = D::Session::ATOMIC && !partial;
            return if nothing_left { fail(why, None) } else { info(why, None) };
        }
        let (outcome, session) = Self::roll_back(session, partial, why).await;
        (outcome, session.and_then(|session| self.reusable(session, error)))
    }

    /// Rolls back a transaction that has not committed; `partial`: a part of it may have.
    async fn roll_back(mut session: D::Session, partial: bool, why: String) -> End<D::Session> {
        let confirmed = session.rollback().await == Ok(true);
        let session = confirmed.then_some(session);
        match (confirmed || D::Session::ATOMIC) && !partial {
            true => fail(why, session),
            false => info(why, session),
        }
    }

    /// The outcome of an operation that the server reports as successful, but that may not be
    /// committed. A transaction that is still open is ended here.
    async fn uncertain(mut session: D::Session, why: String) -> End<D::Session> {
        let clean = session.rollback().await.is_ok();
        info(why, clean.then_some(session))
    }

    /// The outcome if no request that could have an effect was sent.
    fn unsent(&self, error: &SqlError, session: D::Session) -> End<D::Session> {
        fail(error.reason(), self.reusable(session, error))
    }

    /// The session, if it may be used again. A node that rejected a request may no longer be the
    /// primary: clients search for the primary again.
    fn reusable(&self, session: D::Session, error: &SqlError) -> Option<D::Session> {
        let goes_on = matches!(error, SqlError::Refused { .. }) && self.shared.to == Routing::Home;
        goes_on.then_some(session)
    }
}

#[cfg(test)]
mod tests;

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
//! | an `expect` on a single statement whose response does not show its changes (see `writes`) | `info`; `fail` if `fail` names `mismatch` |
//! | a success that may not be committed | `info` |
//! | a session that breaks | `fail` if it could not have committed by then, else `info` |
//! | success | `ok` with the values read |
//!
//! A rejected commit may leave its transaction open. It is rolled back, or its session is closed,
//! so that no later request can commit it.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome, Value};

use super::entry::{Shared, To};
use super::session::{Database, Session, Trouble};
use super::statement::{Answer, Op, values};
use super::transaction::Transaction;
use crate::client::txn::TXN;
use crate::place::Place;
use crate::reading::Unread;

/// The entry of `fail` by which the user declares that a statement that misses its `expect` has
/// changed nothing.
const MISMATCH: &str = "mismatch";

/// Why a transaction is not committed.
enum Broke {
    /// An `expect` failed.
    Off(String),
    /// A statement failed.
    Down(Trouble),
}

/// A client.
pub(super) struct Worker<D: Database> {
    shared: Arc<Shared<D>>,
    place: Place,
    open: Open<D::Session>,
    /// For operations and transactions that only read, if they have a node of their own.
    reads: Open<D::Session>,
}

/// An open session, and the node of the next one.
struct Open<S> {
    /// The node to use next.
    at: usize,
    /// Taken out during a call, so that a call that is dropped drops it, too.
    session: Option<S>,
}

/// The statements of an operation.
enum Work<'a> {
    /// One, which commits on its own.
    Statement(&'a Op),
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
    fn to<D>(&self, shared: &Shared<D>, call: &Call) -> Option<To> {
        if let Some(op) = shared.ops.get(&*call.f) {
            return op.to;
        }
        let reads = matches!(self, Work::Transaction(Transaction { reads: true, .. }));
        shared.txn.as_ref().filter(|_| reads).and_then(|txn| txn.read_only_to)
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
            let open = if to.is_some() { &mut self.reads } else { &mut self.open };
            let session = match open.session.take() {
                Some(session) => Ok(session),
                None => shared.open(to.unwrap_or(shared.to), &self.place, &mut open.at).await,
            };
            let session = match session {
                Ok(session) => session,
                Err(why) => return Outcome::Fail(format!("no-connection: {why}").into()),
            };
            let (outcome, session) = match &work {
                Work::Transaction(transaction) => self.transaction(session, transaction).await,
                Work::Statement(op) if session.needs_transaction(op.partial) => {
                    let mut transaction = Transaction::new(op, call);
                    transaction.partial = !D::undoes(&op.steps[0].sql, true);
                    self.transaction(session, &transaction).await
                }
                Work::Statement(op) => self.statement(session, op, call).await,
            };
            let open = if to.is_some() { &mut self.reads } else { &mut self.open };
            open.session = session;
            outcome
        })
    }
}

impl<D: Database> Worker<D> {
    pub(super) fn new(shared: Arc<Shared<D>>, place: Place) -> Worker<D> {
        let open = || Open { at: place.home, session: None };
        Worker { shared, open: open(), reads: open(), place }
    }

    /// Whether the user declares that this error means that nothing happened.
    fn claimed(&self, trouble: &Trouble) -> bool {
        matches!(trouble, Trouble::Refused { code, .. } if self.shared.fail.contains(code))
    }

    /// Whether this proves that the request to commit had no effect.
    fn definite(&self, partial: bool, trouble: &Trouble) -> bool {
        let undone = matches!(trouble, Trouble::Refused { undone: true, .. });
        undone && !partial || self.claimed(trouble)
    }

    /// An operation of one statement, which commits on its own.
    async fn statement(&self, mut session: D::Session, op: &Op, call: &Call) -> End<D::Session> {
        let step = &op.steps[0];
        let (process, saved) = (self.place.process, BTreeMap::new());
        let args = match step.args(call, process, &saved) {
            Ok(args) => args,
            Err(why) => return fail(why, Some(session)),
        };
        if let Err(trouble) = session.prepare(&step.sql).await {
            return self.unsent(&trouble, session);
        }
        let values = values(call, process, &saved);
        match session.run(&step.sql, &args).await {
            Ok(answer) => match (session.doubt(), op.ok.of(&answer, &values)) {
                (Some(doubt), _) => Self::doubted(session, doubt).await,
                (None, Err(Unread::Failed(why))) => match self.committed(op, &answer) {
                    Some(changes) => info(format!("{why}: {changes}"), Some(session)),
                    None => (Outcome::Fail(why), Some(session)),
                },
                (None, read) => (read.map_or_else(Unread::outcome, Outcome::Ok), Some(session)),
            },
            Err(trouble) if self.definite(op.partial, &trouble) => {
                fail(trouble.word(), self.still(session, &trouble))
            }
            Err(trouble) => info(trouble.word(), None),
        }
    }

    /// The changes that a single statement with this response may have committed, if any.
    fn committed(&self, op: &Op, answer: &Answer) -> Option<String> {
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
            if let Err(trouble) = session.prepare(&step.sql).await {
                return self.unsent(&trouble, session);
            }
        }
        if let Err(trouble) = session.begin().await {
            return self.unsent(&trouble, session);
        }
        let value = match self.steps(&mut session, work).await {
            Ok(value) => value,
            Err(Broke::Off(why)) => return Self::roll_back(session, work.partial, why).await,
            Err(Broke::Down(trouble)) => {
                return self.refused(session, work.partial, &trouble).await;
            }
        };
        match session.commit().await {
            Ok(()) => match session.doubt() {
                Some(doubt) => Self::doubted(session, doubt).await,
                None => (Outcome::Ok(value), Some(session)),
            },
            Err(trouble) if self.definite(work.partial, &trouble) => {
                self.refused(session, work.partial, &trouble).await
            }
            Err(trouble) => info(trouble.word(), None),
        }
    }

    /// Everything between begin and commit; returns the result.
    async fn steps(
        &self,
        session: &mut D::Session,
        work: &Transaction<'_>,
    ) -> Result<Value, Broke> {
        let (mut saved, mut results) = (BTreeMap::new(), Vec::new());
        let mut answer = Answer::default();
        let off = |unread: Unread| match unread {
            Unread::Failed(why) => Broke::Off(why.to_string()),
            Unread::Nonsense(why) => Broke::Off(format!("bad-response: {why}")),
        };
        let process = self.place.process;
        for (step, call) in &work.steps {
            let args = step.args(call, process, &saved).map_err(Broke::Off)?;
            answer = session.run(&step.sql, &args).await.map_err(Broke::Down)?;
            let result = step
                .ok
                .as_ref()
                .map(|ok| ok.of(&answer, &values(call, process, &saved)))
                .transpose();
            results.push(result.map_err(off)?.unwrap_or_default());
            for (name, take) in &step.save {
                let value = take.of(&answer, &values(call, process, &saved)).map_err(off)?;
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
        trouble: &Trouble,
    ) -> End<D::Session> {
        let (why, partial) = (trouble.word(), partial && !self.claimed(trouble));
        if let Trouble::Broken(_) = trouble {
            let nothing_left = D::Session::ATOMIC && !partial;
            return if nothing_left { fail(why, None) } else { info(why, None) };
        }
        let (outcome, session) = Self::roll_back(session, partial, why).await;
        (outcome, session.and_then(|session| self.still(session, trouble)))
    }

    /// Rolls back a transaction that has not committed; `partial`: a part of it may have.
    async fn roll_back(mut session: D::Session, partial: bool, why: String) -> End<D::Session> {
        let vouched = session.rollback().await == Ok(true);
        let session = vouched.then_some(session);
        match (vouched || D::Session::ATOMIC) && !partial {
            true => fail(why, session),
            false => info(why, session),
        }
    }

    /// The outcome of an operation that the server reports as successful, but that may not be
    /// committed. A transaction that is still open is ended here.
    async fn doubted(mut session: D::Session, why: String) -> End<D::Session> {
        let clean = session.rollback().await.is_ok();
        info(why, clean.then_some(session))
    }

    /// The outcome if no request that could have an effect was sent.
    fn unsent(&self, trouble: &Trouble, session: D::Session) -> End<D::Session> {
        fail(trouble.word(), self.still(session, trouble))
    }

    /// The session, if it may be used again. A node that rejected a request may no longer be the
    /// primary: clients search for the primary again.
    fn still(&self, session: D::Session, trouble: &Trouble) -> Option<D::Session> {
        let goes_on = matches!(trouble, Trouble::Refused { .. }) && self.shared.to == To::Home;
        goes_on.then_some(session)
    }
}

#[cfg(test)]
mod tests;

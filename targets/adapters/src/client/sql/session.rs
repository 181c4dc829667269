//! [`Session`]: the interface of a database, and [`SqlError`]: its errors.

use danso_vocab::Value;

use crate::secret::Secret;
use crate::tls::Connector;

/// A database, accessed by its protocol.
pub(in crate::client) trait Database: Send + Sync + Sized + 'static {
    /// An open session.
    type Session: Session;

    /// Stores the credentials for later sessions.
    fn new(login: Login) -> Self;

    /// The placeholder of the parameter with this number, from 1, in a statement.
    fn parameter(number: usize) -> String;

    /// Whether this statement has no effect when it fails or is rolled back. False for every
    /// statement that may commit on its own. `listed`: it is part of a transaction.
    fn is_atomic(sql: &str, listed: bool) -> bool;

    /// Connects and logs in.
    fn open(&self, address: &str) -> impl Future<Output = Result<Self::Session, SqlError>> + Send;
}

/// An open session. One that is dropped during a call cannot be used again.
pub(in crate::client) trait Session: Send + Sync {
    /// Whether a transaction that is interrupted before its commit was sent has certainly had no
    /// effect.
    const ATOMIC: bool;

    /// Sets everything that changes the meaning of a response, whatever the server, the database or
    /// the role has set, and the isolation level if that is known.
    fn normalize(
        &mut self,
        level: Option<&str>,
    ) -> impl Future<Output = Result<(), SqlError>> + Send;

    /// Sets the isolation level of all later statements and transactions, as in `READ COMMITTED`.
    fn isolate(&mut self, level: &str) -> impl Future<Output = Result<(), SqlError>> + Send;

    /// Whether these settings apply to a single statement only if it runs in a transaction.
    /// `partial`: the statement may commit on its own.
    fn needs_transaction(&self, partial: bool) -> bool {
        let _ = partial;
        false
    }

    /// The session's settings that explain the database's behaviour, by name. The isolation level
    /// comes first.
    fn settings(&mut self) -> impl Future<Output = Result<Vec<(String, String)>, SqlError>> + Send;

    /// Makes the server parse a statement without running it.
    fn prepare(&mut self, sql: &str) -> impl Future<Output = Result<(), SqlError>> + Send;

    /// Runs a statement and reads its whole response.
    fn run(
        &mut self,
        sql: &str,
        args: &[Value],
    ) -> impl Future<Output = Result<SqlResponse, SqlError>> + Send;

    /// Runs a statement that has neither parameters nor a result.
    fn command(&mut self, sql: &str) -> impl Future<Output = Result<(), SqlError>> + Send;

    /// Begins a transaction.
    fn begin(&mut self) -> impl Future<Output = Result<(), SqlError>> + Send {
        self.command("BEGIN")
    }

    /// Commits a transaction.
    fn commit(&mut self) -> impl Future<Output = Result<(), SqlError>> + Send {
        self.command("COMMIT")
    }

    /// Rolls back a transaction. Returns whether the server guarantees that it had no effect.
    fn rollback(&mut self) -> impl Future<Output = Result<bool, SqlError>> + Send;

    /// Whether the server reports that it accepts writes.
    fn primary(&mut self) -> impl Future<Output = Result<bool, SqlError>> + Send;

    /// The position of the commit log, if nodes replicate it.
    fn position(&mut self) -> impl Future<Output = Result<Option<String>, SqlError>> + Send;

    /// Whether this node has applied everything up to a position of another node.
    fn reached(&mut self, position: &str) -> impl Future<Output = Result<bool, SqlError>> + Send;

    /// Why the last request may not be committed as required although the server reported success.
    fn uncertainty(&self) -> Option<String>;
}

/// A server's response to a statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::client) struct SqlResponse {
    /// The names of its columns, if it has rows.
    pub(in crate::client) columns: Vec<String>,
    /// Its rows.
    pub(in crate::client) rows: Vec<Vec<Value>>,
    /// The number of rows it found, inserted, changed or deleted.
    pub(in crate::client) affected: u64,
}

/// Why a request did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::client) enum SqlError {
    /// The server rejected it, and the session continues.
    Refused {
        /// The server's error code.
        code: String,
        /// The server's message.
        why: String,
        /// Whether the code proves that the rejected request had no effect.
        no_effect: bool,
    },
    /// The session cannot be used any more.
    Broken(String),
}

/// The maximum number of bytes of a server's message that are recorded. PostgreSQL's longest reason
/// for rejecting a client has the important part at the end.
const MAX_MESSAGE_LENGTH: usize = 160;

/// The SQLSTATEs of a serialization failure, a deadlock, a held lock, and violated constraints. MySQL's
/// numbers for the same follow.
const CONFLICTS: [&str; 17] = [
    "40001", "40P01", "55P03", "23503", "23505", "23514", "23P01", "1020", "1213", "1205", "3572",
    "1062", "1451", "1452", "3819", "4025", "3101",
];

impl SqlError {
    /// Whether another transaction, or the data that it has left, has made the server decline the request.
    pub(in crate::client) fn is_conflict(&self) -> bool {
        matches!(self, SqlError::Refused { code, .. } if CONFLICTS.contains(&code.as_str()))
    }

    /// The error in one word or two, for the history.
    pub(in crate::client) fn reason(&self) -> String {
        match self {
            SqlError::Refused { code, why, .. } => {
                format!("{code}: {}", &why[..why.floor_char_boundary(MAX_MESSAGE_LENGTH)])
            }
            SqlError::Broken(why) => why.clone(),
        }
    }
}

/// The credentials, and the limit on responses.
#[derive(Clone, Debug)]
pub(in crate::client) struct Login {
    /// The user.
    pub(in crate::client) user: Secret,
    /// Their password.
    pub(in crate::client) password: Option<Secret>,
    /// The database.
    pub(in crate::client) database: Option<Secret>,
    /// How to secure connections, if they are secured.
    pub(in crate::client) tls: Option<Connector>,
    /// The maximum number of bytes of a response.
    pub(in crate::client) max_response: u64,
}

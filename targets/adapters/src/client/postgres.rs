//! Client `postgres`: SQL for each operation, over PostgreSQL's own protocol. For the parts shared
//! with other databases, and the outcomes of operations, see `sql`.
//!
//! A transaction without a commit request has no effect: PostgreSQL rolls it back when one of its
//! statements fails, on `ROLLBACK` and when its session ends.
//!
//! Definite errors of a request that commits, a single statement or `COMMIT`:
//!
//! | SQLSTATE | why it has no effect |
//! | --- | --- |
//! | class 40: `40001` serialization failure, `40P01` deadlock, … | the transaction is rolled back: that is the meaning of the class; but not `40003`, which means that the outcome is unknown, as CockroachDB may report |
//! | class 23: a constraint is violated | checked before the commit is written |
//! | class 22: a value that does not fit | detected while the statement runs |
//! | class 42: no such table, column, right, … | detected before it has any effect |
//! | `25006` read-only transaction, as on a standby | rejected before it has any effect |
//! | `55P03` lock not available | cancelled while the statement runs |
//!
//! Everything else is `info`: `57P01` (shut down by an administrator) may arrive while a commit,
//! already written, waits for standbys. If that wait ends because a query was cancelled or a
//! session is terminated, the server only *warns* and reports success; so a success with a warning
//! is `info`, too. Functions that warn for other reasons make their calls `info`.
//!
//! None of these errors is definite if the statement may commit on its own before it fails: a
//! procedure, a `DO` block, `VACUUM` and everything else that is not in [`ATOMIC_STATEMENTS`]. In a
//! transaction PostgreSQL does not allow them to commit.
//!
//! A role, a database or a server may suppress warnings to clients: sessions enable them. Behind a
//! connection pool each transaction does, and sets its isolation level: see `pool`.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use danso_protocols::sql::keyword;
use danso_sandbox::task;
use danso_vocab::Value;
use futures_util::{StreamExt, pin_mut};
use schemars::JsonSchema;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;
use tokio_postgres::error::Severity;
use tokio_postgres::types::{Kind, Type};
use tokio_postgres::{AsyncMessage, Config, Connection, NoTls, Statement};

use self::cell::{Cell, Parameter};
use self::metered::Metered;
use self::pool::Pool;
use super::ClientKind;
use super::query::DatabaseKind;
use super::sql::{self, Database, Login, Session, SqlError, SqlResponse};
use crate::template::plain;
use crate::tls::{Connector, Stream};

mod cell;
mod metered;
mod pool;

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "postgres",
    about: "PostgreSQL: statements and transactions in SQL",
    build: sql::protocol::<Postgres>,
    schema: sql::SqlConfig::json_schema,
};

/// The same database for checks.
pub(super) const DATABASE: DatabaseKind =
    DatabaseKind { name: KIND.name, port: 5432, open: sql::row_source::<Postgres> };

/// Statements that have no effect when they fail, by their first keyword.
const ATOMIC_STATEMENTS: &[&str] = &[
    "SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "UPSERT", "WITH", "VALUES", "TABLE", "SHOW",
    "TRUNCATE",
];

/// Settings that explain the database's behaviour, the isolation level first.
const SETTINGS: &str = "SELECT name, setting FROM pg_settings WHERE name IN (\
    'default_transaction_isolation', 'default_transaction_read_only', 'client_min_messages', \
    'synchronous_commit', 'synchronous_standby_names', 'fsync', 'statement_timeout', \
    'lock_timeout', 'transaction_timeout', 'idle_in_transaction_session_timeout', \
    'server_version') ORDER BY name <> 'default_transaction_isolation', name";

struct Postgres {
    config: Config,
    tls: Option<Connector>,
    max_response: u64,
}

impl Database for Postgres {
    type Session = PostgresSession;

    fn new(login: Login) -> Postgres {
        let mut config = Config::new();
        config.dbname(login.database.as_ref().unwrap_or(&login.user).reveal());
        config.user(login.user.reveal()).application_name("danso");
        if let Some(password) = &login.password {
            config.password(password.reveal());
        }
        Postgres { config, tls: login.tls, max_response: login.max_response }
    }

    fn parameter(number: usize) -> String {
        format!("${number}")
    }

    fn is_atomic(sql: &str, listed: bool) -> bool {
        listed || ATOMIC_STATEMENTS.contains(&keyword::first(sql).as_str())
    }

    async fn open(&self, address: &str) -> Result<PostgresSession, SqlError> {
        let stream = TcpStream::connect(address).await;
        let stream = stream.map_err(|_| SqlError::Broken("refused".to_owned()))?;
        // Without it responses only arrive a little later.
        let _ = stream.set_nodelay(true);
        let stream = match &self.tls {
            Some(tls) => secure(stream, tls, address).await?,
            None => Stream::Plain(stream),
        };
        let state = Arc::new(ConnectionState::default());
        state.left.store(self.max_response, Ordering::Relaxed);
        let stream = Metered::new(stream, state.clone());
        let connected = self.config.connect_raw(stream, NoTls).await;
        let (client, connection) = connected.map_err(|error| state.sql_error(&error))?;
        let driver = task::spawn(drive(connection, state.clone())).abort_handle();
        let (max_response, prepared) = (self.max_response, Vec::new());
        let mut open = PostgresSession {
            client,
            driver,
            state,
            max_response,
            prepared,
            level: None,
            pool: None,
        };
        open.mark();
        open.pool = match Pool::detect(&open.client).await.map_err(|e| open.state.sql_error(&e)) {
            // A database with PostgreSQL's protocol that does not know these functions or settings.
            Err(SqlError::Refused { code, .. }) if is_unknown(&code) => None,
            pool => pool?,
        };
        Ok(open)
    }
}

/// The length and the code of the message that requests TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

/// Requests TLS from the server, and fails if it does not support it.
async fn secure(mut stream: TcpStream, tls: &Connector, address: &str) -> Result<Stream, SqlError> {
    let broken = |error: std::io::Error| SqlError::Broken(error.to_string());
    stream.write_all(&SSL_REQUEST).await.map_err(broken)?;
    if stream.read_u8().await.map_err(broken)? != b'S' {
        return Err(SqlError::Broken("the server does not offer TLS".to_owned()));
    }
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    tls.secure(stream, host).await.map_err(broken)
}

/// What the connection records besides responses.
#[derive(Debug, Default)]
struct ConnectionState {
    /// The number of bytes that may still be read of this response.
    left: AtomicU64,
    /// Whether the response exceeded the limit.
    over: AtomicBool,
    /// Whether the server has warned since the last statement was sent.
    warned: AtomicBool,
}

impl ConnectionState {
    fn sql_error(&self, error: &tokio_postgres::Error) -> SqlError {
        let Some(output) = error.as_db_error() else {
            let over = self.over.load(Ordering::Acquire);
            let word = if over { "response-too-long" } else { "connection-lost" };
            return SqlError::Broken(word.to_owned());
        };
        let (code, why) = (output.code().code().to_owned(), output.message().to_owned());
        match output.parsed_severity() {
            Some(Severity::Error) => {
                let no_effect = definite(&code);
                SqlError::Refused { code, why, no_effect }
            }
            // FATAL ends the session, PANIC the server.
            _ => SqlError::Broken(SqlError::Refused { code, why, no_effect: false }.reason()),
        }
    }
}

/// See the table above.
fn definite(code: &str) -> bool {
    let class = matches!(code.get(..2), Some("40" | "23" | "22" | "42"));
    matches!(code, "25006" | "55P03") || class && code != "40003"
}

/// Whether the error says that the database lacks a function, a setting or a feature.
fn is_unknown(code: &str) -> bool {
    code.starts_with("42") || code == "0A000" || code == "XX000"
}

/// Transfers messages until the session is dropped.
async fn drive(
    mut connection: Connection<Metered<Stream>, tokio_postgres::tls::NoTlsStream>,
    state: Arc<ConnectionState>,
) {
    let mut next = std::pin::pin!(futures_util::stream::poll_fn(move |context| {
        connection.poll_message(context)
    }));
    while let Some(Ok(message)) = next.next().await {
        // A notice arrives before the end of its response, so it is recorded before the response is
        // complete.
        if let AsyncMessage::Notice(output) = message {
            let mild = [Severity::Notice, Severity::Info, Severity::Log, Severity::Debug];
            if !output.parsed_severity().is_some_and(|severity| mild.contains(&severity)) {
                state.warned.store(true, Ordering::Release);
            }
        }
    }
}

/// An open session.
struct PostgresSession {
    client: tokio_postgres::Client,
    driver: AbortHandle,
    state: Arc<ConnectionState>,
    max_response: u64,
    /// Statements that the server has prepared, by their text.
    prepared: Vec<(String, Statement)>,
    /// The isolation level, once it is known.
    level: Option<String>,
    pool: Option<Pool>,
}

impl Drop for PostgresSession {
    fn drop(&mut self) {
        // The connection closes at once, even if a response is outstanding.
        self.driver.abort();
    }
}

impl PostgresSession {
    /// The error of a statement, with the fix if the cause is a transaction that danso has added.
    fn sql_error(&self, error: &tokio_postgres::Error) -> SqlError {
        match self.state.sql_error(error) {
            SqlError::Refused { code, why, no_effect }
                if matches!(&*code, "2D000" | "25001") && self.needs_transaction(true) =>
            {
                let fix = "behind a pool, set default_transaction_isolation and \
                    client_min_messages for the role";
                SqlError::Refused { code, why: format!("{why}; {fix}"), no_effect }
            }
            trouble => trouble,
        }
    }

    /// Resets the limit and the warning before a request is sent.
    fn mark(&self) {
        self.state.left.store(self.max_response, Ordering::Release);
        self.state.warned.store(false, Ordering::Release);
    }
}

impl Session for PostgresSession {
    const ATOMIC: bool = true;

    async fn normalize(&mut self, level: Option<&str>) -> Result<(), SqlError> {
        self.level = level.map(str::to_owned);
        if self.pool.is_some() {
            return Ok(());
        }
        let isolate = level.map(isolate).unwrap_or_default();
        match self.command(&format!("SET client_min_messages = warning; {isolate}")).await {
            // A database with PostgreSQL's protocol that does not know this setting.
            Err(SqlError::Refused { code, .. }) if code == "42704" => match level {
                Some(level) => self.isolate(level).await,
                None => Ok(()),
            },
            done => done,
        }
    }

    async fn isolate(&mut self, level: &str) -> Result<(), SqlError> {
        self.level = Some(level.to_owned());
        if self.pool.is_some() { Ok(()) } else { self.command(&isolate(level)).await }
    }

    fn needs_transaction(&self, partial: bool) -> bool {
        self.pool
            .as_ref()
            .is_some_and(|pool| pool.needs_transaction(self.level.as_deref(), partial))
    }

    async fn settings(&mut self) -> Result<Vec<(String, String)>, SqlError> {
        let rows = self.run(SETTINGS, &[]).await?.rows;
        let pair = |row: Vec<Value>| Some((plain(row.first()?), plain(row.get(1)?)));
        Ok(rows.into_iter().filter_map(pair).collect())
    }

    async fn prepare(&mut self, sql: &str) -> Result<(), SqlError> {
        if self.pool.is_some() || self.prepared.iter().any(|(text, _)| text == sql) {
            return Ok(());
        }
        self.mark();
        let statement = self.client.prepare(sql).await.map_err(|e| self.state.sql_error(&e))?;
        if let Some(column) = statement.columns().iter().find(|c| !cell::read(c.type_())) {
            return Err(unsupported_column(column.name(), column.type_()));
        }
        self.prepared.push((sql.to_owned(), statement));
        Ok(())
    }

    async fn run(&mut self, sql: &str, args: &[Value]) -> Result<SqlResponse, SqlError> {
        self.prepare(sql).await?;
        self.mark();
        let trouble = |error| self.sql_error(&error);
        let args = args.iter().map(Parameter);
        let rows = match self.prepared.iter().find(|(text, _)| text == sql) {
            Some((_, statement)) => self.client.query_raw(statement, args).await,
            None => {
                // An unnamed statement. The server infers the types of its parameters.
                let inferred = Type::new(String::new(), 0, Kind::Pseudo, String::new());
                self.client.query_typed_raw(sql, args.map(|arg| (arg, inferred.clone()))).await
            }
        };
        let rows = rows.map_err(trouble)?;
        pin_mut!(rows);
        let mut answer = SqlResponse::default();
        // Reads to the end: a statement that commits on its own has done so only then.
        while let Some(row) = rows.next().await {
            let row = row.map_err(trouble)?;
            // Only an unnamed statement gets this far with such a column, and it has run.
            if let Some(column) = row.columns().iter().find(|c| !cell::read(c.type_())) {
                return Err(SqlError::Broken(
                    unsupported_column(column.name(), column.type_()).reason(),
                ));
            }
            if answer.rows.is_empty() {
                answer.columns = row.columns().iter().map(|c| c.name().to_owned()).collect();
            }
            let cells = (0..row.len()).map(|i| row.try_get::<_, Cell>(i).map(|cell| cell.0));
            answer.rows.push(cells.collect::<Result<_, _>>().map_err(trouble)?);
        }
        answer.affected = rows.rows_affected().unwrap_or_default();
        Ok(answer)
    }

    async fn command(&mut self, sql: &str) -> Result<(), SqlError> {
        self.mark();
        self.client.batch_execute(sql).await.map_err(|e| self.state.sql_error(&e))
    }

    async fn begin(&mut self) -> Result<(), SqlError> {
        let level = self.level.as_ref().map(|level| format!(" ISOLATION LEVEL {level}"));
        let warn =
            if self.pool.is_some() { "; SET LOCAL client_min_messages = warning" } else { "" };
        let begun = self.command(&format!("BEGIN{}{warn}", level.unwrap_or_default())).await;
        // A standby that rejects the level leaves a failed transaction open.
        if let Err(SqlError::Refused { .. }) = begun {
            self.command("ROLLBACK").await.map_err(|trouble| SqlError::Broken(trouble.reason()))?;
        }
        begun
    }

    async fn rollback(&mut self) -> Result<bool, SqlError> {
        self.command("ROLLBACK").await.map(|()| true)
    }

    async fn primary(&mut self) -> Result<bool, SqlError> {
        let answer = self.run("SELECT pg_is_in_recovery()", &[]).await?;
        Ok(answer.rows == [[Value::Bool(false)]])
    }

    async fn position(&mut self) -> Result<Option<String>, SqlError> {
        match self.run("SELECT pg_current_wal_lsn()::text", &[]).await {
            Ok(answer) => Ok(answer.rows.first().and_then(|row| row.first()).map(plain)),
            // Other databases with this protocol have no such log.
            Err(SqlError::Refused { .. }) => Ok(None),
            Err(broken) => Err(broken),
        }
    }

    async fn reached(&mut self, position: &str) -> Result<bool, SqlError> {
        let sql = "SELECT NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= $1::text::pg_lsn";
        Ok(self.run(sql, &[position.into()]).await?.rows == [[Value::Bool(true)]])
    }

    fn uncertainty(&self) -> Option<String> {
        let warned = self.state.warned.load(Ordering::Acquire);
        warned.then(|| "warned: the server sent a warning with the commit".to_owned())
    }
}

/// The statement that sets the isolation level of a session.
fn isolate(level: &str) -> String {
    format!("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {level}")
}

/// The error for a column whose type has no counterpart in [`Value`].
fn unsupported_column(column: &str, kind: &Type) -> SqlError {
    let why = format!("column {column} is {kind}: cast it to bigint, text or boolean");
    SqlError::Refused { code: "unread".to_owned(), why, no_effect: true }
}

impl fmt::Debug for PostgresSession {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Open").field("seen", &self.state).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;

//! Client `mysql`: SQL for each operation, over the protocol of MySQL and MariaDB. For the parts
//! shared with other databases, and the outcomes of operations, see `sql`.
//!
//! Tables of engines without transactions keep their changes, and the server warns about that. So
//! an operation is `fail` only if neither its error nor its rollback has that warning (see
//! `warnings`). Rows that an `UPDATE` finds count as affected even if they do not change.
//!
//! Definite errors of a request that commits, a single statement or `COMMIT`:
//!
//! | code | why it has no effect |
//! | --- | --- |
//! | 1213 deadlock, or a Galera node that rejects a transaction in conflict with another node's | the transaction is rolled back |
//! | 1205 lock wait timeout | the statement is rolled back while it runs |
//! | 1020 record has changed since it was read (`innodb_snapshot_isolation`) | the statement is rolled back while it runs |
//! | 1047 a Galera node that is not part of a primary component | rejected before it has any effect; after a `COMMIT` the transaction is still open, and danso ends it |
//! | 1290, 1792, 1836 read-only server or transaction | rejected before it has any effect |
//! | 1054, 1064, 1146 no such column, invalid SQL, no such table | detected when the statement is prepared; later they come from a trigger or a function, and are not definite |
//!
//! Everything else is `info`, including violated constraints: engines without transactions keep the
//! rows inserted before the violation. If a test's tables rule that out, it can list 1062 under
//! `fail`.
//!
//! No error is definite if the operation has a statement that may commit on its own. That is every
//! statement that is not in [`ATOMIC_STATEMENTS`]: a procedure commits each of its statements, and `CREATE`,
//! `LOCK TABLES` and many others commit the transaction around them.
//!
//! MySQL cannot set the isolation level in `BEGIN`, so it is set for the session. A proxy that
//! shares its connections must apply each client's `SET` statements to the one that it uses. If it
//! sends `SHOW WARNINGS` to another connection, errors are `info`. No proxy is tested.
//!
//! Accounts can use `caching_sha2_password`, with or without TLS, or `mysql_native_password`.

use std::collections::BTreeMap;

use danso_protocols::sql::keyword;
use danso_vocab::Value;
use schemars::JsonSchema;

use self::connection::{Connection, Error};
use self::warnings::Remains;
use super::ClientKind;
use super::query::DatabaseKind;
use super::sql::{self, Database, Login, Session, SqlError, SqlResponse};
use crate::template::plain;

mod connection;
mod panics;
pub(crate) mod tunnel;
mod warnings;

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "mysql",
    about: "MySQL and MariaDB: statements and transactions in SQL",
    build: sql::protocol::<MySql>,
    schema: sql::SqlConfig::json_schema,
};

/// The same database for checks.
pub(super) const DATABASE: DatabaseKind =
    DatabaseKind { name: KIND.name, port: 3306, open: sql::row_source::<MySql> };

/// Errors that prove that a request had no effect.
const DEFINITE: &[u16] = &[1213, 1205, 1020, 1047, 1290, 1792, 1836, 1054, 1064, 1146];
/// The error of a Galera node that rejects all statements.
const NOT_READY: u16 = 1047;
/// Statements that cannot commit on their own, by their first keyword.
const ATOMIC_STATEMENTS: &[&str] =
    &["SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "VALUES", "TABLE", "DO", "SHOW"];

/// The settings of every session, because a server may have other defaults.
const SESSION_SETTINGS: &[&str] = &[
    // Text is sent and received as UTF-8.
    "NAMES utf8mb4",
    // A statement outside of a transaction is committed when it succeeds, …
    "autocommit = 1",
    // … and only `BEGIN` begins a transaction.
    "completion_type = 0",
    // A read shows all rows …
    "sql_select_limit = 18446744073709551615",
    // … and all of a list that is aggregated from rows, as far as a packet can hold it.
    "group_concat_max_len = @@max_allowed_packet",
    // A value that does not fit is rejected, and not stored as another one.
    "sql_mode = CONCAT(@@sql_mode, ',STRICT_TRANS_TABLES')",
];
/// The error code for a setting that the server does not know.
const UNKNOWN_VARIABLE: &str = "1193";

/// Settings that explain the database's behaviour, the isolation level first: it has two names.
const SETTINGS: &str = "SHOW SESSION VARIABLES WHERE Variable_name IN (\
    'tx_isolation', 'transaction_isolation', 'autocommit', 'completion_type', 'sql_mode', \
    'innodb_snapshot_isolation', 'innodb_flush_log_at_trx_commit', 'innodb_rollback_on_timeout', \
    'innodb_lock_wait_timeout', 'sync_binlog', 'read_only', 'tx_read_only', \
    'transaction_read_only', 'wsrep_on', 'wsrep_sync_wait', 'wsrep_dirty_reads', 'version')";

struct MySql(Login);

impl Database for MySql {
    type Session = MySqlSession;

    fn new(login: Login) -> MySql {
        MySql(login)
    }

    fn parameter(_: usize) -> String {
        "?".to_owned()
    }

    fn is_atomic(sql: &str, _: bool) -> bool {
        ATOMIC_STATEMENTS.contains(&keyword::first(sql).as_str()) || sets_a_name(sql)
    }

    async fn open(&self, address: &str) -> Result<MySqlSession, SqlError> {
        Ok(MySqlSession {
            connection: Connection::open(address, &self.0).await?,
            changes_remain: false,
        })
    }
}

/// Whether the statement only sets a user variable, `SET @a = …`.
fn sets_a_name(sql: &str) -> bool {
    let sql = sql.trim_start().to_ascii_lowercase();
    let name = sql.strip_prefix("set").map(str::trim_start);
    // More assignments may follow the first one.
    name.is_some_and(|name| name.starts_with('@') && !name.starts_with("@@"))
        && !sql.contains("autocommit")
}

impl From<Error> for SqlError {
    fn from(error: Error) -> SqlError {
        match error {
            Error::Refused(code, why) => SqlError::Refused {
                code: code.to_string(),
                why,
                no_effect: DEFINITE.contains(&code),
            },
            Error::Broken(why) => SqlError::Broken(why),
        }
    }
}

/// An open session.
struct MySqlSession {
    connection: Connection,
    /// Whether changes of the transaction may remain after its error, whatever `ROLLBACK` says.
    changes_remain: bool,
}

impl Session for MySqlSession {
    const ATOMIC: bool = false;

    async fn normalize(&mut self, level: Option<&str>) -> Result<(), SqlError> {
        match self.command(&format!("SET {}", SESSION_SETTINGS.join(", "))).await {
            Err(SqlError::Refused { code, .. }) if code == UNKNOWN_VARIABLE => {
                for setting in SESSION_SETTINGS {
                    match self.command(&format!("SET {setting}")).await {
                        Err(SqlError::Refused { code, .. }) if code == UNKNOWN_VARIABLE => {}
                        done => done?,
                    }
                }
            }
            done => done?,
        }
        match level {
            Some(level) => self.isolate(level).await,
            None => Ok(()),
        }
    }

    async fn isolate(&mut self, level: &str) -> Result<(), SqlError> {
        self.command(&format!("SET SESSION TRANSACTION ISOLATION LEVEL {level}")).await
    }

    async fn settings(&mut self) -> Result<Vec<(String, String)>, SqlError> {
        let mut settings = self.show(SETTINGS).await?;
        settings.sort_by_key(|(name, _)| !name.ends_with("_isolation") || name.starts_with("inno"));
        Ok(settings)
    }

    async fn prepare(&mut self, sql: &str) -> Result<(), SqlError> {
        Ok(self.connection.prepare(sql).await?)
    }

    async fn run(&mut self, sql: &str, args: &[Value]) -> Result<SqlResponse, SqlError> {
        let result = self.connection.execute(sql, args).await;
        self.with_warnings(result).await
    }

    async fn command(&mut self, sql: &str) -> Result<(), SqlError> {
        self.connection.query(sql).await?;
        Ok(())
    }

    async fn begin(&mut self) -> Result<(), SqlError> {
        self.changes_remain = false;
        self.command("BEGIN").await
    }

    async fn commit(&mut self) -> Result<(), SqlError> {
        let result = self.connection.query("COMMIT").await;
        self.with_warnings(result).await.map(drop)
    }

    async fn rollback(&mut self) -> Result<bool, SqlError> {
        self.command("ROLLBACK").await?;
        Ok(!self.connection.has_warnings() && !self.changes_remain)
    }

    async fn primary(&mut self) -> Result<bool, SqlError> {
        let answer = self.run("SELECT @@global.read_only", &[]).await?;
        Ok(answer.rows.first().and_then(|row| row.first()).is_some_and(writable))
    }

    async fn position(&mut self) -> Result<Option<String>, SqlError> {
        Ok(self.galera().await?.map(|(cluster, number)| format!("{cluster}:{number}")))
    }

    async fn reached(&mut self, position: &str) -> Result<bool, SqlError> {
        let Some((cluster, number)) = self.galera().await? else { return Ok(false) };
        let wanted = position.strip_prefix(&format!("{cluster}:")).and_then(|n| n.parse().ok());
        // Positions in another cluster's history cannot be compared: that cluster started later.
        Ok(wanted.is_none_or(|wanted: u64| number >= wanted))
    }

    fn uncertainty(&self) -> Option<String> {
        self.connection
            .is_in_transaction()
            .then(|| "uncommitted: the server has left a transaction open".to_owned())
    }
}

impl MySqlSession {
    /// The result of a request that may write. Its error is not definite if changes may remain.
    async fn with_warnings(
        &mut self,
        result: Result<SqlResponse, Error>,
    ) -> Result<SqlResponse, SqlError> {
        match result {
            Err(Error::Refused(code, why)) if code != NOT_READY => {
                // Without the list nothing is proven.
                let listed = self.connection.query("SHOW WARNINGS").await.unwrap_or_default();
                let remains = warnings::remains(code, &listed.rows);
                self.changes_remain |= remains == Remains::Transaction;
                let no_effect = DEFINITE.contains(&code) && remains == Remains::Nothing;
                Err(SqlError::Refused { code: code.to_string(), why, no_effect })
            }
            result => Ok(result?),
        }
    }

    /// The pairs that `SHOW` returns. A Galera node executes it even while it rejects everything
    /// else.
    async fn show(&mut self, sql: &str) -> Result<Vec<(String, String)>, SqlError> {
        let rows = self.connection.query(sql).await?.rows;
        let pair = |row: Vec<Value>| Some((plain(row.first()?), plain(row.get(1)?)));
        Ok(rows.into_iter().filter_map(pair).collect())
    }

    /// The id of the Galera cluster's history, and the position up to which this node has applied
    /// it.
    async fn galera(&mut self) -> Result<Option<(String, u64)>, SqlError> {
        let sql = "SHOW GLOBAL STATUS WHERE Variable_name IN (\
            'wsrep_ready', 'wsrep_cluster_state_uuid', 'wsrep_last_committed')";
        let status: BTreeMap<_, _> = self.show(sql).await?.into_iter().collect();
        let get = |name: &str| status.get(name).map(String::as_str).unwrap_or_default();
        let number = get("wsrep_last_committed").parse().ok();
        let number = number.filter(|_| get("wsrep_ready") == "ON");
        Ok(number.map(|number| (get("wsrep_cluster_state_uuid").to_owned(), number)))
    }
}

/// Whether this value of `read_only` lets clients write. It is a number, or a word since MariaDB
/// 12, which has more than one word for a server that is read-only.
fn writable(read_only: &Value) -> bool {
    ["0", "OFF"].contains(&plain(read_only).to_ascii_uppercase().as_str())
}

#[cfg(test)]
mod tests;

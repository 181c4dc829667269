//! Single SQL queries outside of a workload, for the checks of a test.

use danso_engine::target::Fut;

use crate::secret::Secret;
use crate::tls::Connector;

/// A kind of database.
pub(crate) struct DatabaseKind {
    /// The name of its client.
    pub(crate) name: &'static str,
    /// Its usual port.
    pub(crate) port: u16,
    /// Stores the credentials for later queries.
    pub(crate) open: fn(Credentials) -> Box<dyn RowSource>,
}

/// What a login needs.
#[cfg_attr(not(any(feature = "mysql", feature = "postgres")), allow(dead_code))]
pub(crate) struct Credentials {
    pub(crate) user: Secret,
    pub(crate) password: Option<Secret>,
    pub(crate) database: Option<Secret>,
    pub(crate) tls: Option<Connector>,
}

/// The rows of a query, one line each with `|` between the columns, or the error of the query.
pub(crate) type Rows = Result<Vec<String>, String>;

/// A database that answers queries.
pub(crate) trait RowSource: Send + Sync {
    /// Runs a query in a new session. The outer error is why there is no session, or with `primary`
    /// none that accepts writes.
    fn rows<'a>(
        &'a self,
        address: &'a str,
        sql: &'a str,
        primary: bool,
    ) -> Fut<'a, Result<Rows, String>>;
}

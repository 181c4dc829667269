//! [`Connection`]: a connection of `mysql_async`, with limits on responses. The crate sends every
//! request once, and never reconnects.

use std::io;

use danso_vocab::Value;
use futures_util::FutureExt;
use mysql_async::consts::StatusFlags;
use mysql_async::prelude::{Protocol, Queryable};
use mysql_async::{Conn, DriverError, IoError, OptsBuilder, QueryResult, Value as Cell};

use super::panics;
use super::tunnel::Tunnel;
use crate::client::sql::{Login, SqlResponse};
use crate::template::plain;

/// The number of prepared statements that a session keeps.
const STATEMENT_CACHE_SIZE: usize = 256;
/// The size of a value or a result in addition to that of its text.
const OVERHEAD: u64 = 16;
/// The default of MySQL's `max_allowed_packet`. The crate has one limit for requests and responses,
/// so a lower `max-response` is applied to the rows.
const MAX_ALLOWED_PACKET: u64 = 64 << 20;

/// Why a request did not succeed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Error {
    /// The server rejected it: the code and the message.
    Refused(u16, String),
    /// The connection cannot be used any more: the reason, for the history.
    Broken(String),
}

impl Error {
    pub(super) fn lost() -> Error {
        Error::Broken("connection-lost".to_owned())
    }

    pub(super) fn too_long() -> Error {
        Error::Broken("response-too-long".to_owned())
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        match error.kind() {
            io::ErrorKind::InvalidData => Error::Broken(format!("bad-response: {error}")),
            // The crate reports these two as text.
            io::ErrorKind::Other if error.to_string().contains("max_allowed_packet") => {
                Error::too_long()
            }
            io::ErrorKind::Other if error.to_string() == "bytes remaining on stream" => {
                Error::lost()
            }
            // Such as a certificate that is not trusted.
            io::ErrorKind::Other => Error::Broken(error.to_string()),
            _ => Error::lost(),
        }
    }
}

impl From<mysql_async::Error> for Error {
    fn from(error: mysql_async::Error) -> Error {
        use mysql_async::Error::{Driver, Io, Server};
        match error {
            Server(error) => Error::Refused(error.code, error.message),
            Io(IoError::Io(error)) => error.into(),
            Driver(DriverError::ConnectionClosed) => Error::lost(),
            Driver(DriverError::UnknownAuthPlugin { name }) => unsupported_login(&name),
            Driver(DriverError::CleartextPluginDisabled) => {
                unsupported_login("mysql_clear_password")
            }
            Driver(DriverError::UnexpectedPacket { .. }) => {
                Error::Broken("bad-response: an unexpected packet".to_owned())
            }
            Driver(error) => Error::Broken(error.to_string()),
            error => Error::Broken(error.to_string()),
        }
    }
}

fn unsupported_login(plugin: &str) -> Error {
    Error::Broken(format!(
        "the user must log in with {plugin}: use mysql_native_password or caching_sha2_password"
    ))
}

/// Runs a request. A panic of the crate becomes an error.
async fn guarded<T>(request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    panics::catch(request).await.unwrap_or_else(|message| {
        Err(match ["ed25519", "parsec"].into_iter().find(|plugin| message.contains(plugin)) {
            Some(plugin) => unsupported_login(plugin),
            None if message == "message too long" => {
                Error::Broken("the password is too long for the server's key: use tls".to_owned())
            }
            None => Error::Broken(format!("bad-response: {message}")),
        })
    })
}

/// An open session.
pub(super) struct Connection {
    /// Taken out during a request, and put back only after the whole response. So a connection
    /// with a pending response is never used again.
    socket: Option<Socket>,
    /// The maximum number of bytes of a response.
    max_response: u64,
}

/// A connection that closes at once when it is dropped.
struct Socket {
    conn: Option<Conn>,
    _tunnel: Option<Tunnel>,
}

impl Drop for Socket {
    fn drop(&mut self) {
        // Otherwise the crate reads the rest of a response in the background, however long that
        // is. The server ends the session whether or not it receives the request to quit.
        if let Some(conn) = self.conn.take() {
            let _ = panics::catch(conn.disconnect()).now_or_never();
        }
    }
}

/// What to send.
enum Request<'a> {
    Query(&'a str),
    Prepare(&'a str),
    Execute(&'a str, &'a [Value]),
}

impl Connection {
    /// Connects to `address`, `host:port`, and logs in.
    pub(super) async fn open(address: &str, login: &Login) -> Result<Connection, Error> {
        let parts =
            address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
        let invalid = || Error::Broken(format!("invalid address \"{address}\""));
        let (host, port) = parts.ok_or_else(invalid)?;
        let options = OptsBuilder::default()
            .ip_or_hostname(host.trim_start_matches('[').trim_end_matches(']'))
            .tcp_port(port)
            .user(Some(login.user.reveal()))
            .pass(login.password.as_ref().map(|password| password.reveal()))
            .db_name(login.database.as_ref().map(|database| database.reveal()))
            // The server's Unix socket bypasses the network and its faults, and may belong to
            // another server on this machine.
            .prefer_socket(false)
            .tcp_nodelay(true)
            .client_found_rows(true)
            .stmt_cache_size(STATEMENT_CACHE_SIZE)
            // Without these two the crate queries them, which a Galera node may reject.
            .max_allowed_packet(Some(
                usize::try_from(login.max_response.max(MAX_ALLOWED_PACKET)).unwrap_or(usize::MAX),
            ))
            .wait_timeout(Some(28_800));
        let connect = |options| guarded(async { Ok(Conn::new(options).await?) });
        let (conn, tunnel) = match &login.tls {
            None => (connect(options).await?, None),
            Some(tls) => {
                let mut tunnel = Tunnel::open(address, tls.clone())?;
                match connect(options.socket(Some(tunnel.path()))).await {
                    Ok(conn) => (conn, Some(tunnel)),
                    Err(refused @ Error::Refused(..)) => return Err(refused),
                    Err(broken) => return Err(tunnel.error().map_or(broken, Error::from)),
                }
            }
        };
        let socket = Socket { conn: Some(conn), _tunnel: tunnel };
        Ok(Connection { socket: Some(socket), max_response: login.max_response })
    }

    fn conn(&self) -> Option<&Conn> {
        self.socket.as_ref()?.conn.as_ref()
    }

    /// Whether the server has left a transaction open.
    pub(super) fn is_in_transaction(&self) -> bool {
        let last = self.conn().and_then(Conn::last_ok_packet);
        last.is_some_and(|ok| ok.status_flags().contains(StatusFlags::SERVER_STATUS_IN_TRANS))
    }

    /// Whether the last statement had warnings.
    pub(super) fn has_warnings(&self) -> bool {
        self.conn().is_some_and(|conn| conn.get_warnings() > 0)
    }

    /// Runs a statement without parameters, which the server does not prepare.
    pub(super) async fn query(&mut self, sql: &str) -> Result<SqlResponse, Error> {
        self.send(Request::Query(sql)).await
    }

    /// Makes the server parse a statement, unless it has.
    pub(super) async fn prepare(&mut self, sql: &str) -> Result<(), Error> {
        self.send(Request::Prepare(sql)).await.map(drop)
    }

    /// Runs a prepared statement. It is prepared first, unless it is already.
    pub(super) async fn execute(
        &mut self,
        sql: &str,
        args: &[Value],
    ) -> Result<SqlResponse, Error> {
        self.send(Request::Execute(sql, args)).await
    }

    async fn send(&mut self, request: Request<'_>) -> Result<SqlResponse, Error> {
        let mut socket = self.socket.take().ok_or_else(Error::lost)?;
        let (conn, max_response) =
            (socket.conn.as_mut().ok_or_else(Error::lost)?, self.max_response);
        let answer = guarded(async {
            match request {
                Request::Query(sql) => read(conn.query_iter(sql).await?, max_response).await,
                Request::Prepare(sql) => {
                    Ok(conn.prep(sql).await.map(|_| SqlResponse::default())?)
                }
                Request::Execute(sql, args) => {
                    let args: Vec<Cell> = args.iter().map(parameter).collect();
                    read(conn.exec_iter(sql, args).await?, max_response).await
                }
            }
        });
        let answer = answer.await;
        if !matches!(answer, Err(Error::Broken(_))) {
            self.socket = Some(socket);
        }
        answer
    }
}

/// Reads a whole response of at most `most` bytes, and returns its first result. A procedure can
/// have more results, and can fail after any of them.
async fn read<P: Protocol>(
    mut response: QueryResult<'_, 'static, P>,
    max_response: u64,
) -> Result<SqlResponse, Error> {
    let mut left = max_response;
    let first = result(&mut response, &mut left).await?;
    while !response.is_empty() {
        left = left.checked_sub(OVERHEAD).ok_or_else(Error::too_long)?;
        result(&mut response, &mut left).await?;
    }
    // What remains has no rows: the final status, or an error.
    response.drop_result().await?;
    Ok(first)
}

async fn result<P: Protocol>(
    response: &mut QueryResult<'_, 'static, P>,
    left: &mut u64,
) -> Result<SqlResponse, Error> {
    // Read now, because the end of this result loads the next one.
    let changed = response.columns_ref().is_empty().then(|| response.affected_rows());
    let columns = response.columns_ref().iter().map(|c| c.name_str().into_owned()).collect();
    let mut rows = Vec::new();
    while let Some(row) = response.next().await? {
        let cells = row.unwrap();
        let text = |cell: &Cell| if let Cell::Bytes(bytes) = cell { bytes.len() as u64 } else { 0 };
        let size = cells.iter().map(|cell| OVERHEAD + text(cell)).sum();
        *left = left.checked_sub(size).ok_or_else(Error::too_long)?;
        rows.push(cells.into_iter().map(value).collect::<Result<_, _>>()?);
    }
    Ok(SqlResponse { affected: changed.unwrap_or(rows.len() as u64), columns, rows })
}

/// A parameter to be bound.
fn parameter(value: &Value) -> Cell {
    match value {
        Value::Nil => Cell::NULL,
        Value::Bool(yes) => Cell::Int((*yes).into()),
        Value::Int(number) => Cell::Int(*number),
        text => Cell::Bytes(plain(text).into_bytes()),
    }
}

/// A received value.
fn value(cell: Cell) -> Result<Value, Error> {
    let odd = |what| Error::Broken(format!("bad-response: {what}: cast it to a number or text"));
    match cell {
        Cell::NULL => Ok(Value::Nil),
        Cell::Int(number) => Ok(Value::Int(number)),
        Cell::UInt(number) => {
            i64::try_from(number).map(Value::Int).map_err(|_| odd("a number too large"))
        }
        Cell::Bytes(bytes) => {
            String::from_utf8(bytes).map(Value::Str).map_err(|_| odd("bytes that are not UTF-8"))
        }
        Cell::Float(number) => Ok(number.to_string().into()),
        Cell::Double(number) => Ok(number.to_string().into()),
        Cell::Date(year, month, day, hour, minute, second, micros) => Ok(Value::Str(format!(
            "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{micros:06}"
        ))),
        Cell::Time(..) => Err(odd("a duration")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_numbers_or_text() {
        for ours in [Value::Nil, Value::Int(-3), "it's".into()] {
            assert_eq!(value(parameter(&ours)), Ok(ours));
        }
        assert_eq!(parameter(&Value::from([1, 2])), Cell::Bytes(b"[1,2]".to_vec()));
        assert_eq!(parameter(&true.into()), Cell::Int(1));
        assert_eq!(value(Cell::Double(0.5)), Ok("0.5".into()));
        let time = Cell::Date(2026, 11, 21, 9, 4, 1, 20);
        assert_eq!(value(time), Ok("2026-11-21T09:04:01.000020".into()));
        for odd in [Cell::Time(false, 0, 1, 0, 0, 0), Cell::UInt(u64::MAX), Cell::Bytes(vec![0xff])]
        {
            let Err(Error::Broken(why)) = value(odd) else { panic!("it has no counterpart") };
            assert!(why.ends_with(": cast it to a number or text"), "{why}");
        }
    }
}

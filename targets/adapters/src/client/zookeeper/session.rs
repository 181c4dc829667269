//! [`Session`]: the requests of ZooKeeper's protocol, one at a time.

use std::io;
use std::time::Duration;

use danso_vocab::codec::json;
use danso_vocab::{Outcome, Value};
use tokio::time::Instant;

use super::super::socket::{Socket, protocol_error};
use super::jute::{Reader, Writer};

/// The requested timeout of a session that is not a lease, in milliseconds.
const SESSION_TIMEOUT_MS: i32 = 10_000;
/// A session idle for this long is replaced by another before anything is sent.
const MAX_IDLE_TIME: Duration = Duration::from_secs(3);

/// Request types.
pub(super) const CREATE: i32 = 1;
pub(super) const DELETE: i32 = 2;
pub(super) const GET_DATA: i32 = 4;
pub(super) const SET_DATA: i32 = 5;
pub(super) const GET_CHILDREN: i32 = 8;
pub(super) const SYNC: i32 = 9;
pub(super) const CHECK: i32 = 13;
pub(super) const MULTI: i32 = 14;
pub(super) const CLOSE_SESSION: i32 = -11;
/// The type of the results of a `multi` that failed, and of the end of a `multi`.
const NO_REQUEST: i32 = -1;

/// Error codes that are regular results.
pub(super) const NO_NODE: i32 = -101;
pub(super) const BAD_VERSION: i32 = -103;
pub(super) const NODE_EXISTS: i32 = -110;

/// The version that matches all versions of a znode.
pub(super) const ANY_VERSION: i32 = -1;

/// What identifies a session, so that another connection can resume it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Credentials {
    /// 0 requests a new session.
    pub(super) id: i64,
    pub(super) password: Vec<u8>,
    pub(super) timeout_ms: i32,
}

impl Credentials {
    /// Those that request a new session.
    pub(super) fn new(timeout_ms: i32) -> Credentials {
        Credentials { id: 0, password: vec![0; 16], timeout_ms }
    }
}

/// A request that the leader orders with all writes. It can be part of a `multi`.
#[derive(Clone, Copy)]
pub(super) enum Update<'a> {
    /// Creates a znode that every client can access.
    Create(&'a str, &'a Value),
    /// Creates one that is deleted when the session ends.
    CreateEphemeral(&'a str, &'a Value),
    /// Sets the data if it has this version.
    Set(&'a str, &'a Value, i32),
    Delete(&'a str),
    /// Fails unless the znode has this version.
    Check(&'a str, i32),
}

impl Update<'_> {
    fn kind(self) -> i32 {
        match self {
            Update::Create(..) | Update::CreateEphemeral(..) => CREATE,
            Update::Set(..) => SET_DATA,
            Update::Delete(_) => DELETE,
            Update::Check(..) => CHECK,
        }
    }

    fn encode(self, request: Writer) -> Writer {
        match self {
            Update::Create(path, value) | Update::CreateEphemeral(path, value) => {
                let flags = i32::from(matches!(self, Update::CreateEphemeral(..)));
                let anyone = request.buffer(path).buffer(json::to_string(value)).int(1).int(31);
                anyone.buffer("world").buffer("anyone").int(flags)
            }
            Update::Set(path, value, version) => {
                request.buffer(path).buffer(json::to_string(value)).int(version)
            }
            Update::Delete(path) => request.buffer(path).int(ANY_VERSION),
            Update::Check(path, version) => request.buffer(path).int(version),
        }
    }
}

/// A session, while its connection lasts.
pub(super) struct Session {
    socket: Socket,
    used: Instant,
    request: i32,
    /// As the server has granted them.
    pub(super) credentials: Credentials,
}

impl Session {
    /// Opens a new session.
    pub(super) async fn open(socket: Socket) -> io::Result<Session> {
        let session = Session::resume(socket, &Credentials::new(SESSION_TIMEOUT_MS)).await?;
        session.ok_or_else(|| io::Error::other("the session was refused"))
    }

    /// Resumes a session, or opens a new one; `None` if the server reports that it has expired.
    pub(super) async fn resume(
        mut socket: Socket,
        wanted: &Credentials,
    ) -> io::Result<Option<Session>> {
        // Protocol 0, no transaction seen, no read-only server.
        let hello = Writer::new().int(0).long(0).int(wanted.timeout_ms).long(wanted.id);
        hello.buffer(&wanted.password).bool(false).send(&mut socket).await?;
        let mut welcome = Reader::receive(&mut socket).await?;
        let (_protocol, timeout_ms) = (welcome.int()?, welcome.int()?);
        if timeout_ms <= 0 {
            return Ok(None);
        }
        let (id, password) = (welcome.long()?, welcome.buffer()?.to_vec());
        let credentials = Credentials { id, password, timeout_ms };
        Ok(Some(Session { socket, used: Instant::now(), request: 0, credentials }))
    }

    /// The session, unless the server may have expired it.
    pub(super) fn usable(mut self) -> Option<Session> {
        (self.used.elapsed() < MAX_IDLE_TIME && self.socket.is_open()).then_some(self)
    }

    /// Sends a request and waits: returns 0 or an error code, and the rest of the response.
    pub(super) async fn call(
        &mut self,
        kind: i32,
        body: impl FnOnce(Writer) -> Writer,
    ) -> io::Result<(i32, Reader)> {
        self.request += 1;
        body(Writer::new().int(self.request).int(kind)).send(&mut self.socket).await?;
        let mut response = Reader::receive(&mut self.socket).await?;
        let (request, _zxid, error) = (response.int()?, response.long()?, response.int()?);
        if request != self.request {
            return Err(protocol_error("a response to another request"));
        }
        self.used = Instant::now();
        Ok((error, response))
    }

    /// The data of a znode and its version, if it exists.
    pub(super) async fn get(
        &mut self,
        path: &str,
    ) -> io::Result<Result<Option<(Value, i32)>, Outcome>> {
        let (error, mut response) =
            self.call(GET_DATA, |request| request.buffer(path).bool(false)).await?;
        match error {
            0 => {}
            NO_NODE => return Ok(Ok(None)),
            error => return Ok(Err(refused(error))),
        }
        let value = decode(response.buffer()?)?;
        for _ in 0..4 {
            let _created_and_changed = response.long()?;
        }
        Ok(Ok(Some((value, response.int()?))))
    }

    /// Performs an update: 0 or an error code.
    pub(super) async fn update(&mut self, update: Update<'_>) -> io::Result<i32> {
        Ok(self.call(update.kind(), |request| update.encode(request)).await?.0)
    }

    /// Performs all updates or none: 0, or the error code of the first that failed.
    pub(super) async fn multi(&mut self, updates: &[Update<'_>]) -> io::Result<i32> {
        let body = |mut request: Writer| {
            for update in updates {
                request = update.encode(request.int(update.kind()).bool(false).int(-1));
            }
            request.int(NO_REQUEST).bool(true).int(-1)
        };
        let (error, mut response) = self.call(MULTI, body).await?;
        if error != 0 {
            return Ok(error);
        }
        // If one update failed, all results are error codes, and those before it are 0.
        for at in 0..updates.len() {
            let (kind, _last, _error) = (response.int()?, response.bool()?, response.int()?);
            if kind != NO_REQUEST && at == 0 {
                return Ok(0);
            }
            match response.int()? {
                0 => {}
                error => return Ok(error),
            }
        }
        Err(protocol_error("a multi that failed without an error"))
    }
}

/// The value that danso has stored as data or as the name of a znode.
pub(super) fn decode(bytes: &[u8]) -> io::Result<Value> {
    let text = std::str::from_utf8(bytes).map_err(|_| protocol_error("no UTF-8"))?;
    json::from_str(text).map_err(|_| protocol_error("data danso has not written"))
}

/// An error that is not a regular result: the request may have had an effect.
pub(super) fn refused(error: i32) -> Outcome {
    Outcome::Info(format!("zookeeper{error}").into())
}

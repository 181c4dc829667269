//! [`Socket`]: a TCP connection for the protocols implemented here, with one call at a time.
//!
//! A client takes its socket out for a call and puts it back only when the response is complete. So
//! the socket of a dropped or failed call is closed, and no late response is mistaken for that of
//! another call.

use std::io;

use danso_vocab::Outcome;
use danso_vocab::error_code::ErrorCode;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::connect::limited;
use crate::tls::{Connector, Stream};

/// The number of bytes that are read from the socket at a time.
const READ_SIZE: usize = 16 << 10;
/// The maximum number of bytes of a message.
const MAX_MESSAGE_SIZE: usize = 4 << 20;

/// A connection, and its received data that has not been consumed yet.
pub(super) struct Socket {
    /// `None` if it replays recorded data.
    stream: Option<Stream>,
    unread: Vec<u8>,
}

/// A connection after the handshake by `handshake`; secured first if `tls` is given.
///
/// # Errors
/// `fail`: no part of an operation was sent.
pub(super) async fn connect<S, F: Future<Output = io::Result<S>>>(
    address: &str,
    tls: Option<&Connector>,
    handshake: impl FnOnce(Socket) -> F,
) -> Result<S, Outcome> {
    let work = async {
        let stream = Stream::connect(address, tls).await?;
        handshake(Socket { stream: Some(stream), unread: Vec::new() }).await
    };
    match limited(work).await {
        Ok(Ok(session)) => Ok(session),
        Ok(Err(error)) if error.kind() == io::ErrorKind::Other => {
            Err(Outcome::Fail(ErrorCode::NoConnection.with(error).into()))
        }
        Ok(Err(_)) => Err(Outcome::Fail("no-connection".into())),
        Err(late) => Err(Outcome::Fail(ErrorCode::NoConnection.with(late).into())),
    }
}

/// The outcome of an operation whose connection broke.
pub(super) fn broken(error: &io::Error) -> Outcome {
    Outcome::Info(match error.kind() {
        io::ErrorKind::InvalidData => format!("bad-response: {error}").into(),
        _ => "no-response".into(),
    })
}

/// The error for invalid data.
pub(super) fn protocol_error(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_owned())
}

impl Socket {
    /// A connection to a server that has sent this and closed it. What is sent to it is discarded.
    pub(super) fn replay(received: &[u8]) -> Socket {
        Socket { stream: None, unread: received.to_vec() }
    }

    /// Secures a connection that began without TLS. `host` is the server's name or IP address.
    pub(super) async fn secure(self, tls: &Connector, host: &str) -> io::Result<Socket> {
        match self.stream {
            Some(Stream::Plain(stream)) if self.unread.is_empty() => {
                let stream = tls.secure(stream, host).await?;
                Ok(Socket { stream: Some(stream), unread: Vec::new() })
            }
            _ => Err(protocol_error("plain text where TLS begins")),
        }
    }

    /// Whether the other side has not closed the connection, as far as is known here. Can be called
    /// before anything is sent.
    pub(super) fn is_open(&mut self) -> bool {
        let Some(stream) = &mut self.stream else { return false };
        let mut chunk = [0; READ_SIZE];
        loop {
            match stream.try_read(&mut chunk) {
                Ok(0) => return false,
                Ok(_) if self.unread.len() > MAX_MESSAGE_SIZE => return false,
                Ok(count) => self.unread.extend_from_slice(&chunk[..count]),
                Err(error) => return error.kind() == io::ErrorKind::WouldBlock,
            }
        }
    }

    /// Sends all of this.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(stream) = &mut self.stream else { return Ok(()) };
        stream.write_all(bytes).await?;
        // TLS may buffer bytes until then.
        stream.flush().await
    }

    /// The next `count` bytes.
    pub(super) async fn take(&mut self, count: usize) -> io::Result<Vec<u8>> {
        if count > MAX_MESSAGE_SIZE {
            return Err(protocol_error("longer than danso reads"));
        }
        while self.unread.len() < count {
            self.fill().await?;
        }
        let rest = self.unread.split_off(count);
        Ok(std::mem::replace(&mut self.unread, rest))
    }

    /// The next line, without its end.
    pub(super) async fn line(&mut self) -> io::Result<String> {
        let mut seen = 0;
        loop {
            if let Some(at) = self.unread[seen..].iter().position(|byte| *byte == b'\n') {
                let line = self.take(seen + at + 1).await?;
                let line = String::from_utf8(line).map_err(|_| protocol_error("no UTF-8"))?;
                return Ok(line.trim_end().to_owned());
            }
            seen = self.unread.len();
            if seen > MAX_MESSAGE_SIZE {
                return Err(protocol_error("a line longer than danso reads"));
            }
            self.fill().await?;
        }
    }

    async fn fill(&mut self) -> io::Result<()> {
        let mut chunk = [0; READ_SIZE];
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::UnexpectedEof)?;
        let count = stream.read(&mut chunk).await?;
        if count == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.unread.extend_from_slice(&chunk[..count]);
        Ok(())
    }
}

/// Servers with scripted responses.
#[cfg(test)]
pub(super) mod script {
    use danso_vocab::{NodeId, Process};
    use tokio::io::{AsyncRead, AsyncWrite};
    use tokio::net::{TcpListener, TcpSocket};
    use tokio_rustls::TlsAcceptor;

    use super::*;
    use crate::cluster_view::{ClusterView, Host};

    /// The data that a server waits for, and its response. An empty response closes the connection.
    pub(in super::super) type Line = (Vec<u8>, Vec<u8>);

    /// A server that sends these responses on every connection, then reads until the client
    /// disconnects.
    pub(in super::super) async fn server(lines: Vec<Line>) -> ClusterView {
        serve(lines, None).await
    }

    /// A [`server`] that uses TLS.
    pub(in super::super) async fn secure_server(lines: Vec<Line>, tls: TlsAcceptor) -> ClusterView {
        serve(lines, Some(tls)).await
    }

    async fn serve(lines: Vec<Line>, tls: Option<TlsAcceptor>) -> ClusterView {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (lines, tls) = (lines.clone(), tls.clone());
                tokio::spawn(async move {
                    match tls {
                        None => reply(stream, lines).await,
                        Some(tls) => {
                            // Clients that do not trust the certificate close the connection.
                            if let Ok(stream) = tls.accept(stream).await {
                                reply(stream, lines).await;
                            }
                        }
                    }
                });
            }
        });
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
        ClusterView { hosts, home: 0, process: Process(0) }
    }

    async fn reply(mut stream: impl AsyncRead + AsyncWrite + Unpin, lines: Vec<Line>) {
        let mut received = Vec::new();
        for (wanted, output) in lines {
            let end = loop {
                if let Some(end) = after(&wanted, &received) {
                    break end;
                }
                if !matches!(stream.read_buf(&mut received).await, Ok(1..)) {
                    return;
                }
            };
            received.drain(..end);
            if output.is_empty() {
                return;
            }
            if stream.write_all(&output).await.is_err() {
                return;
            }
        }
        while matches!(stream.read_buf(&mut received).await, Ok(1..)) {
            received.clear();
        }
    }

    /// The end of `wanted` in the received data.
    fn after(wanted: &[u8], received: &[u8]) -> Option<usize> {
        if wanted.is_empty() {
            return Some(0);
        }
        let begin = received.windows(wanted.len()).position(|window| window == wanted);
        begin.map(|begin| begin + wanted.len())
    }

    /// A port without a listener. It stays bound, so that no other program is given it.
    pub(in super::super) fn unused_port() -> u16 {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let port = socket.local_addr().unwrap().port();
        std::mem::forget(socket);
        port
    }

    /// A place without a listener.
    pub(in super::super) fn unused_cluster() -> ClusterView {
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", unused_port())];
        ClusterView { hosts, home: 0, process: Process(0) }
    }
}

#[cfg(test)]
mod tests {
    use super::script::{server, unused_cluster};
    use super::*;

    async fn socket(output: Vec<u8>) -> Socket {
        let cluster = server(vec![(Vec::new(), output), (b"bye".to_vec(), Vec::new())]).await;
        connect(&cluster.hosts[0].address(None), None, |socket| async { Ok(socket) }).await.unwrap()
    }

    #[tokio::test]
    async fn what_comes_is_read_in_pieces() {
        let mut socket = socket(b"one\r\ntwo\nabc".to_vec()).await;
        assert_eq!(socket.line().await.unwrap(), "one");
        assert_eq!(socket.line().await.unwrap(), "two");
        assert_eq!(socket.take(2).await.unwrap(), b"ab");
        assert_eq!(socket.take(1).await.unwrap(), b"c");
        assert!(socket.is_open());
        socket.send(b"bye").await.unwrap();
        let end = socket.take(1).await.unwrap_err();
        assert_eq!(broken(&end), Outcome::Info("no-response".into()));
        assert!(!socket.is_open());
    }

    #[tokio::test]
    async fn there_is_an_end_to_what_is_read() {
        let mut long = socket(vec![b'x'; MAX_MESSAGE_SIZE + 2 * READ_SIZE]).await;
        let error = long.line().await.unwrap_err();
        assert!(matches!(broken(&error), Outcome::Info(why) if why.contains("longer")));
        let error = long.take(MAX_MESSAGE_SIZE + 1).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
    }

    #[tokio::test]
    async fn where_no_server_listens_nothing_is_sent() {
        let address = unused_cluster().hosts[0].address(None);
        let failed = connect(&address, None, |socket| async { Ok(socket) }).await.err().unwrap();
        assert_eq!(failed, Outcome::Fail("no-connection".into()));
    }
}

//! [`Tunnel`]: TLS between `mysql_async` and the server.
//!
//! The crate's own TLS does not accept a certificate verifier. It rejects a self-signed certificate
//! as `openssl req -x509` makes it, and its option to ignore the name has no effect with current
//! versions of rustls. So it connects to a socket of this process, whose data is forwarded over a
//! connection that [`Connector`] secures, as for all other clients.
//!
//! In MySQL's protocol TLS begins after the server's greeting, with an additional packet: the first
//! 32 bytes of the client's response. The remaining packets of the login are numbered one higher.

use std::io;

use danso_sandbox::task;
use mysql_async::consts::CapabilityFlags;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

use crate::client::socket::protocol_error;
use crate::tls::{Connector, Stream};

/// The first bytes of the packets that end a login.
const OK: u8 = 0;
const ERROR: u8 = 0xff;
/// The flag for TLS, in the second byte of the capabilities.
const SSL: u8 = CapabilityFlags::CLIENT_SSL.bits().to_le_bytes()[1];

/// Forwards one connection of this process to a server. Dropping it closes both sides.
pub(super) struct Tunnel {
    path: String,
    error: oneshot::Receiver<io::Error>,
    task: AbortHandle,
}

impl Tunnel {
    /// A tunnel to `address`, `host:port`.
    pub(super) fn open(address: &str, tls: Connector) -> io::Result<Tunnel> {
        // An abstract socket has no file that could be left behind.
        let name = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
        let path = format!("\0danso-mysql-{name:016x}");
        let listener = UnixListener::bind(&path)?;
        let (report, error) = oneshot::channel();
        let address = address.to_owned();
        let task = task::spawn(async move {
            // Outlives the report, so that the reason is known when the client sees the end.
            let mut client = None;
            let work = async {
                let client = client.insert(accept(listener).await?);
                let server = secure(client, &address, &tls).await?;
                forward(client, server).await
            };
            if let Err(error) = work.await {
                // The tunnel may have been dropped.
                let _ = report.send(error);
            }
        });
        Ok(Tunnel { path, error, task: task.abort_handle() })
    }

    /// The Unix socket to connect to.
    pub(super) fn path(&self) -> &str {
        &self.path
    }

    /// The error that ended it, if any.
    pub(super) fn error(&mut self) -> Option<io::Error> {
        self.error.try_recv().ok()
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The first connection of this process. Others must not use the client's certificate.
async fn accept(listener: UnixListener) -> io::Result<UnixStream> {
    loop {
        let (client, _) = listener.accept().await?;
        if client.peer_cred()?.pid() == Some(std::process::id().cast_signed()) {
            return Ok(client);
        }
    }
}

/// Connects to the server, and forwards its greeting and, over TLS, the client's response.
async fn secure(client: &mut UnixStream, address: &str, tls: &Connector) -> io::Result<Stream> {
    let mut server = TcpStream::connect(address).await?;
    server.set_nodelay(true)?;
    let (number, greeting) = receive(&mut server).await?;
    if !offers_tls(&greeting) && greeting.first() != Some(&ERROR) {
        return Err(io::Error::other("the server does not offer TLS"));
    }
    send(client, number, &greeting).await?;
    let (_, mut response) = receive(client).await?;
    let request =
        response.get_mut(..32).ok_or_else(|| protocol_error("a login that is too short"))?;
    request[1] |= SSL;
    send(&mut server, 1, request).await?;
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let mut server = tls.secure(server, host).await?;
    send(&mut server, 2, &response).await?;
    Ok(server)
}

/// Whether a server's greeting has the capability for TLS.
pub(crate) fn offers_tls(greeting: &[u8]) -> bool {
    // After the server's version: the id of the connection, and 9 bytes of the challenge.
    let capabilities = greeting.iter().position(|byte| *byte == 0).map(|end| end + 14);
    capabilities.and_then(|at| greeting.get(at + 1)).is_some_and(|flags| flags & SSL != 0)
}

/// Forwards the rest of the login, then all data, until one side closes its connection.
async fn forward(client: &mut UnixStream, server: Stream) -> io::Result<()> {
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = tokio::io::split(server);
    let requests = async {
        loop {
            let (number, packet) = receive(&mut from_client).await?;
            // Each command begins with number 0.
            if number == 0 {
                send(&mut to_server, 0, &packet).await?;
                return tokio::io::copy(&mut from_client, &mut to_server).await;
            }
            send(&mut to_server, number.wrapping_add(1), &packet).await?;
        }
    };
    let responses = async {
        loop {
            let (number, packet) = receive(&mut from_server).await?;
            send(&mut to_client, number.wrapping_sub(1), &packet).await?;
            if matches!(packet.first(), Some(&(OK | ERROR))) {
                return tokio::io::copy(&mut from_server, &mut to_client).await;
            }
        }
    };
    let ended = tokio::select! {
        ended = requests => ended,
        ended = responses => ended,
    };
    ended.map(drop)
}

/// The number and the content of the next packet, which is shorter than 16 MiB.
async fn receive(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<(u8, Vec<u8>)> {
    let header = stream.read_u32_le().await?;
    let mut packet = vec![0; (header & 0xff_ffff) as usize];
    stream.read_exact(&mut packet).await?;
    Ok((header.to_le_bytes()[3], packet))
}

async fn send(stream: &mut (impl AsyncWrite + Unpin), number: u8, packet: &[u8]) -> io::Result<()> {
    stream.write_all(&[&packet.len().to_le_bytes()[..3], &[number], packet].concat()).await?;
    stream.flush().await
}

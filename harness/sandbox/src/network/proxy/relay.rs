//! [`Relay`]: accepts connections from one party to one node's port, and forwards them.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::Interest;
use tokio::net::{TcpListener as Listener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::connections::Connections;
use super::gate::{Gates, Waited};
use super::http::HttpConnection;
use super::pump::{ConnectionEnd, Pump};
use crate::network::loopback::Slice;
use crate::network::{HalfOpen, NetworkError, Party};
use crate::{sockets, task};

/// The maximum number of connections per relay; more wait to be accepted.
const MAX_CONNECTIONS: usize = 4096;
/// The longest time for which Linux delays an acknowledgement, with a margin.
const MAX_ACK_DELAY: Duration = Duration::from_millis(250);

/// The relay from one party to one port of one node.
#[derive(Clone, Debug)]
pub(super) struct Relay {
    /// The address that the node listens on.
    pub(super) node: SocketAddr,
    /// The link from the party to the node.
    pub(super) forth: usize,
    /// The link from the node to the party.
    pub(super) back: usize,
    /// The party and the node.
    pub(super) parties: [Party; 2],
    pub(super) connections: Arc<Connections>,
    /// The policies of all links.
    pub(super) gates: Arc<Gates>,
    /// Reserves the loopback addresses as long as a relay listens on one.
    pub(super) _slice: Arc<Slice>,
}

impl Relay {
    /// Forwards the connections to `listener` until the runtime ends.
    pub(super) fn start(self, listener: TcpListener, on: &Handle) -> Result<(), NetworkError> {
        let _inside = on.enter();
        let listener = listener
            .set_nonblocking(true)
            .and_then(|()| Listener::from_std(listener))
            .map_err(|error| NetworkError(format!("cannot start a relay: {error}")))?;
        on.spawn(task::boxed(self.serve(listener)));
        Ok(())
    }

    /// `listener` is closed before `self` is dropped.
    async fn serve(self, listener: Listener) {
        let room = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        // The semaphore is never closed, so there is always another permit.
        while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
            match listener.accept().await {
                Ok((near, opener)) => {
                    let relay = self.clone();
                    task::spawn(async move {
                        relay.carry(near, opener).await;
                        drop(permit);
                    });
                }
                Err(error) => {
                    // Most likely the process is out of file descriptors, and other connections
                    // must end first.
                    tracing::warn!(node = %self.node, %error, "a relay cannot accept");
                    sleep(Duration::from_millis(50)).await;
                }
            }
        }
    }

    async fn carry(&self, mut near: TcpStream, opener: SocketAddr) {
        // A handshake needs both directions. If the client gives up during a cut, the node receives
        // no connection.
        match self.gates.wait(&[self.forth, self.back]).await {
            Waited::Refused => return reset(&near),
            Waited::Held if is_closed(&near).await => return,
            Waited::Held | Waited::Not => {}
        }
        let mut far = match TcpStream::connect(self.node).await {
            Ok(far) => far,
            Err(error) => {
                tracing::debug!(node = %self.node, %error, "no process listens behind the relay");
                return reset(&near);
            }
        };
        let _ = (near.set_nodelay(true), far.set_nodelay(true));
        let connection = Mutex::new(HttpConnection::new());
        let Ok(ends) = self.ends(opener, &near, &far) else {
            return [near, far].iter().for_each(reset);
        };
        let loss = self.connections.add(ends);
        let ((near_read, near_write), (far_read, far_write)) = (near.split(), far.split());
        let (forth, back) = Pump::pair(&self.gates, (self.forth, self.back), &connection);
        let pumping = async {
            tokio::try_join!(forth.run(near_read, far_write), back.run(far_read, near_write))
        };
        tokio::select! {
            biased;
            Ok(vanished) = loss => {
                let peer = 1 - vanished;
                if [&forth, &back][peer].has_delivered_all() {
                    next_segment([&near, &far][peer], ends[peer]).await;
                }
                self.gates.wait(&[self.forth, self.back]).await;
                [&near, &far].into_iter().for_each(reset);
            }
            over = pumping => {
                self.connections.remove(ends);
                match over {
                    Ok(_) => {}
                    Err(ConnectionEnd::Ended) => reset(&far),
                    Err(ConnectionEnd::Reset) => [&near, &far].into_iter().for_each(reset),
                }
            }
        }
    }

    /// The sockets of the party and of the node.
    fn ends(
        &self,
        opener: SocketAddr,
        near: &TcpStream,
        far: &TcpStream,
    ) -> io::Result<[HalfOpen; 2]> {
        Ok([
            HalfOpen { party: self.parties[0], local: opener, remote: near.local_addr()? },
            HalfOpen { party: self.parties[1], local: self.node, remote: far.local_addr()? },
        ])
    }
}

/// Waits until the peer of a lost connection sends anything. The relay's kernel answers keepalives
/// unnoticed, so their time is read from the peer's socket.
async fn next_segment(stream: &TcpStream, end: HalfOpen) {
    let keepalive = async {
        // Until its last data is acknowledged, a socket shows another timer.
        sleep(MAX_ACK_DELAY).await;
        let table = task::spawn_blocking(|| sockets::table(sockets::OWN, "tcp")).await;
        let mut sockets = table.into_iter().flatten().flatten();
        if let Some(socket) = sockets.find(|it| (it.local, it.remote) == (end.local, end.remote)) {
            sleep(socket.keepalive.unwrap_or(Duration::MAX)).await;
        }
    };
    let mut byte = [0];
    tokio::select! {
        _ = stream.peek(&mut byte) => {}
        () = keepalive => {}
    }
}

/// Whether the party has already closed the connection.
async fn is_closed(near: &TcpStream) -> bool {
    tokio::select! {
        biased;
        ready = near.ready(Interest::READABLE) => ready.is_ok_and(|ready| ready.is_read_closed()),
        () = std::future::ready(()) => false,
    }
}

/// Makes the stream send a reset when it closes.
fn reset(stream: &TcpStream) {
    if let Err(error) = stream.set_zero_linger() {
        tracing::debug!(%error, "a connection cannot be reset");
    }
}

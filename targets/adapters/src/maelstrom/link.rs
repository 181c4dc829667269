//! [`Links`]: messages to the other nodes.
//!
//! Each message is a separate datagram, so that loss, delay, duplicates, reordering and partitions
//! have the same effect as in a network of messages: a lost message stays lost, and nothing is
//! resent. [`Pace`] limits the rate of datagrams. A message too long for one, and every message
//! where the network forwards only streams (`proxy`), goes over TCP; a message that cannot be
//! written at once is dropped.
//!
//! A datagram begins with a line of its own: `m NUMBER` for a message, `M NUMBER` for one that
//! requests an acknowledgement, `a NUMBER` for the acknowledgement. A restarted stand-in starts
//! again with number 1, so an acknowledgement for its previous process, which it may mistake for
//! its own, only lets it send a little faster.
//!
//! No crate is used, because a reliable transport would hide the faults that these links must show.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_sandbox::task;
use nix::sys::socket::{getsockopt, setsockopt, sockopt};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpStream, UdpSocket};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::lines::{Pipe, PipeReader, pipe};
use super::pace::Pace;

/// A message with more bytes than this is too long for a datagram.
const MAX_DATAGRAM: usize = 60_000;
/// The requested size of a socket's receive buffer, in bytes; the kernel may reduce it.
const RECEIVE_BUFFER: usize = 4 << 20;
/// The divisor for the part of the buffer that all other nodes together may fill. The kernel counts
/// overhead as well, and acknowledgements need room, too.
const WINDOW_DIVISOR: usize = 3;
/// The upper limit for that part: about the capacity of network interfaces.
const MAX_WINDOW: usize = 800 << 10;
/// How long a message waits for the acknowledgement of earlier ones.
const ACK_TIMEOUT: Duration = Duration::from_secs(1);
/// How long connecting a stream or writing a message may take.
const STREAM_TIMEOUT: Duration = Duration::from_secs(1);

/// The transport of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Transport {
    /// One datagram per message.
    #[value(name = "udp")]
    Datagrams,
    /// Over TCP.
    #[value(name = "tcp")]
    Streams,
}

/// The links to all other nodes.
pub(super) struct Links {
    links: BTreeMap<String, Link>,
}

/// The link to one node.
struct Link {
    messages: Pipe,
    at: SocketAddr,
    flow: Arc<Flow>,
}

#[derive(Debug)]
struct Flow {
    pace: Mutex<Pace>,
    acknowledged: Notify,
}

impl Flow {
    fn pace(&self) -> MutexGuard<'_, Pace> {
        self.pace.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Links {
    /// Starts the links to these nodes, from `socket` if messages are datagrams.
    pub(super) fn start(
        peers: &BTreeMap<String, SocketAddr>,
        socket: Option<&Arc<UdpSocket>>,
    ) -> Links {
        // All nodes have the same kernel, so the others' sockets have the same capacity as this
        // one.
        let whole = socket.map_or(0, |socket| room(socket) / WINDOW_DIVISOR).min(MAX_WINDOW);
        let window = whole / peers.len().max(1);
        let link = |(name, at): (&String, &SocketAddr)| {
            let (messages, outlet) = pipe();
            let flow = Flow { pace: Mutex::new(Pace::new(window)), acknowledged: Notify::new() };
            let flow = Arc::new(flow);
            match socket {
                Some(socket) => {
                    let (long, streamed) = pipe();
                    task::spawn(stream(streamed, *at));
                    let (socket, flow) = (socket.clone(), flow.clone());
                    task::spawn(datagrams(outlet, socket, *at, flow, long));
                }
                None => drop(task::spawn(stream(outlet, *at))),
            }
            (name.clone(), Link { messages, at: *at, flow })
        };
        Links { links: peers.iter().map(link).collect() }
    }

    /// Whether there is a node of this name.
    pub(super) fn has(&self, name: &str) -> bool {
        self.links.contains_key(name)
    }

    /// Sends a message; `false` if too many are waiting already, and it is lost.
    pub(super) fn send(&self, to: &str, line: Vec<u8>) -> bool {
        self.links.get(to).is_some_and(|link| link.messages.put(line))
    }

    /// Processes a datagram: returns the message in it, if it has one.
    pub(super) async fn receive<'a>(
        &self,
        socket: &UdpSocket,
        from: SocketAddr,
        datagram: &'a [u8],
    ) -> Option<&'a [u8]> {
        let (word, number, rest) = split_datagram(datagram)?;
        let link = self.links.values().find(|link| link.at == from)?;
        match word {
            "a" => {
                link.flow.pace().arrived(number);
                link.flow.acknowledged.notify_one();
                return None;
            }
            "M" => {
                // If the acknowledgement cannot be sent, the sender waits a little.
                let output = socket.send_to(format!("a {number}\n").as_bytes(), from).await;
                drop(output);
            }
            "m" => {}
            _ => return None,
        }
        Some(rest)
    }
}

/// The type and the number in the first line of a datagram, and the message after it.
pub(super) fn split_datagram(datagram: &[u8]) -> Option<(&str, u64, &[u8])> {
    let end = datagram.iter().position(|byte| *byte == b'\n')?;
    let (word, number) = std::str::from_utf8(&datagram[..end]).ok()?.split_once(' ')?;
    Some((word, number.parse().ok()?, &datagram[end + 1..]))
}

/// Enlarges the receive buffer and returns its size in bytes.
fn room(socket: &UdpSocket) -> usize {
    // The kernel may reject or reduce the size, so the actual one is read back.
    let _ = setsockopt(socket, sockopt::RcvBuf, &RECEIVE_BUFFER);
    let _ = setsockopt(socket, sockopt::RcvBufForce, &RECEIVE_BUFFER);
    getsockopt(socket, sockopt::RcvBuf).unwrap_or(0)
}

/// Sends messages as datagrams; forwards those that are too long for one.
async fn datagrams(
    mut messages: PipeReader,
    socket: Arc<UdpSocket>,
    to: SocketAddr,
    flow: Arc<Flow>,
    long: Pipe,
) {
    while let Some(line) = messages.next().await {
        if line.len() > MAX_DATAGRAM {
            // A message that finds no room is lost, like any message that cannot be sent.
            long.put(line);
            continue;
        }
        let room = async {
            while !flow.pace().has_room(line.len()) {
                flow.acknowledged.notified().await;
            }
        };
        if timeout(ACK_TIMEOUT, room).await.is_err() {
            flow.pace().give_up();
        }
        let (number, requests_ack) = flow.pace().send(line.len());
        let mut datagram =
            format!("{} {number}\n", if requests_ack { "M" } else { "m" }).into_bytes();
        datagram.extend_from_slice(&line);
        // A datagram that the kernel rejects is lost, like one that is dropped by the network.
        drop(socket.send_to(&datagram, to).await);
    }
}

/// Writes messages to a stream, which is opened again when it breaks. A message that cannot be
/// written at once is dropped, and so are those waiting behind it.
async fn stream(mut messages: PipeReader, to: SocketAddr) {
    let mut stream: Option<TcpStream> = None;
    while let Some(line) = messages.next().await {
        if stream.is_none() {
            stream = timeout(STREAM_TIMEOUT, connect(to)).await.ok().and_then(Result::ok);
        }
        let written = match &mut stream {
            Some(open) => {
                matches!(timeout(STREAM_TIMEOUT, open.write_all(&line)).await, Ok(Ok(())))
            }
            None => false,
        };
        if !written {
            stream = None;
            messages.clear();
        }
    }
}

async fn connect(to: SocketAddr) -> std::io::Result<TcpStream> {
    let mut stream = TcpStream::connect(to).await?;
    stream.set_nodelay(true)?;
    stream.write_all(b"peer\n").await?;
    Ok(stream)
}

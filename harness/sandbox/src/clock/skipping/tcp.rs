//! [`Connections`]: whether TCP has something to deliver. It may then wait for a delayed acknowledgement or a
//! retransmission, whose timers keep the true time.
//!
//! Both ends of each connection are in the run. So data counts as delivered when the peer has received it,
//! which is up to 40 ms before it is acknowledged.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use nix::sched::{CloneFlags, setns};
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, send, socket,
};

use crate::network::Party;
use crate::owner::on_own_thread;

/// Unlike `SOCK_DIAG_BY_FAMILY`, this request lists IPv4 and IPv6 in one pass over the kernel's table.
const TCPDIAG_GETSOCK: u16 = 18;
const INET_DIAG_INFO: u16 = 2;
const HEADER: usize = 16;
/// The sizes of `struct inet_diag_req` and `struct inet_diag_msg`.
const REQUEST: usize = 60;
const MESSAGE: usize = 72;

// The states of TCP, and the timers of sock_diag(7).
const SYN_SENT: u8 = 2;
const SYN_RECV: u8 = 3;
const HAS_SENT_FIN: [u8; 3] = [4, 9, 11];
const TIME_WAIT: u32 = 6;
const CLOSE: u32 = 7;
const LISTEN: u32 = 10;
const KEEPALIVE: u8 = 2;
const WINDOW_PROBE: u8 = 4;

/// One end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    pub(super) party: Party,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
    state: u8,
    timer: u8,
    expires: Duration,
    /// The bytes that are not acknowledged, and those of them that were not yet sent.
    queued: u32,
    unsent: u32,
    /// The bytes since the start of the connection.
    sent: u64,
    received: u64,
}

impl End {
    /// The time until its next keepalive.
    pub(super) fn keepalive(&self) -> Option<Duration> {
        (self.timer == KEEPALIVE).then_some(self.expires)
    }

    /// Whether it has something that its peer could receive, but has not.
    pub(super) fn is_sending(&self, peer: Option<&End>) -> bool {
        if [SYN_SENT, SYN_RECV].contains(&self.state) {
            return true;
        }
        // With that timer, the peer does not read.
        if self.queued == 0 || self.timer == WINDOW_PROBE {
            return false;
        }
        let sent = self.sent + u64::from(HAS_SENT_FIN.contains(&self.state));
        self.unsent > 0 || peer.is_none_or(|peer| peer.received < sent)
    }
}

/// See the [module](self).
pub(super) struct Connections {
    sockets: Vec<(Party, OwnedFd)>,
    buffer: Vec<u8>,
}

impl Connections {
    /// Those of parties with these network namespaces.
    pub(super) fn new(namespaces: &[(Party, BorrowedFd<'_>)]) -> io::Result<Connections> {
        let open = |(party, namespace): &(Party, BorrowedFd<'_>)| {
            setns(namespace, CloneFlags::CLONE_NEWNET)?;
            Ok((*party, diagnostics()?))
        };
        let sockets = on_own_thread(|| namespaces.iter().map(open).collect())?;
        Ok(Connections { sockets, buffer: vec![0; 1 << 15] })
    }

    /// All ends, by their party, their address and that of their peer.
    pub(super) fn ends(&mut self) -> io::Result<BTreeMap<(SocketAddr, SocketAddr, Party), End>> {
        let mut ends = BTreeMap::new();
        for (party, socket) in &self.sockets {
            list(socket, &mut self.buffer, |message| {
                if let Some(end) = parse(*party, message) {
                    ends.insert((end.local, end.remote, end.party), end);
                }
            })?;
        }
        Ok(ends)
    }
}

/// Whether the kernel lists sockets in this way.
pub(super) fn probe() -> io::Result<()> {
    list(&diagnostics()?, &mut vec![0; 1 << 15], |_| {})
}

fn diagnostics() -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC;
    Ok(socket(AddressFamily::Netlink, SockType::Raw, flags, SockProtocol::NetlinkSockDiag)?)
}

fn list(socket: &OwnedFd, buffer: &mut [u8], mut visit: impl FnMut(&[u8])) -> io::Result<()> {
    // `struct nlmsghdr`, and `struct inet_diag_req`.
    let mut request = [0; HEADER + REQUEST];
    let states: u32 = !(1 << TIME_WAIT | 1 << CLOSE | 1 << LISTEN);
    request[..4].copy_from_slice(&((HEADER + REQUEST) as u32).to_ne_bytes());
    request[4..6].copy_from_slice(&TCPDIAG_GETSOCK.to_ne_bytes());
    request[6..8].copy_from_slice(&((libc::NLM_F_REQUEST | libc::NLM_F_DUMP) as u16).to_ne_bytes());
    request[19] = 1 << (INET_DIAG_INFO - 1);
    request[68..72].copy_from_slice(&(states & 0xfff).to_ne_bytes());
    send(socket.as_raw_fd(), &request, MsgFlags::empty())?;
    loop {
        let length = recv(socket.as_raw_fd(), buffer, MsgFlags::empty())?;
        let mut rest = &buffer[..length];
        while !rest.is_empty() {
            let size = field(rest, 0).map_or(0, u32::from_ne_bytes) as usize;
            let body = rest.get(HEADER..size).ok_or(io::ErrorKind::InvalidData)?;
            if field(rest, 4).map(u16::from_ne_bytes) != Some(TCPDIAG_GETSOCK) {
                // The end of the list and an error both have an error number.
                return match field(body, 0).map_or(0, i32::from_ne_bytes) {
                    0 => Ok(()),
                    errno => Err(io::Error::from_raw_os_error(-errno)),
                };
            }
            visit(body);
            rest = rest.get(size.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

fn parse(party: Party, message: &[u8]) -> Option<End> {
    let [family, state, timer] = field(message, 0)?;
    let address = |port: usize, ip: usize| {
        let ip = match i32::from(family) {
            libc::AF_INET => IpAddr::from(field::<4>(message, ip)?),
            _ => IpAddr::from(field::<16>(message, ip)?).to_canonical(),
        };
        Some(SocketAddr::new(ip, u16::from_be_bytes(field(message, port)?)))
    };
    let info = tcp_info(message.get(MESSAGE..)?).unwrap_or_default();
    let bytes = |at| field(info, at).map_or(0, u64::from_ne_bytes);
    Some(End {
        party,
        local: address(4, 8)?,
        remote: address(6, 24)?,
        state,
        timer,
        expires: Duration::from_millis(u32::from_ne_bytes(field(message, 52)?).into()),
        queued: u32::from_ne_bytes(field(message, 60)?),
        // `tcpi_notsent_bytes`, `tcpi_bytes_sent` without `tcpi_bytes_retrans`, and `tcpi_bytes_received`.
        unsent: field(info, 144).map_or(0, u32::from_ne_bytes),
        sent: bytes(200).saturating_sub(bytes(208)),
        received: bytes(128),
    })
}

/// `struct tcp_info`, among the attributes of a message.
fn tcp_info(mut attributes: &[u8]) -> Option<&[u8]> {
    loop {
        let length = usize::from(u16::from_ne_bytes(field(attributes, 0)?));
        let value = attributes.get(4..length)?;
        if u16::from_ne_bytes(field(attributes, 2)?) == INET_DIAG_INFO {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

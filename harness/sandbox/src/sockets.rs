//! The internet sockets of a network namespace and of processes, as /proc lists them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::os::fd::RawFd;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use nix::unistd::Pid;

use crate::{owner, procfs};

/// The folder of the calling thread, which may be in another namespace than its process.
pub(crate) const OWN: &str = "thread-self";
/// The unit of timers.
const TICK: Duration = Duration::from_millis(10);

/// The protocol and the state of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Listening,
    /// The other end has not closed the connection.
    Open,
    /// Any other state of TCP.
    Other,
    Udp,
}

/// A line of `/proc/net/tcp` or `/proc/net/udp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Socket {
    pub(crate) local: SocketAddr,
    /// Its port is 0 unless the socket is connected.
    pub(crate) remote: SocketAddr,
    pub(crate) state: State,
    /// 0 if no process has it.
    pub(crate) inode: u64,
    /// The user who has created it.
    pub(crate) user: u32,
    /// The time until its next keepalive.
    pub(crate) keepalive: Option<Duration>,
}

/// The sockets of `tcp` or `udp` in the namespace of the process with this folder.
pub(crate) fn table(process: &str, protocol: &str) -> io::Result<Vec<Socket>> {
    let read = |suffix| fs::read_to_string(format!("/proc/{process}/net/{protocol}{suffix}"));
    // A kernel may lack IPv6.
    let text = read("")? + &read("6").unwrap_or_default();
    Ok(text.lines().filter_map(|line| socket(line, protocol == "udp")).collect())
}

/// The sockets that these processes have open, by their inodes.
///
/// # Errors
/// If one of them may not be inspected.
pub(crate) fn descriptors(pids: &[Pid]) -> io::Result<BTreeMap<u64, (Pid, RawFd)>> {
    let socket = |link: &Path, target: &Path| {
        let inode = target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?;
        Some((inode.parse::<u64>().ok()?, link.file_name()?.to_str()?.parse::<RawFd>().ok()?))
    };
    let mut found = BTreeMap::new();
    for &pid in pids {
        for (link, target) in owner::inspect(pid, || procfs::descriptors(pid))? {
            if let Some((inode, fd)) = socket(&link, &target) {
                found.insert(inode, (pid, fd));
            }
        }
    }
    Ok(found)
}

/// The ports that the kernel gives to sockets whose program chooses none.
pub(crate) fn ephemeral_ports() -> io::Result<RangeInclusive<u16>> {
    let text = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range")?;
    let mut ports = text.split_whitespace().map(str::parse);
    match (ports.next(), ports.next()) {
        (Some(Ok(first)), Some(Ok(last))) => Ok(first..=last),
        _ => Err(io::Error::other(format!("ip_local_port_range is {text:?}"))),
    }
}

fn socket(line: &str, is_udp: bool) -> Option<Socket> {
    let fields: Vec<&str> = line.split_whitespace().take(10).collect();
    let [_, local, remote, state, _, timer, _, user, _, inode] = fields[..] else { return None };
    let inode = inode.parse().ok()?;
    let state = match state {
        _ if is_udp => State::Udp,
        "0A" => State::Listening,
        // ESTABLISHED, and FIN_WAIT2 after a `shutdown`.
        "01" | "05" if inode != 0 => State::Open,
        _ => State::Other,
    };
    let ticks = timer.strip_prefix("02:").and_then(|ticks| u32::from_str_radix(ticks, 16).ok());
    let keepalive = ticks.map(|ticks| TICK * ticks);
    let user = user.parse().ok()?;
    Some(Socket { local: address(local)?, remote: address(remote)?, state, inode, user, keepalive })
}

/// The kernel prints an address as words of 32 bits in the byte order of the machine.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..ip.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let short = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = short.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from)).ok()?;
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

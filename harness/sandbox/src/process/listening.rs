//! The addresses on which the processes of a node listen.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr};

use danso_vocab::compact::CompactCollect;
use nix::unistd::Pid;

use crate::procfs;

/// The state of a listening socket in `/proc/net/tcp`.
const LISTEN: &str = "0A";

/// The TCP addresses of a process and its descendants; `None` if they cannot be read.
pub fn listening(root: Pid) -> Option<BTreeSet<SocketAddr>> {
    let mut files = BTreeSet::new();
    for pid in procfs::below(root).into_iter().chain([root]) {
        let open = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten();
        files.extend(open.filter_map(|entry| fs::read_link(entry.path()).ok()));
    }
    let table = |name| fs::read_to_string(format!("/proc/{root}/net/{name}")).ok();
    let tables = table("tcp")? + &table("tcp6").unwrap_or_default();
    let own = tables.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let name = format!("socket:[{}]", fields.get(9)?);
        address(fields[1])
            .filter(|_| fields[3] == LISTEN && files.contains(std::path::Path::new(&name)))
    });
    Some(own.collect_set())
}

/// The kernel prints an address as words of 32 bits in the byte order of the machine.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..ip.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let short = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = short.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from)).ok()?;
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

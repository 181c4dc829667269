//! Groups, by which the packet filter identifies the owner of a socket.
//!
//! Groups and not users: a node that runs as another user could not read its program or data if
//! only their owner may, and the files it writes would belong to a user that does not exist. A
//! separate group removes no permissions from a node.

use std::fs;

use nix::errno::Errno;
use nix::unistd::{Gid, getegid, setfsgid};

/// The preferred range of group IDs, which are normally unassigned, and the fallback for user
/// namespaces that do not map it.
const HIGH: u32 = 0x7000_0000;
const LOW: u32 = 20_000;
/// The size of the range: 174 slices of loopback, 256 parties each.
const WIDTH: u32 = 174 * 256;

/// The first group of the range.
pub(super) fn first() -> u32 {
    let map = fs::read_to_string("/proc/self/gid_map").unwrap_or_default();
    if maps(&map, HIGH) { HIGH } else { LOW }
}

/// Whether `map`, the contents of a `gid_map` file, contains the whole range that starts with
/// `first`.
fn maps(map: &str, first: u32) -> bool {
    map.lines().any(|line| {
        let mut numbers = line.split_whitespace().map(|n| n.parse::<u64>().unwrap_or(0));
        let (inside, _, length) = (numbers.next(), numbers.next(), numbers.next());
        let (inside, length) = (inside.unwrap_or(u64::MAX), length.unwrap_or(0));
        inside <= first.into() && inside.saturating_add(length) >= u64::from(first + WIDTH)
    })
}

/// The group of all sockets that were not assigned another one.
pub(super) fn own() -> u32 {
    getegid().as_raw()
}

/// Makes all sockets that this thread creates from now on belong to `group`.
///
/// # Errors
/// If this process may not change its groups.
pub(super) fn enter(group: u32) -> Result<(), Errno> {
    setfsgid(Gid::from_raw(group));
    // `setfsgid` returns only the previous group, so a second call with an invalid group reads the
    // result.
    if setfsgid(Gid::from_raw(u32::MAX)).as_raw() == group { Ok(()) } else { Err(Errno::EPERM) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_must_be_mapped_as_a_whole() {
        assert!(maps("         0          0 4294967295\n", HIGH));
        assert!(!maps("0 100000 65536\n", HIGH) && maps("0 100000 65536\n", LOW));
        assert!(!maps("1000 1000 1\n", LOW) && !maps("", LOW));
    }
}

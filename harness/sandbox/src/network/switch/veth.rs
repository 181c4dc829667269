//! One end of the switch as a veth pair, for users who may create namespaces but not open
//! `/dev/net/tun`: the far end is the party's interface; at the near end a packet socket reads and
//! writes Ethernet frames.
//!
//! All far ends have the same hardware address and do not resolve addresses, so that a frame from
//! one of them is valid for any other without changes.

use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, setsockopt, socket, sockopt};

use super::address::Addresses;
use super::failure::{Failure, Step};
use super::namespace::Namespace;
use super::netlink::{InterfaceConfig, Socket, index};
use super::{INTERFACE, MTU};

/// A locally administered address.
const MAC: [u8; 6] = [2, 0, 0, 0, 0, 1];
/// The buffer size of a port in each direction in bytes, where the machine allows that much.
const BUFFER: usize = 16 << 20;

/// From `linux/if_packet.h`, not in libc: ignore packets that this machine sends on the interface.
const PACKET_IGNORE_OUTGOING: libc::c_int = 23;

/// Creates the pair between `near`, the switch's own namespace, and `far`. Returns the packet
/// socket, and the reason if the far end has no IPv6 address. `number` makes the names of the near
/// ends unique.
pub(super) fn create(
    near: &Namespace,
    far: &Namespace,
    number: usize,
    addresses: Addresses,
) -> Result<(OwnedFd, Option<Failure>), Failure> {
    let name = format!("port{number}");
    near.run(|| Socket::open()?.add_veth(&name, INTERFACE, MAC, far.as_fd()))?;
    let shape = InterfaceConfig { mtu: Some(MTU), queue: None, no_arp: true };
    // The near end must come up first. The end that comes up first has no carrier until a kernel
    // thread, which may be delayed, updates its state, and loses the packets it sends until then.
    // That does not affect the near end's socket.
    let fd = near.run(|| {
        Socket::open()?.bring_up(&name, shape)?;
        packets(index(&name)?)
    })?;
    let no_ipv6 = far.run(|| {
        let socket = Socket::open()?;
        socket.bring_up(INTERFACE, shape)?;
        socket.add_addresses(INTERFACE, addresses)
    })?;
    Ok((fd, no_ipv6))
}

/// Opens a packet socket on one interface, with the header that allows super-packets.
fn packets(interface: u32) -> Result<OwnedFd, Failure> {
    let failed = |e| Step::PacketSocket.failed(e);
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let fd = socket(AddressFamily::Packet, SockType::Raw, flags, None).map_err(failed)?;
    for option in [libc::PACKET_VNET_HDR, libc::PACKET_QDISC_BYPASS, PACKET_IGNORE_OUTGOING] {
        switch_on(&fd, option).map_err(failed)?;
    }
    // Only root may exceed the machine's limit; other users get at most the limit.
    if setsockopt(&fd, sockopt::RcvBufForce, &BUFFER).is_err() {
        setsockopt(&fd, sockopt::RcvBuf, &BUFFER).map_err(failed)?;
    }
    if setsockopt(&fd, sockopt::SndBufForce, &BUFFER).is_err() {
        setsockopt(&fd, sockopt::SndBuf, &BUFFER).map_err(failed)?;
    }
    bind(&fd, interface).map_err(failed)?;
    Ok(fd)
}

fn switch_on(fd: &OwnedFd, option: libc::c_int) -> Result<(), Errno> {
    let on: libc::c_int = 1;
    // SAFETY: the descriptor is open, and pointer and length describe `on`, which outlives the
    // call.
    let done = unsafe {
        libc::setsockopt(
            fd.as_raw_fd(),
            libc::SOL_PACKET,
            option,
            (&raw const on).cast(),
            size_of_val(&on) as libc::socklen_t,
        )
    };
    Errno::result(done).map(drop)
}

fn bind(fd: &OwnedFd, interface: u32) -> Result<(), Errno> {
    let address = libc::sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: (libc::ETH_P_ALL as u16).to_be(),
        sll_ifindex: interface as libc::c_int,
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 0,
        sll_addr: [0; 8],
    };
    // SAFETY: the descriptor is open, and pointer and length describe `address`, which outlives
    // the call.
    let done = unsafe {
        libc::bind(
            fd.as_raw_fd(),
            (&raw const address).cast(),
            size_of_val(&address) as libc::socklen_t,
        )
    };
    Errno::result(done).map(drop)
}

//! [`Ruleset`]: the table of this network in the kernel's packet filter.
//!
//! A rule can identify the sender of a packet only where the packet is sent, by the group of its
//! socket, and only while the socket has an owner. So the first packet of a connection records in
//! the map `flows` who opened the connection, by its addresses and ports. Every later packet, in
//! either direction, with or without an owner, is identified by its addresses and ports. Policies
//! apply where packets *arrive*: if a packet is dropped where it is sent, the sender gets an error
//! or immediately tries again.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::{Mutex, PoisonError};

use nix::errno::Errno;

use super::message::{ELEMENT, MessageType, Messages, find};
use super::program::{COUNTER, End, Program, Verdict, go_to, program, value};
use super::socket::Socket;
use crate::network::{Block, Link, Policy};

/// The opener of each connection, by addresses and ports.
const FLOWS: &str = "flows";
/// Every group, paired with itself.
const SAME: &str = "same";
/// The chain for packets from the opener, by the opener's group and the address it connected to.
const ORIGINAL: &str = "forth";
/// The chain for packets to the opener, by the same key.
const REPLY: &str = "back";
const SENT: &str = "sent";
const ARRIVED: &str = "arrived";

/// How long an entry is kept without packets, in milliseconds.
const FLOW_TIMEOUT_MS: u64 = 86_400_000;
/// The maximum number of recorded connections: more than there are ports.
const MAX_FLOWS: u32 = 1 << 20;
/// The longest packet on loopback in bytes: the allowed burst must not be smaller.
const MAX_PACKET_BYTES: u32 = 65_536;

/// `NFT_TABLE_F_OWNER`: the kernel deletes the table when the socket that created it closes.
const OWNED: u32 = 2;
/// `NFT_SET_MAP`, `NFT_SET_TIMEOUT`, `NFT_SET_EVAL`.
const MAP: u32 = 0x8;
const TIMEOUT: u32 = 0x10;
const FROM_RULES: u32 = 0x20;
/// Types as the `nft` program encodes them: address and port, twice; a mark; a mark and an address;
/// two marks.
const ENDS_TYPE: u32 = ((7 << 6 | 13) << 6 | 7) << 6 | 13;
const MARK_TYPE: u32 = 19;
const PAIR_TYPE: u32 = 19 << 6 | 7;
const TWICE_TYPE: u32 = 19 << 6 | 19;
/// `NFT_DATA_VERDICT`.
const VERDICT_TYPE: u32 = 0xffff_ff00;
/// `NF_INET_LOCAL_IN`, `NF_INET_LOCAL_OUT`.
const INPUT: u32 = 1;
const OUTPUT: u32 = 3;

/// A party of the network.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member {
    /// The group its sockets belong to.
    pub(super) group: u32,
    /// The address for connections to it, if it accepts any.
    pub(super) address: Option<Ipv4Addr>,
}

/// A link and its ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct LinkEnds {
    /// The link.
    pub(super) link: Link,
    /// The sender.
    pub(super) from: Member,
    /// The receiver.
    pub(super) to: Member,
}

/// A table in the packet filter. It is deleted when this value is dropped or the process exits.
#[derive(Debug)]
pub(super) struct Ruleset {
    table: String,
    socket: Mutex<Socket>,
}

impl Ruleset {
    /// Creates the table, without faults on any link. `net` is an address in the slice of loopback
    /// that this network uses.
    ///
    /// # Errors
    /// The error of the kernel.
    pub(super) fn create(
        table: String,
        net: Ipv4Addr,
        ways: &[LinkEnds],
    ) -> Result<Ruleset, Errno> {
        let ruleset = Ruleset { table, socket: Mutex::new(Socket::open()?) };
        ruleset.commit(&Messages::batch(|batch| ruleset.lay_out(batch, net, ways)))?;
        Ok(ruleset)
    }

    /// Changes the policies of these links, all at once.
    ///
    /// # Errors
    /// The error of the kernel; then nothing is changed.
    pub(super) fn set(&self, changes: &[(Link, Policy)]) -> Result<(), Errno> {
        if changes.is_empty() {
            return Ok(());
        }
        self.commit(&Messages::batch(|batch| {
            for (link, policy) in changes {
                let chain = chain(*link);
                batch.order(MessageType::DeleteRule, |m| {
                    m.name(1, &self.table);
                    m.name(2, &chain);
                });
                self.policy(batch, &chain, policy);
            }
        }))
    }

    /// The number of packets that passed the link, and of packets that did not.
    ///
    /// # Errors
    /// The error of the kernel.
    pub(super) fn counts(&self, link: Link) -> Result<(u64, u64), Errno> {
        let chain = chain(link);
        let count = |counter: &str| {
            let query = Messages::ask(MessageType::GetObject, |m| {
                m.name(1, &self.table);
                m.name(2, counter);
                m.number(3, COUNTER);
            });
            let socket = self.socket.lock().unwrap_or_else(PoisonError::into_inner);
            socket.ask(&query, |attributes| {
                // NFTA_OBJ_DATA, NFTA_COUNTER_PACKETS.
                let packets = find(find(attributes, 4)?, 2)?;
                Some(u64::from_be_bytes(packets.try_into().ok()?))
            })
        };
        Ok((count(&passed(&chain))?, count(&stopped(&chain))?))
    }

    fn commit(&self, batch: &Messages) -> Result<(), Errno> {
        self.socket.lock().unwrap_or_else(PoisonError::into_inner).commit(batch)
    }

    fn lay_out(&self, batch: &mut Messages, net: Ipv4Addr, ways: &[LinkEnds]) {
        batch.order(MessageType::NewTable, |m| {
            m.name(1, &self.table);
            m.number(2, OWNED);
        });
        self.map(batch, FLOWS, 1, MAP | TIMEOUT | FROM_RULES, |m| {
            m.number(4, ENDS_TYPE);
            m.number(5, 16);
            m.number(6, MARK_TYPE);
            m.number(7, 4);
            m.nested(9, |m| m.number(1, MAX_FLOWS));
            m.long(11, FLOW_TIMEOUT_MS);
        });
        self.map(batch, SAME, 4, 0, |m| {
            m.number(4, TWICE_TYPE);
            m.number(5, 8);
        });
        let groups: BTreeSet<_> = ways.iter().flat_map(|w| [w.from.group, w.to.group]).collect();
        for group in groups {
            self.element(batch, SAME, [group.to_ne_bytes(); 2], |_| {});
        }
        for way in ways {
            let chain = chain(way.link);
            for counter in [passed(&chain), stopped(&chain)] {
                batch.order(MessageType::NewObject, |m| {
                    m.name(1, &self.table);
                    m.name(2, &counter);
                    m.number(3, COUNTER);
                    m.nested(4, |_| {});
                });
            }
            batch.order(MessageType::NewChain, |m| {
                m.name(1, &self.table);
                m.name(3, &chain);
            });
            self.policy(batch, &chain, &Policy::default());
        }
        for (map, id) in [(ORIGINAL, 2), (REPLY, 3)] {
            self.map(batch, map, id, MAP, |m| {
                m.number(4, PAIR_TYPE);
                m.number(5, 8);
                m.number(6, VERDICT_TYPE);
                m.number(7, 4);
            });
        }
        for way in ways {
            let chain = chain(way.link);
            let ends = [(ORIGINAL, way.from, way.to.address), (REPLY, way.to, way.from.address)];
            for (map, opener, called) in ends {
                if let Some(called) = called {
                    // In registers, groups are in native byte order and addresses in network byte
                    // order.
                    let key = [opener.group.to_ne_bytes(), called.octets()];
                    self.element(batch, map, key, |m| go_to(m, 2, &chain));
                }
            }
        }
        self.base(batch, SENT, OUTPUT);
        self.base(batch, ARRIVED, INPUT);
        self.notice(batch, net);
        self.apply(batch, net);
    }

    /// Adds the rules that record who opens a connection.
    fn notice(&self, batch: &mut Messages, net: Ipv4Addr) {
        let tcp = |p: &mut Program<'_>| {
            p.within(End::Destination, net);
            p.protocol(libc::IPPROTO_TCP);
            p.opens();
        };
        // Every datagram may be the first of a flow, unless it is a reply.
        let udp = |p: &mut Program<'_>| {
            p.within(End::Destination, net);
            p.protocol(libc::IPPROTO_UDP);
            p.ends(End::Destination);
            p.unknown(FLOWS);
        };
        for opening in [&tcp as &dyn Fn(&mut Program<'_>), &udp] {
            // Another party used this port before: its entry is outdated.
            self.rule(batch, SENT, |p| {
                opening(p);
                p.ends(End::Source);
                p.known(FLOWS);
                p.is_another(SAME);
                p.forget(FLOWS);
            });
            self.rule(batch, SENT, |p| {
                opening(p);
                p.ends(End::Source);
                p.unknown(FLOWS);
                p.socket_group();
                p.remember(FLOWS);
            });
        }
        // If the kernel failed to add the entry, drop the packet, so that TCP repeats the
        // handshake.
        self.rule(batch, SENT, |p| {
            tcp(p);
            p.ends(End::Source);
            p.unknown(FLOWS);
            p.verdict(Verdict::Drop);
        });
    }

    /// Adds the rules that determine the link of an arriving packet.
    fn apply(&self, batch: &mut Messages, net: Ipv4Addr) {
        for (called, map) in [(End::Destination, ORIGINAL), (End::Source, REPLY)] {
            let caller = if called == End::Source { End::Destination } else { End::Source };
            self.rule(batch, ARRIVED, |p| {
                p.within(called, net);
                p.ends(caller);
                p.known(FLOWS);
                p.refresh(FLOWS);
                p.called(called);
                p.dispatch(map);
            });
        }
    }

    /// Adds the rules of a link.
    fn policy(&self, batch: &mut Messages, chain: &str, policy: &Policy) {
        let (passed, stopped) = (passed(chain), stopped(chain));
        match policy.block {
            Block::Open | Block::Hold => {}
            Block::Drop => return self.drops(batch, chain, &stopped, |_| {}),
            Block::Reject => {
                // A reset that notifies a sender on the opposite link must pass.
                self.rule(batch, chain, |p| {
                    p.protocol(libc::IPPROTO_TCP);
                    p.resets();
                    p.count(&passed);
                    p.verdict(Verdict::Accept);
                });
                self.rule(batch, chain, |p| {
                    p.protocol(libc::IPPROTO_TCP);
                    p.count(&stopped);
                    p.reject(true);
                });
                return self.rule(batch, chain, |p| {
                    p.count(&stopped);
                    p.reject(false);
                });
            }
        }
        if let Some(longest) = policy.longest.and_then(|longest| u16::try_from(longest).ok()) {
            self.drops(batch, chain, &stopped, |p| p.longer(longest));
        }
        if policy.loss.share > 0.0 {
            self.drops(batch, chain, &stopped, |p| p.share(policy.loss.share));
        }
        if let Some(rate) = policy.bandwidth {
            let bytes = (rate / 8).max(1);
            self.drops(batch, chain, &stopped, |p| p.exceeds(bytes, MAX_PACKET_BYTES));
        }
        self.rule(batch, chain, |p| p.count(&passed));
    }

    fn drops(
        &self,
        batch: &mut Messages,
        chain: &str,
        counter: &str,
        which: impl FnOnce(&mut Program<'_>),
    ) {
        self.rule(batch, chain, |p| {
            which(p);
            p.count(counter);
            p.verdict(Verdict::Drop);
        });
    }

    fn rule(&self, batch: &mut Messages, chain: &str, write: impl FnOnce(&mut Program<'_>)) {
        batch.order(MessageType::NewRule, |m| {
            m.name(1, &self.table);
            m.name(2, chain);
            program(m, write);
        });
    }

    /// Adds a chain that the kernel runs for every packet at this hook.
    fn base(&self, batch: &mut Messages, name: &str, hook: u32) {
        batch.order(MessageType::NewChain, |m| {
            m.name(1, &self.table);
            m.name(3, name);
            m.nested(4, |m| {
                m.number(1, hook);
                m.number(2, 0);
            });
            m.number(5, Verdict::Accept as u32);
            m.name(7, "filter");
        });
    }

    fn map(
        &self,
        batch: &mut Messages,
        name: &str,
        id: u32,
        flags: u32,
        shape: impl FnOnce(&mut Messages),
    ) {
        batch.order(MessageType::NewSet, |m| {
            m.name(1, &self.table);
            m.name(2, name);
            m.number(3, flags);
            shape(m);
            m.number(10, id);
        });
    }

    /// Adds an entry to a set or map; `data` writes the value of a map entry.
    fn element(
        &self,
        batch: &mut Messages,
        map: &str,
        key: [[u8; 4]; 2],
        data: impl FnOnce(&mut Messages),
    ) {
        batch.order(MessageType::NewElement, |m| {
            m.name(1, &self.table);
            m.name(2, map);
            m.nested(3, |m| {
                m.nested(ELEMENT, |m| {
                    value(m, 1, key.as_flattened());
                    data(m);
                });
            });
        });
    }
}

fn chain(link: Link) -> String {
    format!("{}_to_{}", link.from, link.to)
}

fn passed(chain: &str) -> String {
    format!("{chain}_passed")
}

fn stopped(chain: &str) -> String {
    format!("{chain}_stopped")
}

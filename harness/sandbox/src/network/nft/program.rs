//! [`Program`]: the expressions of a rule of the packet filter.

use std::net::Ipv4Addr;

use super::message::{ELEMENT, Messages};

/// The 32-bit registers, from `NFT_REG32_00`; 0 is the verdict register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Register(pub(super) u32);

/// The register for verdicts.
const VERDICT: Register = Register(0);
/// Registers 0 to 3: the addresses and ports of a connection, those of its opener first.
pub(super) const ENDS: Register = Register(8);
/// Register 4: the group of the party that opened the connection.
pub(super) const OPENER: Register = Register(12);
/// Register 5, directly after it: the address that the connection was opened to.
pub(super) const CALLED: Register = Register(13);
/// Register 6, for temporary values.
const SCRATCH: Register = Register(14);

/// `NFTA_RULE_EXPRESSIONS` and the attributes of an expression.
const EXPRESSIONS: u16 = 4;
const NAME: u16 = 1;
const DATA: u16 = 2;
/// `NFTA_DATA_VALUE`, `NFTA_DATA_VERDICT`, `NFTA_VERDICT_CODE`, `NFTA_VERDICT_CHAIN`.
const VALUE: u16 = 1;
const DATA_VERDICT: u16 = 2;
const CODE: u16 = 1;
const CHAIN: u16 = 2;

/// `enum nft_payload_bases`.
const NETWORK: u32 = 1;
const TRANSPORT: u32 = 2;
/// `NFT_META_PRIORITY`, `NFT_META_SKGID`, `NFT_META_L4PROTO`.
const PRIORITY: u32 = 2;
const SOCKET_GROUP: u32 = 11;
const PROTOCOL: u32 = 16;

/// `NFT_OBJECT_COUNTER`.
pub(super) const COUNTER: u32 = 1;
/// `NFT_GOTO`.
const GOTO: i32 = -4;
/// The upper bound of the random numbers that the kernel draws.
const MILLION: u32 = 1_000_000;

const SYN: u8 = 0x02;
const RST: u8 = 0x04;
const FIN_SYN_RST_ACK: u8 = 0x17;

/// Comparison operators (`enum nft_cmp_ops`).
#[derive(Clone, Copy)]
enum Compare {
    Equal = 0,
    Less = 2,
    Greater = 4,
}

/// An end of a packet's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The sender.
    Source,
    /// The receiver.
    Destination,
}

impl End {
    fn other(self) -> End {
        match self {
            End::Source => End::Destination,
            End::Destination => End::Source,
        }
    }

    /// The offset of its address in the IP header.
    fn address(self) -> u32 {
        if self == End::Source { 12 } else { 16 }
    }

    /// The offset of its port in the TCP and UDP headers.
    fn port(self) -> u32 {
        if self == End::Source { 0 } else { 2 }
    }
}

/// The decision on a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The packet is dropped.
    Drop = 0,
    /// The packet passes.
    Accept = 1,
}

/// The expressions of a rule. The kernel leaves a rule at the first expression that does not match.
pub(super) struct Program<'a> {
    messages: &'a mut Messages,
}

/// Writes a rule's expressions into its message.
pub(super) fn program(messages: &mut Messages, write: impl FnOnce(&mut Program<'_>)) {
    messages.nested(EXPRESSIONS, |messages| write(&mut Program { messages }));
}

/// Writes the value of a map entry: continue in `chain`.
pub(super) fn go_to(messages: &mut Messages, attribute: u16, chain: &str) {
    messages.nested(attribute, |m| {
        m.nested(DATA_VERDICT, |m| {
            m.bytes(CODE, &GOTO.to_be_bytes());
            m.name(CHAIN, chain);
        });
    });
}

/// Writes a value.
pub(super) fn value(messages: &mut Messages, attribute: u16, bytes: &[u8]) {
    messages.nested(attribute, |m| m.bytes(VALUE, bytes));
}

impl Program<'_> {
    fn expression(&mut self, name: &str, fill: impl FnOnce(&mut Messages)) {
        self.messages.nested(ELEMENT, |m| {
            m.name(NAME, name);
            m.nested(DATA, fill);
        });
    }

    fn payload(&mut self, base: u32, offset: u32, length: u32, into: Register) {
        self.expression("payload", |m| {
            m.number(1, into.0);
            m.number(2, base);
            m.number(3, offset);
            m.number(4, length);
        });
    }

    fn meta(&mut self, key: u32, into: Register) {
        self.expression("meta", |m| {
            m.number(1, into.0);
            m.number(2, key);
        });
    }

    fn mask(&mut self, mask: &[u8]) {
        self.expression("bitwise", |m| {
            m.number(1, SCRATCH.0);
            m.number(2, SCRATCH.0);
            m.number(3, mask.len() as u32);
            value(m, 4, mask);
            value(m, 5, &vec![0; mask.len()]);
        });
    }

    fn compare(&mut self, how: Compare, with: &[u8]) {
        self.expression("cmp", |m| {
            m.number(1, SCRATCH.0);
            m.number(2, how as u32);
            value(m, 3, with);
        });
    }

    /// Matches packets of this protocol.
    pub(super) fn protocol(&mut self, protocol: libc::c_int) {
        self.meta(PROTOCOL, SCRATCH);
        self.compare(Compare::Equal, &[protocol as u8]);
    }

    /// Matches if the address at this end has the same first 16 bits as `like`.
    pub(super) fn within(&mut self, end: End, like: Ipv4Addr) {
        let [first, second, ..] = like.octets();
        self.payload(NETWORK, end.address(), 4, SCRATCH);
        self.mask(&[255, 255, 0, 0]);
        self.compare(Compare::Equal, &[first, second, 0, 0]);
    }

    /// Matches the packet that opens a TCP connection.
    pub(super) fn opens(&mut self) {
        self.payload(TRANSPORT, 13, 1, SCRATCH);
        self.mask(&[FIN_SYN_RST_ACK]);
        self.compare(Compare::Equal, &[SYN]);
    }

    /// Matches TCP resets.
    pub(super) fn resets(&mut self) {
        self.payload(TRANSPORT, 13, 1, SCRATCH);
        self.mask(&[RST]);
        self.compare(Compare::Equal, &[RST]);
    }

    /// Matches IP packets longer than this.
    pub(super) fn longer(&mut self, bytes: u16) {
        self.payload(NETWORK, 2, 2, SCRATCH);
        self.compare(Compare::Greater, &bytes.to_be_bytes());
    }

    /// Matches this fraction of packets; the kernel draws the random numbers.
    pub(super) fn share(&mut self, share: f64) {
        self.expression("numgen", |m| {
            m.number(1, SCRATCH.0);
            m.number(2, MILLION);
            // `NFT_NG_RANDOM`.
            m.number(3, 1);
            m.number(4, 0);
        });
        // Comparisons need big-endian numbers.
        self.expression("byteorder", |m| {
            m.number(1, SCRATCH.0);
            m.number(2, SCRATCH.0);
            m.number(3, 1);
            m.number(4, 4);
            m.number(5, 4);
        });
        let part = (share * f64::from(MILLION)).round() as u32;
        self.compare(Compare::Less, &part.to_be_bytes());
    }

    /// Matches traffic above this rate, except for bursts of up to `burst` bytes.
    pub(super) fn exceeds(&mut self, bytes_per_second: u64, burst: u32) {
        self.expression("limit", |m| {
            m.long(1, bytes_per_second);
            m.long(2, 1);
            m.number(3, burst);
            // The unit is bytes, and the match is inverted: it applies above the limit.
            m.number(4, 1);
            m.number(5, 1);
        });
    }

    /// Matches if the packet's socket is known, and loads its group as that of the opener.
    pub(super) fn socket_group(&mut self) {
        self.meta(SOCKET_GROUP, OPENER);
    }

    /// Matches if the packet's socket is known and is not in the opener's group: the set contains
    /// every group paired with itself.
    pub(super) fn is_another(&mut self, set: &str) {
        self.meta(SOCKET_GROUP, CALLED);
        self.look_up(set, OPENER, None, true);
    }

    /// Loads the packet's addresses and ports, those of the opener first. `caller` says which end
    /// of the packet is the opener.
    pub(super) fn ends(&mut self, caller: End) {
        for (register, end) in [(ENDS, caller), (Register(ENDS.0 + 2), caller.other())] {
            self.payload(NETWORK, end.address(), 4, register);
            self.payload(TRANSPORT, end.port(), 2, Register(register.0 + 1));
        }
    }

    /// Loads the address that the connection was opened to.
    pub(super) fn called(&mut self, end: End) {
        self.payload(NETWORK, end.address(), 4, CALLED);
    }

    /// Matches if `map` contains these addresses and ports, and loads the value as the opener.
    pub(super) fn known(&mut self, map: &str) {
        self.look_up(map, ENDS, Some(SCRATCH), false);
        // The detour through the packet's priority, which has no effect on loopback, is for the
        // `nft` program: it fails on rules whose lookup key is the result of another lookup.
        self.expression("meta", |m| {
            m.number(2, PRIORITY);
            m.number(3, SCRATCH.0);
        });
        self.meta(PRIORITY, OPENER);
    }

    /// Matches if `map` does not contain these addresses and ports.
    pub(super) fn unknown(&mut self, map: &str) {
        self.look_up(map, ENDS, None, true);
    }

    /// Continues in the chain that `map` contains for the opener and the address it connected to.
    pub(super) fn dispatch(&mut self, map: &str) {
        self.look_up(map, OPENER, Some(VERDICT), false);
    }

    fn look_up(&mut self, map: &str, key: Register, into: Option<Register>, inverted: bool) {
        self.expression("lookup", |m| {
            m.name(1, map);
            m.number(2, key.0);
            if let Some(into) = into {
                m.number(3, into.0);
            }
            if inverted {
                m.number(5, 1);
            }
        });
    }

    /// Records in `map` who opened this connection, unless it has an entry.
    pub(super) fn remember(&mut self, map: &str) {
        const ADD: u32 = 0;
        self.change(map, ADD);
    }

    /// Removes the entry of this connection from `map`.
    pub(super) fn forget(&mut self, map: &str) {
        const DELETE: u32 = 2;
        self.change(map, DELETE);
    }

    /// Restarts the timeout of this connection's entry in `map`.
    pub(super) fn refresh(&mut self, map: &str) {
        const UPDATE: u32 = 1;
        self.change(map, UPDATE);
    }

    fn change(&mut self, map: &str, operation: u32) {
        self.expression("dynset", |m| {
            m.name(1, map);
            m.number(3, operation);
            m.number(4, ENDS.0);
            m.number(5, OPENER.0);
        });
    }

    /// Increments a counter.
    pub(super) fn count(&mut self, counter: &str) {
        self.expression("objref", |m| {
            m.number(1, COUNTER);
            m.name(2, counter);
        });
    }

    /// Ends the evaluation with a verdict.
    pub(super) fn verdict(&mut self, verdict: Verdict) {
        self.expression("immediate", |m| {
            m.number(1, VERDICT.0);
            m.nested(2, |m| m.nested(DATA_VERDICT, |m| m.number(CODE, verdict as u32)));
        });
    }

    /// Ends the evaluation and notifies the sender by a reset or by "port unreachable".
    pub(super) fn reject(&mut self, by_reset: bool) {
        const PORT_UNREACHABLE: u8 = 3;
        self.expression("reject", |m| {
            m.number(1, by_reset.into());
            if !by_reset {
                m.bytes(2, &[PORT_UNREACHABLE]);
            }
        });
    }
}

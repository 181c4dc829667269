//! Passes any bytes through all code of the switch that reads or changes packets.

use danso_vocab::Rng;

use super::packet::{Layout, MAX_FRAME_BYTES, VNET_HEADER};
use super::{close, corrupt, reply, segment};

/// Treats `frame` as a `virtio_net_hdr` and an IP packet from a node.
pub fn fuzz(frame: &[u8]) {
    // Ports deliver no other frames.
    if !(VNET_HEADER..=MAX_FRAME_BYTES).contains(&frame.len()) {
        return;
    }
    let is_valid = |frame: &[u8]| Layout::parse(&frame[VNET_HEADER..]).is_some();
    assert!(reply::refusal(frame, VNET_HEADER).is_none_or(|reply| is_valid(&reply)));
    let (mut rng, mut packets) = (Rng::new(0), 0);
    segment::each(frame, VNET_HEADER, &mut Vec::new(), |frame| {
        packets += 1;
        let Some(layout) = Layout::parse(&frame[VNET_HEADER..]) else { return };
        if layout.is_tcp() {
            assert!(is_valid(&reply::abort(frame, VNET_HEADER, layout)));
        }
        if let Some(parts) = close::part(frame, VNET_HEADER, layout) {
            assert!(is_valid(&parts.end) && parts.data.is_none_or(|data| is_valid(&data)));
        }
        let packet = &mut frame[VNET_HEADER..];
        let ports = layout.ports(packet);
        corrupt::flip_and_fix_checksum(packet, layout, &mut rng);
        assert_eq!(layout.ports(packet), ports);
        corrupt::flip(packet, layout, &mut rng);
    });
    assert_eq!(packets, segment::count(frame, VNET_HEADER));
}

#[cfg(test)]
mod tests {
    use super::super::packet::tests::{tcp, udp};
    use super::super::packet::{ACK, FIN};
    use super::*;

    #[test]
    fn mutated_packets_are_handled_without_panic() {
        // The flags, the kind of segmentation, and its size, checksum start and checksum offset.
        let frame = |flags: u8, kind: u8, numbers: [u16; 3], packet: Vec<u8>| {
            [vec![flags, kind, 0, 0], numbers.map(u16::to_ne_bytes).concat(), packet].concat()
        };
        let seeds = [
            frame(0, 0, [0; 3], tcp(4, 1, ACK | FIN, b"payload")),
            frame(1, 0, [0, 40, 16], tcp(6, 1, ACK, b"payload")),
            frame(1, 1, [3, 20, 16], tcp(4, u32::MAX, ACK | FIN, b"payload")),
            frame(1, 4, [3, 40, 16], tcp(6, 1, ACK, b"payload")),
            frame(1, 5, [3, 20, 6], udp(4, b"payload")),
            frame(0, 0, [0; 3], udp(6, b"payload")),
        ];
        danso_vocab::fuzz::mutate(&seeds.each_ref().map(Vec::as_slice), 20_000, fuzz);
    }
}

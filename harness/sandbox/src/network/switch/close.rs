//! Separates the end of a connection from the data before it.

use super::packet::{FIN, Layout, PSH, RST, long, put_long, put_word};
use super::segment::{set_checksum, set_header_checksum};

/// A segment that ends a connection, split into two frames.
pub(super) struct SplitSegment {
    /// The data without the end, if there is any.
    pub(super) data: Option<Vec<u8>>,
    /// The end without data.
    pub(super) end: Vec<u8>,
}

/// Splits the segment in `frame`, if it ends a connection. The IP packet starts at `offset`.
pub(super) fn part(frame: &[u8], offset: usize, layout: Layout) -> Option<SplitSegment> {
    if layout.flags(&frame[offset..]) & (FIN | RST) == 0 {
        return None;
    }
    if layout.length() == 0 {
        return Some(SplitSegment { data: None, end: frame.to_vec() });
    }
    let mut data = frame.to_vec();
    let packet = &mut data[offset..];
    packet[layout.transport + 13] &= !(FIN | RST);
    set_checksum(packet, layout);
    let mut end = frame[..offset + layout.payload].to_vec();
    let packet = &mut end[offset..];
    let sequence = long(packet, layout.transport + 4);
    put_long(packet, layout.transport + 4, sequence.wrapping_add(layout.length() as u32));
    packet[layout.transport + 13] &= !PSH;
    if layout.version == 4 {
        put_word(packet, 2, layout.payload as u16);
        set_header_checksum(packet, layout.transport);
    } else {
        put_word(packet, 4, (layout.payload - 40) as u16);
    }
    set_checksum(packet, Layout { end: layout.payload, ..layout });
    Some(SplitSegment { data: Some(data), end })
}

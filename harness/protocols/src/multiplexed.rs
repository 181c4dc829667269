//! [`Multiplexed`]: finds the frames of a protocol that has several streams on one connection.

use std::collections::VecDeque;
use std::fmt::Debug;

use crate::event::{Event, Reply, Request, Side};
use crate::protocol::{Ids, Progress, Protocol, Stop};
use crate::values::first;

/// A protocol whose frames have headers of a fixed size.
pub(crate) trait FrameDecoder: Debug + Send + Sync {
    /// What the client sends before its first frame.
    const PREFACE: &'static [u8];
    const HEADER_BYTES: usize;
    /// As [`Protocol::may_replicate`].
    const MAY_REPLICATE: bool = false;

    /// Starts a frame, and returns the number of its bytes after `header`.
    fn begin(&mut self, side: Side, header: &[u8]) -> Result<usize, Stop>;

    /// Takes the next of these bytes, at least one.
    fn payload(&mut self, side: Side, bytes: &[u8]) -> Result<(), Stop>;

    /// Ends the frame, which completes at most one request, and any number of replies.
    fn end(&mut self, side: Side, events: &mut Events) -> Result<(), Stop>;

    /// As [`Protocol::is_in_reply`].
    fn is_in_reply(&self, _id: u64) -> bool {
        false
    }
}

/// Collects the events of one frame.
pub(crate) struct Events<'a> {
    ids: &'a mut Ids,
    queue: &'a mut VecDeque<Event>,
}

impl Events<'_> {
    /// Reports `request` with a new id, and returns that.
    pub(crate) fn request(&mut self, request: Request) -> u64 {
        let id = self.ids.next();
        // It comes first, so that no event of the other side can precede it.
        self.queue.push_front(Event::Request(Request { id, ..request }));
        id
    }

    pub(crate) fn reply(&mut self, reply: Reply) {
        self.queue.push_back(Event::Reply(reply));
    }
}

/// Passes the frames of both directions to `D`. The last byte of a frame is consumed with its last
/// event, so that the frame can be held at each of them.
#[derive(Debug, Default)]
pub(crate) struct Multiplexed<D> {
    decoder: D,
    /// The number of bytes of the preface so far.
    preface: usize,
    directions: [Direction; 2],
}

#[derive(Debug, Default)]
struct Direction {
    header: Vec<u8>,
    /// The number of bytes that the frame lacks after its header.
    left: usize,
    /// The unreported events of the latest frame.
    queue: VecDeque<Event>,
}

impl<D: FrameDecoder> Protocol for Multiplexed<D> {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        if side == Side::Client && self.preface < D::PREFACE.len() {
            let expected = first(&D::PREFACE[self.preface..], bytes.len());
            self.preface += expected.len();
            return bytes.starts_with(expected).then_some((expected.len(), None)).ok_or(Stop::Lost);
        }
        let Direction { header, left, queue } = &mut self.directions[side as usize];
        if let Some(event) = queue.pop_front() {
            return Ok((usize::from(queue.is_empty()), Some(event)));
        }
        let missing = D::HEADER_BYTES - header.len();
        let bytes = first(bytes, if missing > 0 { missing } else { *left });
        if missing > 0 {
            header.extend_from_slice(bytes);
            if bytes.len() < missing {
                return Ok((bytes.len(), None));
            }
            *left = self.decoder.begin(side, header)?;
        } else {
            *left -= bytes.len();
            self.decoder.payload(side, bytes)?;
        }
        if *left == 0 {
            header.clear();
            self.decoder.end(side, &mut Events { ids, queue })?;
        }
        let event = queue.pop_front();
        Ok((bytes.len() - usize::from(!queue.is_empty()), event))
    }

    fn is_in_reply(&self, id: u64) -> bool {
        self.decoder.is_in_reply(id)
    }

    fn may_replicate(&self) -> bool {
        D::MAY_REPLICATE
    }
}

/// The value of up to eight bytes in network order.
pub(crate) fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

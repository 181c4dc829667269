//! Passes any bytes through a decoder.

use crate::decoder::Decoder;
use crate::event::{Event, Side};
use crate::name::MAX_NAME;
use crate::values::MAX_VALUES;

/// The byte after which the other side sends.
const TURN: u8 = 0xfe;
/// The byte that makes a following [`TURN`] data. MySQL ends every result with one.
const ESCAPE: u8 = 0xfd;

/// The turns in `data`, of which the client has the first.
#[doc(hidden)]
pub fn turns(mut data: &[u8]) -> Vec<(Side, Vec<u8>)> {
    let (mut turns, mut turn) = (Vec::new(), Vec::new());
    loop {
        data = match data {
            [] => break,
            [TURN, rest @ ..] => {
                turns.push(std::mem::take(&mut turn));
                rest
            }
            [ESCAPE, byte @ TURN, rest @ ..] | [byte, rest @ ..] => {
                turn.push(*byte);
                rest
            }
        };
    }
    turns.push(turn);
    [Side::Client, Side::Server].into_iter().cycle().zip(turns).collect()
}

/// Treats `data` as the turns of a client and a server, separated by `0xfe`. Panics if an event is
/// malformed, or depends on how the turns are divided.
#[doc(hidden)]
pub fn fuzz(data: &[u8]) {
    let whole = events(data, usize::MAX);
    for size in [1, 2 + data.len() % 13] {
        assert_eq!(events(data, size), whole);
    }
}

/// The events that must be the same for every `size` of pieces.
fn events(data: &[u8], size: usize) -> Vec<Event> {
    let (mut decoder, mut events, mut open) = (Decoder::default(), Vec::new(), Vec::new());
    for (side, turn) in turns(data) {
        for mut piece in turn.chunks(size) {
            while !piece.is_empty() {
                let (used, event) = decoder.feed(side, piece);
                assert!(event.is_some() || used == piece.len());
                piece = &piece[used..];
                let event = event.map(|event| checked(event, &mut open));
                events.extend(event.filter(|_| !decoder.is_opaque()));
            }
        }
    }
    events
}

/// `event` without the values of a reply, which depend on what has arrived with an HTTP head.
fn checked(mut event: Event, open: &mut Vec<u64>) -> Event {
    let (text, values) = match &mut event {
        Event::Request(request) => {
            assert!(open.last() < Some(&request.id));
            open.push(request.id);
            (&request.name, request.values.len())
        }
        Event::Reply(reply) => {
            assert!(open.contains(&reply.id));
            open.retain(|id| *id != reply.id);
            (&reply.status, std::mem::take(&mut reply.values).len())
        }
    };
    assert!((1..=MAX_NAME).contains(&text.len()) && !text.contains(char::is_control), "{text:?}");
    assert!(values <= MAX_VALUES);
    event
}

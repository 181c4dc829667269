//! [`Bursts`]: the calls of an unknown protocol, in which the two sides take turns.

use crate::event::{Event, Reply, Request, Side};
use crate::protocol::{Ids, Progress, Protocol, Stop};
use crate::values::{MAX_VALUES, first};

/// Finds the first data of each turn.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// Whether the client has sent the latest data.
    is_asking: bool,
    /// The request of the latest turn of the client, until it has a reply.
    open: Option<u64>,
}

impl Turns {
    /// The event for more data from `side`.
    pub(crate) fn event(
        &mut self,
        side: Side,
        values: &[u8],
        ids: &mut Ids,
        name: impl FnOnce() -> String,
    ) -> Option<Event> {
        let was_asking = std::mem::replace(&mut self.is_asking, side == Side::Client);
        match side {
            Side::Client if was_asking => None,
            Side::Client => {
                let (name, id, values) = (name(), ids.next(), values.to_vec());
                self.open = Some(id);
                let request = Request { id, name, has_effect: true, values, ..Request::default() };
                Some(Event::Request(request))
            }
            Side::Server => {
                let (id, status) = (self.open.take()?, "reply".to_owned());
                Some(Event::Reply(Reply {
                    id,
                    status,
                    values: values.to_vec(),
                    ..Reply::default()
                }))
            }
        }
    }
}

/// Treats each turn of the client as a request. It is named by its size, because any of its words
/// may be random or secret.
#[derive(Debug, Default)]
pub(crate) struct Bursts {
    turns: Turns,
}

impl Protocol for Bursts {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let start = first(bytes, MAX_VALUES);
        let name = || format!("up to {} bytes", bytes.len().next_power_of_two());
        Ok((bytes.len(), self.turns.event(side, start, ids, name)))
    }

    fn is_opaque(&self) -> bool {
        true
    }
}

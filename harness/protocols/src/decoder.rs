//! [`Decoder`]: detects the protocol of a connection, and replaces a decoder that fails.
//!
//! Logins and similar handshakes are calls without arguments, and count as reads. Pings,
//! heartbeats, metadata and declarations are not calls. The first burst of a connection is not
//! listed if it is too short to rule out a decoded protocol.

use crate::bursts::Bursts;
use crate::event::{Event, Side};
use crate::kafka::TopicNames;
use crate::multiplexed::Multiplexed;
use crate::protocol::{Ids, Match, Protocol, Stop};
use crate::values::first;
use crate::{amqp, http, http2, kafka, mongodb, mysql, nats, postgres, redis, tls};

/// The number of bytes after which every detector has decided.
const DETECTION_BYTES: usize = 32;

struct Detector {
    /// The side that sends first.
    side: Side,
    detect: fn(&[u8]) -> Match,
    start: fn(&TopicNames) -> Box<dyn Protocol>,
}

/// One row for each protocol. No bytes may match two of them.
const DETECTORS: [Detector; 11] = [
    Detector { side: Side::Client, detect: http::calls::detect, start: start::<http::calls::Http> },
    Detector { side: Side::Client, detect: kafka::detect, start: kafka::start },
    Detector { side: Side::Server, detect: mysql::detect, start: start::<mysql::Mysql> },
    Detector { side: Side::Client, detect: postgres::detect, start: start::<postgres::Postgres> },
    Detector { side: Side::Client, detect: redis::detect, start: start::<redis::Redis> },
    Detector { side: Side::Client, detect: tls::detect, start: start::<tls::Tls> },
    Detector { side: Side::Client, detect: amqp::detect, start: start::<Multiplexed<amqp::Amqp>> },
    Detector {
        side: Side::Client,
        detect: http2::detect,
        start: start::<Multiplexed<http2::Http2>>,
    },
    Detector {
        side: Side::Server,
        detect: http2::detect_settings,
        start: start::<Multiplexed<http2::Http2>>,
    },
    Detector { side: Side::Server, detect: nats::detect, start: start::<nats::Nats> },
    Detector {
        side: Side::Client,
        detect: mongodb::detect,
        start: start::<Multiplexed<mongodb::Mongodb>>,
    },
];

fn start<P: Protocol + Default + 'static>(_: &TopicNames) -> Box<dyn Protocol> {
    Box::<P>::default()
}

/// Decodes both directions of one connection, from its first byte.
#[derive(Debug, Default)]
pub struct Decoder {
    /// `None` until it is detected.
    protocol: Option<Box<dyn Protocol>>,
    /// The first bytes and their sender, while they are too few for the detection.
    undecided: Option<(Side, Vec<u8>)>,
    ids: Ids,
    topics: TopicNames,
}

impl Decoder {
    /// A decoder that shares `topics` with those of the other connections of a network.
    pub fn new(topics: TopicNames) -> Decoder {
        Decoder { topics, ..Decoder::default() }
    }

    /// Consumes bytes that `side` has sent, up to the end of the first event, or all of them if they
    /// complete none. Returns their number. A byte that completes several events is consumed with the
    /// last of them, so the number can be zero for the others.
    pub fn feed(&mut self, side: Side, bytes: &[u8]) -> (usize, Option<Event>) {
        if bytes.is_empty() {
            return (0, None);
        }
        if self.protocol.is_none() {
            self.detect(side, bytes);
        }
        let mut used = 0;
        while used < bytes.len() {
            let Some(protocol) = &mut self.protocol else { break };
            match protocol.step(side, &bytes[used..], &mut self.ids) {
                Ok((length, None)) => used += length,
                Ok((length, event @ Some(_))) => return (used + length, event),
                Err(Stop::Lost) => self.protocol = Some(Box::<Bursts>::default()),
                Err(Stop::Tls(length)) => {
                    self.protocol = Some(Box::<tls::Tls>::default());
                    used += length;
                }
            }
        }
        (bytes.len(), None)
    }

    /// Continues with bursts, because some bytes are missing. Earlier requests get no replies.
    pub fn give_up(&mut self) {
        self.undecided = None;
        self.protocol = Some(Box::<Bursts>::default());
    }

    /// Whether its calls are bursts: the protocol is encrypted or unknown, or could not be followed.
    pub fn is_opaque(&self) -> bool {
        self.protocol.as_ref().is_some_and(|protocol| protocol.is_opaque())
    }

    /// Whether the nodes of one cluster may use this protocol for their replication.
    pub fn may_replicate(&self) -> bool {
        self.protocol.as_ref().is_some_and(|protocol| protocol.may_replicate())
    }

    /// Whether more bytes belong to the reply with this id, which has been reported. Of a burst, it is
    /// never known that none do.
    pub fn is_in_reply(&self, id: u64) -> bool {
        self.protocol.as_ref().is_some_and(|protocol| protocol.is_in_reply(id))
    }

    /// Chooses the protocol and passes it the earlier bytes, or else keeps `bytes`.
    fn detect(&mut self, side: Side, bytes: &[u8]) {
        let (sender, earlier) = self.undecided.take().unwrap_or((side, Vec::new()));
        let seen = [&earlier, first(bytes, DETECTION_BYTES)].concat();
        let rows = DETECTORS.iter().filter(|row| row.side == side && side == sender);
        let find = |answer| rows.clone().find(|row| (row.detect)(&seen) == answer);
        if let Some(row) = find(Match::Yes) {
            self.protocol = Some((row.start)(&self.topics));
            if self.feed(side, &earlier).1.is_some() {
                // The decoder has failed already, and this unreported burst must get no reply.
                self.give_up();
            }
        } else if seen.len() < DETECTION_BYTES && find(Match::Undecided).is_some() {
            self.undecided = Some((side, seen));
        } else {
            self.protocol = Some(Box::<Bursts>::default());
        }
    }
}

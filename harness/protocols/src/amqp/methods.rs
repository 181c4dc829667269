//! [`Method`]: the arguments and properties that calls need.

use std::ops::RangeInclusive;

use crate::multiplexed::big_endian;
use crate::{name, values};

const CHANNEL: u64 = 20;
const QUEUE: u64 = 50;
const BASIC: u64 = 60;
const CONFIRM: u64 = 85;
const TX: u64 = 90;

/// What precedes the random part of the names that RabbitMQ and Spring generate.
const GENERATED: [&str; 4] = ["amq.gen-", "amq.rabbitmq.reply-to.", "spring.gen-", ".anonymous."];

/// A method. Its strings have no values, and a consumer is the hash of its tag.
#[derive(Debug)]
pub(super) enum Method<'a> {
    Close {
        code: u64,
    },
    CloseOk,
    /// `queue.purge` or `queue.delete`.
    Remove {
        name: String,
    },
    /// `consumer` is `None` if the server chooses the tag.
    Consume {
        source: Source,
        consumer: Option<u64>,
    },
    ConsumeOk {
        consumer: u64,
    },
    /// The last method of a consumer.
    Canceled {
        consumer: u64,
    },
    Publish {
        name: String,
        key: &'a [u8],
    },
    Deliver {
        consumer: u64,
        tag: u64,
        key: &'a [u8],
    },
    Get(Source),
    GetOk {
        tag: u64,
        key: &'a [u8],
    },
    GetEmpty,
    /// `basic.ack`, `basic.nack` or `basic.reject`.
    Settle {
        verb: &'static str,
        tags: RangeInclusive<u64>,
    },
    Recover,
    ConfirmSelect,
    TxSelect,
    Commit,
    Rollback,
    /// The reply to `Remove` or `Commit`.
    Done,
    Other,
}

/// A queue from which a client receives messages.
#[derive(Clone, Debug)]
pub(super) struct Source {
    pub(super) queue: String,
    pub(super) needs_ack: bool,
}

impl Method<'_> {
    /// `None` if the payload is too short.
    pub(super) fn parse(payload: &[u8]) -> Option<Method<'_>> {
        let mut it = Arguments(payload);
        Some(match (it.number(2)?, it.number(2)?) {
            (CHANNEL, 40) => Method::Close { code: it.number(2)? },
            (CHANNEL, 41) => Method::CloseOk,
            (QUEUE, 30) => Method::Remove { name: format!("queue.purge {}", it.queue()?) },
            (QUEUE, 40) => Method::Remove { name: format!("queue.delete {}", it.queue()?) },
            (QUEUE, 31 | 41) | (TX, 21) => Method::Done,
            (BASIC, 20) => {
                let (queue, tag, needs_ack) = (it.queue()?, it.string()?, !it.flag(1)?);
                let consumer = (!tag.is_empty()).then(|| name::hash(tag));
                Method::Consume { source: Source { queue, needs_ack }, consumer }
            }
            (BASIC, 21) => Method::ConsumeOk { consumer: it.consumer()? },
            (BASIC, 30) => {
                let (consumer, no_wait) = (it.consumer()?, it.flag(0)?);
                if no_wait { Method::Canceled { consumer } } else { Method::Other }
            }
            (BASIC, 31) => Method::Canceled { consumer: it.consumer()? },
            (BASIC, 40) => {
                let (_reserved, exchange, key) = (it.take(2)?, pattern(it.string()?), it.string()?);
                let separator = if exchange.is_empty() == key.is_empty() { "/" } else { "" };
                let name = format!("basic.publish {exchange}{separator}{}", pattern(key));
                Method::Publish { name, key }
            }
            (BASIC, 60) => {
                Method::Deliver { consumer: it.consumer()?, tag: it.number(8)?, key: it.key()? }
            }
            (BASIC, 70) => Method::Get(Source { queue: it.queue()?, needs_ack: !it.flag(0)? }),
            (BASIC, 71) => Method::GetOk { tag: it.number(8)?, key: it.key()? },
            (BASIC, 72) => Method::GetEmpty,
            (BASIC, 80) => Method::Settle { verb: "ack", tags: it.tags()? },
            (BASIC, 90) => Method::Settle { verb: "reject", tags: it.number(8).map(|n| n..=n)? },
            (BASIC, 100 | 110) => Method::Recover,
            (BASIC, 120) => Method::Settle { verb: "nack", tags: it.tags()? },
            (CONFIRM, 10) => Method::ConfirmSelect,
            (TX, 10) => Method::TxSelect,
            (TX, 20) => Method::Commit,
            (TX, 30) => Method::Rollback,
            _ => Method::Other,
        })
    }
}

/// Appends the ids in a content header to `out`, and returns the size of the body.
pub(super) fn content_header(payload: &[u8], out: &mut Vec<u8>) -> Option<u64> {
    let mut it = Arguments(payload);
    let (_class_and_weight, size) = (it.take(4)?, it.number(8)?);
    // Long properties are truncated.
    let _ = it.push_ids(out);
    Some(size)
}

/// A queue, an exchange or a routing key, with `#` for the parts that look like values.
fn pattern(bytes: &[u8]) -> String {
    let random = GENERATED
        .iter()
        .find_map(|mark| memchr::memmem::find(bytes, mark.as_bytes()).map(|at| at + mark.len()));
    let fixed = &bytes[..random.unwrap_or(bytes.len())];
    name::dotted(fixed) + if random.is_some() { "#" } else { "" }
}

/// The unread part of a payload.
struct Arguments<'a>(&'a [u8]);

impl<'a> Arguments<'a> {
    fn take(&mut self, length: u64) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(length).ok()?)
    }

    fn number(&mut self, length: u64) -> Option<u64> {
        self.take(length).map(big_endian)
    }

    /// One of the flags in the next byte.
    fn flag(&mut self, position: u8) -> Option<bool> {
        Some(self.number(1)? & (1 << position) != 0)
    }

    fn string(&mut self) -> Option<&'a [u8]> {
        self.number(1).and_then(|length| self.take(length))
    }

    fn consumer(&mut self) -> Option<u64> {
        self.string().map(name::hash)
    }

    /// An empty name means the latest declared queue, which usually has a generated one.
    fn queue(&mut self) -> Option<String> {
        let (_reserved, queue) = (self.take(2)?, self.string()?);
        Some(if queue.is_empty() { "#".to_owned() } else { pattern(queue) })
    }

    /// The routing key of a message from the server.
    fn key(&mut self) -> Option<&'a [u8]> {
        let (_redelivered, _exchange) = (self.take(1)?, self.string()?);
        self.string()
    }

    /// A delivery tag with the flag `multiple`.
    fn tags(&mut self) -> Option<RangeInclusive<u64>> {
        Some(match (self.number(8)?, self.flag(0)?) {
            (0, true) => 0..=u64::MAX,
            (tag, true) => 0..=tag,
            (tag, false) => tag..=tag,
        })
    }

    /// Appends the properties `correlation-id` and `message-id`.
    fn push_ids(&mut self, out: &mut Vec<u8>) -> Option<()> {
        const HEADERS: u8 = 2;
        const DELIVERY_MODE: u8 = 3;
        const PRIORITY: u8 = 4;
        const CORRELATION_ID: u8 = 5;
        const MESSAGE_ID: u8 = 8;
        let flags = self.number(2)?;
        for property in (0..=MESSAGE_ID).filter(|property| flags & (0x8000 >> property) != 0) {
            let length = match property {
                HEADERS => self.number(4)?,
                DELIVERY_MODE | PRIORITY => 1,
                _ => self.number(1)?,
            };
            let value = self.take(length)?;
            if matches!(property, CORRELATION_ID | MESSAGE_ID) {
                values::push(out, value);
            }
        }
        Some(())
    }
}

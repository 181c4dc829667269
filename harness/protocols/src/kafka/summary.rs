//! [`Summary`]: what is kept of a message.

use super::records;
use super::topics::{TopicNames, Topics, pattern};
use crate::values::MAX_VALUES;

/// Kafka's limit for the name of a topic.
const MAX_TOPIC: usize = 249;

/// What a field adds to the summary.
#[derive(Clone, Copy, Debug)]
pub(super) enum Meaning {
    None,
    TopicName,
    TopicId,
    /// The name of the topic whose id follows as `DefinedId`.
    DefinedName,
    DefinedId,
    Records,
    Error,
    Acks,
    ReplicaId,
    SessionEpoch,
    Committed,
}

impl Meaning {
    /// The number of bytes that are needed of such a field.
    pub(super) fn kept(self) -> usize {
        match self {
            Meaning::None => 0,
            Meaning::Records => 2 * MAX_VALUES,
            _ => MAX_TOPIC,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Summary {
    pub(super) topics: Topics,
    pub(super) values: Vec<u8>,
    pub(super) has_records: bool,
    /// The first error code that is not zero.
    pub(super) error: i16,
    /// Whether it gets no reply, because of `acks=0`.
    pub(super) is_one_way: bool,
    pub(super) is_from_broker: bool,
    /// 0 starts a fetch session, a higher one continues it, and -1 ends it or uses none.
    pub(super) session_epoch: i32,
    /// Whether it commits or aborts, if it ends a transaction.
    pub(super) commits: Option<bool>,
    defined_name: String,
}

impl Summary {
    pub(super) fn add(&mut self, meaning: Meaning, bytes: &[u8], names: &TopicNames) {
        let int16 = || bytes.first_chunk().map_or(0, |bytes| i16::from_be_bytes(*bytes));
        let int32 = || bytes.first_chunk().map_or(-1, |bytes| i32::from_be_bytes(*bytes));
        let id = || bytes.first_chunk().map_or(0, |bytes| u128::from_be_bytes(*bytes));
        match meaning {
            Meaning::TopicName => self.topics.add(pattern(bytes)),
            Meaning::TopicId => self.topics.add(names.get(id())),
            Meaning::DefinedName => self.defined_name = pattern(bytes),
            Meaning::DefinedId => names.insert(id(), &self.defined_name),
            Meaning::Records => {
                self.has_records |= !bytes.is_empty();
                records::push(&mut self.values, bytes);
            }
            Meaning::Error if self.error == 0 => self.error = int16(),
            Meaning::Acks => self.is_one_way = int16() == 0,
            Meaning::ReplicaId => self.is_from_broker = int32() >= 0,
            Meaning::SessionEpoch => self.session_epoch = int32(),
            Meaning::Committed => self.commits = Some(bytes != [0]),
            Meaning::None | Meaning::Error => {}
        }
    }
}

//! [`Consumers`]: the queue of each consumer of a channel, which a delivery does not name.

use std::collections::{BTreeMap, VecDeque};

use super::methods::Source;

#[derive(Debug, Default)]
pub(super) struct Consumers {
    sources: BTreeMap<u64, Source>,
    /// Those that wait for a tag from the server.
    untagged: VecDeque<Source>,
}

impl Consumers {
    pub(super) fn len(&self) -> usize {
        self.sources.len() + self.untagged.len()
    }

    pub(super) fn add(&mut self, consumer: Option<u64>, source: Source) {
        if let Some(consumer) = consumer {
            self.sources.insert(consumer, source);
        } else {
            self.untagged.push_back(source);
        }
    }

    /// Notes that the server has accepted a consumer.
    pub(super) fn confirm(&mut self, consumer: u64) {
        if !self.sources.contains_key(&consumer) {
            self.sources.extend(self.untagged.pop_front().map(|source| (consumer, source)));
        }
    }

    pub(super) fn remove(&mut self, consumer: u64) {
        self.sources.remove(&consumer);
    }

    /// The queue of an unknown consumer is `#`, and its acks are not awaited.
    pub(super) fn source(&self, consumer: u64) -> Source {
        let unknown = || Source { queue: "#".to_owned(), needs_ack: false };
        self.sources.get(&consumer).cloned().unwrap_or_else(unknown)
    }
}

//! The topics in the names of calls.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use danso_vocab::point::normalize;

use crate::name::bounded;

/// The maximum number of ids whose names are kept.
const MAX_IDS: usize = 4096;
/// The maximum number of topics in a name.
const MAX_TOPICS: usize = 8;

/// The names of Kafka's topics by their ids. Clones share them, because a client gets an id on one
/// connection and uses it on others.
#[derive(Clone, Debug, Default)]
pub struct TopicNames(Arc<Mutex<Table>>);

#[derive(Debug, Default)]
struct Table {
    names: BTreeMap<u128, String>,
    /// The oldest is first.
    ids: VecDeque<u128>,
}

impl TopicNames {
    pub(super) fn insert(&self, id: u128, name: &str) {
        // The metadata of a topic that does not exist lacks one of them.
        if id == 0 || name.is_empty() {
            return;
        }
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if table.names.insert(id, name.to_owned()).is_none() {
            table.ids.push_back(id);
        }
        if table.ids.len() > MAX_IDS
            && let Some(oldest) = table.ids.pop_front()
        {
            table.names.remove(&oldest);
        }
    }

    /// An unknown id is `#`, because it differs in each run.
    pub(super) fn get(&self, id: u128) -> String {
        let table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        table.names.get(&id).map_or("#", String::as_str).to_owned()
    }
}

/// The name of a topic, with `#` for the parts that look generated.
pub(super) fn pattern(name: &[u8]) -> String {
    let is_legal = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
    match name {
        [] => String::new(),
        _ if name.iter().all(is_legal) => normalize(&String::from_utf8_lossy(name)),
        _ => "#".to_owned(),
    }
}

/// The first topics of a request in alphabetical order, since clients list them in any order.
#[derive(Clone, Debug, Default)]
pub(super) struct Topics(BTreeSet<String>);

impl Topics {
    pub(super) fn add(&mut self, topic: String) {
        // One more is kept, to show that the list is incomplete.
        if !topic.is_empty() && self.0.insert(topic) && self.0.len() > MAX_TOPICS + 1 {
            self.0.pop_last();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add_all(&mut self, other: &Topics) {
        other.0.iter().for_each(|topic| self.add(topic.clone()));
    }

    /// `api`, followed by the topics.
    pub(super) fn name(&self, api: &str) -> String {
        let mut name = api.to_owned();
        for (at, topic) in self.0.iter().enumerate() {
            name.push_str(if at == 0 { " " } else { ", " });
            name.push_str(if at < MAX_TOPICS { topic } else { "…" });
        }
        bounded(name)
    }
}

//! [`Reply`]: what the oracle and the shards answer.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::kit::json::Held;

/// A reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    Done,
    Time(u64),
    /// When the transaction committed; `None` if it was aborted.
    Decided(Option<u64>),
    Values(BTreeMap<String, Held>),
    /// Ask again soon.
    Wait,
    /// The transaction cannot continue because of another one; try it again.
    Conflict,
    /// The keys from this one on are in another group.
    Moved {
        from: String,
        to: usize,
    },
    /// The transaction appends to something that is not a list.
    NotAList,
}

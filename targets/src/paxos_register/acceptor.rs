//! The acceptor: the ballots it has promised and accepted, by key.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::ballot::Ballot;
use super::register::Register;
use super::settings::Bug;

/// The state an acceptor must persist: "Paxos Made Simple" §2.5, "stable storage, preserved during
/// failures, is used to maintain the information that the acceptor must remember".
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Record {
    Promised { key: String, ballot: Ballot },
    Accepted { key: String, ballot: Ballot, register: Register },
}

/// An acceptor's answer to a proposer.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    /// The acceptor will accept no ballot below this one; contains what it accepted last.
    Promise { accepted: Ballot, register: Register },
    /// The acceptor has accepted the proposal.
    Accepted,
    /// The acceptor has already promised this higher ballot.
    Refuse { promised: Ballot },
}

#[derive(Clone, Debug, Default)]
struct Slot {
    promised: Ballot,
    accepted: Ballot,
    register: Register,
}

/// The acceptor of a node.
#[derive(Debug, Default)]
pub(super) struct Acceptor {
    bug: Option<Bug>,
    slots: BTreeMap<String, Slot>,
}

impl Acceptor {
    /// An acceptor with the state restored from these records.
    pub(super) fn new(bug: Option<Bug>, records: Vec<Record>) -> Acceptor {
        let mut acceptor = Acceptor { bug, slots: BTreeMap::new() };
        for record in records {
            match record {
                Record::Promised { key, ballot } => acceptor.slot(&key).promised = ballot,
                Record::Accepted { key, ballot, register } => {
                    let slot = acceptor.slot(&key);
                    slot.promised = slot.promised.max(ballot);
                    (slot.accepted, slot.register) = (ballot, register);
                }
            }
        }
        acceptor
    }

    /// "Paxos Made Simple" §2.2, phase 1 (b): an acceptor that receives a prepare request with a
    /// number greater than that of any prepare request to which it has responded promises not to
    /// accept any lower one, and responds with what it has accepted. A repeated request gets the
    /// same response. `reported` receives a log line for observers.
    pub(super) fn prepare(
        &mut self,
        key: &str,
        ballot: Ballot,
        records: &mut Vec<Record>,
        reported: &mut Vec<String>,
    ) -> Reply {
        let slot = self.slot(key);
        if ballot < slot.promised {
            return Reply::Refuse { promised: slot.promised };
        }
        let reply = Reply::Promise { accepted: slot.accepted, register: slot.register.clone() };
        if ballot > slot.promised {
            let unfinished = slot.promised > slot.accepted;
            if unfinished && !ballot.same_proposer(slot.promised) {
                reported.push(format!("promised over {key} {ballot} over {}", slot.promised));
            }
            slot.promised = ballot;
            self.persist(Record::Promised { key: key.to_owned(), ballot }, records);
        }
        reply
    }

    /// "Paxos Made Simple" §2.2, phase 2 (b): an acceptor accepts a proposal unless it has
    /// responded to a prepare request with a greater number.
    pub(super) fn accept(
        &mut self,
        key: &str,
        ballot: Ballot,
        register: Register,
        records: &mut Vec<Record>,
    ) -> Reply {
        let bug = self.bug;
        let slot = self.slot(key);
        let heeded = if bug == Some(Bug::AcceptLower) { slot.accepted } else { slot.promised };
        if ballot < heeded {
            return Reply::Refuse { promised: slot.promised };
        }
        if ballot != slot.accepted {
            slot.promised = slot.promised.max(ballot);
            (slot.accepted, slot.register) = (ballot, register.clone());
            self.persist(Record::Accepted { key: key.to_owned(), ballot, register }, records);
        }
        Reply::Accepted
    }

    /// Makes a record durable before any message that depends on it is sent.
    fn persist(&self, record: Record, records: &mut Vec<Record>) {
        if self.bug != Some(Bug::PromiseAmnesia) {
            records.push(record);
        }
    }

    /// The highest ballot it has promised or accepted for `key`.
    pub(super) fn promised(&self, key: &str) -> Ballot {
        self.slots.get(key).map_or(Ballot::default(), |slot| slot.promised)
    }

    /// The number of registers it stores.
    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }

    /// Records that restore its complete state.
    pub(super) fn records(&self) -> Vec<Record> {
        let mut kept = Vec::new();
        let records = &mut kept;
        for (key, slot) in &self.slots {
            if !slot.accepted.is_none() {
                let (key, register) = (key.clone(), slot.register.clone());
                self.persist(Record::Accepted { key, ballot: slot.accepted, register }, records);
            }
            if slot.promised > slot.accepted {
                let (key, ballot) = (key.clone(), slot.promised);
                self.persist(Record::Promised { key, ballot }, records);
            }
        }
        kept
    }

    fn slot(&mut self, key: &str) -> &mut Slot {
        if !self.slots.contains_key(key) {
            self.slots.insert(key.to_owned(), Slot::default());
        }
        self.slots.get_mut(key).expect("it was just put there")
    }
}

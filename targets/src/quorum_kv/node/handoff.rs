//! Hinted handoff, and the transfer of keys to new owners; joining and leaving.
//!
//! No handoff depends on an event that could be missed: a node periodically looks for keys that it
//! stores but does not own, sends them to the owners, and removes them when all owners have them.

use danso_vocab::NodeId;

use super::{MS, QuorumKv};
use crate::kit::{Response, Ticket};
use crate::quorum_kv::members::Members;
use crate::quorum_kv::message::{Message, Record};
use crate::quorum_kv::ring::position;
use crate::quorum_kv::settings::Mode;
use crate::quorum_kv::state::State;

/// The maximum number of states handed over at a time.
const MAX_HANDOFF_BATCH: usize = 128;

/// The timeout for a leaving node to hand over its keys, in ns.
const LEAVE_TIMEOUT: u64 = 4_000 * MS;

/// A request that waits until this node has left.
pub(super) struct Leaving {
    ticket: Ticket,
    deadline: u64,
}

impl QuorumKv {
    pub(super) fn hand_off(&mut self, now: u64) {
        self.adopt_hints(now);
        let mut envelopes: Vec<(NodeId, String, State)> = Vec::new();
        for (node, key, state) in self.store.hints() {
            if !self.detector.suspects(node, now) && envelopes.len() < MAX_HANDOFF_BATCH {
                envelopes.push((node, key.to_owned(), state.clone()));
            }
        }
        let mut done = Vec::new();
        for (at, key, entry) in self.store.keys() {
            let owners = self.ring.owners(at, self.settings.replicas);
            if owners.contains(&self.id) || owners.is_empty() {
                continue;
            }
            let has = |o: &NodeId| self.handed.get(&(*o, key.to_owned())) == Some(&entry.digest);
            let missing: Vec<NodeId> = owners.into_iter().filter(|o| !has(o)).collect();
            if missing.is_empty() {
                done.push(key.to_owned());
            } else if envelopes.len() < MAX_HANDOFF_BATCH {
                let envelope = |owner| (owner, key.to_owned(), entry.state.clone());
                envelopes.extend(missing.into_iter().map(envelope));
            }
        }
        for (to, key, state) in envelopes {
            self.send_handoff(to, key, state);
        }
        for key in done {
            self.handed.retain(|(_, k), _| *k != key);
            let record = self.store.forget(&key);
            self.persist(now, record);
        }
        self.left(now);
    }

    /// Converts hints for nodes that do not own the key any more to keys that must be handed to the
    /// current owners.
    fn adopt_hints(&mut self, now: u64) {
        let replicas = self.settings.replicas;
        let owned = |node, key: &str| self.ring.owners(position(key), replicas).contains(&node);
        let hints = self.store.hints().filter(|(node, key, _)| !owned(*node, key));
        let hints: Vec<_> =
            hints.map(|(n, key, state)| (n, key.to_owned(), state.clone())).collect();
        for (node, key, state) in hints {
            self.keep(now, &key, &state);
            if let Some(record) = self.store.delivered(node, &key, state.digest()) {
                self.persist(now, record);
            }
        }
    }

    pub(super) fn send_handoff(&mut self, to: NodeId, key: String, state: State) {
        let view = self.members.digest();
        self.send(to, Message::Handoff { key, state, view });
    }

    /// `from` has stored the state with this digest: removes the hint for it.
    pub(super) fn delivered(&mut self, now: u64, from: NodeId, key: &str, digest: u64) {
        if let Some(record) = self.store.delivered(from, key, digest) {
            self.persist(now, record);
        }
    }

    /// `from` has stored the state with this digest and has the same view of the members, so it
    /// knows that it is an owner. If their views differed, two nodes could each consider the other
    /// the owner, hand it the key, and both remove it.
    pub(super) fn handed_off(&mut self, from: NodeId, key: String, digest: u64) {
        if !self.owners(&key).contains(&self.id) && self.store.get(&key).is_some() {
            self.handed.insert((from, key), digest);
        }
    }

    /// Processes the view of the members that `from` sent.
    pub(super) fn merge_members(&mut self, now: u64, from: NodeId, members: Members) {
        let news = self.members.learn(&members);
        self.views.insert(from, members);
        // A node with an emptied disk does not know how often it has left and joined before.
        match self.wish {
            Some(up) if self.members.membership(self.id).up != up => self.change(now, up),
            _ if news => self.changed(now),
            _ => {}
        }
    }

    /// This node joins or leaves the ring.
    fn change(&mut self, now: u64, up: bool) {
        self.wish = Some(up);
        self.members.change(self.id, up);
        self.changed(now);
        self.heartbeat(now);
    }

    fn changed(&mut self, now: u64) {
        let members = self.members.clone();
        self.persist(now, Record::Members { members });
        self.place_tokens();
        self.handed.clear();
    }

    pub(super) fn join(&mut self, now: u64, ticket: Ticket) -> Result<(), Response> {
        self.ring_may_change()?;
        if let Some(leaving) = self.leaving.take() {
            self.ready.answer(leaving.ticket, Response::error(503, "joined-again", true));
        }
        if !self.members.membership(self.id).up {
            self.change(now, true);
        }
        self.wish = Some(true);
        self.ready.answer(ticket, Response::done());
        Ok(())
    }

    pub(super) fn leave(&mut self, now: u64, ticket: Ticket) -> Result<(), Response> {
        self.ring_may_change()?;
        if self.members.up().filter(|n| *n != self.id).count() == 0 {
            return Err(Response::error(409, "last-member", true));
        }
        if self.leaving.is_some() {
            return Err(Response::error(409, "leaving", true));
        }
        if self.members.membership(self.id).up {
            self.change(now, false);
        }
        self.leaving = Some(Leaving { ticket, deadline: now + LEAVE_TIMEOUT });
        Ok(())
    }

    /// Quorums of two different rings need not overlap. Where registers must be linearizable the
    /// ring is therefore fixed.
    fn ring_may_change(&self) -> Result<(), Response> {
        if self.settings.mode == Mode::Abd {
            return Err(Response::error(409, "ring-is-fixed", true));
        }
        Ok(())
    }

    /// Completes the leaving of this node when all reachable nodes know of it and this node stores
    /// no keys or hints any more.
    fn left(&mut self, now: u64) {
        let Some(leaving) = self.leaving.take() else { return };
        let version = self.members.membership(self.id).version;
        let knows = |node: &NodeId| {
            self.views.get(node).is_some_and(|view| view.membership(self.id).version >= version)
        };
        let heard = self.all.iter().filter(|n| **n != self.id);
        let mut heard = heard.filter(|n| !self.detector.suspects(**n, now));
        let empty = self.store.keys().next().is_none() && self.store.hints().next().is_none();
        if empty && heard.all(knows) {
            self.ready.answer(leaving.ticket, Response::done());
        } else if now >= leaving.deadline {
            // This node may have the only copies of its remaining keys: it stays on the ring.
            self.change(now, true);
            self.ready.answer(leaving.ticket, Response::error(503, "still-handing-over", true));
        } else {
            self.leaving = Some(leaving);
        }
    }
}

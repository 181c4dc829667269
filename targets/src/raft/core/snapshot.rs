//! Log compaction and InstallSnapshot (paper 7).

use std::collections::BTreeSet;
use std::sync::Arc;

use danso_vocab::NodeId;

use super::message::{InstallSnapshot, Installed, Message, Snapshot};
use super::{Data, Event, Position, Raft, Role};

impl<C: Data, S: Data> Raft<C, S> {
    /// Takes a snapshot, the state after `last`, and drops the entries it covers except the last
    /// `keep`: a peer that is only slightly behind should receive entries and not the whole state.
    pub(crate) fn compact(&mut self, last: Position, state: S, keep: u64) {
        let index = last.index;
        let members: BTreeSet<_> = self.members_at(index).nodes.iter().map(|n| n.0).collect();
        self.snapshot = Some(Arc::new(Snapshot { last, members, state }));
        self.new_snapshot = true;
        self.log.compact(index.saturating_sub(keep).max(self.log.base().index));
    }

    pub(super) fn on_install_snapshot(&mut self, now: u64, from: NodeId, m: InstallSnapshot<S>) {
        if m.term == self.term && self.role == Role::Leader {
            return;
        }
        let index = m.snapshot.last.index;
        if m.term == self.term {
            self.heard_from_leader(now, from);
            if index > self.commit {
                self.install(m.snapshot);
            }
        }
        // Committed entries match the leader's log, with or without this snapshot.
        self.send(from, Message::Installed(Installed { term: self.term, seq: m.seq, index }));
    }

    fn install(&mut self, snapshot: Arc<Snapshot<S>>) {
        let last = snapshot.last;
        // "If existing log entry has same index and term as snapshot's last included entry, retain
        // log entries following it"; otherwise all entries are dropped (figure 13).
        if self.log.term(last.index) == Some(last.term) {
            self.log.compact(last.index);
        } else {
            self.log.reset(last);
        }
        self.commit = last.index;
        self.snapshot = Some(snapshot);
        self.new_snapshot = true;
        self.look_up_members();
        self.events.push(Event::Installed(last.index));
    }

    pub(super) fn on_snapshot_response(&mut self, from: NodeId, m: Installed) {
        let last = self.log.last().index;
        let Some(progress) = self.answered(from, m.term, m.seq) else { return };
        progress.matched = progress.matched.max(m.index.min(last));
        progress.next = progress.next.max(progress.matched + 1);
        self.advance_commit();
    }
}

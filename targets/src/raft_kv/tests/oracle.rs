//! The checks of the simulation: the paper's figure 3, and linearizability by the order of commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_vocab::{NodeId, Value};

use super::CLIENTS;
use crate::kit::Response;
use crate::raft::core::Entry;
use crate::raft::encoded::{Encoded, InitialMachine, Json};
use crate::raft::replica::{Op, Replica, Session};
use crate::raft::{Machine, Service};
use crate::raft_kv::kv::{Kv, Reply};
use crate::raft_kv::settings::Rules;

type Node = crate::raft::node::Node<Encoded>;

/// The properties to check, and the observations so far.
pub(super) struct Oracle {
    /// Whether violations count.
    is_checked: bool,
    /// The first violated property.
    violation: Option<String>,
    machine: InitialMachine,
    leaders: BTreeMap<u64, NodeId>,
    /// Committed entries from index 1 on, each with the term of the node that first applied it.
    committed: Vec<(Arc<Entry<Op<Json>>>, u64)>,
    /// The state after each of them; the first is the empty one.
    states: Vec<Replica<Encoded>>,
    /// The index at which each command took effect, and its response.
    responses: BTreeMap<(String, u64), (u64, Response)>,
    /// The last applied index of each node at the previous check.
    applied: BTreeMap<NodeId, u64>,
    /// The effects of all entries up to this index have been visible to some client.
    pub(super) visible: u64,
    /// Commands that were reported to have had no effect.
    failed: Vec<Session>,
    /// The number of results that each client has received since the faults ended.
    recent_results: [u64; CLIENTS],
    summary: Summary,
}

/// The amount of activity in a world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Summary {
    pub(super) steps: u64,
    pub(super) commits: u64,
    /// Terms with a leader.
    pub(super) terms: u64,
    /// Snapshots that a leader sent and a follower installed.
    pub(super) installed: u64,
    /// Calls that got a result.
    pub(super) succeeded: u64,
}

impl Oracle {
    pub(super) fn new(is_checked: bool) -> Oracle {
        Oracle {
            is_checked,
            violation: None,
            machine: InitialMachine::new::<Kv>(Rules::default()),
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            states: vec![Replica::default()],
            responses: BTreeMap::new(),
            applied: BTreeMap::new(),
            visible: 0,
            failed: Vec::new(),
            recent_results: [0; CLIENTS],
            summary: Summary::default(),
        }
    }

    pub(super) fn summary(&self) -> Summary {
        let (commits, terms) = (self.committed.len() as u64, self.leaders.len() as u64);
        Summary { commits, terms, ..self.summary }
    }

    /// Records a violation.
    pub(super) fn report(&mut self, violation: String) {
        self.violation.get_or_insert(violation);
    }

    /// The first violation, unless violations are ignored.
    pub(super) fn verdict(&self) -> Result<(), String> {
        self.violation.as_ref().filter(|_| self.is_checked).cloned().map_or(Ok(()), Err)
    }

    /// Checks a node after a step in which it printed these lines.
    pub(super) fn check_node(&mut self, id: NodeId, node: &mut Node, lines: &[String]) {
        self.summary.steps += 1;
        for line in lines {
            if let Some(term) = line.strip_prefix("became leader term=") {
                self.check_new_leader(id, term.parse().expect("a term"), node);
            }
            self.summary.installed += u64::from(line.starts_with("installed snapshot"));
        }
        self.check_new_commits(id, node);
    }

    /// Checks election safety and leader completeness.
    fn check_new_leader(&mut self, id: NodeId, term: u64, node: &Node) {
        let first = *self.leaders.entry(term).or_insert(id);
        if first != id {
            self.report(format!("election safety: {first} and {id} lead term {term}"));
        }
        let log = node.inspect().0.log();
        let missing = self.committed.iter().find(|(entry, seen_in)| {
            *seen_in < term && entry.index > log.base().index && log.get(entry.index) != Some(entry)
        });
        if let Some(index) = missing.map(|(entry, _)| entry.index) {
            self.report(format!(
                "leader completeness: {id} leads term {term} without entry {index}"
            ));
        }
    }

    /// Checks state machine safety: all nodes apply the same entries.
    fn check_new_commits(&mut self, id: NodeId, node: &mut Node) {
        for entry in std::mem::take(&mut node.applied_entries) {
            let (index, known) = (entry.index, self.committed.len() as u64);
            match self.committed.get(index as usize - 1) {
                Some((first, _)) if *first == entry => {}
                Some(_) => {
                    self.report(format!("state machine safety: {id} differs at entry {index}"))
                }
                None if known == index - 1 => self.commit(&entry, node.inspect().0.term()),
                None => {
                    self.report(format!("{id} applies entry {index}, but no node the one before"))
                }
            }
        }
        let (_, replica, applied) = node.inspect();
        let before = self.applied.insert(id, applied).unwrap_or(0);
        match self.states.get(applied as usize) {
            Some(state) if applied == before || self.are_equal(state, replica) => {}
            _ => self
                .report(format!("state machine safety: {id} has another state at entry {applied}")),
        }
    }

    fn are_equal(&self, a: &Replica<Encoded>, b: &Replica<Encoded>) -> bool {
        // A machine is created on first use, and only then equal to another empty one.
        self.read(a, "k0") == self.read(b, "k0") && a == b
    }

    fn read(&self, state: &Replica<Encoded>, key: &str) -> Reply {
        state.machine().query(&self.machine, 0, &Json::new(&key)).read().expect("a reply")
    }

    fn commit(&mut self, entry: &Arc<Entry<Op<Json>>>, term: u64) {
        let mut state = self.states[entry.index as usize - 1].clone();
        if let Some(op) = entry.command() {
            let reply = state.apply(&self.machine, entry.index, op, true);
            if let (Some(Session { client, seq }), Ok(reply)) = (op.session.clone(), reply) {
                let response = Kv::respond(reply.read().expect("a reply"));
                self.responses.entry((client, seq)).or_insert((entry.index, response));
            }
        }
        self.states.push(state);
        self.committed.push((entry.clone(), term));
    }

    /// Checks log matching: logs that agree at an index are identical up to it.
    pub(super) fn check_log_matching(&mut self, a: &Node, b: &Node) {
        let (a, b) = (a.inspect().0.log(), b.inspect().0.log());
        let first = a.base().index.max(b.base().index) + 1;
        let last = a.last().index.min(b.last().index);
        if let Some(agreed) = (first..=last).rev().find(|i| a.term(*i) == b.term(*i))
            && let Some(index) = (first..=agreed).find(|i| a.get(*i) != b.get(*i))
        {
            self.report(format!("log matching: entry {index} differs before entry {agreed}"));
        }
    }

    /// Checks the response to a command that was invoked when everything up to `visible` had been
    /// visible.
    pub(super) fn check_command(&mut self, session: &Session, response: &Response, visible: u64) {
        match self.responses.get(&(session.client.clone(), session.seq)) {
            None => self.report(format!("lost write: {session:?} was acknowledged, not committed")),
            Some((index, real)) if real != response || *index <= visible => self.report(format!(
                "wrong reply: {session:?} received {response:?}, but entry {index} gave {real:?}"
            )),
            Some((index, _)) => self.visible = self.visible.max(*index),
        }
    }

    /// Checks a read that was invoked when everything up to `visible` had been visible and returned
    /// `value`: the key must have had this value at `visible` or later.
    pub(super) fn check_read(&mut self, key: &str, value: &Value, visible: u64) {
        let expected = Reply::Value { value: value.clone() };
        let mut later = self.states.iter().skip(visible as usize);
        match later.position(|state| self.read(state, key) == expected) {
            Some(offset) => self.visible = self.visible.max(visible + offset as u64),
            None => self.report(format!("stale read: {key} was not {value} since entry {visible}")),
        }
    }

    /// Records that a client has received a result.
    pub(super) fn answered(&mut self, client: usize) {
        self.summary.succeeded += 1;
        self.recent_results[client] += 1;
    }

    /// Records that a command was reported to have had no effect.
    pub(super) fn failed(&mut self, session: Session) {
        self.failed.push(session);
    }

    /// At the end: checks that none of those commands was committed.
    pub(super) fn check_failed_commands(&mut self) {
        for session in std::mem::take(&mut self.failed) {
            if let Some((index, _)) = self.responses.get(&(session.client.clone(), session.seq)) {
                self.report(format!("{session:?} failed, but was committed as entry {index}"));
            }
        }
    }

    /// Records that a node has crashed: it will apply everything after its snapshot again.
    pub(super) fn crashed(&mut self, id: NodeId) {
        self.applied.remove(&id);
    }

    /// Records that no further faults are injected.
    pub(super) fn faults_ended(&mut self) {
        self.recent_results = [0; CLIENTS];
    }

    /// At the end: checks that every client has made progress since the faults ended.
    pub(super) fn check_liveness(&self) -> Result<(), String> {
        match self.recent_results.iter().position(|results| *results < 3) {
            Some(client) => {
                Err(format!("liveness: client {client} is stuck after all faults healed"))
            }
            None => Ok(()),
        }
    }
}

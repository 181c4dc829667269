//! The faults for Raft: random ones, membership changes, and faults right after votes and elections.

use std::cell::RefCell;

use danso_vocab::{NodeId, Rng};

use super::Params;
use super::oracle::Oracle;
use crate::kit::Request;
use crate::kit::http::Method;
use crate::kit::sim::faults::{self, Fault, between};
use crate::kit::sim::{Conditions, MS, Network, Output, Scenario};
use crate::raft::Host;
use crate::raft_kv::Kv;

/// The scenario of a world.
pub(super) struct RaftScenario<'o> {
    params: Params,
    oracle: &'o RefCell<Oracle>,
    /// Whether each node was the only member before its last step, and after it.
    alone: Vec<[bool; 2]>,
}

impl<'o> RaftScenario<'o> {
    pub(super) fn new(params: Params, oracle: &'o RefCell<Oracle>) -> RaftScenario<'o> {
        RaftScenario { params, oracle, alone: vec![[false; 2]; params.nodes.into()] }
    }
}

impl Scenario<Host<Kv>> for RaftScenario<'_> {
    fn conditions(&self, rng: &mut Rng) -> Conditions {
        let is_reliable = rng.chance(1, 3);
        let network = Network {
            loss: if is_reliable { 0 } else { rng.below(10) },
            duplication: if is_reliable { 0 } else { rng.below(6) },
            latency: if rng.chance(1, 3) { 25 * MS } else { 3 * MS },
            delay_odds: 1_000 / rng.between(1, 100),
            delay: 400 * MS,
            affects_clients: true,
        };
        Conditions {
            network,
            real_disks: self.params.real_disks,
            fault_interval: 950 * MS,
            fault_duration: 1_450 * MS,
            downtime: (MS, 600 * MS),
            heals_at_once: true,
            recovery: 6_000 * MS,
        }
    }

    fn draw_fault(&self, n: usize, rng: &mut Rng) -> Option<Fault> {
        if self.params.isolates_new_leaders {
            return None;
        }
        let mut nodes: Vec<usize> = (0..n).collect();
        rng.shuffle(&mut nodes);
        Some(match rng.below(15) {
            // A ring: messages from each node to the next one are lost.
            0 => Fault::Partition((0..n).map(|i| (nodes[i], nodes[(i + 1) % n])).collect()),
            1 => Fault::Crash(nodes[..n / 2 + 1].to_vec()),
            2 | 3 => change_membership(nodes[0], Method::Delete, nodes[1]),
            4 => change_membership(nodes[0], Method::Put, nodes[1]),
            _ => faults::draw(n, rng),
        })
    }

    fn react(&self, node: usize, output: &Output<Host<Kv>>, rng: &mut Rng) -> Option<(u64, Fault)> {
        let was_elected = output.lines.iter().any(|line| line.starts_with("became leader"));
        let has_voted = output.notices.iter().any(|line| line.starts_with("voted for"));
        if !was_elected && !has_voted {
            return None;
        }
        let others: Vec<usize> = (0..self.alone.len()).filter(|other| *other != node).collect();
        if self.params.isolates_new_leaders {
            // Immediately, after it has sent a few messages, or not at all.
            let delay = match rng.below(3) {
                1 if was_elected => 0,
                2 if was_elected => rng.below(150 * MS),
                _ => return None,
            };
            return Some((delay, Fault::Partition(between(&[node], &others))));
        }
        let delay = if rng.chance(1, 2) { 0 } else { rng.below(60 * MS) };
        match (was_elected, rng.below(20)) {
            (false, 0..3) | (true, 0..4) => Some((delay, Fault::Crash(vec![node]))),
            (true, 4..12) => {
                let reachable = rng.below(others.len() as u64) as usize;
                Some((delay, Fault::Partition(between(&[node], &others[reachable..]))))
            }
            _ => None,
        }
    }

    fn crash_odds(&self, node: usize, output: &Output<Host<Kv>>) -> Option<u64> {
        // A single member commits entries immediately, before they are durable and before it
        // reports them; the oracle has already seen them by then.
        (!output.records.is_empty() && !self.alone[node].contains(&true)).then_some(250)
    }

    /// All nodes must become members again. The requests are sent to each node in turn and repeated,
    /// since only a leader accepts them.
    fn repair(&mut self) -> Vec<(u64, Fault)> {
        self.oracle.borrow_mut().faults_ended();
        let n = self.alone.len();
        let join = |turn: usize| {
            let delay = (500 + 5 * turn as u64) * MS;
            (delay, change_membership(turn % n, Method::Put, turn / n % n))
        };
        (0..2 * n * n * n).map(join).collect()
    }

    fn check_node(
        &mut self,
        index: usize,
        host: &mut Host<Kv>,
        output: &Output<Host<Kv>>,
    ) -> Result<(), String> {
        let is_alone = host.node.inspect().0.members().len() == 1;
        self.alone[index] = [self.alone[index][1], is_alone];
        let mut oracle = self.oracle.borrow_mut();
        oracle.check_node(NodeId(index as u16 + 1), &mut host.node, &output.lines);
        oracle.verdict()
    }

    fn check_cluster(&mut self, hosts: &[&Host<Kv>]) -> Result<(), String> {
        let mut oracle = self.oracle.borrow_mut();
        for (i, a) in hosts.iter().enumerate() {
            hosts[..i].iter().for_each(|b| oracle.check_log_matching(&a.node, &b.node));
        }
        oracle.verdict()
    }

    fn crashed(&mut self, node: usize) {
        self.oracle.borrow_mut().crashed(NodeId(node as u16 + 1));
    }
}

/// Asks the node `to` to add (`PUT`) or remove (`DELETE`) a member.
fn change_membership(to: usize, method: Method, member: usize) -> Fault {
    Fault::Request(to, Request::new(method, &format!("/members/{}", member + 1), ()))
}

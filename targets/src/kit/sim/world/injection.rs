//! Injects the faults of a simulated world, and heals them.

use super::{Event, World};
use crate::kit::Node;
use crate::kit::sim::faults::Fault;
use crate::kit::sim::{MS, SimWorkload};

impl<N: Node<Settings: Clone>, W: SimWorkload> World<'_, N, W> {
    pub(super) fn draw_fault(&mut self) {
        if self.now >= self.config.fault_time {
            return;
        }
        let next = self.now + 50 * MS + self.rng.below(self.conditions.fault_interval);
        self.schedule(next, Event::DrawFault);
        let until = self.draw_end();
        if let Some(fault) = self.scenario.draw_fault(self.servers.len(), &mut self.rng) {
            self.inject_until(fault, until);
        }
    }

    /// When a partition or a pause that begins now ends.
    fn draw_end(&mut self) -> u64 {
        self.now + 50 * MS + self.rng.below(self.conditions.fault_duration)
    }

    pub(super) fn inject(&mut self, fault: Fault) {
        let until = self.draw_end();
        self.inject_until(fault, until);
    }

    fn inject_until(&mut self, fault: Fault, until: u64) {
        match fault {
            Fault::Partition(links) => {
                self.partitions += 1;
                self.cuts.insert(self.partitions, links);
                self.schedule(until, Event::HealPartition(self.partitions));
            }
            Fault::Crash(nodes) => {
                nodes.into_iter().for_each(|i| self.crash(i, self.conditions.downtime));
            }
            Fault::Pause(nodes) => {
                nodes.into_iter().for_each(|i| self.servers[i].paused_until = until);
            }
            Fault::Request(to, request) => {
                let ticket = self.recorder.next_ticket();
                self.schedule(self.now, Event::Request { to, ticket, request });
            }
        }
    }

    pub(super) fn crash(&mut self, i: usize, (min_downtime, max_downtime): (u64, u64)) {
        self.servers[i].node = None;
        self.scenario.crashed(i);
        let at = self.now + min_downtime + self.rng.below(max_downtime - min_downtime);
        self.schedule(at, Event::Start(i));
    }

    pub(super) fn end_faults(&mut self) {
        if self.conditions.heals_at_once {
            self.heal();
        }
        for (delay, request) in self.scenario.repair() {
            self.schedule(self.now + delay, Event::Inject(request));
        }
    }

    /// Heals all faults: clients finish their calls, and one makes the final ones.
    pub(super) fn end_load(&mut self) {
        self.heal();
        self.clients.iter_mut().for_each(|client| client.close(Vec::new()));
    }

    fn heal(&mut self) {
        self.healed = true;
        self.cuts.clear();
        self.servers.iter_mut().for_each(|s| s.paused_until = 0);
    }
}

//! Lets the nodes of a cluster record their points.

use std::io;
use std::sync::Arc;

use danso_sandbox::network::Party;
use danso_sandbox::points::{Equipment, Peers, Points};
use danso_vocab::{Event, NodeId, Note, Plan, point, warning};

use super::Cluster;
use crate::record::recorder::Recorder;
use crate::target::capabilities::{Capabilities, Need};

impl Cluster {
    /// Records points if `plan` asks for that. Returns a warning if that is impossible.
    ///
    /// # Errors
    /// If it is impossible, and a fault begins at a point.
    pub(crate) fn prepare_points(
        &mut self,
        plan: &Plan,
        recorder: &Arc<Recorder>,
    ) -> Result<Option<Note>, String> {
        if !point::are_recorded(plan) {
            return Ok(None);
        }
        let capabilities = Capabilities::for_target(self.network.backend(), &self.target);
        let Err(unavailable) = capabilities.have(Need::Points) else {
            let recorder = recorder.clone();
            self.points = Points::new(recorder.base(), move |node, text| {
                recorder.record(&Event::Note(warning::note(text).nodes([node])));
            });
            return Ok(None);
        };
        if plan.schedule.injections.iter().any(|i| i.fault.args.get(point::ARG).is_some()) {
            return Err(format!("faults cannot begin at points: {unavailable}"));
        }
        Ok(Some(warning::note(&format!("no points were recorded: {unavailable}"))))
    }

    /// Prepares the next start of `node`, if points are recorded.
    pub(super) fn equip_points(&self, node: NodeId) -> io::Result<Option<Equipment>> {
        if !self.points.are_recorded() {
            return Ok(None);
        }
        let mut peers = Peers { addresses: Vec::new(), ports: self.target.ports.clone() };
        let port = peers.ports.first().copied().unwrap_or_default();
        for peer in self.nodes().into_iter().filter(|peer| *peer != node) {
            let role = self.roles.of(peer).unwrap_or(point::PEER);
            let through_relay = self.network.address(Party::Node(node), peer, port);
            for address in [self.network.listen(peer, port), through_relay] {
                peers.addresses.push((address.ip(), role.to_owned()));
            }
        }
        peers.addresses.dedup();
        self.points.equip(node, &self.run_dir.data(node), peers)
    }
}

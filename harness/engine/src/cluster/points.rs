//! Lets the nodes of a cluster record their points.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use danso_record::fault::resets_clients;
use danso_record::notes::FirstStart;
use danso_sandbox::disk::{DiskKind, PageCache};
use danso_sandbox::network::{Ability, Party};
use danso_sandbox::points::{Equipment, Peers, Points, Requests};
use danso_vocab::fault::trigger::AtPoint;
use danso_vocab::point::Point;
use danso_vocab::{Event, NodeId, Note, Plan, point, warning};

use super::Cluster;
use crate::record::recorder::Recorder;
use crate::target::capabilities::{Capabilities, Need};

impl Cluster {
    /// Records points if `plan` asks for that, and passes the `sync` of nodes to their disks. Returns
    /// a warning if points cannot be recorded.
    ///
    /// # Errors
    /// If it is impossible, and a fault begins at a point.
    pub(crate) fn prepare_points(
        &mut self,
        plan: &Plan,
        has_pairs: bool,
        recorder: &Arc<Recorder>,
    ) -> Result<Option<Note>, String> {
        let points =
            plan.schedule.injections.iter().filter_map(|it| it.fault.trigger.point.clone());
        let (at_requests, at_system_calls): (Vec<_>, Vec<_>) = points.partition(|at| at.is_request);
        let records_all = plan.records_points;
        let warning = self.intercept(records_all, !at_system_calls.is_empty(), recorder)?;
        self.set_page_cache()?;
        let can_decode = self.network.backend().can(Ability::Calls);
        let has_clients =
            can_decode && !has_pairs && self.records_clients(plan, records_all, &at_requests);
        let is_visible = can_decode && self.members.len() > 1;
        if (records_all || has_pairs) && is_visible || has_clients || !at_requests.is_empty() {
            let role = |node| Some((node, self.roles.of(node)?.to_owned()));
            let roles: BTreeMap<_, _> = self.nodes().into_iter().filter_map(role).collect();
            let requests = Requests::record(
                &*self.network,
                roles,
                has_clients,
                recorder.base(),
                &self.run_dir.calls(),
            );
            let requests =
                requests.map_err(|error| format!("calls cannot be recorded: {error}"))?;
            self.points = self.points.clone().with_requests(requests);
            self.holds_requests = !at_requests.is_empty();
        }
        Ok(warning)
    }

    /// Whether the calls of the clients are recorded. Those of programs explain what a reset has caused.
    fn records_clients(&self, plan: &Plan, records_all: bool, at_requests: &[AtPoint]) -> bool {
        let is_named =
            at_requests.iter().any(|at| at.point.parse().is_ok_and(|it: Point| it.names_clients()));
        let has_reset = plan
            .schedule
            .injections
            .iter()
            .any(|it| resets_clients(&it.fault.kind, &it.fault.args));
        !self.target.has_role_clients()
            && (is_named || self.target.clients.are_programs() && (records_all || has_reset))
    }

    /// Tells the disks how to imitate the page cache, once it is known whether calls are intercepted.
    pub(crate) fn set_page_cache(&self) -> Result<(), String> {
        let cache = if self.points.intercept_syncs() {
            PageCache::Linux
        } else {
            PageCache::UnseenEvictions
        };
        self.disks.set_cache(cache).map_err(|error| error.to_string())
    }

    /// Intercepts the system calls of nodes, as far as the plan and the disks need that.
    fn intercept(
        &mut self,
        records_all: bool,
        has_faults: bool,
        recorder: &Arc<Recorder>,
    ) -> Result<Option<Note>, String> {
        let is_wanted = records_all || has_faults;
        let disks = self.members.iter().filter_map(|it| Some((it.id, self.disks.get(it.id)?)));
        if !is_wanted && !disks.clone().any(|(_, disk)| disk.way() == DiskKind::Fuse) {
            return Ok(None);
        }
        let capabilities = Capabilities::for_target(self.network.backend(), &self.target);
        let Err(unavailable) = capabilities.have(Need::Points) else {
            let recorder = recorder.clone();
            let points = Points::new(recorder.base(), move |node, text| {
                recorder.record(&Event::Note(warning::note(text).nodes([node])));
            });
            disks.for_each(|(node, disk)| points.set_disk(node, disk));
            self.points = if is_wanted { points } else { points.syncs_only() };
            return Ok(None);
        };
        if has_faults {
            return Err(format!("faults cannot begin at points: {unavailable}"));
        }
        Ok(is_wanted.then(|| warning::note(&format!("no points were recorded: {unavailable}"))))
    }

    /// The note with the points of the run, if it records them.
    pub(crate) fn points_note(&self) -> Option<Note> {
        self.points.are_recorded().then(|| {
            let mut table = self.points.seen().to_value();
            let mut starts = Vec::new();
            for process in self.points.serving_processes() {
                for (point, count) in process.points {
                    starts.push(FirstStart {
                        node: process.node,
                        process: process.name.clone(),
                        point,
                        count,
                    });
                }
            }
            FirstStart::store(&starts, &mut table);
            self.points.requests().into_iter().for_each(|it| it.effects().store(&mut table));
            Note::new(point::POINTS, table)
        })
    }

    /// Completes the log of calls. Returns a warning if it is incomplete.
    pub(crate) fn finish_calls(&self) -> Option<String> {
        match self.points.requests()?.finish() {
            Ok(0) => None,
            Ok(omitted) => Some(format!("calls.jsonl lacks {omitted} calls, and so may diagrams")),
            Err(error) => Some(format!("calls.jsonl could not be written: {error}")),
        }
    }

    /// Prepares the next start of `node`, if its calls are intercepted.
    pub(super) fn equip_points(&self, node: NodeId) -> io::Result<Option<Equipment>> {
        if !self.points.has_system_calls() {
            return self.points.equip(node, &self.run_dir.data(node), Peers::default());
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

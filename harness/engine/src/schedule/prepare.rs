//! Prepares what the faults of a schedule need: separate clocks, disks and control groups; and
//! the private temporary folders of nodes.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use danso_sandbox::clock::remote::RemoteClock;
use danso_sandbox::clock::{Clocks, Waits};
use danso_sandbox::disk::{self, Disk, DiskKind, Disks};
use danso_sandbox::process::cgroup::{Controller, Groups};
use danso_sandbox::remote::{Remote, RemoteHelper};
use danso_sandbox::task;
use danso_sandbox::tmp::{self, PrivateTmp};
use danso_vocab::plan::IdleTime;
use danso_vocab::{NodeId, Note, Schedule, warning};
use futures_util::future::join_all;

use crate::cluster::Cluster;
use crate::nemesis;
use crate::record::run_dir::INITIAL_DATA;
use crate::target::need::Need;

impl Cluster {
    /// Prepares what the faults of `schedule` need of the cluster, before anything is started.
    /// Returns warnings.
    ///
    /// # Errors
    /// If something is not available.
    pub fn prepare(&mut self, schedule: &Schedule) -> io::Result<Vec<Note>> {
        if self.network.remote().is_some() {
            // The machines are not ready yet: see `prepare_remote`.
            return Ok(Vec::new());
        }
        if self.target.platform().is_some() {
            // It injects the faults, and needs nothing of this machine for them.
            return Ok(Vec::new());
        }
        self.prepare_containers()?;
        let mut warnings = Vec::from_iter(self.prepare_tmp(schedule));
        let has_network_faults = nemesis::needs_any(schedule, |need| matches!(need, Need::Link(_)));
        if has_network_faults || (self.loses_connections() && nemesis::has_silent_outage(schedule))
        {
            self.watch_proxies(has_network_faults);
        }
        let has_clock_faults = nemesis::needed(schedule, Need::Clock);
        if has_clock_faults || self.idle_time() == IdleTime::Skipped {
            self.has_clocks_only_for_skipping = !has_clock_faults;
            let way = danso_sandbox::clock::way().map_err(|e| io::Error::other(e.to_string()))?;
            let folders = self.nodes().into_iter().map(|node| (node, self.run_dir.node(node)));
            self.clocks = Clocks::create(self.run_dir.root(), folders, way)?;
            self.translate_waits(schedule).map_err(io::Error::other)?;
            warnings.extend(danso_sandbox::clock::probe_exec().err().map(|why| why.to_string()));
        }
        if let Some(way) = disk_kind(|need| nemesis::needed(schedule, need))?
            && let Some(first) = self.members.first()
        {
            let place =
                |node| (node, self.run_dir.data(node), self.run_dir.node(node).join("disk.log"));
            let parent = |node| self.tmp.as_ref()?.namespace(node);
            self.disks = Disks::open(&first.exe, way, self.nodes().into_iter().map(place), parent)?;
            if nemesis::uses_posix(schedule) {
                self.disks.track_posix()?;
            }
        }
        let wanted = [(Need::Cpu, Controller::Cpu), (Need::Memory, Controller::Memory)];
        let wanted = wanted.into_iter().filter(|(need, _)| nemesis::needed(schedule, *need));
        let controllers: Vec<_> = wanted.map(|(_, controller)| controller).collect();
        if let Some(first) = self.members.first()
            && !controllers.is_empty()
        {
            self.groups = Some(Groups::new(&first.exe, &self.nodes(), &controllers)?);
        }
        Ok(warnings.iter().map(|text| warning::note(text)).collect())
    }

    fn translate_waits(&self, schedule: &Schedule) -> Result<(), String> {
        self.clocks.translate(if self.idle_time() == IdleTime::Skipped {
            Waits::Skipping
        } else if nemesis::changes_monotonic_clocks(schedule) {
            Waits::All
        } else {
            Waits::Wall
        })
    }

    /// Gives the nodes private temporary folders if the target asks for them. Returns a warning.
    fn prepare_tmp(&mut self, schedule: &Schedule) -> Option<String> {
        let (first, nodes) = (self.members.first()?, self.members.len() as u16);
        let mut shared = self.target.private_tmp.clone().filter(|_| nodes > 1)?;
        let misplaced = shared.iter().find(|folder| tmp::is_private(folder)).map(|folder| {
            format!(
                "the folder of the test is {}, of which each node has a private copy, so what \
                 nodes write to {{dir}} ends with the run; move the test to a folder of its own",
                folder.display()
            )
        });
        if schedule.injections.iter().any(|injection| injection.fault.is_custom()) {
            // Their commands run there.
            shared.extend(std::env::current_dir());
        }
        shared.extend(std::env::var_os(INITIAL_DATA).map(Into::into));
        let one_user = self.members.iter().all(|member| {
            let user = self.target.program.command(member).ok().flatten().and_then(|c| c.user);
            user.is_none() && self.network.group(member.id).is_none()
        });
        match PrivateTmp::create(&first.exe, self.run_dir.root(), nodes, shared, one_user) {
            Ok(tmp) => {
                self.tmp = Some(Arc::new(tmp));
                misplaced
            }
            Err(error) => Some(format!(
                "the nodes share /tmp, /dev/shm and /run, and may replace each other's sockets \
                 and lock files there, because private folders are not possible here ({error}); \
                 set `private-tmp = false` in [target] to accept this, or allow user namespaces (in \
                 a container: --cap-add SYS_ADMIN)"
            )),
        }
    }

    /// Like [`Cluster::prepare`], for nodes on other machines.
    ///
    /// # Errors
    /// If something is not available there.
    pub(crate) async fn prepare_remote(
        &self,
        schedule: &Schedule,
        remote: &Arc<dyn Remote>,
    ) -> Result<(), String> {
        let needed = |need| nemesis::needed(schedule, need);
        let (clocks, disks) = (needed(Need::Clock), needed(Need::Disk) || needed(Need::PowerLoss));
        let Some(first) = self.members.first().filter(|_| clocks || disks) else { return Ok(()) };
        remote.equip(&first.exe).await?;
        if clocks {
            let open = |remote: &dyn Remote, node, log: &Path| {
                RemoteClock::open(remote.helper(node, RemoteHelper::Clock), log)
            };
            self.clocks.add(self.on_each(remote, "clock.log", open).await?);
            self.translate_waits(schedule)?;
        }
        if disks {
            let open = |remote: &dyn Remote, node, log: &Path| {
                let data = remote.folder(node).join("data");
                let disk = Disk::open_remote(remote.helper(node, RemoteHelper::Disk), &data, log);
                disk.map(Arc::new).map_err(|e| format!("its disk: {e}"))
            };
            self.disks.add(self.on_each(remote, "disk.log", open).await?);
            self.set_page_cache()?;
            if nemesis::uses_posix(schedule) {
                self.disks.track_posix().map_err(|e| e.to_string())?;
            }
        }
        Ok(())
    }

    /// Opens something for each node, all at the same time. `log` is the name of its log file.
    async fn on_each<T: Send + 'static>(
        &self,
        remote: &Arc<dyn Remote>,
        log: &str,
        open: impl Fn(&dyn Remote, NodeId, &Path) -> Result<T, String> + Copy + Send + 'static,
    ) -> Result<BTreeMap<NodeId, T>, String> {
        let opening = self.nodes().into_iter().map(|node| {
            let (remote, log) = (remote.clone(), self.run_dir.node(node).join(log));
            task::spawn_blocking(move || {
                let opened = open(&*remote, node, &log);
                opened.map(|opened| (node, opened)).map_err(|why| format!("{node}: {why}"))
            })
        });
        let opened = join_all(opening.collect::<Vec<_>>()).await.into_iter();
        opened
            .map(|done| done.unwrap_or_else(|e| Err(format!("its thread panicked: {e}"))))
            .collect()
    }
}

/// The implementation of the disks for these needs, or `None` if no fault needs a disk: FUSE where
/// it is available, unless a loop device is required.
fn disk_kind(needed: impl Fn(Need) -> bool) -> io::Result<Option<DiskKind>> {
    Ok(match (needed(Need::Disk), needed(Need::Loop), needed(Need::PowerLoss)) {
        (true, true, _) => {
            return Err(io::Error::other(
                "disks on loop devices can only lose power, and other faults of this run need \
                 more of them: leave disk = \"loop\" out",
            ));
        }
        (true, false, _) => Some(DiskKind::Fuse),
        (false, true, _) => Some(DiskKind::Loop),
        (false, false, true) if disk::probe().is_ok() => Some(DiskKind::Fuse),
        (false, false, true) => Some(DiskKind::Loop),
        (false, false, false) => None,
    })
}

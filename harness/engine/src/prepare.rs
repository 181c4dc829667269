//! Prepares what the faults of a schedule need: separate clocks, disks and control groups.

use std::io;
use std::path::Path;
use std::sync::Arc;

use danso_vocab::lean::{IntoTree, VecMap};
use danso_vocab::{NodeId, Schedule};
use futures_util::future::join_all;

use crate::clock::Clocks;
use crate::clock::remote::RemoteClock;
use crate::cluster::Cluster;
use crate::disk::{Disk, Disks};
use crate::machines::{Remote, RemoteHelper};
use crate::need::Need;
use crate::nemesis;
use crate::process::cgroup::{Controller, Groups};
use crate::task;

impl Cluster {
    /// Prepares what the faults of `schedule` need of the cluster, before anything is started.
    ///
    /// # Errors
    /// If something is not available.
    pub fn prepare(&mut self, schedule: &Schedule) -> io::Result<()> {
        if self.network.remote().is_some() {
            // The machines are not ready yet: see `prepare_remote`.
            return Ok(());
        }
        if nemesis::needed(schedule, Need::Clock) {
            let way = crate::clock::way().map_err(|e| io::Error::other(e.to_string()))?;
            self.clocks = Clocks::create(&self.site, &self.nodes(), way)?;
        }
        if let Some(way) = crate::disk::way(|need| nemesis::needed(schedule, need))?
            && let Some(first) = self.members.first()
        {
            let place = |node| (node, self.site.data(node), self.site.node(node).join("disk.log"));
            self.disks = Disks::open(&first.exe, way, self.nodes().into_iter().map(place))?;
        }
        let wanted = [(Need::Cpu, Controller::Cpu), (Need::Memory, Controller::Memory)];
        let wanted = wanted.into_iter().filter(|(need, _)| nemesis::needed(schedule, *need));
        let controllers: Vec<_> = wanted.map(|(_, controller)| controller).collect();
        if let Some(first) = self.members.first()
            && !controllers.is_empty()
        {
            self.groups = Some(Groups::new(&first.exe, &self.nodes(), &controllers)?);
        }
        Ok(())
    }

    /// The same for nodes on other machines.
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
        }
        if disks {
            let open = |remote: &dyn Remote, node, log: &Path| {
                let data = remote.folder(node).join("data");
                let disk = Disk::open_remote(remote.helper(node, RemoteHelper::Disk), &data, log);
                disk.map(Arc::new).map_err(|e| format!("its disk: {e}"))
            };
            self.disks.add(self.on_each(remote, "disk.log", open).await?);
        }
        Ok(())
    }

    /// Opens something for each node, all at the same time. `log` is the name of its log file.
    async fn on_each<T: Send + 'static>(
        &self,
        remote: &Arc<dyn Remote>,
        log: &str,
        open: impl Fn(&dyn Remote, NodeId, &Path) -> Result<T, String> + Copy + Send + 'static,
    ) -> Result<VecMap<NodeId, T>, String> {
        let opening = self.nodes().into_iter().map(|node| {
            let (remote, log) = (remote.clone(), self.site.node(node).join(log));
            task::spawn_blocking(move || {
                let opened = open(&*remote, node, &log);
                opened.map(|opened| (node, opened)).map_err(|why| format!("{node}: {why}"))
            })
        });
        let opened = join_all(opening.collect::<Vec<_>>()).await.into_iter();
        opened
            .map(|done| done.unwrap_or_else(|e| Err(format!("its thread is lost: {e}"))))
            .try_into_tree()
    }
}

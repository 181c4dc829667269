//! Starts nodes and jobs that have a container image.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use danso_vocab::NodeId;

use super::Cluster;
use crate::container::cleaner::Cleaner;
use crate::container::{Container, Job, RootSpec, written};
use crate::network::Party;
use crate::process::{Isolation, LaunchSpec, ProcessManager};

/// How long a job may take, unless nodes may take longer to become ready.
const JOB_TIMEOUT: Duration = Duration::from_secs(120);

impl Cluster {
    /// Checks that images can run here, and ensures that their writable layers will be removed.
    ///
    /// # Errors
    /// One line: what is missing.
    pub(crate) fn prepare_containers(&mut self) -> io::Result<()> {
        let Some(first) = self.members.first().filter(|_| self.target.has_images()) else {
            return Ok(());
        };
        if self.network.namespace(first.id).is_none() {
            return Err(io::Error::other(
                "images need the network `switch`, in which each node has its own ports: see \
                 `danso doctor`",
            ));
        }
        if self.processes.isolation()?.0 != Isolation::Namespace {
            return Err(io::Error::other(
                "images need PID namespaces: in a container, run danso with --privileged",
            ));
        }
        let mut folders = Vec::new();
        for member in &self.members {
            let has_image = self.target.container(member).map_err(io::Error::other)?.is_some();
            folders.extend(has_image.then(|| self.run_dir.node(member.id)));
        }
        self.cleaner = Some(Cleaner::start(&first.exe, &folders)?);
        Ok(())
    }

    /// Lets `spec` start its program from an image. The node can write the file `assertions`.
    pub(super) fn equip_container(
        &self,
        party: Party,
        container: Container,
        folder: &Path,
        assertions: Option<PathBuf>,
        spec: &mut LaunchSpec,
    ) -> io::Result<()> {
        if let Some(hostname) = &container.hostname {
            spec.name.clone_from(hostname);
        }
        self.equip_container_names(party, folder, spec)?;
        let (conf, hostname) = (folder.join("conf"), folder.join("hostname"));
        fs::create_dir_all(&conf)?;
        fs::write(&hostname, format!("{}\n", spec.name))?;
        let names = [
            ("/etc/hosts", spec.hosts.take()),
            ("/etc/resolv.conf", spec.resolv.take()),
            ("/etc/hostname", Some(hostname)),
        ];
        let names = names.into_iter().filter_map(|(inside, ours)| Some((inside.into(), ours?)));
        let same = spec.clock.iter().chain([&conf]).map(|path| (path.clone(), path.clone()));
        if let Some(file) = &assertions {
            fs::set_permissions(file, Permissions::from_mode(0o666))?;
        }
        if let Some(points) = &mut spec.points {
            points.volumes.clone_from(&container.volumes);
        }
        spec.root = Some(RootSpec {
            container,
            folder: folder.to_owned(),
            data: folder.join("data"),
            readable: names.chain(same).collect(),
            writable: assertions.into_iter().collect(),
        });
        Ok(())
    }

    /// A warning if the run has disk faults, and nodes have changed files beyond their reach since
    /// `time`. The nodes must not run.
    pub(crate) fn writes_outside_volumes(&self, time: SystemTime) -> Option<String> {
        let describe = |node| {
            let name = self.roles.label(node);
            match written::largest(&self.run_dir.node(node), time) {
                Ok(file) => file.map(|file| format!("{name} wrote {}", file.display())),
                Err(error) => Some(format!("{name} may have written files ({error})")),
            }
        };
        let nodes = self.nodes().into_iter().filter(|node| self.disks.get(*node).is_some());
        let found: Vec<_> = nodes.filter_map(describe).collect();
        (!found.is_empty()).then(|| {
            format!(
                "disk faults and power failures reach only volumes, and outside of them {}; if \
                 this is data of the system, add its folder to `volumes`",
                found.join(", ")
            )
        })
    }

    /// Runs the jobs that precede this stage of the start, in the network of the caller's runtime.
    ///
    /// # Errors
    /// Which job did not exit with 0, and the end of its output.
    pub(crate) async fn run_jobs(&self, stage: usize) -> Result<(), String> {
        let Some(first) = self.members.first() else { return Ok(()) };
        for job in self.target.jobs(stage, first)? {
            let name = job.name.clone();
            self.run_job(job, &first.exe).await.map_err(|e| format!("the job {name}: {e}"))?;
        }
        Ok(())
    }

    async fn run_job(&self, job: Job, exe: &Path) -> io::Result<()> {
        let folder = self.run_dir.root().join("jobs").join(&job.name);
        fs::create_dir_all(folder.join("data"))?;
        let _cleaner = Cleaner::start(exe, std::slice::from_ref(&folder))?;
        let network = File::open("/proc/thread-self/ns/net")?;
        let mut spec = LaunchSpec::new(job.command, folder.join("data"));
        (spec.name, spec.network) = (job.name, Some(network.as_raw_fd()));
        self.equip_container(Party::Control, job.container, &folder, None, &mut spec)?;
        // Its own manager, since its start and its end are not events of the history.
        let (processes, id) =
            (ProcessManager::with(exe.to_owned(), Isolation::Namespace)?, NodeId(1));
        processes.start(id, spec, &folder)?;
        let limit = self.target.ready_timeout().max(JOB_TIMEOUT);
        let why = match processes.ended(id, limit).await? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => format!("it ended with {status}"),
            None => format!("it takes longer than {limit:?}; raise `ready-timeout`"),
        };
        let stderr = processes.stderr(id);
        let last = stderr.lines().last().unwrap_or("no error message");
        Err(io::Error::other(format!("{why}: {last}; its output is in {}", folder.display())))
    }
}

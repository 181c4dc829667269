//! Starts nodes and jobs that have a container image.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_sandbox::container::bind::Listing;
use danso_sandbox::container::cleaner::Cleaner;
use danso_sandbox::container::{Container, Job, RootSpec};
use danso_sandbox::network::Party;
use danso_sandbox::process::{Isolation, LaunchSpec, ProcessManager};
use danso_sandbox::task::lock;
use danso_vocab::NodeId;

use super::Cluster;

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
            let has_image =
                self.target.program.container(member).map_err(io::Error::other)?.is_some();
            folders.extend(has_image.then(|| self.run_dir.node(member.id)));
        }
        self.cleaner = Some(Cleaner::start(&first.exe, &folders)?);
        Ok(())
    }

    /// Lets `spec` start its program from an image. The node can write the file `assertions`.
    pub(super) fn equip_container(
        &self,
        party: Party,
        mut container: Container,
        folder: &Path,
        assertions: Option<PathBuf>,
        spec: &mut LaunchSpec,
    ) -> io::Result<()> {
        if let Party::Node(node) = party {
            self.copy_mounts(node, &mut container)?;
        }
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
            run: self.run_dir.root().to_owned(),
            folder: folder.to_owned(),
            data: folder.join("data"),
            readable: names.chain(same).collect(),
            writable: assertions.into_iter().collect(),
        });
        Ok(())
    }

    /// Copies the mounts that are also volumes to the disk of `node`, unless they are there. One that
    /// cannot be copied is only a mount.
    fn copy_mounts(&self, node: NodeId, container: &mut Container) -> io::Result<()> {
        let data = self.data(node);
        for (inside, source) in &container.mounts {
            let volume = container.volumes.iter().find(|(path, _)| path == inside);
            let missing = volume.filter(|(_, name)| data.join(name).symlink_metadata().is_err());
            let Some((_, name)) = missing else { continue };
            if let Some(listing) = self.list_mount(source) {
                listing.copy(&self.run_dir.node(node), &data, name)?;
                self.disks.get(node).map_or(Ok(()), |disk| disk.settle())?;
            } else {
                container.volumes.retain(|(path, _)| path != inside);
            }
        }
        Ok(())
    }

    /// The files of a mount, if it is to be copied.
    fn list_mount(&self, source: &Path) -> Option<Listing> {
        if self.rules.is_none() || lock(&self.writes).not_copied.contains_key(source) {
            return None;
        }
        let listing = Listing::read(source, self.run_dir.root());
        if let Err(error) = &listing {
            lock(&self.writes).not_copied.insert(source.to_owned(), error.to_string());
        }
        listing.ok()
    }

    /// Runs the jobs that precede this stage of the start, in the network of the caller's runtime.
    ///
    /// # Errors
    /// Which job did not exit with 0, and the end of its output.
    pub(crate) async fn run_jobs(&self, stage: usize) -> Result<(), String> {
        let (Some(first), Some(images)) = (self.members.first(), &self.target.images) else {
            return Ok(());
        };
        for job in images.jobs(stage, first)? {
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
        (spec.name, spec.network) = (job.name.clone(), Some(network.as_raw_fd()));
        let mut container = job.container;
        self.add_shared_volumes(&job.name, &mut container);
        self.equip_container(Party::Control, container.clone(), &folder, None, &mut spec)?;
        // Its own manager, since its start and its end are not events of the history.
        let (processes, id) =
            (ProcessManager::with(exe.to_owned(), Isolation::Namespace)?, NodeId(1));
        processes.start(id, spec, &folder)?;
        let limit = self.target.timeouts.ready_timeout().max(JOB_TIMEOUT);
        let why = match processes.ended(id, limit).await? {
            Some(status) if status.success() => {
                self.find_shared_writes(&job.name, &container, &folder, &folder.join("data"));
                return Ok(());
            }
            Some(status) => format!("it ended with {status}"),
            None => format!("it takes longer than {limit:?}; raise `ready-timeout`"),
        };
        let stderr = processes.stderr(id);
        let last = stderr.lines().last().unwrap_or("no error message");
        Err(io::Error::other(format!("{why}: {last}; its output is in {}", folder.display())))
    }
}

//! Starts nodes and jobs that have a container image.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use danso_sandbox::container::bind::Listing;
use danso_sandbox::container::cleaner::Cleaner;
use danso_sandbox::container::{Container, RootSpec};
use danso_sandbox::network::Party;
use danso_sandbox::process::{Isolation, LaunchSpec};
use danso_sandbox::task::lock;
use danso_vocab::NodeId;

use super::Cluster;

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
        if lock(&self.writes).not_copied.contains_key(source) {
            return None;
        }
        let listing = Listing::read(source, self.run_dir.root());
        if let Err(error) = &listing {
            lock(&self.writes).not_copied.insert(source.to_owned(), error.to_string());
        }
        listing.ok()
    }
}

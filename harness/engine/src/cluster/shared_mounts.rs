//! Records writes to mounts that the system expects its nodes and jobs to share.

use std::path::Path;

use danso_record::notes::RunNote;
use danso_sandbox::container::Container;
use danso_sandbox::container::shared::{ContainerFiles, SharedMount};
use danso_sandbox::task::lock;
use danso_vocab::Note;

use super::Cluster;

impl Cluster {
    /// The notes of all such writes. The nodes must have ended.
    pub(crate) fn shared_writes(&self) -> Vec<Note> {
        for (member, role) in self.members.iter().zip(&self.target.roles) {
            // A node whose container cannot be described has never started.
            if let Ok(Some(container)) = self.program(member.id).program.container(member) {
                let (folder, data) = (self.run_dir.node(member.id), self.data(member.id));
                self.find_shared_writes(role, &container, &folder, &data);
            }
        }
        lock(&self.writes).shared.iter().map(|words| RunNote::SharedWrite(words).note()).collect()
    }

    /// Gives a job a volume for each shared one, so that its writes can be found.
    pub(super) fn add_shared_volumes(&self, job: &str, container: &mut Container) {
        for (number, mount) in self.shared_mounts(job).enumerate() {
            let Container { volumes, mounts, .. } = &mut *container;
            let used = volumes.iter().map(|it| &it.0);
            if used.chain(mounts.iter().map(|it| &it.0)).all(|path| *path != mount.path) {
                volumes.push((mount.path.clone(), format!("shared-volume-{number}")));
            }
        }
    }

    /// Inspects a node or job of `service` that has ended.
    pub(super) fn find_shared_writes(
        &self,
        service: &str,
        container: &Container,
        folder: &Path,
        data: &Path,
    ) {
        let load = lock(&self.writes).since;
        let files = ContainerFiles { container, run: self.run_dir.root(), folder, data, load };
        for mount in self.shared_mounts(service) {
            let what = match files.written(mount) {
                Ok(None) => continue,
                Ok(Some(path)) if path == mount.path => "wrote to".to_owned(),
                Ok(Some(path)) => format!("wrote {} in", path.display()),
                Err(error) => format!("may have written ({error}) to"),
            };
            let text = format!("`{service}` {what} the shared mount {}", mount.path.display());
            lock(&self.writes).shared.insert(text);
        }
    }

    fn shared_mounts(&self, service: &str) -> impl Iterator<Item = &SharedMount> {
        self.target.shared_mounts.iter().filter(move |mount| mount.service == service)
    }
}

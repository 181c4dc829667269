//! Finds the mounts through which containers could exchange data under Docker.
//!
//! Containers share a mount if they have the same source, or if one has a part of the other's
//! folder. The jobs in a service's `depends_on` do not count as readers of its writes.
//!
//! `container/shared.rs` of `danso_sandbox` finds the writes to these mounts, and `shared_mounts.rs` of
//! `danso_judge` then makes the run `unknown`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use danso_sandbox::container::shared::SharedMount;

use super::project::Service;

/// What several containers can mount.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MountSource {
    Volume(String),
    Host(PathBuf),
}

impl MountSource {
    /// A path of the host, without links as far as it exists.
    pub(super) fn from_host(path: &Path) -> MountSource {
        let resolved = path.ancestors().find_map(|start| {
            let mut resolved = start.canonicalize().ok()?;
            resolved.extend(path.strip_prefix(start).ok()?);
            Some(resolved)
        });
        MountSource::Host(resolved.unwrap_or_else(|| path.to_owned()))
    }
}

/// A mount of a service.
pub(super) struct MountUse {
    pub(super) service: String,
    pub(super) source: MountSource,
    pub(super) target: PathBuf,
    pub(super) is_writable: bool,
}

impl MountUse {
    /// What both mounts contain, and its path inside this one's container.
    fn overlap<'a>(&'a self, other: &'a MountUse) -> Option<(&'a MountSource, PathBuf)> {
        let whole = (&self.source, self.target.clone());
        match (&self.source, &other.source) {
            (MountSource::Host(own), MountSource::Host(its)) if own.starts_with(its) => Some(whole),
            (MountSource::Host(own), MountSource::Host(its)) => {
                Some((&other.source, self.target.join(its.strip_prefix(own).ok()?)))
            }
            (own, its) => (own == its).then_some(whole),
        }
    }
}

/// The writable mounts that others would see, and a warning for each file, folder or volume.
pub(super) fn find(
    uses: &[MountUse],
    services: &BTreeMap<String, Service>,
    is_job: &dyn Fn(&str) -> bool,
) -> (Vec<SharedMount>, Vec<String>) {
    let mut mounts = Vec::new();
    let mut users: BTreeMap<&MountSource, Users<'_>> = BTreeMap::new();
    for writer in uses.iter().filter(|it| it.is_writable) {
        let service = &services[&writer.service];
        let may_read = |other: &&MountUse| match other.service == writer.service {
            true => service.replicas() > 1,
            // Such a job has ended before the writer starts.
            false => !(is_job(&other.service) && service.depends_on.contains_key(&other.service)),
        };
        let mut parts = BTreeSet::new();
        for reader in uses.iter().filter(may_read) {
            let Some((source, part)) = writer.overlap(reader) else { continue };
            parts.insert(part);
            for user in [writer, reader] {
                let at_path = users.entry(source).or_default().entry(&user.target).or_default();
                at_path.insert(&user.service);
            }
        }
        if !parts.is_empty() {
            let (service, path) = (writer.service.clone(), writer.target.clone());
            mounts.push(SharedMount { service, path, parts });
        }
    }
    (mounts, users.iter().map(|(source, users)| warning(source, users)).collect())
}

/// The services that mount something, by the path of their mount.
type Users<'a> = BTreeMap<&'a Path, BTreeSet<&'a str>>;

fn warning(source: &MountSource, users: &Users<'_>) -> String {
    let source = match source {
        MountSource::Volume(name) => format!("the volume `{name}`"),
        MountSource::Host(path) => path.display().to_string(),
    };
    let places = users.iter().map(|(path, services)| {
        format!("{} of {}", path.display(), Vec::from_iter(services.iter().copied()).join(", "))
    });
    format!(
        "{source} is shared and writable ({}), but each node has its own copy: a write of data \
         there makes the run unknown, unless the service lists the path in `mounts` or `volumes`",
        places.collect::<Vec<_>>().join("; ")
    )
}

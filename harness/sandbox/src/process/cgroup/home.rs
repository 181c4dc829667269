//! Where groups can be created: a directory of the hierarchy that has the controller.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::Controller;

/// The file with the controllers that the groups below a group have.
const SUBTREE_CONTROL: &str = "cgroup.subtree_control";
/// How many times the processes of a group are moved before it must be empty.
const MAX_MOVES: u32 = 20;

/// The version of the kernel's interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Version {
    /// One hierarchy for each controller.
    V1,
    /// One hierarchy for all controllers.
    V2,
}

/// A directory in which a group with the controller can be created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CgroupParent {
    pub(super) dir: PathBuf,
    pub(super) version: Version,
}

/// The best directory for groups with this controller; this process may lack the permission to use
/// it.
pub(super) fn find(controller: Controller) -> io::Result<CgroupParent> {
    let mounts = fs::read_to_string("/proc/self/mountinfo")?;
    let ours = fs::read_to_string("/proc/self/cgroup")?;
    choose(&candidates(controller.word(), &mounts, &ours), controller.word())
}

fn choose(candidates: &[CgroupParent], controller: &str) -> io::Result<CgroupParent> {
    let is_ready = |home: &&CgroupParent| {
        home.version == Version::V1 || lists(&home.dir, SUBTREE_CONTROL, controller)
    };
    if let Some(home) = candidates.iter().find(is_ready) {
        return Ok(home.clone());
    }
    // The root group of the machine has no `cgroup.type`, unlike the top group of a container.
    let top = candidates.last().filter(|top| {
        top.dir.join("cgroup.type").exists() && lists(&top.dir, "cgroup.controllers", controller)
    });
    let top = top
        .ok_or_else(|| io::Error::other("no mounted hierarchy offers this controller to danso"))?;
    enable(&top.dir, controller).map_err(|error| {
        io::Error::other(format!("enable it in {}: {error}", top.dir.display()))
    })?;
    Ok(top.clone())
}

/// Enables a controller below the top group of a container. A group with processes cannot do that
/// (cgroups(7), "no internal processes"), so they move to a child group, under the same limits. That
/// group ends with the container: other runs may rely on it.
fn enable(top: &Path, controller: &str) -> io::Result<()> {
    let leaf = top.join("init");
    let mut attempts = 0;
    loop {
        for pid in fs::read_to_string(top.join("cgroup.procs"))?.lines() {
            fs::create_dir_all(&leaf)?;
            match fs::write(leaf.join("cgroup.procs"), pid) {
                Err(error) if error.raw_os_error() != Some(libc::ESRCH) => return Err(error),
                _ => {}
            }
        }
        attempts += 1;
        match fs::write(top.join(SUBTREE_CONTROL), format!("+{controller}")) {
            // A process has forked before it was moved.
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy && attempts < MAX_MOVES => {}
            result => return result,
        }
    }
}

/// Whether this file of a group of version 2 lists the controller.
fn lists(dir: &Path, file: &str, controller: &str) -> bool {
    let given = fs::read_to_string(dir.join(file)).unwrap_or_default();
    given.split_whitespace().any(|c| c == controller)
}

/// The directories to try, best first: the group of this process, so that its limits apply to nodes
/// too; and, with version 2, the groups above it, since a group that contains processes cannot pass
/// controllers on to groups below it.
fn candidates(controller: &str, mounts: &str, ours: &str) -> Vec<CgroupParent> {
    let mut homes = Vec::new();
    for line in mounts.lines() {
        let Some((left, right)) = line.split_once(" - ") else { continue };
        let left: Vec<_> = left.split(' ').collect();
        let right: Vec<_> = right.split(' ').collect();
        let ([_, _, _, root, point, ..], [kind, _, options]) = (&left[..], &right[..]) else {
            continue;
        };
        let version = match *kind {
            "cgroup" if options.split(',').any(|o| o == controller) => Version::V1,
            "cgroup2" => Version::V2,
            _ => continue,
        };
        let group = ours.lines().find_map(|line| {
            let mut parts = line.splitn(3, ':');
            let (number, names, path) = (parts.next()?, parts.next()?, parts.next()?);
            let this = match version {
                Version::V1 => names.split(',').any(|n| n == controller),
                Version::V2 => number == "0",
            };
            this.then_some(path)
        });
        let Some(group) = group else { continue };
        // The mount may show only a part of the hierarchy, and this process may be in another part.
        let inside = group.strip_prefix(root.trim_end_matches('/')).unwrap_or("/");
        let point = Path::new(point);
        let mut dir = point.join(inside.trim_start_matches('/'));
        loop {
            homes.push(CgroupParent { dir: dir.clone(), version });
            if version == Version::V1 || dir == *point || !dir.pop() {
                break;
            }
        }
    }
    homes.sort_by_key(|h| h.version == Version::V2);
    homes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dirs(controller: &str, mounts: &str, ours: &str) -> Vec<String> {
        let homes = candidates(controller, mounts, ours);
        homes.into_iter().map(|h| h.dir.display().to_string()).collect()
    }

    #[test]
    fn a_controller_is_enabled_only_in_a_container() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        let read = |name: &str| fs::read_to_string(dir.path().join(name)).unwrap();
        let top = [CgroupParent { dir: dir.path().to_owned(), version: Version::V2 }];
        write("cgroup.controllers", "cpu pids\n");
        write("cgroup.procs", "7\n");
        assert!(choose(&top, "cpu").is_err());
        write("cgroup.type", "domain\n");
        assert!(choose(&top, "memory").is_err() && !dir.path().join("init").exists());
        assert_eq!(choose(&top, "cpu").unwrap(), top[0]);
        assert_eq!([read("init/cgroup.procs"), read(SUBTREE_CONTROL)], ["7", "+cpu"]);
    }

    #[test]
    fn hierarchies_are_found_as_they_are_mounted() {
        let hybrid = "31 27 0:26 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n\
                      40 27 0:30 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n";
        let ours = "3:cpu,cpuacct:/a/b\n0::/c\n";
        let all = ["/sys/fs/cgroup/cpu/a/b", "/sys/fs/cgroup/unified/c", "/sys/fs/cgroup/unified/"];
        let found = dirs("cpu", hybrid, ours);
        assert_eq!(found[..2], all[..2]);
        assert_eq!(found.len(), 3);
        assert_eq!(dirs("memory", hybrid, ours).len(), 2, "only where version 2 may have it");
        let container = "31 27 0:26 /docker/x /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu\n";
        assert_eq!(dirs("cpu", container, "3:cpu:/docker/x/y\n"), ["/sys/fs/cgroup/cpu/y"]);
        let unified = "31 27 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n";
        let slice = "0::/user.slice/user-1000.slice/session-1.scope\n";
        assert_eq!(
            dirs("cpu", unified, slice)[..2],
            [
                "/sys/fs/cgroup/user.slice/user-1000.slice/session-1.scope",
                "/sys/fs/cgroup/user.slice/user-1000.slice"
            ]
        );
    }
}

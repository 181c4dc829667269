//! The share of the memory that is available for further clusters.

use std::path::Path;

/// A hierarchy of control groups with the memory controller.
struct Hierarchy {
    /// Its controllers in /proc/self/cgroup.
    controllers: &'static str,
    mount: &'static str,
    /// The files with the limit and the usage of a group.
    limit: &'static str,
    usage: &'static str,
    /// The lines of memory.stat with the page cache, which the kernel can reclaim.
    cache: [&'static str; 2],
}

const HIERARCHIES: [Hierarchy; 2] = [
    Hierarchy {
        controllers: "",
        mount: "sys/fs/cgroup",
        limit: "memory.max",
        usage: "memory.current",
        cache: ["active_file ", "inactive_file "],
    },
    Hierarchy {
        controllers: "memory",
        mount: "sys/fs/cgroup/memory",
        limit: "memory.limit_in_bytes",
        usage: "memory.usage_in_bytes",
        cache: ["total_active_file ", "total_inactive_file "],
    },
];

/// The least share that is left on the machine, or under the limit of a control group of this
/// process, as in a container. `root` is the root of the file system. `None` if no file says.
pub(super) fn free_share(root: &Path) -> Option<f64> {
    let machine = read(&root.join("proc/meminfo"));
    let of_machine = field(&machine, "MemAvailable:").zip(field(&machine, "MemTotal:"));
    let mut shares = Vec::from_iter(of_machine.map(|(available, total)| available / total));
    for line in read(&root.join("proc/self/cgroup")).lines() {
        let [_, controllers, path] = line.splitn(3, ':').collect::<Vec<_>>()[..] else { continue };
        for hierarchy in HIERARCHIES.iter().filter(|it| it.controllers == controllers) {
            let groups = Path::new(path.trim_start_matches('/')).ancestors();
            let folders = groups.map(|group| root.join(hierarchy.mount).join(group));
            shares.extend(folders.filter_map(|folder| hierarchy.free_share(&folder)));
        }
    }
    shares.into_iter().reduce(f64::min)
}

impl Hierarchy {
    /// `None` if the group has no limit.
    fn free_share(&self, group: &Path) -> Option<f64> {
        let number = |file| field(&read(&group.join(file)), "");
        let (limit, usage) = (number(self.limit)?, number(self.usage)?);
        let statistics = read(&group.join("memory.stat"));
        let cache: f64 = self.cache.iter().filter_map(|name| field(&statistics, name)).sum();
        Some(1.0 - (usage - cache) / limit)
    }
}

/// Empty if this machine lacks the file.
fn read(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap_or_default()
}

/// The number in the first line that begins with `name`.
fn field(text: &str, name: &str) -> Option<f64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_a_container_counts_without_its_page_cache() {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let file = root.path().join(path);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        };
        assert_eq!(free_share(root.path()), None);
        write("proc/meminfo", "MemTotal:  400 kB\nMemAvailable: 300 kB\n");
        write("proc/self/cgroup", "0::/pod/job\n");
        write("sys/fs/cgroup/pod/job/memory.max", "max\n");
        assert_eq!(free_share(root.path()), Some(0.75));
        write("sys/fs/cgroup/pod/memory.max", "1000\n");
        write("sys/fs/cgroup/pod/memory.current", "900\n");
        write("sys/fs/cgroup/pod/memory.stat", "anon 750\ninactive_file 100\nactive_file 50\n");
        assert_eq!(free_share(root.path()), Some(0.25));
    }
}

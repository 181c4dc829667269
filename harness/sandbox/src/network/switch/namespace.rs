//! Network namespaces that are referenced only by file descriptor, and the user namespace that
//! allows an ordinary user to create them. They have no names and no mounts, so they do not outlive
//! the process.

use std::fs::{self, File};
use std::os::fd::{AsFd, OwnedFd};
use std::thread;

use nix::errno::Errno;
use nix::sched::{CloneFlags, setns, unshare};

use super::failure::{Failure, Step};
use super::netlink;
use crate::seccomp::unfiltered;

/// Settings of every namespace, made before it has any interface but `lo`. All are optional: the
/// network also works where `/proc/sys` is read-only.
const SETTINGS: [(&str, &str); 4] = [
    // No router solicitations to the switch, and no automatic addresses.
    ("net/ipv6/conf/default/accept_ra", "0"),
    ("net/ipv6/conf/default/router_solicitations", "0"),
    ("net/ipv6/conf/default/addr_gen_mode", "1"),
    // Nodes may use privileged ports regardless of their user.
    ("net/ipv4/ip_unprivileged_port_start", "0"),
];

/// Congestion control in order of preference: a new namespace inherits the machine's setting, and
/// can only use algorithms that the machine allows.
const CONGESTION: [&str; 2] = ["cubic", "reno"];

/// For parties that open many short connections.
const REUSE: (&str, &str) = ("net/ipv4/tcp_tw_reuse", "1");

/// Enables or disables IPv6, regardless of the setting of the machine's own namespace.
const WITHOUT_IPV6: [&str; 2] =
    ["net/ipv6/conf/all/disable_ipv6", "net/ipv6/conf/default/disable_ipv6"];

/// Since Linux 6.1.
const CHILD_TABLE: &str = "/proc/sys/net/ipv4/tcp_child_ehash_entries";

/// The purpose of a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NamespaceRole {
    /// A node.
    Node,
    /// A party that opens many short connections.
    Opener,
    /// The near ends of veth pairs, whose packets the kernel must not process.
    Switch,
}

/// A network namespace.
#[derive(Debug)]
pub(super) struct Namespace {
    fd: OwnedFd,
}

impl Namespace {
    /// Creates a namespace, with `lo` up.
    pub(super) fn new(role: NamespaceRole) -> Result<Namespace, Failure> {
        on_own_thread(move || {
            unshare(CloneFlags::CLONE_NEWNET).map_err(|e| Step::NetNamespace.failed(e))?;
            // A run that skips time lists its sockets before each step. That is far faster if they have a
            // small table of their own, which only the namespace before this one can request.
            if unfiltered::has_filter() && fs::write(CHILD_TABLE, "1024").is_ok() {
                unshare(CloneFlags::CLONE_NEWNET).map_err(|e| Step::NetNamespace.failed(e))?;
            }
            let file = File::open("/proc/thread-self/ns/net")
                .map_err(|e| Step::NetNamespace.failed_io(&e))?;
            configure(role);
            netlink::Socket::open()?.bring_up("lo", netlink::InterfaceConfig::default())?;
            Ok(Namespace { fd: file.into() })
        })
    }

    /// Runs `work` in the namespace, on a separate thread. File descriptors that it creates are
    /// valid in the whole process.
    pub(super) fn run<T: Send>(
        &self,
        work: impl FnOnce() -> Result<T, Failure> + Send,
    ) -> Result<T, Failure> {
        on_own_thread(|| {
            setns(&self.fd, CloneFlags::CLONE_NEWNET)
                .map_err(|e| Step::EnterNamespace.failed(e))?;
            work()
        })
    }

    /// Duplicates the descriptor of the namespace.
    pub(super) fn handle(&self) -> Result<OwnedFd, Failure> {
        self.fd.try_clone().map_err(|e| Step::Ordinary.failed_io(&e))
    }
}

impl AsFd for Namespace {
    fn as_fd(&self) -> std::os::fd::BorrowedFd<'_> {
        self.fd.as_fd()
    }
}

/// The namespace is a property of a thread, so a thread that changes it must not be used for
/// anything else.
fn on_own_thread<T: Send>(work: impl FnOnce() -> Result<T, Failure> + Send) -> Result<T, Failure> {
    thread::scope(|scope| {
        thread::Builder::new()
            .name("danso-namespace".to_owned())
            .spawn_scoped(scope, work)
            .map_err(|e| Step::Ordinary.failed_io(&e))?
            .join()
            .unwrap_or(Err(Step::Ordinary.failed(Errno::ECANCELED)))
    })
}

/// Applies the settings. `/proc/sys/net` shows the namespace of the thread that reads or writes it.
fn configure(role: NamespaceRole) {
    let set = |(name, value): (&str, &str)| {
        let done = fs::write(format!("/proc/sys/{name}"), value);
        if let Err(error) = &done {
            tracing::debug!(name, value, %error, "cannot set, left as it is");
        }
        done.is_ok()
    };
    for setting in SETTINGS {
        set(setting);
    }
    for name in WITHOUT_IPV6 {
        set((name, if role == NamespaceRole::Switch { "1" } else { "0" }));
    }
    if role == NamespaceRole::Opener {
        set(REUSE);
    }
    let _chosen = CONGESTION.iter().any(|kind| set(("net/ipv4/tcp_congestion_control", kind)));
}

/// The number of threads of this process.
pub(in crate::network) fn threads() -> usize {
    fs::read_dir("/proc/self/task").map_or(1, Iterator::count)
}

/// Moves this process into a new user namespace in which it may create network namespaces. The user
/// keeps its ID: files keep their owner, and servers that refuse to run as root still work. Must be
/// called while the process has only one thread.
pub(in crate::network) fn enter_user() -> Result<(), Failure> {
    let (uid, gid) = (nix::unistd::geteuid(), nix::unistd::getegid());
    unshare(CloneFlags::CLONE_NEWUSER).map_err(|e| Step::UserNamespace.failed(e))?;
    for (file, line) in [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("{uid} {uid} 1")),
        ("gid_map", format!("{gid} {gid} 1")),
    ] {
        fs::write(format!("/proc/self/{file}"), line).map_err(|e| Step::IdMap.failed_io(&e))?;
    }
    Ok(())
}

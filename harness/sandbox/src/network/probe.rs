//! Determines by trial which backends this machine supports. Attempts that would change this
//! process run in a forked child.

use std::fmt;
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::AsFd;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::{ForkResult, Pid, fork, pipe2};

use super::Spec;
use super::loopback::Slice;
use super::nft::{self, Nft};
use super::switch::namespace::threads;
use super::switch::{PortKind, Variant};
use crate::Unavailable;

/// The time limit of an attempt in milliseconds; it normally takes a few.
const TIMEOUT_MS: u16 = 10_000;

/// The variants of the switch with their names, best first.
pub(super) const VARIANTS: [(&str, Variant); 4] = [
    ("switch (TUN, as root)", Variant { wire: PortKind::Tun, rootless: false }),
    ("switch (TUN, rootless)", Variant { wire: PortKind::Tun, rootless: true }),
    ("switch (veth, as root)", Variant { wire: PortKind::Veth, rootless: false }),
    ("switch (veth, rootless)", Variant { wire: PortKind::Veth, rootless: true }),
];

/// The name of the backend that needs only a packet filter.
pub(super) const NFT: &str = "nft";

/// A backend variant, and whether this machine supports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capability {
    /// The backend and its variant.
    pub name: &'static str,
    /// Why it is not available; `None` if it is.
    pub unavailable: Option<Unavailable>,
}

/// Tries every backend and variant, best first, for `danso doctor`. Like
/// [`prepare`](super::prepare), to be called while the process has only one thread.
pub fn probe() -> Vec<Capability> {
    let mut rows: Vec<_> = VARIANTS
        .into_iter()
        .map(|(name, variant)| Capability { name, unavailable: attempt(variant).err() })
        .collect();
    rows.push(Capability { name: NFT, unavailable: attempt_nft().err() });
    let nothing = Spec::new(Vec::new(), Vec::new());
    let unavailable = Slice::claim(&nothing).err().map(|error| Unavailable {
        reason: error.to_string(),
        fix: "or find out who holds sockets named @danso-loopback: `ss -xl`".to_owned(),
    });
    rows.push(Capability { name: "proxy", unavailable });
    rows
}

/// Whether this variant works on this machine. A variant that does not move the process may be
/// tried in this process, even if it has several threads.
pub(super) fn attempt(variant: Variant) -> Result<(), Unavailable> {
    let probe_setup = || {
        variant
            .probe_setup()
            .map_err(|failure| Unavailable::new(failure.to_string(), failure.fix()))
    };
    if threads() > 1 && !variant.rootless { probe_setup() } else { in_child(probe_setup) }
}

/// Whether the packet filter supports everything that the backend `nft` needs.
pub(super) fn attempt_nft() -> Result<(), Unavailable> {
    in_child(|| Nft::probe_setup().map_err(nft::Failure::unavailable))
}

fn broken(error: impl fmt::Display) -> Unavailable {
    Unavailable {
        reason: format!("cannot be tried: {error}"),
        fix: "free processes and file descriptors".to_owned(),
    }
}

/// Runs `work` in a forked child and returns the reason if it fails.
fn in_child(work: impl FnOnce() -> Result<(), Unavailable>) -> Result<(), Unavailable> {
    if threads() > 1 {
        return Err(Unavailable::new(
            "not tried: this process already has several threads, as every test has",
            "run it as root, or use the danso binary",
        ));
    }
    let (from_child, to_parent) = pipe2(nix::fcntl::OFlag::O_CLOEXEC).map_err(broken)?;
    // SAFETY: this process has only one thread, so the child may do whatever the parent may; it
    // exits by `_exit`, which runs no exit handlers of the parent.
    match unsafe { fork() }.map_err(broken)? {
        ForkResult::Child => {
            drop(from_child);
            let answer = match work() {
                Ok(()) => "\n".to_owned(),
                Err(Unavailable { reason, fix }) => format!("{reason}\n{fix}"),
            };
            let _ = File::from(to_parent).write_all(answer.as_bytes());
            // SAFETY: `_exit` only ends the process.
            unsafe { libc::_exit(0) }
        }
        ForkResult::Parent { child } => {
            drop(to_parent);
            let answer = listen(from_child, child);
            let _ = waitpid(child, None);
            match answer.split_once('\n') {
                Some(("", "")) => Ok(()),
                Some((reason, fix)) => {
                    Err(Unavailable { reason: reason.to_owned(), fix: fix.to_owned() })
                }
                None => Err(broken("the probe crashed or timed out")),
            }
        }
    }
}

/// Reads the child's output until it exits; kills it if there is no output in time.
fn listen(from_child: std::os::fd::OwnedFd, child: Pid) -> String {
    let mut ready = [PollFd::new(from_child.as_fd(), PollFlags::POLLIN)];
    if !poll(&mut ready, PollTimeout::from(TIMEOUT_MS)).is_ok_and(|count| count > 0) {
        let _ = kill(child, Signal::SIGKILL);
    }
    let mut answer = String::new();
    let _ = File::from(from_child).read_to_string(&mut answer);
    answer
}

//! [`PartyRuntime`]: a small tokio runtime whose threads all run in one network namespace.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::Path;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use tokio::runtime::{Builder, Handle, Runtime};

use super::NetworkError;

/// A runtime that shuts down in the background when dropped, even inside another runtime.
pub struct PartyRuntime {
    runtime: Option<Runtime>,
    handle: Handle,
}

impl PartyRuntime {
    /// Starts the runtime. Each of its threads, including those for blocking calls (name lookups),
    /// first enters `namespace`, regardless of which thread created it.
    ///
    /// # Errors
    /// If the threads cannot be started.
    pub fn start(
        name: &str,
        workers: usize,
        namespace: Option<OwnedFd>,
    ) -> Result<PartyRuntime, NetworkError> {
        PartyRuntime::with(name, workers, move || {
            if let Some(namespace) = &namespace {
                enter(namespace);
            }
        })
    }

    /// Like [`PartyRuntime::start`], and its threads and their children see the new file `hosts`
    /// as `/etc/hosts`.
    pub(super) fn with_hosts(
        name: &str,
        workers: usize,
        namespace: OwnedFd,
        hosts: &Path,
    ) -> Result<PartyRuntime, NetworkError> {
        File::create(hosts).map_err(|e| NetworkError(format!("{}: {e}", hosts.display())))?;
        let hosts = hosts.to_owned();
        PartyRuntime::with(name, workers, move || {
            enter(&namespace);
            if let Err(error) = replace_hosts(&hosts) {
                tracing::warn!(%error, "clients cannot resolve the names of nodes");
            }
        })
    }

    /// Starts the runtime. Each of its threads first calls `first`.
    ///
    /// # Errors
    /// If the threads cannot be started.
    pub fn with(
        name: &str,
        workers: usize,
        first: impl Fn() + Send + Sync + 'static,
    ) -> Result<PartyRuntime, NetworkError> {
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(workers).thread_name(name).enable_all().on_thread_start(first);
        let runtime = builder.build().map_err(|error| {
            NetworkError(format!("cannot start the threads of {name}: {error}"))
        })?;
        Ok(PartyRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    /// The handle to spawn tasks on.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }
}

fn enter(namespace: &OwnedFd) {
    setns(namespace, CloneFlags::CLONE_NEWNET)
        .expect("because this process made the namespace and has entered it before");
}

/// Gives this thread a mount namespace in which `hosts` is `/etc/hosts`.
fn replace_hosts(hosts: &Path) -> nix::Result<()> {
    let none = None::<&str>;
    unshare(CloneFlags::CLONE_NEWNS)?;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_SLAVE, none)?;
    mount(Some(hosts), "/etc/hosts", none, MsFlags::MS_BIND, none)
}

impl Drop for PartyRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

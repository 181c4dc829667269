//! `RunLock`: the lock that a controller holds on its run folder until everything is stored.

use std::fs::File;
use std::io;
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{Flock, FlockArg};

/// Held by a controller. However the controller ends, the lock is released.
pub(crate) struct RunLock {
    _lock: Flock<File>,
}

impl RunLock {
    /// Marks this run as running.
    ///
    /// # Errors
    /// If the folder cannot be locked.
    pub(crate) fn hold(folder: &Path) -> io::Result<RunLock> {
        // This blocks only briefly: a process that tests the lock releases it at once.
        let lock = Flock::lock(File::open(folder)?, FlockArg::LockExclusive);
        Ok(RunLock { _lock: lock.map_err(|(_, errno)| io::Error::from(errno))? })
    }
}

/// Whether the run in this folder is still running.
///
/// # Errors
/// If the lock cannot be tested.
pub fn is_held(folder: &File) -> io::Result<bool> {
    match Flock::lock(folder.try_clone()?, FlockArg::LockSharedNonblock) {
        // Dropping the lock releases it.
        Ok(_) => Ok(false),
        Err((_, Errno::EWOULDBLOCK)) => Ok(true),
        Err((_, errno)) => Err(errno.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_locked_until_its_controller_ends() {
        let folder = tempfile::tempdir().unwrap();
        let is_held = || is_held(&File::open(folder.path()).unwrap()).unwrap();
        assert!(!is_held());
        let held = RunLock::hold(folder.path()).unwrap();
        assert!(is_held() && is_held());
        drop(held);
        assert!(!is_held());
    }
}

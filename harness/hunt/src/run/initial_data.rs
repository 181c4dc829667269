//! [`InitialData`]: the folder in which the scripts of the servers for `use` keep a copy of each new data
//! directory. Later runs of the hunt copy that, which takes a tenth of the time of `initdb`.

use std::io;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};

/// The user of the servers if danso runs as root.
const SERVER_USER: u32 = 65_534;

/// See the [module](self).
pub(crate) struct InitialData(Option<PathBuf>);

impl InitialData {
    /// Creates it in the folder of a hunt, if that `uses_servers`.
    pub(crate) fn create(hunt: &Path, uses_servers: bool) -> io::Result<InitialData> {
        if !uses_servers {
            return Ok(InitialData(None));
        }
        let folder = hunt.canonicalize()?.join("initial-data");
        std::fs::create_dir(&folder)?;
        // A user namespace may lack that user. Servers then have another one, and do without a copy.
        if folder.metadata()?.uid() == 0 && chown(&folder, Some(SERVER_USER), None).is_err() {
            return std::fs::remove_dir(folder).map(|()| InitialData(None));
        }
        Ok(InitialData(Some(folder)))
    }

    pub(crate) fn path(&self) -> Option<&Path> {
        self.0.as_deref()
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        self.path().map_or(Ok(()), std::fs::remove_dir_all)
    }
}

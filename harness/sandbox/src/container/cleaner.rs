//! The container cleaner: a process that waits for the end of its controller, whatever the cause.
//! It then removes the writable layers of nodes, and gives their files to the user who ran danso.

use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{FileTypeExt, PermissionsExt, lchown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};

use super::bind::Originals;
use super::{EXEC_LINK, RootSpec, WRITABLE};
use crate::helper::tools::{Args, WORD, print_error};

/// The controller's handle of a cleaner, which does its work when this is dropped.
#[derive(Debug)]
pub struct Cleaner(Child);

impl Cleaner {
    /// Starts one for these folders of nodes. Until it ends, other users cannot enter them: a node
    /// can create devices and set-user-ID programs there.
    pub fn start(exe: &Path, folders: &[PathBuf]) -> io::Result<Cleaner> {
        let mut command = Command::new(exe);
        command.args([WORD, "container-cleaner"]).args(folders);
        // A terminal's Ctrl-C is for the controller only.
        command.stdin(Stdio::piped()).stdout(Stdio::null()).process_group(0);
        let cleaner = Cleaner(command.spawn()?);
        for folder in folders {
            fs::set_permissions(folder, Permissions::from_mode(0o700))?;
        }
        Ok(cleaner)
    }
}

impl Drop for Cleaner {
    fn drop(&mut self) {
        // This closes its input first.
        match self.0.wait() {
            Ok(status) if status.success() => {}
            ended => tracing::warn!(?ended, "the writable layers of images may be left"),
        }
    }
}

/// Keeps the cleaner out of the folder of a node while the returned file is open.
pub(crate) fn hold(root: &RootSpec) -> io::Result<File> {
    let folder = File::open(&root.folder)?;
    folder.lock_shared()?;
    Ok(folder)
}

/// `danso internal container-cleaner FOLDER…`
pub(crate) fn helper(args: Args) -> ExitCode {
    // No data is written: an error means the same as the end of the input.
    let _closed = io::stdin().read_to_end(&mut Vec::new());
    let mut code = ExitCode::SUCCESS;
    for folder in args.iter().map(Path::new).filter(|folder| folder.exists()) {
        if let Err(error) = clean(folder) {
            print_error(&format!("container-cleaner: {}: {error}", folder.display()));
            code = ExitCode::FAILURE;
        }
    }
    code
}

fn clean(folder: &Path) -> io::Result<()> {
    let unused = File::open(folder)?;
    unused.lock()?;
    let (writable, link) = (folder.join(WRITABLE), folder.join(EXEC_LINK));
    let (originals, data) = (Originals::read(folder)?, folder.join("data"));
    if writable.exists() {
        fs::remove_dir_all(writable)?;
    }
    if link.is_symlink() {
        fs::remove_file(link)?;
    }
    let mut todo = vec![folder.to_owned()];
    while let Some(next) = todo.pop() {
        for entry in fs::read_dir(next)? {
            let path = entry?.path();
            let is = path.symlink_metadata()?;
            // Run folders are shared with others, and mounts may have secrets.
            let is_original = path.strip_prefix(&data).is_ok_and(|file| originals.has(&data, file));
            if is_original || is.file_type().is_block_device() || is.file_type().is_char_device() {
                fs::remove_file(path)?;
                continue;
            }
            // In the user namespace of an ordinary user, root is that user.
            lchown(&path, Some(0), Some(0))?;
            if !is.is_symlink() {
                let own = if is.is_dir() { 0o700 } else { 0o600 };
                let mode = is.permissions().mode() & 0o755 | own;
                fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
            todo.extend(is.is_dir().then_some(path));
        }
    }
    fs::set_permissions(folder, Permissions::from_mode(0o755))
}

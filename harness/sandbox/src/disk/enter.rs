//! `danso internal enter FILE PROGRAM ARGS…`: becomes a program that sees the disk whose helper has
//! written its process ID to FILE. For nodes on other machines, which no supervisor starts.

use std::ffi::{CString, OsString};
use std::fs::{self, File};
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::process::ExitCode;

use nix::sched::{CloneFlags, setns};
use nix::unistd::execvp;

use super::context::Context;
use crate::helper::tools::{Args, print_error};

/// Returns only if it fails. The process must have only one thread.
pub(crate) fn enter(args: Args) -> ExitCode {
    if let Err(reason) = become_program(args.into_iter()) {
        print_error(&format!("enter: {reason}"));
    }
    ExitCode::from(254)
}

fn become_program(mut args: impl Iterator<Item = OsString>) -> Result<(), String> {
    let file = args.next().ok_or("which disk?")?;
    let command: Result<Vec<CString>, _> = args.map(|a| CString::new(a.into_vec())).collect();
    let command = command.context("an argument")?;
    let program = command.first().ok_or("which program?")?;
    let pid = fs::read_to_string(&file).context("find the disk")?;
    let helper = Path::new("/proc").join(pid.trim());
    let own = Path::new("/proc/self");
    let same = |name: &str| {
        let [one, other] = [own, &helper].map(|dir| fs::read_link(dir.join(name)));
        Ok::<_, String>(one.context("look at this process")? == other.context("look for the disk")?)
    };
    // After the end of the helper its process ID may be in use again.
    if !same("exe")? {
        return Err("the disk is gone".to_owned());
    }
    let dir = std::env::current_dir().context("find the working directory")?;
    let open = |name: &str| File::open(helper.join(name)).context(name);
    let (users, mounts) = (open("ns/user")?, open("ns/mnt")?);
    if !same("ns/user")? {
        setns(users, CloneFlags::CLONE_NEWUSER).context("enter the user namespace")?;
    }
    setns(mounts, CloneFlags::CLONE_NEWNS).context("enter the mount namespace")?;
    // The old working directory is below the mount that this process sees from now on.
    std::env::set_current_dir(&dir).context("return to the working directory")?;
    let Err(error) = execvp(program, &command);
    Err(format!("{}: {error}", program.to_string_lossy()))
}

//! [`enter`]: makes an ordinary user the root of a user namespace that has the user's subordinate
//! IDs. The files of images belong to several users, and their programs change users.

use std::io::{self, Write};
use std::process::{Command, Stdio};

use nix::sched::{CloneFlags, unshare};
use nix::unistd::{User, getegid, geteuid};

/// The IDs that images use besides 0.
const COUNT: u32 = 65_535;

/// Moves this process, which must have one thread, into such a namespace. Does nothing for root.
///
/// # Errors
/// One line: what to configure.
pub fn enter() -> Result<(), String> {
    let (uid, gid) = (geteuid(), getegid());
    if uid.is_root() {
        return Ok(());
    }
    let user = User::from_uid(uid).map_err(|error| format!("user {uid}: {error}"))?;
    let name = user.map_or_else(|| uid.to_string(), |user| user.name);
    let first = |file: &str| {
        // A machine without the file has no ranges.
        let table = std::fs::read_to_string(file).unwrap_or_default();
        first_id(&table, &[&name, &uid.to_string()]).ok_or_else(|| {
            format!(
                "images need a range of {COUNT} IDs, and {file} has none for {name}: run as root, \
                 or install the package uidmap and run `sudo usermod --add-subuids 100000-165535 \
                 --add-subgids 100000-165535 {name}` with a range that no other user has"
            )
        })
    };
    let (users, groups, pid) = (first("/etc/subuid")?, first("/etc/subgid")?, std::process::id());
    let commands = format!(
        "newuidmap {pid} 0 {uid} 1 1 {users} {COUNT} && newgidmap {pid} 0 {gid} 1 1 {groups} {COUNT}"
    );
    map(&commands).map_err(|error| {
        format!(
            "images need a user namespace with a range of IDs: {error}; run danso itself, as root \
             or with the package uidmap and with user namespaces allowed (on Ubuntu: sysctl \
             kernel.apparmor_restrict_unprivileged_userns=0)"
        )
    })
}

/// Creates the namespace, and has a process outside of it run the commands that write its maps.
fn map(commands: &str) -> io::Result<()> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!("read -r _ && {commands}")]);
    let mut shell = shell.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let created = unshare(CloneFlags::CLONE_NEWUSER);
    if let (Ok(()), Some(mut input)) = (created, shell.stdin.take()) {
        input.write_all(b"\n")?;
    }
    let output = shell.wait_with_output()?;
    created?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
    }
}

/// The first ID of a range in `/etc/subuid` or `/etc/subgid` that is large enough.
fn first_id(table: &str, owners: &[&str]) -> Option<u32> {
    table.lines().find_map(|line| {
        let [owner, first, count] = line.trim().split(':').collect::<Vec<_>>()[..] else {
            return None;
        };
        let fits = owners.contains(&owner) && count.parse::<u32>().ok()? >= COUNT;
        first.parse().ok().filter(|_| fits)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_range_of_the_user_counts() {
        let table = "other:100000:65536\n# me\nme:200000:10\n1000:300000:65536\n";
        assert_eq!(first_id(table, &["me", "1000"]), Some(300_000));
        assert_eq!(first_id(table, &["me", "1001"]), None);
    }
}

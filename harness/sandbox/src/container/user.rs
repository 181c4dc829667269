//! [`User`]: a user of an image. Its files are read here, because the C library would load the
//! image's own libraries to look one up.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use nix::unistd::{Gid, Uid, setgid, setgroups, setuid};

use super::about;

/// How much of `/etc/passwd` and `/etc/group` is read.
const MAX_FILE_BYTES: u64 = 16 << 20;

/// See the [module](self).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct User {
    pub(super) uid: u32,
    pub(super) gid: u32,
    groups: Vec<u32>,
    pub(crate) home: String,
}

impl User {
    /// Looks up `USER` or `USER:GROUP` in the current root directory; root if `None`.
    ///
    /// # Errors
    /// If a name is unknown.
    pub(crate) fn find(name: Option<&str>) -> io::Result<User> {
        let (passwd, group) = (read("/etc/passwd")?, read("/etc/group")?);
        User::parse(name.unwrap_or("0"), &passwd, &group).map_err(io::Error::other)
    }

    fn parse(name: &str, passwd: &str, groups: &str) -> Result<User, String> {
        let (user, group) = name.split_once(':').map_or((name, None), |(u, g)| (u, Some(g)));
        let number = |entry: &[&str], at: usize| entry.get(at)?.parse::<u32>().ok();
        let entry = entries(passwd).find(|it| it[0] == user || it.get(2) == Some(&user));
        let entry = entry.unwrap_or_default();
        let uid = user.parse().ok().or_else(|| number(&entry, 2));
        let uid = uid.ok_or_else(|| format!("the image has no user `{user}`: change `user`"))?;
        let home = entry.get(5).filter(|home| !home.is_empty()).map_or("/", |home| home).to_owned();
        if let Some(group) = group {
            let named = || number(&entries(groups).find(|it| it[0] == group)?, 2);
            let gid = group.parse().ok().or_else(named);
            let gid =
                gid.ok_or_else(|| format!("the image has no group `{group}`: change `user`"))?;
            return Ok(User { uid, gid, groups: Vec::new(), home });
        }
        let is_member = |it: &Vec<&str>| {
            it.get(3).is_some_and(|all| all.split(',').any(|one| Some(&one) == entry.first()))
        };
        let groups = entries(groups).filter(is_member).filter_map(|it| number(&it, 2)).collect();
        Ok(User { uid, gid: number(&entry, 3).unwrap_or(0), groups, home })
    }

    /// Makes this process run as the user.
    ///
    /// # Errors
    /// If an ID is outside of the range that danso may use.
    pub(crate) fn assume(&self) -> io::Result<()> {
        let groups = self.groups.iter().chain([&self.gid]).map(|gid| Gid::from_raw(*gid));
        setgroups(&groups.collect::<Vec<_>>())
            .and_then(|()| setgid(Gid::from_raw(self.gid)))
            .and_then(|()| setuid(Uid::from_raw(self.uid)))
            .map_err(about(format!("become user {}:{}", self.uid, self.gid)))
    }
}

fn entries(file: &str) -> impl Iterator<Item = Vec<&str>> {
    file.lines().map(|line| line.trim().split(':').collect())
}

/// The text of a file; empty if the image has no such regular file.
fn read(path: &str) -> io::Result<String> {
    let mut bytes = Vec::new();
    if Path::new(path).is_file() {
        File::open(path)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes).map_err(about(path))?;
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_looked_up() {
        let find = |name| {
            let passwd = "root:x:0:0::/root:/bin/sh\n\nbroken\ndb:x:999:998::/db:/bin/sh";
            let user = User::parse(name, passwd, "db:x:998:\nssl:x:101:web,db\n")?;
            Ok::<_, String>(format!("{} {} {:?} {}", user.uid, user.gid, user.groups, user.home))
        };
        assert_eq!(find("0").unwrap(), "0 0 [] /root");
        assert_eq!(find("db").unwrap(), "999 998 [101] /db");
        assert_eq!(find("999").unwrap(), "999 998 [101] /db");
        assert_eq!(find("db:ssl").unwrap(), "999 101 [] /db");
        assert_eq!(find("1234").unwrap(), "1234 0 [] /");
        assert_eq!(find("1234:5").unwrap(), "1234 5 [] /");
        assert!(find("broken").unwrap_err().contains("no user `broken`"));
        assert!(find("db:web").unwrap_err().contains("no group `web`"));
    }
}

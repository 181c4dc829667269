//! [`Point`]: a kind of system call and the name of its file or peer, such as `fsync wal/#.wal`. A
//! fault can begin at a point, before the call takes effect. A call from one service to another is a
//! point too: `app -> db COMMIT (INSERT orders)`. [`PointTable`]: the points of a run.

mod calls;
mod name;
#[doc(hidden)]
pub mod sql;
mod table;

use std::fmt;
use std::str::FromStr;

pub use self::calls::{Effects, LoggedCall, Message};
pub use self::name::normalize;
pub use self::table::{PointRow, PointTable, Sample};
use crate::suggest;

/// The note with the [`PointTable`] of a run.
pub const POINTS: &str = "points";
/// The note of an injection whose point was not reached.
pub const POINT_MISSED: &str = "point-missed";
/// The note of a node that runs another version from now on.
pub const VERSION: &str = "version";
/// The argument of a fault that begins at a point.
pub const ARG: &str = "point";
/// In the name of a `send` point or of a request: the role of a node that has none.
pub const PEER: &str = "peer";
/// In the name of a request: the clients of the workload, unless a role has this name.
pub const CLIENTS: &str = "clients";
/// Separates the roles of a request.
const ARROW: &str = " -> ";

/// A kind of system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum CallKind {
    /// `open` with `O_CREAT`, whether or not the file exists.
    Create,
    /// `write` and its variants, on a file.
    Write,
    /// `fsync`, `fdatasync` and `sync_file_range`.
    Fsync,
    /// `rename`; the point has the old name.
    Rename,
    /// `link` and `symlink`; the point has the new name.
    Link,
    /// `unlink` and `rmdir`.
    Unlink,
    /// `mkdir`.
    Mkdir,
    /// `truncate`, `ftruncate`, and `open` with `O_TRUNC` but without `O_CREAT`.
    Truncate,
    /// `fallocate`.
    Fallocate,
    /// A write to a socket that is connected to another node.
    Send,
    /// Not a system call: a request from one node to another, as the network sees it.
    Request,
}

impl CallKind {
    /// All kinds of system calls.
    pub const ALL: [CallKind; 10] = [
        CallKind::Create,
        CallKind::Write,
        CallKind::Fsync,
        CallKind::Rename,
        CallKind::Link,
        CallKind::Unlink,
        CallKind::Mkdir,
        CallKind::Truncate,
        CallKind::Fallocate,
        CallKind::Send,
    ];

    /// Its word in a point.
    pub fn word(self) -> &'static str {
        self.words()[0]
    }

    /// Its word, followed by the names of system calls that users may write for it.
    fn words(self) -> &'static [&'static str] {
        match self {
            CallKind::Create => &["create", "creat", "open", "openat"],
            CallKind::Write => &["write", "pwrite", "pwrite64", "writev", "pwritev"],
            CallKind::Fsync => &["fsync", "fdatasync", "sync"],
            CallKind::Rename => &["rename", "renameat", "renameat2"],
            CallKind::Link => &["link", "linkat", "symlink", "symlinkat"],
            CallKind::Unlink => &["unlink", "unlinkat", "rmdir", "remove"],
            CallKind::Mkdir => &["mkdir", "mkdirat"],
            CallKind::Truncate => &["truncate", "ftruncate"],
            CallKind::Fallocate => &["fallocate", "allocate"],
            CallKind::Send => &["send", "sendto", "sendmsg"],
            CallKind::Request => &["request"],
        }
    }
}

impl fmt::Display for CallKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())
    }
}

/// A kind of call and what it acts on. Its text is `CALL NAME`, or `CALLER -> CALLEE NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Point {
    call: CallKind,
    name: String,
}

impl Point {
    /// The point of a call on `path`, which is relative to the node's data directory.
    pub fn file(call: CallKind, path: &str) -> Point {
        Point { call, name: normalize(path) }
    }

    /// The point of a write to a node with this role, on a connection that either side accepted on
    /// `port`; `None` if the port differs from run to run.
    pub fn send(role: &str, port: Option<u16>) -> Point {
        let port = port.map_or_else(|| "#".to_owned(), |port| port.to_string());
        Point { call: CallKind::Send, name: format!("{role}:{port}") }
    }

    /// The point of the request with this name, from a node of one role to a node of another.
    pub fn request(caller: &str, callee: &str, name: &str) -> Point {
        let role = |role: &str| role.replace(char::is_whitespace, "_");
        let name = Vec::from_iter(name.split_whitespace()).join(" ");
        let name = format!("{}{ARROW}{} {name}", role(caller), role(callee));
        Point { call: CallKind::Request, name }
    }

    /// Whether it is a call between services.
    pub fn is_request(&self) -> bool {
        self.call == CallKind::Request
    }

    /// The role of the caller, that of the callee, and the name, if it is a request.
    pub fn as_request(&self) -> Option<(&str, &str, &str)> {
        let (caller, rest) = self.name.split_once(ARROW).filter(|_| self.is_request())?;
        let (callee, name) = rest.split_once(' ')?;
        Some((caller, callee, name))
    }

    /// Whether it is a request whose caller or callee is [`CLIENTS`].
    pub fn names_clients(&self) -> bool {
        self.as_request().is_some_and(|(caller, callee, _)| [caller, callee].contains(&CLIENTS))
    }

    /// The kind of call.
    pub fn call(&self) -> CallKind {
        self.call
    }

    /// The file without its numbers, `.` for the data directory, `ROLE:PORT`, or the whole
    /// text of a request.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether a fault at this point begins at the `recorded` one. Leading directories may be left
    /// out, unless the name begins with `./`; `*` stands for any characters but `/`.
    ///
    /// In a request, `*` stands only for a whole role, or for the rest of the name: SQL has others.
    pub fn matches(&self, recorded: &Point) -> bool {
        if let Some((caller, callee, name)) = self.as_request() {
            let fits = |pattern: &str, text: &str| match pattern.strip_suffix('*') {
                Some(start) => text.starts_with(start),
                None => pattern == text,
            };
            return recorded.as_request().is_some_and(|recorded| {
                fits(caller, recorded.0) && fits(callee, recorded.1) && fits(name, recorded.2)
            });
        }
        let anchored = self.name.strip_prefix("./");
        let mut components = recorded.name.rsplit('/');
        let mut patterns = anchored.unwrap_or(&self.name).rsplit('/');
        self.call == recorded.call
            && patterns.all(|pattern| components.next().is_some_and(|c| glob(pattern, c)))
            && (anchored.is_none() || components.next().is_none())
    }

    /// This recorded point as a fault must name it to begin at none of the `others`: with `./` if a
    /// subdirectory has a file of the same name.
    #[must_use]
    pub fn distinct_from(&self, others: &[Point]) -> Point {
        if !self.is_request() && others.iter().any(|other| other != self && self.matches(other)) {
            return Point { call: self.call, name: format!("./{}", self.name) };
        }
        self.clone()
    }
}

/// Whether `text` matches `pattern`, in which `*` stands for any characters.
pub(crate) fn glob(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    between.is_some_and(|text| {
        middle.split('*').try_fold(text, |text, part| Some(text.split_once(part)?.1)).is_some()
    })
}

impl fmt::Display for Point {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.call {
            CallKind::Request => out.write_str(&self.name),
            call => write!(out, "{call} {}", self.name),
        }
    }
}

impl FromStr for Point {
    type Err = String;

    /// Reads `CALL NAME`. Numbers in the name of a file become `#`.
    fn from_str(text: &str) -> Result<Point, String> {
        const FORM: &str = "write a kind of call and a file, as in \"fsync wal/#.wal\"";
        let text = text.trim();
        if text.is_empty() {
            return Err(format!("the point is empty: {FORM}"));
        }
        let (word, name) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        if let Some(rest) = name.trim_start().strip_prefix("-> ") {
            return match rest.trim_start().split_once(char::is_whitespace) {
                Some((callee, name)) => Ok(Point::request(word, callee, name)),
                None => Err(format!(
                    "the point `{text}` names no call: write \"{text} *\" for any, or copy one from \
                     `danso run --points`"
                )),
            };
        }
        let Some(call) = CallKind::ALL.into_iter().find(|call| call.words().contains(&word)) else {
            return Err(suggest::no_such("kind of call", word, &CallKind::ALL.map(CallKind::word)));
        };
        let name = name.trim_start();
        if call == CallKind::Send {
            let is_port = |port: &str| matches!(port, "#" | "*") || port.parse::<u16>().is_ok();
            return match name.rsplit_once(':') {
                Some((role, port)) if !role.is_empty() && is_port(port) => {
                    Ok(Point { call, name: name.to_owned() })
                }
                _ if name == "*" => Ok(Point { call, name: name.to_owned() }),
                _ => Err(format!(
                    "the point `{text}` names no peer: write its role and port, as in \
                     \"send {PEER}:2380\""
                )),
            };
        }
        if name.is_empty() {
            return Err(format!("the point `{text}` names no file: {FORM}, or \"{word} *\""));
        }
        if name.starts_with('/') || name.starts_with("{data}") || name.split('/').any(|c| c == "..")
        {
            return Err(format!(
                "the file of the point `{text}` must be relative to the node's data directory, as \
                 in \"fsync wal/#.wal\""
            ));
        }
        let mut point = Point::file(call, name);
        if name.starts_with("./") && point.name != "." {
            point.name.insert_str(0, "./");
        }
        Ok(point)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn point(text: &str) -> Point {
        text.parse().unwrap()
    }

    #[test]
    fn points_are_read_as_users_write_them() {
        for (written, read) in [
            ("fsync wal/#.wal", "fsync wal/#.wal"),
            (" fdatasync\twal/0000-0001.wal ", "fsync wal/#.wal"),
            ("rename snap//db.tmp.123", "rename snap/db.tmp.#"),
            ("mkdir my files/", "mkdir my files"),
            ("fsync ./", "fsync ."),
            ("write ./log", "write ./log"),
            ("send db:5432", "send db:5432"),
            ("app  ->  db SELECT  1", "app -> db SELECT 1"),
            ("send -> db GET a -> b", "send -> db GET a -> b"),
        ] {
            assert_eq!(point(written).to_string(), read);
            assert_eq!(point(read), point(written));
        }
    }

    #[test]
    fn mistakes_are_explained() {
        for (text, hint) in [
            ("fsnc log", "there is no kind of call `fsnc`; did you mean `fsync`?"),
            ("wal/#.wal", "there are: create, write, fsync, rename"),
            ("", "is empty"),
            ("fsync", "names no file"),
            ("fsync /var/lib/log", "relative to the node's data directory"),
            ("fsync ../log", "relative to the node's data directory"),
            ("send n2", "role and port"),
            ("app -> db", "names no call"),
            ("send peer:99999", "role and port"),
        ] {
            let error = text.parse::<Point>().unwrap_err();
            assert!(error.contains(hint), "{text}: {error}");
        }
    }

    #[test]
    fn names_match_by_their_last_components() {
        for (armed, recorded, matches) in [
            ("fsync wal/#.wal", "fsync member/wal/#.wal", true),
            ("fsync wal/#.wal", "write member/wal/#.wal", false),
            ("fsync al/#.wal", "fsync member/wal/#.wal", false),
            ("fsync member/wal", "fsync wal", false),
            ("fsync ./log", "fsync log", true),
            ("fsync ./log", "fsync old/log", false),
            ("fsync .", "fsync log", false),
            ("fsync *", "fsync a/log", true),
            ("write l*o*g", "write long", true),
            ("write lo*og", "write log", false),
            ("send *:2380", "send peer:2380", true),
            ("* -> db COMMIT*", "app -> db COMMIT (INSERT orders)", true),
            ("app -> db SELECT * FROM t", "app -> db SELECT a FROM t", false),
            ("app -> db *", "web -> db COMMIT", false),
            ("app -> db *", "send db:5432", false),
            ("send *", "app -> db COMMIT", false),
            ("send peer:238", "send peer:2380", false),
        ] {
            assert_eq!(point(armed).matches(&point(recorded)), matches, "{armed}, {recorded}");
        }
        let all = [point("write log"), point("write old/log")];
        let distinct = all.each_ref().map(|point| point.distinct_from(&all).to_string());
        assert_eq!(distinct, ["write ./log", "write old/log"]);
    }
}

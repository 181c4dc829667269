//! The protocol between the controller and the disk helper: one JSON value per line, as for all
//! [helpers](crate::helper). Both ends are the same binary.

use std::io::{self, BufRead, Write};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::crash::{Aftermath, Crash};
use super::rules::{Rule, RuleStats};

/// How a disk imitates the page cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum PageCache {
    /// A synchronous write syncs only its pages. Those that a failed sync has dropped stay readable
    /// until they are evicted, except with `O_DIRECT`.
    #[default]
    Linux,
    /// The same where evictions cannot be intercepted: any read that reaches the disk may follow one.
    UnseenEvictions,
}

/// In place of the controller's process ID: the process that started the helper, whichever it is.
pub(super) const PARENT_PROCESS: i32 = 0;

/// A request of the controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Request {
    /// Serve this directory; `controller` is the process ID of the controller.
    Serve { data: String, trash: String, controller: i32 },
    /// Serve this directory from a file system in the file `image`, with a size of `bytes`.
    Image { data: String, image: String, bytes: u64, controller: i32 },
    /// Copy the files of the image back into the directory below the mount.
    MoveOut,
    /// Activate a rule.
    Add(Rule),
    /// Report the observed effects of a rule.
    RuleStats(u64),
    /// Remove a rule, and report its observed effects.
    Lift(u64),
    /// Complete delayed operations at once, or delay them again.
    Hurry(bool),
    /// Simulate a power failure.
    Crash(Crash, u64),
    /// Keep what power failures of the model `posix` need.
    TrackPosix,
    /// Follow these rules.
    SetCache(PageCache),
    /// Remove the dropped pages in this range of the file with this inode number from the cache.
    Evict(u64, std::ops::Range<u64>),
    /// Drop cached names.
    Refresh,
    /// Report the calls that the disk lacks.
    Unsupported,
    /// Add one to them.
    RecordUnsupported(String),
    /// Treat the current state as durable; drop caches, because files may have been changed from
    /// outside.
    Settle,
    /// Write out the page cache, then treat everything as durable.
    Sync,
    /// Perform a `sync` or `syncfs` of the node, to which rules apply.
    Syncfs { can_fail: bool },
    /// Report the statistics.
    Stats,
}

/// The result of a request. It has no tag: the controller reads the type that its request returns.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Response {
    /// Of requests without a result; read as `()`.
    Done,
    /// The number of the rule that was added.
    Rule(u64),
    /// The observed effects of a rule.
    RuleStats(RuleStats),
    /// The effects of a power failure.
    Aftermath(Aftermath),
    /// Calls, and how long ago each was first made.
    Unsupported(Vec<(String, Duration)>),
    /// The statistics.
    Stats(Stats),
    /// How a `sync` or `syncfs` ends.
    Synced(SyncOutcome),
}

/// What the rules of a disk make of a `sync` or `syncfs`.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct SyncOutcome {
    pub(super) delay: std::time::Duration,
    pub(super) errno: Option<i32>,
}

/// The helper's reply to a request: its result, or why it failed.
pub(super) type Reply = Result<Response, String>;

/// The operations of a node on its disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stats {
    /// Reads that the page cache did not answer.
    pub reads: u64,
    /// Writes.
    pub writes: u64,
    /// Bytes written.
    pub bytes: u64,
    /// Syncs requested.
    pub syncs: u64,
    /// Files that became durable without a sync, because too much data was unsynced.
    pub written_back: u64,
    /// Files that have unsynced changes now.
    pub files: u64,
    /// Bytes of old contents held to revert those changes.
    pub held: u64,
    /// Changes to directories that are not durable yet.
    pub changes: u64,
}

/// Writes a message and a line break in one call.
pub(super) fn send(mut to: impl Write, message: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    to.write_all(&line)
}

/// Reads a message; `None` at the end of the stream.
pub(super) fn receive<T: DeserializeOwned>(mut from: impl BufRead) -> io::Result<Option<T>> {
    let mut line = String::new();
    if from.read_line(&mut line)? == 0 {
        return Ok(None);
    }
    Ok(Some(serde_json::from_str(&line)?))
}

#[cfg(test)]
mod tests {
    use super::super::crash::{Keep, Loss};
    use super::super::rules::{DiskFault, Op};
    use super::*;

    fn round_trip<T: DeserializeOwned>(message: &impl Serialize) -> T {
        let mut line = Vec::new();
        send(&mut line, message).unwrap();
        receive(&line[..]).unwrap().unwrap()
    }

    #[test]
    fn messages_are_read_as_they_were_written() {
        let rule = |fault| Rule {
            ops: Op::ALL.to_vec(),
            files: vec!["*.wal".to_owned(), "é/\"\n".to_owned()],
            fault,
            chance: 7,
            times: Some(3),
            seed: u64::MAX,
        };
        let slow = DiskFault::Slow(Duration::from_nanos(5), Duration::from_secs(2));
        for request in [
            Request::Serve { data: "/a b".to_owned(), trash: "/t".to_owned(), controller: 7 },
            Request::Image {
                data: "/a".to_owned(),
                image: "/i".to_owned(),
                bytes: 1 << 28,
                controller: 7,
            },
            Request::MoveOut,
            Request::Add(rule(slow)),
            Request::Add(rule(DiskFault::Fail(5))),
            Request::Add(rule(DiskFault::Lie)),
            Request::Add(rule(DiskFault::Flip)),
            Request::Add(rule(DiskFault::Full)),
            Request::Add(rule(DiskFault::ReadOnly)),
            Request::RuleStats(1),
            Request::Lift(2),
            Request::Hurry(true),
            Request::Crash(
                Crash { keep: Keep { chance: 500_000, torn: true }, ..Crash::default() },
                u64::MAX - 3,
            ),
            Request::Settle,
            Request::Sync,
            Request::Stats,
        ] {
            assert_eq!(round_trip::<Request>(&request), request);
        }
        assert!(receive::<Request>(&b"\"dance\"\n"[..]).is_err());
        assert_eq!(receive::<Request>(&b""[..]).unwrap(), None);
        let rule_stats = RuleStats {
            hits: vec![(Op::Read, 3), (Op::Write, 4)],
            delayed: Duration::from_millis(7),
            longest: Duration::from_millis(5),
            places: vec!["a".to_owned()],
        };
        assert_eq!(round_trip::<RuleStats>(&Response::RuleStats(rule_stats.clone())), rule_stats);
        let loss = Loss { files: 1, lost: 2, kept: 3, torn: 4, bytes: 5, names: 6, changes: 7 };
        let aftermath = Aftermath { loss, ..Aftermath::default() };
        assert_eq!(round_trip::<Aftermath>(&Response::Aftermath(aftermath.clone())), aftermath);
        let stats = Stats { reads: 1, held: 9, written_back: 4, ..Stats::default() };
        assert_eq!(round_trip::<Stats>(&Response::Stats(stats)), stats);
        assert_eq!(round_trip::<u64>(&Response::Rule(u64::MAX)), u64::MAX);
        assert_eq!(round_trip::<Result<(), String>>(&Reply::Ok(Response::Done)), Ok(()));
        assert_eq!(
            round_trip::<Result<(), String>>(&Reply::Err("no".to_owned())),
            Err("no".to_owned())
        );
    }
}

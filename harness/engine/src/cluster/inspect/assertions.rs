//! [`Assertions`]: reads what the Antithesis SDK writes to `$ANTITHESIS_SDK_LOCAL_OUTPUT`.
//!
//! Each start of a node gets a new file beside its logs. So an SDK that truncates the file loses
//! nothing of earlier starts, and faults of the disk do not reach it. All processes of a node share
//! the file, and may truncate it too, so it is read while the node runs. Reading a record twice
//! changes nothing.
//!
//! The files on other machines are read only at the end. An incomplete record, as a kill leaves it,
//! is ignored and mentioned. The run is `unknown` if such a record looks like a violation, or if a
//! condition is not a boolean.

mod file;
mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_record::notes::Recorded;
use danso_record::notes::inspection::{AssertionViolated, AssertionsRead};
use danso_sandbox::task::lock;
use danso_vocab::{Event, NodeId};

use self::file::SdkFile;
use self::record::{AssertionKind, AssertionRecord, Parsed};
use super::notes::clipped;
use crate::record::recorder::Recorder;
use crate::target::Member;

/// The variable that names the file.
const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The files of a node on another machine, in its folder there.
pub(crate) const REMOTE_FILES: &str = "conf/assertions-*.jsonl";
/// How often the files are read.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum number of different assertions that are counted.
const MAX_ASSERTIONS: usize = 10_000;
/// The maximum number of violations that are recorded, and of damaged records that are counted.
const MAX_RECORDED: usize = 200;

/// The variable for the next start of a node on another machine, if the plan asks for assertions.
/// The paths of `on_host` are those of that machine.
pub fn remote_sdk_output(on_host: &Member) -> Option<(String, String)> {
    static STARTS: AtomicU64 = AtomicU64::new(1);
    on_host.reports_assertions.then(|| {
        let name = format!("assertions-{}.jsonl", STARTS.fetch_add(1, Ordering::Relaxed));
        (VARIABLE.to_owned(), on_host.conf.join(name).to_string_lossy().into_owned())
    })
}

/// The assertions of all nodes of a run.
pub(crate) struct Assertions {
    /// For each node: the number of its starts, and the file of the last one.
    files: Mutex<BTreeMap<NodeId, (u32, SdkFile)>>,
    tally: Mutex<Tally>,
    recorder: Arc<Recorder>,
}

#[derive(Default)]
struct Tally {
    /// By message and kind: whether it was evaluated, and whether it was true.
    known: BTreeMap<(String, AssertionKind), (bool, bool)>,
    violated: BTreeSet<(NodeId, String)>,
    damaged: BTreeSet<(NodeId, String)>,
    /// At most one for each node.
    gaps: BTreeMap<NodeId, String>,
    truncated: BTreeSet<NodeId>,
    is_full: bool,
}

impl Assertions {
    pub(crate) fn new(recorder: Arc<Recorder>) -> Arc<Assertions> {
        Arc::new(Assertions { files: Mutex::default(), tally: Mutex::default(), recorder })
    }

    /// Reads the files regularly, until this value is dropped.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub(crate) fn follow(self: &Arc<Self>) -> io::Result<()> {
        let weak = Arc::downgrade(self);
        let follow = move || {
            while let Some(assertions) = weak.upgrade() {
                assertions.poll();
                drop(assertions);
                std::thread::sleep(POLL_INTERVAL);
            }
        };
        danso_sandbox::clock::skipping::spawn_unfiltered("assertions", follow).map(drop)
    }

    /// Creates the file for the next start of a node in `folder`, and names it in `env`.
    ///
    /// # Errors
    /// If it cannot be created, or given to `user`.
    pub(crate) fn equip(
        &self,
        node: NodeId,
        folder: &Path,
        user: Option<u32>,
        env: &mut Vec<(String, String)>,
    ) -> io::Result<PathBuf> {
        let mut files = lock(&self.files);
        let start = files.get(&node).map_or(1, |(starts, _)| starts + 1);
        let path = folder.join(format!("assertions-{start}.jsonl"));
        std::fs::File::create(&path)?;
        if user.is_some() {
            std::os::unix::fs::chown(&path, user, user)?;
        }
        env.retain(|(name, _)| name != VARIABLE);
        env.push((VARIABLE.to_owned(), path.to_string_lossy().into_owned()));
        if let Some((_, mut earlier)) = files.insert(node, (start, SdkFile::new(path.clone()))) {
            self.read(node, &mut earlier, true, true);
        }
        Ok(path)
    }

    fn poll(&self) {
        for (node, (_, file)) in lock(&self.files).iter_mut() {
            self.read(*node, file, false, true);
        }
    }

    /// Reads a file that was copied from the machine of a node.
    pub(crate) fn read_copy(&self, node: NodeId, path: PathBuf) {
        self.read(node, &mut SdkFile::new(path), true, false);
    }

    /// Records that assertions of a node could not be read.
    pub(crate) fn gap(&self, node: NodeId, why: &str) {
        let text = || format!("assertions of {node} cannot be read: {why}");
        lock(&self.tally).gaps.entry(node).or_insert_with(text);
    }

    fn read(&self, node: NodeId, file: &mut SdkFile, end: bool, live: bool) {
        let read = file.read(end, |line| {
            for parsed in record::parse(line) {
                match parsed {
                    Parsed::Assertion(record) => self.count(node, &record, live),
                    Parsed::NotBoolean { message, condition } => {
                        let (message, condition) = (clipped(&message), clipped(&condition));
                        let why =
                            format!("the condition of {message} is {condition}, not a boolean");
                        self.gap(node, &format!("{why}; convert it, in Python with bool()"));
                    }
                    Parsed::Damaged(text, true) => {
                        let text = clipped(text);
                        self.gap(node, &format!("the damaged record `{text}` may be a violation"));
                    }
                    Parsed::Damaged(text, false) => {
                        let damaged = &mut lock(&self.tally).damaged;
                        if damaged.len() < MAX_RECORDED {
                            damaged.insert((node, clipped(text)));
                        }
                    }
                }
            }
        });
        if file.was_truncated {
            lock(&self.tally).truncated.insert(node);
        }
        // Before the end, an SDK may be replacing the file.
        if let Some(error) = read.err().filter(|_| end) {
            self.gap(node, &error.to_string());
        }
    }

    fn count(&self, node: NodeId, record: &AssertionRecord, live: bool) {
        let mut tally = lock(&self.tally);
        let (message, kind) = (clipped(&record.message), record.kind());
        if record.is_violation()
            && tally.violated.len() < MAX_RECORDED
            && tally.violated.insert((node, message.clone()))
        {
            let violated = AssertionViolated {
                message: message.clone(),
                kind: kind.word().to_owned(),
                location: record.location().as_deref().map(clipped),
                details: record.details().as_deref().map(clipped),
                live,
            };
            self.recorder.record(&Event::Note(violated.note().nodes([node])));
        }
        let key = (message, kind);
        if tally.known.len() >= MAX_ASSERTIONS && !tally.known.contains_key(&key) {
            tally.is_full = true;
            return;
        }
        let (evaluated, held) = tally.known.entry(key).or_default();
        *evaluated |= record.hit;
        *held |= record.hit && (record.condition || kind == AssertionKind::Reachable);
    }

    /// Reads the rest, when the nodes have ended, and records the totals.
    pub(crate) fn finish(&self) {
        let files = std::mem::take(&mut *lock(&self.files));
        for (node, (_, mut file)) in files {
            self.read(node, &mut file, true, true);
        }
        let tally = lock(&self.tally);
        let mut read = AssertionsRead::default();
        for ((message, kind), (evaluated, held)) in &tally.known {
            read.known += 1;
            read.evaluated += u64::from(*evaluated);
            let list = match kind {
                AssertionKind::Sometimes | AssertionKind::Reachable if *held => &mut read.held,
                AssertionKind::Sometimes | AssertionKind::Reachable => &mut read.never_held,
                AssertionKind::Always if !evaluated => &mut read.never_reached,
                _ => continue,
            };
            list.push(message.clone());
        }
        read.gaps = tally.gaps.values().cloned().collect();
        if !tally.truncated.is_empty() {
            let nodes: Vec<_> = tally.truncated.iter().map(NodeId::to_string).collect();
            read.remarks.push(format!(
                "processes of {} overwrote the file of assertions, which may have lost the last \
                 ones before that; use an SDK that appends",
                nodes.join(", ")
            ));
        }
        if !tally.damaged.is_empty() {
            read.remarks.push(format!("incomplete records were ignored: {}", tally.damaged.len()));
        }
        if tally.is_full {
            read.remarks.push(format!("after {MAX_ASSERTIONS} assertions only violations count"));
        }
        self.recorder.record(&Event::Note(read.note()));
    }
}

#[cfg(test)]
mod tests {
    use super::super::notes::recorded;
    use super::*;

    fn line(
        assert_type: &str,
        must_hit: bool,
        hit: bool,
        condition: bool,
        message: &str,
    ) -> String {
        format!(
            "{{\"antithesis_assert\": {{\"condition\": {condition}, \"must_hit\": {must_hit}, \
             \"hit\": {hit}, \"message\": \"{message}\", \"assert_type\": \"{assert_type}\", \
             \"location\": {{\"file\": \"a.py\", \"begin_line\": 7}}, \"details\": {{\"x\": 0.5}}}}}}\n"
        )
    }

    /// The violations and the totals of a node whose file has these contents, one after the other,
    /// in each of its starts.
    fn read(starts: &[&[&str]]) -> (Vec<AssertionViolated>, AssertionsRead) {
        let dir = tempfile::tempdir().unwrap();
        let history = recorded(|recorder| {
            let assertions = Assertions::new(recorder);
            for contents in starts {
                let mut env = vec![(VARIABLE.to_owned(), "the user's".to_owned())];
                assertions.equip(NodeId(1), dir.path(), None, &mut env).unwrap();
                for content in *contents {
                    assertions.poll();
                    std::fs::write(&env[0].1, content).unwrap();
                }
            }
            assertions.finish();
        });
        let violated = AssertionViolated::all(&history).unwrap().into_iter().map(|(.., one)| one);
        (violated.collect(), AssertionsRead::all(&history).unwrap().remove(0).2)
    }

    #[test]
    fn every_kind_of_record_has_its_meaning() {
        let text = [
            "{\"antithesis_sdk\": {}}\n".to_owned(),
            line("always", true, true, true, "true"),
            line("always", true, true, false, "false"),
            line("always", false, true, false, "false or unreachable"),
            line("always", true, false, false, "declared"),
            line("reachability", false, true, false, "reached"),
            line("reachability", false, false, false, "not reached"),
            line("reachability", true, false, true, "to be reached"),
            line("reachability", true, true, true, "was reached"),
            line("sometimes", true, true, false, "never"),
            line("sometimes", true, true, false, "later"),
            line(
                "always",
                true,
                true,
                false,
                "Go application under test compiled with CGO enabled",
            ),
        ];
        let later = line("sometimes", true, true, true, "later");
        let (violated, read) = read(&[&[&text.concat()], &[&(later + &text[2])]]);
        let messages: Vec<_> = violated.iter().map(|one| one.message.as_str()).collect();
        assert_eq!(messages, ["false", "false or unreachable", "reached"]);
        assert_eq!(violated[0].location.as_deref(), Some("a.py:7"));
        assert_eq!(violated[0].details.as_deref(), Some("{\"x\":0.5}"));
        assert_eq!(read.held, ["later", "was reached"]);
        assert_eq!(read.never_held, ["never", "to be reached"]);
        assert_eq!(read.never_reached, ["declared"]);
        assert_eq!((read.known, read.evaluated, read.gaps.len() + read.remarks.len()), (10, 7, 0));
    }

    #[test]
    fn details_do_not_hide_a_violation() {
        let deep = "[".repeat(200) + &"]".repeat(200);
        for details in [r#""\udcff \"}""#, "NaN", "-Infinity", "1e999", &deep] {
            for (holds, file) in [(true, "a.py"), (false, "a.py"), (false, r"\udcff.py")] {
                let text = line("always", true, true, holds, "m");
                let (violated, read) =
                    read(&[&[&text.replace("0.5", details).replace("a.py", file)]]);
                assert_eq!(violated.len(), usize::from(!holds), "{details}");
                assert_eq!((read.evaluated, read.gaps.len() + read.remarks.len()), (1, 0));
            }
        }
    }

    #[test]
    fn a_condition_that_is_not_a_boolean_is_named() {
        for condition in ["[1]", "null", "0"] {
            let text = line("always", true, true, false, "m").replace("false", condition);
            let (violated, read) = read(&[&[&text]]);
            assert!(violated.is_empty());
            assert!(read.gaps[0].contains(&format!("\"m\" is {condition}, not a boolean")));
        }
    }

    #[test]
    fn a_truncated_file_loses_nothing_that_was_read() {
        let [first, second] = ["a", "longer b"].map(|m| line("always", true, true, false, m));
        let (violated, read) = read(&[&[&first, &second, ""]]);
        assert_eq!(violated.len(), 2);
        assert!(read.remarks[0].contains("overwrote"));
    }

    #[test]
    fn a_torn_record_is_never_a_violation_and_hides_no_other() {
        let (fine, violation) =
            (line("always", true, true, true, "a"), line("always", true, true, false, "b"));
        for length in 1..fine.len() - 1 {
            let (violated, read) = read(&[&[&format!("{}{violation}{0}", &fine[..length])]]);
            assert_eq!(
                (violated.len(), read.gaps.len(), read.remarks.len()),
                (1, 0, 1),
                "{length}"
            );
        }
        let (violated, read) = read(&[&[&violation[..violation.len() - 9]]]);
        assert!(violated.is_empty() && read.gaps[0].contains("may be a violation"));
    }
}

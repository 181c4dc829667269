//! Stack traces in the output of a node: the threads in a dump of Go, the JVM or Python, and the last
//! exception. They only explain a verdict, and never decide one.

mod frame;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use self::frame::Frame;
use crate::inert;
use crate::notes::ThreadGroup;

/// The most frames of a thread that are kept.
const MAX_FRAMES: usize = 6;
/// The beginning of a line in which the name of an exception is searched, in bytes.
const SEARCHED_BYTES: usize = 400;

/// What a thread does, in the order of the likelihood that it shows the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Deadlocked,
    Locking,
    AtChannel,
    /// It is in a call of its own code that Python does not name, such as that of a lock.
    InUnnamedCall,
    Running,
    Other,
}

impl Activity {
    fn words(self) -> &'static str {
        match self {
            Activity::Deadlocked => "in a deadlock",
            Activity::Locking => "waiting for a lock",
            Activity::AtChannel => "waiting at a channel",
            Activity::Running => "running",
            Activity::InUnnamedCall | Activity::Other => "",
        }
    }
}

struct Thread {
    activity: Activity,
    frames: Vec<Frame>,
}

/// The threads of these dumps that are in code outside the standard library.
pub fn threads<'a>(dumps: impl IntoIterator<Item = &'a str>) -> Vec<ThreadGroup> {
    let mut counts = BTreeMap::<(Activity, Vec<String>), u64>::new();
    for dump in dumps {
        for thread in [go_threads, jvm_threads, python_threads].iter().flat_map(|read| read(dump)) {
            let own = thread.frames.iter().filter(|frame| !frame.is_standard);
            let frames: Vec<_> = own.take(MAX_FRAMES).map(Frame::to_string).collect();
            if !frames.is_empty() {
                *counts.entry((thread.activity, frames)).or_default() += 1;
            }
        }
    }
    let mut groups = Vec::from_iter(counts);
    // The thread that holds a lock has gone further than the many that wait for it.
    groups.sort_by_key(|((activity, frames), count)| (*activity, Reverse(frames.len()), *count));
    // Further callers of one place say less than another place.
    let mut places = BTreeSet::new();
    let (first, further): (Vec<_>, Vec<_>) = groups
        .into_iter()
        .partition(|((activity, frames), _)| places.insert((*activity, frames[0].clone())));
    let groups = first.into_iter().chain(further).map(|((activity, frames), count)| ThreadGroup {
        count,
        state: activity.words().to_owned(),
        frames,
    });
    groups.collect()
}

/// The first line of each paragraph that `is_header` accepts, with the lines after it.
fn paragraphs(dump: &str, is_header: impl Fn(&str) -> bool) -> Vec<(&str, Vec<&str>)> {
    let mut paragraphs = Vec::new();
    let mut lines = dump.lines();
    while let Some(header) = lines.find(|line| is_header(line)) {
        paragraphs.push((header, lines.by_ref().take_while(|line| !line.is_empty()).collect()));
    }
    paragraphs
}

fn go_threads(dump: &str) -> Vec<Thread> {
    let root = frame::go_root(dump);
    let goroutines = paragraphs(dump, |line| {
        line.starts_with("goroutine ") && (line.ends_with("]:") || line.ends_with("}:"))
    });
    let read = |(header, lines): (&str, Vec<&str>)| {
        let state = header.split_once('[').map_or("", |(_, state)| state);
        let is = |starts: &[&str]| starts.iter().any(|start| state.starts_with(start));
        let activity = if is(&["sync.Mutex", "sync.RWMutex", "semacquire"]) {
            Activity::Locking
        } else if is(&["chan "]) {
            Activity::AtChannel
        } else if is(&["running", "runnable"]) {
            Activity::Running
        } else {
            Activity::Other
        };
        let frames = lines.windows(2).filter_map(|two| Frame::from_go(two[0], two[1], root));
        Thread { activity, frames: frames.collect() }
    };
    goroutines.into_iter().map(read).collect()
}

fn jvm_threads(dump: &str) -> Vec<Thread> {
    // The report of deadlocks repeats the stacks of their threads.
    let (stacks, report) = dump.split_once("Java-level deadlock").unwrap_or((dump, ""));
    let name = |header| str::split(header, '"').nth(1);
    let deadlocked: BTreeSet<_> =
        report.lines().filter(|line| line.starts_with('"')).filter_map(name).collect();
    let read = |(header, lines): (_, Vec<&str>)| {
        let waits_for_lock = |line: &&str| {
            line.contains("Thread.State: BLOCKED")
                || line.contains("- parking to wait for") && line.ends_with("Sync)")
        };
        let activity = if name(header).is_some_and(|name| deadlocked.contains(name)) {
            Activity::Deadlocked
        } else if lines.iter().any(waits_for_lock) {
            Activity::Locking
        } else {
            Activity::Other
        };
        Thread { activity, frames: lines.into_iter().filter_map(Frame::from_jvm).collect() }
    };
    let is_header = |line: &str| line.starts_with('"') && line.contains(" tid=");
    paragraphs(stacks, is_header).into_iter().map(read).collect()
}

fn python_threads(dump: &str) -> Vec<Thread> {
    let read = |(_, lines): (&str, Vec<&str>)| {
        let frames: Vec<_> = lines.into_iter().filter_map(Frame::from_python).collect();
        let activity = match frames.first() {
            Some(frame) if !frame.is_standard => Activity::InUnnamedCall,
            _ => Activity::Other,
        };
        Thread { activity, frames }
    };
    let is_header = |line: &str| line.ends_with("(most recent call first):");
    paragraphs(dump, is_header).into_iter().map(read).collect()
}

/// The last line that names an exception or a panic, and the innermost frame of its trace outside the
/// standard library.
pub fn last_exception(output: &[&str]) -> Option<(String, Option<String>)> {
    let position = output.iter().rposition(|line| names_exception(line))?;
    let is_indented = |line: &&&str| line.starts_with(char::is_whitespace);
    let before = output[..position].iter().rev().take_while(is_indented);
    let after = output[position + 1..].iter().take_while(is_indented);
    let mut frames = before
        .filter_map(|line| Frame::from_python(line))
        .chain(after.filter_map(|line| Frame::from_jvm(line).or_else(|| Frame::from_node(line))))
        .chain(go_threads(&output[position..].join("\n")).into_iter().flat_map(|it| it.frames));
    let frame = frames.find(|frame| !frame.is_standard);
    Some((inert::brief(output[position].trim(), 200), frame.map(|frame| frame.to_string())))
}

/// As in `KeyError: 7`, `java.io.IOException`, `Error: closed` and `http: panic serving`. An access log
/// has `Error` only as a word of a status.
fn names_exception(line: &str) -> bool {
    let line = &line[..line.floor_char_boundary(SEARCHED_BYTES)];
    let is_class = |word: &str| {
        let name = word.strip_suffix("Error").or(word.strip_suffix("Exception"));
        name.is_some_and(|name| !name.is_empty())
    };
    let is_panic = line.contains("panic: ") || line.contains("panic serving ");
    !line.starts_with(char::is_whitespace)
        && (is_panic
            || line.contains("panicked at ")
            || line.starts_with("Error: ")
            || line.split([' ', ':', '[', ']']).any(is_class))
}

//! The output of nodes, as far as a report has room for it.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use danso_engine::record::run_dir::RunDir;
use danso_record::{NodeLog, Record};
use danso_reports::log_lines;
use danso_sandbox::process::{LOG_CAP, line_times};
use danso_vocab::{NodeId, Plan, Time, Timestamp};
use nix::fcntl::OFlag;

use super::log_time;

/// The number of bytes at the end of a log without times that a report contains.
const TAIL_BYTES: usize = 16 << 10;
/// The number of bytes at the end of a log that are read: more than danso keeps of an output.
const MAX_READ_BYTES: u64 = 2 * LOG_CAP;

/// The parts of the nodes' output that a report contains.
pub fn logs(run_dir: &RunDir, plan: &Plan, record: &Record<'_>) -> Vec<NodeLog> {
    let zero = record.judgement.time_zero.as_ref().and_then(|text| text.parse().ok());
    let mut logs = Vec::new();
    for node in NodeId::all(plan.target.nodes()) {
        for name in ["stderr", "stdout"] {
            let path = run_dir.node(node).join(format!("{name}.log"));
            let Some(text) = read_log(&path).ok().filter(|text| !text.is_empty()) else { continue };
            // Runs of earlier versions and the pods of Kubernetes have no such file.
            let times = read_log(&line_times::path(&path)).unwrap_or_default();
            let read = line_times::parse(&times).map(|times| times.zip(text.lines()).collect());
            let own_clock = read.is_none();
            let lines = read.or_else(|| by_own_clock(&text, zero?, record.history.end()));
            let around = lines.as_ref().map(|lines| log_lines::select(node, lines, record));
            let omitted = lines.map_or(0, |all| all.len()) - around.as_ref().map_or(0, Vec::len);
            let bytes = if around.is_some() { 0 } else { TAIL_BYTES };
            let tail = text[text.ceil_char_boundary(text.len().saturating_sub(bytes))..].to_owned();
            logs.push(NodeLog { node, name: name.to_owned(), tail, around, own_clock, omitted });
        }
    }
    logs
}

/// The end of a log.
///
/// # Errors
/// If there is no such file.
pub fn read_log(path: &Path) -> io::Result<String> {
    // A node can replace its log by a link to any file, or by a pipe without a writer.
    let flags = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
    let mut file = File::options().read(true).custom_flags(flags.bits()).open(path)?;
    let about = file.metadata()?;
    if !about.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    file.seek(SeekFrom::Start(about.len().saturating_sub(MAX_READ_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(MAX_READ_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The lines of a run with the times that are written in them; `None` if no line has a time within
/// the run. A line without a time belongs to the one before it.
fn by_own_clock(text: &str, zero: Timestamp, end: Time) -> Option<Vec<(Time, &str)>> {
    let mut now: Option<Time> = None;
    let mut lines = Vec::new();
    for line in text.lines() {
        if let Some(log_time) = log_time::parse(line) {
            let since = log_time.since_1970().checked_sub(zero.since_1970());
            now = since.map(|since| Time::ZERO + since).filter(|time| *time <= end);
        }
        lines.extend(now.map(|time| (time, line)));
    }
    (!lines.is_empty()).then_some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn a_line_has_its_own_time_or_that_of_the_line_before() {
        let zero: Timestamp = "2026-11-21T21:00:00Z".parse().unwrap();
        let text = "2026-11-21T20:59:58Z before time 0\n\
                    2026-11-21T21:00:01Z early\n\
                    2026-11-21T21:00:05.250Z panic\n    at src/log.rs:88\n\
                    2026-11-21T21:00:09Z late\nits second line\n\
                    2026-11-21T23:00:00Z after the end\n";
        let lines = by_own_clock(text, zero, Time(20 * SECOND)).unwrap();
        let millis: Vec<u64> = lines.iter().map(|(time, _)| time.0 / 1_000_000).collect();
        assert_eq!(millis, [1000, 5250, 5250, 9000, 9000]);
        assert_eq!(lines[2].1, "    at src/log.rs:88");
    }

    #[test]
    fn a_log_without_times_is_not_aligned() {
        let zero: Timestamp = "2026-11-21T21:00:00Z".parse().unwrap();
        assert_eq!(by_own_clock("listening\nterm=2\n", zero, Time(SECOND)), None);
        let elsewhere = "2026-11-22T09:00:00Z another zone, or another day\n";
        assert_eq!(by_own_clock(elsewhere, zero, Time(SECOND)), None);
    }
}

//! The output of nodes: its end, and the lines around the events that a report covers.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

use danso_engine::run_dir::RunDir;
use danso_reports::{NodeLog, Stamped};
use danso_vocab::event::note;
use danso_vocab::{History, NodeId, Plan, Results, Time, Timestamp};
use nix::fcntl::OFlag;

use super::log_time;

/// The number of bytes at the end of a log that a report contains.
const TAIL_BYTES: usize = 16 << 10;
/// The number of bytes at the end of a log that are read to find them.
const MAX_READ_BYTES: u64 = 8 << 20;
/// The time before and after each event.
const CONTEXT_TIME: Duration = Duration::from_millis(500);
/// The maximum number of lines of one log.
const MAX_LINES: usize = 200;
/// The maximum number of bytes of a line.
const MAX_LINE_CHARS: usize = 400;
/// The key in a run's environment for the wall-clock time of its time 0.
pub(crate) const TIME_ZERO: &str = "time 0";

/// The parts of the nodes' output that a report contains.
pub(crate) fn logs(
    run_dir: &RunDir,
    plan: &Plan,
    history: &History,
    results: &Results,
) -> Vec<NodeLog> {
    let zero = results.environment.get(TIME_ZERO).and_then(|text| text.parse().ok());
    let moments = moments(history, results);
    let mut logs = Vec::new();
    for node in NodeId::all(plan.target.nodes()) {
        for name in ["stderr", "stdout"] {
            let path = run_dir.node(node).join(format!("{name}.log"));
            let Some(text) = read_log(&path).ok().filter(|text| !text.is_empty()) else { continue };
            let around = zero.and_then(|zero| around(&text, zero, history.end(), &moments));
            let tail =
                text[text.ceil_char_boundary(text.len().saturating_sub(TAIL_BYTES))..].to_owned();
            logs.push(NodeLog { node, name: name.to_owned(), tail, around });
        }
    }
    logs
}

/// The end of a log.
///
/// # Errors
/// If there is no such file.
pub(crate) fn read_log(path: &Path) -> io::Result<String> {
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

/// The periods that a reader will look for: anomalies, faults, crashes. In order, and without
/// overlaps.
fn moments(history: &History, results: &Results) -> Vec<(Time, Time)> {
    let ops = results.findings.iter().flat_map(|f| &f.anomalies).filter_map(|a| a.ops.first());
    let ops = ops.filter_map(|id| history.op(*id));
    let anomalies = ops.map(|op| (op.inv_time(), op.res_time().unwrap_or(op.inv_time())));
    let ends = |fault: &danso_vocab::results::FaultReport| [fault.start, fault.stop];
    let faults = results.faults.iter().flat_map(ends).flatten();
    let crashes = history.notes().filter(|(_, _, what)| what.f == note::NODE_CRASHED);
    let single = faults.chain(crashes.map(|(_, time, _)| time)).map(|time| (time, time));
    let mut all: Vec<(Time, Time)> = anomalies
        .chain(single)
        .map(|(from, to)| {
            (Time::from(from.since_start().saturating_sub(CONTEXT_TIME)), to + CONTEXT_TIME)
        })
        .collect();
    all.sort();
    let mut apart: Vec<(Time, Time)> = Vec::new();
    for (from, to) in all {
        match apart.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(to),
            _ => apart.push((from, to)),
        }
    }
    apart
}

/// The lines around these periods; `None` if no line has a time within the run. A line without a
/// time belongs to the one before it.
fn around(
    text: &str,
    zero: Timestamp,
    end: Time,
    moments: &[(Time, Time)],
) -> Option<Vec<Stamped>> {
    let mut aligned = false;
    let mut now: Option<Time> = None;
    let mut lines: Vec<Stamped> = Vec::new();
    for line in text.lines() {
        if let Some(log_time) = log_time::parse(line) {
            let since = log_time.since_1970().checked_sub(zero.since_1970());
            now = since.map(|since| Time::ZERO + since).filter(|time| *time <= end);
            aligned |= now.is_some();
        }
        let Some(time) = now else { continue };
        let at = moments.partition_point(|(_, to)| *to < time);
        if lines.len() < MAX_LINES && moments.get(at).is_some_and(|(from, _)| *from <= time) {
            let line = line[..line.floor_char_boundary(MAX_LINE_CHARS)].to_owned();
            lines.push(Stamped { time, line });
        }
    }
    aligned.then_some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn lines_near_a_moment_are_kept_with_what_follows_them() {
        let zero: Timestamp = "2026-11-21T21:00:00Z".parse().unwrap();
        let text = "2026-11-21T20:59:58Z before time 0\n\
                    2026-11-21T21:00:01Z early\n\
                    2026-11-21T21:00:05.250Z panic\n    at src/log.rs:88\n\
                    2026-11-21T21:00:09Z late\nits second line\n\
                    2026-11-21T23:00:00Z after the end\n";
        let moments = [(Time(5 * SECOND), Time(6 * SECOND))];
        let lines = around(text, zero, Time(20 * SECOND), &moments).unwrap();
        let said: Vec<&str> = lines.iter().map(|l| l.line.as_str()).collect();
        assert_eq!(said, ["2026-11-21T21:00:05.250Z panic", "    at src/log.rs:88"]);
        assert_eq!(lines[1].time, Time(5_250_000_000));
    }

    #[test]
    fn a_log_without_times_is_not_aligned() {
        let zero: Timestamp = "2026-11-21T21:00:00Z".parse().unwrap();
        let moments = [(Time(0), Time(SECOND))];
        assert_eq!(around("listening\nterm=2\n", zero, Time(SECOND), &moments), None);
        let elsewhere = "2026-11-22T09:00:00Z another zone, or another day\n";
        assert_eq!(around(elsewhere, zero, Time(SECOND), &moments), None);
    }
}

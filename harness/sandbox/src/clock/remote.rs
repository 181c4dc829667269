//! [`RemoteClock`]: the clock of a node on another machine. There, `danso internal clocks PAGE
//! MARK LIMIT` changes the page and reads the clocks of all processes that have the mark in their
//! environment, or this hard limit of file locks.

use std::io::{self, BufRead, Write};
use std::path::Path;
use std::process::{Command, ExitCode};

use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

use super::inside::{self, ClockReadings, Reading};
use super::probe::witness;
use super::skew::{Clock, Layer, Skew};
use super::wait_kinds::{Untranslated, Waits};
use crate::helper::Helper;
use crate::helper::tools::{Args, print_error};
use crate::procfs;

/// A question to the helper, one line of JSON.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Request {
    Apply(Skew),
    Lift(Layer),
    Reset,
    Read,
    Witness,
    Translate(Waits),
    Untranslated,
}

/// Its answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Response {
    Done,
    Applied(Layer),
    /// Process IDs, with the nanoseconds by which their wall and monotonic clocks are ahead; and
    /// the reasons of processes without such a clock.
    ClockReadings(Vec<(i32, i64, i64)>, Vec<String>),
    Ahead(i64),
    Untranslated(Vec<Untranslated>),
}

/// See the [module](self).
#[derive(Debug)]
pub struct RemoteClock(Helper);

impl RemoteClock {
    /// Creates true clocks. `command` connects to the helper on the node's machine.
    ///
    /// # Errors
    /// The reason why that machine does not support it.
    pub fn open(command: Command, log: &Path) -> Result<RemoteClock, String> {
        let helper = Helper::start(command, log).map_err(|e| format!("its clock: {e}"))?;
        let clock = RemoteClock(helper);
        clock.reset()?;
        Ok(clock)
    }

    pub(super) fn apply(&self, skew: Skew) -> Result<Layer, String> {
        match self.ask(Request::Apply(skew))? {
            Response::Applied(layer) => Ok(layer),
            other => Err(unexpected(&other)),
        }
    }

    pub(super) fn lift(&self, layer: Layer) -> Result<(), String> {
        self.ask(Request::Lift(layer)).map(drop)
    }

    pub(super) fn reset(&self) -> Result<(), String> {
        self.ask(Request::Reset).map(drop)
    }

    pub(super) fn read(&self) -> Result<ClockReadings, String> {
        let Response::ClockReadings(readings, others) = self.ask(Request::Read)? else {
            return Err("its clock: no readings".to_owned());
        };
        let reading = |(pid, wall_ns, monotonic_ns)| {
            let pid = Pid::from_raw(pid);
            Reading { pid, wall_ns, monotonic_ns }
        };
        Ok(ClockReadings { readings: readings.into_iter().map(reading).collect(), others })
    }

    pub(super) fn witness(&self) -> Result<i64, String> {
        match self.ask(Request::Witness)? {
            Response::Ahead(ns) => Ok(ns),
            other => Err(unexpected(&other)),
        }
    }

    pub(super) fn translate(&self, waits: Waits) -> Result<(), String> {
        self.ask(Request::Translate(waits)).map(drop)
    }

    pub(super) fn untranslated(&self) -> Result<Vec<Untranslated>, String> {
        match self.ask(Request::Untranslated)? {
            Response::Untranslated(waits) => Ok(waits),
            other => Err(unexpected(&other)),
        }
    }

    fn ask(&self, request: Request) -> Result<Response, String> {
        let wrong = |e: io::Error| format!("its clock: {e}");
        let line = serde_json::to_string(&request).map_err(|e| wrong(e.into()))?;
        let answer = self.0.ask(&line).map_err(wrong)?;
        let answer: Result<Response, String> =
            serde_json::from_str(&answer).map_err(|e| wrong(e.into()))?;
        answer
    }
}

fn unexpected(answer: &Response) -> String {
    format!("its clock: unexpected answer {answer:?}")
}

/// The helper's `main`: answers until its input ends.
pub(crate) fn clocks(args: Args) -> ExitCode {
    let [page, mark, limit] = args.as_slice() else {
        print_error("clocks: expected a page, a mark and a limit as arguments");
        return ExitCode::from(254);
    };
    let clock = Clock::create(Path::new(page)).map_err(|e| format!("{}: {e}", page.display()));
    for line in io::stdin().lock().lines() {
        let Ok(line) = line else { break };
        let request = serde_json::from_str(&line).map_err(|e| e.to_string());
        let answer = request.and_then(|request| match &clock {
            Ok(clock) => answer(clock, request, mark.as_encoded_bytes(), &limit.to_string_lossy()),
            Err(reason) => Err(reason.clone()),
        });
        let said = serde_json::to_string(&answer).map_err(io::Error::from);
        if said.and_then(|said| writeln!(io::stdout(), "{said}")).is_err() {
            break;
        }
    }
    ExitCode::SUCCESS
}

fn answer(clock: &Clock, request: Request, mark: &[u8], limit: &str) -> Result<Response, String> {
    Ok(match request {
        Request::Apply(skew) => Response::Applied(clock.apply(skew)?),
        Request::Lift(layer) => {
            clock.lift(layer);
            Response::Done
        }
        Request::Reset => {
            clock.reset();
            Response::Done
        }
        Request::Translate(waits) => {
            clock.translate(waits);
            Response::Done
        }
        Request::Untranslated => Response::Untranslated(clock.untranslated()),
        Request::Read => {
            let seen =
                ClockReadings::take(&marked(mark, limit), |pid| inside::read(pid, clock.token()));
            let reading = |r: Reading| (r.pid.as_raw(), r.wall_ns, r.monotonic_ns);
            Response::ClockReadings(seen.readings.into_iter().map(reading).collect(), seen.others)
        }
        Request::Witness => {
            let ahead = witness(&clock.path(), libc::CLOCK_REALTIME);
            Response::Ahead(ahead.map_err(|e| e.to_string())?)
        }
    })
}

/// The processes with this mark, without danso's own, which have true clocks.
fn marked(mark: &[u8], limit: &str) -> Vec<Pid> {
    let program = |pid: &str| std::fs::read_link(format!("/proc/{pid}/exe")).ok();
    let own = program("self");
    let has = |pid: &Pid| {
        let environment = std::fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        let limits = std::fs::read_to_string(format!("/proc/{pid}/limits")).unwrap_or_default();
        let locks = limits.lines().find_map(|line| line.strip_prefix("Max file locks"));
        (locks.and_then(|line| line.split_whitespace().nth(1)) == Some(limit)
            || environment.split(|byte| *byte == 0).any(|variable| variable.starts_with(mark)))
            && procfs::is_alive(*pid)
            && program(&pid.to_string()) != own
    };
    procfs::pids().into_iter().filter(has).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn everything_said_is_understood() {
        let skews = [
            Skew::Bump(-7),
            Skew::Drift { ppm: 3, monotonic: true },
            Skew::Freeze { monotonic: false },
            Skew::Slew { by: 4, over: Duration::from_nanos(1_000_000_001) },
            Skew::Strobe { by: i64::MIN, every: Duration::from_millis(3) },
        ];
        for request in skews.map(Request::Apply).into_iter().chain([Request::Reset]) {
            let line = serde_json::to_string(&request).unwrap();
            assert!(!line.contains('\n'));
            assert_eq!(serde_json::from_str::<Request>(&line).unwrap(), request);
        }
        let answer: Result<_, String> =
            Ok(Response::ClockReadings(vec![(1, -2, 3)], vec!["a\nb".into()]));
        let line = serde_json::to_string(&answer).unwrap();
        assert_eq!(serde_json::from_str::<Result<Response, String>>(&line).unwrap(), answer);
    }

    #[test]
    fn marked_processes_are_found() {
        let mark = format!("DANSO_TEST_MARK={}.", std::process::id());
        let (name, value) = mark.split_once('=').unwrap();
        let start = |value: String| {
            std::process::Command::new("sleep").arg("60").env(name, value).spawn().unwrap()
        };
        let mut children = [start(format!("{value}7")), start("other".to_owned())];
        let found = marked(mark.as_bytes(), "1");
        let pid = Pid::from_raw(children[0].id().cast_signed());
        for child in &mut children {
            child.kill().unwrap();
            child.wait().unwrap();
        }
        assert_eq!(found, [pid]);
    }
}

//! What the controller and a reaper exchange. A frame is its length in 8 bytes, a line of JSON, and
//! any bytes.

use std::ffi::OsString;
use std::io::{self, Read};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The argument of a reaper before the descriptor of its socket.
pub(super) const SOCKET_FLAG: &str = "--socket";

/// A command to run.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) program: OsString,
    pub(super) args: Vec<String>,
    pub(super) env: Vec<(String, OsString)>,
    pub(super) dir: Option<OsString>,
    pub(super) timeout: Duration,
    pub(super) max_output: usize,
    pub(super) output_grace: Duration,
    pub(super) background: Background,
    /// Whether it takes over the reaper's input and outputs. The reply then follows its start.
    pub(super) is_interactive: bool,
}

/// What happens to the programs that a command leaves running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Background {
    /// They are killed when the run ends; outside of a run, when this process does.
    EndsWithRun,
    /// They continue, because they belong to a system that danso has not started.
    Survives,
}

/// How a command ended. Its standard output follows in the same frame.
#[derive(Serialize, Deserialize)]
pub(super) struct Reply {
    /// As `waitpid` returns it. For an interactive command, its process id.
    pub(super) status: Result<i32, Failure>,
    pub(super) is_cut: bool,
    pub(super) stderr: String,
    /// Whether the reaper accepts another request.
    pub(super) is_idle: bool,
}

/// Why a command has no exit status. The text follows the command as its subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Failure {
    /// Nothing has run.
    #[error("cannot be started: {0}")]
    NotStarted(String),
    /// It was killed at its timeout.
    #[error("takes longer than {0:?}")]
    TimedOut(Duration),
    /// It may have run.
    #[error("has no result: {0}")]
    Lost(String),
}

pub(super) fn encode(message: &impl Serialize, bytes: &[u8]) -> io::Result<Vec<u8>> {
    let line = serde_json::to_vec(message)?;
    let length = (line.len() + 1 + bytes.len()) as u64;
    Ok([&length.to_be_bytes()[..], &line, b"\n", bytes].concat())
}

/// Parses a frame without its length.
pub(super) fn decode<T: DeserializeOwned>(mut frame: Vec<u8>) -> io::Result<(T, Vec<u8>)> {
    let end = frame.iter().position(|byte| *byte == b'\n').ok_or(io::ErrorKind::InvalidData)?;
    let message = serde_json::from_slice(&frame[..end])?;
    frame.drain(..=end);
    Ok((message, frame))
}

pub(super) fn receive<T: DeserializeOwned>(mut from: impl Read) -> io::Result<(T, Vec<u8>)> {
    let mut length = [0; 8];
    from.read_exact(&mut length)?;
    let mut frame = vec![0; u64::from_be_bytes(length) as usize];
    from.read_exact(&mut frame)?;
    decode(frame)
}

//! Workload `watch`: some workers change keys and compact the history, the others watch them.
//!
//! Workers with even numbers write, each to its home node; `writer` has their calls. The others
//! watch; `watcher` describes where watches begin. A single worker does both. In `mix`, the weights
//! of `watch` and `poll` are relative to each other only. Without `poll`, each `watch` returns its
//! responses itself.
//!
//! **Closing.** One worker of each node puts a value there, and watches from the oldest revision
//! until that value arrives. So the last changes of the load are followed by one more, and a watch
//! cannot omit them unnoticed.

mod closing;
mod stream;
#[cfg(test)]
mod tests;
mod watcher;
mod writer;

use danso_checkers::watch::Watch;
use danso_vocab::{
    Call, Generator, NodeId, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value,
    Workload,
};

use self::closing::FinalWatch;
use self::watcher::Watcher;
use self::writer::Writer;
use crate::closing_round::first_value;
use crate::end_of_run::EndOfRun;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "watch",
    about: "missing, repeated, reordered and invented events, and revisions that decrease: watches \
            of keys that change and are compacted",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| {
        let settings = Settings::new(params)?;
        let (writer, watcher) = (Writer::new(settings, info), Watcher::new(settings, info));
        Ok(match (info.workers, info.worker % 2) {
            (..=1, _) => Box::new(Both { writer, watcher, is_watching: true }),
            (_, 0) => Box::new(writer),
            _ => Box::new(watcher),
        })
    },
    closing: |params, info| {
        Ok(Box::new(FinalWatch::new(Settings::new(params)?, info, first_value(params))))
    },
    checkers: |_| vec![Box::new(Watch)],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

/// The operations of writers, then those of watchers.
const OPS: &[OpSpec] = &[
    OpSpec { f: "put", about: "replace the value; the result is the revision", reads: false },
    OpSpec {
        f: "batch",
        about: "[[key value] …] in one revision, where nil deletes: {revision, deleted: [key …]}",
        reads: false,
    },
    OpSpec {
        f: "delete",
        about: "delete the key; the result is the revision, or nil if there was no such key",
        reads: false,
    },
    OpSpec {
        f: "read",
        about: "all keys: {revision, values: {key: [value revision] …}}",
        reads: true,
    },
    OpSpec { f: "compact", about: "discard the history before this revision", reads: false },
    OpSpec {
        f: "watch",
        about: "{id, from}: watch the key, or all keys, from a revision or from now; the result is \
                the current revision",
        reads: true,
    },
    OpSpec {
        f: "poll",
        about: "{id, wait-ms, progress}: the next responses of a watch, each {events: [[revision \
                key value] …]}, {progress: revision} or {compacted: revision}",
        reads: true,
    },
];

/// How many of [`OPS`] writers call.
const WRITER_OPS: usize = 5;

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "keys in use", default: || 8.into() },
    ParamSpec {
        name: "mix",
        about: "how often writers put, batch, delete, read and compact, and how often watchers \
                watch and poll, relative to each other",
        default: || {
            let weights = OPS.iter().zip([20, 8, 10, 4, 2, 1, 6]);
            Value::Map(weights.map(|(op, weight)| (op.f.to_owned(), Value::Int(weight))).collect())
        },
    },
    ParamSpec {
        name: "progress",
        about: "whether watchers ask for progress notifications",
        default: || true.into(),
    },
    ParamSpec {
        name: "wait-ms",
        about: "how long a poll waits for a response; less than load.timeout",
        default: || 100.into(),
    },
];

/// The parameters.
#[derive(Clone, Copy)]
struct Settings {
    keys: u64,
    /// The weights of the operations of writers.
    writes: [u64; WRITER_OPS],
    watch: u64,
    poll: u64,
    /// Whether `read` may be called.
    reads: bool,
    progress: bool,
    wait_ms: i64,
}

impl Settings {
    fn new(params: &Params) -> Result<Settings, ParamError> {
        let weights = mix::weights(params, OPS)?;
        if !(mix::has(params, "put") && mix::has(params, "watch")) {
            return Err(params.bad("mix", "a map in which put and watch have a weight"));
        }
        Ok(Settings {
            keys: params.int("keys", 1..=1_000)? as u64,
            writes: std::array::from_fn(|op| weights[op]),
            watch: weights[WRITER_OPS],
            poll: weights[WRITER_OPS + 1],
            reads: mix::has(params, "read"),
            progress: params.flag("progress")?,
            wait_ms: params.millis("wait-ms", 1..=5_000)?.as_millis() as i64,
        })
    }
}

/// The revision in the result of a write or a read.
fn revision(outcome: &Outcome) -> Option<i64> {
    let Outcome::Ok(result) = outcome else { return None };
    result.get("revision").unwrap_or(result).int()
}

/// The only worker of a test, which writes and watches in turn.
struct Both {
    writer: Writer,
    watcher: Watcher,
    is_watching: bool,
}

impl Generator for Both {
    fn next(&mut self, rng: &mut Rng) -> Step {
        self.is_watching = !self.is_watching;
        if self.is_watching { self.watcher.next(rng) } else { self.writer.next(rng) }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if self.is_watching {
            return self.watcher.observe(call, outcome);
        }
        self.writer.observe(call, outcome);
        if let Outcome::Info(_) = outcome {
            // The next process has new clients, without the stream.
            self.watcher.lose_stream();
        }
    }

    fn node(&self) -> Option<NodeId> {
        self.watcher.node().filter(|_| self.is_watching)
    }
}

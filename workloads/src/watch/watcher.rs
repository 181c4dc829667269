//! [`Watcher`]: opens one watch after the other, and polls it.
//!
//! A watch that breaks is resumed on the next node, and one that is refused as compacted usually
//! begins again at the oldest revision that is left. Other watches begin at a [`Start`], on any
//! node, and are of one key or of all. Every second watcher keeps its watches open for long, so
//! that they span faults. All of them sometimes stop reading, so that responses pile up.

use std::time::Duration;

use danso_vocab::{Call, Generator, NodeId, Outcome, Rng, Step, WorkerInfo};

use super::stream::{State, Stream};
use super::{Settings, revision};
use crate::generators::weighted;
use crate::rounds::key;

/// Where a watch begins.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    /// After the last revision that the previous watch delivered.
    Resume,
    Now,
    /// A few revisions ago.
    Recent,
    /// So long ago that it is probably compacted.
    Old,
    /// At a revision that the node may not have yet.
    Future,
    /// After the revision of a read of all keys, as a cache does.
    AfterRead,
}

const STARTS: [(Start, u64); 6] = [
    (Start::Resume, 4),
    (Start::Now, 1),
    (Start::Recent, 2),
    (Start::Old, 3),
    (Start::Future, 1),
    (Start::AfterRead, 1),
];

/// The greatest distance of a recent or future revision, and the distance of an old one.
const NEAR: u64 = 40;
const FAR: i64 = 300;

/// How much longer the long watches are.
const LONG_FACTOR: u64 = 30;

/// One poll in this many asks for progress, and before one in this many there is a pause.
const PROGRESS_EVERY: u64 = 8;
const PAUSE_EVERY: u64 = 50;
const MAX_PAUSE_MS: u64 = 1_000;

pub(super) struct Watcher {
    settings: Settings,
    info: WorkerInfo,
    node: NodeId,
    stream: Option<Stream>,
    /// The id of the last watch.
    id: i64,
    /// The greatest revision that it has seen.
    latest: i64,
    /// The revision of the read that the next watch follows.
    read_at: Option<i64>,
}

impl Watcher {
    pub(super) fn new(settings: Settings, info: WorkerInfo) -> Watcher {
        let (node, id) = (info.home(), info.worker.into());
        Watcher { settings, info, node, stream: None, id, latest: 0, read_at: None }
    }

    /// The open watch cannot be polled any more.
    pub(super) fn lose_stream(&mut self) {
        self.stream.iter_mut().for_each(|stream| stream.state = State::Broken);
    }

    /// The next step of the open watch, unless it is time for another watch.
    fn poll(&self, stream: &Stream, rng: &mut Rng) -> Option<Step> {
        let factor = if self.info.worker % 4 == 3 { LONG_FACTOR } else { 1 };
        if weighted(&[self.settings.watch, self.settings.poll * factor], rng) == Some(0) {
            return None;
        }
        Some(match rng.chance(1, PAUSE_EVERY) {
            true => Step::Wait(Duration::from_millis(rng.between(1, MAX_PAUSE_MS))),
            false => {
                Step::Invoke(stream.poll(self.settings.progress && rng.chance(1, PROGRESS_EVERY)))
            }
        })
    }

    /// The call that begins the next watch.
    fn begin(&mut self, rng: &mut Rng) -> Call {
        let last = self.stream.take();
        let (state, next) = last.as_ref().map_or((State::Ended, None), |it| (it.state, it.next));
        let same_key = last.and_then(|stream| stream.key);
        let any_key = rng.chance(1, 4).then(|| key(rng.below(self.settings.keys)));
        let (key, from) = match (state, self.read_at.take()) {
            (_, Some(read_at)) => (None, Some(read_at.saturating_add(1))),
            (State::Broken, _) => {
                self.node = crate::nodes::next(self.node, self.info);
                (same_key, next)
            }
            (State::Compacted(oldest), _) if rng.chance(3, 4) => (any_key, Some(oldest)),
            _ => {
                self.node = crate::nodes::random(self.info, rng);
                let near = rng.between(1, NEAR) as i64;
                let start = weighted(&STARTS.map(|(_, weight)| weight), rng).unwrap_or(0);
                match STARTS[start].0 {
                    Start::Resume => (same_key, next),
                    Start::Recent => (any_key, Some((self.latest - near).max(1))),
                    Start::Old => (any_key, Some((self.latest - FAR).max(1))),
                    Start::Future => (any_key, Some(self.latest.saturating_add(near))),
                    Start::AfterRead if self.settings.reads => return Call::new("read", ()),
                    Start::Now | Start::AfterRead => (any_key, None),
                }
            }
        };
        self.id += i64::from(self.info.workers.max(1));
        self.stream.insert(Stream::new(self.settings, self.id, key, from)).watch(None)
    }
}

impl Generator for Watcher {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let open = self.stream.as_ref().filter(|stream| stream.state == State::Open);
        let step = open.and_then(|stream| self.poll(stream, rng));
        step.unwrap_or_else(|| Step::Invoke(self.begin(rng)))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        match &mut self.stream {
            Some(stream) => {
                stream.observe(call, outcome);
                self.latest = self.latest.max(stream.latest);
            }
            None => self.read_at = revision(outcome),
        }
    }

    fn node(&self) -> Option<NodeId> {
        Some(self.node)
    }
}

//! The notes about one fault: its injection, its point, and its healing.

use std::time::Duration;

use danso_vocab::event::note::TOOK;
use danso_vocab::point::Message;
use danso_vocab::results::FaultReport;
use danso_vocab::{NodeId, Value};

use super::text;

/// The argument of a fault that crashes the first start of a process.
pub const FIRST_START: &str = "first-start";

/// An injection. It is noted once it is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Injected<'a> {
    /// The kind of its fault.
    pub kind: &'a str,
    /// The arguments of the plan, and what was chosen or observed at the injection.
    pub args: &'a Value,
}

impl<'a> Injected<'a> {
    /// An argument that is a text.
    pub fn text(self, name: &str) -> Option<&'a str> {
        self.args.get(name)?.str()
    }

    /// How long it took; zero if the history does not say.
    pub fn took(self) -> Duration {
        took(self.args)
    }

    /// Whether it crashed the first start of a process, before the load.
    pub fn is_at_first_start(self) -> bool {
        self.args.get(FIRST_START).is_some()
    }

    /// The point at which it began, if it waited for one.
    pub fn hit(self) -> Option<PointHit<'a>> {
        let node = |name| self.text(name)?.parse().ok();
        let is_noted = |message: &Message| self.text("message") == Some(message.word());
        Some(PointHit {
            point: self.text("point")?,
            nth: number(self.args, "nth").unwrap_or(1),
            after: self.text("after"),
            source: node("source"),
            call: number(self.args, "call"),
            message: [Message::Request, Message::Reply].into_iter().find(is_noted),
            callee: node("callee"),
        })
    }

    /// `None` unless it is a power failure of danso's own disk.
    pub fn crash_state(self) -> Option<CrashState> {
        let state = self.args.get(CrashState::ARG)?;
        let lines = |name| {
            let lines = state.get(name)?.list()?.iter();
            lines.map(|line| line.str().map(str::to_owned)).collect::<Option<_>>()
        };
        let needs_posix = state.get("needs-posix") == Some(&Value::Bool(true));
        Some(CrashState {
            survived: lines("survived")?,
            lost: lines("lost")?,
            needs_posix,
            unsynced_renames: lines("unsynced-renames").unwrap_or_default(),
        })
    }

    /// The same, but only if it lost a write.
    pub fn loss(self) -> Option<CrashState> {
        self.crash_state().filter(|state| !state.lost.is_empty())
    }
}

/// The occurrence of a point at which a fault began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PointHit<'a> {
    /// The name of the point.
    pub point: &'a str,
    /// The number of the occurrence, from 1.
    pub nth: u64,
    /// The point that the node had reached before.
    pub after: Option<&'a str>,
    /// The node that reached it.
    pub source: Option<NodeId>,
    /// For a call between services, its number in the log of calls.
    pub call: Option<u64>,
    /// The message of that call that was held.
    pub message: Option<Message>,
    /// The node that was called.
    pub callee: Option<NodeId>,
}

impl PointHit<'_> {
    /// Whether it is a call of which one end is a client of the workload.
    pub fn has_client(self) -> bool {
        self.callee.is_some() && self.callee == self.source
    }

    /// What it adds to [`Injected::args`].
    pub fn args(self) -> Vec<(&'static str, Value)> {
        let name = |node: NodeId| Value::from(node.to_string());
        let args = [
            ("point", Some(self.point.into())),
            ("nth", Some(self.nth.cast_signed().into())),
            // It replaces the argument of the plan that has this name.
            ("after", Some(self.after.map_or(Value::Nil, Value::from))),
            ("source", self.source.map(name)),
            ("call", self.call.map(|number| number.cast_signed().into())),
            ("message", self.message.map(|message| message.word().into())),
            ("callee", self.callee.map(name)),
        ];
        args.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }
}

/// What a power failure did to the changes that were not synced. Each list has the latest changes of
/// each node, in order; if there were more, its last line counts them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CrashState {
    /// One line for each write, size or name that survived.
    pub survived: Vec<String>,
    /// One line for each that did not, and for the pages that a failed sync had dropped.
    pub lost: Vec<String>,
    /// Whether the model `journal` forbids this state.
    pub needs_posix: bool,
    /// The files that replaced another one by a rename, and lost data from before it.
    pub unsynced_renames: Vec<String>,
}

impl CrashState {
    /// Its name in [`Injected::args`].
    pub const ARG: &str = "unsynced";

    /// The changes in one of its lists, and the count of the others, as in `3 earlier changes`. A change
    /// begins with the name of its node.
    pub fn split_count(lines: &[String]) -> (&[String], Option<&str>) {
        match lines.split_last() {
            Some((last, changes)) if let Some(count) = last.strip_prefix("and ") => {
                (changes, Some(count))
            }
            _ => (lines, None),
        }
    }

    /// Its value there.
    pub fn into_value(self) -> Value {
        Value::from_entries([
            ("survived", self.survived.into()),
            ("lost", self.lost.into()),
            ("needs-posix", self.needs_posix.into()),
            ("unsynced-renames", self.unsynced_renames.into()),
        ])
    }
}

/// The end of a fault. It is noted once healing is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Healed<'a> {
    /// Whether the effect of the fault was observed, or is assumed.
    pub took_effect: bool,
    /// Whether its test has a way to observe that.
    pub is_checked: bool,
    /// The effect in words, or why there was none.
    pub effect: &'a str,
    /// How long healing took.
    pub took: Duration,
}

impl<'a> Healed<'a> {
    /// Whether its effect is assumed because it cannot be observed. The note marks that by a prefix.
    pub fn is_only_applied(self) -> bool {
        self.took_effect && self.effect.starts_with(FaultReport::NOT_OBSERVED)
    }

    pub(super) fn from_value(value: &'a Value) -> Healed<'a> {
        Healed {
            took_effect: value.get("bit") == Some(&Value::Bool(true)),
            is_checked: value.get("checked") != Some(&Value::Bool(false)),
            effect: text(value, "effect"),
            took: took(value),
        }
    }

    pub(super) fn to_value(self) -> Value {
        let took = i64::try_from(self.took.as_nanos()).unwrap_or(i64::MAX);
        let mut value = Value::from_entries([
            ("bit", self.took_effect.into()),
            ("effect", self.effect.into()),
            (TOOK, took.into()),
        ]);
        if !self.is_checked
            && let Value::Map(entries) = &mut value
        {
            entries.insert("checked".to_owned(), false.into());
        }
        value
    }
}

/// A point that no node reached often enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PointMiss<'a> {
    /// Its name in the plan, which may be a pattern.
    pub point: &'a str,
    /// The occurrence that the fault waited for.
    pub nth: u64,
    /// The most occurrences on one node.
    pub count: u64,
}

impl<'a> PointMiss<'a> {
    pub(super) fn from_value(value: &'a Value) -> PointMiss<'a> {
        PointMiss {
            point: text(value, "point"),
            nth: number(value, "nth").unwrap_or(1),
            count: number(value, "count").unwrap_or(0),
        }
    }

    pub(super) fn to_value(self) -> Value {
        Value::from_entries([
            ("point", self.point.into()),
            ("nth", self.nth.cast_signed().into()),
            ("count", self.count.cast_signed().into()),
        ])
    }
}

fn number(map: &Value, name: &str) -> Option<u64> {
    map.get(name)?.int()?.try_into().ok()
}

fn took(map: &Value) -> Duration {
    Duration::from_nanos(number(map, TOOK).unwrap_or(0))
}

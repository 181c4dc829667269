//! [`Cover`]: whether a register certainly lost a value between two events.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;

index_types! {
    /// A value of a register or an element of a container, numbered in order of appearance.
    pub(super) struct ValueIdx;
}

/// The kept operations that certainly took effect, searchable by interval.
pub(super) struct Cover {
    /// By invocation.
    since: Vec<Since>,
}

/// The earliest completions of the operations that began at `inv` or later.
#[derive(Clone, Copy)]
struct Since {
    inv: u32,
    /// Of an operation that changes the value.
    change: u32,
    /// Of a read, and the value it needs.
    read: (u32, OptionIdx<ValueIdx>),
    /// Of a read of another value than that.
    other: u32,
}

impl Cover {
    /// For operations that began, completed, and need this value; `None` if they change it.
    pub(super) fn new(mut ops: Vec<(u32, u32, Option<ValueIdx>)>) -> Cover {
        let never = danso_vocab::History::NEVER;
        ops.sort_unstable();
        let mut last =
            Since { inv: never, change: never, read: (never, OptionIdx::NONE), other: never };
        let mut since: Vec<Since> = Vec::with_capacity(ops.len());
        for (inv, end, needs) in ops.into_iter().rev() {
            last.inv = inv;
            match needs {
                None => last.change = last.change.min(end),
                Some(value) if last.read.1 == value => last.read.0 = last.read.0.min(end),
                Some(value) if end < last.read.0 => {
                    (last.other, last.read) = (last.read.0, (end, value.into()));
                }
                Some(_) => last.other = last.other.min(end),
            }
            since.push(last);
        }
        since.reverse();
        Cover { since }
    }

    /// Whether one of them began after `after` and completed before `before`, and changed `value` or
    /// needs another one.
    pub(super) fn between(&self, after: u32, value: ValueIdx, before: u32) -> bool {
        let from = self.since.partition_point(|since| since.inv <= after);
        self.since.get(from).is_some_and(|since| {
            let other = if since.read.1 == value { since.other } else { since.read.0 };
            since.change.min(other) < before
        })
    }
}

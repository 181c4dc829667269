//! [`Column`]: the meaning of a field or a column of a record, by its name.

use crate::history::TimeUnit;
use crate::history::fields::{Role, plain};

/// What a record can contain about its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    /// The client that called.
    Process,
    /// The name of the operation.
    F,
    /// The object.
    Key,
    /// The argument.
    Arg,
    /// The value a compare-and-set expects, where it has a column of its own.
    Old,
    /// The value that a compare-and-set stores, where it has a column of its own.
    New,
    /// What the operation returned.
    Result,
    /// The value inside an output, which may have a result as well.
    Returned,
    /// Whether a read found a value.
    Found,
    /// An object that is the argument, or contains operation, key and argument.
    Input,
    /// An object that is the result, or contains result and outcome.
    Output,
    /// When the client called.
    Start,
    /// When the client received the response.
    End,
    /// The time from start to end.
    Latency,
    /// The outcome: ok, fail, info or another usual word.
    Status,
    /// The outcome as a truth value: `ok`, `success`.
    Succeeded,
    /// Either the outcome or the name of the operation: `type`.
    Type,
    /// What went wrong.
    Error,
    /// The node that received the request.
    Node,
}

/// How many columns there are.
pub(super) const COLUMNS: usize = Column::Node as usize + 1;

/// The meaning of a column's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Name {
    /// One of the columns that are used.
    Known {
        column: Column,
        /// Among the names of one column, the lowest rank wins; [`GIVEN`] is the lowest.
        rank: u8,
        /// The unit, if the name ends with it: `start_ms`.
        unit: Option<TimeUnit>,
    },
    /// It is not used.
    Other,
}

/// All names, in lower case and without separators.
const NAMES: [(Column, &[&str]); 12] = [
    (
        Column::Process,
        &[
            "process",
            "processid",
            "client",
            "clientid",
            "session",
            "sessionid",
            "worker",
            "workerid",
            "thread",
            "threadid",
            "proc",
            "pid",
        ],
    ),
    (
        Column::F,
        &[
            "f",
            "op",
            "operation",
            "opname",
            "operationname",
            "function",
            "func",
            "method",
            "action",
            "command",
            "cmd",
        ],
    ),
    (Column::Key, &["key", "object", "register", "k", "objectid"]),
    (
        Column::Arg,
        &[
            "value",
            "arg",
            "args",
            "argument",
            "arguments",
            "input",
            "request",
            "param",
            "params",
            "v",
        ],
    ),
    (Column::Old, &["old", "oldvalue", "expected", "expectedvalue"]),
    (Column::New, &["new", "newvalue"]),
    (Column::Found, &["found", "exists"]),
    (
        Column::Result,
        &[
            "result",
            "output",
            "response",
            "ret",
            "returnvalue",
            "returnedvalue",
            "retval",
            "answer",
            "reply",
        ],
    ),
    (Column::Status, &["status", "outcome"]),
    (Column::Succeeded, &["ok", "success", "succeeded", "successful"]),
    (Column::Type, &["type", "kind"]),
    (Column::Error, &["error", "err", "errormessage", "errmsg", "exception"]),
];

const NODES: [&str; 3] = ["node", "server", "replica"];
const STARTS: [&str; 7] = ["start", "call", "begin", "invoke", "started", "invoked", "began"];
const ENDS: [&str; 9] =
    ["end", "return", "finish", "complete", "finished", "completed", "ended", "completion", "stop"];
/// What may follow: `start_time`, `startedAt`.
const TIMES: [&str; 5] = ["timestamp", "time", "ts", "at", "date"];
const UNITS: [(&str, TimeUnit); 14] = [
    ("nanoseconds", TimeUnit::Nanos),
    ("microseconds", TimeUnit::Micros),
    ("milliseconds", TimeUnit::Millis),
    ("seconds", TimeUnit::Seconds),
    ("nanos", TimeUnit::Nanos),
    ("micros", TimeUnit::Micros),
    ("millis", TimeUnit::Millis),
    ("secs", TimeUnit::Seconds),
    ("sec", TimeUnit::Seconds),
    ("ns", TimeUnit::Nanos),
    ("us", TimeUnit::Micros),
    ("µs", TimeUnit::Micros),
    ("ms", TimeUnit::Millis),
    ("s", TimeUnit::Seconds),
];
const LATENCIES: [&str; 4] = ["latency", "duration", "elapsed", "took"];

/// The rank of a field whose role the user gave.
pub(super) const GIVEN: u8 = 0;

impl Name {
    /// What this name means. `Client ID`, `client_id` and `clientId` are the same.
    pub(super) fn new(name: &str) -> Name {
        let plain = if name.len() <= 64 { plain(name) } else { String::new() };
        let find = |column, names: &[&str], name: &str, unit| {
            let rank = names.iter().position(|known| *known == name)? as u8 + 1;
            Some(Name::Known { column, rank, unit })
        };
        let time = |name: &str, unit| {
            let base = TIMES.iter().find_map(|word| name.strip_suffix(word)).unwrap_or(name);
            find(Column::Start, &STARTS, base, unit)
                .or_else(|| find(Column::End, &ENDS, base, unit))
                .or_else(|| find(Column::Latency, &LATENCIES, base, unit))
        };
        let with_unit =
            || UNITS.iter().find_map(|(word, unit)| time(plain.strip_suffix(word)?, Some(*unit)));
        let known = NAMES.iter().find_map(|(column, names)| find(*column, names, &plain, None));
        known
            .or_else(|| find(Column::Node, &NODES, &plain, None))
            .or_else(|| time(&plain, None))
            .or_else(with_unit)
            .unwrap_or(Name::Other)
    }

    /// The meaning of a field that the user gave this role, and maybe a unit. `None` for roles that
    /// are not columns.
    pub(super) fn given(name: &str, role: Role, unit: Option<TimeUnit>) -> Option<Name> {
        let column = match role {
            Role::Process => Column::Process,
            Role::F => Column::F,
            Role::Key => Column::Key,
            Role::Value => Column::Arg,
            Role::Old => Column::Old,
            Role::New => Column::New,
            Role::Result => Column::Result,
            Role::Found => Column::Found,
            Role::Input => Column::Input,
            Role::Output => Column::Output,
            Role::Start => Column::Start,
            Role::End => Column::End,
            Role::Latency => Column::Latency,
            Role::Status => Column::Status,
            Role::Succeeded => Column::Succeeded,
            Role::Error => Column::Error,
            Role::Node => Column::Node,
            Role::Type => Column::Type,
            Role::Time
            | Role::Index
            | Role::Operations
            | Role::Ignore
            | Role::Marks
            | Role::Effect => {
                return None;
            }
        };
        Some(Name::Known { column, rank: GIVEN, unit: unit.or_else(|| unit_of(name)) })
    }

    /// Its column, if it is used.
    pub(super) fn column(self) -> Option<Column> {
        match self {
            Name::Known { column, .. } => Some(column),
            Name::Other => None,
        }
    }
}

/// The unit that is the last word of a name: `sent_ms` and `sentMs` have one, `params` has none.
fn unit_of(name: &str) -> Option<TimeUnit> {
    let name = name.trim_end_matches(|c: char| !c.is_alphanumeric());
    UNITS.iter().find_map(|(word, unit)| {
        let (before, last) = name.split_at_checked(name.len().checked_sub(word.len())?)?;
        let apart = !before.ends_with(char::is_alphabetic)
            || before.ends_with(char::is_lowercase) && last.starts_with(char::is_uppercase);
        (apart && last.eq_ignore_ascii_case(word)).then_some(*unit)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(name: &str) -> Option<Column> {
        Name::new(name).column()
    }

    #[test]
    fn names_are_known_however_they_are_spelled() {
        let cases = [
            (Column::Process, "process ClientId clientId client_id CLIENT-ID Worker thread"),
            (Column::F, "f op Operation action method"),
            (Column::Arg, "value arg Input argument request"),
            (Column::Result, "result Output ret response"),
            (Column::Start, "start Call begin invoke start_time startTime started_at call_ts"),
            (Column::End, "end Return finish end_time endTimestamp completed_at finished-at"),
            (Column::Key, "key object Register"),
            (Column::Status, "status outcome"),
        ];
        for (wanted, names) in cases {
            for name in names.split(' ') {
                assert_eq!(column(name), Some(wanted), "{name}");
            }
        }
        assert_eq!(column("Client ID"), Some(Column::Process));
        let unit = |name| match Name::new(name) {
            Name::Known { unit, .. } => unit,
            _ => None,
        };
        assert_eq!(unit("start_ms"), Some(TimeUnit::Millis));
        assert_eq!(unit("end (µs)"), Some(TimeUnit::Micros));
        assert_eq!(unit("return_time_s"), Some(TimeUnit::Seconds));
        assert_eq!(unit("callTimeNs"), Some(TimeUnit::Nanos));
        assert_eq!(unit("start"), None);
        assert_eq!(column("duration_ms"), Some(Column::Latency));
        let units = ["sent_ms", "sentMs", "t0 (µs)", "params", "status"].map(unit_of);
        let (millis, micros) = (Some(TimeUnit::Millis), Some(TimeUnit::Micros));
        assert_eq!(units, [millis, millis, micros, None, None]);
        assert_eq!(Name::new("comment"), Name::Other);
        assert_eq!(Name::new(""), Name::Other);
    }
}

//! [`ReadOptions`]: how to read a history that danso did not record.

use std::str::FromStr;

use super::{FieldRole, FileFormat, Options, Tail};

/// All options for reading a history. New ones are added here; [`Options`] keeps its fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ReadOptions {
    /// The format; `None` detects it from the first bytes.
    pub format: Option<FileFormat>,
    /// As [`Options::lenient`].
    pub lenient: bool,
    /// As [`Options::tail`].
    pub tail: Tail,
    /// As [`Options::independent`].
    pub independent: Option<bool>,
    /// What determines the order of events where lines and timestamps contradict each other.
    pub order: Option<Order>,
    /// The unit of timestamps; `None` detects it.
    pub time_unit: Option<TimeUnit>,
    /// Operation names to replace: from, to.
    pub rename: Vec<(String, String)>,
    /// Only the order of the operations of each process is known: see
    /// [`History::has_real_time`](danso_vocab::History::has_real_time).
    pub process_order: bool,
    /// Tripped when reading must give up.
    pub stop: danso_vocab::Stop,
    /// What fields or columns mean whose names danso does not know, or takes for something else.
    pub fields: Vec<FieldRole>,
    /// Keep values as they were recorded, for a model of the user: no update takes its argument from
    /// its completion, and [`History::large_integers`](danso_vocab::History::large_integers) is filled.
    pub verbatim: bool,
}

impl From<Options> for ReadOptions {
    fn from(options: Options) -> Self {
        let Options { format, lenient, tail, independent } = options;
        let format = format.map(FileFormat::Events);
        ReadOptions { format, lenient, tail, independent, ..ReadOptions::default() }
    }
}

/// What determines the order of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// The order of lines in the file.
    Lines,
    /// The timestamps; events with equal ones are concurrent.
    Time,
}

/// A unit of timestamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    /// Seconds.
    Seconds,
    /// Milliseconds.
    Millis,
    /// Microseconds.
    Micros,
    /// Nanoseconds.
    Nanos,
}

impl FromStr for Order {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        match word {
            "lines" => Ok(Order::Lines),
            "time" => Ok(Order::Time),
            _ => Err("expected `lines` or `time`".to_owned()),
        }
    }
}

impl FromStr for TimeUnit {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        match word {
            "s" => Ok(TimeUnit::Seconds),
            "ms" => Ok(TimeUnit::Millis),
            "us" | "µs" => Ok(TimeUnit::Micros),
            "ns" => Ok(TimeUnit::Nanos),
            _ => Err("expected `s`, `ms`, `us` or `ns`".to_owned()),
        }
    }
}

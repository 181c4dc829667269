//! [`Format`]: the formats of history files.

use std::fmt;
use std::str::FromStr;

/// A format of events: an operation begins and ends in two of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// One JSON object per line: danso's own, or any tool's with Jepsen's names.
    Jsonl,
    /// Jepsen's `history.edn`: maps, one per line or all in one vector or list.
    Edn,
    /// Jepsen's `history.txt`: process, type, f, value and error between tabs.
    Txt,
    /// Jepsen's `jepsen.log`, old and new, and with `--logging-json`.
    Log,
    /// Porcupine's key-value histories: EDN maps with `:key`.
    Kv,
    /// elle-cli's JSON: an array of objects, or objects one after the other.
    Json,
}

impl Format {
    /// The formats of events, with the names that `--format` takes. [`FileFormat::ALL`] has all.
    pub const ALL: [(&'static str, Format); 6] = [
        ("jsonl", Format::Jsonl),
        ("edn", Format::Edn),
        ("txt", Format::Txt),
        ("log", Format::Log),
        ("kv", Format::Kv),
        ("json", Format::Json),
    ];

    /// Its name.
    pub fn name(self) -> &'static str {
        FileFormat::Events(self).name()
    }
}

impl fmt::Display for Format {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        match name.parse()? {
            FileFormat::Events(format) => Ok(format),
            other => Err(format!("`{other}` is a format of records, not of events")),
        }
    }
}

/// A format of history files. New ones are added here; [`Format`] keeps its variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum FileFormat {
    /// Events.
    Events(Format),
    /// JSON objects that are whole operations, with start and end: of applications, Porcupine or
    /// etcd's tests. One per line, in an array, or one after the other.
    Records,
    /// One row for each operation, separated by commas, semicolons, tabs or `|`.
    Csv,
    /// The text format of Plume, PolySI and AWDIT: one line for each read or write of a transaction.
    Plume,
}

impl FileFormat {
    /// All formats, with the names that `--format` takes.
    pub const ALL: &[(&str, FileFormat)] = &[
        ("jsonl", FileFormat::Events(Format::Jsonl)),
        ("edn", FileFormat::Events(Format::Edn)),
        ("txt", FileFormat::Events(Format::Txt)),
        ("log", FileFormat::Events(Format::Log)),
        ("kv", FileFormat::Events(Format::Kv)),
        ("json", FileFormat::Events(Format::Json)),
        ("records", FileFormat::Records),
        ("csv", FileFormat::Csv),
        ("plume", FileFormat::Plume),
    ];

    /// Its name.
    pub fn name(self) -> &'static str {
        FileFormat::ALL.iter().find(|(_, format)| *format == self).map_or("", |(name, _)| name)
    }

    /// The names of all formats.
    pub(super) fn names() -> String {
        let names: Vec<&str> = FileFormat::ALL.iter().map(|(name, _)| *name).collect();
        names.join(", ")
    }

    /// The format of events that resembles it most.
    pub(super) fn nearest(self) -> Format {
        match self {
            FileFormat::Events(format) => format,
            FileFormat::Records => Format::Json,
            FileFormat::Csv | FileFormat::Plume => Format::Txt,
        }
    }
}

impl From<Format> for FileFormat {
    fn from(format: Format) -> FileFormat {
        FileFormat::Events(format)
    }
}

impl fmt::Display for FileFormat {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for FileFormat {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let name = match name {
            "ndjson" => "jsonl",
            "tsv" => "csv",
            "polysi" | "awdit" => "plume",
            name => name,
        };
        let known = FileFormat::ALL.iter().find(|(known, _)| *known == name);
        known
            .map(|(_, format)| *format)
            .ok_or_else(|| format!("unknown format `{name}`: expected {}", FileFormat::names()))
    }
}

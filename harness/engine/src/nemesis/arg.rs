//! [`Arg`]: the declaration of an argument of a fault, or of a setting of the schedule. Lists, the
//! schema of test files and their reference are derived from these.

use std::fmt;

/// An argument of a fault, or a setting of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arg {
    /// Its name in test files, lists and messages.
    pub name: &'static str,
    /// The values that it accepts.
    pub kind: ArgKind,
    /// What applies if it is left out.
    pub default: ArgDefault,
    /// A valid value, in TOML.
    pub example: &'static str,
    /// Its meaning, in one line.
    pub about: &'static str,
}

/// The values that an argument accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArgKind {
    /// `true` or `false`.
    Boolean,
    /// An integer within these inclusive bounds.
    Integer {
        /// The least value.
        min: u64,
        /// The greatest value.
        max: u64,
    },
    /// Any integer of 64 bits.
    SignedInteger,
    /// A duration: `"200ms"`.
    Duration,
    /// A duration that may be negative, and may have the unit `d`: `"-90s"`.
    SignedDuration,
    /// A duration, or a list of them.
    Durations,
    /// A duration, or a list of the shortest and the longest: `["1s", "3s"]`.
    DurationRange,
    /// A percentage: `"20%"`.
    Percent,
    /// Bits per second: `"10mbit"`.
    Bandwidth,
    /// An integer, or a decimal number in a string: `"1.1"`.
    Factor,
    /// A positive integer, or `"random"`.
    NumberOrRandom,
    /// One of these words.
    Word(&'static [&'static str]),
    /// One of these words, or a list of them.
    Words(&'static [&'static str]),
    /// Any string.
    Text,
    /// A glob pattern, or a list of them.
    Patterns,
    /// The name of a node: `"n1"`.
    Node,
    /// A node selector such as `"majority"`, or a list of nodes.
    Selector,
    /// The name of a node or a role, or a list of them.
    Names,
    /// One of these words, or as [`ArgKind::Names`].
    WordOrNames(&'static [&'static str]),
    /// A list of lists of nodes or roles.
    NodeLists,
    /// A boolean, or a list of lists of fault kinds.
    KindSets,
    /// A table from fault kinds to integers from 0 to 1000.
    Weights,
}

/// What applies if an argument is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArgDefault {
    /// It must be given.
    Required,
    /// Nothing: what it adds or limits does not apply.
    Absent,
    /// This value, in the notation that TOML and JSON share.
    Value(&'static str),
    /// A value that is drawn or derived, as this text describes.
    Computed(&'static str),
}

impl Arg {
    /// An optional argument without a default.
    pub(super) const fn new(name: &'static str, kind: ArgKind, about: &'static str) -> Arg {
        Arg { name, kind, default: ArgDefault::Absent, example: "", about }
    }

    /// Sets a fixed default.
    pub(super) const fn default(self, value: &'static str) -> Arg {
        Arg { default: ArgDefault::Value(value), ..self }
    }

    /// Describes a default that is drawn or derived.
    pub(super) const fn computed(self, description: &'static str) -> Arg {
        Arg { default: ArgDefault::Computed(description), ..self }
    }

    /// Declares that it must be given.
    pub(super) const fn required(self) -> Arg {
        Arg { default: ArgDefault::Required, ..self }
    }

    /// Sets the example.
    pub(super) const fn example(self, example: &'static str) -> Arg {
        Arg { example, ..self }
    }

    /// Its meaning, its words or an example, and its default, in one line.
    pub fn help(&self) -> String {
        let values = match self.kind {
            ArgKind::Word(_) | ArgKind::Words(_) | ArgKind::WordOrNames(_) => {
                format!("; {}", self.kind)
            }
            ArgKind::Boolean | ArgKind::Integer { .. } | ArgKind::SignedInteger | ArgKind::Text => {
                String::new()
            }
            ArgKind::Selector => ": a node selector".to_owned(),
            _ => format!(", as in {}", self.example),
        };
        let default = match self.default {
            ArgDefault::Required => " (required)".to_owned(),
            ArgDefault::Absent => String::new(),
            ArgDefault::Value(text) => format!(" (default: {})", text.trim_matches('"')),
            ArgDefault::Computed(text) => format!(" (default: {text})"),
        };
        format!("{}{values}{default}", self.about)
    }
}

impl fmt::Display for ArgKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ArgKind::Boolean => out.write_str("true or false"),
            ArgKind::Integer { min, max: MAX_INTEGER } => write!(out, "an integer from {min}"),
            ArgKind::Integer { min, max } => write!(out, "an integer from {min} to {max}"),
            ArgKind::SignedInteger => out.write_str("an integer"),
            ArgKind::Duration => out.write_str("a duration"),
            ArgKind::SignedDuration => out.write_str("a positive or negative duration"),
            ArgKind::Durations => out.write_str("a duration or a list of durations"),
            ArgKind::DurationRange => out.write_str("a duration or [shortest, longest]"),
            ArgKind::Percent => out.write_str("a percentage"),
            ArgKind::Bandwidth => out.write_str("a rate in bit, kbit, mbit or gbit"),
            ArgKind::Factor => out.write_str("a factor"),
            ArgKind::NumberOrRandom => out.write_str("a number from 1, or random"),
            ArgKind::Word(words) => write!(out, "one of {}", words.join(", ")),
            ArgKind::Words(words) => write!(out, "one or a list of {}", words.join(", ")),
            ArgKind::Text => out.write_str("a string"),
            ArgKind::Patterns => out.write_str("a glob pattern or a list of patterns"),
            ArgKind::Node => out.write_str("a node"),
            ArgKind::Selector => out.write_str("a node selector, or a list of nodes or roles"),
            ArgKind::Names => out.write_str("a node, a role or a list of them"),
            ArgKind::WordOrNames(words) => write!(out, "{}, or nodes or roles", words.join(", ")),
            ArgKind::NodeLists => out.write_str("a list of lists of nodes or roles"),
            ArgKind::KindSets => out.write_str("true, false or a list of lists of faults"),
            ArgKind::Weights => out.write_str("a table of faults and integers from 0 to 1000"),
        }
    }
}

/// The greatest integer of a test file.
pub(super) const MAX_INTEGER: u64 = i64::MAX as u64;

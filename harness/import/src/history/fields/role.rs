//! [`FieldRole`]: the argument of `--field`.

use std::fmt;
use std::str::FromStr;

use danso_vocab::suggest::similar;

use super::names::plain;
use crate::history::TimeUnit;

/// What a field means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Role {
    Process,
    F,
    Key,
    Value,
    Old,
    New,
    Result,
    Found,
    /// An object that contains operation, key and value.
    Input,
    /// An object that contains result and outcome.
    Output,
    Start,
    End,
    Latency,
    Status,
    /// True if the operation succeeded, false if its outcome is unknown.
    Succeeded,
    Error,
    Node,
    Type,
    Time,
    Index,
    /// An array of records in the object around them.
    Operations,
    Ignore,
    /// Some of its values stand for an outcome; see [`Mark`].
    Marks,
    /// A role that only the rows of sagas have.
    Effect,
}

/// The outcome that a value of a field stands for. If a record has several, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) enum Mark {
    Ok,
    /// A read succeeded and found nothing.
    Missing,
    Fail,
    Info,
}

/// The words for each role. The first one is its name.
const ROLES: [(Role, &[&str]); 22] = [
    (Role::Process, &["process", "client", "session", "thread", "worker"]),
    (Role::F, &["f", "op", "operation"]),
    (Role::Key, &["key", "object"]),
    (Role::Value, &["value", "arg", "argument"]),
    (Role::Old, &["old", "expected"]),
    (Role::New, &["new"]),
    (Role::Result, &["result", "ret"]),
    (Role::Found, &["found", "exists"]),
    (Role::Input, &["input", "request"]),
    (Role::Output, &["output", "response"]),
    (Role::Start, &["start", "call", "begin"]),
    (Role::End, &["end", "return", "finish"]),
    (Role::Latency, &["latency", "duration"]),
    (Role::Status, &["status", "outcome"]),
    (Role::Succeeded, &["ok", "success"]),
    (Role::Error, &["error", "err"]),
    (Role::Node, &["node", "server"]),
    (Role::Type, &["type"]),
    (Role::Time, &["time"]),
    (Role::Index, &["index"]),
    (Role::Operations, &["operations"]),
    (Role::Ignore, &["ignore", "ignored"]),
];

const MARKS: [(Mark, &[&str]); 4] = [
    (Mark::Ok, &["ok"]),
    (Mark::Fail, &["fail", "failed", "refused"]),
    (Mark::Info, &["info", "unknown", "timeout"]),
    (Mark::Missing, &["missing"]),
];

/// The words for [`Role::Effect`].
const EFFECT_ROLES: [&str; 8] =
    ["saga", "step", "at", "id", "amount", "done", "undo", "compensated"];

fn find<T: Copy>(table: &[(T, &[&str])], word: &str) -> Option<T> {
    table.iter().find(|(_, words)| words.contains(&word)).map(|(meaning, _)| *meaning)
}

impl Role {
    /// The word for it in `--field`.
    pub(in super::super) fn name(self) -> &'static str {
        ROLES.iter().find(|(role, _)| *role == self).map_or("info", |(_, words)| words[0])
    }
}

/// What the user says about a field: `NAME=ROLE`, or `NAME:VALUE=OUTCOME`.
///
/// ```
/// use danso_import::history::{ReadOptions, read_with};
///
/// let table = "client,op,sent,lost,start,end\n1,write,7,yes,10,20\n";
/// let mut options = ReadOptions::default();
/// options.fields = vec!["sent=value".parse()?, "lost:yes=fail".parse()?];
/// let loaded = read_with(table.as_bytes(), &options)?;
/// assert_eq!(loaded.history.row(0).to_string(), "#0 p1 write 7 -> fail (lost: yes)");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldRole {
    text: String,
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) unit: Option<TimeUnit>,
    pub(super) mark: Option<(String, Mark)>,
}

impl FieldRole {
    /// What is before the `=`, and the word after it.
    pub fn sides(&self) -> (&str, &str) {
        let (field, role) = self.text.rsplit_once('=').unwrap_or_default();
        (field.trim(), role.trim())
    }

    /// Whether it is about the field with this path: all of it, or its end.
    pub(super) fn names(&self, path: &str) -> bool {
        let same = |given: &str, part: &str| {
            let plain_given = plain(given);
            given == part || !plain_given.is_empty() && plain_given == plain(part)
        };
        let mut parts = path.rsplit('.');
        self.name.rsplit('.').all(|given| parts.next().is_some_and(|part| same(given, part)))
    }

    /// The role that it gives the field with this path.
    pub(in super::super) fn role_of(&self, path: &str) -> Option<Role> {
        (self.mark.is_none() && self.names(path)).then_some(self.role)
    }

    /// Whether both give one field, or one of its values, different meanings.
    pub(super) fn contradicts(&self, other: &FieldRole) -> bool {
        let differs = match (&self.mark, &other.mark) {
            (None, None) => (self.role, self.unit) != (other.role, other.unit),
            (Some((a, first)), Some((b, second))) => super::words::same(a, b) && first != second,
            _ => self.role == Role::Ignore || other.role == Role::Ignore,
        };
        differs && self.names(&other.name) && other.names(&self.name)
    }
}

impl fmt::Display for FieldRole {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl FromStr for FieldRole {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.rsplit_once('=').map(|(name, word)| (name.trim(), word.trim()));
        let Some((name, word)) = parts.filter(|(name, word)| !name.is_empty() && !word.is_empty())
        else {
            return Err("expected NAME=ROLE, as in received=result, or NAME:VALUE=OUTCOME, as in timed_out:true=info".to_owned());
        };
        // EDN writes names with a colon.
        let name = name.strip_prefix(':').filter(|name| !name.is_empty()).unwrap_or(name);
        let word = word.to_lowercase();
        let new = |name: &str, role, unit, mark| {
            Ok(FieldRole { text: text.to_owned(), name: name.to_owned(), role, unit, mark })
        };
        match (find(&MARKS, &word), name.split_once(':')) {
            (Some(mark), Some((name, value))) => {
                let value = value.trim().trim_start_matches(':');
                if value.is_empty() {
                    return Err(format!(
                        "expected a value after the colon, as in {name}:true={word}"
                    ));
                }
                return new(name, Role::Marks, None, Some((value.to_owned(), mark)));
            }
            (Some(mark), None) if mark != Mark::Ok => {
                return new(name, Role::Marks, None, Some(("true".to_owned(), mark)));
            }
            _ => {}
        }
        if let Some(role) = find(&ROLES, &word) {
            return new(name, role, None, None);
        }
        if EFFECT_ROLES.contains(&word.as_str()) {
            return new(name, Role::Effect, None, None);
        }
        if let Some((role, unit)) = word.rsplit_once(['_', '-'])
            && let Some(role @ (Role::Start | Role::End | Role::Latency)) = find(&ROLES, role)
        {
            return new(name, role, Some(unit.parse()?), None);
        }
        let mut known: Vec<&str> = ROLES.iter().map(|(_, words)| words[0]).collect();
        known.extend(MARKS[1..].iter().map(|(_, words)| words[0]));
        let all = format!("{}; with --saga, {}", known.join(", "), EFFECT_ROLES.join(", "));
        known.extend(EFFECT_ROLES);
        Err(match similar(&word, &known) {
            Some(role) => format!("unknown role `{word}`; did you mean `{role}`? Expected {all}"),
            None => format!("unknown role `{word}`: expected {all}"),
        })
    }
}

/// The option that gives a field a role, as one types it in a shell.
pub(in super::super) fn option(name: &str, role: &str) -> String {
    let safe = |c: char| c.is_alphanumeric() || "_-.:/@%+,".contains(c);
    match name.chars().all(safe) {
        true if name.starts_with('-') => format!("--field={name}={role}"),
        true => format!("--field {name}={role}"),
        false => format!("--field '{}={role}'", name.replace('\'', "'\\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> FieldRole {
        text.parse().unwrap()
    }

    #[test]
    fn names_match_whole_paths_or_their_ends() {
        for name in ["Got", "got", "Output.Got", "output.GOT"] {
            assert!(parse(&format!("{name}=result")).names("Output.Got"), "{name}");
        }
        for name in ["Input.Got", "Output", "ot", "x.Output.Got"] {
            assert!(!parse(&format!("{name}=result")).names("Output.Got"), "{name}");
        }
        assert!(parse("#=ignore").names("#") && !parse("#=ignore").names("%"));
        assert!(parse(":seen=result").names("seen"));
        assert!(parse("dc:title=key").names("dc:title"));
    }

    #[test]
    fn roles_units_and_marks_are_read() {
        assert_eq!(parse("a=Client").role, Role::Process);
        assert_eq!(parse("a=ok").role, Role::Succeeded);
        assert_eq!(parse("a=latency_us").unit, Some(TimeUnit::Micros));
        assert_eq!(parse("a=info").mark, Some(("true".to_owned(), Mark::Info)));
        assert_eq!(parse("a:false=fail").mark, Some(("false".to_owned(), Mark::Fail)));
        assert_eq!(parse("a:x: y=ok").mark, Some(("x: y".to_owned(), Mark::Ok)));
        for (text, message) in [
            ("a", "expected NAME=ROLE"),
            ("=key", "expected NAME=ROLE"),
            ("a:=fail", "a value after the colon"),
            ("a=reslt", "did you mean `result`? Expected process, f"),
            ("a=zzzzzzzz", "`zzzzzzzz`: expected process, f"),
            ("a=start_days", "`ms`"),
        ] {
            let error = text.parse::<FieldRole>().unwrap_err();
            assert!(error.contains(message), "{text}: {error}");
        }
    }

    #[test]
    fn options_are_quoted_for_a_shell() {
        assert_eq!(option("Output.Got", "result"), "--field Output.Got=result");
        assert_eq!(option("it's $x", "key"), "--field 'it'\\''s $x=key'");
    }
}

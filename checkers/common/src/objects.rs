//! The objects of a history.

use danso_vocab::{Anomaly, History, Op, Status, Time, Value};
use index_vec::IndexVec;

use crate::finding::{FindingBuilder, anomaly};
use crate::index::OptionIdx;
use crate::index_types;
use crate::limits::CheckError;
use crate::numbering::IndexByValue;

/// The operations with one key, or all of a history without keys.
pub struct Object<'h> {
    /// The history that contains them.
    pub history: &'h History,
    /// Their rows, by invocation.
    pub rows: Vec<u32>,
}

impl<'h> Object<'h> {
    /// Its operations, by invocation.
    pub fn ops(&self) -> impl Iterator<Item = Op<'h>> + Clone {
        self.rows.iter().map(|row| self.history.row(*row as usize))
    }

    /// Its key, if it has one.
    pub fn key(&self) -> Option<Value> {
        Some(self.ops().next()?.key()?.into_owned())
    }

    /// ` of k3`, or nothing if there is only one object.
    pub fn of_key(&self) -> String {
        of_key(self.key().as_ref())
    }

    /// `p4's read of k3 (#812)`.
    pub fn describe(&self, op: Op<'_>) -> String {
        format!("{}'s {}{} ({})", op.process(), op.f(), self.of_key(), op.id())
    }

    /// An anomaly of these operations on it.
    pub fn anomaly<'o>(&self, ops: impl IntoIterator<Item = Op<'o>>, because: String) -> Anomaly {
        anomaly(self.key(), ops, because)
    }
}

index_types! {
    /// An object, by first appearance.
    struct ObjectIdx;
}

/// The objects of a history by first appearance, with the operations whose names are `known`. 4 bytes
/// an operation.
///
/// # Errors
/// If only some of them have a key.
pub fn objects<'h>(
    history: &'h History,
    known: &dyn Fn(&str) -> bool,
) -> Result<Vec<Object<'h>>, CheckError> {
    let known: Vec<bool> = history.fs().map(known).collect();
    let (mut by_key, mut without_key) = (IndexByValue::new(history.len()), OptionIdx::NONE);
    let (mut all, mut keyed, mut keyless) = (IndexVec::<ObjectIdx, _>::new(), None, None);
    for op in history.ops().filter(|op| known[usize::from(op.f_id())]) {
        let key = op.key_id();
        let first = if key.is_some() { &mut keyed } else { &mut keyless };
        if first.is_none() && op.status() != Status::Fail {
            *first = Some(op);
        }
        let slot = key.map_or(&mut without_key, |key| by_key.at(key));
        let object = slot.get_or_insert_with(|| all.push(Object { history, rows: Vec::new() }));
        all[object].rows.push(op.row() as u32);
    }
    match (keyed, keyless) {
        (Some(keyed), Some(keyless)) => Err(partly_keyed(keyed, keyless)),
        _ => Ok(all.raw),
    }
}

/// The error for a history in which only some operations have a key.
pub fn partly_keyed(keyed: Op<'_>, keyless: Op<'_>) -> CheckError {
    CheckError::Input(format!(
        "operation {keyless} names no key although {keyed} does, so its object is unknown"
    ))
}

/// Judges the objects with operations of these names, until an error says why that is impossible.
/// `nothing` is the reason if there is no object.
pub fn judge_each<'h>(
    history: &'h History,
    names: &[&str],
    nothing: &str,
    judge: &mut dyn FnMut(&Object<'h>, &mut FindingBuilder) -> Result<(), CheckError>,
) -> FindingBuilder {
    let mut builder = FindingBuilder::default();
    let all = objects(history, &|f| names.contains(&f));
    let judged = all.and_then(|all| match all.is_empty() {
        true => Err(CheckError::Input(nothing.to_owned())),
        false => all.iter().try_for_each(|object| judge(object, &mut builder)),
    });
    if let Err(error) = judged {
        builder.undecided(|| error.into());
    }
    builder
}

/// ` of k3`, or ` of key 3` for a number, which could be taken for a value; empty without a key.
pub fn of_key(key: Option<&Value>) -> String {
    match key {
        None => String::new(),
        Some(Value::Int(key)) => format!(" of key {key}"),
        Some(key) => format!(" of {key}"),
    }
}

/// `p4's read (#812)`.
pub fn describe(op: Op<'_>) -> String {
    format!("{}'s {} ({})", op.process(), op.f(), op.id())
}

/// The number of final reads that did not succeed, as the end of a sentence.
pub fn unanswered_note(count: u64) -> String {
    match count {
        0 => String::new(),
        1 => "; not checked: the replica of 1 final read that did not succeed".to_owned(),
        _ => format!("; not checked: the replicas of {count} final reads that did not succeed"),
    }
}

/// ` at 1.204 s`, with `word` instead of `at`; empty if the history has no times.
pub fn time_phrase(history: &History, word: &str, time: Time) -> String {
    if history.end() == Time::ZERO { String::new() } else { format!(" {word} {time}") }
}

/// A number as text, or a text as a number. Clients that return
/// numbers as text are common, and that is not a fault of the system under test.
pub fn retyped(value: &Value) -> Option<Value> {
    match value {
        Value::Int(number) => Some(Value::Str(number.to_string())),
        Value::Str(text) => {
            let number = text.parse::<i64>().ok()?;
            (number.to_string() == *text).then_some(Value::Int(number))
        }
        _ => None,
    }
}

/// The error for a read that shows a value as text that was written as a number, or the reverse.
pub fn type_mismatch(op: Op<'_>, value: &Value, retyped: &Value) -> String {
    let kind = |value: &Value| if value.int().is_some() { "number" } else { "text" };
    format!(
        "{} shows {value} as {}, but {retyped} was written as {}: record both in the same form",
        op.id(),
        kind(value),
        kind(retyped)
    )
}

/// Formats a list of values: integers as ranges, and no more than fit on a line.
pub fn format_values(values: &mut [&Value]) -> String {
    const MAX_SHOWN: usize = 12;
    values.sort();
    let mut words = Vec::new();
    let mut rest = &values[..];
    while let [first, ..] = rest {
        if words.len() == MAX_SHOWN {
            return format!("{} and {} more", words.join(" "), rest.len());
        }
        let follows = |(i, v): &(usize, &&Value)| match (first.int(), v.int()) {
            (Some(a), Some(b)) => a.checked_add(*i as i64) == Some(b),
            _ => *i == 0,
        };
        let run = rest.iter().enumerate().take_while(follows).count();
        words.push(match run {
            1 => first.to_string(),
            2 => format!("{first} {}", rest[1]),
            _ => format!("{first}..{}", rest[run - 1]),
        });
        rest = &rest[run..];
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_listed_as_ranges() {
        let values: Vec<Value> = [5, 1, 2, 3, 9, 8].map(Value::Int).into();
        let show = |values: &[Value]| format_values(&mut values.iter().collect::<Vec<_>>());
        assert_eq!(show(&values), "1..3 5 8 9");
        assert_eq!(
            show(&["b".into(), Value::Int(i64::MAX), "a".into()]),
            format!("{} a b", i64::MAX)
        );
        let many: Vec<Value> = (0..40).map(|n| Value::Int(2 * n)).collect();
        assert_eq!(show(&many), "0 2 4 6 8 10 12 14 16 18 20 22 and 28 more");
        assert_eq!(show(&[]), "");
    }
}

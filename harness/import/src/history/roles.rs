//! `--field` for events: gives fields the roles that the user named.

use danso_vocab::reading::Token;
use danso_vocab::{Status, Value};

use super::fields::{Fields, Mark, Role, words};
use super::meaning::{EventType, as_text};
use super::refusal::RowError;
use super::row::{Field, Row};

/// The fields of one event that have a role. Nil counts as absent.
struct RoleFields<'r>(Vec<(Role, &'r str, Value)>);

impl RoleFields<'_> {
    fn all(&self, role: Role) -> impl Iterator<Item = (&str, &Value)> {
        let own = self.0.iter().filter(move |(given, _, value)| *given == role && !value.is_nil());
        own.map(|(_, name, value)| (*name, value))
    }

    fn first(&self, role: Role) -> Option<Value> {
        self.all(role).next().map(|(_, value)| value.clone())
    }

    /// Whether a field with this role is false.
    fn denies(&self, role: Role) -> bool {
        self.all(role).any(|(_, value)| words::truth(&as_text(value)) == Some(false))
    }
}

/// The event with its fields in the places that their roles name.
pub(super) fn apply(row: &Row<'_>, fields: &mut Fields) -> Result<Row<'static>, RowError> {
    let (mut new, mut given) = (Row::default(), RoleFields(Vec::new()));
    for (field, name, value) in row.all() {
        match (fields.role(name), field) {
            (Some(Role::Marks), Some(field)) => {
                put(&mut new, field, value.value());
                given.0.push((Role::Marks, name, value.value()));
            }
            (Some(role), _) => given.0.push((from_events(role, name)?, name, value.value())),
            (None, Some(field)) => put(&mut new, field, value.value()),
            (None, None) => add_other(&mut new, name, value.value()),
        }
    }
    let keys: Vec<Value> = given.all(Role::Key).map(|(_, key)| key.clone()).collect();
    let key = if keys.len() > 1 { Some(Value::List(keys)) } else { given.first(Role::Key) };
    let value = match (given.first(Role::Old), given.first(Role::New)) {
        (None, None) => given.first(Role::Value),
        (old, value) => {
            let value = value.or_else(|| given.first(Role::Value));
            let value = value.unwrap_or_else(|| new.value(Field::Value).value());
            let compares = old.is_some() || new.value(Field::F).str() == Some("cas");
            Some(if compares { [old.unwrap_or_default(), value].into() } else { value })
        }
    };
    for (field, value) in [
        (Field::Process, given.first(Role::Process)),
        (Field::F, given.first(Role::F)),
        (Field::Type, given.first(Role::Type)),
        (Field::Time, given.first(Role::Time)),
        (Field::Index, given.first(Role::Index)),
        (Field::Node, given.first(Role::Node)),
        (Field::Error, given.first(Role::Error)),
        (Field::Key, key),
        (Field::Value, value),
    ] {
        let Some(value) = value else { continue };
        if let Some(replaced) =
            new.get(field).map(|old| old.value()).filter(|_| field != Field::Value)
        {
            add_other(&mut new, field.name(), replaced);
        }
        put(&mut new, field, value);
    }
    if new.value(Field::Type).str().and_then(EventType::read) != Some(EventType::Invoke) {
        conclude(&mut new, &given, fields)?;
    }
    Ok(new)
}

/// Gives a completion the outcome and the result that fields state.
fn conclude(
    row: &mut Row<'static>,
    given: &RoleFields<'_>,
    fields: &mut Fields,
) -> Result<(), RowError> {
    let mut marks: Vec<Mark> = Vec::new();
    for (name, value) in given.all(Role::Marks) {
        marks.extend(fields.mark(name, &as_text(value)));
    }
    for (name, value) in given.all(Role::Status) {
        let text = as_text(value);
        marks.push(fields.mark(name, &text).or_else(|| status(&text)).ok_or_else(|| {
            RowError::whole(format!(
                "`{name}` is `{}`, which is not an outcome: say what it means, as in --field {name}:VALUE=info",
                danso_vocab::reading::brief(value)
            ))
        })?);
    }
    let kind = row.value(Field::Type).str().and_then(EventType::read);
    let has_error = given.all(Role::Error).any(|(_, error)| {
        let text = as_text(error);
        !text.is_empty() && words::truth(&text) != Some(false)
    });
    if marks.is_empty() && kind == Some(EventType::Ok) {
        if given.denies(Role::Found) {
            marks.push(Mark::Missing);
        } else if has_error || given.denies(Role::Succeeded) {
            marks.push(Mark::Info);
        }
    }
    let mark = marks.into_iter().max();
    match mark {
        Some(Mark::Ok | Mark::Missing) => put(row, Field::Type, "ok".into()),
        Some(Mark::Fail) => put(row, Field::Type, "fail".into()),
        Some(Mark::Info) => put(row, Field::Type, "info".into()),
        None => {}
    }
    let is_ok = row.value(Field::Type).str().and_then(EventType::read) == Some(EventType::Ok);
    let reads = row.value(Field::F).str().is_some_and(words::answers);
    let has_result = given.0.iter().any(|(role, ..)| *role == Role::Result);
    match given.first(Role::Result) {
        _ if mark == Some(Mark::Missing) && reads => put(row, Field::Value, Value::Nil),
        Some(result) if is_ok => put(row, Field::Value, result),
        None if is_ok && reads && has_result => put(row, Field::Value, Value::Nil),
        _ => {}
    }
    Ok(())
}

/// The outcome that a word or an HTTP status stands for.
fn status(text: &str) -> Option<Mark> {
    Some(match (words::outcome(text), words::http_status(text)) {
        (Some(Status::Ok), _) | (_, Some(200..300)) => Mark::Ok,
        (Some(Status::Fail), _) => Mark::Fail,
        (Some(Status::Info), _) | (_, Some(500..)) => Mark::Info,
        _ => return None,
    })
}

/// Rejects the roles that only records of whole operations have.
fn from_events(role: Role, name: &str) -> Result<Role, RowError> {
    match role {
        Role::Input | Role::Output | Role::Start | Role::End | Role::Latency | Role::Operations => {
            Err(RowError::whole(format!(
                "--field {name}={}: this file has events, and that role is for records of whole operations; events have process, type, f, key, value, result, time, index, node and error",
                role.name()
            )))
        }
        role => Ok(role),
    }
}

fn put(row: &mut Row<'static>, field: Field, value: Value) {
    row.tokens.push(Token::Owned(value));
    row.set(field, row.tokens.len() - 1);
}

fn add_other(row: &mut Row<'static>, name: &str, value: Value) {
    row.tokens.extend([Token::Owned(name.into()), Token::Owned(value)]);
    row.add_other(row.tokens.len() - 2);
}

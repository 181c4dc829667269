//! [`Attempt`]: what a row proves, by the conditions of the table.
//!
//! With `compensated`, a row that meets `undo` also proves its step. If a table has one of these
//! two conditions and no step names its `undo`, every compensatable step needs a compensation.
//!
//! A timeout is Temporal's event for one; HTTP 408, 504 or an unassigned code such as 499;
//! `DEADLINE_EXCEEDED` or `CANCELLED` of gRPC; or an error that names a timeout or a deadline.

use danso_import::history::field_kind::FieldKind;
use danso_import::history::{status, words};
use danso_vocab::{Status, Value};

use crate::table::condition::{ANY, is_blank, meets, mismatch};
use crate::table::{EffectFields, Field, SagaTable, scalar};

/// What a row or a span proves about its step or compensation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Attempt {
    /// It took effect.
    #[default]
    Done,
    /// It may or may not have taken effect, as after a timeout or an exception.
    Failed,
    /// The service refused it, so it had no effect.
    Refused,
}

/// Why an attempt may or may not have taken effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Uncertainty {
    /// It ended with an error.
    #[default]
    Error,
    /// Its caller stopped waiting, and nothing shows how it ended.
    Timeout,
    /// It shows no failure, but the export may lack the span with its result.
    Cut,
}

impl Uncertainty {
    pub(crate) fn timeout_if(is_timeout: bool) -> Uncertainty {
        if is_timeout { Uncertainty::Timeout } else { Uncertainty::Error }
    }
}

impl From<Status> for Attempt {
    fn from(status: Status) -> Attempt {
        match status {
            Status::Ok => Attempt::Done,
            Status::Info => Attempt::Failed,
            Status::Fail => Attempt::Refused,
        }
    }
}

impl Attempt {
    pub(crate) fn from_row(fields: &EffectFields, row: &Value) -> Attempt {
        // `done` says nothing about a refusal that another field records.
        let is_separate = |(field, _): &(Field, _)| fields.done.iter().all(|(it, _)| !it.is(field));
        let is_done = meets(row, &fields.done)
            && !(meets(row, &fields.refused) && fields.refused.iter().any(is_separate));
        if is_done || meets(row, &fields.compensated) {
            Attempt::Done
        } else if meets(row, &fields.refused) {
            Attempt::Refused
        } else if fields.done.is_empty() {
            Attempt::Done
        } else {
            Attempt::Failed
        }
    }
}

/// The field in which a row does not meet `done`, and its value there.
pub(crate) fn failure(fields: &EffectFields, row: &Value) -> Option<(Field, String)> {
    let field = mismatch(row, &fields.done)?;
    let value = field.get(row).filter(|value| !is_blank(value));
    Some((
        field.clone(),
        value.map(|it| scalar(it).unwrap_or(ANY.into()).into()).unwrap_or_default(),
    ))
}

/// Whether this value of a field reports a timeout.
pub(crate) fn is_timeout(name: &str, text: &str) -> bool {
    let code = words::http_status(text).map(i64::from).or_else(|| text.parse().ok());
    match (code, FieldKind::new(&words::split(name))) {
        _ if words::truth(text) == Some(true) => words::is_timeout(name),
        (Some(code), FieldKind::Grpc) => status::is_grpc_timeout(code),
        (Some(code @ 100..), kind) if kind <= FieldKind::Position => {
            status::is_http_timeout(code) || words::is_timeout(text)
        }
        _ => words::is_timeout(text),
    }
}

/// Whether a field of a failed row reports a timeout, apart from those with ids, names and amounts.
pub(crate) fn shows_timeout(table: &SagaTable, row: &Value) -> bool {
    let fields = table.value_fields().chain(&table.effect.ignore);
    let skipped: Vec<&Value> = fields.filter_map(|field| field.get(row)).collect();
    let mut cells = vec![("", row)];
    while let Some((name, cell)) = cells.pop() {
        match cell {
            _ if skipped.iter().any(|it| std::ptr::eq(*it, cell)) => {}
            Value::Map(entries) => cells.extend(entries.iter().map(|(name, it)| (&**name, it))),
            Value::List(items) => cells.extend(items.iter().map(|it| (name, it))),
            _ if scalar(cell).is_some_and(|text| is_timeout(name, &text)) => return true,
            _ => {}
        }
    }
    failure(&table.effect, row).is_some_and(|(_, text)| is_timeout("status", &text))
}

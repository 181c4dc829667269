//! [`Attempt`]: what a row proves, by the conditions of the table.

use danso_vocab::Value;

use crate::saga::table::condition::{ANY, is_blank, meets, mismatch};
use crate::saga::table::{EffectFields, Field, scalar};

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

impl Attempt {
    pub(super) fn from_row(fields: &EffectFields, row: &Value) -> Attempt {
        if meets(row, &fields.done) || meets(row, &fields.compensated) {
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
pub(super) fn failure(fields: &EffectFields, row: &Value) -> Option<(Field, String)> {
    let field = mismatch(row, &fields.done)?;
    let value = field.get(row).filter(|value| !is_blank(value));
    Some((
        field.clone(),
        value.map(|it| scalar(it).unwrap_or(ANY.into()).into()).unwrap_or_default(),
    ))
}

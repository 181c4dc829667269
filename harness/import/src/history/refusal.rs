//! [`RowError`]: why an event cannot be part of a history.

use super::ParseError;
use super::row::Field;

/// Why a row was refused.
pub(super) struct RowError {
    field: Option<Field>,
    message: String,
}

impl RowError {
    pub(super) fn at(field: Field, message: impl Into<String>) -> Self {
        RowError { field: Some(field), message: message.into() }
    }

    pub(super) fn whole(message: String) -> Self {
        RowError { field: None, message }
    }

    /// Locates the error at the field's name in the text of the row, which begins at `at`.
    pub(super) fn within(self, at: usize, text: &[u8]) -> ParseError {
        let offset = self.field.and_then(|field| {
            [format!("\"{}\"", field.name()), format!(":{} ", field.name())]
                .iter()
                .find_map(|name| memchr::memmem::find(text, name.as_bytes()))
        });
        ParseError::at(at + offset.unwrap_or(0), self.message)
    }
}

//! Stored formats. They are defined here and not derived on core types, so that a type can change
//! without changing its files. Every stored file starts with its format version.

pub mod calls;
pub mod certificate;
pub mod json;
pub mod jsonl;
pub(crate) mod number;
pub mod plan;
pub(crate) mod quota;
#[doc(hidden)]
pub mod spelling;
pub mod traffic;

/// The version of every format in this module, except that of [`plan`].
pub const FORMAT: u32 = 1;

/// Why stored bytes could not be read.
#[derive(Debug, thiserror::Error)]
#[error("line {line}, column {column}: {message}")]
pub struct ReadError {
    /// The line, from 1.
    pub line: usize,
    /// The column, from 1.
    pub column: usize,
    /// What is wrong there and what to do.
    pub message: String,
}

impl ReadError {
    #[doc(hidden)]
    pub fn json(error: &serde_json::Error) -> Self {
        let text = error.to_string();
        let end = text.rfind(" at line ").unwrap_or(text.len());
        ReadError {
            line: error.line().max(1),
            column: error.column().max(1),
            message: text[..end].to_owned(),
        }
    }

    #[doc(hidden)]
    pub fn whole(message: String) -> Self {
        ReadError { line: 1, column: 1, message }
    }
}

/// Rejects a format version that this danso does not know.
fn check_format(format: u32) -> Result<(), ReadError> {
    if format == FORMAT {
        Ok(())
    } else {
        Err(ReadError::whole(format!(
            "format {format} is not known here (this danso reads format {FORMAT}): use the danso that wrote it"
        )))
    }
}

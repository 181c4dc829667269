//! Errors that the user caused. All other errors are internal.

/// Begins the line with the error of a command. A suite or a hunt finds that line by it.
pub const ERROR_LABEL: &str = "error:";

/// Bad usage or bad input.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct UsageError(String);

/// A usage error.
pub fn usage(message: impl ToString) -> anyhow::Error {
    anyhow::Error::new(UsageError(message.to_string()))
}

/// Whether the user caused this error.
pub fn is_usage(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.is::<UsageError>())
}

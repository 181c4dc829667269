//! Errors that the user caused. All other errors are internal.

/// Bad usage or bad input.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct UsageError(String);

/// A usage error.
pub(crate) fn usage(message: impl ToString) -> anyhow::Error {
    anyhow::Error::new(UsageError(message.to_string()))
}

/// Whether the user caused this error.
pub(crate) fn is_usage(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.is::<UsageError>())
}

//! [`Context`]: adds the name of the failed step to an error.

/// Adds the failed step to an error.
pub(super) trait Context<T> {
    fn context(self, step: &str) -> Result<T, String>;
}

impl<T, E: std::fmt::Display> Context<T> for Result<T, E> {
    fn context(self, step: &str) -> Result<T, String> {
        self.map_err(|error| format!("{step}: {error}"))
    }
}

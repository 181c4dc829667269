//! [`ErrorCode`]: the errors of operations that danso treats specially. [`ErrorClass`]: what any error
//! says about the system.

use std::fmt;

use strum::IntoStaticStr;

/// What an operation that did not succeed says about the system. Its client knows more than the text
/// of the error, so the history stores the class too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ErrorClass {
    /// It works, and has declined the request.
    Refusal,
    /// It did not answer, or reported a failure of its own.
    Outage,
    /// It may be either.
    Unclear,
}

impl ErrorClass {
    /// All of them.
    pub const ALL: [ErrorClass; 3] = [ErrorClass::Refusal, ErrorClass::Outage, ErrorClass::Unclear];

    /// Its word in histories.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The one with this word.
    pub fn from_word(word: &str) -> Option<ErrorClass> {
        ErrorClass::ALL.into_iter().find(|class| class.word() == word)
    }
}

/// The beginning of the error of an operation. A history stores `code` or `code: details`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ErrorCode {
    /// The client cannot express the operation, and never sent it.
    Unsupported,
    /// The client could not connect.
    NoConnection,
    /// The client program has ended.
    ClientDied,
    /// The system has another value than the operation expects.
    Mismatch,
    /// The system declined the request.
    Declined,
    /// An account or a stock has too little.
    Insufficient,
    /// The system answered, but the client could not convert the response.
    BadResponse,
    /// The response exceeds the limit of the client.
    ResponseTooLong,
    /// The client has a result that a history cannot store.
    Unrecordable,
    /// An assertion in the client failed. The details begin with its file and line.
    AssertionFailed,
    /// The run stopped waiting for the operation before its timeout.
    LoadEnded,
}

impl ErrorCode {
    /// Its word in histories.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The stored error with this code.
    pub fn with(self, details: impl fmt::Display) -> String {
        format!("{}: {details}", self.word())
    }

    /// Whether a stored error has this code.
    pub fn is_code_of(self, error: &str) -> bool {
        match self {
            // Client programs also write `unsupported operation`.
            ErrorCode::Unsupported => error.starts_with(self.word()),
            _ => ErrorCode::word_of(error) == self.word(),
        }
    }

    /// Whether an operation with this error got an answer that the history lacks.
    pub fn is_dropped_result(error: &str) -> bool {
        use ErrorCode::{BadResponse, ResponseTooLong, Unrecordable};
        [BadResponse, ResponseTooLong, Unrecordable].iter().any(|code| code.is_code_of(error))
    }

    /// The place and the text of the assertion whose failure this error reports.
    pub fn failed_assertion(error: &str) -> Option<(&str, &str)> {
        error.strip_prefix(ErrorCode::AssertionFailed.word())?.strip_prefix(": ")?.split_once(": ")
    }

    /// A stored error without its details. Systems and clients have further codes of their own.
    pub fn word_of(error: &str) -> &str {
        error.split_once(':').map_or(error, |(word, _)| word)
    }
}

/// Whether a compare-and-set that failed with this error has seen another value, in the words of
/// danso or another tool. Jepsen records no error for it.
pub fn is_failed_comparison(error: &str) -> bool {
    let words = ["mismatch", "precondition", "did-not-succeed", "compare", "not-equal"];
    error.is_empty() || words.iter().any(|word| error.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_do_not_change_the_code() {
        let error = ErrorCode::NoConnection.with("declined: 530");
        assert_eq!(error, "no-connection: declined: 530");
        assert!(
            ErrorCode::NoConnection.is_code_of(&error) && !ErrorCode::Declined.is_code_of(&error)
        );
        assert!(
            ErrorCode::Mismatch.is_code_of("mismatch")
                && !ErrorCode::Mismatch.is_code_of("mismatched")
        );
    }
}

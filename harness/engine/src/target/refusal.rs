//! Refusals: answers such as "sold out", with which a working system declines an operation. They
//! are errors, but show that the system works. The history has the class of each error.

use std::cell::Cell;

use danso_record::errors::is_refusal;
use danso_vocab::error_code::ErrorClass;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::plan::InspectionRequest;
use danso_vocab::{Name, Outcome};

/// The codes with which danso's clients say that no complete answer arrived.
const UNANSWERED: [&str; 7] = [
    "timeout",
    "attempt-timeout",
    "no-connection",
    "no-response",
    "connection-lost",
    "connection-broken",
    "broken-response",
];

tokio::task_local! {
    static REPORTED: Cell<ErrorClass>;
}

fn report(class: ErrorClass) {
    // Outside of `scope`, nothing distinguishes refusals from errors.
    let _ = REPORTED.try_with(|reported| reported.set(class));
}

/// Reports that the system has declined the current operation, as in a conflict or with a response that
/// the test declares. That counts only if the outcome is `fail`.
pub fn declare() {
    report(ErrorClass::Refusal);
}

/// The outcome of the current operation, which the system has declined with this error.
pub fn refused(error: impl Into<Name>) -> Outcome {
    declare();
    Outcome::Fail(error.into())
}

/// Reports that the error of the current operation is an outage, and not a refusal. A client calls it
/// within [`Client::invoke`](super::Client::invoke).
pub fn rule_out() {
    report(ErrorClass::Outage);
}

/// Performs an operation. Returns its outcome, and the class of its error if it has one.
pub(crate) async fn scope(
    test: &InspectionRequest,
    operation: impl Future<Output = Outcome>,
) -> (Outcome, Option<ErrorClass>) {
    let classified = async {
        let outcome = operation.await;
        let class = classify(&outcome, REPORTED.with(Cell::get), test);
        (outcome, class)
    };
    REPORTED.scope(Cell::new(ErrorClass::Unclear), classified).await
}

fn classify(
    outcome: &Outcome,
    reported: ErrorClass,
    test: &InspectionRequest,
) -> Option<ErrorClass> {
    let (Outcome::Fail(error) | Outcome::Info(error)) = outcome else { return None };
    let is_definite = matches!(outcome, Outcome::Fail(_));
    let of_client = [ErrorCode::AssertionFailed, ErrorCode::ClientDied, ErrorCode::LoadEnded];
    Some(match test.declares_refusal(error) {
        Some(true) => ErrorClass::Refusal,
        _ if is_definite && (reported == ErrorClass::Refusal || is_refusal(error)) => {
            ErrorClass::Refusal
        }
        _ if of_client.iter().any(|code| code.is_code_of(error)) => ErrorClass::Unclear,
        _ if ErrorCode::is_dropped_result(error) => ErrorClass::Unclear,
        Some(false) => ErrorClass::Outage,
        None if reported == ErrorClass::Outage => ErrorClass::Outage,
        None if UNANSWERED.contains(&ErrorCode::word_of(error)) => ErrorClass::Outage,
        None => ErrorClass::Unclear,
    })
}

#[cfg(test)]
mod tests {
    use super::ErrorClass::{Outage, Refusal, Unclear};
    use super::*;

    #[tokio::test]
    async fn an_error_is_unclear_unless_the_client_or_the_test_says_what_it_is() {
        let listed =
            InspectionRequest { refusals: Some(vec!["SoldOut".into()]), ..Default::default() };
        for (outcome, reported, expected) in [
            (Outcome::Fail("http-409".into()), Refusal, [Refusal, Refusal]),
            (Outcome::Info("http-409".into()), Refusal, [Unclear, Outage]),
            (Outcome::Info("http-500".into()), Outage, [Outage, Outage]),
            (Outcome::Fail("declined: sold out".into()), Unclear, [Refusal, Refusal]),
            (Outcome::Fail("no-connection: declined".into()), Unclear, [Outage, Outage]),
            (Outcome::Info("SoldOut: seat 7".into()), Unclear, [Unclear, Refusal]),
            (Outcome::Info("load-ended".into()), Unclear, [Unclear, Unclear]),
        ] {
            for (test, expected) in
                [&InspectionRequest::default(), &listed].into_iter().zip(expected)
            {
                let operation = async {
                    report(reported);
                    outcome.clone()
                };
                assert_eq!(scope(test, operation).await.1, Some(expected), "{outcome:?}");
            }
        }
    }
}

//! Refusals: answers such as "sold out", with which a working system declines an operation. The
//! history has them as `fail`, like errors that had no effect.

use std::cell::Cell;

use danso_vocab::Outcome;
use danso_vocab::stored::ErrorCode;

/// The codes of errors that are refusals in every client. Details may follow a colon.
const CODES: [ErrorCode; 3] = [ErrorCode::Declined, ErrorCode::Mismatch, ErrorCode::Insufficient];

tokio::task_local! {
    static DECLARED: Cell<bool>;
}

/// Reports that the current operation got a response which the test declares as a refusal.
pub fn declare() {
    // Outside of `scope`, nothing distinguishes refusals from errors.
    let _ = DECLARED.try_with(|declared| declared.set(true));
}

/// Performs an operation. Returns its outcome, and whether that is a refusal.
pub(crate) async fn scope(operation: impl Future<Output = Outcome>) -> (Outcome, bool) {
    let classified = async {
        let outcome = operation.await;
        let has_code = |error: &str| CODES.iter().any(|code| code.is_code_of(error));
        let is_refusal =
            matches!(&outcome, Outcome::Fail(error) if DECLARED.with(Cell::get) || has_code(error));
        (outcome, is_refusal)
    };
    DECLARED.scope(Cell::new(false), classified).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_refusal_is_definite_and_declared() {
        for (outcome, is_declared, expected) in [
            (Outcome::Fail("http-409".into()), true, true),
            (Outcome::Info("http-409".into()), true, false),
            (Outcome::Fail("declined: sold out".into()), false, true),
            (Outcome::Fail("no-connection: declined".into()), false, false),
        ] {
            let operation = async {
                is_declared.then(declare);
                outcome.clone()
            };
            assert_eq!(scope(operation).await.1, expected, "{outcome:?}");
        }
    }
}

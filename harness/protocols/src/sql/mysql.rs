//! The statements whose steps differ in MySQL and MariaDB.

use super::steps::{self as common, Step, is_ping};
use super::tokens::Token;

/// Whether its semicolons belong to a block, such as the body of a procedure.
pub(super) fn is_compound(tokens: &[Token<'_>]) -> bool {
    match tokens {
        [verb, next, ..] if verb.is("BEGIN") => next.is("NOT"),
        [verb, rest @ ..] if verb.is("CREATE") => {
            rest.iter().take_while(|token| !token.is(";")).any(|token| token.is("BEGIN"))
        }
        _ => false,
    }
}

/// The steps of one statement.
pub(super) fn steps(tokens: &[Token<'_>]) -> Vec<Step> {
    let tokens = without_settings(tokens);
    let Some((verb, rest)) = tokens.split_first() else { return Vec::new() };
    let has = |word| rest.iter().any(|token| token.is(word));
    let next = rest.first().map(|token| token.text.to_ascii_uppercase()).unwrap_or_default();
    let sets_variable = |pair: &[Token<'_>]| pair[0].is("INTO") && pair[1].text.starts_with('@');
    match (verb.text.to_ascii_uppercase().as_str(), next.as_str()) {
        ("BEGIN", "NOT") => vec![Step::Write("BEGIN NOT ATOMIC".to_owned())],
        ("BEGIN", _) | ("START", "TRANSACTION") => vec![Step::ImplicitCommit, Step::Begin],
        ("LOCK", _) => vec![Step::ImplicitCommit, Step::Read],
        ("SET", _) => autocommit(rest).map(Step::Autocommit).into_iter().collect(),
        ("XA", "START" | "BEGIN") => vec![Step::Begin],
        ("XA", "PREPARE") => vec![Step::Commit],
        ("XA", "COMMIT") if has("PHASE") => vec![Step::Commit],
        ("XA", "END") | ("DROP", "PREPARE") | ("UNLOCK" | "END", _) => Vec::new(),
        ("XA", "RECOVER") | ("DESC" | "DESCRIBE" | "CHECKSUM" | "HANDLER", _) => vec![Step::Read],
        ("CREATE" | "DROP", "TEMPORARY") => common::steps(tokens),
        (
            "CREATE" | "DROP" | "ALTER" | "RENAME" | "TRUNCATE" | "GRANT" | "REVOKE" | "ANALYZE"
            | "OPTIMIZE" | "REPAIR" | "FLUSH" | "START" | "STOP" | "XA",
            _,
        ) => vec![Step::CommittedWrite],
        ("DO", _) if is_ping(rest) => Vec::new(),
        // Drivers read system variables as part of a login.
        ("SELECT", _) if next.starts_with("@@") && !has("FROM") => Vec::new(),
        ("SELECT", _) if has("FROM") && rest.windows(2).any(sets_variable) => vec![Step::Read],
        _ => common::steps(tokens),
    }
}

/// Removes MariaDB's `SET STATEMENT … FOR`, with which drivers set a timeout.
fn without_settings<'a, 'b>(tokens: &'a [Token<'b>]) -> &'a [Token<'b>] {
    match tokens {
        [verb, next, rest @ ..] if verb.is("SET") && next.is("STATEMENT") => {
            rest.splitn(2, |token| token.is("FOR")).nth(1).unwrap_or(tokens)
        }
        _ => tokens,
    }
}

/// The value that the assignments of a `SET` give to the session's `autocommit`.
fn autocommit(assignments: &[Token<'_>]) -> Option<bool> {
    assignments.rsplit(|token| token.is(",")).find_map(|assignment| {
        let [scope @ .., name, _, value] = assignment else { return None };
        let is_session =
            |token: &Token<'_>| token.is_any(&["SESSION", "LOCAL", "@@SESSION", "@@LOCAL", "."]);
        if !name.is_any(&["autocommit", "@@autocommit"]) || !scope.iter().all(is_session) {
            return None;
        }
        match value.source.trim_matches(['\'', '"']).to_ascii_uppercase().as_str() {
            "1" | "ON" | "TRUE" => Some(true),
            "0" | "OFF" | "FALSE" => Some(false),
            _ => None,
        }
    })
}

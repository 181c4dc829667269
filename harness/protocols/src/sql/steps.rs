//! [`Step`]: what a statement does to the data and to the transaction.

use super::text::push_identifier;
use super::tokens::{Kind, Token};
use crate::name::bounded;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Begin,
    Commit,
    Rollback,
    Read,
    /// With a label such as `INSERT orders`.
    Write(String),
    /// A commit that the client has not written, and that is a call only if there are writes.
    ImplicitCommit,
    /// A write that also commits, such as MySQL's `CREATE TABLE`.
    CommittedWrite,
    Autocommit(bool),
}

/// Functions that change nothing, and keywords that can precede a parenthesis.
const HARMLESS: &str = "abs all and any array array_agg array_length as avg between case cast ceil \
    char clock_timestamp coalesce concat count current_database current_schema current_schemas \
    current_setting currval date_part date_trunc decimal decode distinct else encode except exists \
    extract floor format gen_random_uuid generate_series greatest in intersect json_build_object \
    jsonb_build_object lastval least length lower max md5 min not now nullif numeric or \
    pg_backend_pid pg_current_wal_lsn pg_current_xact_id pg_is_in_recovery pg_sleep pg_typeof \
    random repeat replace round row select set_config substring sum then timestamp timezone \
    to_char to_json to_jsonb to_regclass to_regtype to_timestamp trim txid_current union unnest \
    upper values varchar version when where \
    connection_id convert_tz current_user database found_rows if ifnull last_insert_id rand \
    row_count schema sleep timediff unix_timestamp user utc_timestamp uuid";

/// Words between a verb and the object that it changes.
const FILLERS: [&str; 20] = [
    "INTO",
    "FROM",
    "ONLY",
    "TABLE",
    "IF",
    "NOT",
    "EXISTS",
    "OR",
    "REPLACE",
    "UNIQUE",
    "INDEX",
    "TEMP",
    "TEMPORARY",
    "UNLOGGED",
    "IGNORE",
    "LOW_PRIORITY",
    "HIGH_PRIORITY",
    "MATERIALIZED",
    "VIEW",
    "CONCURRENTLY",
];

/// The steps of one statement. Pings and statements that only change the session have none.
pub(super) fn steps(tokens: &[Token<'_>]) -> Vec<Step> {
    let start = tokens.iter().take_while(|token| token.is("(")).count();
    let Some((verb, rest)) = tokens[start..].split_first() else { return Vec::new() };
    let has = |word| rest.iter().any(|token| token.is(word));
    let ends = |step| if has("CHAIN") && !has("NO") { vec![step, Step::Begin] } else { vec![step] };
    match verb.text.to_ascii_uppercase().as_str() {
        "BEGIN" | "START" => vec![Step::Begin],
        "COMMIT" | "ROLLBACK" if has("PREPARED") => vec![write(verb, rest)],
        "ROLLBACK" if has("TO") => Vec::new(),
        "COMMIT" | "END" => ends(Step::Commit),
        "ROLLBACK" | "ABORT" => ends(Step::Rollback),
        "PREPARE" if rest.first().is_some_and(|next| next.is("TRANSACTION")) => vec![Step::Commit],
        "SET" | "RESET" | "SHOW" | "DISCARD" | "DEALLOCATE" | "SAVEPOINT" | "RELEASE"
        | "PREPARE" | "LISTEN" | "UNLISTEN" | "CLOSE" | "USE" => Vec::new(),
        "SELECT" if is_ping(rest) => Vec::new(),
        "SELECT" => vec![select(verb, rest)],
        "WITH" => with(rest),
        "VALUES" | "TABLE" | "EXPLAIN" | "DECLARE" | "FETCH" | "MOVE" | "LOCK" => vec![Step::Read],
        _ => vec![write(verb, rest)],
    }
}

pub(super) fn is_ping(rest: &[Token<'_>]) -> bool {
    match rest {
        [] => true,
        [value] => value.kind == Kind::Value,
        [value, keyword, _] => value.kind == Kind::Value && keyword.is("AS"),
        _ => false,
    }
}

fn select(verb: &Token<'_>, rest: &[Token<'_>]) -> Step {
    if let Some(at) = rest.iter().position(|token| token.is("INTO")) {
        return write(verb, &rest[at..]);
    }
    // A query of a table is a read, whatever it computes. One of a function may not be.
    let rest = match rest.iter().position(|token| token.is("FROM")) {
        Some(at) => {
            let has_schema = rest.get(at + 2).is_some_and(|token| token.is("."));
            rest.get(at + 1..at + if has_schema { 5 } else { 3 }).unwrap_or_default()
        }
        None => rest,
    };
    let is_unknown_function = |pair: &[Token<'_>]| {
        pair[0].kind == Kind::Word
            && pair[1].is("(")
            && !HARMLESS.split(' ').any(|known| pair[0].is(known))
    };
    rest.windows(2).position(is_unknown_function).map_or(Step::Read, |at| write(verb, &rest[at..]))
}

/// A write follows a parenthesis, unlike the `UPDATE` of `FOR UPDATE` and `DO UPDATE`.
fn with(rest: &[Token<'_>]) -> Vec<Step> {
    let is_write = |at: &usize| {
        rest[at - 1].is_any(&["(", ")"])
            && rest[*at].is_any(&["INSERT", "UPDATE", "DELETE", "MERGE"])
    };
    let writes = (1..rest.len()).filter(is_write).map(|at| write(&rest[at], &rest[at + 1..]));
    let writes: Vec<Step> = writes.collect();
    if writes.is_empty() { vec![Step::Read] } else { writes }
}

fn write(verb: &Token<'_>, rest: &[Token<'_>]) -> Step {
    let mut label = String::new();
    push_identifier(&mut label, verb.text);
    label.make_ascii_uppercase();
    let mut rest = rest.iter().skip_while(|token| token.is_any(&FILLERS));
    let mut separator = ' ';
    while let Some(word) = rest.next().filter(|token| token.kind == Kind::Word) {
        label.push(separator);
        push_identifier(&mut label, word.text.trim_matches(['"', '`']));
        if !rest.next().is_some_and(|token| token.is(".")) {
            break;
        }
        separator = '.';
    }
    Step::Write(bounded(label))
}

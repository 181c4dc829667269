//! What `SHOW WARNINGS` says about the changes that remain after an error.
//!
//! Tables of engines without transactions (MyISAM, Aria, MEMORY) keep their changes, and the
//! rollback warns about that. After a deadlock and some other errors the server rolls back on its
//! own: the warning then belongs to the statement that failed, and a later `ROLLBACK` has none.

use danso_vocab::Value;

use crate::template::plain;

/// "Some non-transactional changed tables couldn't be rolled back".
const NOT_ROLLED_BACK: u16 = 1196;
/// No such column, invalid SQL, no such table. A statement that was prepared gets these from a
/// trigger or a function.
const INVALID_SQL: [u16; 3] = [1054, 1064, 1146];
/// The lower of the servers' defaults of `max_error_count`: a list this long may be cut off.
const MAX_ERROR_COUNT: usize = 64;

/// The changes that may remain after an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remains {
    Nothing,
    /// Those of the statement that failed. In a transaction, `ROLLBACK` warns about them.
    Statement,
    /// Those of the whole transaction, even if `ROLLBACK` has no warning.
    Transaction,
}

/// What may remain after the error `code`, given the rows of `SHOW WARNINGS`.
pub(super) fn remains(code: u16, rows: &[Vec<Value>]) -> Remains {
    let codes: Vec<u16> = rows.iter().filter_map(|row| plain(row.get(1)?).parse().ok()).collect();
    // A list without the error is switched off, or a proxy has sent the query elsewhere.
    let complete = codes.contains(&code) && rows.len() < MAX_ERROR_COUNT;
    if !complete || codes.contains(&NOT_ROLLED_BACK) {
        Remains::Transaction
    } else if INVALID_SQL.contains(&code) {
        // Servers do not always warn if a single statement has used no table with transactions.
        Remains::Statement
    } else {
        Remains::Nothing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_list_without_the_warning_proves_that_nothing_remains() {
        for (code, listed, expected) in [
            (1213, vec![1213], Remains::Nothing),
            (1213, vec![1213, 1213, 4094], Remains::Nothing),
            (1213, vec![1213, 1196], Remains::Transaction),
            (1213, vec![], Remains::Transaction),
            (1213, vec![1062], Remains::Transaction),
            (1213, vec![1213; 64], Remains::Transaction),
            (1146, vec![1146], Remains::Statement),
        ] {
            let row = |code: &u16| vec!["Error".into(), Value::Str(code.to_string()), "no".into()];
            let rows: Vec<_> = listed.iter().map(row).collect();
            assert_eq!(remains(code, &rows), expected, "{listed:?}");
        }
    }
}

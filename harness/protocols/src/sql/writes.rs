//! [`Writes`]: what the text of a statement reveals about its changes. A single statement has
//! committed before an `expect` sees its response, so a mismatch is `fail` only if nothing changed.
//!
//! Triggers, rules and views are not visible in the text. They are assumed to write only if the
//! statement reports affected rows.
//!
//! `sqlparser` is not used, because a parser fails on dialects that it does not know, while a list
//! of tokens is enough to treat everything unfamiliar as a possible write.

use super::keyword;
use super::portable::{is_number, is_portable};
use super::tokens::{Dialect, Kind, Token, tokens};

/// The changes that a successful statement may have made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Writes {
    /// The rows that it reports as affected.
    pub affected_rows: bool,
    /// Changes that its response does not show: those of a procedure, a function or a `WITH`.
    pub unreported: bool,
}

const READS: &[&str] = &["SELECT", "VALUES", "TABLE", "SHOW", "WITH"];
const CHANGES: &[&str] = &["INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "UPSERT"];

/// Words before a parenthesis that do not call anything that writes: keywords, types, and built-in
/// functions.
const READ_ONLY_CALLS: &str = "\
    ALL AND ANY ARRAY AS BETWEEN BY CASE CONFLICT DISTINCT ELSE EXCEPT EXISTS FILTER FROM GROUP \
    HAVING ILIKE IN INDEX INTERSECT INTERVAL IS JOIN KEY LATERAL LIKE LIMIT MATERIALIZED NOT OFFSET \
    ON OR OVER PARTITION RETURNING ROW SELECT SET SOME THEN UNION USING VALUE VALUES WHEN WHERE \
    BINARY CHAR DECIMAL NUMERIC TIMESTAMP VARCHAR \
    ABS ARRAY_AGG ARRAY_APPEND ARRAY_CAT ARRAY_LENGTH ARRAY_POSITION ARRAY_REMOVE ARRAY_TO_JSON \
    ARRAY_TO_STRING AVG BOOL_AND BOOL_OR CARDINALITY CAST CEIL CEILING CHAR_LENGTH CLOCK_TIMESTAMP \
    COALESCE CONCAT CONCAT_WS CONVERT COUNT CURRENT_TIMESTAMP DATE_ADD DATE_SUB EXTRACT FIND_IN_SET \
    FLOOR GENERATE_SERIES GREATEST GROUP_CONCAT IF IFNULL ISNULL JSONB_AGG JSONB_BUILD_ARRAY \
    JSONB_BUILD_OBJECT JSONB_SET JSON_AGG JSON_ARRAY JSON_ARRAYAGG JSON_ARRAY_APPEND \
    JSON_BUILD_ARRAY JSON_BUILD_OBJECT JSON_EXTRACT JSON_LENGTH JSON_OBJECT JSON_OBJECTAGG JSON_SET \
    JSON_UNQUOTE JSON_VALUE LAST_INSERT_ID LEAST LEFT LENGTH LOWER MAKE_INTERVAL MAX MD5 MIN MOD \
    NOW NULLIF PG_SLEEP POSITION RAND RANDOM REPEAT REPLACE RIGHT ROUND ROW_NUMBER SIGN SLEEP \
    STATEMENT_TIMESTAMP STRING_AGG STRING_TO_ARRAY SUBSTR SUBSTRING SUM TIMESTAMPADD TO_JSON \
    TO_JSONB TRIM UNIX_TIMESTAMP UNNEST UPPER UTC_TIMESTAMP";

impl Writes {
    /// Reads the text of one statement, for any database.
    pub fn from_sql(sql: &str) -> Writes {
        let first = keyword::first(sql);
        let affected_rows = CHANGES.contains(&first.as_str());
        if !affected_rows && !READS.contains(&first.as_str()) {
            return Writes { affected_rows, unreported: true };
        }
        let mut writes = Writes { affected_rows, unreported: !is_portable(sql) };
        let tokens = tokens(sql, Dialect::default());
        for (at, token) in tokens.iter().enumerate() {
            let before = &tokens[..at];
            let follows = |words: &[&str]| before.last().is_some_and(|last| last.is_any(words));
            let has_arguments = tokens.get(at + 1).is_some_and(|next| next.is("("));
            // Not so in `FOR UPDATE`, `FOR NO KEY UPDATE` and `ON DUPLICATE KEY UPDATE`.
            if token.is_any(CHANGES) && !has_arguments && !follows(&["FOR", "KEY"]) {
                let depth: isize = before.iter().map(Token::nesting).sum();
                if depth > 0 {
                    writes.unreported = true;
                } else {
                    writes.affected_rows = true;
                }
            }
            // `SELECT … INTO` creates a table or a file, `NEXT VALUE FOR` advances a sequence.
            let creates = token.is("INTO") && !writes.affected_rows;
            let advances = token.is("NEXTVAL") || token.is("VALUE") && follows(&["NEXT"]);
            writes.unreported |= creates || advances || has_arguments && is_call(token, before);
        }
        writes
    }
}

/// Whether `name`, which a parenthesis follows, may name a function that writes.
fn is_call(name: &Token<'_>, mut before: &[Token<'_>]) -> bool {
    // In MySQL a name may begin with a digit.
    let may_be_name = name.kind == Kind::Word || is_number(name.source);
    let mut is_qualified = false;
    while let [rest @ .., _, dot] = before
        && dot.is(".")
    {
        (before, is_qualified) = (rest, true);
    }
    // The columns of a table or of an alias.
    let has_columns = before.last().is_some_and(|last| last.is_any(&["INTO", "AS", "WITH"]));
    let is_read_only = !is_qualified && READ_ONLY_CALLS.split(' ').any(|known| name.is(known));
    may_be_name && !has_columns && !is_read_only
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn all(expected: &str, statements: &[&str]) {
        for sql in statements {
            let found = match Writes::from_sql(sql) {
                Writes { unreported: true, .. } => "anything",
                Writes { affected_rows: true, .. } => "affected rows",
                _ => "nothing",
            };
            assert_eq!(found, expected, "{sql}");
        }
    }

    #[test]
    fn queries_with_built_in_functions_write_nothing() {
        all(
            "nothing",
            &[
                "SELECT v FROM kv WHERE k = $1 AND (v IN (1, 2) OR NOT (v > 3))",
                "select count(*), coalesce(max(v), 0)::numeric(9) from kv for update",
                "SELECT v FROM kv FOR NO KEY UPDATE",
                "WITH a (v) AS (SELECT 1) SELECT replace('it''s', 'delete f(', '') FROM a",
                "SELECT v #> '{a}' FROM kv -- f(1), update\n /* g(2) */ WHERE é = ?",
                "(SELECT 1) UNION (SELECT 2)",
                "SELECT -1.5e-3 * .5 * 2. -- a\r\n FROM kv WHERE v #- '{a}' = x'00'",
            ],
        );
    }

    #[test]
    fn plain_changes_write_the_rows_that_they_report() {
        all(
            "affected rows",
            &[
                "UPDATE kv SET v = concat(v, ?) WHERE k = ? AND v = ?",
                "INSERT INTO s.\"kv\" (k, v) VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = 1",
                "INSERT INTO `kv`(k) VALUES (?) ON DUPLICATE KEY UPDATE v = VALUES(v)",
                "DELETE FROM q WHERE id = (SELECT min(id) FROM q FOR UPDATE) RETURNING v",
                "WITH old AS (SELECT 1) UPDATE kv SET v = 2 FROM old",
                "WITH old AS (SELECT 1) INSERT INTO kv SELECT * FROM old",
            ],
        );
    }

    #[test]
    fn a_change_reports_its_rows_even_if_the_rest_is_ambiguous() {
        for sql in
            ["UPDATE kv SET v = '\\n'", "WITH a AS (SELECT 1) UPDATE kv SET v = 1 -- \r, w = 2"]
        {
            assert_eq!(Writes::from_sql(sql), Writes { affected_rows: true, unreported: true });
        }
    }

    #[test]
    fn everything_else_may_write_anything() {
        all(
            "anything",
            &[
                "CALL put($1, NULL)",
                "DO $$ BEGIN END $$",
                "EXPLAIN ANALYZE INSERT INTO kv VALUES (1)",
                "WITH i AS (INSERT INTO item VALUES ($1) RETURNING v) SELECT 0 FROM i",
                "WITH d AS (delete FROM a) UPDATE b SET v = 1 WHERE false",
                "WITH d AS (WITH e AS (SELECT 1) DELETE FROM a) SELECT 1 WHERE false",
                "SELECT * FROM [INSERT INTO kv VALUES (1) RETURNING v]",
                "SELECT put($1)",
                "SELECT * FROM put /* now */ ($1)",
                "SELECT count(\"put\"(1))",
                "SELECT mine.count(1)",
                "SELECT merge(1)",
                "VALUES (put(1))",
                "UPDATE kv SET v = 1 WHERE put(?) = 7",
                "INSERT INTO kv (v) SELECT 1 WHERE put(1)",
                "SELECT nextval('ids')",
                "SELECT NEXT VALUE FOR ids",
                "SELECT 1 INTO copy",
                "SELECT 'a\\'', put(1), ''",
                "SELECT $a$'$a$, put(1), $a$'$a$",
                "SELECT 1 # it's\n, put(1) # it's",
                "SELECT 1 --put(1)",
                "SELECT 1 /*! , put(1) */",
                "SELECT 1 /* /* */ ' */, put(1), ''",
                "SELECT 1 -- a\r, put(1)",
                "SELECT 1 -- a\r'\n, put(1) -- '",
                "SELECT 1put(1)",
                "SELECT 1a.count(1)",
                "SELECT 1.into copy",
                "SELECT 'open",
            ],
        );
    }
}

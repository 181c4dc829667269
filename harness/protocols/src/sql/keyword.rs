//! The first keyword of a statement, which distinguishes statements that may commit on their own
//! from those that cannot.
//!
//! No crate is used, for the reason given in `writes`.

/// The first keyword of `sql` in capitals, after comments and opening parentheses. Empty if there
/// is none, or if databases disagree on where a comment ends or whether it is one (`/*! … */`).
pub fn first(sql: &str) -> String {
    let mut rest = sql;
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '(' || c == ';');
        if rest.starts_with("--") || rest.starts_with('#') {
            rest = rest.split_once('\n').map_or("", |(_, after)| after);
        } else if let Some(comment) = rest.strip_prefix("/*") {
            let Some((inside, after)) = comment.split_once("*/") else { return String::new() };
            if inside.starts_with(['!', 'M']) || inside.contains("/*") {
                return String::new();
            }
            rest = after;
        } else {
            let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
            return rest[..end].to_ascii_uppercase();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_parentheses_are_skipped() {
        for (sql, keyword) in [
            ("SELECT 1", "SELECT"),
            ("  (select 1) union (select 2)", "SELECT"),
            ("call p(1)", "CALL"),
            ("CALL\tp()", "CALL"),
            ("DO $$ BEGIN END $$", "DO"),
            ("do$$ begin end $$", "DO"),
            ("/* SELECT */ -- SELECT\n # SELECT\n CALL p()", "CALL"),
            ("", ""),
            ("-- nothing", ""),
            ("/* open", ""),
            // MySQL executes the content, PostgreSQL nests comments.
            ("/*! CALL p() */ SELECT 1", ""),
            ("/*M!100000 CALL p() */ SELECT 1", ""),
            ("/* /* */ SELECT */ CALL p()", ""),
        ] {
            assert_eq!(first(sql), keyword, "{sql}");
        }
    }
}

//! The tables in the name of a call. These are guesses, which only order trials and shorten explanations.

use super::Point;

/// The tables that a statement reads.
pub fn tables_read(point: &Point) -> Vec<&str> {
    tables(point, &["FROM", "JOIN"])
}

/// The tables that a statement writes, or that a `COMMIT` names.
pub fn tables_written(point: &Point) -> Vec<&str> {
    tables(point, &["INSERT", "INTO", "UPDATE", "DELETE"])
}

/// The words that follow one of these keywords, without quotes or a schema.
fn tables<'p>(point: &'p Point, keywords: &[&str]) -> Vec<&'p str> {
    let is_among = |word: &str, all: &[&str]| all.iter().any(|it| it.eq_ignore_ascii_case(word));
    let name = point.as_request().map_or("", |(.., name)| name);
    let words: Vec<&str> = name.split([' ', ',', '(', ')']).filter(|it| !it.is_empty()).collect();
    let follows = words.windows(2).filter(|two| is_among(two[0], keywords));
    let names =
        follows.filter_map(|two| two[1].rsplit('.').next()).map(|it| it.trim_matches(['"', '`']));
    names.filter(|it| !is_among(it, &["INTO", "FROM", "SET"])).collect()
}

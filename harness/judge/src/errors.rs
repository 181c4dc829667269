//! The errors that operations ended with, most frequent first.

use std::collections::BTreeMap;

use danso_vocab::Op;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::words::brief;

/// The number of different errors that are quoted.
const MAX_QUOTED: usize = 3;
/// The maximum number of characters of each.
const MAX_ERROR_CHARS: usize = 200;

/// The errors of these operations with their counts, in parentheses, to append to a sentence: `
/// (errors: 180 × connection refused, 4 × timeout)`. Empty if there are none.
pub(crate) fn quoted<'h>(ops: impl Iterator<Item = Op<'h>>) -> String {
    quoted_counts(ops.filter_map(Op::reason).map(|reason| (reason, 1)))
}

/// Like [`quoted`], for errors with their counts.
pub(crate) fn quoted_counts<'e>(errors: impl Iterator<Item = (&'e str, u64)>) -> String {
    let mut counts = BTreeMap::<&str, (&str, u64)>::new();
    for (reason, count) in errors.filter(|(reason, _)| !reason.is_empty()) {
        // Mismatches differ in their values; the first one is the example.
        let code = ErrorCode::Mismatch;
        let class = if code.is_code_of(reason) { code.word() } else { reason };
        counts.entry(class).or_insert((reason, 0)).1 += count;
    }
    let mut errors: Vec<_> = counts.into_values().collect();
    errors.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    if errors.is_empty() {
        return String::new();
    }
    let others: u64 = errors.iter().skip(MAX_QUOTED).map(|(_, count)| count).sum();
    let mut words: Vec<_> = errors.iter().take(MAX_QUOTED).map(|(e, n)| one(e, *n)).collect();
    if others > 0 {
        words.push(format!("{others} more"));
    }
    format!(" (errors: {})", words.join(", "))
}

/// One error with its count, in one line.
fn one(error: &str, count: u64) -> String {
    let text = error.split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{count} × {}", brief(text, MAX_ERROR_CHARS))
}

//! Distinguishes misspelt placeholders from the braces of programs, such as `awk '{print}'`.
//!
//! A name that resembles a placeholder is an error, or a warning inside quotes. Any other name is a
//! warning, or is accepted inside quotes. A node or variable that does not exist is always an
//! error. In a list of arguments every unknown name is an error, except in the script of a shell
//! and in the arguments of `awk`, `jq` and `yq`.
//!
//! An error rejects the test, except that a custom fault gets a warning. In a check, which could hold
//! because of the mistake, a name that resembles a placeholder is an error inside quotes too.

use danso_vocab::suggest::similar;

use crate::target::template::Known;

/// The names that commands have in most places.
const NAMES: &[&str] = &[
    "id", "name", "role", "index", "ip", "port", "addr", "peers", "all", "data", "conf", "dir",
    "nodes", "seed", "exec", "prefix", "result",
];
/// Longer names are not compared with those of the test.
const MAX_NAME_BYTES: usize = 40;

/// Whether a name has the form of `db:1.ip`.
pub fn is_of_node(name: &str) -> bool {
    let is_word = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_lowercase())
            && word.chars().all(|c| c.is_ascii_alphanumeric() || "_-:|".contains(c))
    };
    let parts = name.split_once(':').and_then(|(role, rest)| Some((role, rest.split_once('.')?)));
    parts.is_some_and(|(role, (n, of))| is_word(role) && n.parse::<u16>().is_ok() && is_word(of))
}

/// The placeholder that an unknown name resembles. That is the name itself if it is a placeholder
/// in other places.
pub(super) fn intended(name: &str, known: Known<'_>) -> Option<String> {
    let (word, rest) = name.split_at(name.find([':', '.']).unwrap_or(name.len()));
    // As in the `{name:.id}` of jq.
    if rest.starts_with(":.") {
        return None;
    }
    let has_prefix = !rest.is_empty() && ["leader", "node", "other", "random"].contains(&word);
    if NAMES.contains(&word) || has_prefix {
        return Some(name.to_owned());
    }
    if !(2..=MAX_NAME_BYTES).contains(&word.len()) {
        return None;
    }
    // Targets do not list their names, so each name with one other letter is tried.
    let mut near = edits(word).into_iter().map(|word| word + rest);
    near.find(|name| name.starts_with("env:") || known(name).is_ok()).or_else(|| {
        let begins = NAMES.iter().copied().find(|it| it.len() > 3 && word.starts_with(it));
        let found = begins.or_else(|| similar(word, NAMES).filter(|_| word.len() > 3))?;
        Some(format!("{found}{rest}"))
    })
}

/// The words at a Damerau-Levenshtein distance of 1 from an ASCII word.
fn edits(word: &str) -> Vec<String> {
    let mut edits = Vec::new();
    for (before, after) in (0..=word.len()).map(|at| word.split_at(at)) {
        let rest = after.get(1..).unwrap_or_default();
        edits.push(format!("{before}{rest}"));
        if let Some((second, rest)) = rest.split_at_checked(1) {
            edits.push(format!("{before}{second}{}{rest}", &after[..1]));
        }
        for c in ('a'..='z').chain(['-', '_']) {
            edits.extend([format!("{before}{c}{after}"), format!("{before}{c}{rest}")]);
        }
    }
    edits
}

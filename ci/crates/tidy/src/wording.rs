//! Finds code that searches a message, so that rewording the message would change what danso does.

/// The methods that search text.
const SEARCHES: [&str; 11] = [
    "contains",
    "starts_with",
    "ends_with",
    "strip_prefix",
    "strip_suffix",
    "trim_start_matches",
    "split_once",
    "rsplit_once",
    "split",
    "find",
    "rfind",
];

/// The names of fields and variables that hold sentences.
const MESSAGES: [&str; 9] = [
    "reason",
    "because",
    "effect",
    "about",
    "why",
    "message",
    "error",
    "description",
    "to_string()",
];

/// The numbers of the lines that search for a phrase, or that search a message for anything but a
/// line break or a borrowed element.
pub fn searches(source: &str) -> Vec<usize> {
    let mut lines = Vec::new();
    for (at, _) in source.match_indices('.') {
        let (before, after) = (&source[..at], &source[at + 1..]);
        let argument = SEARCHES.iter().find_map(|name| after.strip_prefix(name)?.strip_prefix('('));
        let Some(argument) = argument.map(str::trim_start) else { continue };
        let argument = argument.strip_prefix("&format!(").unwrap_or(argument);
        let is_comment = before.lines().next_back().is_some_and(|it| it.trim().starts_with("//"));
        let is_message = MESSAGES.iter().any(|name| before.trim_end().ends_with(name))
            && !argument.starts_with('&')
            && !argument.starts_with(r"'\n'");
        if !is_comment && (is_message || is_phrase(argument)) {
            lines.push(before.matches('\n').count() + 1);
        }
    }
    lines
}

/// Whether the code begins with a literal of several words.
fn is_phrase(code: &str) -> bool {
    let literal = code.strip_prefix('"').and_then(|rest| rest.split('"').next());
    let words = literal.unwrap_or_default().split(' ');
    words.filter(|word| word.starts_with(char::is_alphabetic)).count() > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searches_in_messages_and_for_phrases_are_found() {
        let source = r#"fault.effect.starts_with(SKIPPED);
            text.contains(" limit of ");
            anomaly.because
                .split('`');
            // reason.contains("left out")
            path.ends_with(".toml") || about.contains(&row) || reason.contains('\n');"#;
        assert_eq!(searches(source), [1, 2, 4]);
    }
}

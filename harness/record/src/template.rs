//! Log lines as templates: what a program says, without the numbers and names in it.

/// The placeholder for a number or a name.
const PLACEHOLDER: char = '#';
/// The length of a template in characters; the rest of a line is ignored.
const MAX_TEMPLATE_CHARS: usize = 120;
/// The shortest text that identifies a line.
const MIN_FRAGMENT_LEN: usize = 8;

/// A line without times, numbers, addresses and the names of nodes and keys: every word with a digit
/// in it becomes `#`, and a sequence of such words becomes a single one.
pub fn template(line: &str) -> String {
    let mut out = String::new();
    let mut rest = line.trim();
    while let Some(first) = rest.chars().next().filter(|_| out.len() < 4 * MAX_TEMPLATE_CHARS) {
        if !first.is_alphanumeric() {
            out.push(first);
            rest = &rest[first.len_utf8()..];
            continue;
        }
        let end = rest.find(|c: char| !c.is_alphanumeric()).unwrap_or(rest.len());
        let word = &rest[..end];
        rest = &rest[end..];
        if !word.contains(|c: char| c.is_ascii_digit()) {
            out.push_str(word);
            continue;
        }
        // Only punctuation since the last placeholder: both belong to one time, address or list.
        let since = out.rfind(PLACEHOLDER).map(|at| at + PLACEHOLDER.len_utf8());
        match since.filter(|at| !out[*at..].contains(char::is_alphanumeric)) {
            Some(at) => out.truncate(at),
            None => out.push(PLACEHOLDER),
        }
    }
    if let Some((end, _)) = out.char_indices().nth(MAX_TEMPLATE_CHARS) {
        out.truncate(end);
    }
    out
}

/// The longest text that every line of a template contains, if it is long enough to identify them.
pub fn fragment(template: &str) -> Option<&str> {
    let parts = template.split(PLACEHOLDER).map(str::trim);
    parts.max_by_key(|part| part.len()).filter(|part| part.len() >= MIN_FRAGMENT_LEN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_names_are_left_out() {
        for (line, wanted) in [
            ("became leader term=2", "became leader term=#"),
            ("voted for n1 term=12", "voted for # term=#"),
            (
                "2026-11-21T21:54:11.123Z  INFO listening on 10.77.0.1:7400",
                "#  INFO listening on #",
            ),
            ("members [n1, n2, n3] left", "members [#] left"),
            ("  panicked at src/log.rs:88:5  ", "panicked at src/log.rs:#"),
            ("", ""),
        ] {
            assert_eq!(template(line), wanted);
        }
        assert_eq!(template("peers n1, n2 up"), template("peers n1, n2, n3 up"));
        assert!(template(&"é ".repeat(1_000)).chars().count() <= MAX_TEMPLATE_CHARS);
    }

    #[test]
    fn a_fragment_is_part_of_every_line_of_its_template() {
        for line in ["became leader term=2", "x 2026-11-21 snapshot 17 installed from n2 at 3"] {
            let template = template(line);
            assert!(line.contains(fragment(&template).unwrap()), "{template}");
        }
        assert_eq!(fragment("# up #"), None);
    }
}

//! Rows of a label and a text that is wrapped at [`WIDTH`] columns.

use console::measure_text_width;
use textwrap::{Options, WordSplitter};

/// The maximum width of a line.
pub(crate) const WIDTH: usize = 100;

/// The lines of a row. The label starts at `indent` and every line of the text at `column`; the
/// text starts below a label that reaches into its column. Words are never broken.
pub(crate) fn row(indent: usize, label: &str, column: usize, text: &str) -> Vec<String> {
    let head = format!("{:indent$}{label}", "");
    let mut lines = wrap(text, column);
    match lines.first_mut() {
        _ if label.is_empty() => {}
        Some(first) if measure_text_width(&head) < column => {
            first.replace_range(..measure_text_width(&head), &head);
        }
        _ => drop(lines.splice(..0, wrap(label, indent))),
    }
    lines
}

/// The lines of a text, each indented by `indent` columns.
pub(crate) fn wrap(text: &str, indent: usize) -> Vec<String> {
    let indent = " ".repeat(indent);
    wrap_hanging(text, &indent, &indent, WIDTH)
}

/// The words of a text in lines of at most `width` columns. The first line begins with `first`, and
/// the others with `rest`.
pub(super) fn wrap_hanging(text: &str, first: &str, rest: &str, width: usize) -> Vec<String> {
    let words: Vec<_> = text.split_ascii_whitespace().collect();
    if words.is_empty() {
        return Vec::new();
    }
    let options = Options::new(width)
        .initial_indent(first)
        .subsequent_indent(rest)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(&words.join(" "), options).into_iter().map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_continues_in_its_column() {
        let word = "é".repeat(44);
        let lines = row(1, "näme", 11, &[&*word; 3].join(" "));
        assert_eq!(lines, [format!(" näme      {word} {word}"), format!("{:11}{word}", "")]);
        assert_eq!(lines[0].chars().count(), WIDTH);
    }

    #[test]
    fn a_long_label_has_a_line_of_its_own() {
        assert_eq!(row(0, "label", 5, "text"), ["label", "     text"]);
        assert_eq!(row(2, "label", 20, ""), ["  label"]);
        assert_eq!(row(0, "", 2, "text"), ["  text"]);
    }
}

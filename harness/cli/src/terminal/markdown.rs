//! Markdown for a terminal: headings, wrapped paragraphs, lists, tables and code blocks.
//!
//! No crate is used, since it reads only our own pages, which use a small part of Markdown.

use std::fmt::Write as _;

use console::{Style, measure_text_width};
use danso_runner::common::manual::{page, topic_of};

/// Columns that text is indented by below its heading.
const INDENT: usize = 2;

/// Renders Markdown with escape sequences, at most `width` columns wide. Code is never wrapped.
pub(crate) fn render(markdown: &str, width: usize) -> String {
    let mut out = String::new();
    let mut paragraph = Paragraph::default();
    let mut header: Option<Vec<String>> = None;
    let mut in_code = false;
    for line in markdown.lines() {
        let trimmed = line.trim_start();
        if trimmed.starts_with("```") {
            paragraph.flush(&mut out, width);
            in_code = !in_code;
            continue;
        }
        if in_code {
            let _ = writeln!(out, "{:1$}{line}", "", INDENT + 2);
            continue;
        }
        if let Some(row) = trimmed.strip_prefix('|') {
            paragraph.flush(&mut out, width);
            table_row(&mut out, &mut header, row, width);
            continue;
        }
        header = None;
        // A terminal cannot show images, and comments are for scripts.
        if trimmed.starts_with("![") || trimmed.starts_with("<!--") {
            continue;
        }
        let hashes = line.bytes().take_while(|byte| *byte == b'#').count();
        if hashes > 0 && line[hashes..].starts_with(' ') {
            paragraph.flush(&mut out, width);
            let title = inline(line[hashes..].trim());
            let _ = writeln!(out, "{}", forced().bold().underlined().apply_to(title));
        } else if trimmed.is_empty() {
            paragraph.flush(&mut out, width);
            out.push('\n');
        } else {
            let marker = marker(trimmed);
            if marker > 0 {
                paragraph.flush(&mut out, width);
                paragraph.start = line.len() - trimmed.len() + INDENT;
                paragraph.hanging = marker;
            }
            paragraph.push(trimmed);
        }
    }
    paragraph.flush(&mut out, width);
    // Commands copied from the terminal must contain ordinary spaces.
    out.replace('\u{a0}', " ")
}

/// Styles apply whatever `console` detects about the output: the caller has decided to style.
fn forced() -> Style {
    Style::new().force_styling(true)
}

/// The length of a list item's marker with the space after it, or 0.
fn marker(line: &str) -> usize {
    if line.starts_with("- ") || line.starts_with("* ") {
        return 2;
    }
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    if digits > 0 && line[digits..].starts_with(". ") { digits + 2 } else { 0 }
}

/// The lines of a paragraph or a list item, until it ends.
#[derive(Default)]
struct Paragraph {
    text: String,
    /// The column it starts in; [`INDENT`] unless it is a list item.
    start: usize,
    /// How much further its second and later lines are indented.
    hanging: usize,
}

impl Paragraph {
    fn push(&mut self, line: &str) {
        if !self.text.is_empty() {
            self.text.push(' ');
        }
        self.text.push_str(line);
    }

    fn flush(&mut self, out: &mut String, width: usize) {
        let Paragraph { text, start, hanging } = std::mem::take(self);
        if !text.is_empty() {
            let start = start.max(INDENT);
            wrap(out, &inline(&text), start, start + hanging, width);
        }
    }
}

/// Writes words in lines of at most `width` columns.
fn wrap(out: &mut String, text: &str, first: usize, rest: usize, width: usize) {
    let mut column = 0;
    for word in text.split_ascii_whitespace() {
        let length = measure_text_width(word);
        if column == 0 {
            let _ = write!(out, "{:first$}", "");
            column = first;
        } else if column + 1 + length > width {
            let _ = write!(out, "\n{:rest$}", "");
            column = rest;
        } else {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += length;
    }
    out.push('\n');
}

/// A row of a table as a list: its first cell, and below it the others, each after the title of its
/// column where there are several. Long cells stay readable that way.
fn table_row(out: &mut String, header: &mut Option<Vec<String>>, row: &str, width: usize) {
    let cells = cells(&row.replace("<br>", "; "));
    let Some(titles) = header else {
        *header = Some(cells);
        return;
    };
    if cells.iter().all(|cell| !cell.is_empty() && cell.bytes().all(|b| b"-: ".contains(&b))) {
        return;
    }
    for (i, cell) in cells.iter().enumerate().filter(|(_, cell)| !cell.is_empty()) {
        let title = titles.get(i).filter(|title| !title.is_empty() && titles.len() > 2);
        match title {
            _ if i == 0 => {
                wrap(out, &bold_words(&inline(cell)), INDENT, INDENT + 2, width);
            }
            Some(title) => {
                let text = format!("{}: {}", inline(title), inline(cell));
                wrap(out, &text, INDENT + 4, INDENT + 6, width);
            }
            None => wrap(out, &inline(cell), INDENT + 4, INDENT + 4, width),
        }
    }
}

/// Splits a row at its bars, except those in code or after a backslash.
fn cells(row: &str) -> Vec<String> {
    let (mut cells, mut cell, mut in_code) = (Vec::new(), String::new(), false);
    let mut chars = row.trim_end().chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\\' if chars.peek() == Some(&'|') => cell.extend(chars.next()),
            '|' if !in_code => cells.push(std::mem::take(&mut cell).trim().to_owned()),
            _ => {
                in_code ^= c == '`';
                cell.push(c);
            }
        }
    }
    if !cell.trim().is_empty() {
        cells.push(cell.trim().to_owned());
    }
    cells
}

/// Each word in bold on its own, so that lines can be broken between them.
fn bold_words(text: &str) -> String {
    let bold = |word| forced().bold().apply_to(word).to_string();
    text.split_ascii_whitespace().map(bold).collect::<Vec<_>>().join(" ")
}

/// Styles code and bold text and replaces links by their text; a link to a page names its topic.
fn inline(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find(['`', '*', '[']) {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        let span = |open: &str, close: &str| {
            let inner = rest.strip_prefix(open)?;
            inner.split_once(close).filter(|(text, _)| !text.is_empty())
        };
        if let Some((code, after)) = span("`", "`") {
            // Code is kept whole by the wrapping: its spaces do not separate words.
            let code = code.replace(' ', "\u{a0}");
            out += &forced().cyan().apply_to(code).to_string();
            rest = after;
        } else if let Some((strong, after)) = span("**", "**") {
            out += &bold_words(&inline(strong));
            rest = after;
        } else if let Some((label, (target, after))) =
            span("[", "](").and_then(|(label, after)| Some((label, after.split_once(')')?)))
        {
            out += &inline(label);
            let page = target.split('#').next().and_then(topic_of).and_then(page);
            match page.map(|page| page.topic) {
                Some(topic) if !label.contains(&topic) => {
                    let _ = write!(out, " (danso\u{a0}help\u{a0}{topic})");
                }
                None if target.starts_with("http") => {
                    let _ = write!(out, " <{target}>");
                }
                _ => {}
            }
            rest = after;
        } else {
            out.push_str(&rest[..1]);
            rest = &rest[1..];
        }
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use console::strip_ansi_codes;
    use danso_runner::common::manual::{pages, provide};

    use super::*;

    fn plain(markdown: &str, width: usize) -> String {
        strip_ansi_codes(&render(markdown, width)).into_owned()
    }

    #[test]
    fn paragraphs_and_items_are_wrapped_and_code_is_not() {
        let text = "# A *b*\n\none two\nthree four\n\n- five six seven\n  eight\n1. nine\n\n```sh\na  long line of code\n```\n";
        assert_eq!(
            plain(text, 14),
            "A *b*\n\n  one two\n  three four\n\n  - five six\n    seven\n    eight\n  1. nine\n\n    a  long line of code\n"
        );
    }

    #[test]
    fn tables_become_lists() {
        let two = "| a | b |\n| --- | :-: |\n| `x|y` | one \\| two |\n| z | |\n";
        assert_eq!(plain(two, 40), "  x|y\n      one | two\n  z\n");
        let three = "| a | b | c |\n|---|---|---|\n| 1 | 2 | 3 |\n";
        assert_eq!(plain(three, 40), "  1\n      b: 2\n      c: 3\n");
    }

    #[test]
    fn links_name_their_page() {
        provide(danso_testing::manual_file);
        let links = "see [faults](faults.md#kinds), [the manual](docs/guides/ci.md) and [it](https://x.y), not [this]";
        let shown = "  see faults, the manual (danso help ci) and it <https://x.y>, not [this]\n";
        assert_eq!(plain(links, 100), shown);
        assert_eq!(
            plain("[record](../targets/bundled/README.md)\n![report](report.png)", 100),
            "  record\n"
        );
    }

    #[test]
    fn no_page_loses_a_word() {
        provide(danso_testing::manual_file);
        assert!(pages().len() > 20);
        for page in pages() {
            let shown = plain(page.text, 80);
            let words = page.text.split(|c: char| !c.is_alphanumeric()).filter(|w| w.len() > 12);
            let is_in_link = |word: &str| {
                ["/", ".md#", "](#"]
                    .iter()
                    .any(|before| page.text.contains(&format!("{before}{word}")))
            };
            for word in words.filter(|word| !is_in_link(word)) {
                // Long words occur outside of link targets and of headers of tables with two
                // columns.
                assert!(shown.contains(word), "{}: {word}", page.topic);
            }
        }
    }
}

//! Markdown for a terminal: headings, wrapped paragraphs, lists, tables and code blocks.

use std::mem::take;

use console::Style;
use danso_runner::common::manual::{page, topic_of};
use pulldown_cmark::{Event, Options, Parser, Tag};

use super::table::wrap_hanging;

/// Columns that text is indented by below its heading.
const INDENT: usize = 2;

/// Renders Markdown with escape sequences, at most `width` columns wide. Code is never wrapped.
pub(crate) fn render(markdown: &str, width: usize) -> String {
    let mut layout = Layout { width, indent: INDENT, ..Layout::default() };
    for (event, range) in Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter() {
        let (before, source) = (&markdown[..range.start], &markdown[range]);
        match event {
            Event::Start(tag) => layout.start(tag, before, source),
            Event::End(_) => layout.end(),
            // Code is kept whole by the wrapping: its spaces do not separate words.
            Event::Code(code) => {
                layout.text += &forced().cyan().apply_to(code.replace(' ', "\u{a0}")).to_string();
            }
            Event::Text(text) => layout.text += &text,
            Event::SoftBreak | Event::HardBreak => layout.text += " ",
            Event::InlineHtml(_) if source == "<br>" => layout.text += "; ",
            Event::InlineHtml(_) if is_comment(source) => {}
            _ => layout.text += source,
        }
    }
    // Commands copied from the terminal must contain ordinary spaces.
    layout.out.replace('\u{a0}', " ")
}

/// The lines so far, and the elements that are not complete.
#[derive(Default)]
struct Layout<'a> {
    out: String,
    width: usize,
    /// The open elements, each with the length of `text` and the indentation at its start.
    open: Vec<(Tag<'a>, usize, usize)>,
    /// The styled text of the current block or cell.
    text: String,
    indent: usize,
    /// The marker of a list item whose first line has not been written.
    marker: String,
    /// The header and the current row of a table.
    titles: Vec<String>,
    cells: Vec<String>,
}

impl<'a> Layout<'a> {
    /// Opens an element. `source` is its Markdown, and `before` all that precedes it.
    fn start(&mut self, tag: Tag<'a>, before: &str, source: &str) {
        let is_inline =
            matches!(tag, Tag::Emphasis | Tag::Strong | Tag::Link { .. } | Tag::Image { .. });
        if !is_inline {
            self.flush();
            let follows_blank_line = before[before.trim_end().len()..].matches('\n').count() > 1;
            if follows_blank_line && !self.out.is_empty() && !self.out.ends_with("\n\n") {
                self.out.push('\n');
            }
        }
        let indent = self.indent;
        if tag == Tag::Item {
            self.marker = format!("{} ", source.split_whitespace().next().unwrap_or_default());
            self.indent += self.marker.len();
        }
        self.open.push((tag, self.text.len(), indent));
    }

    /// Closes the innermost element.
    fn end(&mut self) {
        let Some((tag, start, indent)) = self.open.pop() else { return };
        let text = self.text.split_off(start);
        match tag {
            Tag::Emphasis => self.text += &format!("*{text}*"),
            Tag::Strong => self.text += &bold_words(&text),
            Tag::Link { dest_url, .. } => self.text += &link(text, &dest_url),
            // A terminal cannot show images.
            Tag::Image { .. } => {}
            Tag::HtmlBlock if is_comment(&text) => {}
            Tag::Heading { .. } => {
                self.out += &format!("{}\n", forced().bold().underlined().apply_to(text));
            }
            Tag::CodeBlock(_) => {
                self.out.extend(text.lines().map(|line| format!("{:1$}{line}\n", "", indent + 2)));
            }
            Tag::TableCell => self.cells.push(text),
            Tag::TableHead => self.titles = take(&mut self.cells),
            Tag::TableRow => self.table_row(),
            _ => {
                self.text = text;
                self.flush();
            }
        }
        self.indent = indent;
    }

    /// Writes the text so far as a paragraph.
    fn flush(&mut self) {
        if !self.text.is_empty() {
            let (text, marker) = (take(&mut self.text), take(&mut self.marker));
            self.write(&text, &format!("{marker:>0$}", self.indent), self.indent);
        }
    }

    /// Writes wrapped text: its first line after `first`, and the others indented by `rest` columns.
    fn write(&mut self, text: &str, first: &str, rest: usize) {
        let lines = wrap_hanging(text, first, &" ".repeat(rest), self.width);
        self.out.extend(lines.into_iter().map(|line| line + "\n"));
    }

    /// A row of a table as a list: its first cell, and below it the others, each after the title of
    /// its column where there are several. Long cells stay readable that way.
    fn table_row(&mut self) {
        let cells = take(&mut self.cells);
        for (i, cell) in cells.into_iter().enumerate().filter(|(_, cell)| !cell.is_empty()) {
            let title = self.titles.get(i).filter(|it| !it.is_empty() && self.titles.len() > 2);
            let (text, first, rest) = match title {
                _ if i == 0 => (bold_words(&cell), INDENT, INDENT + 2),
                Some(title) => (format!("{title}: {cell}"), INDENT + 4, INDENT + 6),
                None => (cell, INDENT + 4, INDENT + 4),
            };
            self.write(&text, &" ".repeat(first), rest);
        }
    }
}

/// Comments are for scripts.
fn is_comment(html: &str) -> bool {
    html.trim_start().starts_with("<!--")
}

/// Styles apply whatever `console` detects about the output: the caller has decided to style.
fn forced() -> Style {
    Style::new().force_styling(true)
}

/// Each word in bold on its own, so that lines can be broken between them.
fn bold_words(text: &str) -> String {
    let bold = |word| forced().bold().apply_to(word).to_string();
    text.split_ascii_whitespace().map(bold).collect::<Vec<_>>().join(" ")
}

/// The label of a link, with the topic of the page or the URL that it leads to.
fn link(label: String, target: &str) -> String {
    let page = target.split('#').next().and_then(topic_of).and_then(page);
    match page.map(|page| page.topic) {
        Some(topic) if !label.contains(&topic) => format!("{label} (danso\u{a0}help\u{a0}{topic})"),
        None if target.starts_with("http") && label != target => format!("{label} <{target}>"),
        _ => label,
    }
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
    fn items_contain_lists_and_code() {
        let text = "<!-- a -->\n\n1. one **two**\n   - <b> c\n\n   ```\n   d\n   ```\n2. e\n";
        assert_eq!(plain(text, 40), "  1. one two\n     - <b> c\n\n       d\n  2. e\n");
    }

    #[test]
    fn tables_become_lists() {
        let two = "| a | b |\n| --- | :-: |\n| `x\\|y` | one \\| two |\n| z | |\n";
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

//! The catalog of anomalies: the definition of each, and a minimal example.
//!
//! Its only source is the page of the manual. A section of it may begin with a paragraph that names
//! its `Checkers:` and the default options of its `Examples:`. Then come notes, and a table with a
//! row for each anomaly.

mod example;

pub use example::Example;

const PAGE: &str = include_str!("../../../docs/reference/anomalies.md");
const TABLE_HEADER: &str = "| anomaly | definition | example |\n| --- | --- | --- |\n";

/// One meaning of an anomaly's name. Its texts are Markdown.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// The name in results.
    pub name: &'static str,
    /// One or two sentences.
    pub definition: &'static str,
    /// The title of its section.
    pub section: &'static str,
    /// What applies to all entries of that section; may be empty.
    pub notes: &'static str,
    checkers: &'static str,
    default_options: &'static str,
    example: &'static str,
}

impl Entry {
    /// Whether this checker uses the name in this meaning. A section that names none is about all.
    pub fn applies_to(&self, checker: &str) -> bool {
        self.checkers.is_empty() || code_spans(self.checkers).any(|name| name == checker)
    }

    /// Its name, and the common one with which its definition may begin, as in `Write skew: …`.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let label = self.definition.split_once(": ").map(|(label, _)| label);
        std::iter::once(self.name).chain(label.filter(|label| label.split(' ').count() <= 3))
    }

    /// Its example, or the description of one that `danso check` cannot show.
    pub fn example(&self) -> Example {
        Example::parse(self.example, self.default_options)
    }
}

/// All entries, in the order of the page.
pub fn entries() -> impl Iterator<Item = Entry> {
    PAGE.split("\n## ").filter_map(section_entries).flatten()
}

fn section_entries(text: &'static str) -> Option<impl Iterator<Item = Entry>> {
    let (section, text) = text.split_once("\n\n")?;
    let (text, table) = text.split_once(TABLE_HEADER)?;
    let (scope, notes) = match text.strip_prefix("Checkers:") {
        Some(text) => text.split_once("\n\n")?,
        None => ("", text),
    };
    let (checkers, options) = scope.split_once("Examples:").unwrap_or((scope, ""));
    let (notes, default_options) = (notes.trim(), code_spans(options).next().unwrap_or_default());
    Some(table.lines().filter_map(move |row| {
        let (name, rest) = row.strip_prefix("| `")?.split_once("` | ")?;
        let (definition, example) = rest.strip_suffix(" |")?.split_once(" | ")?;
        Some(Entry { name, definition, section, notes, checkers, default_options, example })
    }))
}

fn code_spans(markdown: &str) -> impl Iterator<Item = &str> {
    markdown.split('`').skip(1).step_by(2)
}

/// What a name means for a checker, or for any if that is not known. A user's checker may have
/// names without an entry.
pub fn meanings(name: &str, checker: Option<&str>) -> Vec<Entry> {
    let named = entries().filter(|entry| entry.name == name);
    named.filter(|entry| checker.is_none_or(|checker| entry.applies_to(checker))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_an_entry_with_a_short_definition() {
        let (_, sections) = PAGE.split_once("\n## ").unwrap();
        assert_eq!(entries().count(), sections.replace(TABLE_HEADER, "").matches("\n|").count());
        for Entry { name, definition, .. } in entries() {
            assert!(definition.ends_with('.') && definition.matches(". ").count() < 2, "{name}");
            assert!(!definition.contains("]("), "{name}: reports cannot link to the manual");
        }
    }
}

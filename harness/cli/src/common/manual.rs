//! The manual, which is part of the binary: an installed danso has no checkout.
//!
//! Its parts and their pages are those of `docs/SUMMARY.md`, from which mdBook builds the site.

use std::path::Path;

use include_dir::{Dir, include_dir};

const CONTENTS: &str = include_str!("../../../../docs/SUMMARY.md");

static FOLDERS: [(&str, Dir<'_>); 6] = [
    ("start", include_dir!("$CARGO_MANIFEST_DIR/../../docs/start")),
    ("guides", include_dir!("$CARGO_MANIFEST_DIR/../../docs/guides")),
    ("guarantees", include_dir!("$CARGO_MANIFEST_DIR/../../docs/guarantees")),
    ("reference", include_dir!("$CARGO_MANIFEST_DIR/../../docs/reference")),
    ("systems", include_dir!("$CARGO_MANIFEST_DIR/../../docs/systems")),
    ("project", include_dir!("$CARGO_MANIFEST_DIR/../../docs/project")),
];

/// Former and other names of topics, each with the topic that it selects.
const ALIASES: &[(&str, &str)] = &[
    ("checking", "histories"),
    ("commands", "placeholders"),
    ("glossary", "concepts"),
    ("install", "installation"),
    ("requirements", "installation"),
    ("track-record", "measurements"),
    ("workload", "writing-workloads"),
    ("workloads", "writing-workloads"),
];

/// A page of the manual.
pub(crate) struct Page {
    /// The title of its part.
    pub(crate) part: &'static str,
    /// The topic that selects it: its file name without the extension, or the folder of a README.
    pub(crate) topic: &'static str,
    /// Its title in the table of contents.
    pub(crate) title: &'static str,
    /// Its text, in Markdown.
    pub(crate) text: &'static str,
}

/// All pages, in the order of the table of contents.
pub(crate) fn pages() -> Vec<Page> {
    let mut part = "";
    let page = |line: &'static str| {
        part = line.strip_prefix("# ").unwrap_or(part);
        let link = line.trim().strip_prefix("- [")?.strip_suffix(')')?;
        let (title, path) = link.split_once("](")?;
        let (topic, text) = embedded(path)?;
        Some(Page { part, topic, title, text })
    };
    CONTENTS.lines().filter_map(page).collect()
}

/// The page with this topic or alias, in any letter case, or with the path that a link shows.
pub(crate) fn page(name: &str) -> Option<Page> {
    let name = name.split('#').next().and_then(topic_of).unwrap_or(name);
    let alias = ALIASES.iter().find(|(alias, _)| alias.eq_ignore_ascii_case(name));
    let topic = alias.map_or(name, |(_, topic)| topic);
    pages().into_iter().find(|page| page.topic.eq_ignore_ascii_case(topic))
}

/// The name by which [`page`] finds the Markdown file at this path.
pub(crate) fn topic_of(path: &str) -> Option<&str> {
    let path = Path::new(path.strip_suffix(".md")?);
    let named = if path.ends_with("README") { path.parent()? } else { path };
    named.file_name()?.to_str()
}

/// The topic and the text of the page at this path from `docs/`.
fn embedded(path: &str) -> Option<(&str, &'static str)> {
    Some(match path.split_once('/')? {
        ("..", "ARCHITECTURE.md") => ("architecture", include_str!("../../../../ARCHITECTURE.md")),
        ("..", "CONTRIBUTING.md") => ("contributing", include_str!("../../../../CONTRIBUTING.md")),
        ("..", "CHANGELOG.md") => ("changelog", include_str!("../../../../CHANGELOG.md")),
        (folder, file) => {
            let (_, files) = FOLDERS.iter().find(|(name, _)| *name == folder)?;
            (topic_of(path)?, files.get_file(file)?.contents_utf8()?)
        }
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_file_is_listed_in_the_part_of_its_folder() {
        for (folder, files) in &FOLDERS {
            for file in files.files() {
                let path = format!("{folder}/{}", file.path().display());
                let page = topic_of(&path).and_then(page);
                let page = page.unwrap_or_else(|| panic!("docs/SUMMARY.md lacks {path}"));
                assert_eq!(page.part.to_lowercase(), *folder, "{path}");
                assert!(page.text.starts_with("# "), "{path} has no heading");
            }
        }
    }

    #[test]
    fn every_entry_and_alias_has_a_name_of_its_own_and_a_page() {
        let topics: BTreeSet<_> = pages().iter().map(|page| page.topic).collect();
        assert_eq!(topics.len(), CONTENTS.matches("- [").count());
        for (alias, topic) in ALIASES {
            assert!(!topics.contains(alias) && topics.contains(topic), "{alias}");
        }
    }
}

//! The manual, which is part of the binary: an installed danso has no checkout.
//!
//! Its parts and their pages are those of `docs/SUMMARY.md`, from which mdBook builds the site.
//! The binary embeds the files, so that an edit of one does not recompile this library.

use std::path::Path;
use std::sync::OnceLock;

/// Returns the text of the file at a path from `docs/`.
pub(crate) type Source = fn(&str) -> Option<&'static str>;

static SOURCE: OnceLock<Source> = OnceLock::new();

/// Provides the files of the manual. Until then it has no pages.
pub fn provide(source: Source) {
    SOURCE.get_or_init(|| source);
}

fn file(path: &str) -> Option<&'static str> {
    #[cfg(test)]
    provide(danso_testing::manual_file);
    SOURCE.get()?(path)
}

/// Other names of topics, each with the topic that it selects.
const ALIASES: &[(&str, &str)] = &[
    ("converge", "eventual-consistency"),
    ("convergence", "eventual-consistency"),
    ("crdt", "replicas"),
    ("eventual", "eventual-consistency"),
    ("glossary", "concepts"),
    ("install", "installation"),
    ("placeholders", "syntax"),
    ("requirements", "platforms"),
    ("shards", "suites"),
    ("workload", "writing-workloads"),
    ("workloads", "writing-workloads"),
];

/// A page of the manual.
pub struct Page {
    /// The title of its part.
    pub part: &'static str,
    /// The topic that selects it: its file name without the extension, or the folder of a README.
    pub topic: String,
    /// Its title in the table of contents.
    pub title: &'static str,
    /// Its text, in Markdown.
    pub text: &'static str,
}

/// All pages, in the order of the table of contents.
pub fn pages() -> Vec<Page> {
    let mut part = "";
    let page = |line: &'static str| {
        part = line.strip_prefix("# ").unwrap_or(part);
        let link = line.trim().strip_prefix("- [")?.strip_suffix(')')?;
        let (title, path) = link.split_once("](")?;
        Some(Page { part, topic: topic_of(path)?.to_lowercase(), title, text: file(path)? })
    };
    file("SUMMARY.md").unwrap_or_default().lines().filter_map(page).collect()
}

/// The page with this topic or alias, in any letter case, or with the path that a link shows.
pub fn page(name: &str) -> Option<Page> {
    let name = name.split('#').next().and_then(topic_of).unwrap_or(name);
    let alias = ALIASES.iter().find(|(alias, _)| alias.eq_ignore_ascii_case(name));
    let topic = alias.map_or(name, |(_, topic)| topic);
    pages().into_iter().find(|page| page.topic.eq_ignore_ascii_case(topic))
}

/// The name by which [`page`] finds the Markdown file at this path.
pub fn topic_of(path: &str) -> Option<&str> {
    let path = Path::new(path.strip_suffix(".md")?);
    let named = if path.ends_with("README") { path.parent()? } else { path };
    named.file_name()?.to_str()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_file_is_listed_in_the_part_of_its_folder() {
        for folder in &["start", "guides", "guarantees", "reference", "systems", "project"] {
            for file in danso_testing::root().join("docs").join(folder).read_dir().unwrap() {
                let path = format!("{folder}/{}", file.unwrap().file_name().display());
                let page = topic_of(&path).and_then(page);
                let page = page.unwrap_or_else(|| panic!("docs/SUMMARY.md lacks {path}"));
                assert_eq!(page.part.to_lowercase(), *folder, "{path}");
                assert!(page.text.starts_with("# "), "{path} has no heading");
            }
        }
    }

    #[test]
    fn every_entry_and_alias_has_a_name_of_its_own_and_a_page() {
        let topics: BTreeSet<_> = pages().into_iter().map(|page| page.topic).collect();
        assert_eq!(topics.len(), file("SUMMARY.md").unwrap().matches("- [").count());
        for &(alias, topic) in ALIASES {
            assert!(!topics.contains(alias) && topics.contains(topic), "{alias}");
        }
    }
}

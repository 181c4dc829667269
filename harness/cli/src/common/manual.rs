//! The pages of `docs/`, which are part of the binary: an installed danso has no checkout.

use include_dir::{Dir, include_dir};

static DOCS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../docs");

/// A page of the manual.
pub(crate) struct Page {
    /// The topic that selects it: its file name without the extension, or the folder of a README.
    pub(crate) topic: &'static str,
    /// Its first heading.
    pub(crate) title: &'static str,
    /// Its text, in Markdown.
    pub(crate) text: &'static str,
}

/// All pages, sorted by topic.
pub(crate) fn pages() -> Vec<Page> {
    let mut pages: Vec<Page> = DOCS
        .dirs()
        .flat_map(Dir::files)
        .filter(|file| file.path().extension().is_some_and(|extension| extension == "md"))
        .filter_map(|file| {
            let text = file.contents_utf8()?;
            let title = text.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default();
            let path = file.path();
            let named = if path.ends_with("README.md") { path.parent()? } else { path };
            Some(Page { topic: named.file_stem()?.to_str()?, title, text })
        })
        .collect();
    pages.sort_by_key(|page| page.topic);
    pages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_page_has_a_topic_of_its_own_and_a_title() {
        let pages = pages();
        let topics: Vec<_> = pages.iter().map(|page| page.topic).collect();
        assert!(["checking", "etcd", "systems"].iter().all(|it| topics.contains(it)), "{topics:?}");
        assert!(topics.windows(2).all(|pair| pair[0] != pair[1]), "{topics:?}");
        for page in pages {
            assert!(!page.title.is_empty(), "{} has no heading", page.topic);
        }
    }
}

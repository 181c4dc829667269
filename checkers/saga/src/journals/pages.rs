//! Reassembles a journal from the pages that clients read.

use danso_checkers_common::index::Row;
use danso_vocab::sort::SortByU32;
use danso_vocab::{History, Value};

/// One successful read of a journal: entries from position `from`.
#[derive(Clone, Copy)]
pub(super) struct Page<'h> {
    pub(super) row: Row,
    pub(super) from: usize,
    pub(super) entries: &'h [Value],
    /// The read asked for the whole journal, so the page ends where the journal ended.
    pub(super) whole: bool,
}

/// The known part of a journal.
#[derive(Default)]
pub(super) struct Pages<'h> {
    /// Its entries in order, each with the row of the read that first showed it.
    pub(super) entries: Vec<(&'h Value, Row)>,
    /// The latest read that reached its end: it contains everything that happened before that read
    /// began.
    pub(super) end: Option<Row>,
    /// Two reads that contradict each other if the journal only grows, with a position.
    pub(super) rewritten: Option<(usize, Row, Row)>,
    /// The first position that no client read, although a later one was read.
    pub(super) gap: Option<usize>,
}

impl<'h> Pages<'h> {
    /// Joins pages. O(n + p log p) for n entries in p pages.
    pub(super) fn join(history: &History, mut pages: Vec<Page<'h>>) -> Pages<'h> {
        let ended = |row: Row| row.op(history).res_rank();
        pages.sort_by_key(|page| (page.from, ended(page.row)));
        let mut all = Pages::default();
        for page in &pages {
            if page.from > all.entries.len() {
                all.gap = Some(all.entries.len());
                break;
            }
            for (i, entry) in page.entries.iter().enumerate() {
                let at = page.from + i;
                let Some((known, row)) = all.entries.get_mut(at) else {
                    all.entries.push((entry, page.row));
                    continue;
                };
                if !std::ptr::eq(*known, entry) && *known != entry && all.rewritten.is_none() {
                    all.rewritten = Some((at, *row, page.row));
                }
                if ended(page.row) < ended(*row) {
                    *row = page.row;
                }
            }
        }
        all.find_ends(history, pages);
        all
    }

    /// Finds the reads that reached the end, and those that reached it too early.
    fn find_ends(&mut self, history: &History, mut pages: Vec<Page<'h>>) {
        let begun = |row: Row| row.op(history).inv_rank();
        let ended = |row: Row| row.op(history).res_rank();
        let mut ends: Vec<Page<'h>> =
            pages.iter().filter(|p| p.whole || p.entries.is_empty()).copied().collect();
        ends.sort_by_u32(|page| begun(page.row));
        pages.sort_by_u32(|page| ended(page.row));
        let mut earlier = pages.iter().peekable();
        // The longest journal seen so far, and the read that showed it.
        let mut longest = (0, Row::default());
        for end in &ends {
            while let Some(page) = earlier.next_if(|p| ended(p.row) < begun(end.row)) {
                longest = longest.max((page.from + page.entries.len(), page.row));
            }
            let length = end.from + end.entries.len();
            if length < longest.0 && self.rewritten.is_none() {
                self.rewritten = Some((length, longest.1, end.row));
            }
            if length == self.entries.len() && self.gap.is_none() {
                self.end = Some(end.row);
            }
        }
    }
}

//! Which changes of a file can survive together, and how the others are reverted.
//!
//! A sector is written as a whole, so it includes all earlier writes to it. Truncations survive in
//! order. A write to a sector that a truncation affected survives only with that truncation.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use super::{Edit, EditKind, Unsynced, undo_in};
use crate::disk::ranges::{PAGE, Ranges, SECTOR, split};

/// The number of bytes that are restored at a time.
const CHUNK: u64 = 1 << 20;

impl Edit {
    /// The bytes that get their former contents back.
    pub(in crate::disk) fn lost(&self) -> Ranges {
        match !self.is_write() && self.keeps_size {
            true => Ranges::default(),
            false => self.kept.gaps(&self.span),
        }
    }

    /// The size that the file needs for the surviving sectors of this write.
    pub(in crate::disk) fn size_of_data(&self) -> u64 {
        self.kept.end().next_multiple_of(SECTOR).min(self.after)
    }
}

impl Unsynced {
    /// Also keeps what the kept changes depend on. Blocks of `unit` bytes are atomic.
    pub(in crate::disk) fn keep_dependencies(&mut self, unit: u64) {
        let (mut later, mut keeps_size) = (Ranges::default(), false);
        for edit in self.edits.iter_mut().rev() {
            match edit.kind {
                EditKind::Write { .. } => {
                    later.extend(edit.kept.aligned(unit));
                    edit.kept = later.within(&edit.span);
                }
                EditKind::Resize { cut, floor, .. } => {
                    edit.keeps_size |= keeps_size || later.end() > floor;
                    later.truncate(cut.map_or(u64::MAX, |cut| cut.next_multiple_of(unit)));
                }
            }
            keeps_size |= edit.keeps_size;
        }
    }

    /// Also loses what depends on the lost changes, and all sizes after the position `until`.
    pub(in crate::disk) fn lose_dependents(&mut self, until: u64) {
        let (mut stale, mut keeps_size) = (Ranges::default(), true);
        for edit in &mut self.edits {
            edit.keeps_size &= keeps_size && edit.order <= until;
            match edit.kind {
                EditKind::Write { .. } => {
                    stale.extend(edit.lost().aligned(SECTOR));
                    edit.kept = stale.gaps(&edit.span);
                }
                EditKind::Resize { cut, .. } if edit.keeps_size => {
                    stale.truncate(cut.map_or(u64::MAX, |cut| cut.next_multiple_of(SECTOR)));
                }
                EditKind::Resize { floor, .. } => {
                    keeps_size = false;
                    stale.insert(floor / SECTOR * SECTOR..u64::MAX);
                }
            }
        }
    }

    /// The position of the last truncation that survives, or 0.
    pub(in crate::disk) fn last_kept_truncation(&self) -> u64 {
        let last = self.edits.iter().rfind(|edit| !edit.is_write() && edit.keeps_size);
        last.map_or(0, |edit| edit.order)
    }

    /// The position of the first truncation that is lost.
    pub(in crate::disk) fn first_lost_truncation(&self) -> Option<u64> {
        self.edits.iter().find(|edit| !edit.is_write() && !edit.keeps_size).map(Edit::first_order)
    }

    /// Its [`Unsynced::replacement`], if an append before that is lost. ext4 writes those first.
    pub(in crate::disk) fn rename_without_data(&self) -> Option<&(u64, String)> {
        self.replacement.as_ref().filter(|(order, _)| {
            let mut appends =
                self.edits.iter().filter(|edit| edit.is_write() && edit.after > edit.before);
            appends.any(|edit| edit.order < *order && !edit.lost().is_empty())
        })
    }

    /// Whether the file ends later than its surviving data and truncations explain.
    pub(in crate::disk) fn has_size_without_data(&self) -> bool {
        self.surviving_size(true) != self.surviving_size(false)
    }

    fn surviving_size(&self, without_data: bool) -> u64 {
        self.edits.iter().fold(self.size, |size, edit| match edit.kind {
            EditKind::Write { .. } if edit.keeps_size && without_data => size.max(edit.after),
            EditKind::Write { .. } => size.max(edit.size_of_data()),
            EditKind::Resize { cut, least, .. } if edit.keeps_size => {
                size.min(cut.unwrap_or(size)).max(least)
            }
            EditKind::Resize { .. } => size,
        })
    }

    /// Reverts the lost changes and the dropped pages.
    pub(in crate::disk) fn restore(&self, file: &File) -> io::Result<()> {
        let size = self.surviving_size(true);
        for (at, old) in self.dropped.range(..size) {
            let mut page = old.clone();
            page.resize(PAGE as usize, 0);
            file.write_all_at(&page, *at)?;
        }
        // What a surviving truncation has removed must not come back.
        let mut end = size;
        for edit in self.edits.iter().rev() {
            if let (EditKind::Resize { cut: Some(cut), .. }, true) = (edit.kind, edit.keeps_size) {
                end = end.min(cut);
            }
            for part in edit.lost().within(&(0..end)).iter().flat_map(|it| split(it, CHUNK)) {
                let mut bytes = vec![0; (part.end - part.start) as usize];
                undo_in(edit, part.start, &mut bytes);
                file.write_all_at(&bytes, part.start)?;
            }
        }
        file.set_len(size)
    }
}

//! Syncs, and reads of the disk, that concern only a part of a file.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::{Edit, EditKind, Unsynced, undo_in};
use crate::disk::ranges::{PAGE, Ranges, align, overlap};

impl Edit {
    /// The same write, to only these of its bytes.
    fn part(&self, span: Range<u64>) -> Edit {
        let old = self.old.iter().skip((span.start - self.span.start) as usize);
        let old = old.take((span.end - span.start) as usize).copied().collect();
        Edit { span, old, kept: Ranges::default(), ..*self }
    }
}

impl Unsynced {
    /// Makes these whole pages durable, with the size that they need and with all truncations.
    pub(in crate::disk) fn commit_pages(&mut self, pages: &Range<u64>) {
        let now = self.current_size();
        let truncated = self.edits.iter().rfind(|edit| !edit.is_write()).map(|edit| edit.after);
        self.size = truncated.unwrap_or(self.size).max(pages.end).min(now);
        let (mut end, mut rest) = (now, Vec::new());
        for mut edit in std::mem::take(&mut self.edits).into_iter().rev() {
            if let EditKind::Resize { cut, .. } = edit.kind {
                end = end.min(cut.unwrap_or(end));
                continue;
            }
            [edit.before, edit.after] =
                [edit.before, edit.after].map(|it| it.min(end).max(self.size));
            let parts =
                [pages.end..end, 0..pages.start.min(end)].map(|it| overlap(&edit.span, &it));
            if parts.contains(&edit.span) {
                rest.push(edit);
            } else {
                rest.extend(parts.into_iter().filter(|it| !it.is_empty()).map(|it| edit.part(it)));
            }
        }
        *rest.first_mut().map_or(&mut self.size, |last| &mut last.after) = now;
        rest.reverse();
        let merged = self.merged;
        self.replace(rest);
        self.merged = merged.min(self.held);
    }

    /// Replaces the dropped pages in `bytes`, a copy of the file from `at` on, by what the disk has.
    pub(in crate::disk) fn read_disk(&self, at: u64, bytes: &mut [u8]) {
        for (&page, old) in self.dropped.range(align(&(at..at + bytes.len() as u64), PAGE)) {
            undo_in(
                &Edit { old: old.clone(), ..Edit::write(page..page + PAGE, 0, false) },
                at,
                bytes,
            );
        }
    }

    /// Gives the dropped pages within this range the contents that the disk has. Returns whether
    /// there were any.
    pub(in crate::disk) fn evict(&mut self, file: &File, range: &Range<u64>) -> io::Result<bool> {
        let (size, count) = (self.current_size(), self.dropped.len());
        let is_inside = |at: &u64, _: &mut Vec<u8>| size.min(at + PAGE) <= range.end;
        for (at, mut old) in self.dropped.extract_if(range.clone(), is_inside) {
            self.held -= old.len() as u64;
            old.resize(size.saturating_sub(at).min(PAGE) as usize, 0);
            file.write_all_at(&old, at)?;
        }
        Ok(self.dropped.len() < count)
    }
}

//! [`Unsynced`]: the changes of a file since it was last durable, in order. They go straight to the
//! file; each keeps the bytes that it replaced, so that a power failure can revert it.

mod partial;
mod restore;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::ranges::{PAGE, Ranges, SECTOR, align, overlap, split};

/// The bytes that a log may grow by before it is merged, in addition to doubling.
const MERGE_BYTES: u64 = 4 << 20;

/// See the [module](self).
#[derive(Debug)]
pub(super) struct Unsynced {
    /// The path of the file at its first change, for descriptions.
    pub(super) name: String,
    /// The durable size.
    pub(super) size: u64,
    pub(super) edits: Vec<Edit>,
    /// The position and the new name of its last rename over another file.
    pub(super) replacement: Option<(u64, String)>,
    /// What the disk has in place of the pages that a failed sync dropped, by their offsets;
    /// followed by zeros. No edit overlaps them.
    dropped: BTreeMap<u64, Vec<u8>>,
    /// The bytes of memory in use, now and after the last merge.
    held: u64,
    merged: u64,
}

/// A change of a file.
#[derive(Debug)]
pub(super) struct Edit {
    /// Its position among all changes of the disk.
    pub(super) order: u64,
    /// That of the first truncation, if several were merged.
    merged_from: Option<u64>,
    pub(super) kind: EditKind,
    /// The bytes that it wrote or removed.
    pub(super) span: Range<u64>,
    /// Their former contents; followed by zeros.
    old: Vec<u8>,
    /// The size of the file before it and after it.
    pub(super) before: u64,
    pub(super) after: u64,
    /// Set by a power failure: the part of a write that survives.
    pub(super) kept: Ranges,
    /// Set by a power failure: whether the new size survives, even without data.
    pub(super) keeps_size: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EditKind {
    /// A write. One through a memory map arrives later than the program made it.
    Write { is_mapped: bool },
    /// One or more truncations: they remove all bytes from `cut` on, then extend the file to
    /// `least`. No byte before `floor` is affected.
    Resize { cut: Option<u64>, least: u64, floor: u64 },
}

const WRITE: EditKind = EditKind::Write { is_mapped: false };

impl Edit {
    fn new(kind: EditKind, span: Range<u64>, before: u64, after: u64) -> Edit {
        let (old, kept) = Default::default();
        Edit {
            order: 0,
            merged_from: None,
            kind,
            span,
            old,
            before,
            after,
            kept,
            keeps_size: false,
        }
    }

    /// A write to a file of the size `before`.
    pub(super) fn write(span: Range<u64>, before: u64, is_mapped: bool) -> Edit {
        let after = before.max(span.end);
        Edit::new(EditKind::Write { is_mapped }, span, before, after)
    }

    /// A change of the size.
    pub(super) fn resize(before: u64, after: u64) -> Edit {
        let (cut, least) = if after < before { (Some(after), 0) } else { (None, after) };
        let floor = before.min(after);
        Edit::new(EditKind::Resize { cut, least, floor }, floor..before, before, after)
    }

    pub(super) fn first_order(&self) -> u64 {
        self.merged_from.unwrap_or(self.order)
    }

    pub(super) fn is_write(&self) -> bool {
        matches!(self.kind, EditKind::Write { .. })
    }

    pub(super) fn changes_nothing(&self) -> bool {
        self.span.is_empty() && self.before == self.after
    }

    /// The number of existing bytes that it replaces.
    pub(super) fn replaced(&self) -> u64 {
        self.span.end.min(self.before).saturating_sub(self.span.start)
    }

    /// Saves the bytes that it is about to replace.
    pub(super) fn save(&mut self, file: &File) -> io::Result<()> {
        self.old = vec![0; self.replaced() as usize];
        read_some(file, &mut self.old, self.span.start).map(drop)
    }

    fn held(&self) -> u64 {
        (size_of::<Edit>() + self.old.len()) as u64
    }

    /// Whether `next` looks like the rest of the same call: the kernel sends the first page of a
    /// write separately if it has not cached that page.
    fn continues_with(&self, next: &Edit) -> bool {
        (self.kind, next.kind) == (WRITE, WRITE)
            && (self.order + 1, self.span.end) == (next.order, next.span.start)
            && self.span.end.is_multiple_of(PAGE)
            && self.span.end - self.span.start < PAGE
    }
}

impl Unsynced {
    /// Starts tracking a file that is fully durable now.
    pub(super) fn new(name: String, size: u64) -> Unsynced {
        Unsynced {
            name,
            size,
            edits: Vec::new(),
            replacement: None,
            dropped: BTreeMap::new(),
            held: 0,
            merged: 0,
        }
    }

    /// Bytes of memory in use.
    pub(super) fn held(&self) -> u64 {
        self.held
    }

    /// Whether the disk has all that the file has.
    pub(super) fn is_empty(&self) -> bool {
        self.edits.is_empty() && self.dropped.is_empty()
    }

    /// Whether the log has grown so much that it should be merged.
    pub(super) fn is_long(&self) -> bool {
        self.held > 2 * self.merged + MERGE_BYTES
    }

    /// The pages that failed syncs have dropped.
    pub(super) fn dropped(&self) -> Ranges {
        self.dropped.keys().map(|at| *at..self.size.min(at + PAGE)).collect()
    }

    /// Records a change that was made.
    pub(super) fn push(&mut self, mut edit: Edit) {
        while let Some((&at, _)) = self.dropped.range(align(&edit.span, PAGE)).next() {
            let old = self.dropped.remove(&at).unwrap_or_default();
            self.held -= old.len() as u64;
            let page = Edit::write(at..edit.before.min(at + PAGE), edit.before, false);
            let page = Edit { order: edit.order, old, ..page };
            if edit.is_write() || at < edit.span.start {
                // The whole page is dirty again.
                self.held += page.held();
                self.edits.push(page);
            } else {
                undo_in(&page, edit.span.start, &mut edit.old);
            }
        }
        self.held += edit.held();
        match self.edits.last_mut().filter(|last| last.continues_with(&edit)) {
            Some(last) => {
                last.old.extend(edit.old);
                (last.span.end, last.after) = (edit.span.end, edit.after);
            }
            None => self.edits.push(edit),
        }
    }

    /// Makes all changes durable. Dropped pages stay as they are.
    pub(super) fn commit(&mut self) {
        self.size = self.current_size();
        self.replace(Vec::new());
    }

    /// As [`Unsynced::commit_pages`], but marks the dirty pages as clean without writing them.
    pub(super) fn drop_pages(&mut self, file: &File, range: &Range<u64>) -> io::Result<()> {
        let dirty: Ranges = self.written().within(range).aligned(PAGE).collect();
        let pages = dirty.iter().flat_map(|range| split(range, PAGE));
        let (intact, now) = (self.intact(), self.current_size());
        let mut pages: Vec<_> = pages.map(|page| Edit::new(WRITE, page, intact, now)).collect();
        self.save_durable(file, &mut pages)?;
        self.dropped.extend(pages.into_iter().map(|page| (page.span.start, page.old)));
        self.commit_pages(range);
        Ok(())
    }

    /// Forgets the intermediate states: all truncations become one, followed by one write for each
    /// run of dirty sectors. Nothing becomes durable.
    pub(super) fn merge(&mut self, file: &File) -> io::Result<()> {
        let (intact, now) = (self.intact(), self.current_size());
        let order = self.edits.last().map_or(0, |edit| edit.order);
        let mut merged: Vec<Edit> = Vec::new();
        for range in self.written().iter() {
            match merged.last_mut() {
                Some(last) if range.start < last.span.end.next_multiple_of(SECTOR) => {
                    last.span.end = range.end;
                }
                _ => merged.push(Edit { order, ..Edit::new(WRITE, range, intact, now) }),
            }
        }
        self.save_durable(file, &mut merged)?;
        if let Some(last) = self.edits.iter().rfind(|edit| !edit.is_write()) {
            let mut kind = self.edits.iter().map(|edit| edit.kind).fold(WRITE, combine);
            if let EditKind::Resize { least, .. } = &mut kind
                && merged.last().is_none_or(|run| run.span.end.next_multiple_of(SECTOR) < now)
            {
                // The writes that had made the file this long may have been cut off.
                *least = now;
            }
            let all = Edit::new(kind, intact..self.size, self.size, last.after);
            let merged_from =
                self.edits.iter().find(|edit| !edit.is_write()).map(Edit::first_order);
            let mut all = Edit { order: last.order, merged_from, ..all };
            self.save_durable(file, std::slice::from_mut(&mut all))?;
            merged.insert(0, all);
        }
        self.replace(merged);
        Ok(())
    }

    pub(super) fn current_size(&self) -> u64 {
        self.edits.last().map_or(self.size, |edit| edit.after)
    }

    /// The number of durable bytes that no truncation has removed.
    fn intact(&self) -> u64 {
        let truncations = self.edits.iter().filter(|edit| !edit.is_write());
        truncations.map(|edit| edit.span.start).fold(self.size, u64::min)
    }

    /// The bytes that were written, and not removed since.
    fn written(&self) -> Ranges {
        let mut written = Ranges::default();
        for edit in &self.edits {
            match edit.kind {
                EditKind::Write { .. } => written.insert(edit.span.clone()),
                EditKind::Resize { cut, .. } => written.truncate(cut.unwrap_or(u64::MAX)),
            }
        }
        written
    }

    /// Saves the durable contents as the former contents of `targets`, which are sorted and disjoint.
    fn save_durable(&self, file: &File, targets: &mut [Edit]) -> io::Result<()> {
        targets.iter_mut().try_for_each(|target| target.save(file))?;
        for edit in self.edits.iter().rev() {
            let first = targets.partition_point(|target| target.span.end <= edit.span.start);
            for target in targets[first..].iter_mut().take_while(|it| it.span.start < edit.span.end)
            {
                undo_in(edit, target.span.start, &mut target.old);
            }
        }
        Ok(())
    }

    fn replace(&mut self, edits: Vec<Edit>) {
        let dropped = self.dropped.values().map(|page| page.len() as u64);
        self.held = edits.iter().map(Edit::held).chain(dropped).sum();
        (self.edits, self.merged) = (edits, self.held);
    }
}

/// The effect of the truncations among two successive edits.
fn combine(first: EditKind, second: EditKind) -> EditKind {
    let EditKind::Resize { cut, least, floor } = second else { return first };
    let EditKind::Resize { cut: first_cut, least: first_least, floor: first_floor } = first else {
        return second;
    };
    EditKind::Resize {
        cut: first_cut.into_iter().chain(cut).min(),
        least: first_least.min(cut.unwrap_or(u64::MAX)).max(least),
        floor: first_floor.min(floor),
    }
}

/// Reverts an edit in `bytes`, a copy of the file from the offset `at` on.
fn undo_in(edit: &Edit, at: u64, bytes: &mut [u8]) {
    let both = overlap(&edit.span, &(at..at + bytes.len() as u64));
    if both.is_empty() {
        return;
    }
    let bytes = &mut bytes[(both.start - at) as usize..(both.end - at) as usize];
    let old = edit.old.get((both.start - edit.span.start) as usize..).unwrap_or_default();
    let known = old.len().min(bytes.len());
    bytes[..known].copy_from_slice(&old[..known]);
    bytes[known..].fill(0);
}

/// Fills the buffer, or the part of it before the end of the file. Returns the number of bytes.
pub(super) fn read_some(file: &File, buffer: &mut [u8], at: u64) -> io::Result<usize> {
    let mut done = 0;
    while done < buffer.len() {
        match file.read_at(&mut buffer[done..], at + done as u64) {
            Ok(0) => break,
            Ok(count) => done += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}

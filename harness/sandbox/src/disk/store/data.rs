//! File contents: reading, writing, sizes, syncing.
//!
//! Writes through a memory map count from when the kernel writes them back. FUSE does not pass on
//! the range of an `msync`, so it syncs the whole file. Punching a hole counts as writing zeros.
//!
//! A failed sync that drops pages still makes the size durable. The pages stay readable, but a read
//! with `O_DIRECT` or after `POSIX_FADV_DONTNEED` returns what the disk has. Where that advice
//! cannot be intercepted, they leave the cache when the file is opened again.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, OFlag, fallocate};

use super::{Handle, MAX_UNSYNCED_BYTES, Store};
use crate::disk::inode::Inode;
use crate::disk::message::PageCache;
use crate::disk::names::errno;
use crate::disk::ranges::{PAGE, WHOLE, align};
use crate::disk::rules::{Op, OpFault};
use crate::disk::unsynced::{Edit, Unsynced, read_some};
use crate::task::lock;

/// A newly opened file.
#[derive(Clone, Copy, Debug)]
pub(in crate::disk) struct Opened {
    pub(in crate::disk) handle: u64,
    /// Whether to bypass the page cache.
    pub(in crate::disk) direct: bool,
}

/// How a write was made.
#[derive(Clone, Copy, Debug)]
pub(in crate::disk) struct WriteMode {
    /// The flags of the open file.
    pub(in crate::disk) flags: i32,
    /// Whether the kernel writes back a memory map.
    pub(in crate::disk) is_mapped: bool,
    /// The calling thread, or 0 if it is unknown.
    pub(in crate::disk) thread: u32,
}

impl Store {
    /// Opens a file. While a rule affects reads, the file bypasses the page cache if `direct` is
    /// possible.
    pub(in crate::disk) fn open(&self, id: u64, flags: i32, direct: bool) -> Result<Opened> {
        let power = self.power();
        let inode = self.table.get(id)?;
        let file = inode.reopen(if flags & libc::O_ACCMODE == libc::O_RDONLY {
            OFlag::O_RDONLY
        } else {
            // Old pages are read before they are overwritten.
            OFlag::O_RDWR
        })?;
        Ok(self.opened_file(inode, file, *power, direct))
    }

    pub(super) fn opened_file(
        &self,
        inode: Arc<Inode>,
        file: File,
        age: u64,
        direct: bool,
    ) -> Opened {
        let direct = direct && self.rules.reading();
        let handle = Handle::new(inode, Some(file), age, direct);
        Opened { handle: self.opened(handle), direct }
    }

    /// The faults to apply to an operation on an open file; `end` is the offset where the operation
    /// ends.
    pub(in crate::disk) fn fault_for_handle(&self, op: Op, number: u64, end: u64) -> OpFault {
        if !self.rules.any() {
            return OpFault::default();
        }
        let Ok(handle) = self.handle(number) else { return OpFault::default() };
        let size = handle.inode.stat().map_or(0, |s| s.st_size as u64);
        self.fault_for_inode(op, &handle.inode, None, end > size)
    }

    /// Reads up to `size` bytes.
    pub(in crate::disk) fn read(
        &self,
        number: u64,
        offset: u64,
        size: u32,
        flags: i32,
        verdict: OpFault,
    ) -> Result<Vec<u8>> {
        let _power = self.power();
        let handle = self.handle(number)?;
        verdict.allow()?;
        if *lock(&self.cache) == PageCache::UnseenEvictions {
            self.evict(&handle.inode, &align(&(offset..offset + u64::from(size)), PAGE))?;
        }
        let mut bytes = vec![0; size as usize];
        let done = read_some(handle.file()?, &mut bytes, offset).map_err(errno)?;
        bytes.truncate(done);
        if flags & libc::O_DIRECT != 0 {
            lock(&handle.inode.unsynced).iter().for_each(|it| it.read_disk(offset, &mut bytes));
        }
        self.flip(&handle, offset, &mut bytes, verdict);
        self.counts.reads.fetch_add(1, Ordering::Relaxed);
        Ok(bytes)
    }

    /// How many bytes of a write to perform: half of them if a rule makes it short. No program sees
    /// the result of a writeback, and direct I/O must stay aligned.
    pub(in crate::disk) fn accepted(
        &self,
        number: u64,
        offset: u64,
        len: usize,
        mode: WriteMode,
    ) -> Result<usize> {
        let (handle, is_direct) = (self.handle(number)?, mode.flags & libc::O_DIRECT != 0);
        if is_direct && lock(&handle.short_end).take_if(|end| *end == offset).is_some() {
            // The kernel tries the rest through its cache. If that fails, it returns the short count.
            return Err(Errno::ENOSPC);
        }
        let half = (len / 2).max(1).next_multiple_of(if is_direct { PAGE as usize } else { 1 });
        let is_short = self.rules.any()
            && !mode.is_mapped
            && half < len
            && self.rules.shortens(&self.path(&handle.inode, None));
        if is_short && is_direct && !handle.direct {
            *lock(&handle.short_end) = Some(offset + half as u64);
        }
        Ok(if is_short { half } else { len })
    }

    /// Writes all bytes.
    pub(in crate::disk) fn write(
        &self,
        number: u64,
        offset: u64,
        bytes: &[u8],
        mode: WriteMode,
        verdict: OpFault,
    ) -> Result<()> {
        let power = self.power();
        let handle = self.handle(number)?;
        verdict.allow()?;
        if handle.age != *power {
            // A write of a node that died in the power failure: dropped.
            return Ok(());
        }
        let mut flipped = Vec::new();
        let mut bytes = bytes;
        if verdict.flip.is_some() {
            flipped.extend_from_slice(bytes);
            self.flip(&handle, offset, &mut flipped, verdict);
            bytes = &flipped;
        }
        let file = handle.file()?;
        let edit = |size| [Edit::write(offset..offset + bytes.len() as u64, size, mode.is_mapped)];
        self.change(&handle.inode, file, edit, || file.write_all_at(bytes, offset).map_err(errno))?;
        self.counts.writes.fetch_add(1, Ordering::Relaxed);
        self.counts.bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        self.after_write(&handle, offset..offset + bytes.len() as u64, mode)
    }

    /// Syncs a synchronous write, or notes its range for the sync that follows.
    fn after_write(&self, handle: &Handle, span: Range<u64>, mode: WriteMode) -> Result<()> {
        if mode.is_mapped {
            return Ok(());
        }
        let earlier = lock(&handle.sync_ranges).remove(&mode.thread);
        if mode.flags & (libc::O_DSYNC | libc::O_SYNC) == 0 {
            return Ok(());
        }
        let pages = if mode.thread == 0 { WHOLE } else { align(&span, PAGE) };
        if handle.direct {
            return self.commit(&handle.inode, &pages);
        }
        // The kernel sends a long write in parts.
        let pages =
            earlier.map_or(pages.clone(), |it| it.start.min(pages.start)..it.end.max(pages.end));
        lock(&handle.sync_ranges).insert(mode.thread, pages);
        Ok(())
    }

    /// Changes a file by `act`. `edits` describes that, given the current size.
    fn change<const N: usize>(
        &self,
        inode: &Arc<Inode>,
        file: &File,
        edits: impl FnOnce(u64) -> [Edit; N],
        act: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        let commits_truncation = self.update(inode, |slot| -> Result<bool> {
            let size = file.metadata().map_err(errno)?.len();
            let mut edits = edits(size);
            let fits = edits.iter().all(|edit| edit.replaced() <= MAX_UNSYNCED_BYTES);
            if fits {
                edits.iter_mut().try_for_each(|edit| edit.save(file)).map_err(errno)?;
            }
            act()?;
            let unsynced =
                slot.get_or_insert_with(|| Unsynced::new(inode.label(&self.base, None), size));
            let others = self.held.load(Ordering::Relaxed).saturating_sub(unsynced.held());
            for mut edit in edits.into_iter().filter(|edit| !edit.changes_nothing()) {
                edit.order = self.order.fetch_add(1, Ordering::Relaxed);
                unsynced.push(edit);
            }
            let is_full = others + unsynced.held() > MAX_UNSYNCED_BYTES;
            if fits && (is_full || unsynced.is_long()) {
                unsynced.merge(file).map_err(errno)?;
            }
            // With a margin, or every further write would be followed by a merge.
            if fits && (!is_full || others + unsynced.held() < MAX_UNSYNCED_BYTES / 8 * 7) {
                return Ok(false);
            }
            let has_truncation = !unsynced.edits.iter().all(Edit::is_write);
            unsynced.commit();
            self.counts.written_back.fetch_add(1, Ordering::Relaxed);
            Ok(has_truncation)
        })?;
        if commits_truncation { self.change_names(|names| names.sync(None)) } else { Ok(()) }
    }

    /// Flips a bit if the verdict says so, and records where.
    fn flip(&self, handle: &Handle, offset: u64, bytes: &mut [u8], verdict: OpFault) {
        let Some((rule, draw)) = verdict.flip else { return };
        if bytes.is_empty() {
            return;
        }
        let at = (draw >> 3) as usize % bytes.len();
        let bit = draw & 7;
        bytes[at] ^= 1 << bit;
        let path = self.path(&handle.inode, None);
        self.rules.flipped(rule, format!("{path} byte {} bit {bit}", offset + at as u64));
    }

    /// Sets a file's size.
    pub(in crate::disk) fn truncate(&self, id: u64, size: u64) -> Result<()> {
        let _power = self.power();
        let inode = self.table.get(id)?;
        let file = inode.reopen(OFlag::O_RDWR)?;
        self.change(
            &inode,
            &file,
            |now| [Edit::resize(now, size)],
            || file.set_len(size).map_err(errno),
        )
    }

    /// Allocates or deallocates space.
    pub(in crate::disk) fn allocate(
        &self,
        number: u64,
        offset: u64,
        len: u64,
        mode: i32,
        verdict: OpFault,
    ) -> Result<()> {
        let power = self.power();
        let handle = self.handle(number)?;
        verdict.allow()?;
        if handle.age != *power {
            return Ok(());
        }
        // The kernel passes on only the modes that allocate, and those that write zeros.
        let (file, flags) = (handle.file()?, FallocateFlags::from_bits_retain(mode));
        let keep_size = FallocateFlags::FALLOC_FL_KEEP_SIZE;
        let edits = |size: u64| {
            let (start, end) = (offset.min(size), offset + len);
            let zeros = start..if keep_size.contains(flags) { start } else { end.min(size) };
            let after = if flags.contains(keep_size) { size } else { size.max(end) };
            [Edit::write(zeros, size, false), Edit::resize(size, after)]
        };
        self.change(&handle.inode, file, edits, || {
            let done = fallocate(file, flags, offset.cast_signed(), len.cast_signed());
            self.unsupported.watch(&format!("fallocate with mode {mode:#x}"), done)
        })
    }

    /// Syncs a file.
    pub(in crate::disk) fn sync(&self, number: u64, thread: u32, verdict: OpFault) -> Result<()> {
        let power = self.power();
        let handle = self.handle(number)?;
        self.counts.syncs.fetch_add(1, Ordering::Relaxed);
        let pages = lock(&handle.sync_ranges).remove(&thread).unwrap_or(WHOLE);
        if verdict.drops_pages && handle.age == *power {
            self.drop_pages(&handle.inode, &pages)?;
            // Only the data fails: the journal is written.
            self.change_names(|names| names.sync(None))?;
        }
        verdict.allow()?;
        if verdict.lie || handle.age != *power {
            Ok(())
        } else {
            self.commit(&handle.inode, &pages)
        }
    }

    /// Marks the dirty pages in this range as clean without writing them.
    pub(super) fn drop_pages(&self, inode: &Arc<Inode>, pages: &Range<u64>) -> Result<()> {
        let file = inode.reopen(OFlag::O_RDONLY)?;
        let dropped =
            self.update(inode, |slot| slot.as_mut().map(|it| it.drop_pages(&file, pages)));
        dropped.transpose().map(drop).map_err(errno)
    }

    /// Removes the dropped pages in this range of a file from the cache. Returns whether there were any.
    pub(in crate::disk) fn evict(&self, inode: &Arc<Inode>, range: &Range<u64>) -> Result<bool> {
        self.update(inode, |slot| match slot.as_mut().filter(|it| !it.dropped().is_empty()) {
            Some(it) => it.evict(&inode.reopen(OFlag::O_RDWR)?, range).map_err(errno),
            None => Ok(false),
        })
    }

    fn commit(&self, inode: &Arc<Inode>, pages: &Range<u64>) -> Result<()> {
        self.update(inode, |slot| slot.as_mut().map(|it| it.commit_pages(pages)));
        self.change_names(|names| names.sync(None))
    }

    /// Syncs a directory.
    pub(in crate::disk) fn sync_names(&self, dir: u64, verdict: OpFault) -> Result<()> {
        let _power = self.power();
        self.counts.syncs.fetch_add(1, Ordering::Relaxed);
        verdict.allow()?;
        if verdict.lie { Ok(()) } else { self.change_names(|names| names.sync(Some(dir))) }
    }
}

impl Handle {
    fn file(&self) -> Result<&File> {
        self.file.as_ref().ok_or(Errno::EISDIR)
    }
}

//! [`Page`]: the parameters of a node's clocks, one page of shared memory backed by a file.
//!
//! The controller writes, every process of the node reads, and a change takes effect in all of them
//! at once. A generation counts the changes, and its parity selects the slot in force; the writer
//! fills the other slot first. A reader that sees the generation change tries again. A writer that
//! dies halfway does not block readers, as it could with a sequence lock.

use std::fs::{File, OpenOptions, Permissions};
use std::io;
use std::mem::offset_of;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI64, AtomicU32, AtomicU64, Ordering, fence};

use super::due::Due;
use super::line::{CLOCKS, GENERATION, LINE, Line, MAGIC, PAGE, SKIPPED, SLOT, SLOTS};
use super::wait_kinds::{Untranslated, Waits};

/// The parameters of all clocks of a node, by clock id.
pub type Lines = [Line; CLOCKS];

const WORDS: usize = LINE / 8;
/// The offset of the token in the page.
const TOKEN: usize = 16;
/// The number of pages this process has created.
static PAGES: AtomicU32 = AtomicU32::new(0);

/// The memory layout of the page.
#[repr(C)]
struct Shared {
    magic: AtomicU64,
    generation: AtomicU64,
    /// Identifies the page in the memory of a process.
    token: AtomicU64,
    /// The [`Waits`] that the supervisor translates.
    waits: AtomicU64,
    /// One bit for each [`Untranslated`] that the supervisor has met.
    untranslated: AtomicU64,
    /// The [`Due`] of the supervisor.
    due: [AtomicI64; 2],
    /// Whether a program has given a socket a timeout.
    has_socket_timeouts: AtomicU64,
    skipped: [AtomicI64; CLOCKS],
    reserved: [AtomicI64; (SLOTS - SKIPPED) / 8 - CLOCKS],
    slots: [[[AtomicI64; WORDS]; CLOCKS]; 2],
}

const _: () = assert!(size_of::<Shared>() == PAGE && offset_of!(Shared, skipped) == SKIPPED);

/// A mapped page and the file behind it.
#[derive(Debug)]
pub struct Page {
    shared: NonNull<Shared>,
    path: PathBuf,
    /// `path` refers to this descriptor if the page has no file name.
    _file: File,
    is_writable: bool,
}

// SAFETY: only this value owns the mapping, and it is accessed through atomics only.
unsafe impl Send for Page {}
// SAFETY: as above.
unsafe impl Sync for Page {}

impl Page {
    /// Creates a page with true clocks at `path`, which must not exist. Every user may read it,
    /// because a node may run as another user than the controller.
    ///
    /// # Errors
    /// If the page cannot be created.
    pub fn create(path: &Path) -> io::Result<Page> {
        let file =
            OpenOptions::new().read(true).write(true).create_new(true).mode(0o644).open(path)?;
        // Independent of the umask.
        file.set_permissions(Permissions::from_mode(0o644))?;
        Page::fresh(file, path.canonicalize()?)
    }

    /// Creates a page without a file name, for this process and those that may access its
    /// descriptors.
    ///
    /// # Errors
    /// If the page cannot be created.
    pub fn anonymous() -> io::Result<Page> {
        use nix::sys::memfd::{MFdFlags, memfd_create};
        let file = File::from(memfd_create("danso-clock", MFdFlags::MFD_CLOEXEC)?);
        let path = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
        Page::fresh(file, path.into())
    }

    /// Maps the page of a controller, for a supervisor. That of another user is read-only.
    pub(super) fn open(path: &Path) -> io::Result<Page> {
        match OpenOptions::new().read(true).write(true).open(path) {
            Ok(file) => Page::map(file, path.to_owned(), true),
            Err(_) => Page::map(File::open(path)?, path.to_owned(), false),
        }
    }

    fn fresh(file: File, path: PathBuf) -> io::Result<Page> {
        file.set_len(PAGE as u64)?;
        let page = Page::map(file, path, true)?;
        let own = u64::from(std::process::id()) << 32;
        let count = PAGES.fetch_add(1, Ordering::Relaxed);
        page.shared().token.store(own | u64::from(count), Ordering::Relaxed);
        page.set_due(Due::NEVER);
        page.shared().magic.store(MAGIC, Ordering::Release);
        Ok(page)
    }

    fn map(file: File, path: PathBuf, is_writable: bool) -> io::Result<Page> {
        if file.metadata()?.len() != PAGE as u64 {
            return Err(io::Error::other(format!("{} is not a clock's page", path.display())));
        }
        // SAFETY: a new shared mapping at an address the kernel chooses.
        let address = unsafe {
            libc::mmap(
                std::ptr::null_mut(),
                PAGE,
                libc::PROT_READ | if is_writable { libc::PROT_WRITE } else { 0 },
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        if address == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let shared = NonNull::new(address.cast()).ok_or(io::ErrorKind::OutOfMemory)?;
        Ok(Page { shared, path, _file: file, is_writable })
    }

    /// The path of the page.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The token of this page, unique within a run.
    pub fn token(&self) -> u64 {
        self.shared().token.load(Ordering::Relaxed)
    }

    fn shared(&self) -> &Shared {
        // SAFETY: mapped as long as this value exists; every field is atomic, and every bit pattern
        // is valid for it.
        unsafe { self.shared.as_ref() }
    }

    pub(super) fn waits(&self) -> Waits {
        let number = self.shared().waits.load(Ordering::Relaxed);
        [Waits::Wall, Waits::All, Waits::Skipping]
            .into_iter()
            .find(|it| *it as u64 == number)
            .unwrap_or_default()
    }

    pub(super) fn set_waits(&mut self, waits: Waits) {
        self.shared().waits.store(waits as u64, Ordering::Relaxed);
    }

    /// Tells the controller of a wait that was not translated. Returns whether it may.
    pub(super) fn report(&self, wait: Untranslated) -> bool {
        if self.is_writable {
            self.shared().untranslated.fetch_or(1 << wait as u64, Ordering::Relaxed);
        }
        self.is_writable
    }

    pub(super) fn untranslated(&self) -> Vec<Untranslated> {
        let bits = self.shared().untranslated.load(Ordering::Relaxed);
        Untranslated::ALL.into_iter().filter(|it| bits >> *it as u64 & 1 == 1).collect()
    }

    /// The nanoseconds that the run has skipped.
    pub(super) fn skipped(&self) -> i64 {
        self.shared().skipped[libc::CLOCK_MONOTONIC as usize].load(Ordering::Acquire)
    }

    /// Sets them for these clocks.
    pub(super) fn set_skipped(&self, clocks: impl IntoIterator<Item = usize>, nanos: i64) {
        for id in clocks {
            self.shared().skipped[id].store(nanos, Ordering::Release);
        }
    }

    pub(super) fn due(&self) -> Due {
        let [earliest, latest] = self.shared().due.each_ref().map(|it| it.load(Ordering::Acquire));
        Due { earliest, latest }
    }

    pub(super) fn set_due(&self, due: Due) {
        if self.is_writable {
            self.shared().due[0].store(due.earliest, Ordering::Release);
            self.shared().due[1].store(due.latest, Ordering::Release);
        }
    }

    pub(super) fn has_socket_timeouts(&self) -> bool {
        self.shared().has_socket_timeouts.load(Ordering::Acquire) != 0
    }

    pub(super) fn note_socket_timeout(&self) {
        if self.is_writable {
            self.shared().has_socket_timeouts.store(1, Ordering::Release);
        }
    }

    /// The number of changes so far.
    pub(super) fn generation(&self) -> u64 {
        self.shared().generation.load(Ordering::Acquire)
    }

    /// The parameters in force.
    pub fn lines(&self) -> Lines {
        std::array::from_fn(|id| self.line(id))
    }

    /// Those of one clock.
    pub(super) fn line(&self, id: usize) -> Line {
        let shared = self.shared();
        loop {
            let generation = shared.generation.load(Ordering::Relaxed);
            fence(Ordering::Acquire);
            let words = &shared.slots[(generation & 1) as usize][id];
            let line = line(words.each_ref().map(|word| word.load(Ordering::Relaxed)));
            fence(Ordering::Acquire);
            if shared.generation.load(Ordering::Relaxed) == generation {
                return line;
            }
        }
    }

    /// Puts `lines` into force, in all processes at once.
    pub fn publish(&mut self, lines: &Lines) {
        self.publish_if(lines, || true);
    }

    /// Like [`Page::publish`], if `in_time` is true when only one instruction remains to be done.
    /// Returns whether it was.
    pub(super) fn publish_if(&mut self, lines: &Lines, in_time: impl FnOnce() -> bool) -> bool {
        let shared = self.shared();
        // Readers that loaded the generation before the current one may still read the slot filled
        // below, so the current generation must become visible before these writes.
        fence(Ordering::Release);
        let next = shared.generation.load(Ordering::Relaxed) + 1;
        for (to, from) in shared.slots[(next & 1) as usize].iter().zip(lines) {
            for (to, from) in to.iter().zip(words(from)) {
                to.store(from, Ordering::Relaxed);
            }
        }
        let in_time = in_time();
        if in_time {
            shared.generation.store(next, Ordering::Release);
        }
        in_time
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        // SAFETY: mapped by this value, and no reference into it can exist any more.
        unsafe { libc::munmap(self.shared.as_ptr().cast(), PAGE) };
    }
}

/// Decodes the bytes of a page, as read from the memory of a process: its token and parameters;
/// `None` if it is not such a page.
pub(super) fn decode(bytes: &[u8]) -> Option<(u64, Lines)> {
    let word = |at: usize| {
        let bytes = bytes.get(at..at + 8)?;
        Some(i64::from_le_bytes(bytes.try_into().ok()?))
    };
    if word(0)?.cast_unsigned() != MAGIC {
        return None;
    }
    let slot = SLOTS + (word(GENERATION)? & 1) as usize * SLOT;
    let mut lines = Lines::default();
    for (id, to) in lines.iter_mut().enumerate() {
        let mut read = [0; WORDS];
        for (index, value) in read.iter_mut().enumerate() {
            *value = word(slot + id * LINE + index * 8)?;
        }
        *to = line(read);
    }
    Some((word(TOKEN)?.cast_unsigned(), lines))
}

fn line(words: [i64; WORDS]) -> Line {
    let [anchor, offset, rate, before, slew, slew_for, from, every, by, spare @ ..] = words;
    let (strobe_from, strobe_every, strobe_by) = (from, every, by);
    Line {
        anchor,
        offset,
        rate,
        before,
        slew,
        slew_for,
        strobe_from,
        strobe_every,
        strobe_by,
        spare,
    }
}

fn words(line: &Line) -> [i64; WORDS] {
    let mut words = [0; WORDS];
    words[..9].copy_from_slice(&[
        line.anchor,
        line.offset,
        line.rate,
        line.before,
        line.slew,
        line.slew_for,
        line.strobe_from,
        line.strobe_every,
        line.strobe_by,
    ]);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_published_is_read_back_from_memory_and_from_the_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("clock");
        let mut page = Page::create(&path).unwrap();
        assert_eq!(page.lines(), Lines::default());
        for offset in [1, -2, 3] {
            let mut lines = Lines::default();
            lines[11] = Line { offset, strobe_by: 9, ..Line::default() };
            page.publish(&lines);
            assert!(!page.publish_if(&Lines::default(), || false));
            assert_eq!(page.lines(), lines);
            assert_eq!(decode(&std::fs::read(&path).unwrap()), Some((page.token(), lines)));
        }
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o644);
        assert!(Page::create(&path).is_err(), "somebody else's page is left alone");
        assert_eq!(decode(&[0; PAGE]), None);
    }
}

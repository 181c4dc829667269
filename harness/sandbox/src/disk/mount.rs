//! [`Mounted`]: the store as a FUSE file system.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fuser::{
    Errno, FallocateFlags, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation,
    INodeNo, InitFlags, IoctlFlags, KernelConfig, LockOwner, Mode, OpenFlags, RenameFlags,
    ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyIoctl,
    ReplyOpen, ReplyStatfs, ReplyWrite, ReplyXattr, Request, SecurityContext, SetAttr, WriteFlags,
    XattrFlags,
};

use super::attributes::{attr, file_type, spec, type_bits};
use super::delay_queue::DelayQueue;
use super::entries::DIRECTORY_TTL;
use super::rules::{Op, OpFault};
use super::store::{NewEntry, Opened, Owner, Store, WriteMode};

/// How long the kernel may cache attributes; a power failure invalidates them.
const ATTR_TTL: Duration = Duration::from_secs(1);
/// The kernel's limit for the value of an extended attribute, and for the list of their names.
const MAX_XATTR_BYTES: usize = 64 << 10;

/// The file system.
pub(super) struct Mounted {
    pub(super) store: Arc<Store>,
    pub(super) later: DelayQueue,
    /// Whether the kernel supports memory maps of files that bypass the page cache.
    direct: AtomicBool,
    /// The main thread of the helper.
    own_thread: u32,
}

/// Unwraps a result; on an error, sends the error as the reply and returns.
macro_rules! give {
    ($reply:ident, $result:expr) => {
        match $result {
            Ok(value) => value,
            Err(error) => return $reply.error(Errno::from_i32(error as i32)),
        }
    };
}

impl Mounted {
    pub(super) fn new(store: Arc<Store>, later: DelayQueue) -> Mounted {
        Mounted { store, later, direct: AtomicBool::new(false), own_thread: std::process::id() }
    }

    /// Runs the job now, or after the delay that the rules impose.
    fn run(&self, verdict: OpFault, job: impl FnOnce(&Store) + Send + 'static) {
        if verdict.delay.is_zero() {
            return job(&self.store);
        }
        let store = self.store.clone();
        self.later.after(verdict.delay, Box::new(move || job(&store)));
    }

    fn direct(&self) -> bool {
        self.direct.load(Ordering::Relaxed)
    }

    /// Creates a directory entry.
    fn make(
        &self,
        owner: fuser::Owner,
        dir: INodeNo,
        name: &OsStr,
        new: NewEntry,
        reply: ReplyEntry,
    ) {
        let verdict = self.store.fault_for(Op::Create, dir.0, Some(name));
        let (owner, name) = (Owner::from(owner), name.to_owned());
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            let (id, stat) = give!(reply, store.make(dir.0, &name, &new, owner));
            entry(store, dir, &name, &attr(id, &stat), reply);
        });
    }

    /// Creates a regular file, and opens it. That of `O_TMPFILE` has no name.
    fn make_file(
        &self,
        owner: fuser::Owner,
        dir: INodeNo,
        name: Option<OsString>,
        mode: Mode,
        flags: OpenFlags,
        reply: ReplyCreate,
    ) {
        let (direct, owner, mode) = (self.direct(), Owner::from(owner), u32::from(mode.bits()));
        let verdict = self.store.fault_for(Op::Create, dir.0, name.as_deref());
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            let made = match name {
                Some(name) => store.create(dir.0, &name, mode, flags.0, direct, owner),
                None => store.create_unnamed(dir.0, mode, direct, owner),
            };
            let (id, stat, opened) = give!(reply, made);
            let (attr, handle) = (attr(id, &stat), FileHandle(opened.handle));
            // This reply has only one timeout for names and attributes.
            reply.created(&Duration::ZERO, &attr, Generation(0), handle, how(opened));
        });
    }

    /// No fault applies to the calls with which the helper itself syncs the disk.
    fn unless_own(&self, request: &Request, fault: impl FnOnce() -> OpFault) -> OpFault {
        if request.pid() == self.own_thread { OpFault::default() } else { fault() }
    }

    fn read_xattr(&self, id: INodeNo, name: Option<&OsStr>, size: u32, reply: ReplyXattr) {
        // A size of 0 asks only for the length.
        let mut buffer = vec![0; if size == 0 { MAX_XATTR_BYTES } else { size as usize }];
        let length = give!(reply, self.store.read_xattr(id.0, name, &mut buffer));
        if size == 0 { reply.size(length as u32) } else { reply.data(&buffer[..length]) }
    }

    fn write_xattr(
        &self,
        id: INodeNo,
        name: &OsStr,
        value: Option<&[u8]>,
        flags: i32,
        reply: ReplyEmpty,
    ) {
        let verdict = self.store.fault_for(Op::Change, id.0, None);
        let (name, value) = (name.to_owned(), value.map(<[u8]>::to_vec));
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            give!(reply, store.write_xattr(id.0, &name, value.as_deref(), flags));
            reply.ok();
        });
    }

    fn remove(&self, dir: INodeNo, name: &OsStr, directory: bool, reply: ReplyEmpty) {
        let verdict = self.store.fault_for(Op::Remove, dir.0, Some(name));
        let name = name.to_owned();
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            give!(reply, store.remove(dir.0, &name, directory));
            reply.ok();
        });
    }
}

impl Filesystem for Mounted {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> std::io::Result<()> {
        let mapped = config.add_capabilities(InitFlags::FUSE_DIRECT_IO_ALLOW_MMAP).is_ok();
        self.direct.store(mapped, Ordering::Relaxed);
        // Optional: without it, directory operations are merely slower.
        let _ = config.add_capabilities(InitFlags::FUSE_PARALLEL_DIROPS);
        // Optional: without it, the kernel asks for `security.capability` before every write.
        let _ = config.add_capabilities(InitFlags::FUSE_HANDLE_KILLPRIV_V2);
        // With it, the parts of a direct write could be reordered, and a short write would fail with `EIO`.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let (id, stat) = give!(reply, self.store.lookup(dir.0, name));
        entry(&self.store, dir, name, &attr(id, &stat), reply);
    }

    fn forget(&self, _: &Request, id: INodeNo, lookups: u64) {
        self.store.forget(id.0, lookups);
    }

    fn getattr(&self, _: &Request, id: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        let stat = give!(reply, self.store.stat(id.0));
        reply.attr(&ATTR_TTL, &attr(id.0, &stat));
    }

    fn setattr(
        &self,
        request: &Request,
        id: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        _: bool,
        reply: ReplyAttr,
    ) {
        let SetAttr { mode, uid: user, gid: group, size, atime: access, mtime: change, .. } =
            changes;
        let mode = mode.map(|mode| u32::from(mode.bits()));
        let op = if size.is_some() { Op::Truncate } else { Op::Change };
        let verdict = self.store.fault_for(op, id.0, None);
        let is_root = request.uid() == Some(0);
        let times = (access.is_some() || change.is_some()).then(|| (spec(access), spec(change)));
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            give!(reply, store.alter(id.0, mode, (user, group), times));
            if let Some(size) = size {
                give!(reply, store.truncate(id.0, size));
                if !is_root {
                    give!(reply, store.drop_privileges(id.0));
                }
            }
            let stat = give!(reply, store.stat(id.0));
            reply.attr(&ATTR_TTL, &attr(id.0, &stat));
        });
    }

    fn readlink(&self, _: &Request, id: INodeNo, reply: ReplyData) {
        let target = give!(reply, self.store.target(id.0));
        reply.data(target.as_encoded_bytes());
    }

    fn mknod(
        &self,
        _: &Request,
        dir: INodeNo,
        name: &OsStr,
        kind: FileType,
        mode: Mode,
        _: Mode,
        _: u32,
        owner: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let mode = type_bits(kind).bits() | u32::from(mode.bits());
        self.make(owner, dir, name, NewEntry::Node(mode), reply);
    }

    fn mkdir(
        &self,
        _: &Request,
        dir: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        owner: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        self.make(owner, dir, name, NewEntry::Directory(mode.bits().into()), reply);
    }

    fn symlink(
        &self,
        _: &Request,
        dir: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        self.make(owner, dir, name, NewEntry::Link(target.as_os_str().to_owned()), reply);
    }

    fn unlink(&self, _: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.remove(dir, name, false, reply);
    }

    fn rmdir(&self, _: &Request, dir: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.remove(dir, name, true, reply);
    }

    fn rename(
        &self,
        _: &Request,
        dir: INodeNo,
        name: &OsStr,
        new_dir: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<fuser::Owner>,
        reply: ReplyEmpty,
    ) {
        let verdict = self.store.fault_for(Op::Rename, new_dir.0, Some(new_name));
        let (name, new_name) = (name.to_owned(), new_name.to_owned());
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            let (from, to) = ((dir.0, name.as_os_str()), (new_dir.0, new_name.as_os_str()));
            give!(reply, store.rename(from, to, flags.bits()));
            reply.ok();
        });
    }

    fn link(&self, _: &Request, id: INodeNo, dir: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let verdict = self.store.fault_for(Op::Create, dir.0, Some(name));
        let name = name.to_owned();
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            let (id, stat) = give!(reply, store.link(id.0, dir.0, &name));
            entry(store, dir, &name, &attr(id, &stat), reply);
        });
    }

    fn open(&self, request: &Request, id: INodeNo, flags: OpenFlags, _: bool, reply: ReplyOpen) {
        let direct = self.direct();
        let writing = flags.0 & libc::O_ACCMODE != libc::O_RDONLY;
        let verdict = self.unless_own(request, || self.store.fault_for_open(id.0, writing));
        self.run(verdict, move |store| {
            give!(reply, verdict.allow());
            let opened = give!(reply, store.open(id.0, flags.0, direct));
            reply.opened(FileHandle(opened.handle), how(opened));
        });
    }

    fn create(
        &self,
        _: &Request,
        dir: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        flags: OpenFlags,
        _: bool,
        owner: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        self.make_file(owner, dir, Some(name.to_owned()), mode, flags, reply);
    }

    fn tmpfile(
        &self,
        _: &Request,
        dir: INodeNo,
        mode: Mode,
        _: Mode,
        flags: OpenFlags,
        _: bool,
        owner: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        self.make_file(owner, dir, None, mode, flags, reply);
    }

    fn read(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let verdict = self.store.fault_for_handle(Op::Read, handle.0, 0);
        self.run(verdict, move |store| {
            let bytes = give!(reply, store.read(handle.0, offset, size, flags.0, verdict));
            reply.data(&bytes);
        });
    }

    fn write(
        &self,
        request: &Request,
        id: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
        kind: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        if kind.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID) {
            give!(reply, self.store.drop_privileges(id.0));
        }
        let mode = WriteMode {
            flags: flags.0,
            thread: request.pid(),
            is_mapped: kind.contains(WriteFlags::FUSE_WRITE_CACHE),
        };
        let data = &data[..give!(reply, self.store.accepted(handle.0, offset, data.len(), mode))];
        let end = offset + data.len() as u64;
        let verdict = self.store.fault_for_handle(Op::Write, handle.0, end);
        let write = move |store: &Store, data: &[u8], reply: ReplyWrite| {
            give!(reply, store.write(handle.0, offset, data, mode, verdict));
            reply.written(data.len() as u32);
        };
        if verdict.delay.is_zero() {
            return write(&self.store, data, reply);
        }
        let data = data.to_vec();
        self.run(verdict, move |store| write(store, &data, reply));
    }

    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        // Closing needs no action here; after this reply the kernel stops sending flush requests.
        reply.error(Errno::ENOSYS);
    }

    fn release(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        self.store.release(handle.0);
        reply.ok();
    }

    fn fsync(&self, request: &Request, _: INodeNo, handle: FileHandle, _: bool, reply: ReplyEmpty) {
        let verdict =
            self.unless_own(request, || self.store.fault_for_handle(Op::Sync, handle.0, 0));
        let thread = request.pid();
        self.run(verdict, move |store| {
            give!(reply, store.sync(handle.0, thread, verdict));
            reply.ok();
        });
    }

    fn fsyncdir(&self, _: &Request, id: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        let verdict = self.store.fault_for(Op::Sync, id.0, None);
        self.run(verdict, move |store| {
            give!(reply, store.sync_names(id.0, verdict));
            reply.ok();
        });
    }

    fn opendir(&self, _: &Request, id: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let handle = give!(reply, self.store.open_dir(id.0));
        reply.opened(FileHandle(handle), FopenFlags::empty());
    }

    fn readdir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let entries = give!(reply, self.store.list(handle.0, offset));
        for (next, entry) in (offset + 1..).zip(entries) {
            if reply.add(INodeNo(entry.id), next, file_type(entry.kind), &entry.name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.store.release(handle.0);
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let free_space = give!(reply, self.store.free_space());
        let free = if self.store.rules.full() { 0 } else { 1 };
        reply.statfs(
            free_space.blocks(),
            free_space.blocks_free() * free,
            free_space.blocks_available() * free,
            free_space.files(),
            free_space.files_free(),
            free_space.block_size() as u32,
            free_space.name_max() as u32,
            free_space.fragment_size() as u32,
        );
    }

    fn getxattr(&self, _: &Request, id: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        self.read_xattr(id, Some(name), size, reply);
    }

    fn listxattr(&self, _: &Request, id: INodeNo, size: u32, reply: ReplyXattr) {
        self.read_xattr(id, None, size, reply);
    }

    fn setxattr(
        &self,
        _: &Request,
        id: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _: u32,
        _: bool,
        reply: ReplyEmpty,
    ) {
        self.write_xattr(id, name, Some(value), flags.bits(), reply);
    }

    fn removexattr(&self, _: &Request, id: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.write_xattr(id, name, None, 0, reply);
    }

    fn ioctl(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        _: IoctlFlags,
        command: u32,
        _: &[u8],
        _: u32,
        reply: ReplyIoctl,
    ) {
        self.store.unsupported.ioctl(command);
        reply.error(Errno::ENOTTY);
    }

    fn fallocate(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        len: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        let verdict = self.store.fault_for_handle(Op::Write, handle.0, offset + len);
        self.run(verdict, move |store| {
            give!(reply, store.allocate(handle.0, offset, len, mode.bits(), verdict));
            reply.ok();
        });
    }
}

fn entry(store: &Store, dir: INodeNo, name: &OsStr, attr: &FileAttr, reply: ReplyEntry) {
    let mut ttl = Duration::ZERO;
    if attr.kind == FileType::Directory {
        store.cached.add(dir.0, name);
        ttl = DIRECTORY_TTL;
    }
    reply.entry_with_ttls(&ATTR_TTL, &ttl, attr, Generation(0));
}

fn how(opened: Opened) -> FopenFlags {
    if opened.direct { FopenFlags::FOPEN_DIRECT_IO } else { FopenFlags::empty() }
}

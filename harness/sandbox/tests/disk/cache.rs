//! Syncs of ranges, and reads that bypass the cache after a failed sync.

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};

use danso_sandbox::disk::{DiskFault, Keep, Op, PageCache};

use crate::inside::Bench;
use crate::rules::rule;

const PAGE: usize = 4096;

/// Writes one page without a sync, and then more than one request of FUSE holds with one.
const WRITES: &str = "
import ctypes, mmap, os, sys
# Not every build of Python has pwritev2 and its flags.
opened, written = (eval(text, vars(os), {'RWF_DSYNC': 2}) for text in sys.argv[1:3])
os.pwrite(os.open('f', os.O_RDWR), b'u', 0)
file, data = os.open('f', os.O_RDWR | opened), mmap.mmap(-1, 3 << 20)
data.write(b's' * len(data))
iovec = (ctypes.c_size_t * 2)(ctypes.addressof(ctypes.c_char.from_buffer(data)), len(data))
assert ctypes.CDLL(None).pwritev2(file, iovec, 1, ctypes.c_int64(8192), written) == len(data)
if sys.argv[3] == 'true':
    os.fdatasync(file)
";

#[test]
fn a_synchronous_write_makes_only_its_range_durable() {
    let Some(bench) = Bench::new() else { return };
    for [opened, written] in [
        ["O_DSYNC", "0"],
        ["O_SYNC", "0"],
        ["O_DSYNC|O_DIRECT", "0"],
        ["0", "RWF_DSYNC"],
        ["O_DIRECT", "RWF_DSYNC"],
    ] {
        for (syncs, first) in [("false", b'-'), ("true", b'u')] {
            bench.reset(|root| fs::write(root.join("f"), "-").unwrap());
            let status = bench.command("python3", &["-c", WRITES, opened, written, syncs]).status();
            assert!(status.unwrap().success());
            bench.disk.crash(Keep::default(), 1).unwrap();
            let bytes = fs::read(bench.data.join("f")).unwrap();
            let synced = bytes.iter().filter(|byte| **byte == b's').count();
            assert_eq!((bytes[0], synced), (first, 3 << 20), "{opened} {written} {syncs}");
        }
    }
}

#[test]
fn only_the_cache_has_dropped_pages() {
    let Some(bench) = Bench::new() else { return };
    let path = bench.data.join("f");
    let read = |flags| {
        bench.inside(|_| {
            let mut bytes = [0; 2 * PAGE];
            let file = OpenOptions::new().read(true).custom_flags(flags).open(&path).unwrap();
            file.read_exact_at(&mut bytes, 0).unwrap();
            [bytes[0], bytes[PAGE]]
        })
    };
    for (cache, expected) in
        [(PageCache::Linux, [[1, 1], [2, 2], [2, 1]]), (PageCache::UnseenEvictions, [[1, 1]; 3])]
    {
        bench.disk.set_cache(cache).unwrap();
        bench.reset(|_| fs::write(&path, [1; 2 * PAGE]).unwrap());
        let failure = bench.disk.add(rule(DiskFault::DropPages(libc::EIO), &[Op::Sync], &[]));
        bench.inside(|_| {
            let file = File::options().write(true).open(&path).unwrap();
            file.write_all_at(&[2; 2 * PAGE], 0).unwrap();
            file.sync_all().unwrap_err();
        });
        bench.disk.lift(failure.unwrap()).unwrap();
        let (direct, cached) = (read(libc::O_DIRECT), read(0));
        bench.disk.evict(fs::metadata(&path).unwrap().ino(), 1..u64::MAX).unwrap();
        assert_eq!([direct, cached, read(0)], expected, "{cache:?}");
    }
}

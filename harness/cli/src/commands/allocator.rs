//! Settings of the C library's allocator.

/// Keeps glibc from returning freed memory to the kernel after every object that is checked: the
/// page faults of the next one would take a sixth of its time. Call it before threads are started.
pub(super) fn keep_freed_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        use nix::libc::{M_MMAP_THRESHOLD, M_TRIM_THRESHOLD, mallopt};

        // Setting either one turns off the dynamic adjustment of both (see mallopt(3)), so these
        // are the highest values which that would reach.
        for (parameter, bytes) in [(M_MMAP_THRESHOLD, 32 << 20), (M_TRIM_THRESHOLD, 64 << 20)] {
            // SAFETY: the call takes no pointers, and no other thread allocates yet. If glibc
            // rejects a value, it keeps its default, which is only slower.
            unsafe { mallopt(parameter, bytes) };
        }
    }
}

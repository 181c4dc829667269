//! The library that is preloaded where processes may not be patched: it overrides the C library's
//! clock functions and makes the system calls itself, so that it does not depend on the C library
//! being initialised. Uses `core` only. Built by `build.rs`, by the same compiler as everything
//! else.

#![no_std]

#[path = "../line.rs"]
#[allow(dead_code, reason = "the controller needs more of it")]
mod line;

use core::ffi::{c_char, c_int, c_long, c_void};
use core::ptr::{null, null_mut};
use core::sync::atomic::{AtomicI64, AtomicPtr, AtomicU64, Ordering, fence};

use line::{CLOCKS, GENERATION, LINE, Line, MAGIC, PAGE, SLOT, SLOTS};

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {
        core::hint::spin_loop();
    }
}

unsafe extern "C" {
    static environ: *const *const c_char;
    fn __errno_location() -> *mut c_int;
}

#[repr(C)]
#[derive(Clone, Copy)]
struct Timespec {
    seconds: i64,
    nanoseconds: i64,
}

#[repr(C)]
struct Timeval {
    seconds: i64,
    microseconds: i64,
}

/// The number of a system call on this processor.
const fn number(x86_64: c_long, aarch64: c_long) -> c_long {
    if cfg!(target_arch = "x86_64") { x86_64 } else { aarch64 }
}

const OPENAT: c_long = number(257, 56);
const CLOSE: c_long = number(3, 57);
const MMAP: c_long = number(9, 222);
const GETTIMEOFDAY: c_long = number(96, 169);
const CLOCK_GETTIME: c_long = number(228, 113);
const AT_FDCWD: c_long = -100;
const O_CLOEXEC: c_long = 0o2_000_000;
const PROT_READ: c_long = 1;
const MAP_SHARED: c_long = 1;
const NANOS: i64 = 1_000_000_000;

/// The page, once it is mapped.
static MAPPED: AtomicPtr<u8> = AtomicPtr::new(null_mut());

/// # Safety
/// The requirements of the system call apply.
unsafe fn system_call(number: c_long, args: [c_long; 6]) -> c_long {
    let result;
    // SAFETY: this follows the kernel's calling convention; the caller is responsible for the
    // effects of the arguments.
    unsafe {
        #[cfg(target_arch = "aarch64")]
        core::arch::asm!(
            "svc #0",
            in("x8") number,
            inlateout("x0") args[0] => result,
            in("x1") args[1],
            in("x2") args[2],
            in("x3") args[3],
            in("x4") args[4],
            in("x5") args[5],
            options(nostack),
        );
        #[cfg(target_arch = "x86_64")]
        core::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") args[0],
            in("rsi") args[1],
            in("rdx") args[2],
            in("r10") args[3],
            in("r8") args[4],
            in("r9") args[5],
            lateout("rcx") _,
            lateout("r11") _,
            options(nostack),
        );
    }
    result
}

/// The value of `DANSO_CLOCK`, terminated by a zero.
fn path() -> *const c_char {
    const NAME: &[u8] = b"DANSO_CLOCK=";
    // SAFETY: the C library keeps a null-terminated list of zero-terminated strings there, and the
    // comparison stops at the final zero of a string.
    unsafe {
        let mut entry = environ;
        while !entry.is_null() && !(*entry).is_null() {
            let text = *entry;
            let mut same = 0;
            while same < NAME.len() && *text.add(same) as u8 == NAME[same] {
                same += 1;
            }
            if same == NAME.len() {
                return text.add(same);
            }
            entry = entry.add(1);
        }
    }
    null()
}

/// The page; the first call maps it. Null if there is none.
fn page() -> *mut u8 {
    let mapped = MAPPED.load(Ordering::Acquire);
    if !mapped.is_null() {
        return mapped;
    }
    let path = path();
    if path.is_null() {
        return null_mut();
    }
    // SAFETY: this opens a file, maps it at an address the kernel chooses, and closes it again.
    unsafe {
        let file = system_call(OPENAT, [AT_FDCWD, path as c_long, O_CLOEXEC, 0, 0, 0]);
        if file < 0 {
            return null_mut();
        }
        let at = system_call(MMAP, [0, PAGE as c_long, PROT_READ, MAP_SHARED, file, 0]);
        system_call(CLOSE, [file, 0, 0, 0, 0, 0]);
        if (-4095..0).contains(&at) {
            return null_mut();
        }
        let at = at as *mut u8;
        if word(at, 0) as u64 != MAGIC {
            return null_mut();
        }
        // Two threads may both map it, at most once in the lifetime of a process.
        MAPPED.store(at, Ordering::Release);
        at
    }
}

/// Called by the loader, so that the page is mapped before the program starts, and is visible in
/// its mappings.
#[used]
#[unsafe(link_section = ".init_array")]
static BEGIN: extern "C" fn() = begin;

extern "C" fn begin() {
    page();
}

/// # Safety
/// `at` is a multiple of 8 within the page.
unsafe fn word(page: *mut u8, at: usize) -> i64 {
    // SAFETY: within a mapping that is never unmapped, and aligned.
    unsafe { (*page.add(at).cast::<AtomicI64>()).load(Ordering::Relaxed) }
}

/// The reading of a clock, or the kernel's error number.
fn read(clock: c_int) -> Result<Timespec, c_int> {
    let page = page();
    loop {
        let generation = if page.is_null() {
            0
        } else {
            // SAFETY: as in `word`.
            unsafe { (*page.add(GENERATION).cast::<AtomicU64>()).load(Ordering::Acquire) }
        };
        let mut time = Timespec { seconds: 0, nanoseconds: 0 };
        // SAFETY: the kernel writes one timespec.
        let result = unsafe {
            let to = (&raw mut time) as c_long;
            system_call(CLOCK_GETTIME, [c_long::from(clock), to, 0, 0, 0, 0])
        };
        if result < 0 {
            return Err(-result as c_int);
        }
        let Some(id) = usize::try_from(clock).ok().filter(|id| *id < CLOCKS) else {
            return Ok(time);
        };
        if page.is_null() {
            return Ok(time);
        }
        let at = SLOTS + (generation & 1) as usize * SLOT + id * LINE;
        // SAFETY: every field lies within the page.
        let field = |index: usize| unsafe { word(page, at + index * 8) };
        let line = Line {
            anchor: field(0),
            offset: field(1),
            rate: field(2),
            before: field(3),
            slew: field(4),
            slew_for: field(5),
            strobe_from: field(6),
            strobe_every: field(7),
            strobe_by: field(8),
            spare: [0; 7],
        };
        fence(Ordering::Acquire);
        // SAFETY: as above.
        let again = unsafe { (*page.add(GENERATION).cast::<AtomicU64>()).load(Ordering::Relaxed) };
        if again == generation {
            let ns = line.at(time.seconds.wrapping_mul(NANOS).wrapping_add(time.nanoseconds));
            return Ok(Timespec { seconds: ns / NANOS, nanoseconds: ns % NANOS });
        }
    }
}

/// See clock_gettime(2).
///
/// # Safety
/// The requirements of the C function apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: c_int, to: *mut c_void) -> c_int {
    match read(clock) {
        Ok(time) => {
            // SAFETY: the caller guarantees that the pointer is valid.
            unsafe { to.cast::<Timespec>().write(time) };
            0
        }
        Err(errno) => {
            // SAFETY: the C library returns a valid pointer for this thread.
            unsafe { *__errno_location() = errno };
            -1
        }
    }
}

/// See gettimeofday(2).
///
/// # Safety
/// The requirements of the C function apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gettimeofday(to: *mut c_void, zone: *mut c_void) -> c_int {
    if !zone.is_null() {
        // SAFETY: this writes only the time zone, and the caller guarantees that its pointer is
        // valid.
        unsafe { system_call(GETTIMEOFDAY, [0, zone as c_long, 0, 0, 0, 0]) };
    }
    if !to.is_null()
        && let Ok(time) = read(0)
    {
        let time = Timeval { seconds: time.seconds, microseconds: time.nanoseconds / 1000 };
        // SAFETY: the caller guarantees that the pointer is valid.
        unsafe { to.cast::<Timeval>().write(time) };
    }
    0
}

/// See time(2).
///
/// # Safety
/// The requirements of the C function apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn time(to: *mut i64) -> i64 {
    let seconds = read(0).map_or(0, |time| time.seconds);
    if !to.is_null() {
        // SAFETY: the caller guarantees that the pointer is valid.
        unsafe { to.write(seconds) };
    }
    seconds
}

/// See timespec_get(3).
///
/// # Safety
/// The requirements of the C function apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn timespec_get(to: *mut c_void, base: c_int) -> c_int {
    const TIME_UTC: c_int = 1;
    match read(0) {
        Ok(time) if base == TIME_UTC => {
            // SAFETY: the caller guarantees that the pointer is valid.
            unsafe { to.cast::<Timespec>().write(time) };
            base
        }
        _ => 0,
    }
}

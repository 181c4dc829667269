//! [`patch`]: injects the shim between a process and the kernel's clocks.
//!
//! At the stop after `execve` a process has one thread and has not executed an instruction.
//! Programs in all languages read the time from the vDSO, at an address that the kernel passed to
//! them. *Relocating* moves the vDSO with its data to another address and places a copy of the
//! image at the old address, in which all functions jump to the shim or to the moved originals.
//! Where the kernel does not allow the move, *in place* overwrites the entries of the clock
//! functions, and the shim makes real system calls: seven times slower, otherwise the same.
//!
//! System calls made without the vDSO are not affected.

use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::arch::{self, GADGET, Shim};
use super::elf::{self, Function};
use super::error::PatchError;
use super::line::MAGIC;
use super::skew::now;
use super::tracee::Tracee;

/// The size of the shim and of the parameters. A page of the machine may be larger.
const PAGE: u64 = 4096;
/// The offset in the shim's page that holds the path of the parameter page while it is being
/// opened.
const PATH_AT: usize = 2048;
const READ_EXEC: u64 = (libc::PROT_READ | libc::PROT_EXEC) as u64;
const PRIVATE: u64 = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS) as u64;
const FIXED: u64 = libc::MAP_FIXED as u64;
const NO_FILE: u64 = u64::MAX;

/// The method by which a process is patched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// Its vDSO was moved.
    Relocate,
    /// Its vDSO was overwritten.
    InPlace,
}

/// A mapping created by the kernel.
struct Mapping {
    start: u64,
    end: u64,
    name: String,
}

/// The addresses of the injected code in a process.
pub(super) struct Patched {
    pub(super) method: Method,
    /// The entry of `clock_gettime` that programs call.
    clock_gettime: u64,
    breakpoint: u64,
}

/// Gives a process the clocks of the page at `page`, an absolute path, with the best method that
/// works and is not better than `best`. The process must have been stopped right after `execve`, by
/// this thread, and stays stopped.
///
/// # Errors
/// The reason why it cannot be patched. Unless it is [`PatchError::Broken`], the process can
/// continue, with true clocks.
pub fn patch(pid: Pid, page: &Path, best: Method) -> Result<Method, PatchError> {
    let mut tracee = Tracee::new(pid)?;
    let patched = patch_by(&mut tracee, page, best);
    finish(tracee, patched).map(|p| p.method)
}

/// The answer of a process asked for the time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answer {
    pub(super) method: Method,
    /// The reading of its clock, in nanoseconds.
    pub(super) reading: i64,
    /// The reading of the true clock just before.
    pub(super) asked: i64,
}

/// Like [`patch`], and then calls `clock_gettime` in the patched process for this clock id.
pub(super) fn patch_and_ask(
    pid: Pid,
    page: &Path,
    best: Method,
    clock: libc::clockid_t,
) -> Result<Answer, PatchError> {
    let mut tracee = Tracee::new(pid)?;
    let asked = patch_by(&mut tracee, page, best).and_then(|patched| {
        let asked = now(clock);
        let reading = ask(&mut tracee, &patched, clock)?;
        Ok(Answer { method: patched.method, reading, asked })
    });
    finish(tracee, asked)
}

/// Restores the registers, whether or not patching succeeded.
fn finish<T>(tracee: Tracee, result: Result<T, PatchError>) -> Result<T, PatchError> {
    let released = tracee.release();
    let result = result?;
    released.map(|()| result)
}

/// Lets a patched process continue. A process left half patched is killed instead.
///
/// # Errors
/// If the process cannot be released.
pub(super) fn detach(pid: Pid, result: &Result<Method, PatchError>) -> Result<(), PatchError> {
    if let Err(PatchError::Broken { .. }) = result {
        let _ = nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGKILL);
    }
    match ptrace::detach(pid, None) {
        Ok(()) | Err(nix::errno::Errno::ESRCH) => Ok(()),
        Err(error) => Err(PatchError::new(pid, "detaching from it", error)),
    }
}

fn ask(tracee: &mut Tracee, patched: &Patched, clock: libc::clockid_t) -> Result<i64, PatchError> {
    let (entry, back) = (patched.clock_gettime, patched.breakpoint);
    let (result, at) = tracee.call(entry, back, |at| [clock.cast_unsigned().into(), at])?;
    if result as u32 != 0 {
        return Err(PatchError::Unfit(format!("its clock {clock} answers {result}")));
    }
    let bytes = tracee.read(at, 16)?;
    let word = |at: usize| {
        let mut word = [0; 8];
        word.copy_from_slice(&bytes[at..at + 8]);
        i64::from_le_bytes(word)
    };
    Ok(word(0).wrapping_mul(1_000_000_000).wrapping_add(word(8)))
}

fn patch_by(tracee: &mut Tracee, page: &Path, best: Method) -> Result<Patched, PatchError> {
    let shim = arch::shim()?;
    let mappings = kernel_mappings(tracee)?;
    let vdso = mappings.iter().find(|m| m.name == "[vdso]");
    let vdso = vdso.ok_or_else(|| PatchError::Unfit("it has no vDSO".to_owned()))?;
    let image = tracee.read(vdso.start, (vdso.end - vdso.start) as usize)?;
    let functions = elf::functions(&image).map_err(PatchError::Unfit)?;
    let found = (0..image.len())
        .step_by(arch::INSTRUCTION_ALIGNMENT)
        .find(|at| image[*at..].starts_with(GADGET));
    let found =
        found.ok_or_else(|| PatchError::Unfit("its vDSO makes no system call".to_owned()))?;
    // The program's own code is not modified.
    let gadget = vdso.start + found as u64;
    let work = Patcher {
        shim: &shim,
        mappings: &mappings,
        vdso,
        image: &image,
        functions: &functions,
        gadget,
    };
    if best == Method::Relocate {
        match work.relocate(tracee, page) {
            Err(PatchError::Refused { step: MOVE_STEP, .. }) => {}
            result => return result,
        }
    }
    work.in_place(tracee, page)
}

/// The step that may fail while the other method can still work.
const MOVE_STEP: &str = "moving the vDSO";

struct Patcher<'a> {
    shim: &'a Shim,
    mappings: &'a [Mapping],
    vdso: &'a Mapping,
    image: &'a [u8],
    functions: &'a [Function],
    gadget: u64,
}

impl Patcher<'_> {
    fn relocate(&self, tracee: &mut Tracee, page: &Path) -> Result<Patched, PatchError> {
        let low = self.low();
        let span = self.vdso.end - low;
        let region = self.region(tracee, span)?;
        let moved = |address: u64| region + (address - low);
        let original = |name| self.function(name).map(|f| moved(self.vdso.start) + f.offset);
        let shim_at = region + span + page_size() - PAGE;
        let image = match self.copy_image(shim_at, moved(self.vdso.start)) {
            Ok(image) => image,
            Err(error) => {
                self.forget(tracee, region, span)?;
                return Err(PatchError::Refused {
                    step: MOVE_STEP,
                    error: std::io::Error::other(error),
                });
            }
        };
        let mapped = self
            .write_shim(tracee, shim_at, original("clock_gettime"), original("gettimeofday"))
            .and_then(|()| self.map_page(tracee, shim_at, page));
        if let Err(error) = mapped {
            self.forget(tracee, region, span)?;
            return Err(error);
        }
        let gadget = shim_at + self.shim.gadget;
        for (index, mapping) in self.mappings.iter().enumerate() {
            let length = mapping.end - mapping.start;
            let flags = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;
            let args = [mapping.start, length, length, flags, moved(mapping.start), 0];
            match tracee.system_call(gadget, MOVE_STEP, libc::SYS_mremap, args) {
                Ok(_) => {}
                Err(error @ PatchError::Gone(_)) => return Err(error),
                // No mapping has moved yet: unmapping the region reverts everything.
                Err(error) if index == 0 => {
                    self.forget(tracee, region, span)?;
                    return Err(error);
                }
                Err(error) => return Err(broken(tracee, &error)),
            }
        }
        let args = [self.vdso.start, image.len() as u64, READ_EXEC, PRIVATE | FIXED, NO_FILE, 0];
        tracee
            .system_call(gadget, "the copy of the vDSO", libc::SYS_mmap, args)
            .and_then(|_| tracee.write(self.vdso.start, &image))
            .map_err(|error| broken(tracee, &error))?;
        self.patched(Method::Relocate, shim_at)
    }

    /// The copy of the vDSO for its old address; its functions jump to the shim or to the originals.
    fn copy_image(&self, shim_at: u64, moved: u64) -> Result<Vec<u8>, PatchError> {
        let mut image = self.image.to_vec();
        for function in self.functions {
            let missing =
                arch::IMMOVABLE.contains(&plain(&function.name)).then_some(self.shim.missing);
            let target = self.replacement(function).or(missing);
            let jump =
                self.jump(function, target.map_or(moved + function.offset, |it| shim_at + it))?;
            image[function.offset as usize..][..jump.len()].copy_from_slice(&jump);
        }
        Ok(image)
    }

    /// The jump that replaces the start of a function. It may overwrite the padding after it.
    fn jump(&self, function: &Function, target: u64) -> Result<Vec<u8>, PatchError> {
        let Function { name, offset, size } = function;
        let later = self.functions.iter().map(|it| it.offset).filter(|it| it > offset);
        let end = later.fold((offset + size).next_multiple_of(arch::FUNCTION_ALIGNMENT), u64::min);
        arch::jump(self.vdso.start + offset, target, end - offset)
            .ok_or_else(|| PatchError::Unfit(format!("its vDSO's {name} has no room for a jump")))
    }

    fn in_place(&self, tracee: &mut Tracee, page: &Path) -> Result<Patched, PatchError> {
        let shim_at = self.region(tracee, 0)? + page_size() - PAGE;
        let mut jumps = Vec::new();
        for function in self.functions {
            if let Some(replacement) = self.replacement(function) {
                jumps.push((function.offset, self.jump(function, shim_at + replacement)?));
            }
        }
        self.write_shim(tracee, shim_at, None, None)?;
        self.map_page(tracee, shim_at, page)?;
        for (offset, jump) in jumps {
            tracee
                .write(self.vdso.start + offset, &jump)
                .map_err(|error| broken(tracee, &error))?;
        }
        self.patched(Method::InPlace, shim_at)
    }

    fn patched(&self, method: Method, shim_at: u64) -> Result<Patched, PatchError> {
        let entry = self.function("clock_gettime");
        let entry =
            entry.ok_or_else(|| PatchError::Unfit("its vDSO has no clock_gettime".to_owned()))?;
        Ok(Patched {
            method,
            clock_gettime: self.vdso.start + entry.offset,
            breakpoint: shim_at + self.shim.breakpoint,
        })
    }

    /// The first address of the vDSO and its data.
    fn low(&self) -> u64 {
        self.mappings.iter().map(|m| m.start).min().unwrap_or(self.vdso.start)
    }

    /// Maps new memory: `span` bytes, a page that ends with the shim, and the parameter page.
    fn region(&self, tracee: &mut Tracee, span: u64) -> Result<u64, PatchError> {
        let length = span + 2 * page_size();
        // On aarch64 it must be within reach of a branch. Elsewhere the vDSO may be next to the stack.
        let hint = if cfg!(target_arch = "aarch64") { self.low() - length } else { 0 };
        let args = [hint, length, READ_EXEC, PRIVATE, NO_FILE, 0];
        tracee.system_call(self.gadget, "memory for the shim", libc::SYS_mmap, args)
    }

    fn forget(&self, tracee: &mut Tracee, region: u64, span: u64) -> Result<(), PatchError> {
        let args = [region, span + 2 * page_size(), 0, 0, 0, 0];
        tracee.system_call(self.gadget, "memory of the shim", libc::SYS_munmap, args).map(drop)
    }

    /// Writes the shim, which calls these originals, or makes real system calls if there are none.
    fn write_shim(
        &self,
        tracee: &Tracee,
        at: u64,
        clock_gettime: Option<u64>,
        gettimeofday: Option<u64>,
    ) -> Result<(), PatchError> {
        let mut code = self.shim.code.to_vec();
        let first = clock_gettime.unwrap_or(at + self.shim.true_clock_gettime);
        let second = gettimeofday.unwrap_or(at + self.shim.true_gettimeofday);
        code[0..8].copy_from_slice(&first.to_le_bytes());
        code[8..16].copy_from_slice(&second.to_le_bytes());
        tracee.write(at, &code)
    }

    /// Maps the parameter page after the shim.
    fn map_page(&self, tracee: &mut Tracee, shim_at: u64, page: &Path) -> Result<(), PatchError> {
        let path = CString::new(page.as_os_str().as_bytes());
        let path = path.map_err(|_| PatchError::Unfit("a path with a NUL".to_owned()))?;
        let path = path.as_bytes_with_nul();
        if path.len() > PAGE as usize - PATH_AT {
            return Err(PatchError::Unfit(format!("{} is too long a path", page.display())));
        }
        let at = shim_at + PATH_AT as u64;
        tracee.write(at, path)?;
        let gadget = shim_at + self.shim.gadget;
        let flags = (libc::O_RDONLY | libc::O_CLOEXEC) as u64;
        let here = i64::from(libc::AT_FDCWD).cast_unsigned();
        let file = tracee.system_call(
            gadget,
            "opening the clock's page from inside",
            libc::SYS_openat,
            [here, at, flags, 0, 0, 0],
        )?;
        let to = shim_at + PAGE;
        let shared = libc::MAP_SHARED as u64 | FIXED;
        let args = [to, PAGE, libc::PROT_READ as u64, shared, file, 0];
        let mapped = tracee.system_call(gadget, "mapping the clock's page", libc::SYS_mmap, args);
        tracee.system_call(gadget, "closing it", libc::SYS_close, [file, 0, 0, 0, 0, 0])?;
        mapped?;
        tracee.write(at, &vec![0; path.len()])?;
        if tracee.read(to, 8)? != MAGIC.to_le_bytes() {
            return Err(PatchError::Unfit(format!("{} is not a clock's page", page.display())));
        }
        Ok(())
    }

    fn function(&self, name: &str) -> Option<&Function> {
        self.functions.iter().find(|f| plain(&f.name) == name)
    }

    /// The offset of the shim function that replaces a function, if any.
    fn replacement(&self, function: &Function) -> Option<u64> {
        match plain(&function.name) {
            "clock_gettime" => Some(self.shim.clock_gettime),
            "gettimeofday" => Some(self.shim.gettimeofday),
            "time" => Some(self.shim.time),
            _ => None,
        }
    }
}

fn broken(tracee: &Tracee, error: &PatchError) -> PatchError {
    match error {
        PatchError::Gone(pid) => PatchError::Gone(*pid),
        error => PatchError::Broken { pid: tracee.pid, reason: error.to_string() },
    }
}

/// The name of a vDSO function without its prefix, as in the C library.
pub(super) fn plain(name: &str) -> &str {
    name.strip_prefix("__vdso_").or_else(|| name.strip_prefix("__kernel_")).unwrap_or(name)
}

fn page_size() -> u64 {
    // SAFETY: this call takes a number only.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) }.unsigned_abs()
}

/// The mappings of the vDSO and its data.
fn kernel_mappings(tracee: &Tracee) -> Result<Vec<Mapping>, PatchError> {
    let maps = std::fs::read_to_string(tracee.dir.join("maps"));
    let maps = maps.map_err(PatchError::io("its mappings"))?;
    let mapping = |line: &str| {
        let name = line.split_whitespace().nth(5)?;
        if !name.starts_with("[vvar") && name != "[vdso]" {
            return None;
        }
        let (start, end) = line.split_whitespace().next()?.split_once('-')?;
        let number = |text| u64::from_str_radix(text, 16).ok();
        Some(Mapping { start: number(start)?, end: number(end)?, name: name.to_owned() })
    };
    Ok(maps.lines().filter_map(mapping).collect())
}

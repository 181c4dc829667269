//! Capabilities across exec. A controller in a user namespace that keeps its own user id has
//! capabilities there, which exec removes for all users but root: a supervisor needs them, the node
//! must not have them. Nothing here allocates, so all functions may be called between fork and
//! exec.

use std::io;

/// Version 3 of the interface: two words of 32 capabilities each.
const VERSION: u32 = 0x2008_0522;

pub(crate) const SYS_PTRACE: usize = 19;

#[repr(C)]
struct Header {
    version: u32,
    pid: i32,
}

#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Set {
    effective: u32,
    permitted: u32,
    inheritable: u32,
}

/// Whether this thread has an effective capability.
pub(crate) fn has(capability: usize) -> bool {
    get().is_ok_and(|sets| sets[capability / 32].effective >> (capability % 32) & 1 == 1)
}

/// Passes the capabilities of this process on to the next program.
///
/// # Errors
/// If the kernel refuses.
pub(crate) fn keep_across_exec() -> io::Result<()> {
    // SAFETY: no memory is involved.
    if unsafe { libc::geteuid() } == 0 {
        return Ok(());
    }
    let mut sets = get()?;
    let has = |capability: usize, sets: &[Set; 2]| {
        // SAFETY: no memory is involved. A number beyond the last capability is an error.
        let bounded = unsafe { libc::prctl(libc::PR_CAPBSET_READ, capability, 0, 0, 0) } == 1;
        bounded && sets[capability / 32].permitted >> (capability % 32) & 1 == 1
    };
    for capability in 0..64 {
        if has(capability, &sets) {
            sets[capability / 32].inheritable |= 1 << (capability % 32);
        }
    }
    set(&sets)?;
    for capability in (0..64).filter(|c| has(*c, &sets)) {
        ambient(libc::PR_CAP_AMBIENT_RAISE, capability)?;
    }
    Ok(())
}

/// Leaves the next program only the capabilities that its own file grants: the usual rule.
///
/// # Errors
/// If the kernel refuses.
pub(crate) fn lose_across_exec() -> io::Result<()> {
    ambient(libc::PR_CAP_AMBIENT_CLEAR_ALL, 0)?;
    let mut sets = get()?;
    for set in &mut sets {
        set.inheritable = 0;
    }
    set(&sets)
}

/// Leaves this process and all that it starts only the default capabilities of Docker.
///
/// # Errors
/// If the kernel refuses.
pub(crate) fn restrict() -> io::Result<()> {
    // CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID, SETPCAP, NET_BIND_SERVICE, NET_RAW,
    // SYS_CHROOT, MKNOD, AUDIT_WRITE and SETFCAP.
    const KEPT: u64 = 0xa804_25fb;
    for capability in (0..64_usize).filter(|capability| KEPT >> capability & 1 == 0) {
        // SAFETY: no memory is involved.
        if unsafe { libc::prctl(libc::PR_CAPBSET_DROP, capability, 0, 0, 0) } < 0 {
            match io::Error::last_os_error() {
                // This kernel has no further capabilities.
                error if error.raw_os_error() == Some(libc::EINVAL) => break,
                error => return Err(error),
            }
        }
    }
    let kept = get()?[0].permitted & KEPT as u32;
    set(&[Set { effective: kept, permitted: kept, inheritable: 0 }, Set::default()])
}

fn ambient(what: libc::c_int, capability: usize) -> io::Result<()> {
    // SAFETY: changes this thread's ambient set; no memory is involved.
    let done = unsafe { libc::prctl(libc::PR_CAP_AMBIENT, what, capability, 0, 0) };
    if done < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn get() -> io::Result<[Set; 2]> {
    let mut header = Header { version: VERSION, pid: 0 };
    let mut sets = [Set::default(); 2];
    // SAFETY: both point to live values of the layout that version 3 prescribes.
    let done = unsafe { libc::syscall(libc::SYS_capget, &raw mut header, sets.as_mut_ptr()) };
    if done < 0 { Err(io::Error::last_os_error()) } else { Ok(sets) }
}

fn set(sets: &[Set; 2]) -> io::Result<()> {
    let mut header = Header { version: VERSION, pid: 0 };
    // SAFETY: as above; the kernel only reads the sets.
    let done = unsafe { libc::syscall(libc::SYS_capset, &raw mut header, sets.as_ptr()) };
    if done < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

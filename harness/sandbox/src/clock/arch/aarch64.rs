//! aarch64: the shim, jumps and registers.

use nix::errno::Errno;
use nix::unistd::Pid;

use super::{Call, Registers, is_interruption};
use crate::clock::error::PatchError;
use crate::clock::line::SKIPPED;

/// `svc #0`, and the bytes to which instructions and functions are aligned.
pub(in crate::clock) const GADGET: &[u8] = &0xd400_0001_u32.to_le_bytes();
pub(in crate::clock) const INSTRUCTION_ALIGNMENT: usize = 4;
pub(in crate::clock) const FUNCTION_ALIGNMENT: u64 = 4;
/// The functions that must not run in a vDSO that was moved. This one may use `x28`, in which Go's
/// signal handler expects its goroutine everywhere but in the vDSO. Callers fall back to the system call.
pub(in crate::clock) const IMMOVABLE: &[&str] = &["getrandom"];

/// The register set with the number of the current system call.
const NT_ARM_SYSTEM_CALL: usize = 0x404;

/// `bti c`, with which a function must begin where the kernel protects branches.
const LANDING_PAD: [u8; 4] = 0xd503_245f_u32.to_le_bytes();
/// `b`, and the bits of its distance in instructions.
const BRANCH: u32 = 0x1400_0000;
const DISTANCE: u32 = (1 << 26) - 1;

// It corresponds to the shim of `x86_64.rs`, which describes it.
std::arch::global_asm!(
    r#"
    .pushsection .text.danso_clock,"ax",@progbits
    .balign 64
    .globl danso_clock_start, danso_clock_end
    .globl danso_clock_gettime, danso_clock_gettimeofday, danso_clock_time
    .globl danso_clock_true_gettime, danso_clock_true_gettimeofday
    .globl danso_clock_missing, danso_clock_gadget, danso_clock_breakpoint

    .macro danso_gain span, rate            /* x3 += span * rate >> 32 */
    mul   x14, \span, \rate
    smulh x15, \span, \rate
    extr  x14, x15, x14, #32
    add   x3, x3, x14
    .endm

danso_clock_start:
.Ldanso_start:
    .quad 0, 0, 0, 0, 0, 0, 0, 0

danso_clock_gettime:                        /* int clock_gettime(w0 clock, x1 timespec) */
.Ldanso_gettime:
    stp   x29, x30, [sp, #-48]!
    mov   x29, sp
    stp   x19, x20, [sp, #16]
    stp   x21, x22, [sp, #32]
    mov   w19, w0
    mov   x20, x1
    adr   x22, .Ldanso_start
    add   x22, x22, #4096                   /* the page */
1:  add   x9, x22, #8
    ldar  x21, [x9]                         /* its generation */
    mov   w0, w19
    mov   x1, x20
    ldr   x9, .Ldanso_start
    blr   x9
    cbnz  w0, 9f
    cbz   x20, 9f
    cmp   w19, #11
    b.hi  9f
    mov   x13, #0xca00
    movk  x13, #0x3b9a, lsl #16             /* 10^9 */
    ldp   x1, x2, [x20]
    madd  x1, x1, x13, x2                   /* the true reading */
    add   x10, x22, x19, lsl #3
    ldr   x2, [x10, #{skipped}]
    add   x1, x1, x2
    add   x10, x22, x19, lsl #7
    add   x10, x10, #0x400
    tbz   x21, #0, 2f
    add   x10, x10, #0x600                  /* the line */
2:  ldp   x2, x3, [x10]                     /* anchor, offset */
    ldp   x4, x5, [x10, #16]                /* rate, before */
    ldp   x6, x7, [x10, #32]                /* slew, slew_for */
    subs  x2, x1, x2
    csel  x4, x5, x4, mi
    danso_gain x2, x4
    b.mi  3f
    cmp   x2, x7
    csel  x2, x2, x7, lt
    danso_gain x2, x6
3:  ldp   x4, x5, [x10, #48]                /* strobe_from, strobe_every */
    cbz   x5, 4f
    subs  x4, x1, x4
    b.mi  4f
    udiv  x4, x4, x5
    tbnz  x4, #0, 4f
    ldr   x4, [x10, #64]
    add   x3, x3, x4
4:  dmb   ishld
    ldr   x9, [x22, #8]
    cmp   x9, x21
    b.ne  1b
    adds  x1, x1, x3
    csel  x1, xzr, x1, mi
    udiv  x2, x1, x13
    msub  x3, x2, x13, x1
    stp   x2, x3, [x20]
9:  ldp   x21, x22, [sp, #32]
    ldp   x19, x20, [sp, #16]
    ldp   x29, x30, [sp], #48
    ret

danso_clock_gettimeofday:                   /* int gettimeofday(x0 timeval, x1 timezone) */
    stp   x29, x30, [sp, #-48]!
    mov   x29, sp
    str   x19, [sp, #16]
    mov   x19, x0
    mov   x0, #0
    cbz   x1, 1f
    ldr   x9, .Ldanso_start + 8
    blr   x9
1:  cbz   x19, 9f
    mov   w0, #0
    add   x1, sp, #32
    bl    .Ldanso_gettime
    cbnz  w0, 9f
    ldp   x1, x2, [sp, #32]
    mov   x3, #1000
    udiv  x2, x2, x3
    stp   x1, x2, [x19]
9:  ldr   x19, [sp, #16]
    ldp   x29, x30, [sp], #48
    ret

danso_clock_time:                           /* this vDSO has no such function */
danso_clock_missing:
    mov   x0, #{missing}
    ret
danso_clock_true_gettime:
    mov   x8, #113
danso_clock_gadget:
    svc   #0
    ret
danso_clock_true_gettimeofday:
    mov   x8, #169
    svc   #0
    ret
danso_clock_breakpoint:
    brk   #0
danso_clock_end:
    .purgem danso_gain
    .popsection
"#,
    skipped = const SKIPPED,
    missing = const -libc::ENOSYS,
);

/// A branch, which reaches 128 MiB and changes no register. A function with room for only one
/// instruction had no landing pad.
pub(in crate::clock) fn jump(from: u64, target: u64, room: u64) -> Option<Vec<u8>> {
    let pad = if room >= 8 { &LANDING_PAD[..] } else { &[] };
    let distance = target.wrapping_sub(from + pad.len() as u64) >> 2;
    let code = [pad, &(BRANCH | distance as u32 & DISTANCE).to_le_bytes()].concat();
    (room >= 4 && jump_target(from, &code) == Some(target)).then_some(code)
}

/// The target of such a branch, if the code at `from` starts with one.
pub(in crate::clock) fn jump_target(from: u64, code: &[u8]) -> Option<u64> {
    let (from, code) =
        code.strip_prefix(&LANDING_PAD).map_or((from, code), |rest| (from + 4, rest));
    let instruction = u32::from_le_bytes(*code.first_chunk()?);
    let bytes = (instruction << 6).cast_signed() >> 4;
    (instruction & !DISTANCE == BRANCH).then(|| from.wrapping_add_signed(bytes.into()))
}

impl Registers {
    /// A copy of the registers, set up for a system call by the instruction at `gadget`.
    pub(in crate::clock) fn system_call(
        &self,
        gadget: u64,
        number: i64,
        args: [u64; 6],
    ) -> Registers {
        let mut copy = libc::user_regs_struct { pc: gadget, ..self.0 };
        copy.regs[..6].copy_from_slice(&args);
        copy.regs[8] = number.cast_unsigned();
        Registers(copy)
    }

    /// A copy of the registers, set up to enter the function at `entry`, which returns to `back`.
    pub(in crate::clock) fn call(
        &self,
        entry: u64,
        stack: u64,
        back: u64,
        args: [u64; 2],
    ) -> Registers {
        let mut copy = libc::user_regs_struct { pc: entry, sp: stack & !15, ..self.0 };
        copy.regs[..2].copy_from_slice(&args);
        copy.regs[30] = back;
        Registers(copy)
    }

    /// A copy of the registers, as after a call with this result.
    pub(in crate::clock) fn returning(&self, call: &Call, result: u64) -> Registers {
        let mut copy = self.system_call(call.end, call.number, call.args);
        copy.0.regs[0] = result;
        copy
    }

    /// A copy of the registers at the end of a replaced call, as if the original had had its result.
    pub(in crate::clock) fn restoring(&self, call: &Call) -> Registers {
        self.returning(call, self.result())
    }

    /// Replaces the call at whose entry a thread is stopped.
    pub(in crate::clock) fn replace_call(
        &self,
        thread: Pid,
        call: &Call,
    ) -> Result<(), PatchError> {
        self.system_call(call.end, call.number, call.args).set(thread)?;
        let mut number = call.number as libc::c_int;
        let vector =
            libc::iovec { iov_base: (&raw mut number).cast(), iov_len: size_of_val(&number) };
        // SAFETY: the kernel reads the number, which is valid until the call returns.
        let set = unsafe {
            libc::ptrace(
                libc::PTRACE_SETREGSET,
                thread.as_raw(),
                NT_ARM_SYSTEM_CALL,
                &raw const vector,
            )
        };
        Errno::result(set).map(drop).map_err(|e| PatchError::new(thread, "its registers", e))
    }

    /// Whether a thread that is stopped for signals was interrupted in this call. Unless the result is
    /// `EINTR`, the kernel has already prepared the restart, and the result cannot be seen.
    pub(in crate::clock) fn is_interrupted_in(&self, call: &Call, _may_restart: bool) -> bool {
        let r = &self.0;
        let has_failed = r.pc == call.end && is_interruption(r.regs[0]);
        let will_restart = r.pc == call.start() && r.regs[0] == call.args[0];
        (has_failed || will_restart) && r.regs[1..6] == call.args[1..]
    }

    pub(in crate::clock) fn stack(&self) -> u64 {
        self.0.sp
    }

    /// The return value of a call.
    pub(in crate::clock) fn result(&self) -> u64 {
        self.0.regs[0]
    }
}

//! x86-64: the shim, jumps and registers.

use nix::unistd::Pid;

use super::{Call, Registers, is_interruption};
use crate::clock::error::PatchError;
use crate::clock::line::SKIPPED;

/// The system call instruction, and the bytes to which instructions and functions are aligned.
pub(in crate::clock) const GADGET: &[u8] = &[0x0f, 0x05];
pub(in crate::clock) const INSTRUCTION_ALIGNMENT: usize = 1;
pub(in crate::clock) const FUNCTION_ALIGNMENT: u64 = 16;
const ERESTARTSYS: i64 = 512;
/// The functions that must not run in a vDSO that was moved.
pub(in crate::clock) const IMMOVABLE: &[&str] = &[];

// Position-independent, copied into processes byte for byte. It calls no library and needs at most
// 64 bytes of stack, because Go calls the vDSO on stacks that it allocates. The arithmetic is that
// of `line.rs`, and its offsets are those of `Line` and of the page.
//
// The generation is read before the true clock and again at the end; if it changed, the reading is
// repeated. So every reading computed from a line was taken while that line was in force.
//
// Seconds are split off by multiplication: n / 10^9 = ((n >> 9) * 0x44b82fa09b5a53) >> 75 for all n
// < 2^63, and n / 1000 = (n * 274877907) >> 38 for all n < 10^9.
std::arch::global_asm!(
    r#"
    .pushsection .text.danso_clock,"ax",@progbits
    .balign 64
    .globl danso_clock_start, danso_clock_end
    .globl danso_clock_gettime, danso_clock_gettimeofday, danso_clock_time
    .globl danso_clock_true_gettime, danso_clock_true_gettimeofday
    .globl danso_clock_missing, danso_clock_gadget, danso_clock_breakpoint
danso_clock_start:
    .quad 0, 0, 0, 0, 0, 0, 0, 0

danso_clock_gettime:                        /* int clock_gettime(edi clock, rsi timespec) */
    push rbx
    push r12
    push r13
    mov  ebx, edi
    mov  r12, rsi
1:  mov  r13, [rip + danso_clock_start + 4104]
    mov  edi, ebx
    mov  rsi, r12
    call qword ptr [rip + danso_clock_start]
    test eax, eax
    jnz  9f
    test r12, r12
    jz   9f
    imul rsi, qword ptr [r12], 1000000000
    add  rsi, qword ptr [r12 + 8]
    mov  r9, rsi
    call danso_clock_adjust
    cmp  r13, [rip + danso_clock_start + 4104]
    jne  1b
    cmp  rax, r9
    je   8f
    call danso_clock_split
    mov  [r12], rdx
    mov  [r12 + 8], rax
8:  xor  eax, eax
9:  pop  r13
    pop  r12
    pop  rbx
    ret

danso_clock_gettimeofday:                   /* int gettimeofday(rdi timeval, rsi timezone) */
    push rbx
    push r12
    sub  rsp, 24
    mov  rbx, rdi
    mov  r12, rsi
    test rsi, rsi
    jz   1f
    xor  edi, edi
    call qword ptr [rip + danso_clock_start + 8]
1:  test rbx, rbx
    jz   8f
    xor  edi, edi
    mov  rsi, rsp
    call danso_clock_gettime
    test eax, eax
    jnz  9f
    mov  rax, [rsp]
    mov  [rbx], rax
    imul rax, qword ptr [rsp + 8], 274877907
    shr  rax, 38
    mov  [rbx + 8], rax
8:  xor  eax, eax
9:  add  rsp, 24
    pop  r12
    pop  rbx
    ret

danso_clock_time:                           /* time_t time(rdi) */
    push rbx
    sub  rsp, 16
    mov  rbx, rdi
    xor  edi, edi
    mov  rsi, rsp
    call danso_clock_gettime
    mov  rax, [rsp]
    test rbx, rbx
    jz   9f
    mov  [rbx], rax
9:  add  rsp, 16
    pop  rbx
    ret

danso_clock_split:                          /* rax ns -> rdx s, rax ns */
    mov  rcx, rax
    shr  rax, 9
    movabs rdx, 0x44b82fa09b5a53
    mul  rdx
    shr  rdx, 11
    imul rax, rdx, 1000000000
    sub  rcx, rax
    mov  rax, rcx
    ret

                     /* ebx clock, rsi t, r13 generation -> rax reading; keeps ebx, r13 and r9 */
danso_clock_adjust:
    cmp  ebx, 11
    ja   3f
    mov  r8d, ebx
    shl  r8d, 7
    mov  r10d, r13d
    and  r10d, 1
    imul r10d, r10d, 0x600
    add  r10d, r8d
    lea  r8, [rip + danso_clock_start + 4096]
    lea  r10, [r8 + r10 + 0x400]
    mov  ecx, ebx
    add  rsi, [r8 + 8 * rcx + {skipped}]
    mov  rcx, [r10 + 8]
    mov  r11, [r10 + 16]
    or   r11, [r10 + 24]
    or   r11, [r10 + 32]
    jz   5f
    mov  r11, rsi
    sub  r11, [r10]
    jns  4f
    mov  rax, [r10 + 24]
    imul r11
    shrd rax, rdx, 32
    add  rcx, rax
    jmp  5f
4:  mov  rax, [r10 + 16]
    imul r11
    shrd rax, rdx, 32
    add  rcx, rax
    cmp  r11, [r10 + 40]
    cmovg r11, [r10 + 40]
    mov  rax, [r10 + 32]
    imul r11
    shrd rax, rdx, 32
    add  rcx, rax
5:  mov  r11, [r10 + 56]
    test r11, r11
    jz   6f
    mov  rax, rsi
    sub  rax, [r10 + 48]
    js   6f
    xor  edx, edx
    div  r11
    test al, 1
    jnz  6f
    add  rcx, [r10 + 64]
6:  xor  edx, edx
    lea  rax, [rsi + rcx]
    test rax, rax
    cmovs rax, rdx
    ret
3:  mov  rax, rsi
    ret

danso_clock_missing:
    mov  rax, {missing}
    ret
danso_clock_true_gettime:
    mov  eax, 228
danso_clock_gadget:
    syscall
    ret
danso_clock_true_gettimeofday:
    mov  eax, 96
    syscall
    ret
danso_clock_breakpoint:
    int3
danso_clock_end:
    .popsection
"#,
    skipped = const SKIPPED,
    missing = const -libc::ENOSYS,
);

/// `jmp [rip]` to any address, if its 14 bytes have room. It changes no register.
pub(in crate::clock) fn jump(_from: u64, target: u64, room: u64) -> Option<Vec<u8>> {
    let code = [&[0xff, 0x25, 0, 0, 0, 0][..], &target.to_le_bytes()].concat();
    (code.len() as u64 <= room).then_some(code)
}

/// The target of such a jump, if the code starts with one.
pub(in crate::clock) fn jump_target(_from: u64, code: &[u8]) -> Option<u64> {
    let target = code.strip_prefix(&[0xff, 0x25, 0, 0, 0, 0])?.get(..8)?;
    Some(u64::from_le_bytes(target.try_into().ok()?))
}

impl Registers {
    /// A copy of the registers, set up for a system call by the instruction at `gadget`.
    pub(in crate::clock) fn system_call(
        &self,
        gadget: u64,
        number: i64,
        args: [u64; 6],
    ) -> Registers {
        let mut r = self.0;
        r.rip = gadget;
        r.rax = number.cast_unsigned();
        // Otherwise the kernel may restart an interrupted system call.
        r.orig_rax = u64::MAX;
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] = args;
        Registers(r)
    }

    /// A copy of the registers, set up to enter the function at `entry` with the stack pointer at
    /// `stack`, where the return address is.
    pub(in crate::clock) fn call(
        &self,
        entry: u64,
        stack: u64,
        _back: u64,
        args: [u64; 2],
    ) -> Registers {
        let mut r = self.0;
        (r.rip, r.rsp, r.rax, r.orig_rax) = (entry, stack, 0, u64::MAX);
        [r.rdi, r.rsi] = args;
        Registers(r)
    }

    /// A copy of the registers, as after a call with this result.
    pub(in crate::clock) fn returning(&self, call: &Call, result: u64) -> Registers {
        let mut copy = self.system_call(call.end, call.number, call.args);
        copy.0.rax = result;
        copy
    }

    /// A copy of the registers at the end of a replaced call, as if the original had had its result.
    pub(in crate::clock) fn restoring(&self, call: &Call) -> Registers {
        let mut copy = self.returning(call, self.result());
        copy.0.orig_rax = call.number.cast_unsigned();
        copy
    }

    /// Replaces the call at whose entry a thread is stopped.
    pub(in crate::clock) fn replace_call(
        &self,
        thread: Pid,
        call: &Call,
    ) -> Result<(), PatchError> {
        self.restoring(call).set(thread)
    }

    /// Whether a thread that is stopped for signals was interrupted in this call. `ERESTARTSYS` counts
    /// only with `may_restart`, since a call that seccomp has stopped has that result too.
    pub(in crate::clock) fn is_interrupted_in(&self, call: &Call, may_restart: bool) -> bool {
        let r = &self.0;
        [call.number, libc::SYS_restart_syscall].contains(&r.orig_rax.cast_signed())
            && r.rip == call.end
            && [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] == call.args
            && is_interruption(r.rax)
            && (may_restart || r.rax.cast_signed() != -ERESTARTSYS)
    }

    pub(in crate::clock) fn stack(&self) -> u64 {
        self.0.rsp
    }

    /// The return value of a call.
    pub(in crate::clock) fn result(&self) -> u64 {
        self.0.rax
    }
}

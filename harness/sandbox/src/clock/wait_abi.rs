//! The numbers on which the shim and the supervisor agree for a translated wait.

/// The operation of `futex`, unknown to the kernel, with which the shim asks whether to wait on.
pub(super) const ASK_OPERATION: libc::c_int = 0x6e7f;

// The positions of the words of its frame, which begins with the six arguments that the shim passes.
pub(super) const NUMBER: usize = 6;
pub(super) const RESULT: usize = 7;
/// The shim asks the supervisor if the result equals `EXPIRY` in the bits of `MASK`.
pub(super) const EXPIRY: usize = 8;
pub(super) const MASK: usize = 9;
/// The registers of the program: its six arguments, and three more.
pub(super) const ARGS: usize = 10;
pub(super) const RETURN: usize = 16;
pub(super) const STACK: usize = 17;
pub(super) const FLAGS: usize = 18;

//! Processor architectures without an implementation: every function returns an error.

use nix::unistd::Pid;

use super::{Call, Shim};
use crate::clock::error::PatchError;

pub(in crate::clock) const SUPPORTED: bool = false;
pub(in crate::clock) const GADGET: &[u8] = &[];
pub(in crate::clock) const INSTRUCTION_ALIGNMENT: usize = 1;
pub(in crate::clock) const FUNCTION_ALIGNMENT: u64 = 1;
pub(in crate::clock) const IMMOVABLE: &[&str] = &[];

fn unsupported<T>() -> Result<T, PatchError> {
    let arch = std::env::consts::ARCH;
    Err(PatchError::Unfit(format!("clocks are not written for {arch} yet")))
}

pub(in crate::clock) fn shim() -> Result<Shim, PatchError> {
    unsupported()
}

pub(in crate::clock) fn jump(_: u64, _: u64, _: u64) -> Option<Vec<u8>> {
    None
}

pub(in crate::clock) fn jump_target(_: u64, _: &[u8]) -> Option<u64> {
    None
}

pub(in crate::clock) fn is_interruption(_: u64) -> bool {
    false
}

/// A stopped thread's registers.
#[derive(Clone, Copy)]
pub(in crate::clock) struct Registers;

impl Registers {
    pub(in crate::clock) fn get(_: Pid) -> Result<Registers, PatchError> {
        unsupported()
    }

    pub(in crate::clock) fn set(&self, _: Pid) -> Result<(), PatchError> {
        unsupported()
    }

    pub(in crate::clock) fn system_call(&self, _: u64, _: i64, _: [u64; 6]) -> Registers {
        *self
    }

    pub(in crate::clock) fn call(&self, _: u64, _: u64, _: u64, _: [u64; 2]) -> Registers {
        *self
    }

    pub(in crate::clock) fn returning(&self, _: &Call, _: u64) -> Registers {
        *self
    }

    pub(in crate::clock) fn restoring(&self, _: &Call) -> Registers {
        *self
    }

    pub(in crate::clock) fn replace_call(&self, _: Pid, _: &Call) -> Result<(), PatchError> {
        unsupported()
    }

    pub(in crate::clock) fn is_interrupted_in(&self, _: &Call, _: bool) -> bool {
        false
    }

    pub(in crate::clock) fn stack(&self) -> u64 {
        0
    }

    pub(in crate::clock) fn result(&self) -> u64 {
        0
    }
}

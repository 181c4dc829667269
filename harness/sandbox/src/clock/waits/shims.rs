//! [`Shims`]: which programs of a node have its clocks.

use std::collections::VecDeque;
use std::io;

use nix::errno::Errno;
use nix::unistd::Pid;

use crate::clock::arch::{self, HEAD};
use crate::clock::inside;
use crate::seccomp::thread;

/// The number of programs whose shims are remembered.
const MAX_SHIMS: usize = 32;
/// The number of bytes by which a shim is recognized.
const SIGNATURE: usize = 64;

/// The addresses of the shims in the programs of a node, the latest first.
#[derive(Debug, Default)]
pub(super) struct Shims(VecDeque<u64>);

impl Shims {
    /// Whether the program of this thread has a shim, and not the true clocks.
    pub(super) fn is_in(&mut self, thread: Pid) -> io::Result<bool> {
        let shim = arch::shim().map_err(io::Error::other)?;
        let is_there = |start: &u64| {
            let mut code = [0; SIGNATURE];
            thread::read(thread, start + HEAD as u64, &mut code).is_ok()
                && shim.code[HEAD..].starts_with(&code)
        };
        let start = match self.0.iter().position(is_there) {
            Some(known) => self.0.remove(known),
            None => inside::shim_of(thread).map_err(|_| Errno::EPERM)?,
        };
        if let Some(start) = start {
            self.0.truncate(MAX_SHIMS - 1);
            self.0.push_front(start);
        }
        Ok(start.is_some())
    }
}

//! [`OpenOps`]: the operation that each process has open, or that retired it.

use rustc_hash::FxHashMap;

/// Process ids below this are looked up by position.
const MAX_DENSE_PROCESS: u32 = 1 << 20;

/// The state of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessState {
    /// It has no open operation.
    Free,
    /// It has the operation in this row open.
    Open(u32),
    /// It invokes no more operations: the one in this row ended as `info`.
    Retired(u32),
}

/// The states of all processes. Each is a `u32`: 0 free, else row·2 + retired + 1.
#[derive(Debug, Default)]
pub(super) struct OpenOps {
    low: Vec<u32>,
    high: FxHashMap<u32, u32>,
}

impl OpenOps {
    pub(super) fn get(&self, process: u32) -> ProcessState {
        let code = match self.low.get(process as usize) {
            Some(code) => *code,
            None if process < MAX_DENSE_PROCESS => 0,
            None => self.high.get(&process).copied().unwrap_or(0),
        };
        match code.checked_sub(1) {
            None => ProcessState::Free,
            Some(code) if code & 1 == 0 => ProcessState::Open(code >> 1),
            Some(code) => ProcessState::Retired(code >> 1),
        }
    }

    #[inline]
    pub(super) fn set(&mut self, process: u32, state: ProcessState) {
        let code = match state {
            ProcessState::Free => 0,
            ProcessState::Open(row) => (row << 1) + 1,
            ProcessState::Retired(row) => (row << 1 | 1) + 1,
        };
        if process < MAX_DENSE_PROCESS {
            let at = process as usize;
            if self.low.len() <= at {
                self.low.resize(at + 1, 0);
            }
            self.low[at] = code;
        } else if code == 0 {
            self.high.remove(&process);
        } else {
            self.high.insert(process, code);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_keep_what_was_set() {
        let mut open_ops = OpenOps::default();
        for process in [0, 7, MAX_DENSE_PROCESS - 1, MAX_DENSE_PROCESS, u32::MAX] {
            assert_eq!(open_ops.get(process), ProcessState::Free);
            for state in [
                ProcessState::Open(0),
                ProcessState::Retired(0),
                ProcessState::Open(u32::MAX / 2 - 2),
                ProcessState::Free,
            ] {
                open_ops.set(process, state);
                assert_eq!(open_ops.get(process), state);
            }
        }
    }
}

//! The index types of this module, and [`DenseIds`], which numbers processes and keys.

use danso_checkers_common::index_types;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::numbering::Numbering;
use danso_checkers_common::objects::partly_keyed;
use danso_vocab::{History, Op, Process, Value};
use rustc_hash::FxHashMap;

index_types! {
    /// One of the operations that may have taken effect, by invocation.
    pub(super) struct OpIdx;
    /// A process, by first appearance. Its operations are a session.
    pub(super) struct ProcessIdx;
    /// A register, log or set, by first appearance.
    pub(super) struct KeyIdx;
    /// A distinct value, by first appearance.
    pub(super) struct ValueIdx;
}

/// Numbers the processes and the keys of a history from 0.
pub(super) struct DenseIds<'h> {
    keys: Numbering<'h>,
    processes: FxHashMap<Process, ProcessIdx>,
    /// The last operation with a key, and the last one without.
    keyed: Option<Op<'h>>,
    keyless: Option<Op<'h>>,
}

impl<'h> DenseIds<'h> {
    /// For about this many operations.
    pub(super) fn new(ops: usize) -> DenseIds<'h> {
        let keys = Numbering::new(ops.min(1 << 16));
        DenseIds { keys, processes: FxHashMap::default(), keyed: None, keyless: None }
    }

    /// The indices of an operation's process and key.
    pub(super) fn assign(&mut self, history: &'h History, op: Op<'h>) -> (ProcessIdx, KeyIdx) {
        let next = ProcessIdx::new(self.processes.len());
        let process = *self.processes.entry(op.process()).or_insert(next);
        let key = match op.key_id() {
            Some(key) => {
                self.keyed = Some(op);
                self.keys.id(history, key)
            }
            None => {
                self.keyless = Some(op);
                self.keys.value(&Value::Nil)
            }
        };
        (process, KeyIdx::from_raw(key))
    }

    /// The number of processes, and that of keys.
    ///
    /// # Errors
    /// If only some operations have a key.
    pub(super) fn counts(&self) -> Result<(usize, usize), CheckError> {
        match (self.keyed, self.keyless) {
            (Some(keyed), Some(keyless)) => Err(partly_keyed(keyed, keyless)),
            _ => Ok((self.processes.len(), self.keys.len())),
        }
    }
}

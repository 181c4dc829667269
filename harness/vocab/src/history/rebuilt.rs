//! [`Rebuilt`]: transactions or pairs as values, each built when it is first needed.

use std::sync::OnceLock;

use crate::Value;
use crate::history::plain::heap;

/// The number of values that get memory together.
const CHUNK: usize = 64;

/// Values by number. Checkers of transactions need none of them, and a report needs few.
#[derive(Clone, Debug, Default)]
pub(super) struct Rebuilt {
    chunks: Vec<OnceLock<Box<[OnceLock<Value>]>>>,
}

impl Rebuilt {
    /// Prepares for the value with this number, the next one.
    #[inline]
    pub(super) fn add(&mut self, number: u32) {
        if number as usize / CHUNK == self.chunks.len() {
            self.chunks.push(OnceLock::new());
        }
    }

    pub(super) fn get(&self, number: u32, build: impl FnOnce() -> Value) -> &Value {
        let (chunk, at) = (number as usize / CHUNK, number as usize % CHUNK);
        let unbuilt = || (0..CHUNK).map(|_| OnceLock::new()).collect();
        self.chunks[chunk].get_or_init(unbuilt)[at].get_or_init(build)
    }

    pub(super) fn bytes(&self) -> usize {
        let values = self.chunks.iter().filter_map(OnceLock::get).flat_map(|chunk| chunk.iter());
        let value = |value: &OnceLock<Value>| size_of_val(value) + value.get().map_or(0, heap);
        self.chunks.capacity() * size_of::<OnceLock<Box<[Value]>>>()
            + values.map(value).sum::<usize>()
    }
}

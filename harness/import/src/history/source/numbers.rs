//! [`WrittenNumbers`]: what only the bytes of a file say about its numbers. Models that are programs need it.

use danso_vocab::codec::spelling::Scanner;

use super::integers::LargeIntegers;
use crate::history::{FileFormat, Format, Loaded};

/// See the [module](self).
#[derive(Default)]
pub(in super::super) struct WrittenNumbers {
    integers: LargeIntegers,
    spellings: Scanner,
}

impl WrittenNumbers {
    pub(super) fn scan(&mut self, bytes: &[u8]) {
        self.integers.scan(bytes);
        self.spellings.scan(bytes);
    }

    /// Adds them to the history that was read from files of these formats. `is_native` says whether danso wrote them.
    pub(in super::super) fn finish(
        self,
        loaded: &mut Loaded,
        formats: &[FileFormat],
        is_native: bool,
    ) {
        loaded.history.large_integers = self.integers.finish(&mut loaded.notices);
        // Quotes say nothing in a table, and danso itself writes all such numbers in quotes.
        let has_types = |format: &FileFormat| {
            matches!(
                format,
                FileFormat::Records
                    | FileFormat::Events(Format::Jsonl | Format::Json | Format::Edn)
            )
        };
        if formats.iter().all(has_types) && !is_native {
            loaded.history.spellings = self.spellings.finish();
        }
    }
}

//! The tests of this crate check rules of the project: the imports between crates, dependencies
//! that must not be reachable, the length of files, the words in use. See `tests/`.

pub mod imports;
pub mod released;
pub mod source;
pub mod wording;
pub mod words;

//! Finds the rows of a file, whatever they mean: the records of a history, or the effects of sagas.

pub(super) mod envelope;
pub(super) mod objects;
pub(super) mod rows;
pub(super) mod table;

use danso_vocab::codec::ReadError;

/// Reads one JSON value, which begins in this line. An error contains the position in it.
pub(super) type Each<'e> = dyn FnMut(&[u8], usize) -> Result<(), (usize, String)> + 'e;

/// Why JSON was not read to its end.
pub(super) enum FrameError {
    /// The input ends inside the value at which the source now is.
    Cut(ReadError),
    Invalid(ReadError),
}

impl From<ReadError> for FrameError {
    fn from(error: ReadError) -> Self {
        FrameError::Invalid(error)
    }
}

impl FrameError {
    pub(super) fn into_inner(self) -> ReadError {
        let (FrameError::Cut(error) | FrameError::Invalid(error)) = self;
        error
    }
}

/// Whether bytes begin with a comment.
pub(super) fn comment(bytes: &[u8]) -> bool {
    bytes.starts_with(b"#") || bytes.starts_with(b"//")
}

/// The length of the comment lines at the beginning.
pub(super) fn preamble(bytes: &[u8]) -> usize {
    let skipped = |line: &&[u8]| {
        line.ends_with(b"\n") && (line.trim_ascii().is_empty() || comment(line.trim_ascii_start()))
    };
    bytes.split_inclusive(|byte| *byte == b'\n').take_while(skipped).map(<[u8]>::len).sum()
}

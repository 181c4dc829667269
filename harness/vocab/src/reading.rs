//! What `danso-import` needs to fill a [`History`](crate::History) without copying its values.
//!
//! These items are internal, and so are the hidden methods of `History` and its builder that
//! go with them. The release profile does not optimize across crates, so a small function that a
//! reader calls for each event needs `#[inline]`.

pub use crate::codec::json::parse::{JsonError, Parsed, Parser};
pub use crate::codec::quota::Quota;
pub use crate::history::builder::{Begin, End, ShortEvent, ShortWord};
pub use crate::history::events::{EventBody, Moment, Part, Scattered};
pub use crate::history::ill_formed::brief;
pub use crate::history::ints::numbers;
pub use crate::history::token::{Datum, Token, Tokens, push, recycle};
pub use crate::history::values::Values;
pub use crate::time::{digits, has_ambiguous_comma};

/// Numbers of any size and precision as values.
pub mod number {
    pub use crate::codec::number::{decimal, is_digits, ratio};
}

//! HTTP/1.

pub(crate) mod calls;
pub mod framing;
pub mod head;

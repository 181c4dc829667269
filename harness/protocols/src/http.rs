//! HTTP/1.

pub(crate) mod calls;
pub(crate) mod event_stream;
pub mod framing;
pub mod head;

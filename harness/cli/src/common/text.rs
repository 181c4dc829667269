//! Numbers as text.

pub(crate) use danso_vocab::words::counted as count;

//! The history file: one event per line, with Jepsen's field names.
//!
//! ```text
//! {"format":1,"index":0,"time":0,"process":"nemesis","type":"info","f":"history","value":null}
//! {"index":1,"time":1200,"process":0,"type":"invoke","f":"write","key":"k1","value":3,"node":"n1"}
//! {"index":2,"time":9100,"process":0,"type":"ok","f":"write","key":"k1","value":null}
//! ```
//!
//! Everything except clients' operations has the process `nemesis`, as other readers expect. A
//! completion repeats `f` and `key`; its `value` is the result, its `error` the reason.
//!
//! Its reader is that of all JSON lines, so it is in the crate `danso-import`.

mod write;

pub use write::Writer;

//! Finds and names the calls in the bytes of a TCP connection.
//!
//! A [`Decoder`] does no I/O, and its memory is bounded. To add a protocol, implement the trait in
//! `protocol.rs`, and add a row to `DETECTORS` in `decoder.rs`.

mod amqp;
mod bursts;
mod decoder;
mod event;
mod fuzzing;
pub mod http;
mod http2;
mod kafka;
mod mongodb;
mod multiplexed;
mod mysql;
mod name;
mod nats;
mod postgres;
mod protocol;
mod redis;
pub mod sql;
mod tls;
mod values;

pub use decoder::Decoder;
pub use event::{Event, Reply, Request, Side};
#[doc(hidden)]
pub use fuzzing::{fuzz, turns};
pub use kafka::TopicNames;

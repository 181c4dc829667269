//! Tests of each decoder, with streams that are written by hand.

mod amqp;
mod bursts;
mod division;
mod http;
mod http2;
mod kafka;
mod memory;
mod mongodb;
mod mysql;
mod nats;
mod postgres;
mod redis;
mod sql;
mod talk;

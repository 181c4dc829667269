//! Tests of each decoder, with streams that are written by hand.

mod bursts;
mod division;
mod http;
mod kafka;
mod memory;
mod mysql;
mod postgres;
mod redis;
mod sql;
mod talk;

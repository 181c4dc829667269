//! Entry points for fuzzers: each passes any bytes to a parser, and panics only if that has a bug.

pub use crate::clock::fuzz_elf as elf;
pub use crate::network::{
    fuzz_http as http, fuzz_ip_packet as ip_packet, fuzz_nf_tables as nf_tables,
};

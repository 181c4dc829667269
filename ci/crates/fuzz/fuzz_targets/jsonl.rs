#![no_main]

use danso_import::history::Format;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| danso_fuzz::read(Some(Format::Jsonl.into()), bytes));

#![no_main]

use danso_import::history::FileFormat;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| danso_fuzz::read(Some(FileFormat::Plume), bytes));

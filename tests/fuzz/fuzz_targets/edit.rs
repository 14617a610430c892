//! See `edits::fuzz`.
#![no_main]

#[path = "../edits.rs"]
#[expect(dead_code, reason = "each target uses a part of it")]
mod edits;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| edits::fuzz(bytes));

//! See `streams::read`.
#![no_main]

use seedbed_fuzz::simplestreams::{Stream, StreamIndex, parse};

#[path = "../streams.rs"]
mod streams;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    streams::read(bytes);
});

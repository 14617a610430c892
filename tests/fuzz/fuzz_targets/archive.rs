//! See `archives::read`.
#![no_main]

#[path = "../archives.rs"]
mod archives;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    archives::read(bytes);
});

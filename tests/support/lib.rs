//! What the tests of several crates share.

pub mod lab;

use std::io::Write as _;
use std::path::{Path, PathBuf};

/// A file of the repository, by its path from the top.
pub fn repository_file(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// Reports why a test is skipped on this machine, in a line that `tests/steps.sh` counts. With `SEEDBED_REQUIRE_ROOT`, which CI sets,
/// the test fails instead, because the harness counts a skipped test as passed.
///
/// # Panics
/// When `SEEDBED_REQUIRE_ROOT` is set.
pub fn skip(reason: &str) {
    // The harness captures `println!`, and hides it for a test that passes.
    let line = format!("\nSKIPPED {}: {reason}\n", std::thread::current().name().unwrap_or("a test"));
    let _stdout_may_be_closed = std::io::stdout().write_all(line.as_bytes());
    assert!(
        std::env::var_os("SEEDBED_REQUIRE_ROOT").is_none(),
        "SEEDBED_REQUIRE_ROOT is set, and this test cannot run: {reason}"
    );
}

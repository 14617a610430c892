//! `tests/run` decides whether the build is green, so it must run every suite and lose no failure. It runs here with a
//! `cargo` that only notes its arguments.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use super::root;

/// Whether `tests/run` passes when the call of cargo with the argument `failing` fails, and the arguments of all calls.
fn run(failing: &str) -> (bool, String) {
    let dir = tempfile::tempdir().expect("a directory");
    symlink(root().join("tests/architecture/noting-cargo"), dir.path().join("cargo")).expect("a link");
    let (path, calls) = (std::env::var_os("PATH").unwrap_or_default(), dir.path().join("calls"));
    let output = Command::new(root().join("tests/run"))
        .env("PATH", format!("{}:{}", dir.path().display(), path.display()))
        .envs([("REAL_CARGO", env!("CARGO")), ("FAILING", failing)])
        .env("CALLS", &calls)
        .output()
        .expect("it starts");
    (output.status.success(), fs::read_to_string(calls).unwrap_or_default())
}

/// The suites as cargo finds them: `tests/NAME.rs` and `tests/NAME/main.rs`.
fn suites() -> Vec<String> {
    let paths = fs::read_dir(root().join("tests")).expect("the tests").map(|entry| entry.expect("an entry").path());
    let suites = paths.filter(|path| path.extension().is_some_and(|it| it == "rs") || path.join("main.rs").exists());
    suites.filter_map(|path| Some(format!("--test {}", path.file_stem()?.to_str()?))).collect()
}

#[test]
fn every_suite_runs_and_any_failure_fails_the_run() {
    let parts = [suites(), vec!["--lib".to_owned()]].concat();
    assert!(parts.len() > 5, "found only {parts:?}");
    for failing in parts.iter().map(String::as_str).chain(["nothing"]) {
        let (has_passed, calls) = run(failing);
        assert_eq!(has_passed, failing == "nothing", "when {failing} fails");
        for part in &parts {
            // One run for LXD, and one for Incus.
            let runs = if part == "--test remote" { 2 } else { 1 };
            assert_eq!(calls.matches(&format!(" {part} ")).count(), runs, "{part} when {failing} fails:\n{calls}");
        }
    }
}

#[test]
fn a_run_that_finds_no_suite_fails() {
    assert_eq!(run("metadata"), (false, " metadata --no-deps --format-version 1 \n".to_owned()));
}

//! The documented interface is offered, and the files that releases have stored are unchanged: see README.md.

use std::process::Command;

fn assert_succeeds(command: &mut Command) {
    let output = command.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("it runs");
    let (data, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}\n{data}\n{errors}");
}

#[test]
fn the_program_offers_the_recorded_interface() {
    let program = env!("CARGO_BIN_EXE_seedbed");
    let snapshot = "tests/compatibility/interface.txt";
    assert_succeeds(Command::new("tests/compatibility/interface").args(["check", program, snapshot]));
}

#[test]
fn released_migrations_golden_files_and_fixtures_are_unchanged() {
    assert_succeeds(Command::new("sha256sum").args([
        "--check",
        "--strict",
        "--quiet",
        "tests/compatibility/released.sha256",
    ]));
}

#[test]
fn the_version_names_the_commit() {
    let output = Command::new(env!("CARGO_BIN_EXE_seedbed")).arg("--version").output().expect("it runs");
    let commit = option_env!("SEEDBED_COMMIT").map(|commit| format!(" ({commit})"));
    assert!(commit.is_some() || !std::path::Path::new(".git").exists(), "the build has not found the commit");
    let wanted = format!("seedbed {}{}\n", env!("CARGO_PKG_VERSION"), commit.unwrap_or_default());
    assert_eq!(String::from_utf8_lossy(&output.stdout), wanted);
}

//! What the releases offered is still offered, and the files that they shipped are unchanged: see README.md.

mod facade;
mod frozen;
mod library;
mod programs;

use std::process::Command;

fn assert_succeeds(command: &mut Command) {
    let output = command.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("it runs");
    let (data, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}\n{data}\n{errors}");
}

fn assert_interface_of(release: &str) {
    let list = format!("tests/fixtures/{release}/interface.txt");
    assert_succeeds(Command::new("tests/compatibility/interface").args([
        "check",
        env!("CARGO_BIN_EXE_seedbed"),
        &list,
    ]));
}

#[test]
fn scripts_for_bc97785_keep_working() {
    assert_interface_of("bc97785");
}

#[test]
fn scripts_for_a5b9871b_keep_working() {
    assert_interface_of("a5b9871b");
}

#[test]
fn scripts_for_47866fb4_keep_working() {
    assert_interface_of("47866fb4");
}

#[test]
fn scripts_for_6b3c8e9a_keep_working() {
    assert_interface_of("6b3c8e9a");
}

#[test]
fn scripts_for_0e951351_keep_working() {
    assert_interface_of("0e951351");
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

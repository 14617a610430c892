//! The runners decide whether the build is green, so they must run every test and lose no failure. They run here in a
//! scratch repository, with stand-ins for cargo, make and the steps.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use super::root;

struct Checkout(TempDir);

impl Checkout {
    fn new() -> Self {
        let checkout = Self(tempfile::tempdir().expect("a directory"));
        checkout.sh(
            true,
            r#"mkdir bin tests .ci; ln -s "$REPOSITORY/tests/architecture/noting-cargo" bin/cargo
            for file in .ci/run tests/{run,run-suites,cargo,steps.sh}; do ln -s "$REPOSITORY/$file" $file; done
            printf '%s\n' 'plan quick' 'lib ci slow' 'lib quick' 'cluster quick main' 'cluster runtime' 'remote-lxd lxd' >tests/sizes.txt
            printf '%s\n' calls target >.gitignore
            git init -q; git add .; git -c user.name=t -c user.email=t@example.org commit -qm first"#,
        );
        checkout
    }

    /// Runs a script. Returns the calls that the stand-ins have noted, and the output.
    #[track_caller]
    fn sh(&self, must_pass: bool, script: &str) -> (String, String) {
        let output = Command::new("bash")
            .args(["-ec", &format!("exec 2>&1; unset SEED PROGRAM ${{!GIT_*}}; export GIT_CONFIG_GLOBAL=/dev/null\nPATH=$PWD/bin:$PATH; : >calls\n{script}")])
            .current_dir(self.0.path())
            .env("REAL_CARGO", env!("CARGO"))
            .env("REPOSITORY", root())
            .output()
            .expect("it starts");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(output.status.success(), must_pass, "{script}\n{text}");
        (fs::read_to_string(self.0.path().join("calls")).expect("the calls"), text)
    }
}

/// The test targets as cargo finds them: `tests/NAME.rs` and `tests/NAME/main.rs`.
fn targets() -> Vec<String> {
    let paths = fs::read_dir(root().join("tests")).expect("the tests").map(|entry| entry.expect("an entry").path());
    let targets = paths.filter(|path| path.extension().is_some_and(|it| it == "rs") || path.join("main.rs").exists());
    targets.filter_map(|path| Some(format!("--test={}", path.file_stem()?.to_str()?))).collect()
}

#[test]
fn every_target_runs_and_any_failure_fails_the_run() {
    let (checkout, parts) = (Checkout::new(), [targets(), vec!["--lib".to_owned()]].concat());
    assert!(parts.len() > 5, "found only {parts:?}");
    for failing in parts.iter().map(String::as_str).chain(["nothing"]) {
        let each_size = "for size in quick ci runtime lxd; do tests/run $size & runs+=($!); done
            for run in ${runs[@]}; do wait $run || code=1; done; exit ${code:-0}";
        let (calls, _) = checkout.sh(failing == "nothing", &format!("export FAILING={failing}; {each_size}"));
        for part in &parts {
            // Two are divided between the sizes, the unit tests have two parts, and one target runs on LXD and on Incus.
            let runs = match part.as_str() {
                "--lib" => 3,
                "--test=cluster" | "--test=remote" => 2,
                _ => 1,
            };
            assert_eq!(calls.matches(&format!(" {part} ")).count(), runs, "{part} when {failing} fails:\n{calls}");
        }
    }
    for failing in ["metadata", "build"] {
        assert_eq!(checkout.sh(false, &format!("FAILING={failing} tests/run quick")).0, "");
    }
}

#[test]
fn the_sizes_complement_each_other_and_the_quick_one_builds_only_its_targets() {
    let checkout = Checkout::new();
    let (quick, _) =
        checkout.sh(true, "tests/run quick; grep -x 'test --no-run --lib .*-plan .*--test=cluster --test=plan' builds");
    assert_eq!([selected(&quick, "--lib"), selected(&quick, "--test=cluster")], ["main", "main"]);
    assert_eq!(selected(&quick, "--test=plan"), "main slow");
    assert_eq!(selected(&checkout.sh(true, "tests/run ci").0, "--lib"), "slow");
    assert_eq!(selected(&checkout.sh(true, "tests/run runtime").0, "--test=cluster"), "slow");
}

/// The names of the tests that the call for a part has run.
fn selected<'a>(calls: &'a str, part: &str) -> &'a str {
    let call = calls.lines().find(|call| call.contains(&format!(" {part} "))).expect("a call");
    call.split_once("--exact").expect("names").1.trim()
}

#[test]
fn every_size_runs_in_ci_or_in_a_suite() {
    let read = |path: &str| fs::read_to_string(root().join(path)).expect(path);
    let runners = read(".ci/run") + &read("tests/suites.txt");
    let sizes = read("tests/sizes.txt");
    let lines = sizes.lines().filter(|line| !line.starts_with('#'));
    for size in lines.filter_map(|line| line.split(' ').nth(1)) {
        let command =
            if size == "quick" { "make --keep-going test\n".to_owned() } else { format!("make test-{size}\n") };
        assert!(runners.contains(&command), "nothing runs the size `{size}`");
    }
}

#[test]
fn an_entry_that_selects_nothing_is_refused() {
    for entry in ["cluster quick renamed", "cluster quick ignored", "lib ci gone", "gone quick", "lib huge main", "cli"]
    {
        let (_, output) = Checkout::new().sh(false, &format!("sed -i '1i {entry}' tests/sizes.txt; tests/run quick"));
        assert!(output.contains("tests/sizes.txt: "), "{output}");
    }
}

#[test]
fn suites_resume_with_their_seed_unless_the_sources_have_changed() {
    let checkout = Checkout::new();
    checkout.sh(
        true,
        r#"printf '%s\n' 'one sh step a' 'one sh step b' 'two sh step c' >tests/suites.txt
        echo 'printf "$1$SEED " >>calls; [ $1 != b ] || eval "$DURING_B"' >step"#,
    );
    let interrupt = || {
        let (calls, _) = checkout.sh(false, r#"SEED=7 DURING_B="kill $$" exec tests/run-suites all"#);
        assert_eq!(calls, "a7 b7 ");
    };
    interrupt();
    assert_eq!(checkout.sh(false, "DURING_B=false tests/run-suites all").0, "b7 c7 ");
    let (calls, output) = checkout.sh(true, "tests/run-suites all");
    assert!(calls == "b7 " && output.contains("SEED=7 "), "{calls}\n{output}");
    for change in ["echo >>tests/sizes.txt", "echo >>step", "export SEED=8", "export PROGRAM=step"] {
        interrupt();
        let (calls, _) = checkout.sh(true, &format!("{change}; tests/run-suites all"));
        assert!(calls.starts_with('a') && !calls.starts_with("a7 "), "{change}: {calls}");
    }
    assert_eq!(checkout.sh(true, "SEED=9 tests/run-suites two").0, "c9 ");
    checkout.sh(false, "tests/run-suites three");
}

#[test]
fn ci_goes_on_after_a_failure_and_bounds_the_size_of_the_program() {
    let checkout = Checkout::new();
    let (all, _) = checkout.sh(
        true,
        r#"printf '%s\n' '#!/bin/sh' 'echo "$*" >>calls; [ "$*" != "$FAILING" ]' >bin/make; chmod +x bin/make
        mkdir -p target/debug; touch target/debug/seedbed; .ci/run"#,
    );
    for failing in all.lines().filter(|call| !["ci-packages", "test-program"].contains(call)) {
        let (calls, output) = checkout.sh(false, &format!("FAILING='{failing}' .ci/run"));
        assert_eq!(calls.len(), all.len(), "{calls}");
        assert!(output.lines().any(|line| line.starts_with("== FAILED") && line.ends_with(failing)), "{output}");
    }
    assert!(checkout.sh(false, "truncate -s 1G target/debug/seedbed; .ci/run").1.contains("PROGRAM_BYTES_MAX"));
}

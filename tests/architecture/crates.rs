//! What the manifests of the workspace's crates may name.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use serde_json::Value;

use super::{files_under, root};

/// Libraries that few crates keep to themselves, so that they can be exchanged.
const CONFINED: &[(&str, &[&str])] = &[
    ("bzip2", &["host"]),
    ("clap", &["commands", "controller", "lite", "member-commands", "terminal"]),
    ("granit-parser", &["manifest"]),
    ("lzma-rust2", &["host"]),
    ("maud", &["controller", "ui"]),
    ("minijinja", &["kinds"]),
    ("openraft", &["store"]),
    ("rtnetlink", &["linux"]),
    ("rusqlite", &["store"]),
    ("ruzstd", &["host"]),
];

/// Each crate below `src`, by its folder, with the packages that it is built from. Those of its tests are left out.
pub fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["metadata", "--no-deps", "--format-version", "1"]).current_dir(root()).output();
    let metadata: Value = serde_json::from_slice(&output.expect("cargo runs").stdout).expect("metadata");
    let name = |package: &Value| package["name"].as_str().expect("a name").to_owned();
    let of_folder = |package: &Value| {
        let folder = name(package).strip_prefix("seedbed-")?.to_owned();
        let shipped = package["dependencies"].as_array()?.iter().filter(|dependency| dependency["kind"].is_null());
        root().join("src").join(&folder).is_dir().then(|| (folder, shipped.map(name).collect()))
    };
    metadata["packages"].as_array().expect("packages").iter().filter_map(of_folder).collect()
}

#[test]
fn a_confined_library_is_used_by_exactly_its_crates() {
    let crates = dependencies();
    for (library, homes) in CONFINED {
        let users: Vec<&String> = crates.iter().filter(|(_, uses)| uses.contains(*library)).map(|it| it.0).collect();
        assert_eq!(users, *homes, "the users of `{library}`");
    }
}

/// The crates of the workspace that one is built from, at any depth.
fn below(name: &str, crates: &BTreeMap<String, BTreeSet<String>>) -> BTreeSet<String> {
    let direct = crates[name].iter().filter_map(|package| package.strip_prefix("seedbed-"));
    direct.flat_map(|used| below(used, crates).into_iter().chain([used.to_owned()])).collect()
}

#[test]
fn the_small_program_has_no_daemon() {
    let without_daemon = [
        "api",
        "client",
        "commands",
        "controller",
        "gitops",
        "host",
        "kinds",
        "manifest",
        "model",
        "plan",
        "status",
        "target",
        "target-lxd",
        "terminal",
    ];
    assert_eq!(Vec::from_iter(below("lite", &dependencies())), without_daemon);
}

#[test]
fn only_recovery_uses_another_feature() {
    const FEATURES: [&str; 7] =
        ["backups", "gitops-member", "membership", "recovery", "replication", "webhooks", "workloads"];
    let crates = dependencies();
    let pairs = FEATURES.into_iter().flat_map(|user| FEATURES.map(|used| (user, used)));
    let found: Vec<_> = pairs.filter(|(user, used)| crates[*user].contains(&format!("seedbed-{used}"))).collect();
    assert_eq!(found, [("recovery", "membership")]);
}

/// A build of the whole workspace enables the feature for all crates, which hides that `cargo test -p` does not compile.
#[test]
fn the_crates_that_pause_the_clock_enable_that_feature_themselves() {
    for name in dependencies().keys() {
        let folder = root().join("src").join(name);
        let mut texts = files_under(&folder).into_iter().map(|file| fs::read_to_string(file).expect("a source file"));
        let pauses = texts.any(|text| text.contains("start_paused") || text.contains("time::pause"));
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).expect("a manifest");
        assert_eq!(manifest.contains("test-util"), pauses, "tokio's `test-util` in the manifest of `{name}`");
    }
}

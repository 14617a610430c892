//! Conversions of the state directories that bc97785 wrote: see tests/fixtures/README.md.

use std::collections::BTreeMap;
use std::fs;

use tempfile::TempDir;

use super::*;
use crate::state_dir::StateDir;
use seedbed_model::{ClusterState, Level};
use seedbed_store::DatabaseCopy;

fn unpacked(name: &str) -> TempDir {
    let archive =
        seedbed_test_support::repository_file(format!("tests/fixtures/bc97785/{name}.tar.xz")).display().to_string();
    let dir = tempfile::tempdir().expect("a directory");
    let mut tar = std::process::Command::new("tar");
    assert!(tar.args(["--no-same-owner", "-xf", &archive, "-C"]).arg(dir.path()).status().expect("tar").success());
    dir
}

/// Opens a state directory, and returns the objects after all entries of its log.
fn opened(state_dir: &Path) -> ClusterState {
    let (dir, scratch) = (StateDir::open(state_dir).expect("it opens"), tempfile::tempdir().expect("a directory"));
    DatabaseCopy::of_whole_log(&dir.database(), scratch.path(), Level::NEWEST).expect("a database").state().clone()
}

/// The files with content. SQLite rebuilds the index of a write-ahead log when it reads it.
fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry"));
    let read = entries.map(|it| (it.file_name().to_string_lossy().into_owned(), fs::read(it.path()).expect("a file")));
    read.filter(|(name, bytes)| !name.ends_with("-shm") && !bytes.is_empty()).collect()
}

#[test]
fn converting_the_log_gives_the_objects_that_converting_the_state_gives() {
    for (fixture, member) in [("single-clean", "node1"), ("cluster-clean", "node2"), ("cluster-power-cut", "node3")] {
        let (whole, only_log) = (unpacked(fixture), unpacked(fixture));
        let database = only_log.path().join(member).join("database");
        // What a power cut leaves of a young state.
        for (file, _) in files(&database).iter().filter(|(name, _)| name.starts_with("state.db")) {
            fs::write(database.join(file), "").expect("emptied");
        }
        fs::write(database.join("state.open"), "").expect("a marker");
        let wanted = opened(&whole.path().join(member));
        assert!(wanted.objects.len() > 25, "{fixture}");
        assert_eq!(opened(&only_log.path().join(member)), wanted, "{fixture}");
    }
}

#[test]
fn a_crash_after_any_step_loses_nothing_and_the_old_files_stay_as_they_were() {
    let untouched = unpacked("single-power-cut");
    let old_files = files(&untouched.path().join("node1/database"));
    let wanted = opened(&untouched.path().join("node1"));
    for done in 0..=STEPS.len() {
        let top = unpacked("single-power-cut");
        let state_dir = top.path().join("node1");
        let database = OldDatabase { state_dir: &state_dir, name: "database" };
        STEPS[..done].iter().try_for_each(|step| step(&database)).expect("the steps before the crash");
        if done == 1 {
            fs::write(database.path(".converting/state.db"), "half written").expect("torn");
        }
        for _start in 0..2 {
            assert_eq!(opened(&state_dir), wanted, "after {done} steps");
        }
        assert!(files(&database.path(".format-0")) == old_files, "the backup after {done} steps");
        let left = [".converting", ".converted", ".format-0.2"].map(|ending| database.path(ending).exists());
        assert_eq!(left, [false; 3], "after {done} steps");
    }
}

#[test]
fn a_join_that_was_under_way_is_converted_too() {
    for journal in ["prepared", "committed"] {
        let top = unpacked("cluster-clean");
        let (state_dir, joining) = (top.path().join("node3"), top.path().join("node3/database.joining"));
        fs::rename(state_dir.join("database"), &joining).expect("moved");
        for file in ["cluster.crt", "cluster.key"] {
            fs::rename(state_dir.join(file), joining.join(file)).expect("moved");
        }
        let contacts = json!({"name": "node3", "listen": "10.93.0.3:8443", "members": []});
        fs::write(joining.join(journal), contacts.to_string()).expect("a journal");
        let dir = StateDir::open(&state_dir).expect("it opens");
        let listen = dir.prepared().expect("a readable journal").map(|prepared| json!(prepared.contacts.listen));
        let is_open = journal == "prepared";
        assert_eq!(listen, is_open.then(|| json!({"core.https_address": "10.93.0.3:8443"})));
        assert_eq!(dir.pair("cluster").expect("readable").is_none(), is_open);
        let database = if is_open { joining } else { dir.database() };
        assert!(DatabaseCopy::open(&database, Level::NEWEST).expect("converted").state().objects.len() > 25);
    }
}

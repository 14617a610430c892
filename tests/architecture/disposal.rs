//! The state of data has one home, and only that home destroys data. So no feature destroys what the cluster keeps.

use proc_macro2::TokenTree;

use super::{Source, every_token, is_separator, name_at, planted};

const HOME: &str = "src/kinds/data/";

/// Beside the home: the hosts that execute its steps, and the cache of unpacked images.
const HOSTS: [&str; 3] = ["src/linux/volumes/", "src/fake/", "src/workloads/images/files.rs"];

/// The calls of the host that can destroy something, each with the further files that may make it.
const CALLS: [(&str, &str, &[&str]); 4] = [
    // A snapshot under a freeze or before a start, and the rename of volumes that a joining member finds.
    (
        "volumes",
        "act",
        &[
            "src/kinds/instance/actuator.rs",
            "src/kinds/instance/start_snapshot.rs",
            "src/kinds/storage_pool/joining.rs",
        ],
    ),
    ("volumes", "overwrite", &[]),
    // It asks for the order first.
    ("backups", "restore", &["src/kinds/backups/restore.rs"]),
    // The collector, and the rounds that have just received newer pieces.
    ("replicas", "retain", &["src/replication/collector/sweep.rs", "src/replication/standby/rounds.rs"]),
];

/// The same for steps. Backups are deleted by retention, and by a person.
const STEPS: [(&str, &str, &[&str]); 2] =
    [("VolumeStep", "Remove", &[]), ("RepositoryTask", "Delete", &["src/backups/expiry.rs", "src/backups/routes.rs"])];

/// The stored fields of the state whose names mean nothing else.
const FIELDS: [&str; 5] = ["lineage", "takeover", "from_backup", "from_kept", "disposal"];
/// The others. They count where a map is asked for them.
const COMMON_FIELDS: [&str; 4] = ["identity", "origin", "transfer", "restore"];

/// The files that submit an entry to the store: the check of losses and its callers, and the first records of an empty store.
const SUBMITTERS: [&str; 7] = [
    "src/reconcile/loss_check.rs",
    "src/reconcile/open_applies.rs",
    "src/service/commit/entry.rs",
    "src/membership/form/bootstrap.rs",
    "src/membership/initial_records.rs",
    // It rewrites records, images, sources and the server configuration, and no instance or volume.
    "src/membership/migration.rs",
    // It submits reports, which change no spec.
    "src/reconcile/reporter.rs",
];

pub fn only_one_module_destroys_data(source: &Source) -> Vec<String> {
    if source.path.starts_with(HOME) || HOSTS.iter().any(|path| source.path.starts_with(path)) {
        return Vec::new();
    }
    let path = source.path.as_str();
    faults(source, "this may destroy kept data: use `kinds::data::disposal`", |tokens, at| {
        let is_named = |at, name: &str| name_at(tokens, at).is_some_and(|it| it == name);
        let is_of_host = at >= 2 && is_named(at - 2, "host");
        let calls = CALLS.iter().any(|(part, method, files)| {
            (is_of_host || *part == "volumes")
                && is_named(at, part)
                && is_named(at + 2, method)
                && !files.contains(&path)
        });
        let names_step = STEPS.iter().any(|(kind, step, files)| {
            is_named(at, kind) && is_separator(tokens, at + 1) && is_named(at + 3, step) && !files.contains(&path)
        });
        calls || names_step
    })
}

pub fn the_state_of_data_has_one_home(source: &Source) -> Vec<String> {
    if source.path.starts_with(HOME) {
        return Vec::new();
    }
    let is_one_of =
        |token: &TokenTree, names: &[&str]| names.iter().any(|name| token.to_string() == format!("\"{name}\""));
    faults(source, "this names a stored field of the state of data: use `kinds::data::DataState`", |tokens, at| {
        match &tokens[at] {
            TokenTree::Group(arguments) if at >= 3 && tokens[at - 3].to_string().trim_end_matches('.') == "0" => {
                arguments.stream().into_iter().next().is_some_and(|first| is_one_of(&first, &COMMON_FIELDS))
            }
            token @ TokenTree::Literal(_) => is_one_of(token, &FIELDS),
            _ => false,
        }
    })
}

pub fn every_entry_passes_the_check_of_losses(source: &Source) -> Vec<String> {
    if source.path.starts_with("src/store/") || SUBMITTERS.contains(&source.path.as_str()) {
        return Vec::new();
    }
    faults(source, "this goes around the check of losses: use `service::commit::submit`", |tokens, at| {
        let is_store = |at: usize| name_at(tokens, at).is_some_and(|name| name == "store");
        let is_of_store = at >= 2 && is_store(at - 2) || at >= 3 && is_store(at - 3);
        let is_report = tokens.get(at + 1).is_some_and(|arguments| arguments.to_string().contains("Report"));
        is_of_store && !is_report && name_at(tokens, at).is_some_and(|name| name == "submit")
    })
}

/// A fault for each token outside of tests that `is_wrong`.
fn faults(source: &Source, text: &str, is_wrong: impl Fn(&[TokenTree], usize) -> bool) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let span = tokens[at].span();
        if !source.path.contains("/tests") && is_wrong(tokens, at) && !source.is_test_line(span.start().line) {
            faults.push(source.fault(span, text));
        }
    });
    faults
}

#[test]
fn a_feature_that_destroys_data_is_caught() {
    let caught = |path, body: &str| planted(only_one_module_destroys_data, path, &format!("fn f() {{ {body} }}"));
    for body in [
        "host.volumes.act(a, step)",
        "volumes.overwrite(a)",
        "VolumeStep::Remove",
        "host.replicas.retain(a)",
        "host.backups.restore(a)",
        "RepositoryTask::Delete(a)",
    ] {
        assert_eq!(caught("src/backups/planted.rs", body), 1, "{body}");
        assert_eq!(caught("src/kinds/data/disposal.rs", body), 0, "{body}");
    }
    assert_eq!(caught("src/backups/planted.rs", "VolumeStep::Resize"), 0);
}

#[test]
fn a_feature_that_names_a_stored_field_or_submits_an_entry_is_caught() {
    let text = r#"fn f() { put.spec.0.remove("restore"); let a = ["lineage"]; body.get("restore"); }"#;
    assert_eq!(planted(the_state_of_data_has_one_home, "src/plan/planted.rs", text), 2);
    assert_eq!(planted(the_state_of_data_has_one_home, "src/kinds/data/state.rs", text), 0);
    let text = "fn f() { node.store.submit(a); replica.store().submit(a); commit::submit(a); }";
    assert_eq!(planted(every_entry_passes_the_check_of_losses, "src/backups/planted.rs", text), 2);
}

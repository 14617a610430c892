//! The configuration of the server is the one object that several files may declare together. A key is unset when it leaves its
//! own file, also if it takes the whole section along, and stays when a command has not read that file.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::json;

use super::declared_configs::DeclaredConfigs;
use super::merged_values;
use crate::context::{Context, Mode, WantedObjects};
use crate::headline::some_of;
use seedbed_kinds::directives::DECLARED_IN;
use seedbed_model::{
    ApplyMode, ClusterState, Code, Declared, Finding, Key, Object, ReadFiles, Severity, Spec, SyncPolicy, decode,
    printable,
};

/// Keys by the file that has declared them.
type KeysOfFiles = BTreeMap<String, BTreeSet<String>>;

/// How the record begins of keys whose file is unknown, because they came from a pipe or from a release that recorded none. One of
/// the keys follows. Manifests that declare any of these keys are taken for the next version of that file.
const UNNAMED: &str = "?";

/// Completes the declaration of the server. Returns a note for each file whose keys stay.
pub fn complete(wanted: &mut WantedObjects<'_>, state: &ClusterState, context: &Context<'_>) -> Vec<Finding> {
    let Some(policy) = context.sync_policy.filter(|_| context.mode == Mode::Declarative) else { return Vec::new() };
    let key = Key::server();
    let stored = state.get(&key);
    let mut recorded = stored.map(recorded_files).unwrap_or_default();
    if recorded.is_empty() && policy.files.is_some() && policy.source.is_none() {
        recorded.extend(stored.and_then(unrecorded_keys).and_then(unnamed));
    }
    if !wanted.contains_key(&key) && stored.is_some_and(|server| has_left(server, &recorded, policy)) {
        wanted.insert(key.clone(), Cow::Owned(Declared::default()));
    }
    let Some(declared) = wanted.get_mut(&key) else { return Vec::new() };
    let declared_names = names_of(declared);

    let mut of_files = recorded;
    match &policy.files {
        Some(files) => of_files.retain(|file, names| match file.starts_with(UNNAMED) {
            true => names.is_disjoint(&declared_names),
            false => !was_read(file, files),
        }),
        // A source takes over the keys that it declares.
        None => of_files.values_mut().for_each(|names| names.retain(|name| !declared_names.contains(name))),
    }
    of_files.retain(|_, names| !names.is_empty());
    if of_files.is_empty() && policy.files.is_none() {
        return Vec::new();
    }

    let declared = declared.to_mut();
    let mut notes = Vec::new();
    for (file, names) in &of_files {
        let undeclared: BTreeSet<String> = names.difference(&declared_names).cloned().collect();
        notes.extend((!undeclared.is_empty()).then(|| staying(file, &undeclared)));
        declared.left_out.extend(undeclared);
    }
    for (name, file) in policy.files.iter().flat_map(|files| &files.server_keys) {
        of_files.entry(file.clone()).or_default().insert(name.clone());
    }
    // The name of a source says which pipe it is.
    if policy.source.is_none() {
        let piped = of_files.remove(ReadFiles::PIPE);
        of_files.extend(piped.and_then(unnamed));
    }
    declared.spec.0.extend((!of_files.is_empty()).then(|| (DECLARED_IN.to_owned(), json!(of_files))));
    let is_known_to_source = policy.source.is_some() && stored.is_some_and(|it| it.management.source == policy.source);
    if is_known_to_source { Vec::new() } else { notes }
}

/// The keys of a declaration, also those of single members.
fn names_of(declared: &Declared) -> BTreeSet<String> {
    let of_members = declared.members.values().chain([&declared.here]).flat_map(|own| own.keys().cloned());
    declared.spec.config().0.into_keys().chain(of_members).collect()
}

fn recorded_files(server: &Object) -> KeysOfFiles {
    let recorded = server.applied.as_ref().and_then(|applied| applied.0.get(DECLARED_IN));
    recorded.and_then(|files| decode::value(files).ok()).unwrap_or_default()
}

/// The keys that were last applied without a source.
fn unrecorded_keys(server: &Object) -> Option<BTreeSet<String>> {
    let is_by_hand = server.management.source.is_none() && server.management.apply == ApplyMode::Override;
    let applied = server.applied.as_ref().filter(|_| is_by_hand)?;
    Some(declared_keys(applied).collect())
}

fn unnamed(names: BTreeSet<String>) -> Option<(String, BTreeSet<String>)> {
    Some((format!("{UNNAMED}{}", names.first()?), names))
}

fn was_read(file: &str, files: &ReadFiles) -> bool {
    files.paths.iter().any(|path| Path::new(file).starts_with(path))
}

/// Whether a set without the section is the one that has declared keys before.
fn has_left(server: &Object, recorded: &KeysOfFiles, policy: &SyncPolicy) -> bool {
    let is_own = server.management.source == policy.source && server.management.apply == ApplyMode::Override;
    let has_declared = match &policy.files {
        Some(files) => recorded.keys().any(|file| was_read(file, files)),
        None => {
            policy.source.is_some()
                && merged_values::declaration(server).is_some_and(|last| declared_keys(&last).next().is_some())
        }
    };
    policy.is_whole && is_own && has_declared
}

fn declared_keys(declaration: &Spec) -> impl Iterator<Item = String> {
    let DeclaredConfigs { members, here } = DeclaredConfigs::read(Some(declaration));
    let of_members = members.into_values().chain(here.into_values());
    [declaration.config()].into_iter().chain(of_members).flat_map(|config| config.0.into_keys())
}

fn staying(file: &str, names: &BTreeSet<String>) -> Finding {
    let names = some_of(names.iter().map(|name| format!("`{}`", printable(name))));
    let file = if file.starts_with(UNNAMED) { "an earlier input" } else { file };
    let text = format!("{} keeps {names} of {}, which this command does not read", Key::server(), printable(file));
    let note = Code::IgnoredKey.warning(text).helping("to unset such a key here, declare it with the value \"\"");
    Finding { severity: Severity::Note, ..note }
}

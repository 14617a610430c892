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

/// Completes the declaration of the server. Returns a note for each file whose keys stay.
pub fn complete(wanted: &mut WantedObjects<'_>, state: &ClusterState, context: &Context<'_>) -> Vec<Finding> {
    let Some(policy) = context.sync_policy.filter(|_| context.mode == Mode::Declarative) else { return Vec::new() };
    let key = Key::server();
    let stored = state.get(&key);
    let recorded = stored.map(recorded_files).unwrap_or_default();
    if !wanted.contains_key(&key) && !wanted.is_empty() && stored.is_some_and(|it| has_left(it, &recorded, policy)) {
        wanted.insert(key.clone(), Cow::Owned(Declared::default()));
    }
    let (Some(declared), Some(files)) = (wanted.get_mut(&key), &policy.files) else { return Vec::new() };

    let mut of_files = recorded;
    of_files.retain(|file, names| {
        names.retain(|name| !files.server_keys.contains_key(name));
        !names.is_empty() && !was_read(file, files)
    });
    let notes = of_files.iter().map(|(file, names)| staying(file, names)).collect();
    let declared = declared.to_mut();
    declared.left_out.extend(of_files.values().flatten().cloned());
    for (name, file) in &files.server_keys {
        of_files.entry(file.clone()).or_default().insert(name.clone());
    }
    declared.spec.0.extend((!of_files.is_empty()).then(|| (DECLARED_IN.to_owned(), json!(of_files))));
    notes
}

fn recorded_files(server: &Object) -> KeysOfFiles {
    let recorded = server.applied.as_ref().and_then(|applied| applied.0.get(DECLARED_IN));
    recorded.and_then(|files| decode::value(files).ok()).unwrap_or_default()
}

fn was_read(file: &str, files: &ReadFiles) -> bool {
    let file = Path::new(file);
    // The top of a checkout is the empty path, with which an absolute one starts too.
    files.paths.iter().any(|path| file.starts_with(path) && file.is_absolute() == Path::new(path).is_absolute())
}

/// Whether a set without the section is the one that has declared keys before.
fn has_left(server: &Object, recorded: &KeysOfFiles, policy: &SyncPolicy) -> bool {
    let is_own = server.management.source == policy.source && server.management.apply == ApplyMode::Override;
    let has_declared = match &policy.files {
        Some(files) => recorded.keys().any(|file| was_read(file, files)),
        None => policy.source.is_some() && merged_values::declaration(server).is_some_and(|last| has_keys(&last)),
    };
    policy.is_whole && is_own && has_declared
}

fn has_keys(declaration: &Spec) -> bool {
    let DeclaredConfigs { members, here } = DeclaredConfigs::read(Some(declaration));
    let mut of_members = members.values().chain(here.values());
    declaration.config_entries().next().is_some() || of_members.any(|own| !own.is_empty())
}

fn staying(file: &str, names: &BTreeSet<String>) -> Finding {
    let names = some_of(names.iter().map(|name| format!("`{}`", printable(name))));
    let text = format!("{} keeps {names} of {}, which this command does not read", Key::server(), printable(file));
    let note = Code::IgnoredKey.warning(text).helping("to unset such a key here, declare it with the value \"\"");
    Finding { severity: Severity::Note, ..note }
}

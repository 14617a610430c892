//! Keeps a plan away from the objects that a server could not list, and from those that depend on them.

use std::collections::BTreeSet;

use crate::snapshot::ServerSnapshot;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::image::Image;
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{ClusterState, Code, Declared, Desired, Finding, Key, ProjectName, Severity};

/// Removes them from the declarations, and keeps what contains them from being pruned. Returns a note for each list, and a
/// warning for each declaration. If a declaration is removed, the caller must prune nothing: it may be the new name of an object.
pub fn set_aside(desired: &mut Desired, state: &mut ClusterState, snapshot: &ServerSnapshot) -> Vec<Finding> {
    if snapshot.unread.is_empty() {
        return Vec::new();
    }
    let note = |list| {
        let text = format!("on {}, {list}: they are unknown, and stay as they are", snapshot.info.display_name());
        Finding { severity: Severity::Note, ..Code::OtherVersion.warning(text) }
    };
    let mut findings: Vec<Finding> = snapshot.unread.iter().map(note).collect();
    let features = |project: &ProjectName| Some(state.get(&Project::key(project.as_str()))?.spec.config());
    let effective = |key: &Key| kinds::effective_key(key, features).unlocated();
    let stored: BTreeSet<Key> = state.objects.keys().map(Key::unlocated).collect();
    let mut aside = BTreeSet::new();
    loop {
        let is_unknown =
            |key: &Key| snapshot.unread_list(key).is_some() || aside.contains(key) && !stored.contains(key);
        let cause = |(key, declared): (&Key, &Declared)| {
            Some((key.clone(), relied_upon(key, declared).map(|it| effective(&it)).find(is_unknown)?))
        };
        let found: Vec<(Key, Key)> = desired.objects.iter().filter_map(cause).collect();
        if found.is_empty() {
            break;
        }
        for (key, cause) in found {
            let what = if cause == effective(&key) { "its state".to_owned() } else { format!("the state of {cause}") };
            let warning =
                Code::OtherVersion.warning(format!("{key} is left out, and nothing is pruned: {what} is unknown"));
            findings.extend(desired.objects.remove(&key).map(|declared| warning.at(declared.at)));
            aside.insert(effective(&key));
        }
    }
    let declared: BTreeSet<Key> = desired.objects.keys().map(effective).collect();
    let containers =
        snapshot.unread.iter().flat_map(|it| it.parent().into_iter().chain([Project::key(it.project().as_str())]));
    // What has no owner is not pruned.
    for key in containers.filter(|key| !declared.contains(key)) {
        state.objects.entry(key).and_modify(|object| object.management.source = None);
    }
    findings
}

/// The object itself, those that it names, and its image.
fn relied_upon(key: &Key, declared: &Declared) -> impl Iterator<Item = Key> {
    let image = Some(declared.spec.text(IMAGE)).filter(|name| !name.is_empty());
    let image = image.map(|name| Key::in_project(Image::KIND, &key.project, name));
    [key.clone()].into_iter().chain(kinds::references(key, &declared.spec)).chain(image)
}

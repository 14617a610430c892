//! What a server has, and its export lacks.

use crate::extensions::some_of;
use crate::mapping::image::fingerprint_of;
use crate::snapshot::unmanaged::UnmanagedObjects;
use crate::snapshot::{ServerSnapshot, is_on_all_members};
use crate::view::is_on_silent_member;
use seedbed_kinds::Resource as _;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Key, Spec, suggest};

/// A sentence for each kind that a whole export leaves out.
pub fn of_kinds(snapshot: &ServerSnapshot, unmanaged: Vec<UnmanagedObjects>) -> Vec<String> {
    let mut lines = Vec::new();
    for UnmanagedObjects { spoken, names } in unmanaged {
        lines.extend(
            some_of(names)
                .map(|names| format!("the {spoken} are left out, because no manifest can declare them: {names}")),
        );
    }
    let of_kind = |kind: &'static str| snapshot.objects.iter().filter(move |(key, _)| key.kind.as_str() == kind);
    let imported = of_kind(DeclaredImage::KIND)
        .filter(|(_, alias)| Spec::of(&alias.shared).is_ok_and(|entry| fingerprint_of(&entry).is_some()));
    if let Some(aliases) = some_of(imported.map(|(key, _)| format!("`{}`", key.name)).collect()) {
        lines.push(format!("the imported images are left out; declare each under `images` with its `file`: {aliases}"));
    }
    if of_kind(Certificate::KIND).next().is_some() {
        lines.push(format!("the trust store is left out; to print it: {}", suggest!("export certificate")));
    }
    let mut users = of_kind(StoragePool::KIND).filter_map(|(_, pool)| pool.shared["used_by"].as_array()).flatten();
    if users.any(|url| url.as_str().is_some_and(|url| url.contains("/snapshots/"))) {
        lines.push("the snapshots are left out, like all data".to_owned());
    }
    lines
}

/// A sentence for each selected object that is missing or incomplete because a member does not answer.
pub fn of_members(snapshot: &ServerSnapshot, is_selected: &dyn Fn(&Key) -> bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (member, why) in &snapshot.unknown {
        let unknown = format!("the state of the member {member} is unknown, because {why}");
        let selected = || snapshot.objects.iter().filter(|(key, _)| is_selected(key));
        let incomplete = selected().filter(|(key, _)| is_on_all_members(key));
        if let Some(keys) = some_of(incomplete.map(|(key, _)| key.to_string()).collect()) {
            lines.push(format!("{unknown}: its own keys are missing in {keys}"));
        }
        let instances = selected().filter(|(key, answers)| {
            is_on_silent_member(key, snapshot) && snapshot.location(&answers.shared) == *member
        });
        if let Some(keys) = some_of(instances.map(|(key, _)| key.to_string()).collect()) {
            lines.push(format!("{unknown}: its instances are left out: {keys}"));
        }
    }
    lines
}

//! The references between objects that a server follows.

use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::network_acl::NetworkAcl;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_kinds::project::Project;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{FieldPath, Key, Spec};

/// The objects that a spec names, without their members.
pub fn needs(key: &Key, spec: &Spec) -> Vec<Key> {
    let project = &key.project;
    let mut keys: Vec<Key> = kinds::references(key, spec).iter().map(Key::unlocated).collect();
    keys.extend((!project.is_default()).then(|| Project::key(project.as_str())));
    let image = InstanceTurn::of(spec).and_then(|turn| turn.rebuild);
    keys.push(Key::in_project(DeclaredImage::KIND, project, image.as_deref().unwrap_or(spec.text(IMAGE))));
    for (path, value) in crate::records::digests::leaves(&spec.0) {
        let Some((kind, list)) = kind_named_in(&FieldPath::new(&path)).zip(value.as_str()) else { continue };
        keys.extend(list.split(',').map(|name| Key::in_project(kind, project, name.trim())));
    }
    keys.retain(|needed| !needed.name.is_empty());
    keys
}

/// The kind of the objects that the value at a path lists, where only a server follows the reference.
pub fn kind_named_in(path: &FieldPath) -> Option<&'static str> {
    match path.steps()[..] {
        [_, .., "security.acls"] => Some(NetworkAcl::KIND),
        ["config", key] if key.starts_with("dns.zone.") => Some(NetworkZone::KIND),
        _ => None,
    }
}

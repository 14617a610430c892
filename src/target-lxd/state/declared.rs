//! Brings declarations and records into the terms in which one server is read.

use std::collections::{BTreeMap, BTreeSet};

use crate::mapping::{self, SOURCE, image};
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::tables::shared::is_of_no_member;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{ClusterState, Config, Declared, Desired, Key, Spec};

/// The declarations as this server would store them.
pub fn fitted(mut desired: Desired, snapshot: &ServerSnapshot) -> Desired {
    let declared_variant =
        |key: &Key| Some(kinds::variant(&desired.objects.get(key)?.spec)).filter(|it| !it.is_empty());
    let is_shared = |key: &&Key| snapshot.is_of_no_member(key) || is_of_no_member(key, declared_variant);
    let shared: Vec<Key> = desired.objects.keys().filter(is_shared).cloned().collect();
    // Earlier exports name a member for them.
    for key in shared {
        let declared = desired.objects.remove(&key).map(|it| Declared { members: BTreeMap::new(), ..it });
        desired.objects.extend(declared.map(|declared| (key.unlocated(), declared)));
    }
    if let Some(server) = desired.objects.get_mut(&Key::server()) {
        super::server_keys::respell(server);
        let (own, rest): (BTreeMap<_, _>, _) =
            server.spec.config().0.into_iter().partition(|(name, _)| mapping::is_own_server_key(name));
        if !own.is_empty() {
            server.spec.set_config(&Config(rest));
            server.here.extend(own);
        }
    }
    // A dump has this record of the server, which a server overwrites when it creates the pool.
    for Declared { here, members, .. } in desired.objects.values_mut() {
        for config in members.values_mut().chain([here]) {
            config.remove(super::INITIAL_SOURCE);
        }
    }
    for (key, declared) in &mut desired.objects {
        follow_pulled_image(key, &mut declared.spec, snapshot);
    }
    if snapshot.info.product == "lxd" {
        desired.objects.iter_mut().for_each(|(key, declared)| use_images_of_lxd(key, &mut declared.spec, snapshot));
    }
    mapping::respelled(desired)
}

/// The image of a file may be one that the server has pulled, and for which it shows that source.
fn follow_pulled_image(key: &Key, spec: &mut Spec, snapshot: &ServerSnapshot) {
    let Some(fingerprint) = image::fingerprint_of(spec) else { return };
    if let Some(alias) = snapshot.objects.get(key).filter(|alias| alias.shared["target"] == fingerprint) {
        spec.0.insert(SOURCE.to_owned(), alias.shared[SOURCE].clone());
    }
}

/// To the client of LXD, `images:` is another server. An alias that was pulled from the old one stays as it is.
fn use_images_of_lxd(key: &Key, spec: &mut Spec, snapshot: &ServerSnapshot) {
    let is_alias = mapping::of(key).is_some_and(|api| api.is(DeclaredImage::KIND));
    let field = if is_alias { SOURCE } else { IMAGE };
    let is_pulled = is_alias && snapshot.objects.get(key).is_some_and(|it| it.shared[field] == spec.text(field));
    if let Some(name) = image::for_lxd(spec.text(field)).filter(|_| !is_pulled) {
        spec.0.insert(field.to_owned(), name.into());
    }
}

/// Lets the last declarations of instances spell `images:` as the present ones do, so that the spelling rebuilds nothing.
pub fn match_image_names(state: &mut ClusterState, desired: &Desired) {
    let all: BTreeSet<&str> = desired.objects.values().map(|it| it.spec.text(IMAGE)).collect();
    for (key, object) in &mut state.objects {
        let Some(applied) = &mut object.applied else { continue };
        let last = applied.text(IMAGE);
        let Some(other) = image::for_lxd(last).or_else(|| image::for_others(last)) else { continue };
        let is_meant = match desired.objects.get(key) {
            Some(declared) => declared.spec.text(IMAGE) == other,
            // It may be declared under a new name.
            None => all.contains(other.as_str()) && !all.contains(last),
        };
        applied.0.extend(is_meant.then(|| (IMAGE.to_owned(), other.into())));
    }
}

/// The key of a record as objects are read now. Earlier releases have named a member for an object that belongs to none.
pub fn current_key(text: String, declaration: Option<&mut Spec>, snapshot: &ServerSnapshot) -> String {
    let Some(key) = text.parse::<Key>().ok().filter(|key| key.location.is_some() && snapshot.is_of_no_member(key))
    else {
        return text;
    };
    declaration.into_iter().for_each(|declaration| drop(declaration.0.remove("members")));
    key.unlocated().to_string()
}

//! What a declaration leaves open: which image an alias stands for, and the architecture and the keys `image.*` of that.

use super::image_keys::keys_of_image;
use super::{InstanceSpec, PowerState};
use crate::data::IMAGE_KEYS;
use crate::follow_up::InstanceTurn;
use crate::image_spec::{self, DeclaredImageSpec, ImageSpec, NoImage};
use crate::registry::Completion;
use crate::registry::effective_project::effective_key;
use seedbed_host::{Fingerprint, RemoteImage};
use seedbed_model::{ClusterState, Key, Object};

/// Replaces the name of the image by its fingerprint. A name that stands for nothing stays: the image may still come.
pub fn complete(spec: &mut InstanceSpec, with: &mut Completion<'_>) {
    if spec.state != Some(PowerState::Stopped) {
        // How it was stopped says nothing of the next time.
        spec.stop = None;
    }
    let held = with.held.map(|held| held.text("image")).filter(|image| is_fingerprint(image));
    // While a rebuild waits for its turn, the last declaration says nothing of the root.
    let awaits_rebuild = with.held.and_then(InstanceTurn::of).is_some_and(|turn| turn.rebuild.is_some());
    let before = with.applied.map(|applied| applied.text("image")).filter(|name| !name.is_empty() && !awaits_rebuild);
    let is_as_before = match before {
        // A declaration that stops naming an image asks for no other root.
        _ if spec.image.is_empty() && with.applied.is_some() => true,
        Some(name) => name == spec.image,
        // Nobody knows what the name stood for then, and the root stays what it is.
        None => !awaits_rebuild && !is_fingerprint(&spec.image),
    };
    let is_same = |held: &&str| {
        is_as_before
            || *held != spec.image && has_same_source(with.key, &spec.image, (held, before), with.around.state())
    };
    if let Some(image) = held.filter(is_same) {
        // An alias moves on to newer images, and the root of the instance does not.
        image.clone_into(&mut spec.image);
    }
    // The keys come once. A copy brings those of its original along.
    let has_keys = held.is_some() || spec.config.keys().any(|key| key.starts_with(IMAGE_KEYS));
    let is_complete = is_fingerprint(&spec.image) && !spec.architecture.is_empty() && has_keys;
    let state = with.around.state();
    let needs_image = !spec.image.is_empty() && !is_complete && !is_to_be_pulled(with.key, &spec.image, state);
    if needs_image && let Ok(image) = image_of(with.key, &spec.image, state) {
        if spec.architecture.is_empty() {
            image.spec.text("architecture").clone_into(&mut spec.architecture);
        }
        if held.is_none() {
            spec.config = keys_of_image(image).overlaid(&spec.config);
        }
        spec.image.clone_from(&image.key.name);
    }
    // The image is unknown or gone, so only the instance can tell its architecture.
    if let Some(instance) = with.held.filter(|_| spec.architecture.is_empty()) {
        instance.text("architecture").clone_into(&mut spec.architecture);
    }
}

/// Whether a name stands for the same image of the same server as the `held` image, or as the name `before`.
fn has_same_source(instance: &Key, name: &str, (held, before): (&str, Option<&str>), state: &ClusterState) -> bool {
    let source_of = |name: &str| match declared(instance, name, state) {
        Some(declared) => Some(declared.spec.read::<DeclaredImageSpec>().ok()?.declaration().ok()?.remote),
        None => name.parse().ok().filter(|_| RemoteImage::is_meant_by(name)),
    };
    let Some(source) = source_of(name) else { return false };
    let image = image_of(instance, held, state).ok().and_then(|image| image.spec.read::<ImageSpec>().ok());
    let of_image = image.into_iter().flat_map(|it| it.declared.into_values().map(|it| it.remote).chain(it.source));
    of_image.chain(before.and_then(source_of)).any(|it| (&it.server, &it.alias) == (&source.server, &source.alias))
}

/// The entry of `images` with this name.
fn declared<'a>(instance: &Key, name: &str, state: &'a ClusterState) -> Option<&'a Object> {
    state.get(&effective(&Key::in_project("remote-image", &instance.project, name), state))
}

/// Whether the name of an image is the one that is stored.
pub fn is_fingerprint(image: &str) -> bool {
    image.parse::<Fingerprint>().is_ok()
}

/// Whether only a server can tell what a name stands for. The member of the instance then stores the fingerprint.
pub fn is_to_be_pulled(instance: &Key, name: &str, state: &ClusterState) -> bool {
    let Some(declared) = declared(instance, name, state) else {
        return RemoteImage::is_meant_by(name);
    };
    let wanted = declared.spec.read::<DeclaredImageSpec>().ok().and_then(|spec| spec.declaration().ok());
    let image = image_of(instance, name, state).ok().and_then(|image| image.spec.read::<ImageSpec>().ok());
    image.is_none_or(|image| image.declared.get(name) != wanted.as_ref())
}

/// The image that an instance names.
pub fn image_of<'a>(instance: &Key, name: &str, state: &'a ClusterState) -> Result<&'a Object, NoImage> {
    let project = effective(&Key::in_project("image", &instance.project, name), state).project;
    image_spec::find(state.of_kind("image"), &project, name)
}

/// The key under which an object is stored: see [`effective_key`].
pub fn effective(key: &Key, state: &ClusterState) -> Key {
    effective_key(key, |project| {
        let project = state.get(&Key::new("project", project.as_str()))?;
        Some(project.spec.config())
    })
}

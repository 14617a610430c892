//! The image that a root comes from, as the spec of its instance records it.

use serde::{Deserialize, Serialize};

use crate::directives::IMAGE;
use seedbed_model::{Config, Object, Revision, Spec, Version};

/// What stands before the name of an image's property, in the keys of an instance.
pub const IMAGE_KEYS: &str = "image.";

/// The image of a root, with the keys `image.*` that it has given to the instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootImage {
    fingerprint: String,
    keys: Config,
}

/// The image that a root has until a request is fulfilled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierImage {
    pub(super) request: Revision,
    /// The version of the object before the request.
    pub(super) over: Version,
    pub(super) image: RootImage,
    /// The name that it was declared with, if a manifest has asked for the rebuild.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) declared: Option<String>,
}

impl RootImage {
    /// The image that a stored spec names.
    pub fn of(spec: &Spec) -> Self {
        let mut keys = spec.config();
        keys.retain(|key, _| key.starts_with(IMAGE_KEYS));
        Self { fingerprint: spec.text(IMAGE).to_owned(), keys }
    }

    /// The spec of an instance whose root comes from this image.
    pub fn in_spec_of(&self, instance: &Object) -> Spec {
        let mut spec = instance.spec.clone();
        if self.fingerprint != spec.text(IMAGE) {
            spec.set_config(&self.keys.overlaid(&without_image_keys(instance)));
            spec.0.insert(IMAGE.to_owned(), self.fingerprint.clone().into());
        }
        spec
    }
}

/// The configuration of an instance without those keys `image.*` that no manifest declares.
pub fn without_image_keys(instance: &Object) -> Config {
    let declared = instance.applied.as_ref().map(Spec::config).unwrap_or_default();
    let mut config = instance.spec.config();
    config.retain(|key, _| !key.starts_with(IMAGE_KEYS) || declared.contains_key(key));
    config
}

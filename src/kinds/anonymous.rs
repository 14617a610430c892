//! The objects that open something to clients without a certificate.

use crate::image::Image;
use crate::registry::Resource as _;
use crate::server::METRICS_AUTHENTICATION;
use crate::tables::value::read_bool;
use seedbed_model::{Key, Object, Phase};

/// Whether an object is a public image, or the server configuration with open metrics.
pub fn is_public(object: &Object) -> bool {
    if object.key == Key::server() {
        return object.spec.config().value(METRICS_AUTHENTICATION).and_then(read_bool) == Some(false);
    }
    object.key.kind.as_str() == Image::KIND
        && object.phase != Phase::Deleting
        && object.spec.0.get("public").is_some_and(|public| public == true)
}

//! Images in the form of LXD's API.

use super::lxd_server::LxdAddress;
use seedbed_api::{self as api, ApiError, ImageAlias, ImageAliasEntry, ImagePut, ImageUpdateSource};
use seedbed_kinds::image::ImageSpec;
use seedbed_model::Object;
use seedbed_service::events::rfc3339;
use seedbed_service::objects::records::typed;

/// LXD's word for what is made from an image.
const TYPE: &str = "container";
/// How LXD's client writes that there is no time.
const NO_TIME: &str = "0001-01-01T00:00:00Z";

/// One image.
///
/// # Errors
/// When a newer version has written it.
pub fn show(object: &Object) -> Result<api::Image, ApiError> {
    let spec: ImageSpec = typed(object)?;
    let put = editable(&spec);
    let size = spec.size();
    let update_source = spec.remote().map(|remote| {
        let lxd = LxdAddress::read(&remote.server).map(|address| ("lxd", address.server));
        let (protocol, server) = lxd.unwrap_or(("simplestreams", &remote.server));
        ImageUpdateSource {
            alias: remote.alias.clone(),
            certificate: remote.certificate.clone(),
            protocol: protocol.to_owned(),
            server: server.to_owned(),
            image_type: TYPE.to_owned(),
        }
    });
    let alias = |(name, description)| ImageAlias { name, description };
    Ok(api::Image {
        put,
        aliases: spec.aliases.into_iter().map(alias).collect(),
        architecture: spec.architecture,
        cached: spec.cached && spec.declared.is_empty(),
        update_source,
        filename: spec.filename,
        fingerprint: object.key.name.clone(),
        size,
        kind: TYPE.to_owned(),
        created_at: rfc3339(spec.created_at),
        last_used_at: if spec.last_used_at.0 == 0 { NO_TIME.to_owned() } else { rfc3339(spec.last_used_at) },
        uploaded_at: rfc3339(spec.uploaded_at),
        project: object.key.project.0.clone(),
    })
}

/// The fields of an image that clients can change.
pub fn editable(spec: &ImageSpec) -> ImagePut {
    ImagePut {
        auto_update: spec.auto_update,
        properties: spec.properties.clone(),
        public: spec.public,
        expires_at: rfc3339(spec.expires_at),
        profiles: Some(spec.profiles.clone()),
    }
}

/// One alias.
pub fn alias(name: &str, target: &str, description: &str) -> ImageAliasEntry {
    ImageAliasEntry {
        description: description.to_owned(),
        target: target.to_owned(),
        name: name.to_owned(),
        kind: TYPE.to_owned(),
    }
}

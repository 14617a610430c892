//! The types of images in LXD's API.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;
use super::instance::InstanceSource;

/// One image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Image {
    /// The fields that a `PUT` replaces.
    #[serde(flatten)]
    pub put: ImagePut,
    /// Its other names.
    #[serde(deserialize_with = "null_as_default")]
    pub aliases: Vec<ImageAlias>,
    /// `x86_64`.
    pub architecture: String,
    /// Whether it was fetched by itself from another server, and goes when nobody uses it.
    pub cached: bool,
    /// The name of its file.
    pub filename: String,
    /// The SHA-256 of its files.
    pub fingerprint: String,
    /// How large its files are together, in bytes.
    pub size: u64,
    /// `container`.
    #[serde(rename = "type")]
    pub kind: String,
    /// When it was made, in RFC 3339.
    pub created_at: String,
    /// When an instance was last made from it, in RFC 3339; in the year 1 when that is not known.
    pub last_used_at: String,
    /// When it was imported, in RFC 3339.
    pub uploaded_at: String,
    /// The project that has it.
    pub project: String,
    /// The server that it came from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub update_source: Option<ImageUpdateSource>,
}

/// Where newer versions of an image are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImageUpdateSource {
    /// Its alias there.
    pub alias: String,
    /// The certificate of the server in PEM; empty when authorities vouch for it.
    pub certificate: String,
    /// `simplestreams` or `lxd`.
    pub protocol: String,
    /// The address of the server.
    pub server: String,
    /// `container`.
    pub image_type: String,
}

/// The body of `POST /1.0/images` for an image of another server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImagesPost {
    /// What the image is to have.
    #[serde(flatten)]
    pub put: ImagePut,
    /// Its other names.
    #[serde(deserialize_with = "null_as_default")]
    pub aliases: Vec<ImageAlias>,
    /// Where it is, as for a new instance.
    pub source: InstanceSource,
}

/// The fields of an image that clients can change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImagePut {
    /// Whether it follows the server that it came from.
    pub auto_update: bool,
    /// `os`, `release`, `description` and others.
    #[serde(deserialize_with = "null_as_default")]
    pub properties: BTreeMap<String, String>,
    /// Whether strangers may have it.
    pub public: bool,
    /// When it should be replaced, in RFC 3339: in 1970 for never. In the year 1 it stays as it is.
    #[serde(deserialize_with = "null_as_default")]
    pub expires_at: String,
    /// The profiles of instances that are made from it and name none themselves. `None` for `default`.
    pub profiles: Option<Vec<String>>,
}

/// An alias of an image, as its image shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImageAlias {
    /// The alias.
    pub name: String,
    /// Free text.
    pub description: String,
}

/// An alias of an image by itself: `GET /1.0/images/aliases/NAME`, and the body that makes one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImageAliasEntry {
    /// Free text.
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
    /// The fingerprint of its image.
    #[serde(deserialize_with = "null_as_default")]
    pub target: String,
    /// The alias.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// `container`.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub kind: String,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// What `lxc image edit` of LXD 5.0.2 sends.
    #[test]
    fn what_lxds_client_sends_is_read() {
        let sent = json!({
            "auto_update": false, "properties": {"os": "Debian"}, "public": true, "expires_at": "1970-01-01T00:00:00Z",
            "profiles": ["default"],
        });
        let put: ImagePut = serde_json::from_value(sent.clone()).expect("it is read");
        assert_eq!(serde_json::to_value(&put).expect("JSON"), sent);
        let shown = serde_json::to_value(Image { put, ..Image::default() }).expect("JSON");
        assert_eq!((&shown["properties"], &shown["public"]), (&sent["properties"], &sent["public"]));
        let bare: ImagePut = serde_json::from_value(json!({"properties": null, "profiles": null})).expect("it is read");
        assert_eq!(bare, ImagePut::default());
    }
}

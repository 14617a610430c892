//! The request for an image of an instance.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::envelope::null_as_default;
use crate::image::{ImageAlias, ImagePut};

/// The body of `POST /1.0/images` for an image of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PublishPost {
    /// What it is made of.
    pub source: PublishSource,
    /// What it is to have.
    #[serde(flatten)]
    pub put: ImagePut,
    /// Its other names.
    #[serde(default, deserialize_with = "null_as_default")]
    pub aliases: Vec<ImageAlias>,
    /// The name of its file.
    #[serde(default)]
    pub filename: String,
    /// See [`BackupsPost::compression_algorithm`](super::BackupsPost::compression_algorithm).
    #[serde(default)]
    pub compression_algorithm: String,
}

/// What an image is made of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum PublishSource {
    /// An instance that does not run.
    #[serde(alias = "container")]
    Instance {
        /// `c1`.
        name: String,
    },
    /// A snapshot of one.
    Snapshot {
        /// `c1/before`.
        name: String,
    },
}

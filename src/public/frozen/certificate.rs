//! Certificates as released: there is no type `plan`.

use serde::{Deserialize, Serialize};

use super::kind::convert;
use seedbed_kinds::{UnknownFields, lenient};

frozen_kind!(Certificate: CertificateSpec = seedbed_kinds::certificate::Certificate);

/// One trusted certificate. One of the type `plan` cannot be read as this.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateSpec {
    /// A display name.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The permissions of the holder.
    #[serde(default, rename = "type")]
    pub usage: CertificateUsage,
    /// Whether the certificate is restricted to the listed projects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restricted: bool,
    /// The projects that a restricted certificate may use.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<String>,
    /// The certificate as PEM.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    pub unknown: UnknownFields,
}

/// The permissions of a certificate's holder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CertificateUsage {
    /// Full use of the API.
    #[default]
    Client,
    /// Communication between members of the cluster.
    Server,
    /// Metrics only.
    Metrics,
}

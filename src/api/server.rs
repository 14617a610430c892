//! The types of `/1.0`: the server, its configuration and its extensions.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::envelope::null_as_default;

/// The version of LXD whose API this server implements.
pub const VERSION: &str = "5.0.2";

/// A digest of a list of extensions. Their order has no effect.
pub fn extensions_digest<S: AsRef<str>>(names: &[S]) -> String {
    let sorted: BTreeSet<&str> = names.iter().map(AsRef::as_ref).collect();
    let lines = sorted.into_iter().collect::<Vec<_>>().join("\n");
    HEXLOWER.encode(&Sha256::digest(lines)[..8])
}

/// The response of `GET /1.0`. Callers that are not trusted get a part of it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServerInfo {
    /// The configuration keys; secret values are `true`. `None` for callers that are not trusted.
    pub config: Option<Map<String, Value>>,
    /// The extensions of LXD's API that this server implements.
    pub api_extensions: Vec<String>,
    /// The extensions whose configuration keys this server accepts, possibly without effect. LXD has no such list.
    #[serde(default)]
    pub key_extensions: Vec<String>,
    /// `stable`.
    pub api_status: String,
    /// `1.0`.
    pub api_version: String,
    /// `trusted` or `untrusted`.
    pub auth: String,
    /// Always false: there is nothing for anonymous callers.
    pub public: bool,
    /// `["tls"]`.
    pub auth_methods: Vec<String>,
    /// The machine. `None` for callers that are not trusted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<Environment>,
}

/// The machine that a server runs on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Environment {
    /// The addresses for clients.
    pub addresses: Vec<String>,
    /// `["x86_64"]`.
    pub architectures: Vec<String>,
    /// The presented certificate, as PEM.
    pub certificate: String,
    /// SHA-256 of it, in hex.
    pub certificate_fingerprint: String,
    /// The driver of instances.
    pub driver: String,
    /// Its version.
    pub driver_version: String,
    /// `nftables`.
    pub firewall: String,
    /// `Linux`.
    pub kernel: String,
    /// `x86_64`.
    pub kernel_architecture: String,
    /// `6.1.0`.
    pub kernel_version: String,
    /// `Debian GNU/Linux`.
    pub os_name: String,
    /// `12`.
    pub os_version: String,
    /// The project of the request.
    pub project: String,
    /// `seedbed`.
    pub server: String,
    /// Whether it is a member of a cluster.
    pub server_clustered: bool,
    /// How events are sent between members: `full-mesh`.
    pub server_event_mode: String,
    /// Its name in the cluster, or the machine's name.
    pub server_name: String,
    /// The daemon's process.
    pub server_pid: u32,
    /// The version of Seedbed.
    pub server_version: String,
    /// The storage drivers in use.
    pub storage: String,
    /// Their versions.
    pub storage_version: String,
}

/// The body of `PUT` and `PATCH /1.0`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ServerPut {
    /// The configuration keys. `true` for a secret one keeps its value, and null is an empty map.
    #[serde(default, deserialize_with = "null_as_default")]
    pub config: Map<String, Value>,
}

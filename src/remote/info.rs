//! What a server says about itself.

use std::collections::BTreeSet;

use serde_json::Value;

use seedbed_api::paths;
use seedbed_client::{Client, ClientError};

/// The answer of `GET /1.0`, also of LXD and Incus.
#[derive(Clone, Debug, Default)]
pub struct Info {
    /// `seedbed`, `lxd` or `incus`; empty when the server hides it from untrusted clients.
    pub product: String,
    /// Its version; empty for untrusted clients.
    pub version: String,
    /// Its name as a member, or the name of its host.
    pub name: String,
    /// Whether it is a member of a cluster.
    pub is_clustered: bool,
    /// Whether the server trusts this client.
    pub is_trusted: bool,
    /// Its extensions, including those that Seedbed supports only for their configuration keys.
    pub extensions: BTreeSet<String>,
    /// The storage drivers that it can use; empty when they are unknown.
    pub drivers: BTreeSet<String>,
    /// The fingerprint of its certificate, which all members share; empty for untrusted clients.
    pub fingerprint: String,
}

impl Info {
    /// Queries a server, or another member through it.
    ///
    /// # Errors
    /// When the server gives no usable answer.
    pub async fn query(client: &Client, member: Option<&str>) -> Result<Self, ClientError> {
        let target = member.map(|name| format!("?target={}", paths::escape(name))).unwrap_or_default();
        Ok(Self::read(&client.get(&format!("{}{target}", paths::SERVER)).await?))
    }

    /// Parses the answer.
    pub fn read(answer: &Value) -> Self {
        let machine = &answer["environment"];
        let text = |field: &str| machine[field].as_str().unwrap_or_default().to_owned();
        let texts = |value: &Value, field: &str| -> BTreeSet<String> {
            let list = value.as_array().into_iter().flatten();
            list.filter_map(|item| item.as_str().or_else(|| item[field].as_str())).map(str::to_owned).collect()
        };
        let of_keys = texts(&answer["key_extensions"], "");
        Self {
            product: text("server"),
            version: text("server_version"),
            name: text("server_name"),
            is_clustered: machine["server_clustered"].as_bool().unwrap_or(false),
            is_trusted: answer["auth"] == "trusted",
            extensions: texts(&answer["api_extensions"], "").into_iter().chain(of_keys).collect(),
            drivers: texts(&machine["storage_supported_drivers"], "Name"),
            fingerprint: text("certificate_fingerprint"),
        }
    }

    /// The first two numbers of its version.
    pub fn release(&self) -> Option<(u32, u32)> {
        let mut numbers = self.version.split('.').map(|part| part.parse().ok());
        Some((numbers.next()??, numbers.next()??))
    }

    /// Whether it needs quadratic time to list profiles.
    pub fn lists_profiles_slowly(&self) -> bool {
        self.product == "lxd" && self.release().is_some_and(|release| release < (5, 21))
    }

    /// Whether it is a member of a Seedbed cluster. Untrusted clients do not see the name of the product, but only Seedbed has
    /// a path of its own to refuse.
    pub async fn is_seedbed(&self, client: &Client) -> bool {
        match self.product.as_str() {
            "" => matches!(client.objects(&[]).await, Err(ClientError::Api { status: 403, .. })),
            product => product == "seedbed",
        }
    }

    /// `LXD 5.0.2`.
    pub fn display_name(&self) -> String {
        let name = match self.product.as_str() {
            "lxd" => "LXD",
            "incus" => "Incus",
            "seedbed" => "Seedbed",
            _ => "the server",
        };
        if self.version.is_empty() { name.to_owned() } else { format!("{name} {}", self.version) }
    }
}

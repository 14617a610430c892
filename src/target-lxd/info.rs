//! What a server says about itself.

use std::collections::BTreeSet;

use serde_json::Value;

use seedbed_api::paths;
use seedbed_client::{Client, ClientError};

/// The releases whose keys the key table has: for each product the last of its two long-term series, and its last of all.
const KNOWN_RELEASES: [(&str, [[u32; 3]; 3]); 2] =
    [("lxd", [[5, 0, 9], [5, 21, 7], [6, 9, 0]]), ("incus", [[6, 0, 6], [7, 0, 2], [7, 5, 1]])];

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
    /// Whether it is known to have no driver for virtual machines.
    pub lacks_machines: bool,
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
            lacks_machines: text("driver") == "lxc",
            fingerprint: text("certificate_fingerprint"),
        }
    }

    /// The first two numbers of its version.
    pub fn release(&self) -> Option<(u32, u32)> {
        let mut numbers = self.version.split('.').map(|part| part.parse().ok());
        Some((numbers.next()??, numbers.next()??))
    }

    fn numbers(&self) -> Option<[u32; 3]> {
        let (major, minor) = self.release()?;
        let patch = self.version.split(['.', '-', '+']).nth(2).and_then(|it| it.parse().ok()).unwrap_or(0);
        Some([major, minor, patch])
    }

    /// Whether it is an Incus with a feature. `since` has its first release in long-term series, and last that of all others.
    pub(crate) fn is_incus_since(&self, since: &[[u32; 3]]) -> bool {
        let Some(numbers) = self.numbers().filter(|_| self.product == "incus") else { return false };
        let first = since.iter().find(|release| release[..2] == numbers[..2]).or(since.last());
        first.is_some_and(|first| numbers >= *first)
    }

    /// Whether it is newer than the key table, and so may have other keys.
    pub fn is_newer(&self) -> bool {
        let Some([major, minor, patch]) = self.numbers() else { return false };
        let known = KNOWN_RELEASES.iter().find(|(product, _)| *product == self.product);
        known.is_some_and(|(_, releases)| {
            let of_series = releases.iter().find(|release| release[..2] == [major, minor]);
            [major, minor, patch] > *of_series.unwrap_or(&releases[2])
        })
    }

    /// Whether its extensions are unknown. Incus 7 shows them only to clients that it trusts.
    pub fn hides_extensions(&self) -> bool {
        !self.is_trusted && self.extensions.is_empty()
    }

    /// Whether its database refuses a record whose name another zone has.
    pub(crate) fn has_unique_record_names(&self) -> bool {
        self.product == "lxd" && self.numbers().is_some_and(|numbers| numbers <= [5, 0, 2])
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

    /// The name of its command-line client.
    pub fn client_program(&self) -> &'static str {
        if self.product == "incus" { "incus" } else { "lxc" }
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

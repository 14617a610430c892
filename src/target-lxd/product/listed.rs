//! The keys that a server lists in `/1.0/metadata/configuration`. They outrank the key table.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::info::Info;
use seedbed_api::paths::SERVER;
use seedbed_client::Client;
use seedbed_kinds::Resource as _;
use seedbed_kinds::storage_bucket::StorageBucket;
use seedbed_kinds::tables::key_table::matches_pattern;

/// The extension of that list.
pub const EXTENSION: &str = "metadata_configuration";

/// The keys of one server, as patterns of the key table, by the entities of that table.
#[derive(Clone, Debug, Default)]
pub struct ListedKeys(pub BTreeMap<String, Vec<String>>);

impl ListedKeys {
    /// Asks a server. Without an answer, the key table decides alone.
    pub async fn read(client: &Client, info: &Info) -> Self {
        if !info.extensions.contains(EXTENSION) {
            return Self::default();
        }
        let answer = client.get::<Value>(&format!("{SERVER}/metadata/configuration")).await;
        answer.map(|answer| Self::of(&answer)).unwrap_or_default()
    }

    /// Parses the answer.
    pub fn of(answer: &Value) -> Self {
        let mut listed = Self::default();
        for (entity, groups) in answer["configs"].as_object().into_iter().flatten() {
            // LXD also describes the fields of objects there.
            let groups = groups.as_object().into_iter().flatten().filter(|(group, _)| !group.ends_with("properties"));
            for (group, content) in groups {
                let entries = content["keys"].as_array().into_iter().flatten().filter_map(Value::as_object);
                let keys = entries.flat_map(|entry| entry.keys()).map(|key| pattern(key));
                listed.0.entry(table_entity(entity, group)).or_default().extend(keys);
            }
        }
        listed
    }

    /// Whether the server lists a key for one of these entities.
    pub fn has(&self, entities: &[&str], key: &str) -> bool {
        let mut patterns = entities.iter().filter_map(|entity| self.0.get(*entity)).flatten();
        patterns.any(|pattern| matches_pattern(pattern, key))
    }
}

fn table_entity(entity: &str, group: &str) -> String {
    let name = match (entity, group) {
        ("devices", _) => format!("device-{group}"),
        (_, "volume-conf") => entity.replacen("storage-", "storage-volume-", 1),
        _ if group == "bucket-conf" || entity.starts_with("storage_bucket") => StorageBucket::KIND.to_owned(),
        _ => entity.to_owned(),
    };
    name.replace('_', "-")
}

/// `volatile.<name>.hwaddr` as the key table writes it.
fn pattern(key: &str) -> String {
    let steps: Vec<&str> = key.split('.').map(|step| if step.starts_with('<') { "NAME" } else { step }).collect();
    steps.join(".")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_lists_of_both_products_are_read_in_the_terms_of_the_key_table() {
        let keys = |name: &str| json!({ "keys": [{ name: {} }] });
        let listed = ListedKeys::of(&json!({ "configs": {
            "devices": { "nic_bridged": keys("queue.novel") },
            "instance": { "volatile": keys("volatile.<name>.novel") },
            "storage-zfs": { "volume-conf": keys("zfs.novel") },
            "network-acl": { "acl-properties": keys("egress") },
        }}));
        assert!(listed.has(&["device-nic-bridged"], "queue.novel") && !listed.has(&["device-nic-p2p"], "queue.novel"));
        assert!(listed.has(&["kernel", "instance"], "volatile.eth0.novel"));
        assert!(listed.has(&["storage-volume-zfs"], "zfs.novel") && !listed.has(&["storage-zfs"], "zfs.novel"));
        assert!(!listed.has(&["network-acl"], "egress"));
    }
}

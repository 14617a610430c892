//! What Seedbed writes to the objects of a server for its own use. It is taken out of a snapshot, so that no plan, drift or export
//! has it.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::ServerSnapshot;
use crate::mapping::{STORED_KEEP_DELETED, instance};
use crate::paths;
use crate::records::keys::{RecordKey, SERVER_KEY};
use crate::records::{GUARD_PREFIX, kept};
use seedbed_kinds::data::{DELETE_PROTECTION, KEEP_DELETED};
use seedbed_model::{Key, ProjectName};

/// Marks the `security.protection.delete` that stands for `protect: true`. Its value is the project of the inventory.
pub const GUARD_MARK: &str = "user.seedbed.protected";

/// What makes a server refuse the deletion of the objects that this client's inventory protects.
#[derive(Clone, Debug, Default)]
pub struct DeletionGuards {
    /// The instances with the mark, each with whether it still has the key.
    pub instances: BTreeMap<Key, bool>,
    /// The devices of the profile that names the volumes of each project.
    pub profiles: BTreeMap<ProjectName, Value>,
}

/// The name of that profile.
pub fn guard_name(home: &ProjectName) -> String {
    format!("{GUARD_PREFIX}{home}")
}

impl ServerSnapshot {
    pub(super) fn take_traces(&mut self) {
        let kept = self.objects.extract_if(.., |key, _| kept::id_of(key).is_some());
        self.kept = kept.map(|(key, answers)| (key, answers.shared)).collect();
        let home = self.access.home().unwrap_or_default();
        for (key, answers) in &mut self.objects {
            let is_server = *key == Key::server();
            for answer in answers.own.values_mut().chain([&mut answers.shared]) {
                remove_own_users(answer);
                if let Some(config) = config_mut(answer, "config").filter(|_| is_server) {
                    self.keys.of_server = take_server_keys(config).or(self.keys.of_server.take());
                }
            }
            let Some(config) = config_mut(&mut answers.shared, "config") else { continue };
            config.remove(instance::KEPT_SETTINGS);
            let Some(mark) = config.remove(GUARD_MARK) else { continue };
            let is_in_force = config.remove(DELETE_PROTECTION).is_some_and(|value| value == "true");
            if let Some(expanded) = config_mut(&mut answers.shared, "expanded_config") {
                expanded.remove(DELETE_PROTECTION);
            }
            self.guards.instances.extend((mark == home.as_str()).then(|| (key.clone(), is_in_force)));
        }
    }
}

fn config_mut<'a>(answer: &'a mut Value, field: &str) -> Option<&'a mut Map<String, Value>> {
    answer.get_mut(field)?.as_object_mut()
}

/// Returns the key of the records.
fn take_server_keys(config: &mut Map<String, Value>) -> Option<RecordKey> {
    if let Some(time) = config.remove(STORED_KEEP_DELETED) {
        config.insert(KEEP_DELETED.to_owned(), time);
    }
    RecordKey::parse(config.remove(SERVER_KEY)?.as_str()?)
}

fn remove_own_users(answer: &mut Value) {
    let is_own = |url: &str| {
        let name = || paths::user_of(url).filter(|user| kept::id_of(user).is_some());
        url.contains(kept::KEPT_PREFIX) && name().is_some() || url.contains(&format!("/profiles/{GUARD_PREFIX}"))
    };
    if let Some(Value::Array(users)) = answer.get_mut("used_by") {
        users.retain(|url| !url.as_str().is_some_and(is_own));
    }
}

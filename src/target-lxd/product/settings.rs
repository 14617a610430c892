//! Every configuration key of a declaration, with its place in the key table.

use seedbed_kinds::{self as kinds, device};
use seedbed_model::{Config, Declared, Key, Object, decode};

/// One key of an object, of one of its members, or of one of its devices.
pub struct DeclaredSetting {
    /// Its path in the declaration.
    pub path: Vec<String>,
    pub entities: Vec<&'static str>,
    pub name: String,
    pub value: String,
}

impl DeclaredSetting {
    /// The settings of a declaration that have a value.
    pub fn all(key: &Key, declared: &Declared) -> Vec<Self> {
        let mut settings = Vec::new();
        let mut add = |path: &[&str], entities: &[&'static str], config: &Config| {
            for (name, value) in config.iter().filter(|(_, value)| !value.is_empty()) {
                let path = path.iter().copied().chain([name.as_str()]).map(str::to_owned).collect();
                settings.push(Self { path, entities: entities.to_vec(), name: name.clone(), value: value.clone() });
            }
        };
        let entities = kinds::of(key).map(|kind| kind.entities(&declared.spec)).unwrap_or_default();
        add(&["config"], &entities, &declared.spec.config());
        add(&["config"], &entities, &declared.here);
        for (member, own) in &declared.members {
            add(&["members", member.as_str()], &entities, own);
        }
        for (name, device) in
            declared.spec.0.get("devices").and_then(|devices| devices.as_object()).into_iter().flatten()
        {
            let mut device: Config = decode::value(device).unwrap_or_default();
            let entities = device::entities_of(&device);
            device.retain(|name, _| !["type", "nictype", "gputype"].contains(&name.as_str()));
            add(&["devices", name], &entities, &device);
        }
        settings
    }

    /// The value that an object has stored for this key.
    pub fn stored_in<'a>(&self, stored: &'a Object) -> Option<&'a str> {
        let shared = match self.path.as_slice() {
            [devices, device, _] if devices == "devices" => stored.spec.0.get(devices).map(|all| &all[device]),
            _ => stored.spec.0.get("config"),
        };
        let own = || stored.placements.values().find_map(|placement| placement.config.value(&self.name));
        shared.and_then(|map| map[&self.name].as_str()).or_else(own)
    }
}

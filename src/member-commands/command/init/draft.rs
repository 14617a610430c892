//! The manifest that answers or options add up to.

use serde_json::{Value, json};

use seedbed_api::{ClusterSection, MemberConfigKey};
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::server::TRUST_PASSWORD;
use seedbed_kinds::storage_pool::{FIND, StoragePool};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_manifest::{EmitOptions, emit};
use seedbed_model::{Config, Declared, Desired, Key, MemberName, ProjectName, Secret, Severity, Spec};
use seedbed_service::HTTPS_ADDRESS;

const HIDDEN: &str = "(hidden)";

/// A manifest in the making.
#[derive(Clone, Debug, Default)]
pub struct Draft {
    /// The `cluster:` section; it is left out unless it is enabled.
    pub cluster: ClusterSection,
    /// The address to listen on, or nothing.
    pub address: String,
    /// The trust password to set, or nothing.
    pub password: Secret,
    objects: Desired,
}

/// A storage pool with the keys of this member. A disk filter becomes the rule for every member.
pub fn pool(name: &str, driver: &str, own: Config) -> (Key, Declared) {
    let mut declared = declaration(&json!({ "driver": driver }));
    if own.value("source").is_some_and(|source| source.starts_with(FIND)) {
        declared.members.insert(MemberName::EVERY.into(), own);
    } else {
        declared.here = own;
    }
    (StoragePool::key(name), declared)
}

/// A bridge with its addresses, each in CIDR notation, `auto` or `none`. Its subnets reach the outside through NAT.
pub fn bridge(name: &str, ipv4: &str, ipv6: &str) -> (Key, Declared) {
    let mut config = Config::default();
    for (family, address) in [("ipv4", ipv4), ("ipv6", ipv6)] {
        config.insert(format!("{family}.address"), address.to_owned());
        if address != "none" {
            config.insert(format!("{family}.nat"), "true".to_owned());
        }
    }
    (Network::key(name), declaration(&json!({ "type": "bridge", "config": config })))
}

/// The first error that `seedbed validate` would find in an object.
pub fn fault((key, declared): &(Key, Declared)) -> Option<String> {
    let problems = kinds::check(kinds::of(key)?, key, &declared.spec, &declared.members, &declared.here);
    problems.into_iter().find(|problem| problem.severity == Severity::Error).map(|problem| problem.message)
}

fn declaration(spec: &Value) -> Declared {
    Declared { spec: Spec(spec.as_object().cloned().unwrap_or_default()), ..Declared::default() }
}

impl Draft {
    /// Adds a pool, and with `is_default` a root disk in it to the default profile.
    pub fn add_pool(&mut self, (key, declared): (Key, Declared), is_default: bool) {
        if is_default {
            self.add_device("root", json!({ "type": "disk", "path": "/", "pool": key.name }));
        }
        self.objects.objects.insert(key, declared);
    }

    /// Adds a bridge, and with `is_default` an interface on it to the default profile.
    pub fn add_bridge(&mut self, (key, declared): (Key, Declared), is_default: bool) {
        if is_default {
            self.add_device("eth0", json!({ "type": "nic", "name": "eth0", "network": key.name }));
        }
        self.objects.objects.insert(key, declared);
    }

    fn add_device(&mut self, name: &str, device: Value) {
        let profile = self.objects.objects.entry(Profile::key(ProjectName::DEFAULT)).or_default();
        profile.spec.0.entry("devices").or_insert(Value::Null)[name] = device;
    }

    /// The manifest; empty when nothing was asked for.
    pub fn text(&self) -> String {
        let mut desired = self.objects.clone();
        let keys = [(HTTPS_ADDRESS, self.address.as_str()), (TRUST_PASSWORD, self.password.reveal())];
        let config: Config = keys.into_iter().filter(|(_, value)| !value.is_empty()).collect();
        desired.objects.insert(Key::server(), declaration(&json!({ "config": config })));
        let mut sections = vec![cluster_text(&self.cluster), emit(&desired, &EmitOptions::default())];
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    /// The manifest without its secrets.
    pub fn shown(&self) -> String {
        let mut draft = self.clone();
        for secret in [&mut draft.password, &mut draft.cluster.cluster_password, &mut draft.cluster.cluster_token] {
            if !secret.is_empty() {
                *secret = Secret::new(HIDDEN);
            }
        }
        draft.text()
    }
}

// A string of JSON is a quoted scalar of YAML.
fn cluster_text(section: &ClusterSection) -> String {
    if !section.enabled {
        return String::new();
    }
    let mut lines = vec!["cluster:".to_owned(), "  enabled: true".to_owned()];
    let fields = [
        ("server_name", section.server_name.as_str()),
        ("server_address", section.server_address.as_str()),
        ("cluster_address", section.cluster_address.as_str()),
        ("cluster_password", section.cluster_password.reveal()),
        ("cluster_token", section.cluster_token.reveal()),
    ];
    let given = fields.iter().filter(|(_, value)| !value.is_empty());
    lines.extend(given.map(|(field, value)| format!("  {field}: {}", json!(value))));
    if !section.cluster_certificate.is_empty() {
        lines.push("  cluster_certificate: |".to_owned());
        lines.extend(section.cluster_certificate.lines().map(|line| format!("    {line}")));
    }
    if !section.member_config.is_empty() {
        lines.push("  member_config:".to_owned());
    }
    for MemberConfigKey { entity, name, key, value, .. } in &section.member_config {
        let [entity, name, key, value] = [entity, name, key, value].map(|text| json!(text));
        lines.push(format!("  - {{entity: {entity}, name: {name}, key: {key}, value: {value}}}"));
    }
    lines.join("\n") + "\n"
}

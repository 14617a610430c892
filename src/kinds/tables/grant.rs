//! Grants: keys and sections that run programs, write files or grant access. A source may declare them only after a
//! user has granted it that. Permission to commit to a repository does not imply root on every member.
//!
//! This is the complete list for all kinds. `plan` checks every object of a source against it.

use std::collections::BTreeSet;

use super::restricted::is_restricted;
use super::{key_table, value};
use crate::device::unsupported::{NODE_TYPES, QUERY_TYPES};
use crate::profile::is_heritable;
use crate::registry::Problem;
use crate::server::METRICS_AUTHENTICATION;
use seedbed_model::{Code, Config, Declared, Key, Spec, decode};

/// A key or kind that needs a grant.
struct Privilege {
    /// The kind of the object.
    kind: &'static str,
    /// The configuration key, as a pattern of the key table; empty for every object of the kind.
    key: &'static str,
    /// What the key permits, as a clause.
    why: &'static str,
}

const PRIVILEGES: &[Privilege] = &[
    privilege("config", "core.trust_password", "grants access to everyone who knows it"),
    privilege("config", "core.trust_ca_certificates", "grants access to every certificate of that authority"),
    privilege("config", METRICS_AUTHENTICATION, "shows the metrics to everyone when it is false"),
    privilege("config", "candid.*", "grants access to every user of that server"),
    privilege("config", "rbac.*", "grants access to every user of that server"),
    privilege("config", "oidc.*", "grants access to every user of that server"),
    privilege("config", "authorization.*", "controls permissions"),
    privilege("config", "openfga.*", "controls permissions"),
    privilege("config", "backups.database.*", "decides which backups of the database are kept"),
    privilege("config", "cluster.upgrade", "can prevent the rollback of an upgrade"),
    privilege("network", "raw.*", "is passed to a program that runs as root"),
    privilege("network-forward", "", "redirects traffic of the host"),
    privilege("profile", "raw.*", "is passed to the program that starts instances as root"),
    privilege("instance", "raw.*", "is passed to the program that starts instances as root"),
    privilege("profile", "security.privileged", "makes the root of an instance that of the host"),
    privilege("instance", "security.privileged", "makes the root of an instance that of the host"),
    privilege("profile", "linux.kernel_modules", "loads code into the kernel of the host"),
    privilege("instance", "linux.kernel_modules", "loads code into the kernel of the host"),
    privilege("storage-pool", "source.wipe", "empties a disk, whatever is on it"),
    privilege("storage-pool", "linstor.raw.*", "is passed to LINSTOR unchanged"),
    privilege("network-forward", "target_instance", "adds an address to an interface of the host"),
    privilege("backup-target", "", "receives the files of instances and the database with its secrets"),
    privilege("source", "", "applies manifests from elsewhere"),
    privilege("certificate", "", "grants access to the holder of its key"),
];

const fn privilege(kind: &'static str, key: &'static str, why: &'static str) -> Privilege {
    Privilege { kind, key, why }
}

impl Privilege {
    fn is(&self, kind: &str, key: &str) -> bool {
        self.kind == kind && !self.key.is_empty() && key_table::matches_pattern(self.key, key)
    }
}

/// The elements of a declared object that need a grant, as `SB195`.
pub fn required_grants(key: &Key, declared: &Declared) -> Vec<Problem> {
    let kind = key.kind.as_str();
    let whole = PRIVILEGES.iter().find(|privilege| privilege.kind == kind && privilege.key.is_empty());
    if let Some(whole) = whole {
        return vec![problem(&[], &format!("a {kind}"), whole.why)];
    }
    let mut problems = in_config(kind, &["config"], &declared.spec.config());
    problems.extend(in_config(kind, &["config"], &declared.here));
    for (member, own) in &declared.members {
        problems.extend(in_config(kind, &["members", member.as_str()], own));
    }
    for (device, own) in devices(&declared.spec) {
        problems.extend(in_config(kind, &["devices", &device], &own));
    }
    problems
}

/// The declared devices that reach into the host, as `SB195`. They are weighed as `planned` has them, because a declaration may
/// change a single key of a stored device.
pub fn host_devices(declared: &Spec, planned: &Spec) -> Vec<Problem> {
    let is_declared = |name: &str| declared.0.get("devices").is_some_and(|all| all.get(name).is_some());
    let weigh = |(name, device): (String, Config)| {
        let why = reach(&device).filter(|_| is_declared(&name))?;
        Some(problem(&["devices", &name], &format!("the device `{name}`"), why))
    };
    devices(planned).into_iter().filter_map(weigh).collect()
}

/// The refusal of a reference to a stored object that has such devices or keys: whoever names a profile gets them.
pub fn inherited_devices(from: &Key, stored: &Spec) -> Vec<Problem> {
    let weigh = |(name, device): (String, Config)| {
        Some(problem(&[], &format!("the device `{name}` of {from}"), reach(&device)?))
    };
    let config = if is_heritable(from) { stored.config() } else { Config::default() };
    let of_key =
        |(key, value): (&String, &String)| Some(problem(&[], &format!("`{key}` of {from}"), host_power(key, value)?));
    devices(stored).into_iter().filter_map(weigh).chain(config.iter().filter_map(of_key)).collect()
}

/// The power over its host that a key gives to an instance, as a clause.
pub fn host_power(key: &str, value: &str) -> Option<&'static str> {
    PRIVILEGES.iter().find(|privilege| privilege.is("instance", key) && !is_off(value)).map(|privilege| privilege.why)
}

/// The same for the `type` or the `nictype` of a device.
pub fn host_power_of_type(kind: &str) -> Option<&'static str> {
    match kind {
        "physical" => Some("gives an interface of the host to an instance"),
        "routed" => Some("redirects traffic of the host"),
        _ => (NODE_TYPES.contains(&kind) || QUERY_TYPES.contains(&kind))
            .then_some("gives a device of the host to an instance"),
    }
}

/// The changes of a restricted project's restrictions, as `SB195`. Only `block` is sure to give its tenants nothing.
pub fn loosened(stored: &Config, planned: &Config) -> Vec<Problem> {
    let refuse = |key: &str| problem(&["config", key], &format!("a change of `{key}`"), "can give tenants more rights");
    match (is_restricted(stored), is_restricted(planned)) {
        (false, _) => return Vec::new(),
        (true, false) => return vec![refuse("restricted")],
        (true, true) => {}
    }
    let keys: BTreeSet<&str> = stored.keys().chain(planned.keys()).map(String::as_str).collect();
    let may_open = |key: &&str| planned.value(key) != stored.value(key) && planned.value(key) != Some("block");
    keys.into_iter().filter(|key| key.starts_with("restricted.")).filter(may_open).map(refuse).collect()
}

/// The safeguards of the cluster that a change unsets, as `SB195`. For them, off is not the harmless value.
pub fn dropped_safeguards(stored: &Config, planned: &Config) -> Vec<Problem> {
    let is_safeguard = |key: &&String| key.starts_with("backups.database.") || key.as_str() == "cluster.upgrade";
    let is_dropped = |key: &&String| stored.value(key).is_some() && planned.value(key).is_none();
    let refuse = |key: &String| problem(&["config", key], &format!("unsetting `{key}`"), "removes a safeguard");
    stored.keys().filter(is_safeguard).filter(is_dropped).map(refuse).collect()
}

/// What a device permits on the host, as a clause.
pub(crate) fn reach(device: &Config) -> Option<&'static str> {
    let text = |key: &str| device.value(key).unwrap_or_default();
    match text("type") {
        "disk" if text("pool").is_empty() && !text("source").is_empty() => {
            Some("shows files of the host to an instance")
        }
        "proxy" if !matches!(text("bind"), "" | "host") => Some("lets an instance connect as the host"),
        "proxy" if text("listen").starts_with("unix:") => Some("writes a socket on the host"),
        "proxy" if !is_off(text("nat")) => Some("redirects traffic of the host"),
        "nic" => host_power_of_type(text("nictype")),
        other => host_power_of_type(other),
    }
}

fn in_config(kind: &str, at: &[&str], config: &Config) -> Vec<Problem> {
    let weighed = config.iter().filter_map(|(key, value)| {
        let privilege = PRIVILEGES.iter().find(|privilege| privilege.is(kind, key)).filter(|_| opens(key, value))?;
        let path: Vec<&str> = at.iter().copied().chain([key.as_str()]).collect();
        Some(problem(&path, &format!("`{key}`"), privilege.why))
    });
    weighed.collect()
}

/// Whether a key of the table has a value that gives access.
pub(crate) fn opens(key: &str, value: &str) -> bool {
    if key == METRICS_AUTHENTICATION { value::read_bool(value) == Some(false) } else { !is_off(value) }
}

fn is_off(value: &str) -> bool {
    value.is_empty() || value::read_bool(value) == Some(false)
}

pub(crate) fn devices(spec: &Spec) -> Vec<(String, Config)> {
    let devices = spec.0.get("devices").and_then(|devices| devices.as_object());
    let read =
        |(name, device): (&String, &serde_json::Value)| Some((name.clone(), decode::value::<Config>(device).ok()?));
    devices.into_iter().flatten().filter_map(read).collect()
}

pub(crate) fn problem(path: &[&str], what: &str, why: &str) -> Problem {
    Problem::in_key(
        Code::MissingGrant,
        path,
        format!("{what} {why}: a source may declare it only if a user has allowed that"),
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn page() -> String {
        let mut page = "# What needs `--allow-raw`\n\n\
            <!-- Generated from src/kinds/tables/grant.rs: SEEDBED_BLESS=1 cargo test -p seedbed-kinds grant -->\n\n\
            A source may declare the following only with [that grant](../gitops.md#what-a-source-may-do). A value that gives no access, such as `security.privileged: false`, needs none.\n\n\
            | Kind | Key | It |\n|---|---|---|\n"
            .to_owned();
        for Privilege { kind, key, why } in PRIVILEGES {
            let key = if key.is_empty() { "any object".to_owned() } else { format!("`{key}`") };
            page.extend(["| ", kind, " | ", &key, " | ", why, " |\n"]);
        }
        page.push_str("\n| Device of a profile or an instance | It |\n|---|---|\n");
        let by_type = NODE_TYPES.into_iter().chain(QUERY_TYPES).map(|kind| vec![("type", kind)]);
        let by_key = [
            ("disk", "source", "/PATH"),
            ("nic", "nictype", "physical"),
            ("nic", "nictype", "routed"),
            ("proxy", "bind", "instance"),
            ("proxy", "listen", "unix:PATH"),
            ("proxy", "nat", "true"),
        ];
        for keys in by_key.into_iter().map(|(kind, key, value)| vec![("type", kind), (key, value)]).chain(by_type) {
            let device = Config(keys.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect());
            let shown: Vec<String> = keys.iter().map(|(key, value)| format!("`{key}: {value}`")).collect();
            page.extend(["| ", &shown.join(", "), " | ", reach(&device).expect("it needs the grant"), " |\n"]);
        }
        page + "\nThe grant is also needed to:\n\n\
            - declare an interface on a `physical` network;\n\
            - give an instance a profile with one of these keys or devices;\n\
            - change `restricted`, or a `restricted.*` key to anything but `block`, in a restricted project;\n\
            - unset `backups.database.*` or `cluster.upgrade`.\n"
    }

    #[test]
    fn the_page_of_grants_is_current() {
        let path = &seedbed_test_support::repository_file("docs/reference/grants.md");
        if std::env::var_os("SEEDBED_BLESS").is_some() {
            std::fs::write(path, page()).unwrap();
        }
        assert!(std::fs::read_to_string(path).unwrap() == page(), "SEEDBED_BLESS=1 cargo test -p seedbed-kinds grant");
    }

    #[test]
    fn every_raw_and_wiping_key_of_the_table_is_weighed() {
        let kind_of = |entity: &str| match entity.split('-').next() {
            Some("network") => "network",
            Some("instance" | "device") => "profile",
            Some("storage") => "storage-pool",
            Some("server") => "config",
            _ => "",
        };
        let is_mighty = |key: &str| key.split('.').any(|step| matches!(step, "raw" | "wipe" | "trust_password"));
        // No driver here passes the keys of a volume on.
        let entities = key_table::entities().filter(|entity| !entity.starts_with("storage-volume"));
        let rows = entities.flat_map(key_table::keys_of).filter(|row| is_mighty(row.key));
        let missed: Vec<String> = rows
            .filter(|row| {
                !PRIVILEGES.iter().any(|privilege| privilege.is(kind_of(row.entity), &row.key.replace(".*", ".x")))
            })
            .map(|row| format!("{} {}", row.entity, row.key))
            .collect();
        assert_eq!(missed, [""; 0]);
    }

    #[test]
    fn every_row_speaks_of_a_kind_and_a_key_that_there_is() {
        for Privilege { kind, key, .. } in PRIVILEGES {
            assert!(crate::find(kind).is_some(), "{kind}");
            let known = |row: &key_table::KeyInfo| key_table::matches_pattern(key, row.key);
            let is_known = key.is_empty() || key_table::entities().flat_map(key_table::keys_of).any(known);
            assert!(is_known, "{kind} {key}");
        }
    }

    #[test]
    fn keys_are_found_wherever_they_stand_and_empty_ones_are_nothing() {
        let paths = |kind: &str, spec: serde_json::Value, members: serde_json::Value| {
            let spec = serde_json::from_value(spec).expect("a spec");
            let members = serde_json::from_value(members).expect("keys of members");
            let declared = Declared { spec, members, ..Declared::default() };
            let problems = required_grants(&Key::new(kind, "x"), &declared);
            problems.iter().map(|problem| problem.path.join(".")).collect::<Vec<_>>()
        };
        let config = json!({"config": {"raw.dnsmasq": "log-queries", "ipv4.nat": "true"}});
        assert_eq!(paths("network", config, json!({})), ["config.raw.dnsmasq"]);
        assert_eq!(paths("network", json!({"config": {"raw.dnsmasq": ""}}), json!({})), [""; 0]);
        let wipe = |value: &str| json!({"node2": {"source.wipe": value}});
        assert_eq!(paths("storage-pool", json!({}), wipe("true")), ["members.node2.source.wipe"]);
        assert_eq!(paths("storage-pool", json!({}), wipe("false")), [""; 0]);
        let devices = json!({"devices": {"root": {"type": "disk", "raw.mount.options": "dev"}}});
        assert_eq!(paths("profile", devices, json!({})), ["devices.root.raw.mount.options"]);
        assert_eq!(paths("source", json!({"git": "file:///x"}), json!({})), [""]);
    }
}

//! Values, roles and scopes of keys that depend on the release of a server, and that no extension announces.

use serde_json::Value;

use super::keys::{ChangedDeclaration, changed};
use super::settings::DeclaredSetting;
use crate::info::Info;
use seedbed_kinds::member::roles::{CLIENT, CONTROL_PLANE};
use seedbed_kinds::tables::incus_values::{IncusValues, ReleaseNumbers};
use seedbed_kinds::tables::key_table;
use seedbed_model::{ClusterState, Code, Desired, Finding, Key};
use seedbed_plan::Plan;

/// Since when each member of an Incus cluster has its own ends of tunnels.
const OWN_TUNNELS: &[ReleaseNumbers] = &[[6, 0, 5], [6, 15, 0]];
const DATABASE_CLIENTS: &[ReleaseNumbers] = &[[6, 0, 6], [6, 17, 0]];

/// The errors for what a plan would write, and this release refuses.
pub fn refused(plan: &Plan, desired: &Desired, state: &ClusterState, info: &Info) -> Vec<Finding> {
    let mut findings = Vec::new();
    for ChangedDeclaration { key, declared, stored } in changed(plan, desired, state) {
        for setting in DeclaredSetting::all(key, declared) {
            if stored.is_some_and(|stored| setting.stored_in(stored) == Some(&setting.value)) {
                continue;
            }
            let finding = of_value(key, &setting, info).or_else(|| of_tunnel(key, &setting, info));
            findings.extend(finding.map(|finding| finding.at(declared.place(&setting.path))));
        }
        let roles = declared.spec.0.get("roles").and_then(Value::as_array).into_iter().flatten();
        for role in roles.filter_map(Value::as_str).filter(|role| !has_role(role, info)) {
            let error = Code::ProductRefusesValue.error(format!("{key}: {} has no role `{role}`", info.display_name()));
            findings.push(error.at(declared.place(&["roles"])).helping("leave it out"));
        }
    }
    findings
}

fn of_value(key: &Key, setting: &DeclaredSetting, info: &Info) -> Option<Finding> {
    let values = IncusValues::of_value(key_table::lookup_any(&setting.entities, &setting.name)?, &setting.value)?;
    let releases: Vec<String> =
        values.since.iter().map(|[major, minor, patch]| format!("{major}.{minor}.{patch}")).collect();
    (!info.is_incus_since(values.since)).then(|| {
        let text = format!("{key}: {} does not take this value of `{}`", info.display_name(), setting.name);
        Code::ProductRefusesValue.error(text).helping(format!("Incus has it since {}", releases.join(" and ")))
    })
}

fn of_tunnel(key: &Key, setting: &DeclaredSetting, info: &Info) -> Option<Finding> {
    let is_end =
        ["tunnel.NAME.interface", "tunnel.NAME.local"].iter().any(|end| key_table::matches_pattern(end, &setting.name));
    if !is_end || !info.is_clustered || setting.entities != ["network-bridge"] {
        return None;
    }
    let (server, name) = (info.display_name(), &setting.name);
    match (setting.path.first().is_some_and(|field| field == "members"), info.is_incus_since(OWN_TUNNELS)) {
        (true, false) => {
            let error = Code::SharedKeyOnMember.error(format!("{key}: {server} has one `{name}` for all members"));
            Some(error.helping("write it under `config`"))
        }
        (false, true) => {
            let error = Code::MemberKeyShared.error(format!("{key}: {server} has a `{name}` for each member"));
            Some(error.helping("write it under `members`, for one member or for \"*\""))
        }
        _ => None,
    }
}

fn has_role(role: &str, info: &Info) -> bool {
    let has_control_plane = info.extensions.contains("clustering_control_plane");
    match role {
        CONTROL_PLANE => has_control_plane,
        CLIENT => info.is_incus_since(DATABASE_CLIENTS),
        "event-hub" => !has_control_plane,
        _ => true,
    }
}

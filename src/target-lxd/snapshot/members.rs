//! What the status of its members says about a cluster: which of them cannot be asked, and which are evacuated.

use std::collections::BTreeMap;

use serde_json::Value;

use super::ServerSnapshot;
use seedbed_api::paths::OPERATIONS;
use seedbed_client::Client;
use seedbed_model::{Key, MemberName};

/// The descriptions of the operations that stop, move and start instances.
const RELOCATIONS: [&str; 2] = ["Evacuating cluster member", "Restoring cluster member"];

/// The members that are not asked for anything, each with the reason. A request to them would only end with its time limit.
pub fn unreachable(snapshot: &ServerSnapshot) -> BTreeMap<MemberName, String> {
    // The members that still need an upgrade are `Blocked`, and work. The upgraded ones wait for them.
    let is_upgrading = snapshot.members.iter().any(|member| status(member, snapshot) == "Blocked");
    let mut unreachable = BTreeMap::new();
    for member in &snapshot.members {
        let why = match status(member, snapshot) {
            // Its heartbeat may be late, but it has just answered.
            _ if *member == snapshot.here() => continue,
            "Offline" => "it is offline",
            "Online" if is_upgrading => "it waits for the upgrade of the other members",
            _ => continue,
        };
        unreachable.insert(member.clone(), why.to_owned());
    }
    unreachable
}

/// Whether a member is evacuated, or on its way there or back.
pub fn is_evacuated(member: &MemberName, snapshot: &ServerSnapshot) -> bool {
    ["Evacuating", "Evacuated", "Restoring"].contains(&status(member, snapshot))
}

/// Whether an evacuation or a restore is running. Most versions change the status of the member before they begin.
pub async fn is_relocating(client: &Client) -> bool {
    let Ok(all) = client.get::<Value>(&format!("{OPERATIONS}?recursion=1")).await else { return false };
    let mut running = all["running"].as_array().into_iter().flatten();
    running.any(|operation| RELOCATIONS.iter().any(|description| operation["description"] == *description))
}

fn status<'a>(member: &MemberName, snapshot: &'a ServerSnapshot) -> &'a str {
    let record = snapshot.objects.get(&Key::member(member));
    record.and_then(|record| record.shared["status"].as_str()).unwrap_or_default()
}

//! The renames that a server cannot make.

use crate::info::Info;
use crate::mapping;
use crate::restarts::{users_of_renamed_volume, with_renamed_volume};
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::Resource as _;
use seedbed_kinds::network::Network;
use seedbed_model::{ClusterState, Code, Finding, Key};
use seedbed_plan::PlannedChange;

/// The finding for a change that renames a volume or a network, if that is impossible on this server.
pub fn refusal(change: &PlannedChange, state: &ClusterState, snapshot: &ServerSnapshot) -> Option<Finding> {
    if change.stored_key().name == change.key.name {
        return None;
    }
    let (text, help) = of_volume(change, state, &snapshot.info).or_else(|| of_network(change, snapshot))?;
    Some(Code::NotAppliedToLxd.error(format!("{}: {text}", change.key)).helping(help))
}

fn of_volume(change: &PlannedChange, state: &ClusterState, info: &Info) -> Option<(String, &'static str)> {
    let (user, server) = (blocking_user(change, state, info)?, info.display_name());
    let text = format!("{server} cannot rename a volume that is a device of {user}, or move it to another pool");
    Some((text, "remove the device in one apply, and add it again with the rename"))
}

/// The user of a volume because of which Incus fails to rename it.
fn blocking_user(change: &PlannedChange, state: &ClusterState, info: &Info) -> Option<String> {
    if info.product != "incus" {
        return None;
    }
    // Incus updates such an instance inside a transaction, and so blocks its own database until that times out.
    if let Some(user) = with_renamed_volume(change, state, |user| user.spec.read().unwrap_or_default()).first() {
        return Some(format!("{} itself", user.key));
    }
    // This release first gives a profile the new name, and then refuses that because its instances find no such volume.
    let user = users_of_renamed_volume(change, state).into_iter().next().filter(|_| info.version == "7.0.2")?;
    Some(format!("a profile of {}", user.key))
}

fn of_network(change: &PlannedChange, snapshot: &ServerSnapshot) -> Option<(String, &'static str)> {
    let network = snapshot.objects.get(&change.stored_key()).filter(|_| change.key.kind.as_str() == Network::KIND)?;
    if snapshot.info.is_clustered || network.shared["used_by"].as_array().is_some_and(|users| !users.is_empty()) {
        let text = format!("{} renames no network that is in use or in a cluster", snapshot.info.display_name());
        let help = match snapshot.info.is_clustered {
            true => "keep its name, or move its users to a new network with another subnet",
            false => "disconnect its users in one apply, and connect them again with the rename",
        };
        return Some((text, help));
    }
    // The URL of a forward contains the name of its network, so the calls for it would miss it after the rename.
    let is_below = |user: &&Key| mapping::of(user).is_some_and(|api| api.below.is_some());
    let text = format!("it cannot be renamed while it has {}", change.used_by.iter().find(is_below)?);
    Some((text, "delete its forwards and load balancers first, and declare them again with the rename"))
}

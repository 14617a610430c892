//! The check before a removal: all members that are online check whether their hosts could take their parts down.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;

use crate::peers::connections::Channel;
use crate::server::ServerCore;
use seedbed_api::{ApiError, internal};
use seedbed_kinds::{self as kinds, Intent, Work};
use seedbed_model::{ClusterState, Key, MemberName, Object, Phase, suggest};
use seedbed_plan::{Action, Plan};

/// The limit for the inspection of a host.
const LIMIT: Duration = Duration::from_secs(20);

/// Refuses the removal of objects that some member could not take down, before any member begins. Offline members are
/// left out: they take their parts down when they are back.
///
/// # Errors
/// The obstacles on all members. Nothing was changed.
pub async fn check(server: &ServerCore, objects: &[Object]) -> Result<(), ApiError> {
    let held: Vec<&Object> = objects.iter().filter(|object| is_on_hosts(object)).collect();
    let placed: BTreeSet<&MemberName> = held.iter().flat_map(|object| object.placements.keys()).collect();
    let (me, liveness) = (server.replica.node().name.clone(), server.replica.liveness());
    let requests =
        placed.into_iter().filter(|member| **member == me || liveness.is_reachable(member)).map(|member| {
            let part: Vec<Object> =
                held.iter().filter(|object| object.placements.contains_key(member)).map(|it| (*it).clone()).collect();
            let me = &me;
            async move {
                if member == me { Ok(check_here(server, &part).await) } else { check_on(server, member, &part).await }
            }
        });
    let mut obstacles = Vec::new();
    for answer in join_all(requests).await {
        obstacles.extend(answer?);
    }
    if obstacles.is_empty() {
        return Ok(());
    }
    Err(ApiError::conflict(format!("a part of it cannot be removed, so nothing is removed: {}", obstacles.join("; "))))
}

/// The same for the objects that a plan deletes. `state` has these objects.
///
/// # Errors
/// See [`check`].
pub async fn check_plan(server: &ServerCore, plan: &Plan, state: &ClusterState) -> Result<(), ApiError> {
    let deleted = plan.changes.iter().filter(|change| change.action == Action::Delete);
    let objects: Vec<Object> = deleted.filter_map(|change| state.get(&change.key).cloned()).collect();
    if objects.is_empty() { Ok(()) } else { check(server, &objects).await }
}

/// Whether hosts may have a part of the object. Objects that are only defined have none.
fn is_on_hosts(object: &Object) -> bool {
    object.phase != Phase::Pending && kinds::of(&object.key).is_some_and(|kind| kind.actuator().is_some())
}

async fn check_on(server: &ServerCore, member: &MemberName, objects: &[Object]) -> Result<Vec<String>, ApiError> {
    let address = server.replica.member(member)?.spec.text("address").to_owned();
    let client = server.peers.client(&address, Channel::Calls)?.with_timeout(LIMIT);
    client.post::<Vec<String>>(internal::REMOVAL_CHECK, &objects).await.map_err(|error| {
        let text = format!("nothing was changed, because {member} could not check the removal: {error}");
        ApiError::unavailable(text)
    })
}

/// The obstacles to a removal on this host. Nothing is changed.
pub async fn check_here(server: &ServerCore, objects: &[Object]) -> Vec<String> {
    let node = server.replica.node();
    let mut obstacles = Vec::new();
    for object in objects {
        let Some(actuator) = kinds::of(&object.key).and_then(|kind| kind.actuator()) else { continue };
        let Ok(Some(local)) = kinds::local_of(object, &node.name, |key| node.store.get(key)) else { continue };
        if let Err(error) = actuator.dry_run(&server.services(), &Work { local, intent: Intent::Absent }).await {
            obstacles.push(format!("{} on {}: {error}", object.key, node.name));
        }
    }
    obstacles
}

/// The hint for a removal that continues after the response.
pub fn undelete_hint(key: &Key) -> String {
    format!("it continues automatically; to keep it: {}", suggest!("undelete {}", key))
}

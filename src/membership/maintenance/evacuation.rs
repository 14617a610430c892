//! Requests for evacuations and restores. The leader does the work, also when nobody waits for it.

use std::sync::Arc;
use std::time::Duration;

use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_model::{CollectMap as _, Key, MemberName, suggest};
use seedbed_service::plans::moves::{left_by_move, stranded_backups};
use serde_json::{Map, json};
use tokio::time::sleep;

use super::situation;
use seedbed_api::maintenance::{ClusterMemberStatePost, MemberAction};
use seedbed_api::{ApiError, Operation};
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase};
use seedbed_plan::maintenance::{Situation, evacuate, restore};
use seedbed_service::commit::commit_changes;
use seedbed_service::error::store_failed;
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::{Cancel, OperationHandle, Outcome, with_warnings};
use seedbed_service::server::ServerCore;

/// How often an operation looks at the record and at the members.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The time limit for committing a cancellation.
const CANCEL_LIMIT: Duration = Duration::from_secs(30);

/// Commits a request, and returns the operation that waits for its end. To cancel that of an evacuation restores the member.
///
/// # Errors
/// Those of [`evacuate`] and [`restore`].
pub async fn start(
    server: &Arc<ServerCore>,
    by: String,
    name: MemberName,
    post: &ClusterMemberStatePost,
) -> Result<Operation, ApiError> {
    if !server.replica.is_clustered()? {
        return Err(ApiError::bad_request("This server is not clustered"));
    }
    // Only the member of an instance lists its backups.
    let stranded = if post.action == MemberAction::Evacuate { backups_on(server, &name).await? } else { Vec::new() };
    request(server, &by, &name, post).await?;
    let (action, here) = (post.action, Arc::clone(server));
    let subject = match action {
        MemberAction::Evacuate => {
            Subject { cancel: Cancel::Within(CANCEL_LIMIT), ..server.subject("Evacuating cluster member") }
        }
        MemberAction::Restore => server.subject("Restoring cluster member"),
    };
    Ok(server.operations.start(subject, move |handle| follow(here, by, name, (action, stranded), handle)))
}

/// The instances with staged backups on a member, each with the warning for its move.
async fn backups_on(server: &ServerCore, member: &MemberName) -> Result<Vec<(Key, String)>, ApiError> {
    let mut found = Vec::new();
    for instance in server.replica.store().list(Instance::KIND).map_err(store_failed)? {
        if instance.placements.contains_key(member) && server.replica.liveness().is_reachable(member) {
            found.extend(
                stranded_backups(server, &instance, member, "another member")
                    .await
                    .map(|warning| (instance.key, warning)),
            );
        }
    }
    Ok(found)
}

async fn request(
    server: &ServerCore,
    by: &str,
    name: &MemberName,
    post: &ClusterMemberStatePost,
) -> Result<(), ApiError> {
    server.replica.require_current().await?;
    let decide = || {
        let member = server.replica.member(name)?;
        let now = situation::read(&server.replica, Situation::of_instances, by)?;
        let decided = match post.action {
            MemberAction::Evacuate => evacuate(&now, &member, &post.mode, post.force),
            MemberAction::Restore => restore(&now, &member, &post.mode),
        };
        situation::of_request(&now, &decided.map_err(|refusal| ApiError::new(refusal.status, refusal.message))?)
    };
    commit_changes(server, by, decide).await.map(drop)
}

async fn follow(
    server: Arc<ServerCore>,
    by: String,
    mut name: MemberName,
    (action, stranded): (MemberAction, Vec<(Key, String)>),
    handle: OperationHandle,
) -> Outcome {
    let id = id_of(&server.replica.member(&name)?);
    loop {
        let now = situation::read(&server.replica, Situation::of_members, &by)?;
        name = now.name_of(id).ok_or_else(|| ApiError::not_found(format!("{name} has left the cluster")))?;
        let evacuation = Evacuation::of(&now.state, &name);
        if let Some(outcome) = outcome(evacuation.as_ref(), &name, action) {
            let displaced = evacuation.iter().flat_map(|it| &it.displaced).map(|it| it.key.clone());
            let mut warnings = left_by_move(&server, &displaced.collect::<Vec<_>>(), &name);
            let has_moved = |key: &Key| {
                evacuation.iter().flat_map(|it| &it.displaced).any(|it| it.key == *key && it.stays.is_none())
            };
            warnings.extend(stranded.into_iter().filter(|(key, _)| has_moved(key)).map(|(_, warning)| warning));
            return outcome.map(|result| result.into_iter().chain(with_warnings(warnings)).collect_map());
        }
        if let Some(evacuation) = &evacuation {
            handle.show("evacuation_progress", evacuation.progress());
            require_members(&server, &now, evacuation, &name)?;
        }
        tokio::select! {
            () = sleep(POLL_INTERVAL) => {}
            () = handle.cancelled() => break,
        }
    }
    let back = ClusterMemberStatePost { action: MemberAction::Restore, mode: String::new(), force: false };
    request(&server, &by, &name, &back).await?;
    Err(cancelled(&name))
}

/// How a request has ended, if it has.
fn outcome(evacuation: Option<&Evacuation>, name: &MemberName, action: MemberAction) -> Option<Outcome> {
    let evacuates = action == MemberAction::Evacuate;
    if evacuation.is_some_and(Evacuation::is_cordoned) != evacuates {
        return Some(Err(cancelled(name)));
    }
    let Some(evacuation) = evacuation else { return Some(Ok(Map::new())) };
    if let Some(cause) = evacuation.failure() {
        let way_out = match action {
            MemberAction::Evacuate => format!("undo it: {}", suggest!("cluster restore {}", name)),
            MemberAction::Restore => {
                format!("leave what has moved: {}", suggest!("cluster restore {} --action skip", name))
            }
        };
        return Some(Err(ApiError::failed(format!("{cause}; fix that and try again, or {way_out}"))));
    }
    (evacuation.phase == EvacuationPhase::Evacuated).then(|| {
        let moved = evacuation.displaced.iter().filter(|it| it.stays.is_none()).map(|it| it.key.to_string());
        let stopped =
            evacuation.displaced.iter().filter_map(|it| Some((it.key.to_string(), json!(it.stays.as_ref()?))));
        Ok(Map::from_iter([("moved".to_owned(), moved.collect()), ("stopped".to_owned(), stopped.collect())]))
    })
}

fn cancelled(name: &MemberName) -> ApiError {
    ApiError::conflict(format!("this was cancelled by a later request for {name}: see {}", suggest!("cluster list")))
}

/// Ends the wait when a member is offline without which nothing goes on.
fn require_members(
    server: &ServerCore,
    now: &Situation,
    evacuation: &Evacuation,
    name: &MemberName,
) -> Result<(), ApiError> {
    let instance = evacuation.current.as_ref().map(|current| server.replica.store().get(&current.key));
    let instance = instance.transpose().map_err(store_failed)?.flatten();
    let has_stayed = evacuation.displaced.iter().any(|it| it.stays.is_some());
    let own = (has_stayed || evacuation.mode != Evacuation::SKIP).then_some(name);
    let mut needed = instance.iter().flat_map(|instance| instance.placements.keys()).chain(own);
    match needed.find(|member| now.is_offline(member)) {
        Some(member) => Err(ApiError::unavailable(format!(
            "member {member} has gone offline: the request stays in force, see {}",
            suggest!("cluster list")
        ))),
        None => Ok(()),
    }
}

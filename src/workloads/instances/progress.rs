//! Waits for the member of an instance, while the operation of the client shows how far it is.

use std::time::Duration;

use tokio::time::sleep;

use super::place::{member_of, path};
use seedbed_api::{ApiError, RunningStep, paths};
use seedbed_host::StepProgress;
use seedbed_model::{Key, MemberName};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::peers::connections::Channel;
use seedbed_service::server::ServerCore;

/// The longest wait. A large image takes its time to arrive over a slow line.
const WAIT_MAX: Duration = Duration::from_secs(3600);
/// How often the member is asked. What takes less has no progress to show.
const QUERY_INTERVAL: Duration = Duration::from_millis(300);
/// The time limit for one answer.
const ANSWER_MAX: Duration = Duration::from_secs(2);
/// LXD's clients show what is under a name with this ending.
pub const SHOWN_AS: &str = "create_instance_from_image_unpack_progress";

/// Waits until the member has made what was committed of an instance.
///
/// # Errors
/// The member's failure, or that it has gone offline. The caller adds whether the change is retried.
pub async fn follow(server: &ServerCore, key: &Key, handle: &OperationHandle) -> Result<(), ApiError> {
    let store = server.replica.store();
    tokio::select! {
        settled = commit::settle_attempt(&store, std::slice::from_ref(key), WAIT_MAX) => settled,
        gone = show(server, key, handle) => Err(gone),
    }
}

/// The same for an object that has to be there afterwards: whoever hears that a copy was made may delete the original.
///
/// # Errors
/// Those of [`follow`]; 404 when it was deleted meanwhile.
pub async fn follow_existing(server: &ServerCore, key: &Key, handle: &OperationHandle) -> Result<(), ApiError> {
    let uid = || server.replica.store().get(key).map(|found| found.map(|object| object.uid)).map_err(store_failed);
    let before = uid()?;
    follow(server, key, handle).await?;
    let is_there = before.is_some() && uid()? == before;
    if is_there { Ok(()) } else { Err(ApiError::not_found(format!("{key} was deleted meanwhile"))) }
}

/// The same for a new instance, which is deleted when its member cannot create it.
///
/// # Errors
/// Those of [`follow_existing`], with what has become of the instance.
pub async fn follow_new(
    server: &ServerCore,
    caller: &Caller,
    key: &Key,
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    let Err(error) = follow_existing(server, key, handle).await else { return Ok(()) };
    if error.status == 404 {
        return Err(error);
    }
    let left = match change::begin_delete(server, caller, &path(key.project.clone(), &key.name)).await {
        Ok(removed) => match change::wait_until_gone(server, &removed).await {
            Ok(()) => "no instance was created".to_owned(),
            Err(_) => format!("{key} is being deleted"),
        },
        Err(_) => format!("its member tries again; to give up: seedbed delete {}{}", key.name, key.project.option()),
    };
    Err(ApiError { message: format!("{}; {left}", error.message), ..error })
}

/// Shows the progress until the member is offline.
async fn show(server: &ServerCore, key: &Key, handle: &OperationHandle) -> ApiError {
    loop {
        sleep(QUERY_INTERVAL).await;
        let object = server.replica.store().get(key).ok().flatten();
        let Some(member) = object.as_ref().and_then(member_of) else { continue };
        let reported = if *member == server.replica.node().name {
            here(server, key)
        } else if server.replica.liveness().is_reachable(member) {
            there(server, key, member).await
        } else {
            return ApiError::unavailable(format!("member {member} has gone offline before it finished with {key}"));
        };
        if let Some(reported) = reported {
            handle.show(SHOWN_AS, reported);
        }
    }
}

/// How far this member is with a long step for an object: `unpacking the image: 45%`.
fn here(server: &ServerCore, key: &Key) -> Option<String> {
    server.steps.borrow().get(key).map(text_of)
}

async fn there(server: &ServerCore, key: &Key, member: &MemberName) -> Option<String> {
    let record = server.replica.member(member).ok()?;
    let client = server.peers.client(record.spec.text("address"), Channel::Calls).ok()?;
    let steps = client.with_timeout(ANSWER_MAX).get::<Vec<RunningStep>>(paths::STEPS).await.ok()?;
    let RunningStep { text, done, total, .. } = steps.into_iter().find(|step| step.key == *key)?;
    Some(text_of(&StepProgress { text, done, total }))
}

fn text_of(progress: &StepProgress) -> String {
    let StepProgress { text, done, total } = progress;
    match total {
        Some(total) if *total > 0 => format!("{text}: {}%", u128::from(*done) * 100 / u128::from(*total)),
        Some(_) | None => text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_a_part_of_the_whole_when_that_is_known() {
        let of = |done, total| text_of(&StepProgress { text: "unpacking the image".to_owned(), done, total });
        assert_eq!(of(1 << 60, Some(1 << 61)), "unpacking the image: 50%");
        assert_eq!((of(7, None), of(0, Some(0))), ("unpacking the image".to_owned(), "unpacking the image".to_owned()));
    }
}

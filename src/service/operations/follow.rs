//! Waits for the member of an instance or a volume, while the operation of the client shows how far it is.

use std::time::Duration;

use tokio::time::sleep;

use super::handle::OperationHandle;
use crate::cluster::configuration::offline_after_ms;
use crate::commit;
use crate::peers::connections::Channel;
use crate::server::ServerCore;
use seedbed_api::{ApiError, RunningStep, paths};
use seedbed_host::StepProgress;
use seedbed_model::{Key, MemberName};

/// The longest wait. A large image takes its time to arrive over a slow line.
const WAIT_MAX: Duration = Duration::from_secs(3600);
/// How often the member is asked. What takes less has no progress to show.
const QUERY_INTERVAL: Duration = Duration::from_millis(300);
/// The time limit for one answer.
const ANSWER_MAX: Duration = Duration::from_secs(2);
/// LXD's clients show what is under a name with this ending.
pub const SHOWN_AS: &str = "create_instance_from_image_unpack_progress";

/// Waits until the member has made what was committed of an object.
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

/// Shows the progress until the member is offline. A member that has begun the work may be silent for up to
/// `cluster.offline_threshold`, because an error here deletes a new instance or snapshot.
async fn show(server: &ServerCore, key: &Key, handle: &OperationHandle) -> ApiError {
    let mut was_reachable = false;
    loop {
        sleep(QUERY_INTERVAL).await;
        let object = server.replica.store().get(key).ok().flatten();
        let Some((member, _)) = object.as_ref().and_then(|object| object.assigned().next()) else { continue };
        let reported = if *member == server.replica.node().name {
            here(server, key)
        } else if server.replica.liveness().is_reachable(member) {
            was_reachable = true;
            there(server, key, member).await
        } else if was_reachable && may_return(server, member) {
            None
        } else {
            return ApiError::unavailable(format!("member {member} has gone offline before it finished with {key}"));
        };
        if let Some(reported) = reported {
            handle.show(SHOWN_AS, reported);
        }
    }
}

/// Whether the member has been silent for less than `cluster.offline_threshold`.
fn may_return(server: &ServerCore, member: &MemberName) -> bool {
    let silent_ms = server.replica.liveness().silent_ms(member);
    silent_ms.zip(offline_after_ms(&server.replica).ok()).is_some_and(|(silent_ms, limit_ms)| silent_ms < limit_ms)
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

/// The progress in words.
pub fn text_of(progress: &StepProgress) -> String {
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

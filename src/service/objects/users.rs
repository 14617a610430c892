//! Waiting for the objects of all members that take content from a record: bridges from their ACLs.

use std::time::Duration;

use tokio::time::Instant;

use crate::commit::{self, Progress, progress};
use crate::error::store_failed;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds as kinds;
use seedbed_model::{Key, MemberName, Object, suggest};
use seedbed_plan::{read_set, users};
use seedbed_reconcile::inherited::lacks_inherited_on;

const ROUND: Duration = Duration::from_secs(1);

/// Waits until the members that answer have applied the present content of `key` to its users.
pub async fn wait_for_users(server: &ServerCore, key: &Key, limit: Duration) -> Result<(), ApiError> {
    if !kinds::is_input_everywhere(key) {
        return Ok(());
    }
    let (store, keys) = (server.replica.store(), std::slice::from_ref(key));
    let state = store.part(&|known| read_set::of_users(keys, known)).map_err(store_failed)?;
    let (users, deadline) = (users(keys, &state).remove(key).unwrap_or_default(), Instant::now() + limit);
    loop {
        let (me, liveness) = (server.replica.node().name.clone(), server.replica.liveness());
        let answers = |member: &MemberName| *member == me || liveness.is_reachable(member);
        let outcome = |user: Option<&Object>| match user.map(|user| (progress(user), user)) {
            Some((Progress::Failed(text), _)) => Some(Err(ApiError::failed(text))),
            Some((_, user)) if lacks_inherited_on(&store, user, answers) => None,
            _ => Some(Ok(())),
        };
        // A member that stops answering changes no object, so the wait is repeated with the newest liveness.
        let is_last = Instant::now() + ROUND >= deadline;
        match commit::wait(&store, &users, ROUND, outcome).await {
            Err(error) if error.status == 504 && is_last => {
                let text = format!("{key} is stored, but not in force on every member yet: {}", suggest!("status"));
                return Err(ApiError { message: text, ..error });
            }
            Err(error) if error.status == 504 => {}
            ended => return ended,
        }
    }
}

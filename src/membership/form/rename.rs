//! A member that was renamed goes on under its new name.

use std::sync::Arc;

use crate::error::failed;
use crate::state::Membership;
use crate::stores::name_of;
use seedbed_api::ApiError;
use seedbed_service::{LocalMember, store_failed};

/// Takes the name that the store has for this member, and starts the loops again with it.
pub async fn follow(membership: &Arc<Membership>) -> Result<(), ApiError> {
    let server = &membership.server;
    let _one_at_a_time = membership.busy.lock().await;
    let node = server.replica.node();
    let Some(name) = name_of(&node.store, node.id).map_err(store_failed)?.filter(|name| *name != node.name) else {
        return Ok(());
    };
    tracing::info!(from = %node.name, to = %name, "this member was renamed");
    server.replica.node.send_replace(Arc::new(LocalMember {
        store: node.store.clone(),
        name: name.clone(),
        id: node.id,
    }));
    let is_running = membership.loops.lock().await.is_some();
    if is_running {
        membership.restart_loops().await;
    }
    // After a crash before this, the next start finds the new name in the store again.
    let database = membership.dir.database();
    let Some(mut owner) = membership.dir.owner(&database).map_err(failed)? else { return Ok(()) };
    owner.name = Some(name);
    membership.dir.set_owner(&database, &owner).map_err(failed)
}

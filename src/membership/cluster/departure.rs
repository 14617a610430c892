//! Departure: a member that was removed takes its objects down before it runs without a cluster.

use std::time::Duration;

use seedbed_host::StepContext;
use seedbed_kinds::{self as kinds, ActOutcome as Done, Intent, Local, Work};
use seedbed_model::{Object, OrderBy as _};
use seedbed_service::server::ServerCore;

/// The limit for a linearizable read, shorter than the caller's own: a later response would come in vain.
pub const CURRENT_LIMIT: Duration = Duration::from_millis(800);

pub async fn take_down(server: &ServerCore, mut held: Vec<Object>) -> Vec<String> {
    let me = server.replica.node().name.clone();
    // Objects are removed before those that they need.
    held.order_by(|object| std::cmp::Reverse(kinds::rank(object.key.kind.as_str())));
    let mut faults = Vec::new();
    for object in held {
        let Some(kind) = kinds::of(&object.key).and_then(|kind| kind.actuator()) else { continue };
        let whole = kinds::local_of(&object, &me, |key| server.replica.store().get(key));
        // The store is about to be closed and may not have the inputs from other objects any more.
        let Some(local) = whole.unwrap_or_else(|_| Local::of(&object, &me)) else { continue };
        if let Done::Failed(error) =
            kind.converge(&server.services(), &Work { local, intent: Intent::Absent }, &StepContext::detached()).await
        {
            tracing::warn!(object = %object.key, %error, "stays on this machine");
            faults.push(format!("{} stays on {me}: {error}", object.key));
        }
    }
    faults
}

//! A rollback on an LXD or Incus suspends the controllers whose objects it changes. They would repair them at once.

use super::stored::SourceStore;
use super::sync::await_suspension;
use crate::session::{Session, failure};
use seedbed_kinds::source::SourceKind;
use seedbed_plan::Plan;
use seedbed_terminal::failure::Failure;

/// Suspends them, and waits until they have stopped. A Seedbed cluster does that in the entry of the rollback.
///
/// A `watch` of paths leaves no status when it stops, so each owner gets a suspension, also one without a known controller.
pub async fn suspend_controllers(plan: &Plan, session: &Session) -> Result<(), Failure> {
    let Some(lxd) = session.lxd() else { return Ok(()) };
    let owners = lxd.owners_in(plan).await.map_err(failure)?;
    let records = lxd.controllers().await.map_err(failure)?;
    let store = SourceStore::of(session).await?;
    let now = session.skew().await.display_time().after(std::time::Duration::ZERO);
    let until = SourceKind::distant_end(now);
    for name in owners {
        records.suspend(&name, Some(until)).await.map_err(failure)?;
        session
            .screen
            .say(&format!("Source {name} is suspended; revert its manifests, then: seedbed source resume {name}"));
        await_suspension(&name, &store, session).await?;
        records.forget_undone_set(&name, now).await.map_err(failure)?;
    }
    Ok(())
}

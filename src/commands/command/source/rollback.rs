//! A rollback suspends the controllers whose objects it changes. They would repair them at once.

use super::sync::await_suspension;
use crate::session::{Session, failure};
use seedbed_kinds::source::Suspension;
use seedbed_model::suggest;
use seedbed_plan::Plan;
use seedbed_terminal::failure::Failure;

/// Suspends those that the commit of the rollback does not stop, and waits until they have stopped.
pub async fn suspend_controllers(plan: &Plan, session: &Session) -> Result<(), Failure> {
    let target = session.target();
    let now = session.skew().await.display_time().after(std::time::Duration::ZERO);
    let until = Suspension::UntilResumed.stored_end(now);
    for name in target.suspend_for_rollback(plan, until).await.map_err(failure)? {
        session.screen.say(&format!(
            "Source {name} is suspended; revert its manifests, then: {}",
            suggest!("source resume {}", name)
        ));
        await_suspension(&name, session).await?;
        target.forget_undone_set(&name, now).await.map_err(failure)?;
    }
    Ok(())
}

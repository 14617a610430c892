//! Plans on the stored state: what applying a desired state would do.

use crate::cluster::configure;
use crate::error::store_failed;
use crate::objects::sight::Sight;
use crate::replica::Replica;
use crate::rng::SystemRng;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds::SeededRng;
use seedbed_model::{ClusterState, Desired, Key, Selection, SyncPolicy};
use seedbed_plan::{self as plan, Context, Mode, Plan, Selected, of_selection, plan, read_set, select};

pub use seedbed_target::refusal::barred;

/// How a desired state is compared with the stored one.
#[derive(Clone, Copy, Debug)]
pub struct PlanOptions<'a> {
    /// What happens to keys that the desired state no longer has.
    pub mode: Mode,
    /// The source that it belongs to, and how far the apply may go.
    pub sync_policy: &'a SyncPolicy,
}

/// Replaces secrets in a desired state by their stored form.
pub async fn hide_secrets(server: &ServerCore, desired: &mut Desired) -> Result<(), ApiError> {
    let Some(declared) = desired.objects.get_mut(&Key::server()) else { return Ok(()) };
    let Some(stored) = server.replica.store().get(&Key::server()).map_err(store_failed)? else { return Ok(()) };
    let mut config = declared.spec.config();
    if config.is_empty() {
        return Ok(());
    }
    configure::hide_password(server, &mut config, &stored).await?;
    declared.spec.set_config(&config);
    Ok(())
}

/// The selected part of a desired state.
pub fn selected(
    replica: &Replica,
    desired: Desired,
    selection: &Selection,
    mode: Mode,
    sight: Sight,
) -> Result<Selected, ApiError> {
    if selection.is_everything() {
        return Ok(Selected { desired, ..Selected::default() });
    }
    let state = sight.part(replica, &|known| of_selection(&desired, selection, mode, known))?;
    select(&desired, selection, mode, &state).map_err(|findings| {
        ApiError::bad_request("these objects cannot be selected: nothing was changed").with_findings(findings)
    })
}

/// The plan for a desired state, and the state that it was made on. Secrets must be hidden already. Random choices,
/// such as addresses, are those of the plan with the digest `seen`.
///
/// # Errors
/// Findings that prevent the plan.
pub fn planned(
    replica: &Replica,
    desired: &Desired,
    options: PlanOptions<'_>,
    seen: Option<&str>,
) -> Result<(Plan, ClusterState), ApiError> {
    let state = state_for(replica, desired, options, Sight::Whole)?;
    let (node, liveness) = (replica.node(), replica.liveness());
    let context =
        Context { here: &node.name, liveness: &liveness, mode: options.mode, sync_policy: Some(options.sync_policy) };
    let plan = plan(desired, &state, &context, &mut rng_of(seen)).map_err(barred)?;
    Ok((plan, state))
}

/// The same, but findings that prevent the plan are part of it. Such a plan cannot be committed.
pub fn whole(
    replica: &Replica,
    desired: &Desired,
    options: PlanOptions<'_>,
    sight: Sight,
) -> Result<(Plan, ClusterState), ApiError> {
    let state = state_for(replica, desired, options, sight)?;
    let (node, liveness) = (replica.node(), replica.liveness());
    let context =
        Context { here: &node.name, liveness: &liveness, mode: options.mode, sync_policy: Some(options.sync_policy) };
    let plan = plan::preview(desired, &state, &context, &mut rng_of(None));
    Ok((plan, state))
}

fn state_for(
    replica: &Replica,
    desired: &Desired,
    options: PlanOptions<'_>,
    sight: Sight,
) -> Result<ClusterState, ApiError> {
    let PlanOptions { mode, sync_policy } = options;
    sight.part(replica, &|known| read_set::of_plan(desired, mode, sync_policy, known))
}

/// The random number generator of the plan with this digest, so that the committed plan is the one that was shown.
/// Without a digest it has a new seed.
pub fn rng_of(seen: Option<&str>) -> SeededRng {
    seen.and_then(plan::seed_of).map_or_else(|| SeededRng::drawn(&mut SystemRng), SeededRng::new)
}

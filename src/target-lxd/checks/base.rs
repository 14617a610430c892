//! What a plan against a base shares with the plan for an LXD or Incus.

use super::{obstacles, roots};
use crate::planned::writes;
use crate::restarts;
use seedbed_model::{ClusterState, Key};
use seedbed_plan::Plan;

/// Adds the restarts and the errors that need no server. `is_known` says whether the manifests declare a profile.
pub fn complete_against_base(plan: &mut Plan, state: &ClusterState, is_known: &dyn Fn(&Key) -> bool) {
    restarts::name_moves(plan, state);
    restarts::name_needed(plan, state);
    let mut errors = roots::lost_roots(plan, state, is_known);
    errors.extend(obstacles::taken_addresses(plan, &writes(plan), state));
    plan.barred.extend(errors);
}

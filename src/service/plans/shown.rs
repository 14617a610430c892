//! The plan that a client was shown last. The apply that follows it commits that plan, and does not compute it again.
//!
//! A plan is a function of the request, the state, the members that answer and, with a hold, the time. It is used only while all
//! of these are the same, so an apply has the same result with and without it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tokio::task::AbortHandle;

use crate::blocking::block_in_place;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_kinds::Resource as _;
use seedbed_kinds::hold::Hold;
use seedbed_model::{ClusterState, Desired, Liveness, MemberName, Revision, Selection, SyncPolicy};
use seedbed_plan::Plan;

/// How long a plan is kept. It takes the memory of all objects that it reads.
const KEPT_FOR: Duration = Duration::from_secs(30);

/// A plan, and the state that it was made on.
pub type PlanOnState = (Plan, ClusterState);

/// Makes a plan on the stored state, and returns it with the part of the state that it has read.
pub type Planner<'a> = &'a (dyn Fn() -> Result<PlanOnState, ApiError> + Send + Sync);

/// The fields that requests for plans and applies share.
#[derive(Clone, Copy, serde::Serialize)]
pub(super) struct PlanArguments<'a> {
    pub desired: &'a Desired,
    pub merge: bool,
    pub selection: &'a Selection,
    pub sync_policy: &'a SyncPolicy,
    pub back_to: Option<Revision>,
}

/// The digest of what a plan depends on beside the state. Unlike the digest of the plan, it covers secrets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct InputDigest([u8; 32]);

impl InputDigest {
    /// `None` if the request cannot be encoded.
    pub(super) fn of(request: PlanArguments<'_>, liveness: &Liveness) -> Option<Self> {
        let reachable: Vec<&MemberName> = liveness.members.keys().filter(|it| liveness.is_reachable(it)).collect();
        Some(Self(Sha256::digest(serde_json::to_vec(&(request, reachable)).ok()?).into()))
    }
}

/// Keeps one plan.
#[derive(Default)]
pub struct ShownPlan(Arc<Mutex<Option<KeptPlan>>>);

struct KeptPlan {
    input: InputDigest,
    planned: PlanOnState,
    expiry: AbortHandle,
}

impl ShownPlan {
    /// Keeps a plan without errors, in place of the last one.
    pub(super) fn keep(&self, input: InputDigest, planned: PlanOnState) {
        if planned.0.is_empty() || planned.1.of_kind(Hold::KIND).next().is_some() {
            return;
        }
        let slot = Arc::downgrade(&self.0);
        let expiry = task::spawn(async move {
            tokio::time::sleep(KEPT_FOR).await;
            let expired = slot.upgrade().and_then(|slot| slot.lock().take());
            block_in_place(|| drop(expired));
        });
        let last = self.0.lock().replace(KeptPlan { input, planned, expiry: expiry.abort_handle() });
        last.into_iter().for_each(|last| last.expiry.abort());
    }

    /// Takes the plan with this digest, if the state and the `input` are still those that it was made of.
    pub(super) fn take(
        &self,
        digest: &str,
        replica: &Replica,
        input: impl FnOnce() -> Option<InputDigest>,
    ) -> Option<PlanOnState> {
        let kept = self.0.lock().take_if(|kept| kept.planned.0.digest == digest)?;
        kept.expiry.abort();
        let revision = *replica.store().applied().borrow();
        (kept.planned.1.revision == revision && input() == Some(kept.input)).then_some(kept.planned)
    }
}

/// A planner that begins with the shown plan. A later attempt follows a change of the state, and plans again.
pub(super) fn first(
    shown: Option<PlanOnState>,
    again: Planner<'_>,
) -> impl Fn() -> Result<PlanOnState, ApiError> + Send + Sync + '_ {
    let shown = Mutex::new(shown);
    move || {
        let plan = shown.lock().take();
        plan.map_or_else(again, Ok)
    }
}

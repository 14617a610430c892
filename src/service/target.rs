//! The store as a target.

use std::time::Duration;

use futures_util::TryFutureExt as _;

use crate::objects::listing;
use crate::plans::hand_over::hand_over;
use crate::plans::requests;
use crate::server::ServerCore;
use seedbed_api::{ApplyReply, ApplyRequest, ObjectsReply, PlanRequest};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;
use seedbed_target::{SecretsInPlan, TargetCore, TargetFuture};

/// The cluster of this member.
pub struct StoreTarget<'a> {
    /// The member.
    pub server: &'a ServerCore,
    /// The author of commits.
    pub by: &'a str,
}

impl TargetCore for StoreTarget<'_> {
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async move { Ok(listing::of_keys(self.server, keys, None)?) })
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        Box::pin(requests::planned(self.server, request, secrets == SecretsInPlan::Shown).err_into())
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply> {
        Box::pin(hand_over(self.server, self.by, request.clone()).err_into())
    }

    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(listing::after(self.server, keys, after, limit).err_into())
    }
}

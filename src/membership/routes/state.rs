//! The state of the routes. A handler takes the state of the feature only when the shared parts are not enough.

use std::sync::Arc;

use axum::extract::FromRef;

use crate::state::Membership;
use seedbed_service::ServerCore;

#[derive(Clone)]
pub struct MembershipRouteState(pub Arc<Membership>);

impl FromRef<MembershipRouteState> for Arc<Membership> {
    fn from_ref(state: &MembershipRouteState) -> Self {
        Self::clone(&state.0)
    }
}

impl FromRef<MembershipRouteState> for Arc<ServerCore> {
    fn from_ref(state: &MembershipRouteState) -> Self {
        Self::clone(&state.0.server)
    }
}

//! The state of the routes. A handler takes the state of the feature only when the shared parts are not enough.

use std::sync::Arc;

use axum::extract::FromRef;

use crate::state::Workloads;
use seedbed_service::ServerCore;

#[derive(Clone)]
pub struct WorkloadRouteState(pub Arc<Workloads>);

impl FromRef<WorkloadRouteState> for Arc<Workloads> {
    fn from_ref(state: &WorkloadRouteState) -> Self {
        Self::clone(&state.0)
    }
}

impl FromRef<WorkloadRouteState> for Arc<ServerCore> {
    fn from_ref(state: &WorkloadRouteState) -> Self {
        Self::clone(&state.0.server)
    }
}

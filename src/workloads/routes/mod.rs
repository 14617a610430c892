//! The routes of instances, images and volumes, for clients and for other members.

mod backups;
mod images;
mod instances;
mod internal;
mod state;
mod volumes;

use std::sync::Arc;

use axum::Router;

use self::state::WorkloadRouteState;
use crate::state::Workloads;

/// All routes of this feature.
pub fn routes(workloads: &Arc<Workloads>) -> Router {
    images::routes()
        .merge(instances::routes())
        .merge(volumes::routes())
        .merge(internal::images::routes())
        .merge(internal::instances::routes())
        .merge(internal::volumes::routes())
        .with_state(WorkloadRouteState(Arc::clone(workloads)))
}

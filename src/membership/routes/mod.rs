//! The routes of the cluster and its members, for clients and for other members.

mod cluster;
mod cluster_certificate;
mod cluster_groups;
mod init;
mod join;
mod liveness;
mod maintenance;
mod members;
pub mod raft;
mod resign;
mod state;
mod tokens;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post, put};

use self::state::MembershipRouteState;
use crate::state::Membership;
use seedbed_api::{internal, paths};

/// All routes of this feature.
pub fn routes(membership: &Arc<Membership>) -> Router {
    let member =
        get(members::show).put(members::replace).patch(members::replace).post(members::rename).delete(members::remove);
    Router::new()
        .route(paths::CLUSTER, get(cluster::show).put(cluster::put))
        .route(paths::CLUSTER_CERTIFICATE, put(cluster_certificate::replace))
        .route(paths::MEMBERS, get(members::list).post(tokens::add))
        .route(&format!("{}/{{name}}", paths::MEMBERS), member)
        .merge(cluster_groups::routes())
        .merge(init::routes())
        .merge(maintenance::routes())
        .merge(internal_routes())
        .with_state(MembershipRouteState(Arc::clone(membership)))
}

fn internal_routes() -> Router<MembershipRouteState> {
    Router::new()
        .route(internal::JOIN_CHALLENGE, get(join::challenge))
        .route(internal::JOIN_HELLO, post(join::hello))
        .route(internal::JOIN_PREVIEW, post(join::preview))
        .route(internal::JOIN_OFFER, post(join::offer))
        .route(internal::JOIN_COMMIT, post(join::commit))
        .route(internal::JOIN_UNDO, post(join::undo))
        .route(internal::SHARED_CERTIFICATE, get(cluster_certificate::show))
        .route(&format!("{}{{id}}", internal::MEMBERSHIP), get(liveness::membership))
        .route(internal::RESET, post(liveness::reset))
        .route(internal::RESIGN, post(resign::resign))
        .route(internal::STOPPING, put(resign::stopping))
        .route(internal::SHUTDOWN, put(resign::shutdown))
        .route(internal::HEALTH, get(liveness::health))
        .route(internal::LIVENESS, put(liveness::set_liveness).get(liveness::liveness))
        .route(&format!("{}/{{name}}", internal::RAFT), post(raft::call))
        .route(internal::RAFT_SNAPSHOT, post(raft::snapshot))
}

//! Lets a running daemon go on with another database.

use std::sync::Arc;

use super::install::Staged;
use seedbed_api::ApiError;
use seedbed_membership::error::api_error;
use seedbed_membership::state::Membership;
use seedbed_model::LivenessReport;
use seedbed_service::cluster::listen::listen_on;
use seedbed_service::{Failpoint, HeardReport, configuration};
use seedbed_store::block_in_place;

/// Stops to answer clients and to act on the host, because the state is about to be replaced.
pub async fn pause(membership: &Arc<Membership>) {
    let server = &membership.server;
    let text =
        "the database of this member is being replaced by a recovered one: try again; if this lasts, see its log";
    server.undecided.send_replace(Some(text.to_owned()));
    membership.end_loops().await;
}

/// Replaces the database of a paused daemon. After a failure the old one is open again.
pub async fn replace(membership: &Arc<Membership>, staged: Staged) -> Result<(), ApiError> {
    let server = &membership.server;
    server.crash.at(Failpoint::RestoreStaged);
    server.replica.store().shutdown().await;
    let installed = block_in_place(|| staged.install(&membership.dir, server.replica.machine_time()));
    server.crash.at(Failpoint::RestoreInstalled);
    // Without any database an empty one would be made.
    membership.dir.finish_recovery().map_err(|error| api_error(&error))?;
    server.credentials.set_cluster(membership.dir.pair("cluster").map_err(|error| api_error(&error))?);
    let place = membership.open_place().await;
    let place = place.map_err(|error| api_error(&error))?;
    server.trust.refresh(&place.store);
    server.replica.liveness_report.send_replace(HeardReport::now(LivenessReport::default()));
    server.replica.node.send_replace(Arc::new(place));
    installed
}

/// Ends the pause.
pub async fn resume(membership: &Arc<Membership>) -> Result<(), ApiError> {
    let server = &membership.server;
    let own = configuration(&server.replica, &server.replica.node().name)?;
    let listening = listen_on(server, &own).await;
    membership.restart_loops().await;
    server.undecided.send_replace(None);
    listening
}

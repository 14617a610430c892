//! Lets a running daemon go on with another database.

use std::sync::Arc;

use super::install::Staged;
use crate::context::{DaemonContext, api_error};
use seedbed_api::ApiError;
use seedbed_model::LivenessReport;
use seedbed_service::{Failpoint, HeardReport, Server, configuration};
use seedbed_store::block_in_place;

/// Stops to answer clients and to act on the host, because the state is about to be replaced.
pub async fn pause(daemon: &DaemonContext, server: &Server) {
    let text =
        "the database of this member is being replaced by a recovered one: try again; if this lasts, see its log";
    server.undecided.send_replace(Some(text.to_owned()));
    daemon.end_loops().await;
}

/// Replaces the database of a paused daemon. After a failure the old one is open again.
pub async fn replace(daemon: &DaemonContext, server: &Server, staged: Staged) -> Result<(), ApiError> {
    server.crash.at(Failpoint::RestoreStaged);
    server.replica.store().shutdown().await;
    let installed = block_in_place(|| staged.install(&daemon.dir, server.replica.machine_time()));
    server.crash.at(Failpoint::RestoreInstalled);
    // Without any database an empty one would be made.
    daemon.dir.finish_recovery().map_err(|error| api_error(&error))?;
    server.credentials.set_cluster(daemon.dir.pair("cluster").map_err(|error| api_error(&error))?);
    let place = daemon.open_place(server.credentials.server(), server.host.clock.as_ref()).await;
    let place = place.map_err(|error| api_error(&error))?;
    server.trust.refresh(&place.store);
    server.replica.liveness_report.send_replace(HeardReport::now(LivenessReport::default()));
    server.replica.node.send_replace(Arc::new(place));
    installed
}

/// Ends the pause.
pub async fn resume(daemon: &DaemonContext, server: &Arc<Server>) -> Result<(), ApiError> {
    let own = configuration(&server.replica, &server.replica.node().name)?;
    let listening = server.lifecycle.listen(&own).await;
    daemon.restart_loops(server).await;
    server.undecided.send_replace(None);
    listening
}

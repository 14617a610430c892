//! Asks a leader for its liveness report.

use std::time::Duration;

use tokio::time::timeout;

use seedbed_api::internal;
use seedbed_model::LivenessReport;
use seedbed_service::{Channel, ServerCore};

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Asks a leader for its report. True when it answered.
pub async fn fetch_report(server: &ServerCore, leader: &str) -> bool {
    if leader.is_empty() {
        return true;
    }
    let Ok(client) = server.peers.client(leader, Channel::Liveness) else { return false };
    match timeout(QUERY_TIMEOUT, client.get::<LivenessReport>(internal::LIVENESS)).await {
        Ok(Ok(roll)) => {
            server.replica.clock.follow(roll.at);
            server.replica.accept_liveness(roll);
            true
        }
        Ok(Err(_)) | Err(_) => false,
    }
}

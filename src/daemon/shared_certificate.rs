//! Follows changes of the certificate that all members share: each member fetches the one that the log names.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::model::Key;
use crate::service::{LocalMember, Server, follow_shared_certificate, renew_shared_certificate};

/// The pause before a retry: the member that has the certificate may still be starting.
const AGAIN: Duration = Duration::from_millis(500);
/// After this time the certificate counts as lost: the only member that had its key is gone.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Follows the log until `stop`.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut changes = node.store.changes(&[Key::membership().kind.as_str()]);
    let mut lacks_since = None;
    loop {
        changes.mark_seen();
        let found = follow_shared_certificate(&server).await.inspect_err(|error| {
            tracing::error!(error = %error.message, "cannot take the cluster's certificate; trying again");
        });
        let has_it = matches!(found, Ok(true));
        // One that this member cannot store is not lost.
        if has_it || found.is_err() {
            lacks_since = None;
        } else if lacks_since.get_or_insert_with(Instant::now).elapsed() > TIMEOUT {
            replace(&server, &node).await;
            lacks_since = None;
        }
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            () = sleep(AGAIN), if !has_it => {}
            _ = stop.changed() => return,
        }
    }
}

/// Replaces a lost certificate. Only the leader does this, or each member would create another one.
async fn replace(server: &Server, node: &LocalMember) {
    if !node.store.leadership().borrow().is_me {
        return;
    }
    tracing::warn!("no member has the key of the cluster's certificate: the cluster gets a new certificate");
    let renewed = match server.lifecycle.new_pair() {
        Ok(pair) => renew_shared_certificate(server, "daemon", pair).await,
        Err(error) => Err(error),
    };
    if let Err(error) = renewed {
        tracing::error!(error = %error.message, "cannot renew the cluster's certificate; trying again");
    }
}

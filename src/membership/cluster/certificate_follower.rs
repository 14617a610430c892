//! Follows changes of the certificate that all members share: each member fetches the one that the log names.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::cluster::shared_certificate;
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_model::Key;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::LocalMember;
use seedbed_service::loop_context::LoopContext;
use seedbed_store::TopicSubscription;

/// The pause before a retry: the member that has the certificate may still be starting.
const AGAIN: Duration = Duration::from_millis(500);
/// After this time the certificate counts as lost: the only member that had its key is gone.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Fetches the certificate that the log names.
pub struct CertificateFollower {
    membership: Arc<Membership>,
    context: LoopContext,
    lacks_since: Option<Instant>,
}

impl CertificateFollower {
    pub fn new(membership: Arc<Membership>, context: LoopContext) -> Self {
        Self { membership, context, lacks_since: None }
    }
}

impl BackgroundLoop for CertificateFollower {
    const SCHEDULE: Schedule = Schedule { retry: AGAIN, ..Schedule::named("cluster-certificate") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Key::membership().kind.as_str()]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (membership, node) = (&self.membership, &self.context.node);
        // One that this member cannot store is not lost, so an error starts the time anew.
        let lacks_since = self.lacks_since.take().unwrap_or_else(Instant::now);
        let note = |error: &ApiError| tracing::error!(error = %error.message, "cannot take the cluster's certificate; trying again");
        if shared_certificate::follow(membership).await.inspect_err(note)? {
            return Ok(NextRound::OnChange);
        }
        if lacks_since.elapsed() > TIMEOUT {
            replace(membership, node).await;
        } else {
            self.lacks_since = Some(lacks_since);
        }
        Ok(NextRound::After(AGAIN))
    }
}

/// Replaces a lost certificate. Only the leader does this, or each member would create another one.
async fn replace(membership: &Arc<Membership>, node: &LocalMember) {
    if !node.store.leadership().borrow().is_me {
        return;
    }
    tracing::warn!("no member has the key of the cluster's certificate: the cluster gets a new certificate");
    let renewed = match shared_certificate::new_pair() {
        Ok(pair) => shared_certificate::renew(membership, "daemon", pair).await,
        Err(error) => Err(error),
    };
    if let Err(error) = renewed {
        tracing::error!(error = %error.message, "cannot renew the cluster's certificate; trying again");
    }
}

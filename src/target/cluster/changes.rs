//! The changes of a cluster: each new revision is one.

use std::time::Duration;

use futures_util::future::BoxFuture;

use super::super::{ChangeStream, ServerChange, TargetCore};
use seedbed_client::Client;
use seedbed_model::{Key, Revision};

/// The time limit of one wait for the next revision.
const POLL_LIMIT: Duration = Duration::from_secs(20);

pub struct RevisionStream {
    pub client: Client,
    /// The only object that the replies have, so that they are small.
    pub source: Key,
    /// The last revision that the cluster has reported.
    pub revision: Revision,
}

impl ChangeStream for RevisionStream {
    fn next(&mut self) -> BoxFuture<'_, Option<ServerChange>> {
        Box::pin(async move {
            loop {
                let keys = std::slice::from_ref(&self.source);
                let reply = TargetCore::wait(&self.client, keys, self.revision, POLL_LIMIT).await.ok()?;
                if std::mem::replace(&mut self.revision, reply.revision) != reply.revision {
                    return Some(ServerChange::default());
                }
            }
        })
    }

    /// Each change takes a request.
    fn next_if_ready(&mut self) -> Option<Option<ServerChange>> {
        None
    }

    /// Every plan of a cluster reads the present state.
    fn assume_lost(&self) {}
}

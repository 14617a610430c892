//! Why a store has stopped.

use std::fmt::Display;
use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio::sync::watch;

use super::error::StoreError;

/// The first fatal failure of the store, such as a full disk.
///
/// After a failed sync the content of the disk is unknown, so nothing is retried: the store stops, and the next open
/// reads back what is really there.
#[derive(Clone, Debug, Default)]
pub(super) struct FatalFailure(Arc<watch::Sender<Option<String>>>);

impl FatalFailure {
    /// Records a failure, and returns it as an error for openraft. Only the first one is kept: it names the cause.
    pub(super) fn stop(&self, doing: &str, path: &Path, cause: impl Display) -> io::Error {
        let reason = format!("cannot {doing} `{}`: {cause}", path.display());
        self.stop_because(reason.clone());
        io::Error::other(reason)
    }

    /// Records a failure that concerns no file.
    pub(super) fn stop_because(&self, reason: String) {
        let is_first = self.0.send_if_modified(|first| {
            let is_first = first.is_none();
            first.get_or_insert_with(|| reason.clone());
            is_first
        });
        if is_first {
            tracing::error!("{reason}; the store of this member has stopped");
        }
    }

    /// Returns once something has failed.
    pub(super) async fn happened(&self) -> StoreError {
        let mut first = self.0.subscribe();
        let reason = first.wait_for(Option::is_some).await.ok().and_then(|reason| reason.clone());
        match reason {
            Some(reason) => StoreError::Stopped { reason },
            // The sender is here: waiting cannot fail.
            None => std::future::pending().await,
        }
    }

    /// The recorded failure as an error for the caller; `otherwise` when there is none.
    pub(super) fn error(&self, otherwise: impl Display) -> StoreError {
        StoreError::Stopped { reason: self.0.borrow().clone().unwrap_or_else(|| otherwise.to_string()) }
    }

    /// Fails with the recorded failure, if there is one.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        match &*self.0.borrow() {
            Some(reason) => Err(StoreError::Stopped { reason: reason.clone() }),
            None => Ok(()),
        }
    }
}

//! The changes on a target, as hints that something may have drifted. Some are lost.

use futures_util::future::BoxFuture;

/// A change on a server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerChange {
    /// The object, where the server tells it; its path when no manifest can declare it.
    pub object: Option<String>,
    /// The user or the certificate, where the server tells it.
    pub by: Option<String>,
}

/// An open stream of changes.
pub trait ChangeStream: Send {
    /// The next change; `None` when the connection is lost. Cancel-safe.
    fn next(&mut self) -> BoxFuture<'_, Option<ServerChange>>;

    /// The result of [`next`](Self::next), if that needs no wait.
    fn next_if_ready(&mut self) -> Option<Option<ServerChange>>;

    /// Assumes that changes were lost, so that the next plan reads the whole server.
    fn assume_lost(&self);
}

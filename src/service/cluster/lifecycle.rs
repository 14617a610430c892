//! The lifecycle of a cluster: bootstrap, join and leave. Services call it, and the daemon implements it.

use std::future::Future;
use std::pin::Pin;

use crate::access::credentials::Pair;
use seedbed_api::joining::JoinPreflight;
use seedbed_api::{ApiError, ClusterPut, InitReply, InitRequest};
use seedbed_model::Config;

/// A boxed future.
pub type LifecycleFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ApiError>> + Send + 'a>>;

/// Why a member leaves its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaveReason {
    /// A client has requested it on this member, which must be the last one.
    Requested,
    /// The leader has removed it, and it was online.
    Removed,
    /// The leader has removed it by force, or while it was offline. Its database is kept as a backup.
    RemovedWhileOffline,
}

/// Forms, joins and leaves clusters. The daemon implements this because all of these replace the store.
pub trait ClusterLifecycle: Send + Sync + 'static {
    /// Carries out a preseed as a transaction: bootstrap, join or apply.
    fn init<'a>(&'a self, request: InitRequest, by: &'a str) -> LifecycleFuture<'a, InitReply>;

    /// Bootstraps or joins as LXD's `PUT /1.0/cluster` does.
    fn put<'a>(&'a self, request: ClusterPut, by: &'a str) -> LifecycleFuture<'a, InitReply>;

    /// Checks the join that a preseed asks for, without changing anything.
    fn preflight(&self, request: InitRequest) -> LifecycleFuture<'_, JoinPreflight>;

    /// Goes on under the name that the store has for this member.
    fn follow_rename(&self) -> LifecycleFuture<'_, ()>;

    /// The notice that a forced removal has left on this server.
    ///
    /// # Errors
    /// When it cannot be read.
    fn removal(&self) -> Result<Option<String>, ApiError>;

    /// Waits until the outcome of an interrupted join is known, and continues accordingly.
    fn resume(&self) -> LifecycleFuture<'_, ()>;

    /// Leaves the cluster and starts again with an empty store.
    fn leave<'a>(&'a self, why: LeaveReason, by: &'a str) -> LifecycleFuture<'a, ()>;

    /// Generates a certificate and a key for all members of a cluster to share.
    ///
    /// # Errors
    /// When the generation fails.
    fn new_pair(&self) -> Result<Pair, ApiError>;

    /// Refuses a certificate that this member cannot use.
    ///
    /// # Errors
    /// What is wrong with it, or with its key.
    fn check_pair(&self, pair: &Pair) -> Result<(), ApiError>;

    /// Stores this pair as the cluster's and uses it from now on.
    ///
    /// # Errors
    /// When it cannot be stored.
    fn adopt(&self, pair: Pair) -> Result<(), ApiError>;

    /// Listens on the addresses that a member's own keys name, for clients, its cluster and metrics, and nowhere else.
    /// A port that is open already stays open.
    ///
    /// # Errors
    /// The address that cannot be listened on, and why; the ports are as they were before then.
    fn listen<'a>(&'a self, own: &'a Config) -> LifecycleFuture<'a, ()>;
}

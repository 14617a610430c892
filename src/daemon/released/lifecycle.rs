//! [`ClusterLifecycle`], which passes each call on to the crate `membership`.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use seedbed_api::joining::JoinPreflight;
use seedbed_api::{ApiError, ClusterPut, InitReply, InitRequest};
use seedbed_membership::form::{self, LeaveReason};
use seedbed_membership::shared_certificate;
use seedbed_membership::state::Membership;
use seedbed_model::Config;
use seedbed_service::Pair;
use seedbed_service::cluster::listen::listen_on;

/// A boxed future.
pub type LifecycleFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ApiError>> + Send + 'a>>;

/// Forms, joins and leaves clusters.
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

impl ClusterLifecycle for Arc<Membership> {
    fn init<'a>(&'a self, request: InitRequest, by: &'a str) -> LifecycleFuture<'a, InitReply> {
        Box::pin(form::init(self, request, by))
    }

    fn put<'a>(&'a self, request: ClusterPut, by: &'a str) -> LifecycleFuture<'a, InitReply> {
        Box::pin(form::put(self, request, by))
    }

    fn preflight(&self, request: InitRequest) -> LifecycleFuture<'_, JoinPreflight> {
        Box::pin(form::check_join(self, request))
    }

    fn follow_rename(&self) -> LifecycleFuture<'_, ()> {
        Box::pin(form::follow_rename(self))
    }

    fn removal(&self) -> Result<Option<String>, ApiError> {
        form::removal_notice(&self.dir)
    }

    fn resume(&self) -> LifecycleFuture<'_, ()> {
        Box::pin(async move {
            form::resume(self).await;
            Ok(())
        })
    }

    fn leave<'a>(&'a self, why: LeaveReason, by: &'a str) -> LifecycleFuture<'a, ()> {
        Box::pin(form::leave(self, why, by))
    }

    fn new_pair(&self) -> Result<Pair, ApiError> {
        shared_certificate::new_pair()
    }

    fn check_pair(&self, pair: &Pair) -> Result<(), ApiError> {
        shared_certificate::check_pair(pair)
    }

    fn adopt(&self, pair: Pair) -> Result<(), ApiError> {
        shared_certificate::adopt(self, pair)
    }

    fn listen<'a>(&'a self, own: &'a Config) -> LifecycleFuture<'a, ()> {
        Box::pin(listen_on(&self.server, own))
    }
}

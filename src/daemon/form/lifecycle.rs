//! The lifecycle of the cluster as services ask for it: each request is carried out on the server that asks.

use std::sync::{Arc, Weak};

use crate::context::{DaemonContext, api_error};
use crate::{certificate, initial_records, recovery, tls};
use seedbed_api::joining::JoinPreflight;
use seedbed_api::{ApiError, ClusterPut, InitReply, InitRequest};
use seedbed_model::Config;
use seedbed_service::{ClusterLifecycle, LeaveReason, LifecycleFuture, Pair, Server};

/// The lifecycle of one daemon.
pub struct DaemonLifecycle {
    daemon: Arc<DaemonContext>,
    /// The server owns this: a strong reference would keep both for ever.
    server: Weak<Server>,
}

impl DaemonLifecycle {
    /// The lifecycle that `server` is given when it is put together.
    pub fn new(daemon: Arc<DaemonContext>, server: Weak<Server>) -> Self {
        Self { daemon, server }
    }

    fn server(&self) -> Result<Arc<Server>, ApiError> {
        self.server.upgrade().ok_or_else(|| ApiError::unavailable("the daemon is shutting down"))
    }
}

impl ClusterLifecycle for DaemonLifecycle {
    fn init<'a>(&'a self, request: InitRequest, by: &'a str) -> LifecycleFuture<'a, InitReply> {
        Box::pin(async move { super::init(&self.daemon, &self.server()?, request, by).await })
    }

    fn put<'a>(&'a self, request: ClusterPut, by: &'a str) -> LifecycleFuture<'a, InitReply> {
        Box::pin(async move { super::put(&self.daemon, &self.server()?, request, by).await })
    }

    fn preflight(&self, request: InitRequest) -> LifecycleFuture<'_, JoinPreflight> {
        Box::pin(async move { super::check_join(&self.daemon, &self.server()?, request).await })
    }

    fn follow_rename(&self) -> LifecycleFuture<'_, ()> {
        Box::pin(async move { super::rename::follow(&self.daemon, &self.server()?).await })
    }

    fn removal(&self) -> Result<Option<String>, ApiError> {
        super::removal_notice::read(&self.daemon.dir)
    }

    fn resume(&self) -> LifecycleFuture<'_, ()> {
        Box::pin(async move {
            super::resume(&self.daemon, &self.server()?).await;
            Ok(())
        })
    }

    fn leave<'a>(&'a self, why: LeaveReason, by: &'a str) -> LifecycleFuture<'a, ()> {
        Box::pin(async move { super::leave(&self.daemon, &self.server()?, why, by).await })
    }

    fn new_pair(&self) -> Result<Pair, ApiError> {
        certificate::of_cluster(initial_records::hostname().as_str()).map_err(|error| api_error(&error))
    }

    fn check_pair(&self, pair: &Pair) -> Result<(), ApiError> {
        tls::check(pair).map_err(|detail| ApiError::bad_request(format!("the certificate cannot be used: {detail}")))
    }

    fn adopt(&self, pair: Pair) -> Result<(), ApiError> {
        let server = self.server()?;
        if server.credentials.presented().certificate != pair.certificate {
            self.daemon.dir.set_pair("cluster", Some(&pair)).map_err(|error| api_error(&error))?;
            server.credentials.set_cluster(Some(pair));
        }
        Ok(())
    }

    fn listen<'a>(&'a self, own: &'a Config) -> LifecycleFuture<'a, ()> {
        Box::pin(async move {
            let server = self.server()?;
            self.daemon.ports.set(&server, &recovery::listen_keys_now(&server, own)).await
        })
    }
}

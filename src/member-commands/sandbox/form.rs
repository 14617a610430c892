//! Forming the cluster of a sandbox: the first member bootstraps, the others join with tokens.

use std::process::Child;
use std::time::{Duration, Instant};

use serde_json::json;

use super::member::SandboxMember;
use super::process;
use crate::command::cluster;
use crate::command::waitready;
use crate::session::{Session, failure};
use seedbed_api::{ClusterSection, DeclaredMember, InitRequest, Operation, paths};
use seedbed_model::Secret;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// Time limit for a daemon to start. It takes some 50 ms, and longer on a machine that is building.
const READY_LIMIT: Duration = Duration::from_secs(20);

/// Time limit for a bootstrap or a join.
const JOIN_LIMIT: Duration = Duration::from_secs(60);

/// The members as the manifest declares them: each daemon takes its own part.
pub type DeclaredMembers = Vec<DeclaredMember>;

/// A daemon that was started.
pub struct StartedDaemon {
    /// Its address and its directories.
    pub member: SandboxMember,
    /// The session with it.
    pub session: Session,
    child: Child,
    started: Instant,
}

impl StartedDaemon {
    /// Starts a member's daemon.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn start(member: SandboxMember, host: &str, screen: Screen) -> Result<Self, Failure> {
        let started = Instant::now();
        let child = process::start(&member, host)?;
        let session = Session::new(&member.state_dir, screen);
        Ok(Self { member, session, child, started })
    }

    /// Its process.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits until it answers, and returns the time since its start.
    ///
    /// # Errors
    /// When it ends or does not answer: with the end of its log.
    pub async fn ready(&mut self) -> Result<Duration, Failure> {
        loop {
            let Err(cause) = waitready::ping(&self.session).await else { return Ok(self.started.elapsed()) };
            if let Ok(Some(status)) = self.child.try_wait() {
                return Err(self.failure_with_log(&format!("the daemon of {} ended: {status}", self.member.name)));
            }
            if self.started.elapsed() > READY_LIMIT {
                return Err(self.failure_with_log(&format!("the daemon of {} is not ready: {cause}", self.member.name)));
            }
            tokio::time::sleep(waitready::POLL_INTERVAL).await;
        }
    }

    fn failure_with_log(&self, message: &str) -> Failure {
        let failure = Failure::new(seedbed_terminal::exit::Exit::Failed, message);
        process::log_tail(&self.member).into_iter().fold(failure, Failure::detail)
    }

    /// Forms a cluster with this member alone.
    ///
    /// # Errors
    /// An error of its daemon.
    pub async fn bootstrap(&self, members: &DeclaredMembers) -> Result<(), Failure> {
        self.init(ClusterSection { members: members.clone(), ..ClusterSection::default() }).await
    }

    /// Joins the cluster of another member.
    ///
    /// # Errors
    /// An error of one of the two daemons.
    pub async fn join(&self, first: &StartedDaemon, members: &DeclaredMembers) -> Result<(), Failure> {
        let body = json!({ "server_name": self.member.name });
        let operation: Operation = first.session.client.post(paths::MEMBERS, &body).await.map_err(failure)?;
        let cluster_token = Secret::new(cluster::token(&operation)?);
        let cluster_address = first.member.address.to_string();
        let members = members.clone();
        self.init(ClusterSection { cluster_token, cluster_address, members, ..ClusterSection::default() }).await
    }

    async fn init(&self, section: ClusterSection) -> Result<(), Failure> {
        let cluster = ClusterSection {
            enabled: true,
            server_name: self.member.name.to_string(),
            server_address: self.member.address.to_string(),
            ..section
        };
        let request = InitRequest { cluster: Some(cluster), new_cluster: true, ..InitRequest::default() };
        self.session.client.with_timeout(JOIN_LIMIT).init(&request).await.map_err(|cause| {
            let failed = failure(cause);
            process::log_tail(&self.member).into_iter().fold(failed, Failure::detail)
        })?;
        Ok(())
    }
}

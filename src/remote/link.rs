//! The connection to a server: reads that tell "unknown" from "empty", and writes under the lock.

use std::time::{Duration, Instant};

use crate::info::Info;
use crate::records::lease::{LockName, ServerLock};
use crate::snapshot::guest_files::GuestFiles;
use crate::snapshot::{KnownProfiles, ObjectAnswers, ReadExtent, ServerSnapshot};
use seedbed_client::Client;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::project::Project;
use seedbed_model::{Desired, Key, ProjectName};
use seedbed_sync::TargetError;

/// The time limit of a read.
pub const READ_LIMIT: Duration = Duration::from_secs(60);
/// The time limit of a write. A server formats the disk of a pool before it answers.
const WRITE_LIMIT: Duration = Duration::from_secs(600);

/// How long the snapshot of a plan or a commit also serves the step that follows it.
const REUSE_MAX: Duration = Duration::from_secs(1);

/// The last snapshot of a server.
pub struct LastRead {
    pub snapshot: ServerSnapshot,
    /// When its plan or commit has ended; `None` once it has been used again.
    pub at: Option<Instant>,
    /// The objects that its plan changes.
    pub planned: Vec<Key>,
}

impl LastRead {
    pub fn is_recent(&self) -> bool {
        self.at.is_some_and(|at| at.elapsed() < REUSE_MAX)
    }
}

pub struct ServerLink {
    pub client: Client,
    /// The product and its version.
    pub server: String,
    /// This process, for the history and for those who wait for its lock.
    pub holder: String,
}

impl ServerLink {
    pub fn new(client: &Client, info: &Info, holder: String) -> Self {
        Self { client: client.with_timeout(WRITE_LIMIT), server: info.display_name(), holder }
    }

    /// Runs `work` under the lock of applies.
    pub async fn locked<T>(&self, work: impl Future<Output = Result<T, TargetError>>) -> Result<T, TargetError> {
        ServerLock::with(&self.client.with_timeout(READ_LIMIT), LockName::of_applies(), &self.holder, work).await
    }

    /// Reads the server. A failure means that its state is unknown.
    pub async fn snapshot(&self) -> Result<ServerSnapshot, TargetError> {
        self.read(KnownProfiles::default()).await
    }

    /// Reads it again, except for the profiles that a plan leaves alone. After another apply, it reads those too.
    pub async fn snapshot_after(
        &self,
        earlier: ServerSnapshot,
        planned: &[Key],
    ) -> Result<ServerSnapshot, TargetError> {
        let inventory = earlier.inventory.clone();
        let snapshot = self.read(earlier.into_profiles_but(planned)).await?;
        if snapshot.inventory == inventory { Ok(snapshot) } else { self.snapshot().await }
    }

    /// Reads the files that the instances of a set declare.
    pub async fn declared_files(&self, desired: &Desired, snapshot: &ServerSnapshot) -> GuestFiles {
        let with_files = desired.objects.iter().filter(|(_, declared)| declared.spec.0.contains_key(FILES));
        GuestFiles::read(&self.client, snapshot, with_files.map(|(key, it)| (key.clone(), &it.spec)).collect()).await
    }

    async fn read(&self, known: KnownProfiles) -> Result<ServerSnapshot, TargetError> {
        let server = &self.server;
        let unknown = |why: String| TargetError::not_ready(format!("the state of {server} is unknown: {why}"));
        let read =
            ServerSnapshot::read_with(&self.client.with_timeout(READ_LIMIT), ReadExtent::Everything, known).await;
        let snapshot = read.map_err(|error| unknown(error.to_string()))?;
        // A server that answers over HTTPS has at least `core.https_address`, and every server has the default project.
        // Everybody sees some keys, such as `user.ui.title`.
        let is_private = |name: &String| !name.starts_with("user.") && !name.starts_with("volatile.");
        let is_configured =
            |it: &ObjectAnswers| it.shared["config"].as_object().is_some_and(|it| it.keys().any(is_private));
        let hides_keys =
            self.client.socket().is_none() && !snapshot.objects.get(&Key::server()).is_some_and(is_configured);
        if hides_keys || !snapshot.objects.contains_key(&Project::key(ProjectName::DEFAULT)) {
            let why = "it hides its configuration from a restricted client; use a certificate or socket that is not restricted";
            return Err(unknown(why.to_owned()));
        }
        Ok(snapshot)
    }
}

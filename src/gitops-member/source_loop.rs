//! The loop of sources: keeps one reader running for each source that this member has to read.
//!
//! A directory is read by the member that has it, a repository by the leader. Of a source that a controller reads, the leader
//! only checks the lease. The reader sends the loaded set to the
//! leader like any client, so that every write passes the leader's checks and has its term.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::controllers::ControllerLeases;
use crate::loader::Loader;
use crate::reader::Reader;
use seedbed_api::ApiError;
use seedbed_gitops::git;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::{SourceKind, SourceSpec, SourceStatus};
use seedbed_model::{Change, Expect, Generation, Key, Object, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{LocalMember, ServerCore, commit_once, store_failed, typed};
use seedbed_store::{StoreError, TopicSubscription};

/// Writes come in bursts: the sources are read once they have settled.
const SETTLE: Duration = Duration::from_millis(100);

/// What all readers use.
struct Readers {
    /// The daemon.
    pub server: Arc<ServerCore>,
    /// The parser of manifests.
    pub loader: Arc<Loader>,
    /// The leases of the controllers.
    pub leases: Arc<ControllerLeases>,
    /// The directory with one subdirectory for each source.
    pub homes: PathBuf,
}

/// One running reader.
struct Running {
    /// The source as it was when the reader was started.
    version: (Revision, Generation, bool),
    task: JoinHandle<()>,
    /// The newest round that a client has requested.
    requests: watch::Sender<u64>,
}

/// Keeps the readers of this member running.
pub struct SourceLoop {
    readers: Readers,
    node: Arc<LocalMember>,
    running: BTreeMap<String, Running>,
    /// Whether the files of sources that went while the daemon was down are removed.
    is_swept: bool,
}

impl SourceLoop {
    /// A loop without readers. Repositories are kept below `homes`.
    pub fn new(
        LoopContext { server, node }: LoopContext,
        loader: Arc<Loader>,
        leases: Arc<ControllerLeases>,
        homes: PathBuf,
    ) -> Self {
        Self { readers: Readers { server, loader, leases, homes }, node, running: BTreeMap::new(), is_swept: false }
    }
}

impl BackgroundLoop for SourceLoop {
    const SCHEDULE: Schedule = Schedule { settle: SETTLE, follows_leadership: true, ..Schedule::named("sources") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.node.store.changes(&[SourceKind::KIND, SourceStatus::KIND, Key::MEMBER]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let is_leader = self.node.store.leadership().borrow().is_me;
        let names = reconcile(&self.readers, &self.node, is_leader, &mut self.running).await.map_err(store_failed)?;
        if !std::mem::replace(&mut self.is_swept, true) {
            sweep(self.readers.homes.clone(), names);
        }
        Ok(NextRound::OnChange)
    }

    async fn end(self) {
        self.running.values().for_each(|reader| reader.task.abort());
    }
}

/// Starts and ends readers, and returns the names of all sources.
async fn reconcile(
    readers: &Readers,
    node: &Arc<LocalMember>,
    is_leader: bool,
    running: &mut BTreeMap<String, Running>,
) -> Result<Vec<String>, StoreError> {
    let Readers { server, loader, leases, homes } = readers;
    // In this order, a sync that is requested after an edit of the source cannot reach the reader from before the edit.
    let statuses = node.store.list(SourceStatus::KIND)?;
    let sources = node.store.list(SourceKind::KIND)?;
    let names: Vec<String> = sources.iter().map(|source| source.key.name.clone()).collect();
    let is_alone = node.store.list(Key::MEMBER)?.len() == 1;
    let me = server.replica.node().name.clone();
    let mut wanted = BTreeMap::new();
    for object in &sources {
        let Ok(spec) = typed::<SourceSpec>(object) else { continue };
        let is_mine = match (spec.git.is_empty(), spec.member.as_str()) {
            _ if spec.is_read_by_client() => is_leader,
            (false, _) => is_leader,
            // It is unknown which member has the directory: the leader reports that.
            (true, "") => is_alone || is_leader,
            (true, member) => member == me.as_str(),
        };
        let is_lost = spec.git.is_empty() && spec.member.is_empty() && !is_alone;
        if is_mine {
            wanted.insert(object.key.name.clone(), (object, spec, is_lost));
        }
    }
    running.retain(|name, reader| {
        let is_same = wanted.get(name).is_some_and(|(object, _, is_lost)| version(object, *is_lost) == reader.version);
        if !is_same {
            reader.task.abort();
        }
        if !names.contains(name) {
            sweep_one(homes.join(name));
        }
        is_same
    });
    for (name, (object, spec, is_lost)) in wanted {
        let requested = requested(&statuses, &name);
        let reader = running.entry(name.clone()).or_insert_with(|| {
            let (requests, receiver) = watch::channel(requested);
            if spec.is_read_by_client() {
                let task = tokio::spawn(Arc::clone(leases).supervise(Arc::clone(server), name.clone()));
                return Running { version: version(object, is_lost), task, requests };
            }
            let home = homes.join(&name);
            let reader = Reader::new(Arc::clone(server), Arc::clone(loader), object, spec, home, receiver);
            let task = tokio::spawn(async move { if is_lost { reader.lost().await } else { reader.run().await } });
            Running { version: version(object, is_lost), task, requests }
        });
        reader.requests.send_if_modified(|known| std::mem::replace(known, requested) != requested);
    }
    if is_leader {
        forget_orphans(server, &statuses, &names).await;
    }
    Ok(names)
}

fn version(object: &Object, is_lost: bool) -> (Revision, Generation, bool) {
    (object.uid, object.generation, is_lost)
}

fn requested(statuses: &[Object], name: &str) -> u64 {
    let status = statuses.iter().find(|status| status.key.name == name);
    status.and_then(|status| status.spec.0.get("requested")?.as_u64()).unwrap_or(0)
}

/// Removes the status of sources that are gone. A source that is added again meanwhile keeps its own.
async fn forget_orphans(server: &ServerCore, statuses: &[Object], names: &[String]) {
    let gone: Vec<&Object> = statuses.iter().filter(|status| !names.contains(&status.key.name)).collect();
    if gone.is_empty() {
        return;
    }
    let changes = gone.iter().map(|status| Change::Forget { key: status.key.clone() }).collect();
    let no_source = gone.iter().map(|status| Expect::absent(SourceKind::key(&status.key.name)));
    let same_status = gone.iter().map(|status| Expect::unchanged(status));
    if let Err(error) = commit_once(server, "sources", (no_source.chain(same_status).collect(), changes)).await {
        tracing::debug!(error = %error.message, "the status of a removed source is dropped in the next round");
    }
}

/// Removes the files of sources that are gone.
fn sweep(homes: PathBuf, names: Vec<String>) {
    tokio::task::spawn_blocking(move || {
        let Ok(entries) = std::fs::read_dir(&homes) else { return };
        let left =
            entries.filter_map(Result::ok).filter(|entry| !names.iter().any(|name| entry.file_name() == name.as_str()));
        left.for_each(|entry| clear(&entry.path()));
    });
}

fn sweep_one(home: PathBuf) {
    tokio::task::spawn_blocking(move || clear(&home));
}

fn clear(home: &Path) {
    if let Err(error) = git::remove(home) {
        tracing::warn!(%error, "cannot remove the files of a removed source");
    }
}

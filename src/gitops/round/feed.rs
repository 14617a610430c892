//! Where the sets of a loop come from: directories of this machine, or the commits of a repository.

mod directory;
mod repository;

use super::host::{LoopHost, LoopSettings};
use crate::follower::FollowerEvent;
use crate::forge::CommitGate;
use crate::scan::ScanFailure;
use crate::site::{DefinitionFailure, SetFiles};
use crate::tracker::TrackerCounters;
use crate::tree::{Digest, RawSource};
use directory::DirectoryFeed;
use repository::{FetchedCommit, RepositoryFeed};
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState};
use seedbed_manifest::sites::SITES_FILE;
use seedbed_model::Finding;
use seedbed_target::Verdict;

/// The feed of one loop.
pub(super) enum SetFeed {
    Directory(Box<DirectoryFeed>),
    Repository(Box<RepositoryFeed>),
}

/// What has ended the wait of a feed. [`SetFeed::read`] finds out what it means.
pub(super) enum FeedWake {
    /// The follower of the manifests has a result.
    Manifests(FollowerEvent),
    /// That of the file of sites has one.
    Sites(FollowerEvent),
    /// A fetch has ended.
    Fetched(Box<FetchedCommit>),
}

/// What a feed has found.
pub(super) enum FeedEvent {
    /// A set to evaluate. [`SetFeed::took`] has to follow.
    Set(Box<OfferedSet>),
    /// There is no set.
    NoSet(MissingSet),
    /// The set that was evaluated last is there. It has this digest if another result was reported meanwhile.
    Unchanged(Option<Digest>),
    /// Nothing is known yet.
    Pending,
}

pub(super) struct OfferedSet {
    pub files: SetFiles,
    /// Empty for a directory.
    pub commit: String,
}

/// Why there is no set.
pub(super) struct MissingSet {
    pub state: SourceState,
    pub reason: Reason,
    pub detail: Option<ReasonDetail>,
    pub message: String,
    pub findings: Vec<Finding>,
    /// The file that they point into.
    pub file: Option<RawSource>,
}

impl MissingSet {
    pub fn new(state: SourceState, reason: Reason, message: String) -> Self {
        Self { state, reason, detail: None, message, findings: Vec::new(), file: None }
    }

    /// Whether the files may be there at the next attempt, although nobody has changed them.
    fn is_passing(&self) -> bool {
        self.state == SourceState::Reconciling
    }
}

impl From<DefinitionFailure> for MissingSet {
    fn from(failure: DefinitionFailure) -> Self {
        match failure {
            DefinitionFailure::Files(ScanFailure::Locked(why)) => {
                Self::new(SourceState::Stalled, Reason::Unsettled, why)
            }
            DefinitionFailure::Files(why) => Self::new(SourceState::Stalled, Reason::SourceMissing, why.to_string()),
            DefinitionFailure::Parser(failure) => Self {
                findings: vec![failure.finding.clone()],
                ..Self::new(failure.state(), Reason::Unread, format!("{SITES_FILE} was not read: {}", failure.message))
            },
            DefinitionFailure::Invalid { findings, file } => {
                let first = findings.iter().find(|finding| finding.is_error());
                let message = format!("the site cannot be read: {}", first.map_or("", |error| error.message.as_str()));
                Self { findings, file: Some(file), ..Self::new(SourceState::Stalled, Reason::Invalid, message) }
            }
        }
    }
}

/// The set that an earlier loop has applied, which needs no second round.
pub(super) struct KnownSet {
    pub digest: Option<Digest>,
    pub commit: String,
}

impl SetFeed {
    pub async fn open(
        host: &impl LoopHost,
        settings: &LoopSettings,
        known: Option<KnownSet>,
        gate: Option<CommitGate>,
    ) -> Self {
        let Some(origin) = host.origin() else {
            let known = known.and_then(|known| known.digest);
            return Self::Directory(Box::new(DirectoryFeed::open(host.definition(None), settings, known).await));
        };
        let known = known.map(|known| known.commit).unwrap_or_default();
        Self::Repository(Box::new(RepositoryFeed::new(origin, settings, known, gate)))
    }

    /// Begins a fetch if one is due. Its result answers the requests up to this number.
    pub fn prepare(&mut self, requested: u64) {
        if let Self::Repository(feed) = self {
            feed.begin_if_due(requested);
        }
    }

    /// During a round, waits for another set than its own. A repository returns the fetch that has found it. Cancel-safe.
    pub async fn next_set(&mut self, requested: u64) -> Option<FeedWake> {
        match self {
            Self::Directory(feed) => {
                feed.next_set().await;
                None
            }
            Self::Repository(feed) => Some(FeedWake::Fetched(Box::new(feed.next_commit(requested).await))),
        }
    }

    /// Lets [`Self::next_set`] look without waiting for the interval.
    pub fn look_now(&mut self) {
        if let Self::Repository(feed) = self {
            feed.fetch_now();
        }
    }

    /// Whether a fetch has begun, so that nothing else may use the copy of the repository.
    pub fn is_fetching(&self) -> bool {
        matches!(self, Self::Repository(feed) if feed.is_fetching())
    }

    /// That of the commit that was read last.
    pub fn summary(&self) -> Option<&CommitSummary> {
        match self {
            Self::Directory(_) => None,
            Self::Repository(feed) => feed.summary.as_ref(),
        }
    }

    /// Waits for a result; `None` when [`Self::prepare`] has to be called. Cancel-safe.
    pub async fn wait(&mut self) -> Option<FeedWake> {
        match self {
            Self::Directory(feed) => Some(feed.wait().await),
            Self::Repository(feed) => feed.wait().await.map(Box::new).map(FeedWake::Fetched),
        }
    }

    /// Reads what a wait has found. With `is_needed`, a commit is offered even if it is the last one.
    pub async fn read(&mut self, wake: FeedWake, host: &impl LoopHost, is_needed: bool) -> FeedEvent {
        match (self, wake) {
            (Self::Directory(feed), FeedWake::Manifests(event)) => feed.read_manifests(event),
            (Self::Directory(feed), FeedWake::Sites(event)) => feed.read_sites(event, host.sites_parser()).await,
            (Self::Repository(feed), FeedWake::Fetched(fetched)) => feed.read(*fetched, host, is_needed).await,
            _ => FeedEvent::Pending,
        }
    }

    /// The newest request that the last result answers, of `requested` ones.
    pub fn answered(&self, requested: u64) -> u64 {
        match self {
            Self::Directory(_) => requested,
            Self::Repository(feed) => feed.answered,
        }
    }

    /// Reports the outcome of the last set, and whether the target may have taken any of it.
    pub fn took(&mut self, verdict: Verdict, has_reached_target: bool) {
        match self {
            Self::Directory(feed) => feed.took(verdict),
            Self::Repository(feed) => feed.took(verdict, has_reached_target),
        }
    }

    /// Offers the present set as soon as possible, even if it is unchanged.
    pub fn request_round(&mut self) {
        match self {
            Self::Directory(feed) => feed.request_round(),
            Self::Repository(feed) => feed.request_round(),
        }
    }

    /// The same for the set as it is now, which a running fetch may miss.
    pub fn request_newest(&mut self) {
        self.request_round();
        if let Self::Repository(feed) = self {
            feed.distrust_running_fetch();
        }
    }

    /// Whether a fetch has been waiting for its server for some seconds.
    pub fn is_slow(&self) -> bool {
        matches!(self, Self::Repository(feed) if feed.is_slow())
    }

    /// The commit that the last result is about.
    pub fn subject(&self) -> Option<&str> {
        match self {
            Self::Directory(_) => None,
            Self::Repository(feed) => feed.subject.as_deref(),
        }
    }

    /// Why the newest commit has not passed the gate.
    pub fn gate_remark(&self) -> Option<&str> {
        match self {
            Self::Directory(_) => None,
            Self::Repository(feed) => feed.gate_remark.as_deref(),
        }
    }

    /// The last commit that has passed the gate; `None` without a gate.
    pub fn admitted(&self) -> Option<&str> {
        match self {
            Self::Directory(_) => None,
            Self::Repository(feed) => feed.admitted(),
        }
    }

    /// How often directories were read; `None` for a repository.
    pub fn counters(&self) -> Option<TrackerCounters> {
        match self {
            Self::Directory(feed) => feed.counters(),
            Self::Repository(_) => None,
        }
    }
}

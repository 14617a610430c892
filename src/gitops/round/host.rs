//! What a [`SyncLoop`](super::SyncLoop) needs of the place where it runs: a member of a cluster, or `seedbed watch`.
//!
//! A host has the parser, the credentials, the target and the store of the status. It takes none of the loop's decisions.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::Instant;

use super::repair::RepairReport;
use super::source_set::SourceSet;
use super::state::RoundState;
use crate::child_protocol::LoadedSet;
use crate::forge::ForgeRoute;
use crate::git::{GitError, GitOrigin};
use crate::loader::{ParserFailure, SetRules};
use crate::secret::Resolver;
use crate::set::Recipe;
use crate::site::{SetDefinition, SetFiles, SitesParser};
use crate::sops::SopsKeys;
use crate::tree::{Digest, RawSource, Tree};
use seedbed_api::ObjectsReply;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::{SourceSpec, SourceStatus};
use seedbed_manifest::included::FileStamps;
use seedbed_model::{Desired, Finding, Generation, Key, Revision, Timestamp};
use seedbed_plan::PlannedChange;
use seedbed_target::{TargetError, TriedSet, Verdict, WaitEnd};

/// Gives the way to the repository of a source. It reads the credentials anew each time, so that they can be replaced.
pub type OriginOpener = Arc<dyn Fn() -> BoxFuture<'static, Result<GitOrigin, GitError>> + Send + Sync>;

/// How a loop runs. It begins anew when they change.
#[derive(Clone)]
pub struct LoopSettings {
    /// The name of its source.
    pub name: String,
    /// The generation of the source, for the status.
    pub generation: Generation,
    /// Its repository, healing, trials, windows and suspension.
    pub spec: SourceSpec,
    /// How often it polls.
    pub interval: Duration,
    /// What its host can do.
    pub abilities: HostAbilities,
}

/// How a host learns of drift, of verdicts and of unknown keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostAbilities {
    /// Whether it knows at no cost that objects have drifted, so that the set is read again only then. Otherwise it finds drift
    /// by planning the set that it has kept, and those repairs also finish what an apply has left open.
    pub tracks_drift: bool,
    /// Whether its applies return with the verdict of their trial. Otherwise that comes later, from the leader.
    pub awaits_verdicts: bool,
    /// See [`Capability::DecidesKeys`](seedbed_target::Capability::DecidesKeys).
    pub target_decides_keys: bool,
}

/// What earlier loops of the source have stored.
#[derive(Default)]
pub struct StoredRounds {
    /// The last status.
    pub status: SourceStatus,
    /// The set of the last trial.
    pub tried: Option<TriedSet>,
    /// Whether the set in force names files or secrets, which a new loop has to find before it can follow them.
    pub names_files: bool,
    /// The last commit that has passed the gate; empty for none.
    pub admitted: String,
}

/// A parsed set.
pub struct ParsedSet<D> {
    /// The objects and the findings.
    pub set: LoadedSet,
    /// Whether these are only the objects that an edit has reached. A plan of them must not prune.
    pub is_part: bool,
    /// What the host keeps with the set.
    pub details: D,
}

/// Why a host does not take a set.
pub struct HostObjection {
    /// Whether the set is tried again.
    pub verdict: Verdict,
    /// The message for the status.
    pub message: String,
}

/// The result of an apply.
pub struct SetApplyOutcome {
    /// The changes of its plan, if one was made beforehand.
    pub changes: Vec<PlannedChange>,
    /// What the target has answered.
    pub result: Result<CommittedSet, TargetError>,
}

/// A set that the target has taken.
pub struct CommittedSet {
    /// The revision, if anything was written.
    pub revision: Option<Revision>,
    /// The notes of the plan.
    pub notes: Vec<Finding>,
}

/// A repair that a host is to make with [`repair`](super::repair).
pub struct RepairOrder<'a> {
    /// The set in force, with its secrets as they are now.
    pub desired: Desired,
    /// The findings of reading them.
    pub unresolved: &'a [Finding],
    /// The rules of the set. They prune only to finish its apply.
    pub rules: SetRules,
    /// The reason for the history.
    pub reason: String,
    /// The commit or the digest of the set.
    pub revision: String,
}

/// Why a host wakes its loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostSignal {
    /// [`LoopHost::requested`] may have grown.
    Request,
    /// A git server has announced a commit.
    Push,
    /// Objects may have drifted.
    Drift,
    /// An instance has become healthy or unhealthy.
    Health,
    /// The loop has to end.
    End,
}

/// What a loop reports to its host.
pub enum LoopEvent<'a> {
    /// There is no set, for the reason in the status. Its findings point into `file`.
    NoSet {
        /// The new status.
        status: &'a SourceStatus,
        /// The file of sites, if it has errors.
        file: Option<&'a RawSource>,
    },
    /// The set with this digest is back.
    Restored(&'a Digest),
    /// A commit was fetched that is not the last one.
    CommitRead(&'a CommitSummary),
    /// A round begins.
    RoundBegun {
        /// Whether it only tries a set again that the target has refused.
        is_retry: bool,
    },
    /// The loop has read the commit in force, with this name, and repairs from it.
    SetRecovered(&'a str),
    /// The set is valid, and has these warnings.
    Loaded(&'a [Finding]),
    /// The set is not given to the target, for the reason in the status.
    Rejected {
        /// The new status.
        status: &'a SourceStatus,
        /// All findings.
        findings: &'a [Finding],
    },
    /// A round has ended, and its status is about to be stored.
    RoundEnded {
        /// Whether it is tried again.
        verdict: Verdict,
        /// The status before it.
        before: &'a SourceStatus,
        /// The new status.
        status: &'a SourceStatus,
        /// Whether any set is in force.
        has_set: bool,
    },
    /// No drift is left but that which needs a person.
    Healed {
        /// Whether there is such drift.
        has_unhealed: bool,
        /// See [`SourceSet::is_edit`].
        is_edit: bool,
    },
    /// Drift may be left, so the next check has to look at everything.
    DriftRemains,
    /// A repair from the set in force begins.
    RepairBegun,
    /// It has ended, with this error.
    RepairEnded(Option<&'a TargetError>),
    /// Deleted objects cannot be created again, because this loop has never read the set in force.
    LacksSet,
    /// The git server has been silent for some seconds.
    SlowFetch,
    /// A commit waits at the gate, or the forge fails, for this new reason.
    AtForge(&'a str),
}

/// The part of a host that listens while a round uses the rest.
pub trait RoundLookout {
    /// Ready as soon as the apply has begun a wait.
    fn waiting(&mut self) -> impl Future<Output = ()>;

    /// The next signal. The host still gets those about its orders afterwards. Cancel-safe.
    fn signal(&mut self) -> impl Future<Output = HostSignal>;

    /// See [`LoopHost::requested`].
    fn requested(&self) -> u64;

    /// Ends the waits of the apply.
    fn end_waits(&self, cause: WaitEnd);
}

/// For a host whose applies never wait.
impl RoundLookout for ! {
    async fn waiting(&mut self) {}

    async fn signal(&mut self) -> HostSignal {
        *self
    }

    fn requested(&self) -> u64 {
        *self
    }

    fn end_waits(&self, _: WaitEnd) {}
}

/// The surroundings of a loop.
pub trait LoopHost {
    /// What it keeps with a set.
    type Details: Default;
    /// What listens for it during a round.
    type Lookout: RoundLookout;

    /// The lookout for the next round; `None` if its applies never wait.
    fn lookout(&self) -> Option<Self::Lookout>;

    /// The time of the target.
    fn now(&self) -> Timestamp;

    /// Takes note of an event, for its log and its detection of drift.
    fn observe(&mut self, event: LoopEvent<'_>);

    /// Waits for a reason to wake the loop. `retry` is when a failed repair is due again. Cancel-safe.
    fn signal(&mut self, retry: Option<Instant>) -> impl Future<Output = HostSignal>;

    /// What makes up the set: in the directories of this machine, or in a checkout.
    fn definition(&self, checkout: Option<&Path>) -> SetDefinition;

    /// The way to its repository; `None` for directories.
    fn origin(&self) -> Option<OriginOpener>;

    /// The way to the forge of the repository.
    fn forge_route(&self) -> ForgeRoute;

    /// All objects of the target; `None` if it does not answer, or if a person's apply has replaced the set in force.
    fn objects(&self) -> impl Future<Output = Option<ObjectsReply>>;

    /// Sets [`StoredRounds::admitted`], which is stored with the next status.
    fn set_admitted(&mut self, commit: &str);

    /// The parser of `.seedbed.yaml`.
    fn sites_parser(&self) -> &dyn SitesParser;

    /// Completes the files of a set with what only the host knows, or refuses them. `stamps` gets further files that it reads.
    fn admit(
        &mut self,
        files: &mut SetFiles,
        stamps: &mut FileStamps,
    ) -> impl Future<Output = Result<(), HostObjection>>;

    /// Parses a set. `last` belongs to the set in force, if the host may parse only the files that have changed since.
    fn parse(
        &self,
        tree: Tree,
        recipe: Recipe,
        rules: SetRules,
        last: Option<&Self::Details>,
    ) -> impl Future<Output = Result<ParsedSet<Self::Details>, ParserFailure>>;

    /// The secrets that a set in the directory `top` may read.
    fn resolver(&self, top: &Path) -> Resolver<'_>;

    /// The keys for its encrypted files.
    fn sops_keys(&self) -> SopsKeys<'_>;

    /// Gives member-specific keys without a member to one, if the target does not do that.
    fn place(&self, desired: &mut Desired) -> Result<(), Vec<Finding>>;

    /// Applies a set.
    fn apply(&mut self, desired: Desired, set: &mut SourceSet<Self::Details>) -> impl Future<Output = SetApplyOutcome>;

    /// Makes a repair.
    fn repair(
        &mut self,
        order: RepairOrder<'_>,
        rounds: &mut RoundState<SourceSet<Self::Details>>,
    ) -> impl Future<Output = Result<RepairReport, TargetError>>;

    /// Whether an object may need a repair. It is false until something has changed since the last call.
    fn has_drift(&mut self) -> bool;

    /// The objects of the last check whose repair would stop something, each with what that is.
    fn unhealed(&self) -> BTreeMap<Key, String>;

    /// The last declarations of the source's objects, if the target has them.
    fn last_declarations(&self) -> Option<Result<Desired, TargetError>>;

    /// The last trial of the source.
    fn trial(&self) -> Option<Trial>;

    /// The revision of the last apply that has passed its trial; 0 without one.
    fn passed_revision(&self) -> Revision;

    /// Whether an apply by a person may have replaced the one with this revision, which the last round has made.
    fn is_overtaken(&self, applied: Revision) -> bool;

    /// What earlier loops have stored.
    fn stored(&self) -> StoredRounds;

    /// The number of the newest round that a person or a push hook has requested.
    fn requested(&self) -> u64;

    /// Stores the status of the source.
    fn store(&mut self, status: &SourceStatus, tried: Option<&TriedSet>) -> impl Future<Output = ()>;
}

//! The sources of a target: those that it reads itself, and those that controllers follow.

use std::time::Duration;

use serde_json::Value;

use super::changes::ChangeStream;
use super::error::TargetFuture;
use super::lease::{ControllerIdentity, SeatClaim};
use seedbed_api::paths;
use seedbed_kinds::source::{SourceSpec, SourceStatus};
use seedbed_model::Timestamp;
use seedbed_plan::Plan;

/// The collection of a target that [stores sources](super::Capability::StoresSources).
pub const SOURCES_PATH: &str = "/1.0/sources";

/// The path of one source in that collection.
pub fn source_path(name: &str) -> String {
    format!("{SOURCES_PATH}/{}", paths::escape(name))
}

/// A source with its status.
pub struct StoredSource {
    /// Its name.
    pub name: String,
    /// The source as the API has it.
    pub object: Value,
    /// Its settings.
    pub spec: SourceSpec,
    /// Its status.
    pub status: SourceStatus,
}

/// What a client can ask of the loop of a source.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RoundRequest {
    /// To read and apply its set.
    Sync,
    /// To try a set again that was rolled back.
    Retry,
}

/// The sources of a target, and their controllers.
pub trait TargetSources {
    /// All sources, ordered by name.
    fn sources(&self) -> TargetFuture<'_, Vec<StoredSource>>;

    /// One source, which has to exist.
    fn source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, StoredSource>;

    /// The settings of a source, as they are stored or as its controller has reported them.
    fn source_settings<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<SourceSpec>>;

    /// The pause between two calls of [`Self::source`] that wait for a status.
    fn source_poll_interval(&self) -> Duration;

    /// Requests a round, and returns its number.
    fn request_round<'a>(&'a self, name: &'a str, request: RoundRequest) -> TargetFuture<'a, u64>;

    /// Suspends a source until a time.
    fn suspend_source<'a>(&'a self, name: &'a str, until: Timestamp) -> TargetFuture<'a, ()>;

    /// The end of the last suspension of a source, whether or not anything follows it.
    fn suspended_until<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<Timestamp>>;

    /// Ends a suspension, and returns whether anything follows the source.
    fn resume_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, bool>;

    /// Removes a source. Its objects stay.
    fn remove_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, ()>;

    /// Suspends the sources that would repair what a rollback changes, unless its commit does that. Returns those whose
    /// controllers have to stop before the commit.
    fn suspend_for_rollback<'a>(&'a self, plan: &'a Plan, until: Timestamp) -> TargetFuture<'a, Vec<String>>;

    /// Takes the set in force out of the status of such a source, once its controller has stopped.
    fn forget_undone_set<'a>(&'a self, name: &'a str, now: Timestamp) -> TargetFuture<'a, ()>;

    /// Gives a controller the lease of its source, or names the holder.
    fn claim_source(&self, controller: ControllerIdentity) -> TargetFuture<'_, SeatClaim>;

    /// Listens to the changes that may concern the controller of a source.
    fn follow_changes<'a>(&'a self, source: &'a str) -> TargetFuture<'a, Box<dyn ChangeStream>>;
}

//! What manifests are applied to: a Seedbed cluster, an LXD or an Incus. Commands use nothing else of a server.
//!
//! | part of [`Target`] | what it offers |
//! |---|---|
//! | [`TargetCore`] | objects, plans and commits; a member's own store has only this part |
//! | [`TargetHistory`] | past applies |
//! | [`TargetOwnership`] | owners, protection and holds |
//! | [`TargetKeptData`] | the data that applies have set aside |
//! | [`TargetSources`] | sources, and the leases of their controllers |
//! | [`TargetInspection`] | status and drift |
//!
//! Where targets promise different things, a command asks for a [`Capability`], and never for the product.

mod capabilities;
mod changes;
mod cluster;
pub mod controller;
mod error;
pub mod health;
mod history;
mod inspection;
mod kept;
pub mod lease;
mod objects;
mod ownership;
pub mod refusal;
mod resume;
mod sources;
mod tried;
mod waits;

use futures_util::future::BoxFuture;
use tokio::sync::watch;

use seedbed_api::PlanRequest;
use seedbed_model::Timestamp;

pub use capabilities::{Capability, TargetCapabilities};
pub use changes::{ChangeStream, ServerChange};
pub use error::{Outage, RefusalKind, TargetError, TargetErrorKind, TargetFuture, TrialRollback, Verdict};
pub use history::{HistoryEntry, RepairFacts, TargetHistory};
pub use inspection::{ManualChanges, ProblemList, ServerDrift, TargetInspection, UncomparedReason, UncomparedSecret};
pub use kept::{RestoredData, TargetKeptData};
pub use objects::{SecretsInPlan, TargetCore};
pub use ownership::{TargetOwnership, hold_object};
pub use resume::{OpenTrials, UndoneTrial};
pub use sources::{RoundRequest, SOURCES_PATH, StoredSource, TargetSources, source_path};
pub use tried::TriedSet;
pub use waits::{WaitEnd, WaitSwitch};

/// A server as commands see it.
pub trait Target:
    TargetCore + TargetHistory + TargetOwnership + TargetKeptData + TargetSources + TargetInspection
{
    /// What it accepts and promises.
    fn capabilities(&self) -> TargetCapabilities;

    /// Its name in messages: `Seedbed`, or `LXD 5.0.2`.
    fn name(&self) -> String;

    /// The program that manages its members and instances, for hints.
    fn client_program(&self) -> &'static str;

    /// What ties the file of a plan to it; `None` if it [signs its plans](Capability::SavesPlans).
    fn plan_binding(&self) -> Option<&str>;

    /// Its time, by which holds, suspensions and kept data end.
    fn time(&self) -> TargetFuture<'_, Timestamp>;

    /// Does what clients have left undone, before a plan that is to be committed: it ends their trials and their work on kept
    /// data, and destroys the kept data whose time is over. Returns the trial that has failed meanwhile.
    fn resume(&self, trials: OpenTrials) -> TargetFuture<'_, Option<UndoneTrial>>;

    /// Stands in for the commit of the last plan, if that is empty: brings the records of earlier applies up to date.
    fn tidy<'a>(&'a self, request: &'a PlanRequest) -> TargetFuture<'a, ()>;

    /// Ends the running commit after its current step. It is ready when that commit has ended, which has to be polled meanwhile.
    fn interrupt(&self) -> BoxFuture<'_, ()>;

    /// Runs health checks until it is dropped. A target that [runs them by itself](Capability::WorksInBackground) does nothing.
    fn watch_health<'a>(
        &'a self,
        orders: watch::Receiver<health::HealthOrders>,
        results: &'a watch::Sender<health::HealthResults>,
    ) -> BoxFuture<'a, !>;
}

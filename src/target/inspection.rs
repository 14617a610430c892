//! How the objects of a target are doing, and where they differ from their declarations.

use serde::Serialize;

use super::error::{TargetError, TargetFuture};
use seedbed_api::{DriftItem, DriftReport, DriftRequest, ObjectsReply, RunningStep};
use seedbed_model::{ClusterState, Desired, Key};

/// A report, and what it cannot say.
pub struct ServerDrift {
    /// What differs.
    pub report: DriftReport,
    /// The secrets that are set, and may have changed unseen.
    pub uncompared_secrets: Vec<UncomparedSecret>,
}

/// A secret that is set, and may have changed unseen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct UncomparedSecret {
    /// Its object.
    pub key: Key,
    /// Its path in the object.
    pub field: String,
    /// Why it was not compared.
    pub reason: UncomparedReason,
}

/// Why a secret was not compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum UncomparedReason {
    /// No apply has recorded its digest.
    NoDigest,
    /// Its digest was made with the key of a restricted client, or of a release that had none on the server.
    OtherKey,
    /// The server shows only that it is set.
    HiddenByServer,
}

impl UncomparedReason {
    /// Whether an apply makes the comparison possible.
    pub fn can_be_corrected(self) -> bool {
        self != Self::HiddenByServer
    }
}

/// The drift that a status shows.
#[derive(Default)]
pub struct ManualChanges {
    /// What differs.
    pub items: Vec<DriftItem>,
    /// A sentence for each object that could not be compared.
    pub notes: Vec<String>,
    /// The secrets that are set, and may have changed unseen.
    pub uncompared_secrets: Vec<UncomparedSecret>,
}

/// The objects that may need attention.
pub struct ProblemList {
    /// These, with the sources, and perhaps with converged objects.
    pub reply: ObjectsReply,
    /// The number of all objects, if the reply leaves some out.
    pub total: Option<usize>,
}

/// The status and the drift of a target.
pub trait TargetInspection {
    /// Completes a reply for these keys with the sources among them and their statuses. No keys stand for all.
    fn with_sources<'a>(&'a self, reply: ObjectsReply, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply>;

    /// A sentence for each list of objects that the last read has not got.
    fn unread_lists(&self) -> Vec<String>;

    /// The objects that may need attention, as fast as it can list them.
    fn problems(&self) -> TargetFuture<'_, ProblemList>;

    /// The long steps that it is making by itself.
    fn running_steps(&self) -> TargetFuture<'_, Vec<RunningStep>>;

    /// What differs from the last applied declarations.
    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, ServerDrift>;

    /// The part of that which is quick enough to find for a status.
    fn manual_changes(&self) -> TargetFuture<'_, ManualChanges>;

    /// Declarations in the spelling that it stores.
    fn as_stored(&self, desired: &Desired) -> Desired;

    /// Completes the `state` and the `export` of the last read, so that both can be compared with `stored`, a result of
    /// [`Self::as_stored`].
    ///
    /// # Errors
    /// When its records cannot be read.
    fn complete_read(
        &self,
        stored: &Desired,
        state: &mut ClusterState,
        export: &mut Desired,
    ) -> Result<(), TargetError>;
}

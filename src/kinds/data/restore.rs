//! Requests to give kept data to an instance or a volume.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::fields::FROM_KEPT;
use seedbed_host::{
    DesiredVolume, HostError, MemberServices, ObservedVolume, Overwrite, StepContext, VolumeSource, VolumeStep,
};
use seedbed_model::{Key, ReasonCode, Revision, Spec, Version};
use serde_json::json;

/// The latest such request of an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptRestore {
    /// The id of the kept data.
    pub record: String,
    /// The volume with the files.
    pub volume: DesiredVolume,
    /// How the object gets them.
    pub usage: KeptUse,
}

/// How an object gets kept data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptUse {
    /// It was deleted, and takes the volume back.
    Reattach,
    /// It is new, and begins with a copy.
    Copy,
    /// The files replace its present ones.
    Overwrite {
        /// The revision that this request was decided on.
        request: Revision,
        /// The request that has retired the files.
        undoes: Revision,
        /// The version of the object before this request.
        over: Version,
    },
}

impl KeptRestore {
    /// The request in a stored spec.
    pub fn of(spec: &Spec) -> Option<Self> {
        Self::deserialize(spec.0.get(FROM_KEPT)?).ok()
    }

    /// Stores it in a spec.
    pub fn write(&self, spec: &mut Spec) {
        spec.0.insert(FROM_KEPT.to_owned(), json!(self));
    }

    /// Its revision, if it replaces files.
    pub fn request(&self) -> Option<Revision> {
        if let KeptUse::Overwrite { request, .. } = self.usage { Some(request) } else { None }
    }

    /// Whether it has yet to replace the files of a volume. A later one among the `other` requests supersedes it.
    pub(crate) fn is_due(&self, volume: &ObservedVolume, other: [Option<Revision>; 2]) -> bool {
        volume.is_made && other.into_iter().chain([Some(volume.fulfilled)]).all(|it| it < self.request())
    }

    /// Gives the files to the volume of the object with this key.
    pub(crate) async fn run(
        &self,
        member: &MemberServices,
        key: &Key,
        volume: &DesiredVolume,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let (volumes, of) = (&member.host.volumes, self.volume.id.clone());
        match self.usage {
            KeptUse::Reattach => {
                volumes.act(volume, &VolumeStep::Rename { from: of.name }, context).await?;
                volumes.act(volume, &VolumeStep::Resize, context).await
            }
            KeptUse::Copy => {
                volumes.act(volume, &VolumeStep::Make(VolumeSource::Volume { of, snapshots: true }), context).await
            }
            KeptUse::Overwrite { request, undoes, .. } => {
                let is_from_before = |it: ObservedVolume| it.is_made && it.fulfilled < undoes;
                let is_kept = volumes.observe(&self.volume).await?.is_some_and(is_from_before);
                // If the earlier request has failed, the files have never left the volume.
                if !is_kept && !volumes.observe(volume).await?.is_some_and(is_from_before) {
                    let error =
                        HostError::permanent(self.to_string(), ReasonCode::SourceGone, format!("`{of}` is gone"));
                    return Err(error.hinting("restore a snapshot or a backup instead"));
                }
                let source = is_kept.then_some(VolumeSource::Volume { of, snapshots: false });
                let keep_as = member.cluster.retirements.place(key, volume.uid, Some(request))?;
                volumes.overwrite(volume, &Overwrite { source, request, keep_as }, context).await
            }
        }
    }
}

impl fmt::Display for KeptRestore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "restore the kept data {}", self.record)
    }
}

//! Snapshots of instances and of custom volumes, and the request to restore one. Pure.
//!
//! What is asked for stands in the spec under the number of its request: the revision of the state that it was decided on. The
//! member fulfils the requests in their order, and the volume itself remembers the latest. So each is fulfilled once, whatever
//! happens in between, and a snapshot that was lost is told from one that is still to be made. The files of a snapshot have
//! that number for a name: they are found under any name of the snapshot, and are never taken for those of a later one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::registry::Notice;
use seedbed_host::{HostError, ObservedVolume, VolumeStep};
use seedbed_model::{CollectMap as _, ReasonCode, Revision, Spec, Timestamp};

/// A spec of any kind that has snapshots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WithSnapshots {
    /// The snapshots by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub snapshots: BTreeMap<String, SnapshotRecord>,
    /// The latest request to restore one of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreRequest>,
    /// The fields of the kind.
    #[serde(flatten)]
    pub rest: Spec,
}

/// What is stored of one snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotRecord {
    /// The request for it.
    pub request: Revision,
    /// When it was asked for.
    pub created_at: Timestamp,
    /// When it is deleted by itself; `None` for never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// What it keeps of its object: see [`Resource::snapshot`](super::Resource::snapshot).
    #[serde(flatten)]
    pub content: Spec,
}

/// The request to restore a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRequest {
    /// The request for that snapshot, or [`Self::IMAGE`].
    pub snapshot: Revision,
    /// This request.
    pub request: Revision,
}

impl RestoreRequest {
    /// Stands for the image of an instance, which comes before all snapshots: to bring it back is to rebuild the instance.
    pub const IMAGE: Revision = Revision(0);
}

/// What is to be done with the snapshots of a volume that is made. `wanted` has their requests; `doing` is for errors.
///
/// # Errors
/// When the files are gone that are to come back.
pub fn steps(
    wanted: &BTreeSet<Revision>,
    restore: Option<RestoreRequest>,
    volume: &ObservedVolume,
    doing: &str,
) -> Result<Vec<VolumeStep>, HostError> {
    // What a person has put there has no number.
    let is_left = |name: &&String| name.parse::<u64>().is_ok_and(|request| !wanted.contains(&Revision(request)));
    let left = volume.snapshots.iter().filter(is_left).map(|name| VolumeStep::RemoveSnapshot { name: name.clone() });
    let is_open = |request: &Revision| *request > volume.fulfilled && !has(*request, volume);
    let make = |request: Revision| (request, VolumeStep::Snapshot { name: request.to_string(), request });
    let mut requested: BTreeMap<Revision, VolumeStep> = wanted.iter().copied().filter(is_open).map(make).collect_map();
    if let Some(RestoreRequest { snapshot, request }) = restore.filter(|it| it.request > volume.fulfilled) {
        if is_lost(snapshot, volume) {
            return Err(HostError::permanent(
                doing,
                ReasonCode::SnapshotLost,
                "the files of the snapshot to restore are gone",
            )
            .hinting("delete that snapshot: the files then stay as they are"));
        }
        requested.insert(request, VolumeStep::Restore { snapshot: snapshot.to_string(), request });
    }
    Ok(left.chain(requested.into_values()).collect())
}

fn has(request: Revision, volume: &ObservedVolume) -> bool {
    volume.snapshots.contains(&request.to_string())
}

/// Whether the snapshot of this request was made, and its files are gone.
pub fn is_lost(request: Revision, volume: &ObservedVolume) -> bool {
    request <= volume.fulfilled && !has(request, volume)
}

/// What a member reports of snapshots with these names, whose files are gone; `None` without any.
pub fn lost_notice(names: &[&str]) -> Option<Notice> {
    let message = format!("the files of its snapshots are gone: {}; delete these snapshots", names.join(", "));
    (!names.is_empty()).then_some(Notice { reason: ReasonCode::SnapshotLost.as_str(), message })
}

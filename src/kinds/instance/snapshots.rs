//! [Snapshots](crate::snapshots) of an instance: they keep its configuration beside its files. Pure.

use crate::data::DataState;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::InstanceSpec;
use crate::snapshots::{self, RestoreRequest, is_lost};
use seedbed_host::{HostError, ObservedVolume, VolumeStep};
use seedbed_model::{Config, ReasonCode, Revision, Timestamp};

/// A snapshot of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// The request for it.
    pub request: Revision,
    /// When it was asked for.
    pub created_at: Timestamp,
    /// When it is deleted by itself; `None` for never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// The instance as it was configured then.
    pub instance: InstanceSpec,
}

impl InstanceSpec {
    /// What a snapshot keeps of the configuration: not what is asked of the instance.
    #[must_use]
    pub fn content(&self) -> Self {
        Self {
            state: None,
            stop: None,
            files: BTreeMap::new(),
            health: Default::default(),
            after: Vec::new(),
            snapshots: BTreeMap::new(),
            data: DataState::default(),
            follow_up: None,
            undone_files: Default::default(),
            leases: Default::default(),
            ..self.clone()
        }
    }

    /// The instance with the configuration of a snapshot, and with the request to restore its files.
    #[must_use]
    pub fn restored(&self, snapshot: &Snapshot, request: Revision) -> Self {
        // An imported snapshot has none of these.
        let mut identity = self.config.clone();
        identity.retain(|key, _| key.starts_with("volatile.") && (key.ends_with(".hwaddr") || key.ends_with("-id")));
        Self {
            config: identity.overlaid(&snapshot.instance.config),
            state: self.state,
            stop: self.stop,
            files: self.files.clone(),
            health: self.health.clone(),
            after: self.after.clone(),
            snapshots: self.snapshots.clone(),
            data: DataState {
                restore: Some(RestoreRequest { snapshot: snapshot.request, request }),
                ..self.data.clone()
            },
            instance_type: self.instance_type.clone(),
            root_volume: self.root_volume.clone(),
            follow_up: self.follow_up.clone(),
            undone_files: self.undone_files.clone(),
            leases: self.leases.clone(),
            unknown: self.unknown.clone(),
            ..snapshot.instance.clone()
        }
    }

    /// Takes over the snapshots of another instance. They get the root disk of this one where theirs names another pool:
    /// their files are where its root is.
    pub fn adopt_snapshots(&mut self, snapshots: BTreeMap<String, Snapshot>) {
        let is_root = |device: &Config| device.value("type") == Some("disk") && device.value("path") == Some("/");
        self.snapshots = snapshots;
        let Some((name, root)) = self.devices.iter().find(|(_, device)| is_root(device)) else { return };
        for Snapshot { instance: then, .. } in self.snapshots.values_mut() {
            then.devices.retain(|_, device| !is_root(device) || device.value("pool") == root.value("pool"));
            if !then.devices.values().any(is_root) {
                then.devices.insert(name.clone(), root.clone());
            }
        }
    }

    /// The names of the snapshots whose files are gone from the root.
    pub fn lost_snapshots(&self, root: &ObservedVolume) -> Vec<&str> {
        let lost = self.snapshots.iter().filter(|(_, snapshot)| is_lost(snapshot.request, root));
        lost.map(|(name, _)| name.as_str()).collect()
    }
}

const UNSETTLED: &str = "its rebuild was cancelled, and the image of its root is not recorded yet";

/// What is to be done with the snapshots of a root that is made. `doing` is what is done for the instance, for errors.
///
/// # Errors
/// When the files are gone that are to come back.
pub fn steps(spec: &InstanceSpec, root: &ObservedVolume, doing: &str) -> Result<Vec<VolumeStep>, HostError> {
    let wanted: BTreeSet<Revision> = spec.snapshots.values().map(|snapshot| snapshot.request).collect();
    let is_open_rebuild = |it: &RestoreRequest| it.snapshot == RestoreRequest::IMAGE && it.request > root.fulfilled;
    let Some(RestoreRequest { request, .. }) = spec.data.restore.filter(is_open_rebuild) else {
        let steps = snapshots::steps(&wanted, spec.data.restore, root, doing)?;
        // A snapshot would hide whether the root has fulfilled the cancelled request.
        if spec.data.is_unsettled() && steps.iter().any(|step| matches!(step, VolumeStep::Snapshot { .. })) {
            return Err(HostError::transient(doing, ReasonCode::Cancelled, UNSETTLED));
        }
        return Ok(steps);
    };
    let mut steps = snapshots::steps(&wanted, None, root, doing)?;
    let is_later = |step: &VolumeStep| matches!(step, VolumeStep::Snapshot { request: later, .. } if *later > request);
    let at = steps.iter().position(is_later).unwrap_or(steps.len());
    steps.insert(at, VolumeStep::Rebuild { image: spec.image.parse().ok(), request });
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(snapshots: &[u64], restore: Option<(u64, u64)>) -> InstanceSpec {
        let plain: InstanceSpec = serde_json::from_str("{}").expect("a spec");
        let snapshot = |request: &u64| Snapshot {
            request: Revision(*request),
            created_at: Timestamp(0),
            expires_at: None,
            instance: plain.clone(),
        };
        let restore = restore
            .map(|(snapshot, request)| RestoreRequest { snapshot: Revision(snapshot), request: Revision(request) });
        let snapshots = snapshots.iter().map(|request| (format!("s{request}"), snapshot(request))).collect();
        InstanceSpec { snapshots, data: DataState { restore, ..DataState::default() }, ..plain.clone() }
    }

    fn root(snapshots: &[&str], fulfilled: u64) -> ObservedVolume {
        let snapshots = snapshots.iter().map(|name| (*name).to_owned()).collect();
        ObservedVolume { is_made: true, snapshots, fulfilled: Revision(fulfilled), ..ObservedVolume::default() }
    }

    fn shown(spec: &InstanceSpec, root: &ObservedVolume) -> String {
        let steps = steps(spec, root, "test").expect("steps");
        steps.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn requests_are_fulfilled_once_and_in_their_order() {
        let all = spec(&[5, 7, 12], Some((5, 9)));
        assert_eq!(
            shown(&all, &root(&[], 0)),
            "create the snapshot 5, create the snapshot 7, restore the snapshot 5, create the snapshot 12"
        );
        assert_eq!(shown(&all, &root(&["5", "7"], 7)), "restore the snapshot 5, create the snapshot 12");
        assert_eq!(shown(&all, &root(&["12", "5", "7"], 9)), "", "a crash came before the last one was noted");
        assert_eq!(shown(&all, &root(&["12", "5", "7"], 12)), "");
    }

    #[test]
    fn what_nobody_asks_for_any_more_goes_and_what_a_person_has_made_stays() {
        let left = root(&["5", "7", "by-hand"], 7);
        assert_eq!(shown(&spec(&[7], None), &left), "remove the snapshot 5");
    }

    #[test]
    fn a_lost_snapshot_is_not_made_anew_and_cannot_come_back() {
        let (both, left) = (spec(&[5, 7], None), root(&["7"], 7));
        assert_eq!((shown(&both, &left).as_str(), both.lost_snapshots(&left)), ("", vec!["s5"]));
        let error = steps(&spec(&[5, 7], Some((5, 9))), &left, "test").expect_err("it is gone");
        assert_eq!(error.reason, "SnapshotLost");
    }

    #[test]
    fn a_snapshot_brings_back_the_configuration_and_not_what_was_asked_then() {
        let mut now = spec(&[], None);
        now.description = "before".to_owned();
        now.state = Some(super::super::PowerState::Running);
        let then =
            Snapshot { request: Revision(5), created_at: Timestamp(0), expires_at: None, instance: now.content() };
        assert_eq!(then.instance.state, None);
        now.snapshots.insert("s5".to_owned(), then.clone());
        now.description = "after".to_owned();
        let back = now.restored(&then, Revision(9));
        assert_eq!((back.description.as_str(), back.state, &back.snapshots), ("before", now.state, &now.snapshots));
        assert_eq!(back.data.restore, Some(RestoreRequest { snapshot: Revision(5), request: Revision(9) }));
    }
}

//! Instances that begin with the root of another one on the same member: copies, and those that had another name. Pure.

use super::InstanceSpec;
use crate::data::{DataState, InstanceIdentity, OtherInstance, RootOrigin, machine_name};
use seedbed_host::transfer::Transfer;
use seedbed_host::{DesiredVolume, HostError, ObservedContainer, VolumeId, VolumeSource, VolumeStep};
use seedbed_model::{Object, ReasonCode, Revision, Spec};

impl InstanceIdentity {
    /// The identity of a stored instance.
    pub fn of(stored: &Object, spec: &InstanceSpec) -> Self {
        let name = spec.first_name(&machine_name(&stored.key)).to_owned();
        let trigger = spec.pending_trigger().map(str::to_owned);
        Self { uid: spec.first_uid(stored.uid), name, trigger, is_waiting: false, replaces: None }
    }

    /// Lets the `next` spec of an instance that was never started keep its [pending trigger](InstanceSpec::pending_trigger),
    /// which a move or a rename would hide.
    pub fn keep_trigger(stored: &Object, next: &mut Spec) {
        let identity = stored.spec.read().ok().map(|spec| Self::of(stored, &spec));
        if let Some(identity) = identity.filter(|identity| identity.trigger.is_some()) {
            DataState::edit(next, |data| data.identity = data.identity.take().or(Some(identity)));
        }
    }
}

impl RootOrigin {
    /// The origin of an instance that takes over from this stored one under another name.
    pub fn renamed(stored: &Object, spec: &InstanceSpec) -> Self {
        let from = OtherInstance { name: machine_name(&stored.key), uid: stored.uid };
        let first_name = spec.first_name(&from.name).to_owned();
        Self::Renamed { from, first: spec.first_uid(stored.uid), first_name }
    }

    /// The instance that it begins with.
    pub fn other(&self) -> &OtherInstance {
        match self {
            Self::Copy { of, .. } => of,
            Self::Renamed { from, .. } => from,
        }
    }

    /// How the root is made of the observed state of the other instance. `doing` is what is done, for errors.
    ///
    /// # Errors
    /// When the other one is gone.
    pub fn root_step(
        &self,
        spec: &InstanceSpec,
        wanted: &DesiredVolume,
        other: Option<&ObservedContainer>,
        doing: String,
    ) -> Result<VolumeStep, HostError> {
        let name = &self.other().name;
        let Some(root) = other.and_then(|other| other.root.clone()) else {
            return Err(HostError::permanent(doing, ReasonCode::SourceGone, format!("the instance `{name}` is gone"))
                .hinting("delete this one, which has no root yet"));
        };
        let is_same_pool = root.pool == wanted.id.pool;
        match self {
            Self::Renamed { .. } if !is_same_pool => {
                let cause = format!("its root is in the storage pool `{}`, and cannot move", root.pool);
                Err(HostError::permanent(doing, ReasonCode::CannotChange, cause)
                    .hinting("set the pool of its root disk back"))
            }
            Self::Renamed { .. } => Ok(VolumeStep::Rename { from: root.name }),
            Self::Copy { snapshot: Some(snapshot), .. } => {
                Ok(VolumeStep::Make(VolumeSource::Snapshot { of: root, snapshot: snapshot.to_string() }))
            }
            Self::Copy { snapshot: None, .. } => Ok(VolumeStep::Make(with_snapshots(root, spec))),
        }
    }
}

fn with_snapshots(of: VolumeId, spec: &InstanceSpec) -> VolumeSource {
    VolumeSource::Volume { of, snapshots: !spec.snapshots.is_empty() }
}

impl InstanceSpec {
    /// Whether the replaced instance still holds the DHCP reservations. That ends with the first start at the latest.
    pub(super) fn leaves_addresses(&self) -> bool {
        self.state.is_none() && self.data.identity.as_ref().is_some_and(|identity| identity.is_waiting)
    }

    /// The templates that wait for its first start, in LXD's words; `None` after that, and where it is not known.
    pub fn pending_trigger(&self) -> Option<&str> {
        match (&self.data.identity, &self.data.origin, &self.data.transfer) {
            _ if self.state.is_some() => None,
            (Some(identity), ..) => identity.trigger.as_deref(),
            (None, Some(RootOrigin::Copy { .. }), _) | (None, _, Some(Transfer::Copy(_))) => Some("copy"),
            (None, None, None) if !self.image.is_empty() => Some("create"),
            _ => None,
        }
    }

    /// The name that its container had before it was renamed; `name` is the present one.
    pub fn first_name<'a>(&'a self, name: &'a str) -> &'a str {
        if let Some(identity) = &self.data.identity {
            return &identity.name;
        }
        match &self.data.origin {
            Some(RootOrigin::Renamed { first_name, .. }) => first_name,
            Some(RootOrigin::Copy { .. }) | None => name,
        }
    }

    /// The uid that an instance had before it was renamed; `uid` is its present one.
    pub fn first_uid(&self, uid: Revision) -> Revision {
        if let Some(identity) = &self.data.identity {
            return identity.uid;
        }
        match self.data.origin {
            Some(RootOrigin::Renamed { first, .. }) => first,
            Some(RootOrigin::Copy { .. }) | None => uid,
        }
    }
}

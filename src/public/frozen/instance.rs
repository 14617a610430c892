//! Instances as released: the type, the identity, the root volume and the follow-up are among the unknown fields.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::kind::convert;
use seedbed_host::transfer::Transfer;
use seedbed_host::{DesiredVolume, HostError, ObservedContainer, ObservedVolume, VolumeStep};
use seedbed_kinds::instance::{self as current, Expanded, OtherInstance, PowerState, StopRequest};
use seedbed_kinds::snapshots::RestoreRequest;
use seedbed_kinds::{Inputs, UnknownFields, lenient};
use seedbed_model::{Config, ProjectName, Revision, Spec, Timestamp};

frozen_kind!(Instance: InstanceSpec = seedbed_kinds::instance::Instance);

/// What is stored of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The processor that its programs are made for: `x86_64`. That of the image when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub architecture: String,
    /// The image that its root begins with: an alias, a fingerprint, or one of another server, as in `images:debian/12`.
    /// Without one the root is empty.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub image: String,
    /// The profiles whose keys and devices it inherits. Later ones win, and its own ones win over all.
    #[serde(default = "usual_profiles")]
    pub profiles: Vec<String>,
    /// Its own configuration keys, such as `limits.memory`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Its own devices by name; each has a `type`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub devices: BTreeMap<String, Config>,
    /// Whether it is deleted when it stops.
    #[serde(default, deserialize_with = "lenient")]
    pub ephemeral: bool,
    /// Whether it is to run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<PowerState>,
    /// How it is to be stopped. Clients set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop: Option<StopRequest>,
    /// Its snapshots by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub snapshots: BTreeMap<String, Snapshot>,
    /// The latest request to restore one of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreRequest>,
    /// The instance that its root comes from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<RootOrigin>,
    /// Where its root comes from when that is not on its member. It goes before the origin and the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transfer: Option<Transfer>,
    /// All other fields, also those that the current type has got since.
    #[serde(flatten)]
    pub unknown: UnknownFields,
}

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

/// Where the root of an instance comes from, when it is neither an image nor empty. It matters until the root is made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RootOrigin {
    /// It is a copy.
    Copy {
        /// Of this one.
        of: OtherInstance,
        /// The request for the snapshot that is copied; `None` for the root as it is.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        snapshot: Option<Revision>,
    },
    /// It had another name, and takes over what it had under that.
    Renamed {
        /// What it was.
        from: OtherInstance,
        /// The [`uid`](seedbed_model::Object::uid) that it had at first. Its interfaces keep the addresses that follow from it.
        first: Revision,
        /// The name that its container had at first, for the same purpose.
        #[serde(default)]
        first_name: String,
    },
}

fn usual_profiles() -> Vec<String> {
    vec![ProjectName::DEFAULT.to_owned()]
}

impl InstanceSpec {
    fn current(&self) -> current::InstanceSpec {
        convert(self)
    }

    /// The name that the container had before it was renamed; `name` is the present one.
    pub fn first_name<'a>(&'a self, name: &'a str) -> &'a str {
        let identity = self.unknown.get("identity").and_then(|identity| identity["name"].as_str());
        match (identity, &self.origin) {
            (Some(first), _) => first,
            (None, Some(RootOrigin::Renamed { first_name, .. })) => first_name,
            (None, Some(RootOrigin::Copy { .. }) | None) => name,
        }
    }

    /// The uid that the instance had before it was renamed; `uid` is its present one.
    pub fn first_uid(&self, uid: Revision) -> Revision {
        self.current().first_uid(uid)
    }

    /// The configuration that a snapshot keeps.
    #[must_use]
    pub fn content(&self) -> Self {
        convert(&self.current().content())
    }

    /// The instance with the configuration of a snapshot, and with the request to restore its files.
    #[must_use]
    pub fn restored(&self, snapshot: &Snapshot, request: Revision) -> Self {
        convert(&self.current().restored(&convert(snapshot), request))
    }

    /// Takes over the snapshots of another instance.
    pub fn adopt_snapshots(&mut self, snapshots: BTreeMap<String, Snapshot>) {
        let mut spec = self.current();
        spec.adopt_snapshots(snapshots.into_iter().map(|(name, snapshot)| (name, convert(&snapshot))).collect());
        *self = convert(&spec);
    }

    /// The names of the snapshots whose files are gone from the root.
    pub fn lost_snapshots(&self, root: &ObservedVolume) -> Vec<&str> {
        let spec = self.current();
        let lost = spec.lost_snapshots(root);
        self.snapshots.keys().map(String::as_str).filter(|name| lost.contains(name)).collect()
    }
}

impl RootOrigin {
    /// The instance that the root comes from.
    pub fn other(&self) -> &OtherInstance {
        let (Self::Copy { of: other, .. } | Self::Renamed { from: other, .. }) = self;
        other
    }

    /// The step that creates the root from the observed state of the other instance.
    pub fn root_step(
        &self,
        spec: &InstanceSpec,
        wanted: &DesiredVolume,
        (other, _is_copy_on_write): (Option<&ObservedContainer>, bool),
        doing: String,
    ) -> Result<VolumeStep, HostError> {
        convert::<current::RootOrigin>(self).root_step(&spec.current(), wanted, other, doing)
    }
}

/// The keys and devices of an instance, with those of the profiles in `inputs`.
pub fn expand(spec: &InstanceSpec, inputs: &Inputs) -> Expanded {
    current::expand(&spec.current(), inputs)
}

/// The keys and devices of an instance, with those of these profiles.
pub fn expand_with<'a>(spec: &InstanceSpec, profiles: impl Iterator<Item = &'a Spec>) -> Expanded {
    current::expand_with(&spec.current(), profiles)
}

/// The steps that give a root the snapshots of its instance.
pub fn steps(spec: &InstanceSpec, root: &ObservedVolume, doing: &str) -> Result<Vec<VolumeStep>, HostError> {
    current::snapshots::steps(&spec.current(), root, doing)
}

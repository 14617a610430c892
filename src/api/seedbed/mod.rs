//! Seedbed's own endpoints: manifests as JSON, plans, objects with their placements, forming clusters.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cluster::MemberConfigKey;
use seedbed_model::{
    CollectMap as _, Config, Desired, Finding, Key, KindName, LastSeen, LogFault, MemberConditions, MemberName, Object,
    Outdated, Revision, Secret, Selection, SyncPolicy, Timestamp,
};

/// The body of `POST /1.0/seedbed/plan`. The metadata of the response is the plan.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PlanRequest {
    /// What the manifests declare.
    pub desired: Desired,
    /// Keeps keys that an earlier manifest has set and this one does not have.
    #[serde(default)]
    pub merge: bool,
    /// The part of `desired` that is planned.
    #[serde(default)]
    pub selection: Selection,
    /// Instead of `desired`: reverts to the state after this revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back_to: Option<Revision>,
    /// The source that it belongs to, and how far it may go.
    #[serde(default, rename = "claim")]
    pub sync_policy: SyncPolicy,
    /// Responds with a plan also when findings prevent it. Such a plan has the findings and cannot be committed.
    #[serde(default)]
    pub whole: bool,
}

/// The body of `POST /1.0/seedbed/plans`, which saves a plan. The response is the plan file.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SavePlanRequest {
    /// The plan request.
    pub request: PlanRequest,
    /// The name of the plan; a random one when it is missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The title of the plan.
    #[serde(default)]
    pub title: String,
    /// How long it is valid, in milliseconds; an hour when it is missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
}

/// The body of `POST /1.0/seedbed/apply`. With `?wait=1` the response comes when all objects have converged or failed.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ApplyRequest {
    /// What the manifests declare.
    pub desired: Desired,
    /// The manifest as text, instead of `desired`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub yaml: Option<String>,
    /// The digest of the plan that the user has seen. Another plan is refused with 412.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<String>,
    /// See [`PlanRequest::merge`].
    pub merge: bool,
    /// See [`PlanRequest::selection`].
    pub selection: Selection,
    /// See [`PlanRequest::back_to`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub back_to: Option<Revision>,
    /// See [`PlanRequest::sync_policy`].
    #[serde(rename = "claim")]
    pub sync_policy: SyncPolicy,
    /// Reverts the apply after this time in milliseconds unless it is confirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirm_ms: Option<u64>,
    /// Rolls the apply back unless its objects are healthy within this time. It travels in the [path](Self::path), where
    /// the members of all releases read it: one that ignored a field of the body would apply without the trial.
    #[serde(skip)]
    pub trial: Option<std::time::Duration>,
    /// Why it is applied, for the history: one line of at most 200 characters.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

impl ApplyRequest {
    /// The parameter of the query that has the time of the trial, in milliseconds.
    pub const TRIAL_PARAMETER: &'static str = "rollback_ms";

    /// The path that it is posted to.
    pub fn path(&self) -> String {
        match self.trial {
            Some(time) => format!("{}?{}={}", crate::paths::APPLY, Self::TRIAL_PARAMETER, time.as_millis()),
            None => crate::paths::APPLY.to_owned(),
        }
    }
}

/// The outcome of an apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplyReply {
    /// The revision that holds the change; `None` when there was nothing to change and nothing was written.
    pub revision: Option<Revision>,
    /// Findings that did not prevent the apply, such as objects that are no longer declared and were kept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Finding>,
    /// The deadline for the confirmation, if it needs one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirm_until: Option<Timestamp>,
}

/// The response of `GET /1.0/seedbed/confirm`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfirmState {
    /// The apply that waits to be confirmed.
    pub pending: Option<PendingApply>,
    /// The objects of an earlier apply that could not be reverted.
    pub left: Option<LeftApply>,
    /// The revision that has reverted the last apply, if nothing was applied since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_back: Option<Revision>,
}

/// The body of `POST /1.0/seedbed/undelete`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UndeleteRequest {
    /// The objects whose removal is cancelled.
    pub keys: Vec<Key>,
}

/// The response of `POST /1.0/seedbed/ui-links`.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct UiLink {
    /// The link, which works once. It contains a secret.
    pub url: String,
    /// How long it is good.
    pub expires_in_seconds: u64,
    /// The SHA-256 of the certificate that the browser is shown.
    pub fingerprint: String,
}

/// The response of `GET /1.0/seedbed/clock`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterTime {
    /// The time of the shared clock, which decides about all deadlines.
    pub now: Timestamp,
}

/// An apply that waits to be confirmed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingApply {
    /// Its revision.
    pub revision: Revision,
    /// When it was applied, in RFC 3339.
    pub at: String,
    /// Who applied it.
    pub by: String,
    /// The address of the caller; empty for the unix socket.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub from: String,
    /// When it is reverted, in RFC 3339.
    pub until: String,
    /// The revision that it is reverted to, if that is kept.
    pub back_to: Option<Revision>,
    /// A short summary.
    pub summary: String,
    /// Some of its objects.
    pub objects: Vec<Key>,
}

/// The objects of an apply that could not be reverted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftApply {
    /// When the rest was reverted, in RFC 3339.
    pub at: String,
    /// The caller of the apply.
    pub by: String,
    /// The objects.
    pub objects: Vec<LeftObject>,
}

/// An object that could not be reverted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftObject {
    /// The object.
    pub key: Key,
    /// Why.
    pub why: String,
}

/// The body of `POST /1.0/seedbed/manage`, which changes the owner and the protection of objects. Missing fields keep
/// their values.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ManageRequest {
    /// The objects. All of them are changed, or none.
    pub keys: Vec<Key>,
    /// The new owner, a source; empty for none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// Whether they are protected from removal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protect: Option<bool>,
}

/// The response of `GET /1.0/seedbed/objects`: the stored objects.
///
/// With `?after=REVISION&timeout_ms=N` the response waits until the state is newer than that revision, or until the
/// time limit. It then has only the changes since, or everything when that revision is too old. `?key=KIND/NAME`
/// restricts the list and may be repeated; a `POST` takes any number of keys in its body.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ObjectsReply {
    /// The revision of the state.
    pub revision: Revision,
    /// The index of the last entry of this member's Raft log. When it does not change, nothing was written.
    #[serde(default)]
    pub last_log_index: u64,
    /// The objects in the order of their keys.
    pub objects: Vec<Object>,
    /// The revision of `?after=`, if `objects` are only the changes since. Otherwise they are complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Revision>,
    /// The objects that were removed since then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gone: Vec<Key>,
    /// The liveness of the members, as the leader sees it.
    #[serde(default)]
    pub liveness: BTreeMap<MemberName, LastSeen>,
    /// The members that have been silent for `cluster.offline_threshold`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub offline: BTreeSet<MemberName>,
    /// Why the response may be outdated; `None` while it is current.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated: Option<Outdated>,
    /// The members that are online but have trouble with their logs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub log_faults: BTreeMap<MemberName, LogFault>,
    /// The conditions of the members' machines: clocks, disks and certificates.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub conditions: MemberConditions,
    /// The configuration keys that are left out because their values are secrets, by object (`KIND/NAME`).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub hidden: BTreeMap<String, Vec<String>>,
    /// What the records on an LXD or Incus say has left the files. A cluster has that in the statuses of its sources.
    #[serde(skip)]
    pub leftovers: Vec<seedbed_model::Leftover>,
}

/// The response of `GET /1.0/seedbed/problems`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ProblemsReply {
    /// How many objects there are of each kind.
    pub counts: BTreeMap<KindName, u64>,
    /// The objects that have not converged or have a message of a member, and the records about the cluster's state.
    pub excerpt: ObjectsReply,
}

impl ObjectsReply {
    /// Merges a later reply, which may be complete or have only changes.
    pub fn update(&mut self, newer: Self) {
        if newer.since.is_none() {
            *self = newer;
            return;
        }
        let Self { objects, gone, hidden, .. } = newer;
        for key in gone.iter().chain(objects.iter().map(|object| &object.key)) {
            self.hidden.remove(&key.to_string());
        }
        self.hidden.extend(hidden);
        let mut known: BTreeMap<Key, Object> =
            std::mem::take(&mut self.objects).into_iter().map(|object| (object.key.clone(), object)).collect_map();
        gone.iter().for_each(|key| drop(known.remove(key)));
        known.extend(objects.into_iter().map(|object| (object.key.clone(), object)));
        self.objects = known.into_values().collect();
        (self.revision, self.last_log_index) = (newer.revision, newer.last_log_index);
        (self.liveness, self.outdated, self.log_faults) = (newer.liveness, newer.outdated, newer.log_faults);
        (self.conditions, self.offline) = (newer.conditions, newer.offline);
    }
}

/// The body of `POST /1.0/seedbed/init`: a preseed. It bootstraps a cluster, joins one, or only applies objects.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct InitRequest {
    /// Bootstraps the cluster although members of the list are unreachable. It never does so when one of them is in a
    /// cluster.
    #[serde(default)]
    pub new_cluster: bool,
    /// All sections except `cluster`. Member-specific keys such as `core.https_address` are in the `here` keys of the
    /// server configuration, shared ones such as `core.trust_password` in its spec.
    pub desired: Desired,
    /// The `cluster` section.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterSection>,
    /// How long to wait until all objects have converged, in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
}

/// The `cluster` section of a preseed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterSection {
    /// Whether clustering is enabled.
    pub enabled: bool,
    /// The name of this member; from a token or from `members` when empty.
    pub server_name: String,
    /// The address of this member; `core.https_address` when empty.
    pub server_address: String,
    /// A member of the cluster to join. When it is empty or this member's own address, a cluster is bootstrapped.
    pub cluster_address: String,
    /// The cluster's certificate, as PEM.
    pub cluster_certificate: String,
    /// The trust password.
    pub cluster_password: Secret,
    /// A join token: base64 of [`JoinToken`](super::JoinToken).
    pub cluster_token: Secret,
    /// Member-specific keys of this member.
    pub member_config: Vec<MemberConfigKey>,
    /// All members that the manifest declares, in its order. Each daemon uses its own part.
    pub members: Vec<DeclaredMember>,
}

/// A member as a manifest declares it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeclaredMember {
    /// Its name.
    pub name: MemberName,
    /// Its address, such as `10.55.60.171:8443`. The default port is 8443.
    pub address: String,
    /// See [`ClusterMember::failure_domain`](super::ClusterMember::failure_domain).
    pub failure_domain: String,
    /// Free text.
    pub description: String,
    /// The groups that it belongs to.
    pub groups: Vec<String>,
    /// Its roles besides the database roles.
    pub roles: Vec<String>,
    /// `scheduler.instance` and `user.*`.
    pub config: Config,
    /// Member-specific server keys, such as `core.https_address`.
    pub here: Config,
}

/// The outcome of an init.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InitReply {
    /// What the init has done.
    pub outcome: InitOutcome,
    /// The name of this member.
    pub server_name: MemberName,
    /// The revision that holds the change; `None` when nothing was written.
    pub revision: Option<Revision>,
}

/// What an init has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum InitOutcome {
    /// This member has bootstrapped a cluster.
    Bootstrapped,
    /// This member has joined a cluster.
    Joined,
    /// Only objects were changed.
    Applied,
    /// Nothing had to be changed.
    Unchanged,
}

/// The progress of a step that takes long, on one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunningStep {
    /// The member.
    pub member: MemberName,
    /// The object.
    pub key: Key,
    /// What is being done: `unpacking the image`.
    pub text: String,
    /// The amount that is done, in units of the step: bytes, files.
    pub done: u64,
    /// The total amount, when it is known.
    pub total: Option<u64>,
}

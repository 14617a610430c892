//! One planned change as a value: the action on an object and the fields that differ.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::masked_text::MASK;
use seedbed_kinds::directives::{REBUILD, RENAMED_FROM};
use seedbed_kinds::instance::{PowerState, power};
use seedbed_kinds::{self as kinds, variant};
use seedbed_model::{Change, FieldPath, Generation, Key, MemberName, Object, Phase, Place, Put, Stage};

/// The path of the field that names the wave in which an instance gets its files.
pub const WAVE: &str = "wave";

/// The planned change of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedChange {
    /// The object.
    pub key: Key,
    /// The action on the object.
    pub action: Action,
    /// The variant of the object: the driver of a pool, the type of a network.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub variant: String,
    /// The expected generation of the object; `null` when it must not exist.
    pub precondition: Option<Generation>,
    /// The changed fields that all members share.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<FieldChange>,
    /// The changes of single members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<MemberRow>,
    /// The offline members that the change waits for. A new object waits as a definition until every member is online;
    /// an update waits only where it has to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits_for: Vec<MemberName>,
    /// The changed objects that this one needs and that therefore precede it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub depends_on: Vec<Key>,
    /// The targets that need this object, when the plan covers only a part of the manifest and this object is no target
    /// itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needed_by: Vec<Key>,
    /// The effect on running workloads.
    #[serde(default)]
    pub impact: Impact,
    /// What is interrupted, in words; empty when the change is made without an interruption.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub restarts: String,
    /// The members that the change may cut off from the cluster, each with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cuts_off: Vec<String>,
    /// What runs, and takes up the change only when somebody restarts it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restart_needed: Vec<Key>,
    /// The objects that use this one, also through others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub used_by: Vec<Key>,
    /// Whether the object is deleted because the apply that created it is rolled back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undone: bool,
    /// The errors that prevent the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub barred: Vec<String>,
    /// The place of the declaration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Place>,
}

impl PlannedChange {
    /// A change of a stored object, without any details yet.
    pub(super) fn of(object: &Object, action: Action) -> Self {
        let precondition = Some(object.generation);
        Self { precondition, ..Self::new(object.key.clone(), action, variant(&object.spec)) }
    }

    /// A change without dependencies and without an impact.
    pub(super) fn new(key: Key, action: Action, variant: String) -> Self {
        Self {
            key,
            action,
            variant,
            precondition: None,
            fields: Vec::new(),
            members: Vec::new(),
            waits_for: Vec::new(),
            depends_on: Vec::new(),
            needed_by: Vec::new(),
            impact: Impact::Live,
            restarts: String::new(),
            cuts_off: Vec::new(),
            restart_needed: Vec::new(),
            used_by: Vec::new(),
            is_undone: false,
            barred: Vec::new(),
            at: None,
        }
    }

    /// The update of a stored object among the changes of a plan, which is added if there is none. `None` when the object is
    /// deleted.
    pub(super) fn update_in<'a>(
        changes: &'a mut Vec<(Self, Change)>,
        object: &Object,
    ) -> Option<(&'a mut Self, &'a mut Put)> {
        let at = changes.iter().position(|(planned, _)| planned.key == object.key).unwrap_or_else(|| {
            let rank = |key: &Key| kinds::rank(key.kind.as_str());
            let goes_before =
                |(it, _): &(Self, Change)| it.action != Action::Delete && rank(&it.key) <= rank(&object.key);
            let at = changes.iter().rposition(goes_before).map_or(0, |last| last + 1);
            changes.insert(at, (Self::of(object, Action::Update), Change::Put(unchanged(object))));
            at
        });
        let (planned, Change::Put(put)) = &mut changes[at] else { return None };
        planned.action = Action::Update;
        Some((planned, put))
    }

    /// Marks a change for which a running instance is shut down, and lets it start the instance again.
    pub(super) fn interrupt(&mut self, put: &mut Put, what: String) {
        if put.spec.text("state") != PowerState::Stopped.word() {
            power::start_again(put);
            (self.impact, self.restarts) = (Impact::Restart, what);
        }
    }

    /// The key of the object whose place this one takes, when it is renamed or a volume is moved.
    pub fn earlier_key(&self) -> Option<Key> {
        self.fields.iter().find(|field| field.path == RENAMED_FROM)?.after.as_ref()?.parse().ok()
    }

    /// The key under which the object is stored before the change.
    pub fn stored_key(&self) -> Key {
        self.earlier_key().unwrap_or_else(|| self.key.clone())
    }

    /// Whether the root of an instance is replaced.
    pub fn is_rebuild(&self) -> bool {
        let is_named = |field: &FieldChange| field.path == REBUILD && field.after.is_some();
        self.action == Action::Update && self.fields.iter().any(is_named)
    }

    /// Whether the object stays a definition until an offline member returns.
    pub fn is_blocked(&self) -> bool {
        let is_new = matches!(self.action, Action::Create | Action::Resume);
        is_new && !self.waits_for.is_empty()
    }
}

/// The action on an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// The object does not exist and is created.
    Create,
    /// The object is only defined: missing definitions are added, and it is created.
    Resume,
    /// The object could not be realised on every member: the failed placements are retried.
    Retry,
    /// The object exists and changes.
    Update,
    /// The object exists and is as declared; from now on the manifest owns it.
    Adopt,
    /// The object is deleted: its source no longer declares it, or the apply that created it is rolled back.
    Delete,
    /// The object would have to be deleted and created again to become as declared. Seedbed never does that by itself:
    /// refused.
    Recreate,
    /// The object cannot become as declared: refused.
    Refused,
}

impl Action {
    /// The name of the action in JSON.
    pub fn word(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// The effect of a change on running workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Impact {
    /// No interruption.
    #[default]
    Live,
    /// A short interruption, see [`PlannedChange::restarts`].
    Restart,
    /// Only deleting and creating the object again, with everything in it, would help: refused.
    Recreate,
}

/// One changed value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FieldChange {
    /// The path within the object: `config.ipv4.address`.
    pub path: FieldPath,
    /// The previous value; `null` when there was none. Omitted for secrets, unless they were asked for; `(secret)` for one that is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// The new value; `null` when the key is unset. Omitted for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// Whether the values are secret.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// Whether the system has chosen the value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub computed: bool,
}

impl FieldChange {
    /// The change of a field of the object itself.
    pub(super) fn new(field: &str, before: Option<String>, after: Option<String>) -> Self {
        Self::at(FieldPath::new(&[field]), before, after)
    }

    pub(super) fn at(path: FieldPath, before: Option<String>, after: Option<String>) -> Self {
        Self { path, before, after, secret: false, computed: false }
    }

    /// Leaves the values out. A removal keeps a placeholder, so that it does not read as a change.
    pub(super) fn mask(&mut self) {
        let is_removed = self.before.is_some() && self.after.is_none();
        (self.before, self.after, self.secret) = (is_removed.then(|| MASK.to_owned()), None, true);
    }

    /// Whether the values are left out, because they are secret.
    pub fn is_masked(&self) -> bool {
        self.secret && self.before.is_none() && self.after.is_none()
    }
}

/// The changes of one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberRow {
    /// The member.
    pub member: MemberName,
    /// The member's changed keys; empty when the member only gets the object.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<FieldChange>,
    /// Whether the member is offline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
}

/// The change that stores an object as it is.
pub fn unchanged(object: &Object) -> Put {
    let stage = if object.phase == Phase::Pending { Stage::Define } else { Stage::Live };
    Put {
        key: object.key.clone(),
        placement_policy: object.placement_policy,
        stage,
        spec: object.spec.clone(),
        applied: None,
        management: None,
        references: object.references.clone(),
        placements: object.member_configs(),
    }
}

//! Commit-confirm: applies that are rolled back unless they are confirmed in time. These are internal records of the
//! cluster.
//!
//! A waiting apply has two records. The first one is public. The second one has the objects as the apply wrote them, so
//! that the rollback can detect later changes. Changes that could not be rolled back are listed in a third record until
//! a user has acknowledged them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed_model::{Config, Key, Management, MemberName, Object, Phase, Revision, Spec, Timestamp};

/// The shortest deadline, in milliseconds.
pub const CONFIRM_MS_MIN: u64 = 1_000;
/// The longest deadline, in milliseconds. It is bounded because a waiting apply blocks all others.
pub const CONFIRM_MS_MAX: u64 = 3_600_000;
/// The reason of an automatic rollback in the history and the audit log.
pub const UNCONFIRMED: &str = "not confirmed in time";
/// The reason of a rollback before the deadline.
pub const GIVEN_UP: &str = "given up before it was confirmed";
/// The user that a rollback is attributed to.
pub const CLUSTER: &str = "cluster";

/// An apply that waits for its confirmation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PendingConfirmation {
    /// The time of the apply.
    pub at: Timestamp,
    /// The user that applied it.
    pub by: String,
    /// The connection that it came from, if known. A confirmation on the same connection would not prove that new
    /// connections work.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub from: String,
    /// The deadline.
    pub until: Timestamp,
    /// The previous apply, which the rollback restores; `None` when the history is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub back_to: Option<Revision>,
    /// The name of its record in the history.
    pub apply: String,
    /// A short summary of its changes.
    pub summary: String,
    /// The first changed objects.
    pub named: Vec<Key>,
    /// The user that has requested an immediate rollback.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub given_up_by: String,
}

/// The changes that a rollback could not revert, until a user has acknowledged them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct IncompleteRollback {
    /// The time of the rollback.
    pub at: Timestamp,
    /// The user that had applied the changes.
    pub by: String,
    /// The time of the apply.
    pub applied_at: Timestamp,
    /// The changes that remain.
    pub left: Vec<RemainingChange>,
    /// The objects whose deletion has started. Each is in progress as long as the object exists.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub going: Vec<Key>,
}

/// One change of an apply that remains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemainingChange {
    /// The object.
    pub key: Key,
    /// The reason.
    pub why: String,
}

/// One object as an apply wrote it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedObject {
    /// The object.
    pub key: Key,
    /// The content; `None` when the apply deleted the object.
    pub content: Option<Content>,
}

/// The content of an object.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Content {
    /// The part that all members share.
    pub spec: Spec,
    /// The management of the object.
    pub management: Management,
    /// The member-specific keys. Empty for a new object, because members determine them.
    pub placements: BTreeMap<MemberName, Config>,
}

impl PendingConfirmation {
    /// The kind of this record and of [`IncompleteRollback`].
    pub const KIND: &'static str = "confirmation";

    /// The key of the single record: only one apply can wait at a time.
    pub fn key() -> Key {
        Key::new(Self::KIND, "pending")
    }

    /// A short description: `the apply of unix:0 (1 changed: profile/web)`.
    pub fn description(&self) -> String {
        let named: Vec<String> = self.named.iter().map(Key::to_string).collect();
        format!("the apply by {} ({}: {})", self.who(), self.summary, named.join(", "))
    }

    /// The user that applied it; a certificate is shown by the start of its fingerprint.
    pub fn who(&self) -> String {
        if self.by.len() == 64 { self.by.chars().take(12).collect() } else { self.by.clone() }
    }

    /// The reason of the rollback.
    pub fn why(&self) -> String {
        match self.given_up_by.as_str() {
            "" => UNCONFIRMED.to_owned(),
            who => format!("{GIVEN_UP}, by {who}"),
        }
    }
}

impl IncompleteRollback {
    /// The key of the single record.
    pub fn key() -> Key {
        Key::new(PendingConfirmation::KIND, "left")
    }

    /// The remaining changes that are still in effect, given the current objects from `find`.
    pub fn open(&self, find: impl Fn(&Key) -> Option<Object>) -> Vec<RemainingChange> {
        let going = self.going.iter().filter_map(|key| {
            let object = find(key).filter(|object| object.phase == Phase::Deleting)?;
            let reported = object.placements.iter().find(|(_, held)| !held.condition.message.is_empty());
            let why = match reported {
                Some((member, held)) => format!("is being removed; {member} says: {}", held.condition.message),
                None => "is being removed".to_owned(),
            };
            Some(RemainingChange { key: key.clone(), why })
        });
        self.left.iter().cloned().chain(going).collect()
    }
}

impl AppliedObject {
    /// How the object was changed after the apply, in words; `None` when it was not.
    pub fn touched(&self, now: Option<&Object>) -> Option<&'static str> {
        let is_going = |object: &Object| object.phase == Phase::Deleting;
        match (&self.content, now) {
            (None, None) => None,
            (None, Some(now)) => (!is_going(now)).then_some("it was created again since then"),
            (Some(_), None) => Some("it was deleted since then"),
            (Some(_), Some(now)) if is_going(now) => Some("it was deleted since then"),
            (Some(content), Some(now)) if !content.is_in(now) => Some("it was changed since then"),
            (Some(_), Some(_)) => None,
        }
    }
}

impl Content {
    /// Whether the object is still managed in the same way. The end of a rollout is no change.
    pub fn is_managed_as(&self, object: &Object) -> bool {
        let plain = |management: &Management| Management { waves: None, ..management.clone() };
        plain(&self.management) == plain(&object.management)
    }

    /// Whether an object still has this content. Keys that members add are ignored.
    fn is_in(&self, object: &Object) -> bool {
        let is_same = |(member, config): (&MemberName, &Config)| {
            let Some(placement) = object.placements.get(member) else { return true };
            let written = config.iter().filter(|(key, _)| !key.starts_with("volatile."));
            let now = placement.config.iter().filter(|(key, _)| !key.starts_with("volatile."));
            written.eq(now)
        };
        self.spec == object.spec && self.is_managed_as(object) && self.placements.iter().all(is_same)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::{Assignment, Condition, Generation, Placement, PlacementPhase, PlacementPolicy};

    fn object(spec: serde_json::Value, own: &[(&str, &str)]) -> Object {
        let placement = Placement {
            assignment: Assignment::Assigned,
            config: config(own),
            phase: PlacementPhase::Created,
            observed: Generation(1),
            applied_generation: Generation(1),
            inputs: String::new(),
            condition: Condition::defined(Timestamp(0)),
        };
        Object {
            uid: Revision(1),
            generation: Generation(1),
            phase: Phase::Created,
            placement_policy: PlacementPolicy::Everywhere,
            spec: Spec(spec.as_object().cloned().expect("an object")),
            placements: [(MemberName("n1".to_owned()), placement)].into(),
            ..Object::blank(Key::new("network", "br0"))
        }
    }

    fn config(pairs: &[(&str, &str)]) -> Config {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn what_somebody_did_since_is_told_and_what_members_add_is_not() {
        let spec = json!({"description": "one"});
        let wrote = |own: &[(&str, &str)]| {
            let Object { key, spec, management, .. } = object(spec.clone(), &[]);
            let placements = [(MemberName("n1".to_owned()), config(own))].into();
            AppliedObject { key, content: Some(Content { spec, management, placements }) }
        };
        let touched = |own, now: &Object| wrote(own).touched(Some(now));
        let eth0 = [("parent", "eth0")];
        assert_eq!(touched(&eth0, &object(spec.clone(), &eth0)), None);
        assert_eq!(touched(&eth0, &object(spec.clone(), &[("parent", "eth0"), ("volatile.x", "1")])), None);
        assert_eq!(touched(&eth0, &object(spec.clone(), &[("parent", "eth1")])), Some("it was changed since then"));
        assert_eq!(touched(&eth0, &object(json!({"description": "two"}), &eth0)), Some("it was changed since then"));
        let going = Object { phase: Phase::Deleting, ..object(spec.clone(), &eth0) };
        assert_eq!(touched(&eth0, &going), Some("it was deleted since then"));
        assert_eq!(wrote(&eth0).touched(None), Some("it was deleted since then"));
        let protected = Management { protect: true, ..Management::default() };
        let protected = Object { management: protected, ..object(spec.clone(), &eth0) };
        assert_eq!(touched(&eth0, &protected), Some("it was changed since then"));
        let removed = AppliedObject { key: Key::new("network", "br0"), content: None };
        assert_eq!(removed.touched(None), None);
        assert_eq!(removed.touched(Some(&going)), None);
        assert_eq!(removed.touched(Some(&object(spec, &[]))), Some("it was created again since then"));
    }

    #[test]
    fn a_pending_apply_is_told_in_a_few_words() {
        let named = vec![Key::new("profile", "web")];
        let pending = PendingConfirmation {
            by: "ab".repeat(32),
            summary: "1 changed".to_owned(),
            named,
            ..PendingConfirmation::default()
        };
        assert_eq!(pending.description(), "the apply by abababababab (1 changed: profile/web)");
        assert_eq!(pending.why(), "not confirmed in time");
        let given_up = PendingConfirmation { given_up_by: "unix:0".to_owned(), ..pending };
        assert_eq!(given_up.why(), "given up before it was confirmed, by unix:0");
    }
}

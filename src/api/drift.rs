//! The types of drift reports: differences from the declared state.

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{Desired, FieldPath, Generation, Key, MemberName, Revision, Timestamp};

/// The version of the report's JSON. The first number grows with incompatible changes.
pub const DRIFT_FORMAT: &str = "1.0";

/// The body of `POST /1.0/seedbed/drift`. The request changes nothing.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DriftRequest {
    /// Restricts the report to the objects of these manifests, including missing ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub desired: Option<Desired>,
    /// Restricts the report to the objects of this source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// The body of `POST /1.0/seedbed/drift/adopt` and `/revert`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DriftResolution {
    /// The object.
    pub key: Key,
    /// The generation that the caller has seen. Another one is refused with 412.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<Generation>,
}

/// A drift report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DriftReport {
    /// See [`DRIFT_FORMAT`].
    pub format_version: String,
    /// The revision of the state that was compared.
    pub revision: Revision,
    /// The differences.
    pub drift: Vec<DriftItem>,
    /// Pending work of members, which is no drift.
    pub pending: Vec<PendingItem>,
    /// Members whose hosts could not be inspected, or that could not compare an object with its declaration.
    pub unknown: Vec<UnknownMember>,
}

/// One difference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DriftItem {
    /// The object.
    pub key: Key,
    /// The field: a path such as `config.ipv4.address`, `host@MEMBER` for a member's host, or `object` when the whole
    /// object is missing.
    #[schemars(with = "String")]
    pub field: DriftField,
    /// The declared value; `None` for no value and for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub declared: Option<String>,
    /// The present value; `None` for no value and for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<String>,
    /// The steps that would repair the host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// Whether the values are secrets.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// Since when it differs, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// The caller who has changed it, if the audit log has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The revision that has changed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<Revision>,
    /// The reason from an expectation that allows the difference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<String>,
}

/// What differs in an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum DriftField {
    /// A stored value.
    Value(FieldPath),
    /// What the host of a member has.
    Host(MemberName),
    /// The whole object is missing.
    Object,
}

impl fmt::Display for DriftField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(path) => path.fmt(f),
            Self::Host(member) => write!(f, "host@{member}"),
            Self::Object => f.write_str("object"),
        }
    }
}

impl From<DriftField> for String {
    fn from(field: DriftField) -> Self {
        field.to_string()
    }
}

impl From<String> for DriftField {
    fn from(text: String) -> Self {
        match text.strip_prefix("host@") {
            Some(member) => Self::Host(member.into()),
            None if text == "object" => Self::Object,
            None => Self::Value(FieldPath::parse(&text)),
        }
    }
}

/// Pending work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingItem {
    /// The object.
    pub key: Key,
    /// The member; `None` for declared objects that were never applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<MemberName>,
    /// The reason.
    pub why: String,
}

/// A member whose host could not be inspected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnknownMember {
    /// The member.
    pub member: MemberName,
    /// The object, if the member has answered and could not compare only this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Key>,
    /// The reason.
    pub why: String,
}

/// A difference on the host of a member: `GET /internal/drift`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFinding {
    /// The object.
    pub key: Key,
    /// The uid of the object, which distinguishes it from later ones of the same name.
    pub uid: Revision,
    /// The generation that was compared with.
    pub generation: Generation,
    /// The steps that would repair it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// The error of the inspection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl UnknownMember {
    /// The entry for a member that has not answered.
    pub fn of_host(member: MemberName, why: String) -> Self {
        Self { member, key: None, why }
    }

    /// The entry for an object that `member` could not compare with its declaration.
    pub fn of_object(member: MemberName, key: &Key, cause: &str) -> Self {
        Self { member, key: Some(key.clone()), why: format!("cannot compare {key} with its declaration: {cause}") }
    }

    /// Whether it is [such an entry](Self::of_object), which says nothing about the member's host.
    pub fn is_of_object(&self) -> bool {
        self.key.is_some()
    }
}

impl DriftReport {
    /// The differences that no expectation allows.
    pub fn unexpected(&self) -> impl Iterator<Item = &DriftItem> {
        self.drift.iter().filter(|item| item.expected.is_none())
    }

    /// The objects with such differences.
    pub fn objects(&self) -> BTreeSet<&Key> {
        self.unexpected().map(|item| &item.key).collect()
    }
}

impl DriftItem {
    /// The declared value, for people.
    pub fn declared_text(&self) -> String {
        match &self.declared {
            _ if self.secret => "(secret)".to_owned(),
            Some(value) => value.clone(),
            None if matches!(self.field, DriftField::Host(_)) => "as created".to_owned(),
            None => "(none)".to_owned(),
        }
    }

    /// The present value, or one line for each step of the repair.
    pub fn found_text(&self) -> String {
        match (&self.found, self.steps.as_slice()) {
            _ if self.secret => "(another secret)".to_owned(),
            (_, steps @ [_, ..]) => format!("needs: {}", steps.join("\nneeds: ")),
            (Some(value), []) => value.clone(),
            (None, []) => "(none)".to_owned(),
        }
    }
}

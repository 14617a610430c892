//! What an apply records before it writes, so that the next one knows what became of it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::history::{PastApply, PastChange};
use super::object_version::ObjectVersion;
use super::secret_digests::SecretDigests;
use crate::mapping::VOLUME_MARK;
use seedbed_api::PlanRequest;
use seedbed_kinds::data::Predecessor;
use seedbed_model::{Key, Management, Spec, Timestamp};

/// An apply that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplyJournal {
    /// Its entry for the history, with the changes that are complete.
    pub apply: PastApply,
    /// The changes that it has begun or is about to, by the texts of their keys.
    pub intents: BTreeMap<String, WriteIntent>,
}

/// The change of one object, with what tells afterwards whether the server has taken it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WriteIntent {
    pub change: PastChange,
    /// The management afterwards; `None` for a deletion.
    pub management: Option<Management>,
    /// The declaration afterwards, with its secret marks.
    pub digests: Option<Spec>,
    /// The secrets afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secrets: Option<SecretDigests>,
    /// The object before, unless it is new.
    #[serde(flatten)]
    pub before: ObjectVersion,
    /// Whether it gives one of the stored secrets another value.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changes_secret: bool,
    /// The text of the key before, if that is another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The image of the root that a rebuild replaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root: Option<String>,
    /// The digests of the devices that the object has only between two steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passing: Option<Spec>,
    /// The instances that need a restart afterwards, each with the time of its start.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub outdated: BTreeMap<String, String>,
    /// Whether the server may give the object another identity.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_copied: bool,
    /// The data that `delete: allow` is meant for, unless the entry names it already. It is empty until the server was asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<DataIdentity>,
    /// What the id of its data is derived from, if that returns from kept data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<Predecessor>,
    /// Whether the declaration stays the same.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_repair: bool,
}

/// What tells an instance or a volume from a later one of its name. Which field a server offers depends on its version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DataIdentity {
    pub uuid: Option<String>,
    pub created_at: Option<i64>,
    pub mark: Option<String>,
}

impl DataIdentity {
    /// The best that an answer has.
    pub fn of(answer: &Value) -> Self {
        match Self::all_of(answer) {
            Self { uuid: uuid @ Some(_), .. } => Self { uuid, ..Self::default() },
            Self { created_at: created_at @ Some(_), .. } => Self { created_at, ..Self::default() },
            marked => marked,
        }
    }

    /// Whether an answer is about this data. An upgrade of the server may have added a field.
    pub fn is_of(&self, answer: &Value) -> bool {
        let found = Self::all_of(answer);
        self.uuid.is_some() && self.uuid == found.uuid
            || self.created_at.is_some() && self.created_at == found.created_at
            || self.mark.is_some() && self.mark == found.mark
    }

    fn all_of(answer: &Value) -> Self {
        let text = |key: &str| answer["config"][key].as_str().map(str::to_owned);
        let created_at = answer["created_at"].as_str().and_then(|at| at.parse::<jiff::Timestamp>().ok());
        // LXD 5.0.2 dates every volume to the year 1.
        let created_at = created_at.map(jiff::Timestamp::as_millisecond).filter(|at| *at > 0);
        Self { uuid: text("volatile.uuid"), created_at, mark: text(VOLUME_MARK) }
    }
}

impl WriteIntent {
    pub fn awaits_identity(&self) -> bool {
        self.identity == Some(DataIdentity::default())
    }

    pub fn earlier_key(&self) -> Option<Key> {
        self.from.as_ref()?.parse().ok()
    }
}

/// What an apply that has not ended had open.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenWork {
    /// Who has made it.
    pub by: Option<String>,
    /// The objects on which the server may still be working for it.
    pub keys: Vec<Key>,
    /// Those that the server has not changed.
    pub unwritten: Vec<Key>,
    /// Whether it had further steps to make.
    pub is_unfinished: bool,
}

impl OpenWork {
    pub fn is_empty(&self) -> bool {
        self.by.is_none() && self.keys.is_empty()
    }
}

/// Why the last apply of an object has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ApplyFailure {
    pub at: Timestamp,
    pub message: String,
    /// The source in whose name it was made.
    pub source: Option<String>,
    /// The object afterwards, if there is one.
    #[serde(flatten)]
    pub after: ObjectVersion,
}

impl ApplyFailure {
    /// A source declares all its objects. The files of a person may be some of many, so they say nothing about an existing
    /// object that they leave out.
    pub fn is_superseded(&self, key: &str, request: &PlanRequest) -> bool {
        let is_declared = || key.parse().is_ok_and(|key| request.desired.declares(&key));
        self.source == request.sync_policy.source
            && request.selection.is_everything()
            && (self.source.is_some() || !self.after.exists() || is_declared())
    }
}

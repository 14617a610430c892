//! The status of a source, as a record separate from the source: users write the source, and the reading member writes
//! its status. It is stored, so that every member can show it and a new leader knows the applied revision. It is
//! written only when it changes, not after each poll.

use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::SourceSpec;
use super::facts::{ReasonDetail, StatusFacts};
use seedbed_model::{Finding, Generation, Key, LastSeen, MemberName, Revision, Timestamp};

/// The status of a source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, remote = "Self")]
pub struct SourceStatus {
    /// The generation of the source that the status is about.
    pub observed: Generation,
    /// The state.
    pub state: SourceState,
    /// The reason, for programs.
    pub reason: Reason,
    /// The reason as a sentence.
    pub message: String,
    /// What the message says beyond the reason.
    pub facts: StatusFacts,
    /// When the state last changed.
    pub since: Timestamp,
    /// The member that reads the source.
    pub reader: String,
    /// The digest of the applied set of manifests; empty when none is applied.
    pub digest: String,
    /// The applied git commit.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub commit: String,
    /// A later commit that the target has taken in part.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub partial_commit: String,
    /// The commit that was in force when a person rolled back, until the next one is.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub undone_commit: String,
    /// The revision of the cluster after the apply.
    pub applied: Revision,
    /// When a set was last applied successfully.
    pub last_success: Option<Timestamp>,
    /// The findings of the last read set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// The number of requested syncs.
    pub requested: u64,
    /// The newest requested sync that has finished.
    pub handled: u64,
}

impl Serialize for SourceStatus {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for SourceStatus {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let stored = Value::deserialize(deserializer)?;
        let mut status = Self::deserialize(&stored).map_err(D::Error::custom)?;
        // A member of an earlier release also drops the facts when it only passes a status on. The message of a lost
        // reader only quotes the last one.
        if stored.get("facts").is_none() && status.reason != Reason::ReaderLost {
            status.facts = StatusFacts::of_old_message(&status.message);
        }
        Ok(status)
    }
}

/// The state of a source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SourceState {
    /// The last read set is applied.
    Ready,
    /// The set is being read or applied, or a transient failure is retried.
    #[default]
    Reconciling,
    /// The source needs another content or an intervention. The last good set stays applied.
    Stalled,
    /// The source is suspended for a time.
    Suspended,
}

/// The reason of a source's state. The list is closed, so that alerts can rely on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// The source has not been read yet.
    #[default]
    Progressing,
    /// The set was applied.
    Applied,
    /// The directory, the repository or the branch does not exist, or contains no manifest.
    SourceMissing,
    /// Files change while they are read.
    Unsettled,
    /// The repository could not be fetched.
    FetchFailed,
    /// The commit has no valid signature of a trusted signer.
    VerifyFailed,
    /// The set has errors.
    Invalid,
    /// The process that parses the set has failed: the set needs too many resources, or the process was killed.
    Unread,
    /// The cluster refuses the set.
    Refused,
    /// The apply failed for a transient reason.
    ApplyFailed,
    /// The source was suspended.
    Suspended,
    /// The set waits for a maintenance window.
    OutsideWindow,
    /// The reading member has left the cluster or is offline, or no controller answers.
    ReaderLost,
}

/// One condition in the form that monitoring tools expect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceCondition {
    /// `Ready`, `Reconciling` or `Stalled`.
    #[serde(rename = "type")]
    pub name: String,
    /// Whether the condition is true.
    pub status: bool,
    /// See [`SourceStatus::reason`].
    pub reason: Reason,
    /// See [`SourceStatus::message`].
    pub message: String,
    /// See [`SourceStatus::observed`].
    pub observed_generation: Generation,
    /// See [`SourceStatus::since`].
    pub last_transition: Timestamp,
}

impl SourceStatus {
    /// The kind of these records.
    pub const KIND: &'static str = "source-status";

    /// The key of a source's status.
    pub fn key(source: &str) -> Key {
        Key::new(Self::KIND, source)
    }

    /// The status as the API and the commands show it: with its conditions.
    pub fn shown(&self) -> serde_json::Value {
        let mut shown = serde_json::json!(self);
        shown["conditions"] = serde_json::json!(self.conditions());
        shown
    }

    /// The three conditions.
    pub fn conditions(&self) -> Vec<SourceCondition> {
        let condition = |state: SourceState| SourceCondition {
            name: format!("{state:?}"),
            status: self.state == state,
            reason: self.reason,
            message: self.message.clone(),
            observed_generation: self.observed,
            last_transition: self.since,
        };
        [SourceState::Ready, SourceState::Reconciling, SourceState::Stalled].map(condition).into()
    }

    /// The status from the view of another member: when the reading member has left or is silent, its last report no
    /// longer counts.
    #[must_use]
    pub fn seen(self, spec: &SourceSpec, members: &[MemberName], heard: &BTreeMap<MemberName, LastSeen>) -> Self {
        if spec.is_read_by_client() && self.reader.is_empty() {
            let message = "no controller follows it: its objects are as `seedbed apply --site` has left them";
            let since = self.since;
            return self.state(SourceState::Ready, Reason::ReaderLost, message, since);
        }
        // A repository is read by the leader. If it fails, another member soon takes over.
        if !spec.git.is_empty() || spec.member.is_empty() {
            return self;
        }
        let Some(reader) = members.iter().find(|member| member.as_str() == spec.member) else {
            let why =
                format!("{}, which reads it, is no longer a member: add the source with another `member`", spec.member);
            return self.without_reader(&why, None);
        };
        match heard.get(reader).filter(|seen| !seen.reachable) {
            Some(silent) => {
                let why = format!("{reader}, which reads it, does not answer: its changes are not applied meanwhile");
                self.without_reader(&why, Some(silent.heard))
            }
            None => self,
        }
    }

    fn without_reader(self, why: &str, since: Option<Timestamp>) -> Self {
        let message = match self.message.is_empty() {
            true => why.to_owned(),
            false => format!("{why} (last: {})", self.message),
        };
        let since = since.unwrap_or(self.since);
        Self { since, ..self.state(SourceState::Stalled, Reason::ReaderLost, &message, since) }
    }

    /// Changes the state, and drops the facts of the earlier one. The time of the last transition changes only if the state or the reason does.
    #[must_use]
    pub fn state(mut self, state: SourceState, reason: Reason, message: &str, now: Timestamp) -> Self {
        if self.state != state || self.reason != reason {
            self.since = now;
        }
        (self.state, self.reason) = (state, reason);
        message.clone_into(&mut self.message);
        self.facts = StatusFacts::default();
        self
    }

    /// Whether its reason has this detail.
    pub fn has_detail(&self, detail: ReasonDetail) -> bool {
        self.facts.detail == Some(detail)
    }

    /// The status with this detail of its reason.
    #[must_use]
    pub fn with_detail(mut self, detail: ReasonDetail) -> Self {
        self.facts.detail = Some(detail);
        self
    }

    /// The status with these [unhealed objects](StatusFacts::unhealed), in place of earlier ones.
    #[must_use]
    pub fn with_unhealed(mut self, unhealed: BTreeMap<Key, String>) -> Self {
        self.facts.unhealed = unhealed;
        self.with_remarks()
    }

    /// The status with this remark about its forge, in place of an earlier one.
    #[must_use]
    pub fn with_forge_remark(mut self, remark: &str) -> Self {
        remark.clone_into(&mut self.facts.forge);
        self.with_remarks()
    }

    /// The status with or without the remark that its controller [lacks a set](StatusFacts::lacks_set).
    #[must_use]
    pub fn lacking_set(mut self, lacks_set: bool) -> Self {
        self.facts.lacks_set = lacks_set;
        self.with_remarks()
    }

    /// The status with `mask` applied to each text that may quote a value.
    #[must_use]
    pub fn masked(mut self, mask: impl Fn(&mut String)) -> Self {
        self.drop_remarks();
        mask(&mut self.message);
        mask(&mut self.facts.forge);
        for finding in &mut self.findings {
            mask(&mut finding.message);
        }
        self.with_remarks()
    }

    /// Ends the message with the remarks on the present facts.
    fn with_remarks(mut self) -> Self {
        self.drop_remarks();
        let remarks = self.facts.remarks();
        self.facts.remarks_at = (!remarks.is_empty()).then_some(self.message.len());
        self.message += &remarks;
        self
    }

    fn drop_remarks(&mut self) {
        if let Some(start) = self.facts.remarks_at.take() {
            self.message.truncate(self.message.floor_char_boundary(start));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_one_condition_holds_and_the_moment_moves_only_with_it() {
        let status = SourceStatus::default().state(SourceState::Stalled, Reason::Invalid, "1 error", Timestamp(5));
        let holding: Vec<_> = status.conditions().into_iter().filter(|it| it.status).map(|it| it.name).collect();
        assert_eq!(holding, ["Stalled"]);
        let later = status.state(SourceState::Stalled, Reason::Invalid, "2 errors", Timestamp(9));
        assert_eq!((later.since, later.message.as_str()), (Timestamp(5), "2 errors"));
    }

    #[test]
    fn what_a_reader_wrote_who_is_gone_or_silent_is_not_ready() {
        let ready =
            || SourceStatus::default().state(SourceState::Ready, Reason::Applied, "set x is in force", Timestamp(5));
        let spec = SourceSpec { path: "/srv".to_owned(), member: "node3".to_owned(), ..SourceSpec::default() };
        let members = ["node1", "node3"].map(MemberName::from);
        let heard = |reachable| [(MemberName::from("node3"), LastSeen { heard: Timestamp(10_000), reachable })].into();
        assert_eq!(ready().seen(&spec, &members, &heard(true)), ready());
        let silent = ready().seen(&spec, &members, &heard(false));
        assert_eq!((silent.state, silent.reason), (SourceState::Stalled, Reason::ReaderLost));
        assert!(silent.message.starts_with("node3, which reads it, does not answer"), "{}", silent.message);
        assert_eq!(silent.since, Timestamp(10_000), "since it was heard last");
        let gone = ready().seen(&spec, &members[..1], &heard(true));
        assert!(gone.state == SourceState::Stalled && gone.message.contains("no longer a member"), "{}", gone.message);
        let git = SourceSpec { git: "file:///x".to_owned(), ..SourceSpec::default() };
        assert_eq!(ready().seen(&git, &members, &heard(false)), ready());
    }

    #[test]
    fn a_status_of_a_later_version_is_still_read() {
        let text = r#"{"state": "Ready", "reason": "Applied", "colour": "blue"}"#;
        let status: SourceStatus = serde_json::from_str(text).expect("a status");
        assert_eq!((status.state, status.handled), (SourceState::Ready, 0));
    }
}

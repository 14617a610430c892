//! LXD's warnings, derived from the conditions of objects and the liveness of members. So a warning ends with its cause.

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};

use super::access::caller::Caller;
use super::cluster::members::MembersView;
use super::commit::{Changes, commit_changes};
use super::error::store_failed;
use super::events::rfc3339;
use super::objects::address::address;
use super::objects::records;
use super::replica::Replica;
use super::server::ServerCore;
use seedbed_api::{ApiError, Warning, WarningPut, WarningStatus};
use seedbed_kinds::records::warning_marks::{WarningMark, WarningMarks};
use seedbed_kinds::{self as kinds, Scope};
use seedbed_model::{Condition, ConditionState, Expect, MemberName, Object, ReadSet, ReasonCode, Timestamp};

/// The warnings at one moment.
pub struct Warnings {
    /// By UUID, each with the time since when it lasts.
    all: BTreeMap<String, (Warning, Timestamp)>,
    marks: WarningMarks,
    marks_unchanged: Expect,
    now: Timestamp,
}

impl Warnings {
    /// Reads them.
    ///
    /// # Errors
    /// When the replica cannot be read.
    pub fn read(replica: &Replica) -> Result<Self, ApiError> {
        let reads = ReadSet { keys: [WarningMarks::key()].into(), placed: true, ..ReadSet::default() };
        let state = replica.store().part(&|_| reads.clone()).map_err(store_failed)?;
        let record = state.get(&WarningMarks::key());
        let mut warnings = Self {
            all: BTreeMap::new(),
            marks: record.map(records::typed).transpose()?.unwrap_or_default(),
            marks_unchanged: Expect::at(WarningMarks::key(), record.map(Object::version)),
            now: replica.now(),
        };
        for object in state.objects.values() {
            object.placements.iter().for_each(|(member, it)| warnings.add(object, member, &it.condition));
        }
        warnings.add_offline_members(replica)?;
        warnings.marks.marks.retain(|uuid, (_, at)| warnings.all.get(uuid).is_some_and(|(_, since)| since <= at));
        Ok(warnings)
    }

    /// Those that nobody has deleted.
    pub fn list(&self) -> impl Iterator<Item = Warning> {
        self.all.keys().filter_map(|uuid| self.find(uuid).ok())
    }

    /// One of them.
    ///
    /// # Errors
    /// 404.
    pub fn find(&self, uuid: &str) -> Result<Warning, ApiError> {
        match (self.all.get(uuid), self.marks.marks.get(uuid)) {
            (None, _) | (_, Some((WarningMark::Deleted, _))) => Err(ApiError::not_found("Warning not found")),
            (Some((warning, _)), None) => Ok(warning.clone()),
            (Some((warning, _)), Some(_)) => Ok(Warning { status: WarningStatus::Acknowledged, ..warning.clone() }),
        }
    }

    /// The changes that set or clear the mark of a warning, and drop those of warnings that have ended.
    ///
    /// # Errors
    /// 404.
    pub fn mark(mut self, uuid: &str, mark: Option<WarningMark>) -> Result<Changes, ApiError> {
        self.find(uuid)?;
        self.marks.marks.remove(uuid);
        self.marks.marks.extend(mark.map(|mark| (uuid.to_owned(), (mark, self.now))));
        Ok((vec![self.marks_unchanged], vec![records::record(WarningMarks::key(), records::spec_of(&self.marks)?)]))
    }

    fn add_offline_members(&mut self, replica: &Replica) -> Result<(), ApiError> {
        let (view, liveness) = (MembersView::new(replica)?, replica.liveness());
        for member in view.members() {
            let (name, shown) = (MemberName(member.key.name.clone()), view.show(member)?);
            if let Some(seen) = liveness.members.get(&name).filter(|_| shown.status == "Offline") {
                let offline = Condition::plain(ConditionState::Offline, "Offline cluster member", seen.heard);
                self.add(member, &name, &Condition { message: shown.message, ..offline });
            }
        }
        Ok(())
    }

    fn add(&mut self, object: &Object, member: &MemberName, condition: &Condition) {
        let severity = match condition.state {
            ConditionState::Stalled | ConditionState::Offline => "high",
            ConditionState::Drifted => "moderate",
            _ if condition.reason == ReasonCode::RestartNeeded => "low",
            ConditionState::Ready | ConditionState::Reconciling => return,
        };
        let digest = Sha256::digest(format!("{} {member} {}", object.key, condition.reason));
        let uuid = uuid::Builder::from_custom_bytes(std::array::from_fn(|at| digest[at])).into_uuid().to_string();
        let is_in_project = kinds::of(&object.key).is_some_and(|kind| kind.scope() != Scope::Cluster);
        let warning = Warning {
            uuid: uuid.clone(),
            status: WarningStatus::New,
            location: member.0.clone(),
            project: if is_in_project { object.key.project.0.clone() } else { String::new() },
            kind: condition.reason.clone(),
            count: 1,
            first_seen_at: rfc3339(condition.since),
            last_seen_at: rfc3339(self.now),
            last_message: condition.message.clone(),
            severity: severity.to_owned(),
            entity_url: address(&object.key).unwrap_or_default(),
        };
        self.all.insert(uuid, (warning, condition.since));
    }
}

/// Gives a warning the status that `edit` returns.
///
/// # Errors
/// 404, and those of `edit`.
pub async fn set_status(
    server: &ServerCore,
    caller: &Caller,
    uuid: &str,
    edit: impl Fn(&WarningStatus) -> Result<WarningPut, ApiError> + Send + Sync,
) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let warnings = Warnings::read(&server.replica)?;
        let WarningPut { status } = edit(&warnings.find(uuid)?.status)?;
        warnings.mark(uuid, (status == WarningStatus::Acknowledged).then_some(WarningMark::Acknowledged))
    })
    .await?;
    Ok(())
}

/// Hides a warning for as long as its cause lasts.
///
/// # Errors
/// 404.
pub async fn remove(server: &ServerCore, caller: &Caller, uuid: &str) -> Result<(), ApiError> {
    let hide = || Warnings::read(&server.replica)?.mark(uuid, Some(WarningMark::Deleted));
    commit_changes(server, &caller.audit(), hide).await?;
    Ok(())
}

//! Finds backups in their targets. That needs nothing but the targets: neither the objects nor the cluster that wrote them.

use tokio::io::AsyncReadExt as _;

use crate::coverage::{self, BackupSet, with_data};
use crate::layout::{BackupDescription, BackupPart, DESCRIPTION, ListedBackup, database_key};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::BackupSelector;
use seedbed_host::Host;
use seedbed_host::backups::{BackupRepository, BackupTree};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::BackupStatus;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_model::{ClusterState, Key, Object, OrderBy as _, suggest};
use seedbed_service::ServerCore;
use seedbed_service::machine::failed;

/// A description has the configuration of a few objects, each of which fits into a log entry.
const DESCRIPTION_BYTES_MAX: u64 = 16 << 20;

/// The object of a request.
pub struct NamedObject<'a> {
    pub key: Key,
    /// The object in this cluster, if there is one.
    pub stored: Option<&'a Object>,
}

/// One backup of an object.
pub struct ChosenBackup {
    pub backup: ListedBackup,
    /// The object within it.
    pub part: BackupPart,
    pub repository: BackupRepository,
    /// See [`unconfirmed_writer`].
    pub warning: Option<String>,
}

/// The content of some targets.
#[derive(Default)]
pub struct TargetContents {
    /// The oldest comes first.
    pub backups: Vec<ListedBackup>,
    /// The target and the id of each backup that cannot be read.
    unreadable: Vec<(String, String)>,
    targets: Vec<String>,
}

impl TargetContents {
    /// The message about the backups that cannot be read.
    pub fn damage(&self) -> Option<String> {
        let (target, id) = self.unreadable.first()?;
        Some(match self.unreadable.len() - 1 {
            0 => format!("the backup {id} in {target} cannot be read"),
            more => format!("the backup {id} in {target} and {more} more cannot be read"),
        })
    }

    /// Whether it lacks the last backup of a status that was read before it; `None` if the status is about another target.
    pub fn lacks(&self, status: &BackupStatus) -> Option<bool> {
        let last = status.last.as_ref().filter(|_| self.targets.contains(&status.target))?;
        Some(!self.backups.iter().any(|it| it.id == last.id && it.target == status.target))
    }

    /// Why the latest backup of an object may not be among these.
    pub fn doubt(&self, key: &Key, state: &ClusterState) -> Option<String> {
        let statuses = state.of_kind(BackupStatus::KIND).filter_map(BackupStatus::of);
        let mut own = statuses.filter(|it| it.object.unlocated() == key.unlocated());
        let missing = own.find(|it| self.lacks(it) == Some(true)).and_then(|it| Some((it.last?.id, it.target)));
        let damage = self.damage().map(|it| format!("{it}, and may be the latest of {key}"));
        damage.or(missing.map(|(id, target)| format!("{id}, the latest backup of {key}, is missing from {target}")))
    }
}

/// Why the latest backup of a series may be that of a drill: a cluster that had the series earlier went on beside its writer.
pub fn rivalry(
    backups: &[ListedBackup],
    (latest, part): (&ListedBackup, &BackupPart),
    cluster: &str,
) -> Option<String> {
    let series = backups.iter().filter(|it| it.parts.iter().any(|it| it.series == part.series));
    let writers: Vec<&str> = series.map(|it| it.writer.as_str()).filter(|it| !it.is_empty()).collect();
    let (before, since) = writers.split_at(writers.iter().position(|it| *it == latest.writer)?);
    let rival = since.iter().find(|it| before.contains(it)).filter(|_| !latest.is_written_by(cluster, false))?;
    Some(format!(
        "the cluster {rival} and the later cluster {} have both gone on backing up {}",
        latest.writer,
        part.key.unlocated()
    ))
}

/// Why the latest backup of a series may be that of a drill after which the first cluster wrote nothing.
pub fn unconfirmed_writer(
    backups: &[ListedBackup],
    (latest, part): (&ListedBackup, &BackupPart),
    cluster: &str,
) -> Option<String> {
    let series = || backups.iter().filter(|it| it.parts.iter().any(|it| it.series == part.series));
    let owner = series().rfind(|it| it.is_taken_over).or_else(|| series().find(|it| !it.writer.is_empty()))?;
    let last = series().rfind(|it| it.writer == owner.writer)?;
    (!latest.is_written_by(cluster, true) && latest.writer != last.writer).then(|| format!(
        "{}, the latest backup of {}, may be from a drill: its cluster {} has not taken over from the cluster {}, whose last backup is {}",
        latest.id, part.key.unlocated(), latest.writer, last.writer, last.id))
}

impl<'a> NamedObject<'a> {
    /// Reads a key. A volume needs its member only if several members have one of the name.
    pub fn of(text: &str, state: &'a ClusterState) -> Result<Self, ApiError> {
        let has_backups =
            |key: &Key| coverage::is_instance(key) || VolumeName::of(key).is_some() || *key == database_key();
        let key = text.parse().ok().filter(has_backups);
        let key =
            key.ok_or_else(|| ApiError::bad_request(format!("`{text}` names neither an instance nor a volume")))?;
        let key = coverage::effective(&key, state);
        let mut all: Vec<&Object> = with_data(state).filter(|it| it.key == key || it.key.unlocated() == key).collect();
        if all.iter().any(|it| !it.is_lost()) {
            all.retain(|it| !it.is_lost());
        }
        match all[..] {
            [] => Ok(Self { key, stored: None }),
            [stored] => Ok(Self { key: stored.key.clone(), stored: Some(stored) }),
            _ => Err(ambiguous(&key)),
        }
    }

    /// The series of the object in this cluster.
    fn series(&self, cluster: &str) -> Option<String> {
        let of_database = || (self.key == database_key()).then(|| BackupPart::of_database(cluster));
        self.stored.map(|object| BackupPart::of(object, cluster)).or_else(of_database).map(|part| part.series)
    }

    /// Whether a part has the data of the object, or its name.
    pub fn matches(&self, part: &BackupPart, cluster: &str) -> bool {
        part.key.unlocated() == self.key.unlocated() || self.series(cluster).as_ref() == Some(&part.series)
    }

    /// The latest of these backups that has the data of the object, or else its key, or else its name. This cluster's own come first.
    pub fn latest<'b>(
        &self,
        backups: &'b [ListedBackup],
        cluster: &str,
    ) -> Result<Option<(&'b ListedBackup, &'b BackupPart)>, ApiError> {
        let series = self.series(cluster);
        let all = || backups.iter().rev().flat_map(|backup| backup.parts.iter().map(move |part| (backup, part)));
        let latest_of = |series: &String| all().find(|(_, part)| part.series == *series && self.matches(part, cluster));
        // The data that had this key may have failed over to another member since.
        let of_key = || latest_of(&all().find(|(_, part)| part.key == self.key)?.1.series);
        let has_begun = self.stored.is_some_and(|it| Some(BackupPart::own_series(it, cluster)) == series);
        let own =
            all().find(|(it, part)| Some(&part.series) == series.as_ref() && it.is_written_by(cluster, has_begun));
        if let Some(found) = own.or_else(|| series.as_ref().and_then(latest_of)).or_else(of_key) {
            return Ok(Some(found));
        }
        let mut named = all().filter(|(_, part)| part.key.unlocated() == self.key.unlocated());
        let Some(latest) = named.next() else { return Ok(None) };
        let is_of_other_member = |part: &BackupPart| part.series != latest.1.series && part.key != latest.1.key;
        if named.any(|(_, part)| is_of_other_member(part)) { Err(ambiguous(&self.key)) } else { Ok(Some(latest)) }
    }

    /// The target that the object's backups go to.
    fn target(&self, state: &ClusterState) -> Option<String> {
        let recorded = || Some(BackupStatus::of(state.get(&BackupStatus::key(&self.key))?)?.target);
        self.stored.and_then(|object| Some(BackupSet::of(object, state).target()?.to_owned())).or_else(recorded)
    }
}

fn ambiguous(key: &Key) -> ApiError {
    let name = key.unlocated();
    ApiError::bad_request(format!(
        "{name} exists or has backups on several members: add @MEMBER or --backup ID; to see them: {}",
        suggest!("backup list --all")
    ))
}

/// The repositories that a request means: the one that it names, or else that of its object, or else all.
pub fn repositories(
    state: &ClusterState,
    from: &str,
    object: Option<&NamedObject<'_>>,
) -> Result<Vec<BackupRepository>, ApiError> {
    let named = (!from.is_empty()).then(|| from.to_owned()).or_else(|| object?.target(state));
    let names =
        named.map_or_else(|| state.of_kind(BackupTarget::KIND).map(|it| it.key.name.clone()).collect(), |it| vec![it]);
    if names.is_empty() {
        return Err(ApiError::not_found(format!(
            "this cluster has no backup target; to add one: {}",
            suggest!("backup target add --help")
        )));
    }
    names.iter().map(|name| coverage::repository(state, name)).collect()
}

/// The backups in these repositories, the oldest first.
pub async fn list(host: &Host, repositories: &[BackupRepository]) -> Result<TargetContents, ApiError> {
    let mut all = TargetContents::default();
    for repository in repositories {
        let stored = host.backups.list(repository).await.map_err(failed).map_err(|mut error| {
            if repositories.len() > 1 {
                error.message += "; to read only another target, add --from TARGET";
            }
            error
        })?;
        all.targets.push(repository.target.clone());
        all.unreadable.extend(stored.unreadable.into_iter().map(|id| (repository.target.clone(), id)));
        all.backups
            .extend(stored.backups.into_iter().filter_map(|backup| ListedBackup::read(&repository.target, backup)));
    }
    all.backups.order_by(|backup| backup.taken_at);
    Ok(all)
}

/// Whether a text is the id of a backup, in the short or the long form of restic.
pub fn is_id_of(text: &str, backup: &ListedBackup) -> bool {
    text.starts_with(&backup.id)
}

/// The backup that a request selects.
pub async fn choose(
    server: &ServerCore,
    state: &ClusterState,
    object: &NamedObject<'_>,
    BackupSelector { backup: id, from, .. }: &BackupSelector,
) -> Result<ChosenBackup, ApiError> {
    let repositories = repositories(state, from, Some(object))?;
    let (contents, cluster) = (list(&server.host, &repositories).await?, server.replica.cluster_id()?);
    let all: Vec<_> = contents.backups.iter().filter(|it| id.is_empty() || is_id_of(id, it)).cloned().collect();
    let latest = object.latest(&all, &cluster)?;
    let doubt = contents.doubt(&object.key, state).or_else(|| rivalry(&all, latest?, &cluster));
    if let Some(doubt) = doubt.filter(|_| id.is_empty() || latest.is_none()) {
        return Err(ApiError::conflict(format!(
            "{doubt}; choose one with --backup ID, from: {}",
            suggest!("backup list --all")
        )));
    }
    let Some((backup, part)) = latest else {
        let targets: Vec<&str> = repositories.iter().map(|it| it.target.as_str()).collect();
        let (key, targets, id) = (&object.key, targets.join(", "), format!("backup {id}"));
        let text = format!(
            "there is no {} of {key} in {targets}; to see all: {}",
            id.trim_end(),
            suggest!("backup list --all")
        );
        return Err(ApiError::not_found(text));
    };
    Ok(ChosenBackup {
        repository: coverage::repository(state, &backup.target)?,
        backup: backup.clone(),
        part: part.clone(),
        warning: unconfirmed_writer(&all, (backup, part), &cluster),
    })
}

impl ChosenBackup {
    /// A file or directory of the backup.
    pub fn tree(&self, path: String) -> BackupTree {
        BackupTree { repository: self.repository.clone(), backup: self.backup.id.clone(), path }
    }

    /// The object, and the volumes that belong to it.
    pub fn parts(&self) -> &[BackupPart] {
        if self.backup.parts.first() == Some(&self.part) {
            &self.backup.parts
        } else {
            std::slice::from_ref(&self.part)
        }
    }

    /// Reads the description.
    pub async fn description(&self, host: &Host) -> Result<BackupDescription, ApiError> {
        let stream = host.backups.read(&self.tree(DESCRIPTION.to_owned())).await.map_err(failed)?;
        let mut text = Vec::new();
        stream
            .take(DESCRIPTION_BYTES_MAX)
            .read_to_end(&mut text)
            .await
            .map_err(|it| ApiError::failed(it.to_string()))?;
        // The cause could quote a secret.
        let unreadable = |_| ApiError::failed(format!("{DESCRIPTION} of the backup {} cannot be read", self.backup.id));
        serde_json::from_slice(&text).map_err(unreadable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Timestamp;

    fn backup(id: &str, key: &str, series: &str) -> ListedBackup {
        let parts = vec![BackupPart { key: key.parse().expect("a key"), series: series.to_owned() }];
        let (target, member, image) = Default::default();
        ListedBackup {
            target,
            id: id.to_owned(),
            taken_at: Timestamp(0),
            member,
            parts,
            image,
            ..ListedBackup::default()
        }
    }

    fn latest(key: &str, stored: Option<&Object>, backups: &[ListedBackup]) -> Result<Option<String>, u16> {
        let object = NamedObject { key: key.parse().expect("a key"), stored };
        object.latest(backups, "c").map(|found| found.map(|(backup, _)| backup.id.clone())).map_err(|it| it.status)
    }

    #[test]
    fn the_data_of_an_object_goes_before_a_later_backup_of_its_name() {
        let stored = Object::blank(Key::new("instance", "a"));
        let backups = [backup("1", "instance/b", &BackupPart::of(&stored, "c").series), backup("2", "instance/a", "x")];
        assert_eq!(latest("instance/a", Some(&stored), &backups), Ok(Some("1".to_owned())));
        assert_eq!(latest("instance/a", None, &backups), Ok(Some("2".to_owned())));
        assert_eq!(latest("instance/c", None, &backups), Ok(None));
    }

    #[test]
    fn a_volume_is_found_on_another_member_unless_several_have_had_their_own() {
        let on = |member: &str| format!("storage-volume/data/custom/home@{member}");
        let moved = [backup("1", &on("n1"), "x"), backup("2", &on("n2"), "x")];
        assert_eq!(latest(&on("n3"), None, &moved), Ok(Some("2".to_owned())));
        let apart = [backup("1", &on("n1"), "x-n1"), backup("2", &on("n2"), "x-n2")];
        assert_eq!(
            (latest(&on("n3"), None, &apart), latest(&on("n1"), None, &apart)),
            (Err(400), Ok(Some("1".to_owned())))
        );
    }
}

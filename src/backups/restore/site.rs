//! Restores the objects of an apply. Their requests wait in records, so that no object is created empty first.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{request, store};
use crate::coverage::{self, has_files, is_instance, member_of};
use crate::layout::ListedBackup;
use crate::records::{self, CHANGES_MAX};
use crate::search::{self, NamedObject};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::{SiteRestoreItem, SiteRestorePost};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::{AwaitedRestore, BackupRestore};
use seedbed_model::{Change, ClusterState, CollectMap as _, Expect, Key, Object, Timestamp};
use seedbed_service::objects::records::{record, spec_of, validated};
use seedbed_service::{Caller, ServerCore, commit_once};

/// How long a request waits for its object.
const WAIT_MAX: Duration = Duration::from_secs(600);

/// Chooses the latest backup for each object that has no files, and stores the requests.
pub async fn prepare(
    server: &ServerCore,
    caller: &Caller,
    post: &SiteRestorePost,
) -> Result<Vec<SiteRestoreItem>, ApiError> {
    server.replica.require_current().await?;
    let (state, cluster) = (coverage::read(&server.replica)?, server.replica.cluster_id()?);
    let repositories = repositories(post, &state)?;
    let contents = search::list(&server.host, &repositories).await?;
    let listed = of_cluster(&contents.backups, &post.from_cluster)?;
    let is_empty = |key: &&Key| state.get(key).is_none_or(|it| !has_files(it) && !BackupRestore::is_open(it));
    let keys: BTreeSet<&Key> =
        post.objects.iter().filter(|key| is_instance(key) || key.location.is_some()).filter(is_empty).collect();
    let (instances, volumes): (Vec<&Key>, Vec<&Key>) = keys.into_iter().partition(|key| is_instance(key));
    let (mut items, mut changes, mut series) = (Vec::new(), Vec::new(), BTreeSet::new());
    let mut of_instances: Vec<ListedBackup> = Vec::new();
    for key in
        instances.into_iter().chain(volumes.into_iter().filter(|key| NamedObject::of(&key.to_string(), &state).is_ok()))
    {
        let object = NamedObject { key: key.clone(), stored: state.get(key) };
        let latest = object.latest(&listed, &cluster)?;
        if let Some(doubt) = contents.doubt(key, &state).filter(|_| !post.skip_unreadable) {
            return Err(ApiError::conflict(format!("{doubt}; to accept older or empty data, add --skip-unreadable")));
        }
        let warning = latest.and_then(|it| search::unconfirmed_writer(&listed, it, &cluster));
        if let Some(rivalry) =
            latest.and_then(|it| search::rivalry(&listed, it, &cluster)).or(warning.clone().filter(|_| post.take_over))
        {
            return Err(ApiError::conflict(format!("{rivalry}; choose one with --from-cluster")));
        }
        // A volume comes from the same moment as its instance, unless that backup is of a namesake on another member.
        let is_same =
            |(_, part): &(_, &crate::layout::BackupPart)| latest.is_some_and(|(_, it)| it.series == part.series);
        let found = object.latest(&of_instances, &cluster).ok().flatten().filter(is_same).or(latest);
        let found = found.map(|(backup, part)| (backup.clone(), part.clone()));
        items.push(SiteRestoreItem {
            object: key.to_string(),
            warning,
            backup: found.as_ref().map(|(backup, _)| backup.shown()),
            newer: latest
                .filter(|(it, _)| found.as_ref().is_some_and(|(used, _)| used.id != it.id))
                .map(|(it, _)| it.shown()),
        });
        let Some((backup, part)) = found else { continue };
        let source = repositories.iter().find(|it| post.take_over && it.target == backup.target);
        source.map(super::must_allow_take_over).transpose()?;
        let mut restore =
            request(&backup, &part, key, (&state, &cluster), post.take_over.then(|| server.replica.now()));
        restore.series = restore.series.filter(|it| series.insert(it.clone()));
        let until = server.replica.now().after(WAIT_MAX);
        let awaited = AwaitedRestore { object: key.clone(), restore, image: backup.image.clone(), until };
        changes.push(record(AwaitedRestore::key(key), spec_of(&awaited)?));
        of_instances.extend(is_instance(key).then_some(backup));
    }
    for chunk in changes.chunks(CHANGES_MAX).filter(|_| !post.dry_run) {
        commit_once(server, &caller.audit(), (Vec::new(), chunk.to_vec())).await?;
    }
    Ok(items)
}

/// The backups of the cluster that a request names, or all.
fn of_cluster(all: &[ListedBackup], cluster: &str) -> Result<Vec<ListedBackup>, ApiError> {
    let writers = BTreeSet::from_iter(all.iter().map(|it| it.writer.as_str()).filter(|it| !it.is_empty()));
    if !cluster.is_empty() && !writers.contains(cluster) {
        let known = Vec::from_iter(writers).join(", ");
        return Err(ApiError::not_found(format!("no backup is of the cluster `{cluster}`; they are of: {known}")));
    }
    Ok(all.iter().filter(|it| cluster.is_empty() || ["", cluster].contains(&it.writer.as_str())).cloned().collect())
}

/// The stored targets, and those that the apply declares.
fn repositories(
    post: &SiteRestorePost,
    state: &ClusterState,
) -> Result<Vec<seedbed_host::backups::BackupRepository>, ApiError> {
    let mut targets: BTreeMap<&String, Object> =
        state.of_kind(BackupTarget::KIND).map(|it| (&it.key.name, it.clone())).collect_map();
    for (name, spec) in &post.targets {
        let key = BackupTarget::key(name);
        targets.insert(name, Object { spec: validated(&key, spec.clone())?, ..Object::blank(key) });
    }
    if targets.is_empty() {
        return Err(ApiError::bad_request("neither the manifests nor the cluster have a backup target"));
    }
    targets.iter().map(|(name, target)| coverage::repository_of(Some(target), name)).collect()
}

/// The changes that pass the requests on to the objects that have appeared, and drop those that are of no use. Pure.
pub fn hand_over(state: &ClusterState, now: Timestamp) -> Vec<(Expect, Change)> {
    let mut changes = Vec::new();
    for record in state.of_kind(AwaitedRestore::KIND) {
        let Ok(AwaitedRestore { object, restore, image, until }) = record.spec.read() else { continue };
        match state.get(&object).filter(|object| member_of(object).is_some()) {
            Some(object) if !has_files(object) => changes.extend(store(object, restore, &image, state)),
            None if now < until => continue,
            Some(_) | None => {}
        }
        changes.push(records::forget(record));
    }
    changes
}

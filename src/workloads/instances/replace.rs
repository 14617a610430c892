//! A copy that takes the place of an instance: a move to another pool or project, and the refresh of an earlier copy.
//!
//! The instance is deleted only when the copy is whole, and the copy only while the instance stays. A copy that is to have the
//! very name of the instance has a temporary one until then. The log has all that the steps need, so the member of the
//! copy [takes them](advance) too, and finishes a replacement that a crash has interrupted.

use serde_json::json;

use super::copy::NewCopy;
use super::place::{self, member_of};
use super::progress::follow_existing;
use super::rename;
use super::view::View;
use seedbed_api::{ApiError, InstancePost, InstancesPost};
use seedbed_kinds::backups::FROM_BACKUP;
use seedbed_kinds::data::{self, Predecessor};
use seedbed_kinds::instance::{InstanceIdentity, InstanceSpec, ReplacedInstance, RootVolume};
use seedbed_model::{CollectMap as _, Config, Key, MemberName, Object, PartialState, Phase, ProjectName, Spec};
use seedbed_plan::lxd::{self, CopiedPart};
use seedbed_plan::read_set;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

/// A replacement whose copy is committed.
pub struct Replacement {
    /// The instance that goes.
    pub old: Object,
    copy: Key,
    /// The name that the copy has in the end.
    name: String,
}

impl Replacement {
    /// Begins to move an instance to the pool, the project and the name of a request, and to `target`.
    ///
    /// # Errors
    /// When the instance runs or is protected, and all refusals of copies.
    pub async fn of_move(
        server: &ServerCore,
        caller: &Caller,
        old: Object,
        (post, target): (&InstancePost, Option<MemberName>),
    ) -> Result<Self, ApiError> {
        let mut now: InstanceSpec = typed(&old)?;
        if !post.pool.is_empty() {
            let all = View::new(&server.replica)?.expanded(&old)?;
            let roots = all.devices.iter().filter(|(_, device)| all.roots().any(|root| root == *device));
            let pool = Config::from([("pool", post.pool.as_str())]);
            now.devices.extend(roots.map(|(name, root)| (name.clone(), root.overlaid(&pool))));
        }
        let part = if post.instance_only { CopiedPart::Alone } else { CopiedPart::WithSnapshots };
        let or = |given: &str, usual: &str| if given.is_empty() { usual } else { given }.to_owned();
        let place = (ProjectName(or(&post.project, old.key.project.as_str())), or(&post.name, &old.key.name));
        let carried = carried(InstanceIdentity::of(&old, &now), (&old, &now), &place.1);
        let copy = NewCopy { of: old.clone(), part, spec: settings_of(&now)?, carried, target };
        Self::begin(server, caller, old, &copy, place).await
    }

    /// Begins to give an earlier copy the files and the snapshots that the source of a request has now. It keeps its
    /// configuration and its member. `None` when there is no instance of that name yet.
    ///
    /// # Errors
    /// When the earlier copy runs or is protected, and all refusals of copies.
    pub async fn of_refresh(
        server: &ServerCore,
        caller: &Caller,
        project: ProjectName,
        post: &InstancesPost,
    ) -> Result<Option<Self>, ApiError> {
        let store = server.replica.store();
        store.read_index().await.map_err(store_failed)?;
        let key = place::path(project.clone(), &post.name).key(&store)?;
        let Some(old) = store.get(&key).map_err(store_failed)? else { return Ok(None) };
        let (copy, now) = (NewCopy::requested(server, &project, member_of(&old).cloned(), post)?, typed(&old)?);
        let InstanceSpec { snapshots, .. } = &now;
        if copy.of.key == key {
            return Err(ApiError::bad_request(format!("{key} cannot be refreshed from itself")));
        }
        if copy.part != CopiedPart::WithSnapshots && !snapshots.is_empty() {
            let text = format!("{key} would lose its snapshots: delete them, or leave --instance-only out");
            return Err(ApiError::bad_request(text));
        }
        let identity = InstanceIdentity { trigger: Some("copy".to_owned()), ..InstanceIdentity::of(&old, &now) };
        let carried = carried(identity, (&old, &now), &key.name);
        let (image, architecture) = (copy.spec.text("image").to_owned(), copy.spec.text("architecture").to_owned());
        let copy = NewCopy { spec: settings_of(&InstanceSpec { image, architecture, ..now })?, carried, ..copy };
        Self::begin(server, caller, old, &copy, (project, key.name)).await.map(Some)
    }

    async fn begin(
        server: &ServerCore,
        caller: &Caller,
        old: Object,
        copy: &NewCopy,
        (project, name): (ProjectName, String),
    ) -> Result<Self, ApiError> {
        if View::new(&server.replica)?.is_protected(&old)? {
            return Err(ApiError::bad_request(format!(
                "{} is protected: unset security.protection.delete first",
                old.key
            )));
        }
        refuse_second(server, &old)?;
        let is_in_place = (&project, &name) == (&old.key.project, &old.key.name);
        let first =
            if is_in_place { format!("{name:.48}-copy-{:.8}", uuid::Uuid::new_v4().to_string()) } else { name.clone() };
        let copy = copy.commit(server, caller, &place::path(project, &first), Some(&old)).await?;
        Ok(Self { old, copy, name })
    }

    /// Waits for the copy, deletes the instance, and gives the copy its name and its addresses.
    ///
    /// # Errors
    /// Why one of these has failed, with what is left.
    pub async fn finish(&self, server: &ServerCore, caller: &Caller, handle: &OperationHandle) -> Result<(), ApiError> {
        let Self { old, copy, name } = self;
        let noting =
            |note: String| move |error: ApiError| ApiError { message: format!("{}; {note}", error.message), ..error };
        let left = || noting(format!("the new files are in {copy}"));
        let replaced = async {
            follow_existing(server, copy, handle).await?;
            delete_original(server, caller, old, copy).await
        };
        // A copy that has taken over has the instance in its lineage.
        let is_copy = |it: &Object| data::through(it).iter().any(|it| it.key == *copy && it.uid > old.uid);
        // The member of the copy may have deleted the instance first, and so may a person.
        if let Err(error) = replaced.await
            && let Some(original) =
                original(server, &predecessor(old))?.filter(|it| it.phase != Phase::Deleting && !is_copy(it))
        {
            return Err(match self.discard(server, caller, &original.key).await {
                Ok(()) => noting(format!("{} stays as it was", original.key))(error),
                Err(_) => noting(format!("{copy} is still there: see seedbed status"))(error),
            });
        }
        change::wait_until_gone(server, &(old.key.clone(), Some(old.uid))).await.map_err(left())?;
        // The member of the copy takes the same steps, and may be first. One of an earlier release takes none.
        let key = Key { name: name.clone(), ..copy.clone() };
        if let Err(error) = resume(server, caller, copy).await
            && !matches!(server.replica.store().get(copy), Ok(None))
        {
            return Err(left()(error));
        }
        follow_existing(server, &key, handle).await?;
        resume(server, caller, &key).await?;
        follow_existing(server, &key, handle).await
    }

    /// Deletes the copy of a replacement that has failed, if it is still there.
    async fn discard(&self, server: &ServerCore, caller: &Caller, original: &Key) -> Result<(), ApiError> {
        let Some(copy) = server.replica.store().get(&self.copy).map_err(store_failed)? else { return Ok(()) };
        let extent = |key: &Key, known: &PartialState| {
            let mut reads = read_set::of_removal(key, known);
            reads.keys.insert(original.clone());
            reads
        };
        let path = place::path(copy.key.project.clone(), &copy.key.name);
        change::begin(server, caller, &path, &extent, |request| lxd::discard_copy(request, original)).await?;
        // A member that is offline removes its files when it returns.
        let _is_committed = change::wait_until_gone(server, &(copy.key, Some(copy.uid))).await;
        Ok(())
    }
}

/// Refuses to replace an instance that a copy is about to replace, as when a client repeats a move after a crash.
fn refuse_second(server: &ServerCore, old: &Object) -> Result<(), ApiError> {
    let is_due = |it: ReplacedInstance| it.original == predecessor(old) && it.generation == old.generation;
    let instances = server.replica.store().list(old.key.kind.as_str()).map_err(store_failed)?;
    let mut copies = instances.iter().filter(|it| it.phase != Phase::Deleting);
    let Some(Object { key, .. }) = copies.find(|it| InstanceIdentity::replaced_by(&it.spec).is_some_and(is_due)) else {
        return Ok(());
    };
    Err(ApiError::conflict(format!(
        "{} is already being replaced by its copy {key}, and the members finish that; to see it: seedbed status {key}",
        old.key
    )))
}

/// Deletes an instance that is still as it was `read`, now that its copy is whole.
async fn delete_original(server: &ServerCore, caller: &Caller, read: &Object, copy: &Key) -> Result<(), ApiError> {
    let extent = |key: &Key, known: &PartialState| {
        let mut reads = read_set::of_rename(key, &copy.name, known);
        reads.keys.insert(copy.clone());
        reads
    };
    let path = place::path(read.key.project.clone(), &read.key.name);
    change::begin(server, caller, &path, &extent, |request| lxd::delete_replaced(request, read, copy)).await.map(drop)
}

/// The replaced instance, under its present name.
fn original(server: &ServerCore, replaced: &Predecessor) -> Result<Option<Object>, ApiError> {
    let instances = server.replica.store().list(replaced.key.kind.as_str()).map_err(store_failed)?;
    Ok(instances.into_iter().find(|it| data::includes(it, &replaced.key, replaced.uid)))
}

fn predecessor(instance: &Object) -> Predecessor {
    Predecessor { key: instance.key.clone(), uid: instance.uid }
}

/// Takes the next step for a whole copy. An original that was changed, started or protected since stays, and so does the copy.
///
/// # Errors
/// When the step has to be tried again.
pub async fn advance(server: &ServerCore, caller: &Caller, copy: &Object) -> Result<(), ApiError> {
    let Some(replaced) = InstanceIdentity::replaced_by(&copy.spec) else { return Ok(()) };
    let Some(original) = original(server, &replaced.original)? else { return resume(server, caller, &copy.key).await };
    let is_unchanged = (original.uid, original.generation) == (replaced.original.uid, replaced.generation);
    if !is_unchanged || View::new(&server.replica)?.is_protected(&original)? {
        return Ok(());
    }
    match delete_original(server, caller, &original, &copy.key).await {
        // A refusal ends only with a change of one of both, which wakes the loop.
        Err(error) if error.status < 500 => Ok(()),
        outcome => outcome,
    }
}

/// Takes the next step for a copy whose original is gone: gives it its name, or else its addresses.
async fn resume(server: &ServerCore, caller: &Caller, copy: &Key) -> Result<(), ApiError> {
    let stored = server.replica.store().get(copy).map_err(store_failed)?;
    let replaced = stored.and_then(|it| InstanceIdentity::replaced_by(&it.spec));
    let Some(ReplacedInstance { original: old, name, .. }) = replaced else { return Ok(()) };
    if original(server, &old)?.is_some() {
        return Ok(());
    }
    if copy.name != name {
        return rename::begin(server, caller, copy, &name).await.map(drop);
    }
    let path = place::path(copy.project.clone(), &name);
    change::begin(server, caller, &path, &read_set::of_snapshots, lxd::take_over).await.map(drop)
}

/// What a request could say of an instance.
fn settings_of(instance: &InstanceSpec) -> Result<Spec, ApiError> {
    let InstanceSpec { files, health, after, .. } = instance.clone();
    let mut spec = records::spec_of(&InstanceSpec { files, health, after, ..instance.content() })?;
    spec.0.remove(RootVolume::FIELD);
    Ok(spec)
}

/// The other fields that a copy takes over.
fn carried(identity: InstanceIdentity, (old, instance): (&Object, &InstanceSpec), name: &str) -> Spec {
    let replaces = Some(ReplacedInstance {
        original: predecessor(old),
        generation: old.generation,
        name: name.to_owned(),
        lineage: data::through(old),
    });
    let identity = InstanceIdentity { is_waiting: true, replaces, ..identity };
    let mut fields = Spec([(InstanceIdentity::FIELD.to_owned(), json!(identity))].into_iter().collect_map());
    instance.root_volume.write(&mut fields);
    fields.0.extend(instance.from_backup.iter().map(|from| (FROM_BACKUP.to_owned(), json!(from))));
    fields
}

//! A copy that takes the place of an instance: a move to another pool or project, and the refresh of an earlier copy.
//!
//! The instance is deleted only when the copy is whole, and the copy only while the instance stays. A copy that is to have the
//! very name of the instance has a temporary one until then. A command only commits the copy, and the member of the
//! copy [takes the steps](advance).

use seedbed_kinds::data::DataState;
use seedbed_kinds::follow_up::{FollowUp, ReplacementTerms};
use seedbed_model::{
    Command, Config, Key, MemberName, Object, PartialState, Phase, ProjectName, ReadSet, Spec, suggest,
};
use std::time::Duration;
use tokio::time::{Instant, sleep};

use super::copy::NewCopy;
use super::place::{self, member_of};
use super::progress::follow_existing;
use super::view::View;
use super::{rename, warnings};

use seedbed_api::{ApiError, InstancePost, InstancesPost};
use seedbed_kinds::data::InstanceIdentity;
use seedbed_kinds::data::{self, Predecessor};
use seedbed_kinds::instance::{InstanceSpec, ReplacedInstance, RootVolume};
use seedbed_plan::read_set;
use seedbed_plan::requests::{self, CopiedPart};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

/// How often a command looks for the next step.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the member of a whole copy may take for one step.
const STEP_MAX: Duration = Duration::from_secs(60);

/// A replacement whose copy is committed.
pub struct Replacement {
    /// The instance that goes.
    pub old: Object,
    copy: Key,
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
        refuse_protected(server, &old)?;
        refuse_second(server, &old)?;
        let is_in_place = (&project, &name) == (&old.key.project, &old.key.name);
        let first = if is_in_place { format!("{name:.48}-copy-{:.8}", uuid::Uuid::new_v4().to_string()) } else { name };
        let copy = copy.commit(server, caller, &place::path(project, &first), Some(&old)).await?;
        Ok(Self { old, copy })
    }

    /// Waits until the copy has taken the place of the instance. After a failure it deletes the copy, if the instance stays.
    /// Returns the warnings.
    ///
    /// # Errors
    /// The failure, with what is left.
    pub async fn finish(
        &self,
        server: &ServerCore,
        caller: &Caller,
        handle: &OperationHandle,
    ) -> Result<Vec<String>, ApiError> {
        let Err(error) = self.wait(server, handle).await else {
            let copy = self.both(server).ok().and_then(|[_, copy]| copy);
            return Ok(copy
                .iter()
                .flat_map(|it| warnings::of_move(server, caller, &it.key, member_of(&self.old)))
                .collect());
        };
        let left = match self.both(server)? {
            [Some(original), _] if original.phase != Phase::Deleting => {
                match self.discard(server, caller, &original.key).await {
                    Ok(()) => format!("{} stays as it was", original.key),
                    Err(_) => format!("{} is still there: see {}", self.copy, suggest!("status")),
                }
            }
            [_, Some(copy)] => format!("the new files are in {}", copy.key),
            _ => return Err(error),
        };
        Err(ApiError { message: format!("{}; {left}", error.message), ..error })
    }

    /// The instance and its copy, under their present names.
    fn both(&self, server: &ServerCore) -> Result<[Option<Object>; 2], ApiError> {
        let all = server.replica.store().list(self.copy.kind.as_str()).map_err(store_failed)?;
        // A copy that has taken over has the instance in its lineage.
        let is_copy = |it: &&Object| data::through(it).iter().any(|it| it.key == self.copy && it.uid > self.old.uid);
        let original = all.iter().find(|it| data::includes(it, &self.old.key, self.old.uid) && !is_copy(it));
        Ok([original.cloned(), all.iter().filter(is_copy).max_by_key(|it| it.uid).cloned()])
    }

    async fn wait(&self, server: &ServerCore, handle: &OperationHandle) -> Result<(), ApiError> {
        loop {
            let [original, copy] = self.both(server)?;
            let copy = copy.ok_or_else(|| ApiError::not_found(format!("{} was deleted meanwhile", self.copy)))?;
            let Some(replaced) = ReplacedInstance::of(&copy.spec) else {
                return follow_existing(server, &copy.key, handle).await;
            };
            let is_same = |was: &Object| {
                server
                    .replica
                    .store()
                    .get(&was.key)
                    .is_ok_and(|now| now.is_some_and(|it| it.version() == was.version()))
            };
            let has_advanced = || !original.iter().chain([&copy]).all(is_same);
            let step = async {
                follow_existing(server, &copy.key, handle).await?;
                self.check_step(server, original.as_ref(), (&copy.key, &replaced.terms.name)).await?;
                let begun = Instant::now();
                while !has_advanced() && begun.elapsed() < STEP_MAX {
                    sleep(POLL_INTERVAL).await;
                }
                Err::<(), _>(ApiError::new(
                    504,
                    format!("the member of {} has not continued within {} s", copy.key, STEP_MAX.as_secs()),
                ))
            };
            step.await.or_else(|error| if has_advanced() { Ok(()) } else { Err(error) })?;
        }
    }

    /// Fails if the next step of the member would be refused.
    async fn check_step(
        &self,
        server: &ServerCore,
        original: Option<&Object>,
        (copy, name): (&Key, &str),
    ) -> Result<(), ApiError> {
        match original {
            Some(it) if it.phase == Phase::Deleting => {
                change::wait_until_gone(server, &(it.key.clone(), Some(it.uid))).await
            }
            Some(it) => {
                refuse_protected(server, it)?;
                check(server, &it.key, &|key, known| of_deletion(key, copy, known), &|request| {
                    requests::delete_replaced(request, &self.old, copy)
                })
            }
            None if copy.name == name => Ok(()),
            None => check(server, copy, &|key, known| read_set::of_rename(key, name, known), &|request| {
                requests::rename_instance(request, name)
            }),
        }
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
        change::begin(server, caller, &path, &extent, |request| requests::discard_copy(request, original)).await?;
        // A member that is offline removes its files when it returns.
        let _is_committed = change::wait_until_gone(server, &(copy.key, Some(copy.uid))).await;
        Ok(())
    }
}

/// Refuses an instance that a copy is about to replace, as when a client repeats a move after a crash.
pub(super) fn refuse_second(server: &ServerCore, old: &Object) -> Result<(), ApiError> {
    let is_due = |it: ReplacedInstance| it.original == predecessor(old) && it.terms.generation == old.generation;
    let instances = server.replica.store().list(old.key.kind.as_str()).map_err(store_failed)?;
    let mut copies = instances.iter().filter(|it| it.phase != Phase::Deleting);
    let Some(Object { key, .. }) = copies.find(|it| ReplacedInstance::of(&it.spec).is_some_and(is_due)) else {
        return Ok(());
    };
    Err(ApiError::conflict(format!(
        "{} is already being replaced by its copy {key}, and the members finish that; to see it: {}",
        old.key,
        suggest!("status {}", key)
    )))
}

/// Whether a change would be refused now. Nothing is committed.
fn check(
    server: &ServerCore,
    key: &Key,
    extent: &dyn Fn(&Key, &PartialState) -> ReadSet,
    decide: &dyn Fn(&requests::ApiRequest<'_>) -> Result<Command, requests::Refusal>,
) -> Result<(), ApiError> {
    let (node, stamp) = (server.replica.node(), seedbed_service::commit::stamp(&server.replica, ""));
    let state = node.store.part(&|known| extent(key, known)).map_err(store_failed)?;
    decide(&requests::ApiRequest { state: &state, liveness: &server.replica.liveness(), here: &node.name, key, stamp })
        .map(drop)
        .map_err(seedbed_service::objects::change::refused)
}

fn refuse_protected(server: &ServerCore, old: &Object) -> Result<(), ApiError> {
    match View::new(&server.replica)?.is_protected(old)? {
        true => Err(ApiError::bad_request(format!("{} is protected: unset security.protection.delete first", old.key))),
        false => Ok(()),
    }
}

/// The read set for the deletion of an instance that `copy` replaces.
fn of_deletion(key: &Key, copy: &Key, known: &PartialState) -> ReadSet {
    let mut reads = read_set::of_rename(key, &copy.name, known);
    reads.keys.insert(copy.clone());
    reads
}

fn predecessor(instance: &Object) -> Predecessor {
    Predecessor { key: instance.key.clone(), uid: instance.uid }
}

/// Takes the next step for a whole copy: deletes the original, then gives the copy its name, then its addresses. If a person
/// has used either since the copy, both stay until one is deleted.
///
/// # Errors
/// When the step has to be tried again.
pub async fn advance(server: &ServerCore, copy: &Object) -> Result<(), ApiError> {
    let Some(ReplacedInstance { original: read, terms }) =
        ReplacedInstance::of(&copy.spec).filter(|_| copy.is_converged())
    else {
        return Ok(());
    };
    let (caller, path) =
        (Caller::Member(server.replica.node().name.clone()), |key: &Key| place::path(key.project.clone(), &key.name));
    let has_name = terms.name == copy.key.name;
    let is_unused = copy.spec.text("state").is_empty() && (has_name || data::predecessors(copy).is_empty());
    let instances = server.replica.store().list(read.key.kind.as_str()).map_err(store_failed)?;
    let Some(original) = instances.iter().find(|it| data::includes(it, &read.key, read.uid)) else {
        return match is_unused && !has_name {
            true => rename::begin(server, &caller, &copy.key, &terms.name).await.map(drop),
            false => change::begin(server, &caller, &path(&copy.key), &read_set::of_snapshots, requests::take_over)
                .await
                .map(drop),
        };
    };
    let is_unchanged = (original.uid, original.generation) == (read.uid, terms.generation);
    if !is_unused || !is_unchanged || View::new(&server.replica)?.is_protected(original)? {
        return Ok(());
    }
    let extent = |key: &Key, known: &PartialState| of_deletion(key, &copy.key, known);
    match change::begin(server, &caller, &path(&original.key), &extent, |request| {
        requests::delete_replaced(request, original, &copy.key)
    })
    .await
    {
        // A refusal ends only with a change of one of both, which wakes the loop.
        Err(error) if error.status < 500 => Ok(()),
        outcome => outcome.map(drop),
    }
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
    let mut fields = Spec::default();
    let terms = ReplacementTerms { generation: old.generation, name: name.to_owned(), lineage: data::through(old) };
    FollowUp::Replaces { key: old.key.clone(), uid: old.uid, terms: Some(terms) }.write(&mut fields);
    DataState::edit(&mut fields, |data| {
        data.identity = Some(InstanceIdentity { is_waiting: true, ..identity });
        data.from_backup.clone_from(&instance.data.from_backup);
    });
    instance.root_volume.write(&mut fields);
    fields
}

//! The image that the root of an instance is made from, where it has to be pulled or waited for.

use seedbed_kinds::data::DataState;
use std::time::Duration;

use serde_json::json;

use super::{create, place, progress};
use crate::images::project_of;
use crate::images::pull::{Pull, remote_of};
use crate::images::remote::{OnProgress, progress_text};
use seedbed_api::{ApiError, InstanceSource, InstancesPost};
use seedbed_host::{RemoteImage, RemoteImageError};
use seedbed_kinds::data::{KeptData, KeptRecord, earlier_images};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::{keys_of_image, rebuilt_config};
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::snapshots::RestoreRequest;
use seedbed_model::{Key, MemberName, Object, PartialState, Phase, ProjectName, ReadSet, Revision, Spec};
use seedbed_plan::AcceptedLosses;
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::{self, commit_losing};
use seedbed_service::error::store_failed;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

/// So long an instance waits for the member that pulls a declared image, before it reports that and waits again.
const PULL_WAIT_MAX: Duration = Duration::from_secs(600);

/// A new instance whose image is on another server. Nothing of it is stored before the image has arrived.
pub struct RemoteLaunch {
    /// The instance.
    pub key: Key,
    target: Option<MemberName>,
    post: InstancesPost,
    remote: RemoteImage,
    secret: String,
}

impl RemoteLaunch {
    /// Refuses what is plainly wrong before anything is downloaded.
    ///
    /// # Errors
    /// When the name is taken, there is no such member, or the request names no image for containers.
    pub fn new(
        server: &ServerCore,
        project: ProjectName,
        target: Option<MemberName>,
        mut post: InstancesPost,
        secret: String,
    ) -> Result<Self, ApiError> {
        let mut remote = RemoteImage { architecture: post.architecture.clone(), ..remote_of(&post.source)? };
        create::spec_of(&post, None)?;
        if post.name.is_empty() {
            post.name = create::free_name(server, &project)?;
        }
        let store = server.replica.store();
        let key = place::path(project, &post.name).key(&store)?;
        if store.get(&key).map_err(store_failed)?.is_some() {
            return Err(ApiError::conflict(format!("Instance {:?} already exists", key.name)));
        }
        if let Some(member) = target.as_ref().filter(|target| !target.as_str().starts_with('@')) {
            server.replica.member(member)?.spec.text("architecture").clone_into(&mut remote.architecture);
        }
        Ok(Self { key, target, post, remote, secret })
    }

    /// Pulls the image, commits the instance, and waits for its root.
    ///
    /// # Errors
    /// Why one of these has failed.
    pub async fn run(self, server: &ServerCore, caller: &Caller, handle: &OperationHandle) -> Result<(), ApiError> {
        let Self { key, target, mut post, remote, secret } = self;
        let fingerprint = pull(server, caller, &key.project, (&remote, &secret), handle).await?;
        post.source = InstanceSource { kind: post.source.kind, fingerprint, ..InstanceSource::default() };
        create::create(server, caller, key.project.clone(), target, &post).await?;
        progress::follow_new(server, caller, &key, handle).await
    }
}

/// The fingerprint of an image of another server, which the project has afterwards. The operation shows the progress.
///
/// # Errors
/// Why the image cannot be had.
pub async fn pull(
    server: &ServerCore,
    caller: &Caller,
    project: &ProjectName,
    (remote, secret): (&RemoteImage, &str),
    handle: &OperationHandle,
) -> Result<String, ApiError> {
    // A project that only uses the images of `default` must not decide what they are, or which server they follow.
    caller.scope().require(project_of(&server.replica.store(), project.clone())?.as_str())?;
    // Under one name with that of unpacking: clients show only one.
    let show = |done, total| handle.show(progress::SHOWN_AS, progress_text(done, total));
    Pull::new(server, &caller.audit(), project, &show)?.with_secret(secret).cached(remote).await
}

/// Stores in an instance of this member the fingerprint of the image that its manifest calls `name`. Where that is the
/// image to rebuild it from, the same entry asks for the rebuild.
///
/// # Errors
/// Why the image cannot be had.
pub async fn resolve(
    server: &ServerCore,
    by: &str,
    (key, name): (&Key, &str),
    progress: OnProgress<'_>,
) -> Result<(), ApiError> {
    let store = server.replica.store();

    let local = if RemoteImage::is_meant_by(name) {
        let remote = name.parse().map_err(|cause: RemoteImageError| ApiError::bad_request(cause.to_string()))?;
        let remote = RemoteImage { architecture: std::env::consts::ARCH.to_owned(), ..remote };
        Pull::new(server, by, &key.project, progress)?.cached(&remote).await?
    } else {
        let declared = ObjectPath::new(&DeclaredImage, key.project.clone(), name).key(&store)?;
        commit::settle(&store, &[declared], PULL_WAIT_MAX).await?;
        name.to_owned()
    };
    let decide = || {
        let state = store.part(&|known| with_kept_root(key, known)).map_err(store_failed)?;
        let Some(instance) = state.get(key).filter(|it| it.phase != Phase::Deleting) else {
            return Ok(Default::default());
        };
        let turn = InstanceTurn::of(&instance.spec).filter(|turn| turn.is_due && turn.rebuild.as_deref() == Some(name));
        if turn.is_none() && instance.spec.text("image") != name {
            return Ok(Default::default());
        }
        if let Some(changes) = turn.as_ref().and_then(|_| seedbed_plan::kept::restore::kept_root(instance, &state)) {
            return Ok(changes);
        }
        let image = create::image(server, &key.project, &local).map_err(|error| ApiError {
            message: format!("{}; import it with this alias, or declare it under `images`", error.message),
            ..error
        })?;
        let spec = match turn {
            Some(turn) => rebuilt(instance, &image, turn, state.revision)?,
            None => resolved(instance, &image),
        };
        Ok((vec![records::unchanged(instance)], vec![records::revised(instance, spec, instance.member_configs())]))
    };
    let losses = store.get(key).map_err(store_failed)?.as_ref().map(AcceptedLosses::of_turn).unwrap_or_default();
    commit_losing(server, by, losses, decide).await.map(drop)
}

/// The read set of an instance, and of the kept root that its turn names.
fn with_kept_root(key: &Key, known: &PartialState) -> ReadSet {
    let id = known.state.get(key).and_then(|instance| InstanceTurn::of(&instance.spec)?.kept);
    let records = id.iter().flat_map(|id| [KeptData::KIND, KeptRecord::OBJECTS_KIND].map(|kind| Key::new(kind, id)));
    ReadSet { keys: records.chain([key.clone()]).collect(), ..ReadSet::default() }
}

/// The spec of an instance whose root is still to be made of this image.
fn resolved(instance: &Object, image: &Object) -> Spec {
    let mut spec = instance.spec.clone();
    spec.0.insert("image".to_owned(), json!(image.key.name));
    spec.set_config(&keys_of_image(image).overlaid(&spec.config()));
    spec.0.entry("architecture").or_insert_with(|| json!(image.spec.text("architecture")));
    spec
}

/// The spec with the request to replace the root, unless that was made of this very image.
fn rebuilt(instance: &Object, image: &Object, turn: InstanceTurn, request: Revision) -> Result<Spec, ApiError> {
    must_fit(image, instance.spec.text("architecture"))?;
    if earlier_images::is_unsettled(&instance.spec) {
        return Err(ApiError::conflict(
            "its last rebuild was cancelled, and the image of its root is not recorded yet",
        ));
    }
    let mut spec = instance.spec.clone();
    InstanceTurn { rebuild: None, kept: None, ..turn }.write(&mut spec);
    if spec.text("image") != image.key.name {
        spec.0.insert("image".to_owned(), json!(image.key.name));
        DataState::edit(&mut spec, |data| {
            data.restore = Some(RestoreRequest { snapshot: RestoreRequest::IMAGE, request })
        });
        spec.set_config(&rebuilt_config(instance, Some(image)));
    }
    Ok(spec)
}

/// Refuses an image for another processor than that of an instance.
pub(super) fn must_fit(image: &Object, architecture: &str) -> Result<(), ApiError> {
    match image.spec.text("architecture") {
        other if !architecture.is_empty() && other != architecture => {
            Err(ApiError::bad_request(format!("the image is made for {other}, and the instance for {architecture}")))
        }
        _ => Ok(()),
    }
}

//! Moves of instances, as clients ask for them. The loops of both members do the work, also when nobody waits for it.

use crate::instances::place::member_of;
use crate::instances::progress::follow_existing;
use crate::instances::{rename, warnings};
use crate::state::Workloads;
use seedbed_api::{ApiError, paths};
use seedbed_model::{Command, Generation, Key, MemberName, Object, PartialState, PlacementPhase, suggest};
use seedbed_plan::kept::exchanged_disks;
use seedbed_plan::{read_set, requests};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::peers::forward::until_offline;
use seedbed_service::plans::moves::stored_backups;
use seedbed_service::server::ServerCore;

/// A move that is committed.
pub struct Move {
    /// The instance.
    pub instance: Key,
    path: ObjectPath,
    /// The member that it was assigned to before.
    from: Option<MemberName>,
    /// The name that it gets once it has arrived.
    name: Option<String>,
    /// The disks that show other volumes on the new member.
    exchanged: Vec<String>,
}

impl Move {
    /// Commits a move, without waiting for it. Nothing moves unless the instance can also get the new `name`.
    ///
    /// # Errors
    /// See [`requests::move_instance`].
    pub async fn begin(
        server: &ServerCore,
        caller: &Caller,
        path: &ObjectPath,
        (target, may_run): (&MemberName, bool),
        name: Option<&str>,
    ) -> Result<Self, ApiError> {
        let (mut from, mut exchanged) = (None, Vec::new());
        let decide = |request: &requests::ApiRequest<'_>| {
            from = request.state.get(request.key).and_then(member_of).cloned();
            let moved = if may_run {
                requests::move_with_restart(request, target)
            } else {
                requests::move_instance(request, target)
            }?;
            if let Command::Write(write) = &moved {
                exchanged = exchanged_disks(&write.changes, request.state).iter().map(ToString::to_string).collect();
            }
            name.map(|name| requests::rename_instance(request, name)).transpose().map(|_| moved)
        };
        let extent = |key: &Key, known: &PartialState| {
            let mut reads = read_set::of_move(key, known);
            reads.extend(name.map(|name| read_set::of_rename(key, name, known)).unwrap_or_default());
            reads
        };
        let instance = change::begin(server, caller, path, &extent, decide).await?;
        Ok(Self { instance, path: path.clone(), from, name: name.map(str::to_owned), exchanged })
    }

    /// Waits until only the new member has the instance. When that cannot take it, it goes back. Returns the warnings.
    ///
    /// # Errors
    /// Why it has not moved, or not yet.
    pub async fn finish(
        &self,
        server: &ServerCore,
        caller: &Caller,
        handle: &OperationHandle,
    ) -> Result<Vec<String>, ApiError> {
        let Err(error) = self.wait(server, handle).await else {
            let warnings =
                [self.exchanged.clone(), warnings::of_move(server, caller, &self.instance, self.from.as_ref())]
                    .concat();
            return self.rename(server, caller, handle).await.map(|()| warnings);
        };
        let Some(from) = self.from.as_ref().filter(|_| error.status != 404) else { return Err(error) };
        let is_refused = self.path.object(&server.replica.store()).is_ok_and(|instance| has_failed(&instance));
        let back =
            async { Self::begin(server, caller, &self.path, (from, false), None).await?.wait(server, handle).await };
        let left = match is_refused && back.await.is_ok() {
            true => format!("it stays on {from}"),
            false => format!("its members continue automatically: see {}", suggest!("status")),
        };
        Err(ApiError { message: format!("{}; {left}", error.message), ..error })
    }

    async fn rename(&self, server: &ServerCore, caller: &Caller, handle: &OperationHandle) -> Result<(), ApiError> {
        let Some(name) = &self.name else { return Ok(()) };
        let renamed = rename::begin(server, caller, &self.instance, name).await.map_err(|error| ApiError {
            message: format!("{}; {} has moved, and keeps its name", error.message, self.instance),
            ..error
        })?;
        follow_existing(server, &renamed, handle).await
    }

    async fn wait(&self, server: &ServerCore, handle: &OperationHandle) -> Result<(), ApiError> {
        let moved = follow_existing(server, &self.instance, handle);
        let Some(from) = self.from.as_ref().filter(|from| **from != server.replica.node().name) else {
            return moved.await;
        };
        tokio::select! {
            moved = moved => moved,
            () = until_offline(server, from) => Err(ApiError::unavailable(format!(
                "member {from} is offline: {} can be started when that is back, or has left the cluster",
                self.instance
            ))),
        }
    }
}

/// Refuses to move an instance away from its stored backups, which only its present member has. A member that does not answer
/// refuses nothing here.
///
/// # Errors
/// 400 with the backups.
pub async fn refuse_with_backups(
    workloads: &Workloads,
    path: &ObjectPath,
    target: &MemberName,
) -> Result<(), ApiError> {
    let server = &workloads.server;
    let Ok(instance) = path.object(&server.replica.store()) else { return Ok(()) };
    let Some(member) = member_of(&instance).filter(|member| *member != target && !instance.is_moving()) else {
        return Ok(());
    };
    let Key { name, project, .. } = &instance.key;
    let list = format!("{}/{}/backups", paths::INSTANCES, paths::escape(name));
    let query = format!("?project={}", paths::escape(project.as_str()));
    let names = stored_backups(server, &instance, member).await;
    let Some(first) = names.first() else { return Ok(()) };
    Err(ApiError::bad_request(format!(
        "{} cannot move: its backups would stay on {member} ({}); download what you need, then delete each: \
         lxc query -X DELETE '{list}/{}{query}'",
        instance.key,
        names.join(", "),
        paths::escape(first)
    )))
}

/// Whether the new member has said that it cannot make the instance.
fn has_failed(instance: &Object) -> bool {
    instance.assigned().any(|(_, it)| it.phase == PlacementPhase::Errored && it.applied_generation == Generation(0))
}

//! Answers a request for increments.

use std::sync::Arc;
use std::time::Duration;

use seedbed_api::ApiError;
use seedbed_host::replication::{IncrementFormat, PieceReceiver};
use seedbed_host::{ByteStream, shut_down_for_move, task};
use seedbed_kinds::custom_volume;
use seedbed_kinds::replication::{ReplicatedPart, Replication};
use seedbed_kinds::standby::part_of_volume;
use seedbed_service::machine::failed;
use seedbed_service::peers::volumes::is_leaving;
use seedbed_service::{Replica, ServerCore, store_failed};

use crate::fetch::IncrementRequest;
use crate::records::ALL_KINDS;
use crate::state::ReplicationService;
use crate::{halt, records, renames};

/// How long a stopped instance waits for the last round of its standby, before it moves.
const LAST_ROUND_MAX: Duration = Duration::from_secs(10);

/// The record with the volumes of a request, if its instance moves to another member than its standby.
fn with_two_receivers(replica: &Replica, request: &IncrementRequest) -> Result<Option<Replication>, ApiError> {
    let (store, me) = (replica.store(), replica.node().name.clone());
    let is_wanted = |part: &ReplicatedPart| request.volumes.iter().any(|it| it.volume == part.volume);
    let records = store.list(Replication::KIND).map_err(store_failed)?;
    let record =
        records.iter().filter_map(Replication::of).find(|it| it.active == me && it.parts.iter().any(is_wanted));
    let Some(record) = record else { return Ok(None) };
    let instance = store.get(&record.instance).map_err(store_failed)?;
    Ok(instance.is_some_and(|it| it.is_moving() && records::member_of(&it) != Some(&record.standby)).then_some(record))
}

/// Refuses an early pass of a move whose last pass would be refused. Each attempt would otherwise leave more pieces.
async fn refuse_blocked_move(server: &ServerCore, request: &IncrementRequest) -> Result<(), ApiError> {
    for object in server.replica.store().list(custom_volume::KIND).map_err(store_failed)? {
        let is_wanted = |part: &ReplicatedPart| request.volumes.iter().any(|it| it.volume == part.volume);
        if let Some(part) = part_of_volume(&object).filter(is_wanted)
            && is_leaving(&server.replica, &object)?
        {
            server.host.containers.refuse_lingering_user(&part.volume.id).await.map_err(failed)?;
        }
    }
    Ok(())
}

/// Answers a request. It runs in a task of its own, so that a receiver that goes away leaves no container frozen.
pub async fn answer(service: &Arc<ReplicationService>, mut request: IncrementRequest) -> Result<ByteStream, ApiError> {
    let (server, host) = (&service.server, service.server.host.clone());
    // This member refuses writes to the files only once it has the entry of the move or switchover.
    if request.container.is_none() || request.is_switchover {
        server.replica.store().read_index().await.map_err(store_failed)?;
    }
    if request.container.is_none() {
        refuse_blocked_move(server, &request).await?;
    }
    let moving = with_two_receivers(&server.replica, &request)?;
    let receiver = match (&request.container, &moving) {
        (Some(_), None) => PieceReceiver::Standby,
        (Some(_), Some(_)) => PieceReceiver::StandbyDuringMove,
        (None, Some(_)) => PieceReceiver::NextMember,
        (None, None) => PieceReceiver::Other,
    };
    request.volumes.iter_mut().for_each(|it| it.receiver = receiver);
    if let Some(key) = &request.leaving {
        let object = server.replica.store().get(key).map_err(store_failed)?;
        if object.map(|object| is_leaving(&server.replica, &object)).transpose()? != Some(true) {
            return Err(ApiError::conflict(format!("{key} is not moving away from this member")));
        }
    }
    for wanted in request.volumes.iter().filter(|it| it.format == Some(IncrementFormat::Btrfs) && !it.pieces.is_empty())
    {
        if host.replicas.pieces(&wanted.volume.id).await.is_ok_and(|own| own.is_empty()) {
            renames::follow(service, &records::read(&server.replica, &ALL_KINDS)?).await?;
        }
    }
    let service = Arc::clone(service);
    let send = async move {
        let IncrementRequest { volumes, container, leaving, is_switchover } = &request;
        if *is_switchover {
            for wanted in volumes {
                host.containers.refuse_lingering_user(&wanted.volume.id).await.map_err(failed)?;
            }
        }
        let leaving = || volumes.iter().filter(|_| leaving.is_some()).map(|it| &it.volume.id);
        for volume in leaving() {
            shut_down_for_move(&service.server.services(), volume).await.map_err(failed)?;
        }
        // The standby and the next member then have the same piece, as the base of their first round.
        if let Some(record) =
            moving.filter(|it| request.leaving.is_some() && service.server.replica.liveness().is_reachable(&it.standby))
        {
            halt::last_round(&service, &record, LAST_ROUND_MAX).await;
        }
        let have_ended = service.captures_ended.read().await;
        if *have_ended {
            return Err(ApiError::unavailable("its daemon is stopping"));
        }
        let stream = host.replicas.send(volumes, container.as_deref()).await;
        service.moves.new_pieces.notify_one();
        let stream = stream.map_err(failed)?;
        match leaving().find_map(|volume| host.containers.users_of(volume).pop()) {
            Some(user) => Err(ApiError::conflict(format!("the container `{user}` was started during the move"))),
            None => Ok(stream),
        }
    };
    task::spawn(send).await.map_err(|cause| ApiError::failed(cause.to_string()))?
}

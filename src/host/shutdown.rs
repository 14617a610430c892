//! Shuts containers down for a change that cannot be made while they run.

use std::time::Duration;

use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep};

use super::{ContainerStep, DesiredContainer, Host, HostError, Power, VolumeId};
use crate::{MemberServices, Prerequisites};
use seedbed_model::{ReasonCode, suggest};

/// How long one attempt waits for instances to detach a volume.
const DETACH_MAX: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Asks a container to end, and kills it when its shutdown timeout is over.
pub async fn shut_down(host: &Host, container: &DesiredContainer) -> Result<(), HostError> {
    if host.containers.state(&container.name).await?.power == Power::Stopped {
        return Ok(());
    }
    let within = host.containers.shutdown_timeout(&container.name);
    let Err(error) = host.containers.act(container, &ContainerStep::Stop { within }).await else { return Ok(()) };
    tracing::warn!(container = container.name, cause = error.cause, "killing");
    host.containers.act(container, &ContainerStep::Kill).await
}

/// Shuts down every container that runs with a volume. One that is about to detach the volume does that, and keeps running.
pub async fn shut_down_users(member: &MemberServices, volume: &VolumeId) -> Result<(), HostError> {
    await_detached(member.cluster.prerequisites.as_ref(), volume).await?;
    shut_down_all(member, volume).await
}

/// The same for a volume that is copied and then deleted. It fails while a container that keeps running can write to the volume.
pub async fn shut_down_for_move(member: &MemberServices, volume: &VolumeId) -> Result<(), HostError> {
    await_detached(member.cluster.prerequisites.as_ref(), volume).await?;
    // The first check spares the users a needless stop. The second finds one that has detached the volume in between.
    member.host.containers.refuse_lingering_user(volume).await?;
    shut_down_all(member, volume).await?;
    member.host.containers.refuse_lingering_user(volume).await
}

async fn shut_down_all(MemberServices { host, cluster }: &MemberServices, volume: &VolumeId) -> Result<(), HostError> {
    let names = host.containers.users_of(volume);
    let _until_they_have_stopped = cluster.probes.drain(&names).await;
    names.iter().for_each(|name| cluster.probes.forget(name));
    let entries = host.containers.list().await?.into_iter().filter(|entry| names.contains(&entry.name));
    let users: Vec<_> =
        entries.map(|entry| DesiredContainer::bare(entry.name, entry.uid.unwrap_or_default())).collect();
    try_join_all(users.iter().map(|user| shut_down(host, user))).await.map(drop)
}

async fn await_detached(instances: &dyn Prerequisites, volume: &VolumeId) -> Result<(), HostError> {
    let deadline = Instant::now() + DETACH_MAX;
    while let Some(user) = instances.detaching(volume)? {
        if Instant::now() >= deadline {
            let cause = format!("{user} has not detached it yet; see: {}", suggest!("status {}", user));
            return Err(HostError::transient(format!("change the volume `{volume}`"), ReasonCode::AwaitsOthers, cause));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

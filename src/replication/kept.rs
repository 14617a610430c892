//! The data that an instance has left on its earlier member. That member ends the container and renames the volumes. They are
//! deleted only on request.

use std::sync::Arc;
use std::time::Duration;

use crate::records;
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_host::archive::Section;
use seedbed_host::transfer::{ExportMode, VolumeExport};
use seedbed_host::{
    ByteStream, ContainerMedium, ContainerStep, DesiredContainer, DesiredVolume, Host, HostError, StepContext,
    VolumeMedium, VolumeStep,
};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::replication::{KeptData, KeptStage, ReplicatedPart};
use seedbed_model::{Expect, Key, Object};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::commit::{self, commit_changes};
use seedbed_service::machine::failed;
use seedbed_service::operations::handle::{Outcome, with_warnings};
use seedbed_service::{ServerCore, store_failed};
use seedbed_store::TopicSubscription;

/// How long a member may take to delete kept data.
const DELETE_MAX: Duration = Duration::from_secs(600);

/// The loop.
pub struct KeptLoop(pub Arc<ReplicationService>);

impl KeptLoop {
    async fn advance(&self, record: &Object, kept: KeptData) -> Result<(), ApiError> {
        let (server, host) = (&self.0.server, &self.0.server.host);
        if kept.stage == KeptStage::Kept {
            return Ok(());
        }
        set_aside(host, &kept).await.map_err(failed)?;
        let (volumes, mut bytes) = (Vec::from_iter(kept.parts.iter().map(|part| kept.volume(part))), Some(0));
        if kept.stage == KeptStage::Deleting {
            for volume in &volumes {
                if is_ours(host, volume).await.map_err(failed)? {
                    host.volumes.act(volume, &VolumeStep::Remove, &StepContext::detached()).await.map_err(failed)?;
                }
            }
            return records::commit(server, [records::forget(record)]).await;
        }
        for volume in &volumes {
            bytes = bytes.zip(host.volumes.measure(&volume.id).await.ok().flatten()).map(|(sum, more)| sum + more);
        }
        let change = records::put(record.key.clone(), &KeptData { stage: KeptStage::Kept, bytes, ..kept });
        records::commit(server, [(Expect::unchanged(record), change)]).await
    }
}

impl BackgroundLoop for KeptLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("kept-data") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.server.replica.store().changes(&[KeptData::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (me, all) = (self.0.me(), self.0.server.replica.store().list(KeptData::KIND).map_err(store_failed)?);
        let own: Vec<_> = all
            .iter()
            .filter_map(|record| Some((record, KeptData::of(record).filter(|it| it.member == me)?)))
            .collect();
        let mut outcome = Ok(());
        // No container waits for the volumes of another one.
        for (_, kept) in own.iter().filter(|(_, kept)| kept.stage != KeptStage::Kept) {
            outcome = outcome.and(end_container(&self.0.server.host, kept).await.map_err(failed));
        }
        for (record, kept) in own {
            outcome = outcome.and(self.advance(record, kept).await);
        }
        outcome.map(|()| NextRound::OnChange)
    }
}

/// Kills the container and removes its configuration, unless a later instance has the name by now.
async fn end_container(host: &Host, kept: &KeptData) -> Result<(), HostError> {
    let container = DesiredContainer::bare(machine_name(&kept.instance), kept.uid);
    if host.containers.observe(&container).await?.is_some_and(|it| it.medium == ContainerMedium::Ours) {
        host.containers.act(&container, &ContainerStep::Kill).await?;
        host.network.reserve(&container.name, &[]).await?;
        host.containers.act(&container, &ContainerStep::Remove).await?;
    }
    Ok(())
}

async fn set_aside(host: &Host, kept: &KeptData) -> Result<(), HostError> {
    end_container(host, kept).await?;
    for part in &kept.parts {
        if is_ours(host, &part.volume).await? {
            let rename = VolumeStep::Rename { from: part.volume.id.name.clone() };
            host.volumes.act(&kept.volume(part), &rename, &StepContext::detached()).await?;
        }
    }
    Ok(())
}

async fn is_ours(host: &Host, volume: &DesiredVolume) -> Result<bool, HostError> {
    Ok(host.volumes.observe(volume).await?.is_some_and(|it| it.is_made && it.medium == VolumeMedium::Ours))
}

/// The record with this id.
pub fn find(server: &ServerCore, id: &str) -> Result<(Object, KeptData), ApiError> {
    let record = server.replica.store().get(&Key::new(KeptData::KIND, id)).map_err(store_failed)?;
    let found = record.and_then(|record| Some((KeptData::of(&record)?, record))).map(|(kept, record)| (record, kept));
    found.ok_or_else(|| ApiError::not_found(format!("there is no kept data `{id}`; to see all: seedbed kept list")))
}

/// Asks the member to delete the data.
pub async fn delete(server: &ServerCore, id: &str, by: &str) -> Result<(), ApiError> {
    let decide = || {
        let (record, kept) = find(server, id)?;
        Ok((
            vec![Expect::unchanged(&record)],
            vec![records::put(record.key, &KeptData { stage: KeptStage::Deleting, ..kept })],
        ))
    };
    commit_changes(server, by, decide).await.map(drop)
}

/// Waits until the member has deleted the data, unless it is away.
pub async fn until_deleted(server: &ServerCore, record: Key, kept: &KeptData) -> Outcome {
    if !server.replica.liveness().is_reachable(&kept.member) {
        return Ok(with_warnings(vec![format!("{} deletes it when it is back", kept.member)]));
    }
    let is_gone = |now: Option<&Object>| now.is_none().then_some(Ok(()));
    commit::wait(&server.replica.store(), &[record], DELETE_MAX, is_gone).await.map(|()| Default::default())
}

/// How requests name a volume of kept data; empty for the root.
pub fn name_of(part: &ReplicatedPart) -> String {
    VolumeName::of(&part.key).map(|it| format!("{}/{}", it.pool, it.name)).unwrap_or_default()
}

/// The root or one volume as a tar archive, on the member that has it.
pub async fn export(host: &Host, kept: &KeptData, volume: &str) -> Result<ByteStream, ApiError> {
    if kept.stage != KeptStage::Kept {
        return Err(ApiError::conflict(format!(
            "{} is still renaming or deleting the data; see: seedbed kept list",
            kept.member
        )));
    }
    let missing = || ApiError::not_found(format!("the kept data has no volume `{volume}`; see: seedbed kept list"));
    let part = kept.parts.iter().find(|part| name_of(part) == volume).ok_or_else(missing)?;
    let export = VolumeExport { sections: vec![Section::volume("kept")], ..VolumeExport::default() };
    host.volumes.export(&kept.volume(part), export, ExportMode::Live).await.map_err(failed)
}

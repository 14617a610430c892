//! Creates the repository of a target. Only the leader does, because two members at once would damage it.

use std::time::Duration;

use serde_json::Value;

use crate::coverage::repository_of;
use crate::records;
use crate::state::BackupService;
use seedbed_api::{ApiError, internal};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::BackupStatus;
use seedbed_model::Key;
use seedbed_service::machine::failed;
use seedbed_service::{Channel, store_failed};

/// The leader runs restic twice for it.
const ANSWER_MAX: Duration = Duration::from_secs(660);

/// Returns once the repository has existed. One that has vanished is not created again: its disk may be unmounted.
pub async fn ensure(service: &BackupService, name: &str) -> Result<(), ApiError> {
    let (server, store) = (&service.server, service.server.replica.store());
    let _one_at_a_time = service.locks.hold(&format!("repository {name}")).await;
    let get = |key: &Key| store.get(key).map_err(store_failed);
    let (target, record) = (get(&BackupTarget::key(name))?, get(&BackupStatus::key(&BackupTarget::key(name)))?);
    let repository = repository_of(target.as_ref(), name)?;
    let Some(target) = target.filter(|it| records::current(record.as_ref(), it, &repository).repository.is_empty())
    else {
        return Ok(());
    };
    let leadership = store.leadership().borrow().clone();
    if leadership.is_me {
        store.read_index().await.map_err(store_failed)?;
        server.host.backups.initialize(&repository).await.map_err(failed)?;
        return records::update(server, &[&target], &repository, |it| it.repository.clone_from(&repository.location))
            .await;
    }
    let leader = leadership.leader.ok_or_else(|| ApiError::unavailable("the cluster has no leader now"))?;
    let client = server.peers.client(&leader.address, Channel::Calls)?.with_timeout(ANSWER_MAX);
    let answer = client.post::<Value>(internal::BACKUP_REPOSITORY, &name).await;
    answer.map(drop).map_err(|error| ApiError::failed(format!("the leader has not created the repository: {error}")))
}

//! The actuator of storage pools. `steps` decides and is pure; the driver on the host observes and acts.

use super::disk_filter::filter_in;
use super::{StoragePoolSpec, find_disk};
use crate::registry::{Actuator, Intent, Local};
use seedbed_host::{
    BTRFS_MOUNT_OPTIONS, DesiredPool, HostError, MemberServices, ObservedPool, PoolMedium, PoolStep, RejectedSetting,
    StepContext,
};
use seedbed_model::{ByteSize, Config, ReasonCode};

/// The failure reasons of a source that is in use by another owner.
const OCCUPIED: [ReasonCode; 2] = [ReasonCode::SourceInUse, ReasonCode::SourceNotEmpty];

/// Creates, changes and removes storage pools on one member.
pub struct PoolActuator;

impl Actuator for PoolActuator {
    type Spec = StoragePoolSpec;
    type Observed = ObservedPool;
    type Step = PoolStep;

    async fn observe(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<StoragePoolSpec>,
    ) -> Result<Option<ObservedPool>, HostError> {
        host.storage.observe(&desired(local)).await
    }

    fn steps(
        &self,
        local: &Local<StoragePoolSpec>,
        intent: Intent,
        have: Option<&ObservedPool>,
    ) -> Result<Vec<PoolStep>, HostError> {
        let desired = desired(local);
        match intent {
            Intent::Present => present(&desired, have),
            Intent::Absent => absent(&desired, have),
        }
    }

    async fn conflict(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<StoragePoolSpec>,
        before: Option<&Local<StoragePoolSpec>>,
    ) -> Result<Option<RejectedSetting>, HostError> {
        if before.is_some_and(|before| before.known) {
            return Ok(None);
        }
        match host.storage.judge(&desired(local)).await {
            Ok(()) => Ok(None),
            Err(error) if ReasonCode::is_any(error.reason, &OCCUPIED) => {
                Ok(Some(RejectedSetting::in_the_way("source", error)))
            }
            Err(error) => Err(error),
        }
    }

    async fn act(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<StoragePoolSpec>,
        step: &PoolStep,
        _: &StepContext,
    ) -> Result<(), HostError> {
        match (step, open_filter(local)) {
            (PoolStep::Make, Some(filter)) => find_disk::make(host, &desired(local), filter).await,
            _ => host.storage.act(&desired(local), step).await,
        }
    }

    fn occupies(&self, local: &Local<StoragePoolSpec>) -> Vec<String> {
        let config = desired(local).config;
        ["source", "zfs.pool_name", "lvm.vg_name"]
            .iter()
            .filter_map(|key| config.value(key))
            .map(str::to_owned)
            .collect()
    }

    fn computed(&self, local: &Local<StoragePoolSpec>, have: &ObservedPool) -> Config {
        let mut computed = have.keys.clone();
        if let Some(size) = have.size {
            computed.insert("size".to_owned(), ByteSize(size).to_string());
        }
        // A declared value is kept as written, so that it does not differ from the manifest.
        computed.retain(|key, _| local.config.value(key).is_none());
        computed
    }
}

/// The pool on the machine. The source of one with a filter is the disk that was found, and none before that.
pub(super) fn desired(local: &Local<StoragePoolSpec>) -> DesiredPool {
    let mut config = local.spec.config.overlaid(&local.config);
    if filter_in(&local.config).is_some() {
        let found = local.config.value("volatile.initial_source").unwrap_or_default();
        config.insert("source".to_owned(), found.to_owned());
    }
    DesiredPool { name: local.key.name.clone(), uid: local.uid, driver: local.spec.driver.clone(), config }
}

/// The filter of a pool for which the member has not reported a disk yet.
pub(super) fn open_filter(local: &Local<StoragePoolSpec>) -> Option<&str> {
    filter_in(&local.config).filter(|_| local.config.value("volatile.initial_source").is_none())
}

fn present(desired: &DesiredPool, have: Option<&ObservedPool>) -> Result<Vec<PoolStep>, HostError> {
    let Some(have) = have else { return Ok(vec![PoolStep::Make, PoolStep::Furnish]) };
    have.medium.refuse(format!("create storage pool `{}`", desired.name))?;
    match have.medium {
        PoolMedium::Unmade => Ok(vec![PoolStep::Make, PoolStep::Furnish]),
        PoolMedium::Leftover => {
            if let Some(volume) = have.volumes.first() {
                return Err(earlier(desired, volume));
            }
            kept(desired, have, Some(PoolStep::Adopt))
        }
        PoolMedium::Ours | PoolMedium::Foreign { .. } | PoolMedium::Lost { .. } => kept(desired, have, None),
    }
}

/// The steps for an existing pool.
fn kept(desired: &DesiredPool, have: &ObservedPool, adopt: Option<PoolStep>) -> Result<Vec<PoolStep>, HostError> {
    must_be_unchanged(desired, have)?;
    let mut steps = Vec::new();
    if !have.mounted {
        steps.push(PoolStep::Mount);
    }
    steps.extend(adopt);
    steps.extend(remount(desired, have));
    steps.extend(grow(desired, have)?);
    if have.mounted && !have.missing.is_empty() {
        steps.push(PoolStep::Furnish);
    }
    Ok(steps)
}

fn absent(desired: &DesiredPool, have: Option<&ObservedPool>) -> Result<Vec<PoolStep>, HostError> {
    // A pool removes only its own data, not what an earlier object has left behind.
    let is_ours = |have: &&ObservedPool| have.recorded && have.medium != PoolMedium::Leftover;
    let Some(have) = have.filter(is_ours) else { return Ok(Vec::new()) };
    if let Some(volume) = have.volumes.first() {
        let cause = format!("it still holds `{volume}`");
        return Err(HostError::permanent(
            format!("remove storage pool `{}`", desired.name),
            ReasonCode::PoolInUse,
            cause,
        )
        .hinting("remove or move what is in it first"));
    }
    let mount = (have.medium == PoolMedium::Ours && !have.mounted).then_some(PoolStep::Mount);
    Ok(mount.into_iter().chain([PoolStep::Remove]).collect())
}

fn earlier(desired: &DesiredPool, volume: &str) -> HostError {
    let cause = format!("an earlier storage pool of this name is still there and holds `{volume}`");
    HostError::permanent(format!("create storage pool `{}`", desired.name), ReasonCode::SourceNotEmpty, cause)
        .hinting("choose another name; or remove or move what is in it")
}

fn must_be_unchanged(desired: &DesiredPool, have: &ObservedPool) -> Result<(), HostError> {
    for (key, observed) in have.keys.iter().filter(|(key, _)| *key != "volatile.initial_source") {
        let Some(wanted) = desired.config.value(key).filter(|wanted| wanted != observed) else { continue };
        let cause = format!("`{key}` cannot be changed from `{observed}` to `{wanted}` after the pool is created");
        return Err(HostError::permanent(
            format!("change storage pool `{}`", desired.name),
            ReasonCode::CannotChange,
            cause,
        )
        .hinting(format!("set {key} back to `{observed}`, or create another pool")));
    }
    Ok(())
}

fn remount(desired: &DesiredPool, have: &ObservedPool) -> Option<PoolStep> {
    let now = have.mount_options.as_deref().filter(|_| have.mounted)?;
    let wanted = desired.config.value("btrfs.mount_options").unwrap_or(BTRFS_MOUNT_OPTIONS);
    (now != wanted).then(|| PoolStep::Remount { options: wanted.to_owned() })
}

fn grow(desired: &DesiredPool, have: &ObservedPool) -> Result<Option<PoolStep>, HostError> {
    let (Some(from), Some(text)) = (have.size, desired.config.value("size")) else { return Ok(None) };
    let failed =
        |reason, cause: String| HostError::permanent(format!("resize storage pool `{}`", desired.name), reason, cause);
    let to: ByteSize = text.parse().map_err(|cause| failed(ReasonCode::InvalidSize, format!("{cause}")))?;
    if to.0 < from {
        let cause = format!("a storage pool can only grow: it has {} and {to} is requested", ByteSize(from));
        return Err(failed(ReasonCode::CannotShrink, cause).hinting("set size back, or create another pool"));
    }
    Ok((to.0 > from).then_some(PoolStep::Grow { from, to: to.0 }))
}

#[cfg(all(test, target_os = "linux"))]
mod real;
#[cfg(test)]
mod tests;

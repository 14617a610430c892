//! The actuator of storage pools. `steps` decides and is pure; the driver on the host observes and acts.

use super::disk_filter::filter_in;
use super::{StoragePoolSpec, find_disk};
use crate::host::{BTRFS_MOUNT_OPTIONS, Host, HostError, PoolAsk, PoolMedium, PoolSeen, PoolStep, StepContext, Unfit};
use crate::kinds::registry::{Actuator, Intent, Local};
use crate::model::{ByteSize, Config};

/// The failure reasons of a source that is in use by another owner.
const OCCUPIED: [&str; 2] = ["SourceInUse", "SourceNotEmpty"];

/// Creates, changes and removes storage pools on one member.
pub struct PoolActuator;

impl Actuator for PoolActuator {
    type Spec = StoragePoolSpec;
    type Observed = PoolSeen;
    type Step = PoolStep;

    async fn observe(&self, host: &Host, local: &Local<StoragePoolSpec>) -> Result<Option<PoolSeen>, HostError> {
        host.storage.look(&ask(local)).await
    }

    fn steps(
        &self,
        local: &Local<StoragePoolSpec>,
        intent: Intent,
        have: Option<&PoolSeen>,
    ) -> Result<Vec<PoolStep>, HostError> {
        let ask = ask(local);
        match intent {
            Intent::Present => present(&ask, have),
            Intent::Absent => absent(&ask, have),
        }
    }

    async fn conflict(
        &self,
        host: &Host,
        local: &Local<StoragePoolSpec>,
        before: Option<&Local<StoragePoolSpec>>,
    ) -> Result<Option<Unfit>, HostError> {
        if before.is_some_and(|before| before.known) {
            return Ok(None);
        }
        match host.storage.judge(&ask(local)).await {
            Ok(()) => Ok(None),
            Err(error) if OCCUPIED.contains(&error.reason) => Ok(Some(Unfit::in_the_way("source", error))),
            Err(error) => Err(error),
        }
    }

    async fn act(
        &self,
        host: &Host,
        local: &Local<StoragePoolSpec>,
        step: &PoolStep,
        _: &StepContext,
    ) -> Result<(), HostError> {
        match (step, open_filter(local)) {
            (PoolStep::Make, Some(filter)) => find_disk::make(host, &ask(local), filter).await,
            _ => host.storage.act(&ask(local), step).await,
        }
    }

    fn occupies(&self, local: &Local<StoragePoolSpec>) -> Vec<String> {
        let config = ask(local).config;
        ["source", "zfs.pool_name", "lvm.vg_name"]
            .iter()
            .filter_map(|key| config.value(key))
            .map(str::to_owned)
            .collect()
    }

    fn learned(&self, local: &Local<StoragePoolSpec>, have: &PoolSeen) -> Config {
        let mut learned = have.keys.clone();
        if let Some(size) = have.size {
            learned.insert("size".to_owned(), ByteSize(size).to_string());
        }
        // A declared value is kept as written, so that it does not differ from the manifest.
        learned.retain(|key, _| local.config.value(key).is_none());
        learned
    }
}

/// The pool on the machine. The source of one with a filter is the disk that was found, and none before that.
pub(super) fn ask(local: &Local<StoragePoolSpec>) -> PoolAsk {
    let mut config = local.spec.config.overlaid(&local.config);
    if filter_in(&local.config).is_some() {
        let found = local.config.value("volatile.initial_source").unwrap_or_default();
        config.insert("source".to_owned(), found.to_owned());
    }
    PoolAsk { name: local.key.name.clone(), uid: local.uid, driver: local.spec.driver.clone(), config }
}

/// The filter of a pool for which the member has not reported a disk yet.
pub(super) fn open_filter(local: &Local<StoragePoolSpec>) -> Option<&str> {
    filter_in(&local.config).filter(|_| local.config.value("volatile.initial_source").is_none())
}

fn present(ask: &PoolAsk, have: Option<&PoolSeen>) -> Result<Vec<PoolStep>, HostError> {
    let Some(have) = have else { return Ok(vec![PoolStep::Make, PoolStep::Furnish]) };
    have.medium.refuse(format!("make storage pool `{}`", ask.name))?;
    match have.medium {
        PoolMedium::Unmade => Ok(vec![PoolStep::Make, PoolStep::Furnish]),
        PoolMedium::Leftover => {
            if let Some(volume) = have.volumes.first() {
                return Err(earlier(ask, volume));
            }
            kept(ask, have, Some(PoolStep::Adopt))
        }
        PoolMedium::Ours | PoolMedium::Foreign { .. } | PoolMedium::Lost { .. } => kept(ask, have, None),
    }
}

/// The steps for an existing pool.
fn kept(ask: &PoolAsk, have: &PoolSeen, adopt: Option<PoolStep>) -> Result<Vec<PoolStep>, HostError> {
    must_be_unchanged(ask, have)?;
    let mut steps = Vec::new();
    if !have.mounted {
        steps.push(PoolStep::Mount);
    }
    steps.extend(adopt);
    steps.extend(remount(ask, have));
    steps.extend(grow(ask, have)?);
    if have.mounted && !have.missing.is_empty() {
        steps.push(PoolStep::Furnish);
    }
    Ok(steps)
}

fn absent(ask: &PoolAsk, have: Option<&PoolSeen>) -> Result<Vec<PoolStep>, HostError> {
    // A pool removes only its own data, not what an earlier object has left behind.
    let is_ours = |have: &&PoolSeen| have.recorded && have.medium != PoolMedium::Leftover;
    let Some(have) = have.filter(is_ours) else { return Ok(Vec::new()) };
    if let Some(volume) = have.volumes.first() {
        let cause = format!("it still holds `{volume}`");
        return Err(HostError::lasting(format!("remove storage pool `{}`", ask.name), "PoolInUse", cause)
            .hinting("remove or move what is in it first"));
    }
    let mount = (have.medium == PoolMedium::Ours && !have.mounted).then_some(PoolStep::Mount);
    Ok(mount.into_iter().chain([PoolStep::Remove]).collect())
}

fn earlier(ask: &PoolAsk, volume: &str) -> HostError {
    let cause = format!("an earlier storage pool of this name is still there and holds `{volume}`");
    HostError::lasting(format!("make storage pool `{}`", ask.name), "SourceNotEmpty", cause)
        .hinting("choose another name; or remove or move what is in it")
}

fn must_be_unchanged(ask: &PoolAsk, have: &PoolSeen) -> Result<(), HostError> {
    for (key, stands) in have.keys.iter().filter(|(key, _)| *key != "volatile.initial_source") {
        let Some(wanted) = ask.config.value(key).filter(|wanted| wanted != stands) else { continue };
        let cause = format!("`{key}` cannot be changed from `{stands}` to `{wanted}` once the pool is made");
        return Err(HostError::lasting(format!("change storage pool `{}`", ask.name), "CannotChange", cause)
            .hinting(format!("set {key} back to `{stands}`, or make another pool")));
    }
    Ok(())
}

fn remount(ask: &PoolAsk, have: &PoolSeen) -> Option<PoolStep> {
    let now = have.mount_options.as_deref().filter(|_| have.mounted)?;
    let wanted = ask.config.value("btrfs.mount_options").unwrap_or(BTRFS_MOUNT_OPTIONS);
    (now != wanted).then(|| PoolStep::Remount { options: wanted.to_owned() })
}

fn grow(ask: &PoolAsk, have: &PoolSeen) -> Result<Option<PoolStep>, HostError> {
    let (Some(from), Some(text)) = (have.size, ask.config.value("size")) else { return Ok(None) };
    let failed =
        |reason, cause: String| HostError::lasting(format!("resize storage pool `{}`", ask.name), reason, cause);
    let to: ByteSize = text.parse().map_err(|cause| failed("InvalidSize", format!("{cause}")))?;
    if to.0 < from {
        let cause = format!("a storage pool can only grow: it has {} and {to} is requested", ByteSize(from));
        return Err(failed("CannotShrink", cause).hinting("set size back, or make another pool"));
    }
    Ok((to.0 > from).then_some(PoolStep::Grow { from, to: to.0 }))
}

#[cfg(all(test, target_os = "linux"))]
mod real;
#[cfg(test)]
mod tests;

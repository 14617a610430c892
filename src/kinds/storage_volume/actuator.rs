//! The actuator of custom volumes: it makes, resizes and removes them on their member, and keeps their snapshots.

use std::fmt;

use super::{StorageVolumeSpec, VolumeOrigin};
use crate::custom_volume::VolumeName;
use crate::data::{DataSource, disposal};
use crate::follow_up::FollowUp;
use crate::never_created::observe_volume;
use crate::registry::{Actuator, Intent, Local, Notice};
use crate::snapshots;
use crate::tables::value::read_size;
use seedbed_host::{
    DesiredVolume, Host, HostError, MemberServices, ObservedVolume, RejectedSetting, StepContext, VolumeId,
    VolumeMedium, VolumeSource, VolumeStep, no_quota, shut_down_for_move, shut_down_users,
};
use seedbed_model::{ReasonCode, Spec};

/// Creates, changes and removes volumes on one member.
pub struct VolumeActuator;

/// The observed state of a volume.
#[derive(Clone, Debug, Default)]
pub struct ObservedCustomVolume {
    /// What exists under its name.
    own: Option<ObservedVolume>,
    /// The volume that its files come from, while it is there and that matters.
    other: Option<DesiredVolume>,
}

/// A step, and the volume that it is done with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepOn {
    /// One within the pools of the machine.
    Local(DesiredVolume, VolumeStep),
    /// Creates it, or replaces its files.
    Fill(DesiredVolume, DataSource),
    /// Gives it up.
    Release(DesiredVolume),
    /// Shuts down the containers that run with the volume whose files it takes or replaces.
    ShutDownUsers(VolumeId),
}

impl fmt::Display for StepOn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(_, step) => step.fmt(f),
            Self::Fill(_, source) => source.fmt(f),
            Self::Release(_) => f.write_str("remove it"),
            Self::ShutDownUsers(volume) => write!(f, "shut down the users of `{volume}`"),
        }
    }
}

impl Actuator for VolumeActuator {
    type Spec = StorageVolumeSpec;
    type Observed = ObservedCustomVolume;
    type Step = StepOn;

    async fn observe(
        &self,
        member @ MemberServices { host, .. }: &MemberServices,
        local: &Local<StorageVolumeSpec>,
    ) -> Result<Option<ObservedCustomVolume>, HostError> {
        // A renamed volume has the data of its earlier name.
        let is_new = !local.known && !matches!(local.spec.data.origin, Some(VolumeOrigin::Renamed { .. }));
        let own = observe_volume(member, &desired(local)?, is_new).await?;
        let is_made = own.as_ref().is_some_and(|own| own.is_made && own.medium == VolumeMedium::Ours);
        let other = if is_made { None } else { other(host, local).await? };
        Ok((own.is_some() || other.is_some()).then_some(ObservedCustomVolume { own, other }))
    }

    fn steps(
        &self,
        local: &Local<StorageVolumeSpec>,
        intent: Intent,
        have: Option<&ObservedCustomVolume>,
    ) -> Result<Vec<StepOn>, HostError> {
        let (wanted, have) = (desired(local)?, have.cloned().unwrap_or_default());
        match intent {
            Intent::Present => present(local, &wanted, have),
            // What an earlier volume of the name has left is not its own; what it has under its own earlier name is.
            Intent::Absent => {
                let own = have.own.filter(|own| own.medium == VolumeMedium::Ours).map(|_| wanted);
                let earlier =
                    have.other.filter(|_| matches!(local.spec.data.origin, Some(VolumeOrigin::Renamed { .. })));
                Ok(own.into_iter().chain(earlier).map(StepOn::Release).collect())
            }
        }
    }

    async fn conflict(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<StorageVolumeSpec>,
        _: Option<&Local<StorageVolumeSpec>>,
    ) -> Result<Option<RejectedSetting>, HostError> {
        let DesiredVolume { id, size: Some(size), .. } = desired(local)? else { return Ok(None) };
        let abilities = host.volumes.abilities(&id.pool).await?;
        // Of the drivers that keep volumes, only directories cannot limit them.
        Ok((!abilities.has_quotas).then(|| RejectedSetting::in_the_way("size", no_quota(doing(local), "dir", size))))
    }

    async fn act(
        &self,
        member: &MemberServices,
        local: &Local<StorageVolumeSpec>,
        step: &StepOn,
        context: &StepContext,
    ) -> Result<(), HostError> {
        match step {
            StepOn::Local(volume, step) => disposal::act(member, &local.key, volume, step, context).await,
            StepOn::Fill(volume, source) => source.fill(member, &local.key, volume, context).await,
            StepOn::Release(volume) => disposal::release(member, &local.key, local.uid, volume).await,
            StepOn::ShutDownUsers(volume) if is_moved(&local.spec) => shut_down_for_move(member, volume).await,
            StepOn::ShutDownUsers(volume) => shut_down_users(member, volume).await,
        }
    }

    fn is_cancellable(&self, step: &StepOn) -> bool {
        matches!(step, StepOn::Fill(_, source) if source.is_cancellable())
    }

    fn converged(&self, member: &MemberServices, local: &Local<Spec>, _: &ObservedCustomVolume) {
        if let Some(name) = VolumeName::of(&local.key) {
            disposal::label(&member.host, local, &name.id(&local.key.project));
        }
    }

    fn notice(&self, local: &Local<StorageVolumeSpec>, have: &ObservedCustomVolume) -> Option<Notice> {
        let own = have.own.as_ref()?;
        let lost = local.spec.snapshots.iter().filter(|(_, snapshot)| snapshots::is_lost(snapshot.request, own));
        snapshots::lost_notice(&lost.map(|(name, _)| name.as_str()).collect::<Vec<_>>())
    }
}

/// Whether the volume that its files come from is renamed or moved. What is written to that one afterwards would be lost.
fn takes_its_place(spec: &StorageVolumeSpec) -> bool {
    matches!(spec.data.origin, Some(VolumeOrigin::Renamed { .. })) || is_moved(spec)
}

fn is_moved(spec: &StorageVolumeSpec) -> bool {
    matches!(spec.follow_up, Some(FollowUp::Replaces { .. }))
}

/// The volume that the files come from. A later volume may have its name by now, and is never taken for it.
async fn other(host: &Host, local: &Local<StorageVolumeSpec>) -> Result<Option<DesiredVolume>, HostError> {
    let origin = local.spec.data.origin.as_ref().filter(|_| !local.known);
    let Some(other) = origin.and_then(|origin| origin.other().desired()) else { return Ok(None) };
    // A rename that a crash has interrupted has marked it as this one already.
    for volume in [other.clone(), DesiredVolume { uid: local.uid, ..other }] {
        if host
            .volumes
            .observe(&volume)
            .await?
            .is_some_and(|observed| observed.is_made && observed.medium == VolumeMedium::Ours)
        {
            return Ok(Some(volume));
        }
    }
    Ok(None)
}

fn present(
    local: &Local<StorageVolumeSpec>,
    wanted: &DesiredVolume,
    have: ObservedCustomVolume,
) -> Result<Vec<StepOn>, HostError> {
    let (spec, fill) = (&local.spec, |source| StepOn::Fill(wanted.clone(), source));
    if let Some(own) = have.own.filter(|own| own.is_made) {
        own.medium.refuse(doing(local))?;
        if let Some(source) = spec.data.replacing(local, &own) {
            return Ok(vec![StepOn::ShutDownUsers(wanted.id.clone()), fill(source)]);
        }
        let resize = (own.size != wanted.size).then_some(VolumeStep::Resize);
        let requests = spec.snapshots.values().map(|snapshot| snapshot.request).collect();
        let steps = resize.into_iter().chain(snapshots::steps(&requests, spec.data.restore, &own, &doing(local))?);
        return Ok(steps.map(|step| StepOn::Local(wanted.clone(), step)).collect());
    }
    if let Some(source) = spec.data.initial(local) {
        return Ok(vec![fill(source)]);
    }
    if local.known {
        let cause = format!("the volume `{}` was there, and is gone", wanted.id);
        return Err(HostError::permanent(doing(local), ReasonCode::VolumeLost, cause)
            .hinting("restore it; or delete it, and create it again"));
    }
    match (&spec.data.origin, have.other) {
        (None, _) => Ok(vec![fill(DataSource::Local(VolumeStep::Make(VolumeSource::Empty)))]),
        (Some(origin), Some(other)) => {
            let stop = takes_its_place(spec).then(|| StepOn::ShutDownUsers(other.id.clone()));
            Ok(stop
                .into_iter()
                .chain([fill(DataSource::Local(origin.step(other.id, !spec.snapshots.is_empty())))])
                .collect())
        }
        (Some(origin), None) => {
            Err(HostError::permanent(doing(local), ReasonCode::SourceGone, format!("{} is gone", origin.other().key))
                .hinting("delete this one, which has no files yet"))
        }
    }
}

/// The volume on the machine. A size of 0 is no limit, as in LXD.
fn desired(local: &Local<StorageVolumeSpec>) -> Result<DesiredVolume, HostError> {
    let invalid = |cause: String| HostError::permanent(doing(local), ReasonCode::InvalidConfig, cause);
    let Some(volume) = VolumeName::of(&local.key) else {
        return Err(invalid(format!("`{}` names no volume of a storage pool", local.key.name)));
    };
    let size = local.spec.config.value("size");
    let size =
        size.map(|size| read_size(size).ok_or_else(|| invalid(format!("`{size}` is not a size")))).transpose()?;
    Ok(DesiredVolume { id: volume.id(&local.key.project), uid: local.uid, size: size.filter(|size| *size > 0) })
}

fn doing(local: &Local<StorageVolumeSpec>) -> String {
    format!("create the volume `{}`", local.key.name)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::registry::{ActOutcome, AnyActuator, Inputs, Work};
    use seedbed_fake::FakeHost;
    use seedbed_host::{DesiredPool, PoolStep};
    use seedbed_model::{Config, MemberName, Revision, Spec};

    /// A machine with a storage pool of each driver that keeps volumes, named after it.
    async fn machine() -> FakeHost {
        let fake = FakeHost::new();
        for driver in ["dir", "btrfs"] {
            let (name, driver) = (driver.to_owned(), driver.to_owned());
            let pool = DesiredPool { name, uid: Revision(1), driver, config: Config::default() };
            fake.host().storage.act(&pool, &PoolStep::Make).await.expect("a pool");
        }
        fake
    }

    fn volume(pool: &str, config: serde_json::Value) -> Work {
        let spec = json!({ "config": config });
        let local = Local {
            key: format!("storage-volume/{pool}/custom/home@node1").parse().expect("a key"),
            uid: Revision(7),
            member: MemberName::from("node1"),
            spec: Spec(spec.as_object().cloned().expect("an object")),
            config: Config::default(),
            known: false,
            declared: None,
            inputs: Inputs::default(),
        };
        Work { local, intent: Intent::Present }
    }

    fn absent(work: &Work) -> Work {
        Work { intent: Intent::Absent, ..work.clone() }
    }

    async fn converge(fake: &FakeHost, work: &Work) -> ActOutcome {
        AnyActuator::converge(&VolumeActuator, &fake.member(), work, &StepContext::detached()).await
    }

    #[track_caller]
    fn done(outcome: ActOutcome) -> Vec<String> {
        let ActOutcome::Converged { steps, .. } = outcome else { panic!("{outcome:?}") };
        steps
    }

    #[track_caller]
    fn reason(outcome: ActOutcome) -> &'static str {
        let ActOutcome::Failed(error) = outcome else { panic!("{outcome:?}") };
        error.reason
    }

    async fn count(fake: &FakeHost, pool: &str) -> usize {
        fake.host().volumes.list(pool).await.expect("listed").len()
    }

    #[tokio::test]
    async fn a_volume_is_made_resized_and_removed_and_leaves_nothing() {
        let fake = machine().await;
        let work = volume("btrfs", json!({"size": "1GiB"}));
        assert_eq!(done(converge(&fake, &work).await), ["make it"]);
        assert_eq!(done(converge(&fake, &work).await), [""; 0]);
        assert_eq!(done(converge(&fake, &volume("btrfs", json!({"size": "2GiB"}))).await), ["change its size"]);
        assert_eq!(done(converge(&fake, &volume("btrfs", json!({"size": "0"}))).await), ["change its size"]);
        for _ in 0..2 {
            assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone));
            assert_eq!(count(&fake, "btrfs").await, 0);
        }
    }

    /// The volume `new`, which begins with `home`: as a `copy` `of` it, or `renamed` `from` it.
    fn beginning_with(home: &Work, (how, field): (&str, &str)) -> Work {
        let mut new = home.clone();
        let origin = json!({ how: { field: {"key": home.local.key, "uid": home.local.uid} } });
        new.local.spec.0.insert("origin".to_owned(), origin);
        (new.local.key.name, new.local.uid) = ("dir/custom/new".to_owned(), Revision(9));
        new
    }

    #[tokio::test]
    async fn a_later_volume_of_the_name_is_neither_copied_nor_taken_over() {
        let (fake, home) = (machine().await, volume("dir", json!({})));
        let mut later = home.clone();
        later.local.uid = Revision(8);
        done(converge(&fake, &later).await);
        for how in [("copy", "of"), ("renamed", "from")] {
            assert_eq!(reason(converge(&fake, &beginning_with(&home, how)).await), "SourceGone");
        }
    }

    #[tokio::test]
    async fn what_is_deleted_before_it_is_made_leaves_its_original_and_takes_its_earlier_name_along() {
        let (fake, home) = (machine().await, volume("dir", json!({})));
        done(converge(&fake, &home).await);
        for (how, left) in [(("copy", "of"), 1), (("renamed", "from"), 0)] {
            assert!(matches!(converge(&fake, &absent(&beginning_with(&home, how))).await, ActOutcome::Gone));
            assert_eq!(count(&fake, "dir").await, left);
        }
    }

    #[tokio::test]
    async fn one_in_a_pool_that_keeps_no_volumes_can_be_deleted_again() {
        let (fake, work) = (FakeHost::new(), volume("ceph", json!({})));
        let pool = DesiredPool {
            name: "ceph".to_owned(),
            uid: Revision(1),
            driver: "ceph".to_owned(),
            config: Config::default(),
        };
        fake.host().storage.act(&pool, &PoolStep::Make).await.expect("a pool");
        assert_eq!(reason(converge(&fake, &work).await), "VolumesUnsupported");
        assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone));
    }

    #[tokio::test]
    async fn a_size_is_refused_by_name_where_the_driver_cannot_limit() {
        let fake = machine().await;
        let limited = volume("dir", json!({"size": "1GiB"}));
        let refused = VolumeActuator.preflight(&fake.member(), &limited.local, None).await.expect("an answer");
        let refused = refused.expect("a refusal");
        assert_eq!(refused.setting, "size");
        assert_eq!(refused.why, "a storage pool of the driver `dir` cannot limit a volume to 1GiB");
        assert_eq!(reason(converge(&fake, &limited).await), "QuotaUnsupported");
        for fits in [volume("dir", json!({})), volume("btrfs", json!({"size": "1GiB"}))] {
            assert_eq!(VolumeActuator.preflight(&fake.member(), &fits.local, None).await.expect("an answer"), None);
        }
    }

    #[tokio::test]
    async fn what_was_lost_or_belongs_to_an_earlier_volume_is_told_and_left_alone() {
        let fake = machine().await;
        let first = volume("dir", json!({}));
        done(converge(&fake, &first).await);
        let mut second = first.clone();
        second.local.uid = Revision(8);
        assert_eq!(reason(converge(&fake, &second).await), "VolumeTaken");
        assert!(matches!(converge(&fake, &absent(&second)).await, ActOutcome::Gone));
        assert_eq!(count(&fake, "dir").await, 1);
        assert!(matches!(converge(&fake, &absent(&first)).await, ActOutcome::Gone));
        let mut known = first;
        known.local.known = true;
        assert_eq!(reason(converge(&fake, &known).await), "VolumeLost");
    }
}

//! The actuator of instances: it observes one, and executes its steps.

use super::autostart::Autostart;
use super::desired::{bare, bare_other, desired, doing, reservations, root};
use super::expand::expand;
use super::image_keys::check_requirements;
use super::networking::{addresses, filters, interfaces};
use super::power::{LAST_POWER, PowerState};
use super::service::awaited_volumes::{await_arriving_volumes, await_restored_volumes};
use super::service::member_files::MemberFiles;
use super::service::probing;
use super::steps::{ObservedInstance, Step, absent, desired_power, present};
use super::{InstanceSpec, grants, host_paths, readiness, start_snapshot, templates, volumes};
use crate::data::RootOrigin;
use crate::data::machine_name;
use crate::data::{DataSource, disposal};
use crate::device::unsupported::without_effect;
use crate::never_created::observe_volume;
use crate::registry::actuator::typed;
use crate::registry::{Actuator, ContentInput, Inputs, Intent, Local, Notice, StartOrder};
use crate::snapshots::lost_notice;
use seedbed_host::replication::no_lease;
use seedbed_host::transfer::Transfer;
use seedbed_host::{
    ContainerMedium, ContainerStep, DesiredContainer, DesiredVolume, ExpectedImage, Fingerprint, Host, HostError,
    MemberServices, ObservedContainer, Power, Reservation, ServiceState, StepContext, VolumeId, VolumeStep,
    fetch_image, shut_down,
};
use seedbed_model::{Config, Key, MemberName, Object, ReasonCode, Spec};

/// Creates, changes and removes instances on one member.
pub struct InstanceActuator;

impl Actuator for InstanceActuator {
    type Spec = InstanceSpec;
    type Observed = ObservedInstance;
    type Step = Step;

    // Its pools are no inputs: what changes in them changes no container.
    fn inputs(&self, key: &Key, spec: &InstanceSpec, found: &Inputs) -> Vec<Key> {
        let profiles = spec.profiles.iter().map(|name| Key::in_project("profile", &key.project, name));
        let named = profiles.chain(interfaces::networks(key, spec, found)).chain(filters::acls(key, spec, found));
        named.chain(volumes::named(key, spec, found)).chain(host_paths::input(key, spec, found)).collect()
    }

    fn depends_on(&self, input: &ContentInput) -> bool {
        interfaces::can_change_container(input)
    }

    async fn observe(
        &self,
        member @ MemberServices { host, .. }: &MemberServices,
        local: &Local<InstanceSpec>,
    ) -> Result<Option<ObservedInstance>, HostError> {
        let container = host.containers.observe(&findable(local)).await?;
        let power = container.as_ref().map(|container| container.power).unwrap_or_default();
        let health = probing::observe(member, local, power).await;
        // The configuration is written down first and removed last: without it there is no root either, unless the member has
        // had one.
        let other = other(host, local).await?;
        if container.is_none() && other.is_none() && !local.known {
            return Ok(None);
        }
        let written = container.as_ref().and_then(|container| container.root.clone());
        let volume = match (written, root(local)) {
            (Some(id), Ok(wanted)) => DesiredVolume { id, ..wanted },
            (Some(id), Err(_)) => DesiredVolume { id, uid: local.uid, size: None },
            (None, Ok(wanted)) => wanted,
            (None, Err(_)) if container.is_none() && other.is_none() => return Ok(None),
            (None, Err(_)) if container.is_none() || !local.known => {
                DesiredVolume { id: bare(local).root, uid: local.uid, size: None }
            }
            (None, Err(error)) => return Err(error),
        };
        // A renamed instance has the data of its earlier name. A root that a move has left unreported must be removed, or
        // a later move to this member would take these old files for its own.
        let is_moved = local.inputs.is_moving() || local.spec.data.transfer == Some(Transfer::Move);
        let is_new = !local.known && !is_moved && !matches!(local.spec.data.origin, Some(RootOrigin::Renamed { .. }));
        let root = match observe_volume(member, &volume, is_new).await {
            // The root is removed before the configuration, so a pool that cannot be read holds nothing of the instance.
            Err(_) if container.is_none() => None,
            found => found?,
        };
        if container.is_none() && root.is_none() && other.is_none() {
            return Ok(None);
        }
        let reserved = reserved(host, local).await?;
        let abilities = host.volumes.abilities(&volume.id.pool).await.unwrap_or_default();
        let is_copy_on_write = abilities.is_copy_on_write;
        let runs = power != Power::Stopped;
        let is_unready = match local.spec.due_turn().filter(|_| runs) {
            Some(turn) => readiness::unready(host, &machine_name(&local.key), &turn).await?.is_some(),
            None => false,
        };
        let name = machine_name(&local.key);
        let may_share =
            runs && expand(&local.spec, &local.inputs).devices.values().any(|it| it.value("hwaddr").is_some());
        Ok(Some(ObservedInstance {
            stability: host.containers.stability(&name),
            shared_hwaddr: if may_share { addresses::shared_hwaddr(host, &name).await } else { None },
            pending_files: if power == Power::Running {
                MemberFiles::new(member, local, &volume.id).pending().await
            } else {
                None
            },
            health,
            container,
            volume,
            root,
            is_copy_on_write,
            has_quotas: abilities.has_quotas,
            other,
            reserved,
            is_unready,
            leaves_kept_data: runs && member.cluster.retirements.is_retired(&local.key, local.uid)?,
        }))
    }

    fn steps(
        &self,
        local: &Local<InstanceSpec>,
        intent: Intent,
        have: Option<&ObservedInstance>,
    ) -> Result<Vec<Step>, HostError> {
        match intent {
            Intent::Present => present(local, have),
            Intent::Absent => absent(local, have),
        }
    }

    async fn act(
        &self,
        member @ MemberServices { host, cluster }: &MemberServices,
        local: &Local<InstanceSpec>,
        step: &Step,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let _until_the_step_is_done = probing::before_step(member, local, step).await;
        if !local.known && matches!(step, Step::Resolve | Step::Fetch(_)) {
            cluster.backup_catalog.allow_empty(&local.key, local.uid)?;
        }
        if step.starts_or_ends() || matches!(step, Step::Container(ContainerStep::Configure | ContainerStep::Plug)) {
            release_disks(member, local, step).await?;
        }
        let files = |root| MemberFiles::new(member, local, root);
        match step {
            Step::Resolve => {
                let next = local.spec.due_turn().and_then(|turn| turn.rebuild);
                cluster.image_catalog.resolve(&local.key, next.as_ref().unwrap_or(&local.spec.image), context).await
            }
            Step::Fetch(image) => fetch(member, image, context).await,
            Step::Root(volume, step @ VolumeStep::Rebuild { image, .. }) => {
                let failed = |error| HostError { reason: ReasonCode::RebuildFailed.as_str(), ..error };
                if let Some(image) = image {
                    fetch(member, image, context).await.map_err(failed)?;
                }
                let rebuild = Box::pin(disposal::act(member, &local.key, volume, step, context));
                files(&volume.id).replace_root(rebuild).await.map_err(failed)
            }
            Step::Fill(volume, source @ DataSource::Kept(_)) => {
                files(&volume.id).replace_root(Box::pin(source.fill(member, &local.key, volume, context))).await
            }
            Step::Fill(volume, source) => source.fill(member, &local.key, volume, context).await,
            Step::Release(volume) => disposal::release(member, &local.key, local.uid, volume).await,
            Step::Root(volume, step) => disposal::act(member, &local.key, volume, step, context).await,
            Step::StillRoot(volume, step) => act_while_frozen(host, &findable(local), (volume, step), context).await,
            Step::Reserve(wanted) => addresses::reserve(host, &machine_name(&local.key), wanted).await,
            Step::Container(ContainerStep::Start) => start(member, local, context).await,
            Step::Files(_) => MemberFiles::new(member, local, &findable(local).root).while_running().await,
            Step::AwaitOthers => match cluster.prerequisites.unmet(&local.key, &local.spec.after).await? {
                Some(cause) => Err(HostError::transient("start it", ReasonCode::AwaitsOthers, cause)),
                None => Ok(()),
            },
            Step::RestartUnhealthy => {
                shut_down_for_restart(host, local).await?;
                cluster.probes.record_restart(&machine_name(&local.key));
                start(member, local, context).await
            }
            Step::Container(step @ ContainerStep::Plug) => {
                await_arriving_volumes(local, "change its devices")?;
                host.containers.act(&findable(local), step).await
            }
            Step::Container(step) => host.containers.act(&findable(local), step).await,
            Step::Delay(delay) => {
                let _a_change_ends_it_early = tokio::time::timeout(*delay, context.cancelled()).await;
                Ok(())
            }
            Step::ShutDown => shut_down_for_restart(host, local).await,
            Step::ShutDownForGood => shut_down(host, &findable(local)).await,
            Step::ShutDownEarlier => match &local.spec.data.origin {
                Some(origin) => shut_down(host, &bare_other(local, origin.other())).await,
                None => Ok(()),
            },
            Step::AwaitReady => {
                let turn = local.spec.due_turn().unwrap_or_default();
                readiness::wait(host, &machine_name(&local.key), &turn, &doing(local)).await
            }
            Step::RemoveEarlier => remove_earlier(member, local).await,
        }
    }

    /// What takes long can be given up: an image on its way, and waiting for a container to stop.
    fn is_cancellable(&self, step: &Step) -> bool {
        match step {
            Step::Fill(_, source) => source.is_cancellable(),
            Step::Root(_, step) => matches!(step, VolumeStep::Rebuild { .. }),
            Step::Container(step) => matches!(step, ContainerStep::Stop { .. }),
            step => matches!(step, Step::Resolve | Step::AwaitReady | Step::Fetch(_)),
        }
    }

    fn converged(&self, member: &MemberServices, local: &Local<Spec>, have: &ObservedInstance) {
        disposal::label(&member.host, local, &have.volume.id);
    }

    fn changes_object(&self, step: &Step) -> bool {
        matches!(step, Step::Resolve)
    }

    fn start_order(&self, local: &Local<InstanceSpec>) -> Option<StartOrder> {
        Some(Autostart::of(local).order())
    }

    fn computed(&self, local: &Local<InstanceSpec>, have: &ObservedInstance) -> Config {
        Config::from([(LAST_POWER, desired_power(local).followed(have.power()))])
    }

    fn notice(&self, local: &Local<InstanceSpec>, have: &ObservedInstance) -> Option<Notice> {
        if let Some(notice) =
            have.health.as_ref().and_then(|health| probing::notice(local, have.container.as_ref(), health))
        {
            return Some(notice);
        }
        let lost = have.root.as_ref().map(|root| local.spec.lost_snapshots(root)).unwrap_or_default();
        if let Some(notice) = lost_notice(&lost).or_else(|| grants::notice(&local.inputs)) {
            return Some(notice);
        }
        let parts = have.container.as_ref().map(|container| container.needs_restart.join(", "));
        let Some(parts) = parts.filter(|parts| !parts.is_empty()) else {
            return have.shared_hwaddr.clone().or_else(|| ignored_keys(local, have));
        };
        let message = format!("a restart is needed for {parts}");
        Some(Notice { reason: ReasonCode::RestartNeeded.as_str(), message })
    }
}

/// Restores the saved files of its disks, or records that they wait, before a step that may detach a disk.
async fn release_disks(member: &MemberServices, local: &Local<InstanceSpec>, step: &Step) -> Result<(), HostError> {
    let DesiredContainer { name, root, .. } = findable(local);
    let files = MemberFiles::new(member, local, &root);
    let runs = member.host.containers.power_of(&name).await.is_ok_and(|power| power != Power::Stopped);
    let released = if runs { files.restore_disks().await } else { files.before_detaching().await };
    match step {
        Step::Container(ContainerStep::Plug) if runs && released.is_ok() => files.before_detaching().await,
        Step::Container(ContainerStep::Plug | ContainerStep::Start) => released,
        Step::Container(ContainerStep::Configure) if runs && local.spec.state != Some(PowerState::Stopped) => released,
        // Nothing holds back a stop, or the resize of a full root. The saved files then wait for their disk.
        _ => Ok(()),
    }
}

async fn start(
    member @ MemberServices { host, cluster }: &MemberServices,
    local: &Local<InstanceSpec>,
    context: &StepContext,
) -> Result<(), HostError> {
    // The machine itself refuses a start under a lease that has ended.
    if cluster.replication.needs_lease(&local.key, local.uid)?
        && !host.guard.leases().contains_key(&machine_name(&local.key))
    {
        return Err(no_lease("start it"));
    }
    let config = expand(&local.spec, &local.inputs).config;
    check_requirements(&local.key, &config, host.hardware.has_cgroup_v1())?;
    await_arriving_volumes(local, "start it")?;
    await_restored_volumes(host, local).await?;
    start_snapshot::take(member, local, &config, context).await;
    let container = findable(local);
    let files = MemberFiles::new(member, local, &container.root);
    let has_run = templates::apply(host, local, &container).await?;
    files.before_start(has_run).await?;
    host.containers.act(&container, &ContainerStep::Start).await?;
    cluster.start_snapshots.note_start(&local.key);
    // The files on its disks can be reached only now.
    files.while_running().await
}

async fn act_while_frozen(
    host: &Host,
    container: &DesiredContainer,
    (volume, step): (&DesiredVolume, &VolumeStep),
    context: &StepContext,
) -> Result<(), HostError> {
    // It must not be frozen for as long as a backup takes.
    host.volumes.wait_until_idle(&volume.id).await?;
    host.containers.act(container, &ContainerStep::Freeze).await?;
    let done = host.volumes.act(volume, step, context).await;
    // It goes on whatever has become of that.
    host.containers.act(container, &ContainerStep::Unfreeze).await.and(done)
}

/// Removes the container that the instance had under its earlier name.
async fn remove_earlier(
    MemberServices { host, cluster }: &MemberServices,
    local: &Local<InstanceSpec>,
) -> Result<(), HostError> {
    let Some(origin) = &local.spec.data.origin else { return Ok(()) };
    let earlier = bare_other(local, origin.other());
    cluster.probes.forget(&earlier.name);
    // The container goes last: this step is done again as long as it is there.
    host.network.reserve(&earlier.name, &[]).await?;
    host.containers.act(&earlier, &ContainerStep::Remove).await
}

/// Tells of keys that do nothing, also those of profiles: LXD's clients are shown no warnings when they set one.
fn ignored_keys(local: &Local<InstanceSpec>, have: &ObservedInstance) -> Option<Notice> {
    let all = expand(&local.spec, &local.inputs);
    let warnings = without_effect(&all.config, &all.devices);
    let keys: Vec<String> = warnings.iter().map(|warning| warning.path[1..].join(".")).collect();
    let of_keys = format!("these keys have no effect on containers: {}", keys.join(", "));
    let of_size = format!("`size` of its root has no effect: the pool `{}` has no quotas", have.volume.id.pool);
    let notes = [(!keys.is_empty(), of_keys), (have.volume.size.is_some() && !have.has_quotas, of_size)];
    let notes: Vec<String> = notes.into_iter().filter_map(|(holds, note)| holds.then_some(note)).collect();
    (!notes.is_empty()).then(|| Notice { reason: ReasonCode::KeysIgnored.as_str(), message: notes.join("; ") })
}

async fn fetch(member: &MemberServices, image: &Fingerprint, context: &StepContext) -> Result<(), HostError> {
    let expected = ExpectedImage { fingerprint: Some(image.clone()), ..ExpectedImage::default() };
    fetch_image(member, &expected, context).await.map(drop)
}

/// The volume that a member has made for the root of an instance, whatever its profiles say by now.
///
/// # Errors
/// When the machine cannot be asked.
pub async fn written_root(host: &Host, instance: &Object, member: &MemberName) -> Result<Option<VolumeId>, HostError> {
    let Some(local) = Local::of(instance, member) else { return Ok(None) };
    let found = host.containers.observe(&bare(&typed::<InstanceSpec>(&local)?)).await?;
    Ok(found.filter(|found| found.medium == ContainerMedium::Ours).and_then(|found| found.root))
}

/// The ID by which cloud-init tells whether it has run in an instance before; `None` without a guest API.
pub fn cloud_init_id(local: &Local<Spec>) -> Option<String> {
    let local = typed::<InstanceSpec>(local).ok()?;
    desired(&local).ok()?.settings.guest.map(|guest| guest.instance_id)
}

/// What the DHCP servers of its member are to keep for an instance.
pub fn reserved_addresses(local: &Local<Spec>) -> Vec<Reservation> {
    typed::<InstanceSpec>(local).and_then(|local| reservations(&local)).unwrap_or_default()
}

/// The container of the instance that the root comes from. That of a copy does not matter once the copy is made.
async fn other(host: &Host, local: &Local<InstanceSpec>) -> Result<Option<ObservedContainer>, HostError> {
    let Some(origin) = &local.spec.data.origin else { return Ok(None) };
    if local.known && matches!(origin, RootOrigin::Copy { .. }) {
        return Ok(None);
    }
    let found = host.containers.observe(&bare_other(local, origin.other())).await?;
    // A later instance may have the name by now.
    Ok(found.filter(|found| found.medium == ContainerMedium::Ours))
}

/// What the DHCP servers keep for an instance. With unreadable addresses it can still be removed.
async fn reserved(host: &Host, local: &Local<InstanceSpec>) -> Result<ServiceState, HostError> {
    host.network.reserved(&machine_name(&local.key), &reservations(local).unwrap_or_default()).await
}

/// An instance that is to run is not stopped for a start that would be refused.
async fn shut_down_for_restart(host: &Host, local: &Local<InstanceSpec>) -> Result<(), HostError> {
    let container = findable(local);
    if local.spec.state == Some(PowerState::Running) && !local.inputs.is_restoring {
        host.containers.check_start(&container)?;
    }
    shut_down(host, &container).await
}

/// The container of an instance. One with unreadable settings can still be found and removed.
fn findable(local: &Local<InstanceSpec>) -> DesiredContainer {
    desired(local).unwrap_or_else(|_| bare(local))
}

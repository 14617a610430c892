//! The steps from the observed state of an instance to what is wanted. Pure.
//!
//! The configuration is written down before anything else, and removed last. So whatever a crash leaves half-made is found
//! again, with the pool that it is in, even when a profile has changed since.

mod step;

use super::InstanceSpec;
use super::autostart::Autostart;
use super::check::is_on;
use super::desired::{ROOT_ELSEWHERE, desired, doing, reservations, root};
use super::expand::expand;
use super::power::{DesiredPower, LAST_POWER, PowerState};
use super::{readiness, snapshots};
use crate::data::DELETE_PROTECTION;
use crate::data::DataSource;
use crate::data::RootOrigin;
use crate::registry::{Local, Notice};
use seedbed_host::health::CheckReport;
use seedbed_host::{
    ContainerMedium, ContainerStep, DesiredVolume, Ending, Fingerprint, HostError, ObservedContainer, ObservedVolume,
    Power, ServiceState, Stability, VolumeMedium, VolumeSource, VolumeStep,
};
use seedbed_model::ReasonCode;

pub use step::Step;

/// The observed state of an instance.
#[derive(Clone, Debug)]
pub struct ObservedInstance {
    /// Its container; `None` when nothing is written down.
    pub container: Option<ObservedContainer>,
    /// The volume that its root is in, or is to be in.
    pub volume: DesiredVolume,
    /// The observed state of that volume.
    pub root: Option<ObservedVolume>,
    /// Whether a snapshot of it takes no time. Programs would write in the middle of a longer one.
    pub is_copy_on_write: bool,
    /// Whether its pool can limit its size.
    pub has_quotas: bool,
    /// The container of the instance that its root comes from, as long as that matters.
    pub other: Option<ObservedContainer>,
    /// What the DHCP servers of the machine keep for it.
    pub reserved: ServiceState,
    /// Whether it is its turn in a rollout, and it is not ready.
    pub is_unready: bool,
    /// How well its container stays up.
    pub stability: Stability,
    /// The notice that another running container has one of its MAC addresses.
    pub shared_hwaddr: Option<Notice>,
    /// What is to be done for the files of the running container.
    pub pending_files: Option<String>,
    /// Its health, if it has a check and runs.
    pub health: Option<CheckReport>,
    /// Whether it runs and is being deleted, and the cluster keeps its root.
    pub leaves_kept_data: bool,
}

impl ObservedInstance {
    /// Whether the container runs.
    pub fn power(&self) -> Power {
        self.container.as_ref().map(|container| container.power).unwrap_or_default()
    }

    fn ended(&self) -> Option<Ending> {
        self.container.as_ref()?.ended
    }

    /// The container that the instance had under its earlier name.
    fn earlier(&self, spec: &InstanceSpec) -> Option<&ObservedContainer> {
        self.other.as_ref().filter(|_| matches!(spec.data.origin, Some(RootOrigin::Renamed { .. })))
    }
}

/// What is wanted of the power of an instance, and what is known of it.
pub fn desired_power(local: &Local<InstanceSpec>) -> DesiredPower<'_> {
    let declared = local.declared.as_ref().map(|declared| declared.text("state")).unwrap_or_default();
    let is_up = |state: PowerState| state != PowerState::Stopped && state.word() == declared;
    DesiredPower {
        // What is asked for stays open until the move is over.
        state: local.spec.state.filter(|_| !local.inputs.is_moving()),
        stop: local.spec.stop.unwrap_or_default(),
        is_declared: PowerState::ALL.into_iter().any(is_up),
        autostart: Autostart::of(local).is_on,
        last: local.config.value(LAST_POWER),
    }
}

/// The steps for an instance that is to exist.
pub fn present(local: &Local<InstanceSpec>, have: Option<&ObservedInstance>) -> Result<Vec<Step>, HostError> {
    let turn = local.spec.due_turn();
    let awaits_image = turn.as_ref().is_some_and(|turn| turn.rebuild.is_some());
    // It stops whatever is wrong with its settings. Otherwise that is told before anything is done.
    let is_ours =
        |have: &&ObservedInstance| have.container.as_ref().is_some_and(|it| it.medium == ContainerMedium::Ours);
    if let Some(have) = have.filter(is_ours).filter(|have| have.power() != Power::Stopped)
        && local.spec.state == Some(PowerState::Stopped)
        && (awaits_image || desired(local).is_err() || root(local).is_ok_and(|wanted| wanted.id != have.volume.id))
    {
        return Ok(desired_power(local).steps(have.power(), have.ended()).into_iter().map(Step::Container).collect());
    }
    if awaits_image {
        return Ok(vec![Step::Resolve]);
    }
    let mut steps = to_declared(local, have)?;
    let starts = steps.contains(&Step::Container(ContainerStep::Start));
    add_service_steps(local, have, &mut steps);
    let runs_unready = have.is_some_and(|have| have.is_unready && have.power() == Power::Running);
    if turn.is_some() && desired_power(local).state == Some(PowerState::Running) && (starts || runs_unready) {
        steps.push(Step::AwaitReady);
    }
    // Only a declared instance is started again and again. Another one may be a job that people start.
    let is_kept_up = |have: &&ObservedInstance| have.power() == Power::Running && desired_power(local).is_declared;
    let settled = have.filter(|_| steps.is_empty()).filter(is_kept_up);
    settled.and_then(|have| readiness::crash_loop(&local.key, have.stability)).map_or(Ok(steps), Err)
}

/// Adds the steps for `after`, `files` and `health`. A start writes the files itself.
fn add_service_steps(local: &Local<InstanceSpec>, have: Option<&ObservedInstance>, steps: &mut Vec<Step>) {
    let interrupts = |step: &Step| step.starts_or_ends() || *step == Step::ShutDownEarlier;
    if let Some(first) = steps.iter().position(interrupts) {
        // An instance that runs is not stopped for a start that has to wait.
        if !local.spec.after.is_empty() && steps.contains(&Step::Container(ContainerStep::Start)) {
            steps.insert(first, Step::AwaitOthers);
        }
    } else if let Some(have) = have.filter(|_| !steps.contains(&Step::Container(ContainerStep::Freeze))) {
        // A frozen container is observed without its files.
        let thaws = steps.contains(&Step::Container(ContainerStep::Unfreeze)) && !local.spec.files.is_empty();
        // Its new files may name an instance that has yet to start.
        if have.pending_files.is_some() && local.spec.has_file_turn() && !local.spec.after.is_empty() {
            steps.push(Step::AwaitOthers);
        }
        steps.extend(
            have.pending_files.clone().or_else(|| thaws.then(|| "compare its files".to_owned())).map(Step::Files),
        );
        if steps.is_empty() && have.health.as_ref().is_some_and(|health| health.needs_restart) {
            steps.push(Step::RestartUnhealthy);
        }
    }
}

fn to_declared(local: &Local<InstanceSpec>, have: Option<&ObservedInstance>) -> Result<Vec<Step>, HostError> {
    desired(local)?;
    let wanted = root(local)?;
    let container = have.and_then(|have| have.container.as_ref());
    let mut steps = Vec::new();
    if let Some(container) = container {
        container.medium.refuse(doing(local))?;
    }
    let has_root = |have: &&ObservedInstance| have.root.is_some() || local.known;
    if let Some(have) = have.filter(has_root).filter(|have| have.volume.id != wanted.id) {
        let (from, to) = (&have.volume.id.pool, &wanted.id.pool);
        let cause = format!("its root is in the storage pool `{from}`, and cannot move to `{to}` yet");
        return Err(HostError::permanent(doing(local), ROOT_ELSEWHERE, cause)
            .hinting(format!("set the pool of its root disk back to `{from}`, in the instance or in its profile")));
    }
    if container.is_none_or(|container| !container.is_configured) {
        steps.push(Step::Container(ContainerStep::Configure));
    }
    let earlier = have.and_then(|have| have.earlier(&local.spec));
    steps.extend(earlier.filter(|earlier| earlier.power != Power::Stopped).map(|_| Step::ShutDownEarlier));
    steps.extend(root_steps(local, wanted.clone(), have)?);
    if steps.contains(&Step::Resolve) {
        return Ok(vec![Step::Resolve]);
    }
    steps.extend(earlier.map(|_| Step::RemoveEarlier));
    let (power, ended) = match have {
        Some(have) => snapshot_steps(local, &wanted, have, &mut steps)?,
        None => Default::default(),
    };
    let addresses = reservations(local)?;
    let is_otherwise = have.map_or(!addresses.is_empty(), |have| have.reserved == ServiceState::Otherwise);
    let reserve = (is_otherwise && !local.spec.leaves_addresses()).then_some(Step::Reserve(addresses));
    // An address, a limit or a size that cannot be had does not keep it running.
    if power != Power::Stopped && local.spec.state == Some(PowerState::Stopped) && !local.inputs.is_moving() {
        let resize: Vec<Step> =
            steps.extract_if(.., |step| matches!(step, Step::Root(_, VolumeStep::Resize))).collect();
        steps.extend(desired_power(local).steps(power, ended).into_iter().map(Step::Container).chain(reserve));
        steps.extend(resize);
        return Ok(steps);
    }
    steps.extend(reserve);
    if power != Power::Stopped && container.is_some_and(|container| !container.is_limited) {
        steps.push(Step::Container(ContainerStep::Limit));
    }
    if local.inputs.is_moving() {
        return Ok(steps);
    }
    let desired_power = desired_power(local);
    steps.extend(desired_power.steps(power, ended).into_iter().map(Step::Container));
    if desired_power.was_up_before_boot(ended) && steps.contains(&Step::Container(ContainerStep::Start)) {
        steps.extend(Autostart::of(local).delay.map(Step::Delay));
    }
    // Last, so that a device that cannot be had does not keep it from being stopped. A start and an end see to devices themselves.
    let is_plugged = container.is_none_or(|it| it.has_devices);
    if !is_plugged && !steps.iter().any(Step::starts_or_ends) {
        steps.push(Step::Container(ContainerStep::Plug));
    }
    Ok(steps)
}

/// Adds the steps for snapshots, and those of its turn in a rollout. Returns whether the container runs after them, and how it ended if not.
fn snapshot_steps(
    local: &Local<InstanceSpec>,
    wanted: &DesiredVolume,
    have: &ObservedInstance,
    steps: &mut Vec<Step>,
) -> Result<(Power, Option<Ending>), HostError> {
    let (mut power, mut ended) = (have.power(), have.ended());
    let Some(root) = have.root.as_ref().filter(|root| root.is_made) else { return Ok((power, ended)) };
    let is_to_run = local.spec.state == Some(PowerState::Running);
    let is_due = local.spec.due_turn().is_some() && !local.inputs.is_moving();
    // A daemon that died while it made a snapshot has left it so.
    if power == Power::Frozen && is_to_run {
        steps.push(Step::Container(ContainerStep::Unfreeze));
        power = Power::Running;
    }
    if let Some(source) = local.spec.data.replacing(local, root) {
        // The kill also resets the count of its crashes.
        steps.extend([Step::ShutDown, Step::Container(ContainerStep::Kill), Step::Fill(wanted.clone(), source)]);
        return Ok((Power::Stopped, Some(Ending::Halt)));
    }
    for step in snapshots::steps(&local.spec, root, &doing(local))? {
        let is_back = matches!(step, VolumeStep::Restore { .. } | VolumeStep::Rebuild { .. });
        if is_back && power != Power::Stopped {
            // It runs until the image is here. Its volumes stay, so its programs get the time to close their files.
            match &step {
                VolumeStep::Rebuild { image, .. } if is_due => {
                    steps.extend(image.clone().map(Step::Fetch).into_iter().chain([Step::ShutDown]));
                }
                _ => steps.push(Step::Container(ContainerStep::Kill)),
            }
            (power, ended) = (Power::Stopped, Some(Ending::Halt));
        }
        // The crashes of its old files no longer count.
        steps.extend((is_back && have.stability.early_exits > 0).then_some(Step::Container(ContainerStep::Kill)));
        // Only what is to run goes on by itself after a crash.
        let takes_time = matches!(step, VolumeStep::Snapshot { .. }) && !have.is_copy_on_write;
        let is_stopped_for_it = takes_time && power == Power::Running && is_to_run;
        steps.push(match is_stopped_for_it {
            true => Step::StillRoot(wanted.clone(), step),
            false => Step::Root(wanted.clone(), step),
        });
    }
    let needs_restart = have.container.as_ref().is_some_and(|container| !container.needs_restart.is_empty());
    if is_due && is_to_run && needs_restart && power == Power::Running {
        steps.push(Step::ShutDown);
        (power, ended) = (Power::Stopped, Some(Ending::Halt));
    }
    Ok((power, ended))
}

fn root_steps(
    local: &Local<InstanceSpec>,
    wanted: DesiredVolume,
    have: Option<&ObservedInstance>,
) -> Result<Vec<Step>, HostError> {
    if let Some(have) = have.and_then(|have| have.root.as_ref()).filter(|root| root.is_made) {
        have.medium.refuse(doing(local))?;
        let is_resized = have.size != wanted.size;
        return Ok(is_resized.then_some(Step::Root(wanted, VolumeStep::Resize)).into_iter().collect());
    }
    if let Some(source) = local.spec.data.initial(local) {
        return Ok(vec![Step::Fill(wanted, source)]);
    }
    if local.known {
        let cause = format!("its root `{}` was there, and is gone", wanted.id);
        return Err(HostError::permanent(doing(local), ReasonCode::RootLost, cause)
            .hinting("restore the volume; or delete the instance, and create it again"));
    }
    let fill = |step| Step::Fill(wanted.clone(), DataSource::Local(step));
    if let Some(origin) = &local.spec.data.origin {
        let other = have.and_then(|have| have.other.as_ref());
        return Ok(vec![fill(origin.root_step(&local.spec, &wanted, other, doing(local))?)]);
    }
    if local.spec.image.is_empty() {
        return Ok(vec![fill(VolumeStep::Make(VolumeSource::Empty))]);
    }
    let Ok(image) = local.spec.image.parse::<Fingerprint>() else { return Ok(vec![Step::Resolve]) };
    Ok(vec![Step::Fetch(image.clone()), fill(VolumeStep::Make(VolumeSource::Image(image)))])
}

/// The steps for an instance that is to be gone. What an earlier instance of the name has left is not its own.
pub fn absent(local: &Local<InstanceSpec>, have: Option<&ObservedInstance>) -> Result<Vec<Step>, HostError> {
    let Some(have) = have else { return Ok(Vec::new()) };
    let container = have.container.as_ref().filter(|container| container.medium == ContainerMedium::Ours);
    let root = have.root.as_ref().filter(|root| root.medium == VolumeMedium::Ours);
    let earlier = have.earlier(&local.spec);
    if container.is_none() && root.is_none() && earlier.is_none() {
        return Ok(Vec::new());
    }
    // Neither a copy that has failed nor what a move leaves behind is the data that is to be protected.
    let has_data = local.known || earlier.is_some() || root.is_some_and(|root| root.is_made);
    if has_data && !local.inputs.is_moving() && is_on(&expand(&local.spec, &local.inputs).config, DELETE_PROTECTION) {
        let doing = format!("remove the instance `{}`", local.key.name);
        return Err(HostError::permanent(doing, ReasonCode::Protected, "Instance is protected")
            .hinting("set security.protection.delete to false first"));
    }
    let mut steps = Vec::new();
    if let Some(container) = container.filter(|container| container.power != Power::Stopped) {
        // Its programs save their state, which returns with the files.
        if have.leaves_kept_data && container.power == Power::Running {
            steps.push(Step::ShutDownForGood);
        }
        steps.push(Step::Container(ContainerStep::Kill));
    }
    steps.extend(root.map(|_| Step::Release(have.volume.clone())));
    let is_reserved = have.reserved != ServiceState::Absent;
    steps.extend(container.filter(|_| is_reserved).map(|_| Step::Reserve(Vec::new())));
    steps.extend(container.map(|_| Step::Container(ContainerStep::Remove)));
    if let (Some(earlier), Some(origin)) = (earlier, &local.spec.data.origin) {
        steps.extend((earlier.power != Power::Stopped).then_some(Step::ShutDownEarlier));
        let volume = earlier.root.clone().map(|id| DesiredVolume { id, uid: origin.other().uid, size: None });
        steps.extend(volume.map(Step::Release));
        steps.push(Step::RemoveEarlier);
    }
    Ok(steps)
}

//! Everything that a container needs of the machine before it starts, and the limits that it has while it runs.

use std::collections::BTreeSet;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};
use rustix::io::Errno;
use tokio::time::sleep;

use super::config::{self, HOOK, SECCOMP, SECCOMP_FILE, Surroundings};
use super::devices::{MountSource, PreparedDisk, device_rules, wanted_nodes};
use super::engine::{self, has_apparmor, has_seccomp};
use super::record::{self, Folder, Running};
use super::{LinuxContainers, lxcfs};
use crate::{Runner, ToolCommand, scoped_open, volumes};
use seedbed_host::{
    ContainerSettings, Cpus, DesiredContainer, Device, Disk, DiskSource, HostError, IdMap, IdRange, Nic, VolumeId,
};
use seedbed_model::ReasonCode;

/// Written into the container's folder, so that it is the same for as long as the container runs.
const HOOK_TEXT: &str = include_str!("hook.sh");

/// So long the kernel may take to remove the interface of a container that has just ended.
const INTERFACE_STEPS: u32 = 200;
const STEP: Duration = Duration::from_millis(10);

impl LinuxContainers {
    pub(super) async fn must_run_containers(&self, doing: &str) -> Result<(), HostError> {
        engine::must_fit(&self.engine_now().await, doing)?;
        self.cgroups.must_be_there()
    }

    /// Writes the files that the engine starts a container from. Returns the disks to mount, outer ones first.
    pub(super) async fn prepare<'a>(
        &self,
        folder: &Folder,
        desired: &'a DesiredContainer,
        doing: &str,
    ) -> Result<Vec<PreparedDisk<'a>>, HostError> {
        self.must_run_containers(doing).await?;
        for nic in desired.nics() {
            self.must_be_free(nic, doing).await?;
        }
        let settings = folder.settings().unwrap_or_default();
        let (device_rules, options) = (check_settings(&settings, doing)?, settings.start);
        load_modules(self.runner.as_ref(), &options.kernel_modules, doing).await?;
        let is_translated = self.give(&desired.root, desired, doing).await?;
        let mut started = desired.clone();
        started.devices.retain(|_, device| device.is_of_engine());
        folder.forget_sources()?;
        let mut disks = Vec::new();
        for (name, device) in Device::in_order(&desired.devices) {
            if let Device::Disk(disk) = device {
                disks.extend(self.prepare_disk(desired, (name, disk), doing).await?);
            }
        }
        let cpus = self.chosen_cpus(desired)?;
        let around = Surroundings {
            folder: folder.path(""),
            root: volumes::files_of(&self.state, &desired.root)?,
            is_translated,
            lxcfs: lxcfs::files(Path::new(lxcfs::MOUNT_POINT)),
            limits: self.cgroups.settings(&desired.limits, cpus.as_ref(), false),
            has_apparmor: has_apparmor(),
            has_seccomp: has_seccomp(),
            has_devices_v2: self.cgroups.is_v2("devices"),
            device_rules,
            options,
        };
        folder.begin()?;
        folder.write(HOOK, HOOK_TEXT)?;
        let policy = &around.options.raw_seccomp;
        folder.write(SECCOMP_FILE, if policy.is_empty() { SECCOMP } else { policy })?;
        folder.set_started_options(&around.options)?;
        folder.write("config", &config::text(desired, &around)?)?;
        folder.start(&started)?;
        Ok(disks)
    }

    /// Lets a running container have the limits that are asked for.
    pub(super) fn limit(
        &self,
        folder: &Folder,
        desired: &DesiredContainer,
        running: Running,
        doing: &str,
    ) -> Result<(), HostError> {
        let cpus = self.chosen_cpus(desired)?;
        for setting in self.cgroups.settings(&desired.limits, cpus.as_ref(), true) {
            self.cgroups.set(running.init.pid, &setting, doing)?;
        }
        let Some(started) = folder.started() else { return Ok(()) };
        folder.start(&DesiredContainer { limits: desired.limits.clone(), ..started })
    }

    /// The processors of a container; those that are only counted are those that other running ones have least.
    fn chosen_cpus(&self, desired: &DesiredContainer) -> Result<Option<BTreeSet<u32>>, HostError> {
        let Some(cpus) = &desired.limits.cpus else { return Ok(None) };
        let others = record::all(&self.state)?.into_iter().filter(|other| other.name != desired.name);
        let others = others.filter_map(|other| self.cgroups.cpus_of(other.running()?.init.pid));
        let others: Vec<BTreeSet<u32>> = others.collect();
        Ok(Some(Cpus::choose(cpus, &self.cgroups.cpus(), &others)))
    }

    /// Gives the files of a volume to the container. Returns whether the kernel translates their owners.
    async fn give(&self, id: &VolumeId, desired: &DesiredContainer, doing: &str) -> Result<bool, HostError> {
        self.check_volume(id, desired, doing).await?;
        let known = self.translates.lock().get(&id.pool).copied();
        let translates = volumes::give(&self.state, id, desired.ids, known).await?;
        self.translates.lock().insert(id.pool.clone(), translates);
        self.check_raw_idmap(id, desired, doing)?;
        Ok(translates && !desired.is_privileged())
    }

    /// Fails unless a volume is there and can be given to the container. It changes no file.
    pub(super) async fn check_volume(
        &self,
        id: &VolumeId,
        desired: &DesiredContainer,
        doing: &str,
    ) -> Result<(), HostError> {
        self.open_volume(id).await?;
        let known = self.translates.lock().get(&id.pool).copied();
        // Where the kernel does not translate, files with the container's own numbers are those of a privileged one.
        let owners = volumes::shifted(&self.state, id).or((known == Some(false)).then_some(IdRange::MACHINE));
        // A disk is recorded before it is attached, so a running container is among the users of its new volume.
        if known != Some(true)
            && owners.is_some_and(|ids| ids != desired.ids)
            && let Some(other) = record::users_of(&self.state, id).find(|user| *user != desired.name)
        {
            let cause = format!(
                "the container `{other}` is running with the volume `{id}`, which can belong to one of them only"
            );
            return Err(HostError::permanent(doing, ReasonCode::VolumeInUse, cause)
                .hinting("keep it in a pool whose file system can translate owners"));
        }
        self.check_raw_idmap(id, desired, doing)
    }

    /// Refuses `raw.idmap` on a pool that is known to have no idmapped mounts.
    fn check_raw_idmap(&self, id: &VolumeId, desired: &DesiredContainer, doing: &str) -> Result<(), HostError> {
        let shifts = self.translates.lock().get(&id.pool) == Some(&false) && !desired.is_privileged();
        if !shifts || Folder::of(&self.state, &desired.name)?.settings().unwrap_or_default().start.raw_idmap.is_empty()
        {
            return Ok(());
        }
        let cause = format!("`raw.idmap` needs idmapped mounts, which the storage pool `{}` does not have", id.pool);
        Err(HostError::permanent(doing, ReasonCode::Unsupported, cause)
            .hinting("use dir, btrfs, lvm, or ZFS 2.2 or later; or unset `raw.idmap`"))
    }

    /// Fails unless the files of a volume are there.
    pub(super) async fn open_volume(&self, id: &VolumeId) -> Result<(), HostError> {
        self.drivers.open(id).await?;
        volumes::must_exist(&self.state, id)
    }

    /// What a disk device shows; `None` for what is missing and not required.
    pub(super) async fn source(
        &self,
        disk: &Disk,
        desired: &DesiredContainer,
        doing: &str,
    ) -> Result<Option<MountSource>, HostError> {
        let (path, is_translated): (PathBuf, bool) = match &disk.source {
            DiskSource::Volume(id) => match self.give(id, desired, doing).await {
                Err(error) if volumes::is_missing(&error) && !disk.required => return Ok(None),
                given => (volumes::files_of(&self.state, id)?, given?),
            },
            DiskSource::Path { path, shift, .. } => (path.clone(), *shift && !desired.is_privileged()),
        };
        let refuses_links = matches!(disk.source, DiskSource::Path { refuses_links: true, .. });
        if refuses_links && is_translated {
            let cause = "`shift` would let a project with restricted paths make set-user-ID files of the member's root";
            return Err(HostError::permanent(doing, ReasonCode::SourceRefused, cause).hinting("unset `shift`"));
        }
        let found = if refuses_links { metadata_of_restricted(&path) } else { std::fs::metadata(&path) };
        match found {
            Ok(found) if found.file_type().is_block_device() => {
                MountSource::of_device(path, disk.read_only, is_translated, doing).await.map(Some)
            }
            Ok(found) => Ok(Some(MountSource {
                identity: (found.dev(), found.ino()),
                is_file: !found.is_dir(),
                path,
                is_translated,
                ..MountSource::default()
            })),
            Err(cause) if refuses_links && cause.raw_os_error() == Some(libc::ELOOP) => {
                let cause = format!("`{}` has a symbolic link, which its project may not follow", path.display());
                Err(HostError::permanent(doing, ReasonCode::SourceRefused, cause)
                    .hinting("name the path that it leads to"))
            }
            Err(_) if !disk.required => Ok(None),
            Err(cause) => {
                let cause = format!("`{}`, which it is to see at `{}`: {cause}", path.display(), disk.path);
                Err(HostError::permanent(doing, ReasonCode::SourceMissing, cause)
                    .hinting("create it, or set `required` to false"))
            }
        }
    }

    /// incus#3521, lxd#12546: the other end of an interface was left behind, or had the name of somebody else's.
    pub(super) async fn must_be_free(&self, nic: &Nic, doing: &str) -> Result<(), HostError> {
        if !nic.bridge.is_empty() && self.kernel.find(&nic.bridge).await?.is_none_or(|bridge| bridge.kind != "bridge") {
            let cause = format!("there is no bridge `{}` (yet)", nic.bridge);
            return Err(HostError::transient(doing, ReasonCode::BridgeMissing, cause));
        }
        for _ in 0..INTERFACE_STEPS {
            if self.kernel.find(&nic.host_name).await?.is_none() {
                return Ok(());
            }
            sleep(STEP).await;
        }
        let cause = format!("there is already an interface `{}`", nic.host_name);
        Err(HostError::permanent(doing, ReasonCode::InterfaceTaken, cause).hinting("give it another `host_name`"))
    }
}

/// Refuses settings that this machine cannot start a container with. Returns the rules for the devices among them.
pub(super) fn check_settings(settings: &ContainerSettings, doing: &str) -> Result<Vec<String>, HostError> {
    let (nodes, found) = wanted_nodes(settings, doing);
    found?;
    must_spare_other_containers(&settings.start.raw_idmap, doing)?;
    device_rules(&nodes, doing)
}

/// The machine's range for containers is given out by the daemon alone.
fn must_spare_other_containers(map: &IdMap, doing: &str) -> Result<(), HostError> {
    let shared = engine::machine_ids();
    let Some(mapping) = map.users.iter().chain(&map.groups).find(|it| it.on_machine().overlaps(shared)) else {
        return Ok(());
    };
    let cause = format!(
        "`raw.idmap` uses the host's IDs from {}, but {shared} are reserved for containers",
        mapping.on_machine()
    );
    Err(HostError::permanent(doing, ReasonCode::InvalidConfig, cause).hinting("map IDs outside of that range"))
}

async fn load_modules(runner: &dyn Runner, modules: &[String], doing: &str) -> Result<(), HostError> {
    for module in modules.iter().filter(|name| !Path::new("/sys/module").join(name.replace('-', "_")).exists()) {
        let loaded = runner.run(ToolCommand::new("modprobe", ["--use-blacklist", "--", module])).await?;
        if !loaded.is_good() {
            let cause = format!("the kernel module `{module}` cannot be loaded: {}", loaded.complaint());
            return Err(HostError::permanent(doing, ReasonCode::ModuleMissing, cause)
                .hinting("install it, or change `linux.kernel_modules`"));
        }
    }
    Ok(())
}

/// Follows no link but a last one that stays within its own directory. Any other fails with `ELOOP`.
fn metadata_of_restricted(path: &Path) -> std::io::Result<std::fs::Metadata> {
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let (directory, name) = path.parent().zip(path.file_name()).unwrap_or((path, ".".as_ref()));
    let directory = openat2(CWD, directory, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS)?;
    let within = ResolveFlags::BENEATH | ResolveFlags::NO_MAGICLINKS;
    let opened = scoped_open::open(directory, Path::new(name), flags, Mode::empty(), within);
    std::fs::File::from(opened.map_err(|cause| if cause == Errno::XDEV { Errno::LOOP } else { cause })?).metadata()
}

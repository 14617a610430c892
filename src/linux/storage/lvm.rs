//! The driver `lvm`: a pool is a volume group in a loop file or on a device, or an existing one, with a thin pool in
//! it.

use std::path::{Path, PathBuf};

use super::block;
use super::context::{self, PoolContext, StorageTools};
use super::record::{Backing, PoolRecord};
use super::volume_group::{
    devices, group, logical_volumes, make_group, make_thin_pool, remove_group, tag, take_group, taken, vg_name,
};
use super::{Driver, Inspection, inspect_record, state_of};
use crate::ToolCommand;
use seedbed_host::{DriverState, HostError, ObservedPool, PoolMedium, PoolUsage};
use seedbed_model::{ByteSize, ReasonCode};

/// The driver `lvm`.
pub struct Lvm;

/// The name of the thin pool when none is given, as in LXD.
const THIN_POOL: &str = "LXDThinPool";

/// The prefixes of volume names, as in LXD.
const VOLUMES: [&str; 4] = ["containers_", "custom_", "images_", "virtual-machines_"];

impl Driver for Lvm {
    async fn state(&self, machine: StorageTools<'_>) -> DriverState {
        let (program, kernel) =
            ("the program `lvm` (Debian package lvm2)", "the kernel's device mapper (module `dm_mod`)");
        state_of("lvm", tool_version(machine).await, program, || has_device_mapper(machine), kernel)
    }

    async fn observe(&self, site: PoolContext<'_>) -> Result<Option<ObservedPool>, HostError> {
        match inspect_record(&site)? {
            Inspection::Seen(observed) => Ok(observed),
            Inspection::Made(record, medium) => made(&site, &record, medium).await.map(Some),
        }
    }

    async fn make(&self, site: PoolContext<'_>, begun: Option<PoolRecord>) -> Result<(), HostError> {
        must_be_there(&site).await?;
        let form = form(&site);
        let mut record = begin(&site, form, begun.as_ref());
        let tag = tag(&record);
        match (form, group(&site, &vg_name(&record)).await?) {
            (_, Some(group)) if group.tags.contains(&tag) => {}
            (Backing::Named, Some(group)) => take_group(&site, &record, &group).await?,
            (Backing::Named, None) => return Err(no_group(&site, &record)),
            (_, Some(_)) => return taken(&vg_name(&record)).refuse(site.doing("make")),
            (_, None) => make_group(&site, &mut record, begun.is_some()).await?,
        }
        make_thin_pool(&site, &mut record).await?;
        site.make_mount_point()?;
        record.made = true;
        record.write(site.state, site.name())
    }

    async fn mount(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        must_be_there(&site).await?;
        site.make_mount_point()?;
        let name = vg_name(&record);
        if record.form == Backing::Loop {
            block::attach(&site, Path::new(&record.source)).await?;
        }
        // Logical volumes are activated one by one, when they are used.
        match group(&site, &name).await? {
            Some(group) if group.tags.contains(&tag(&record)) => Ok(()),
            Some(_) => taken(&name).refuse(site.doing("mount")),
            None => lost(&record).refuse(site.doing("mount")),
        }
    }

    async fn remount(&self, _site: PoolContext<'_>, _record: PoolRecord, _options: &str) -> Result<(), HostError> {
        Ok(())
    }

    async fn grow(&self, site: PoolContext<'_>, mut record: PoolRecord, to: u64) -> Result<(), HostError> {
        let path = PathBuf::from(&record.source);
        let device = match block::grow_image(&site, &path, to).await? {
            Some(device) => device,
            None => block::attach(&site, &path).await?,
        };
        site.run("pvresize", [&device]).await?;
        if let Some(thin) = record.keys.value("lvm.thinpool_name") {
            let thin = format!("{}/{thin}", vg_name(&record));
            site.run("lvextend", ["-l", "+100%FREE", &thin]).await?;
        }
        record.size = Some(to);
        record.write(site.state, site.name())
    }

    async fn furnish(&self, site: PoolContext<'_>, mut record: PoolRecord) -> Result<(), HostError> {
        if record.volume_size != volume_size(&site) {
            record.volume_size = volume_size(&site);
            record.write(site.state, site.name())?;
        }
        site.furnish(&record)
    }

    async fn must_be_empty(&self, site: PoolContext<'_>, record: &PoolRecord, verb: &str) -> Result<(), HostError> {
        let found = volumes(record, &logical_volumes(&site, &vg_name(record)).await?);
        if found.is_empty() { Ok(()) } else { Err(context::in_use(&site, verb, &found)) }
    }

    async fn remove(&self, site: PoolContext<'_>, mut record: PoolRecord) -> Result<(), HostError> {
        let name = vg_name(&record);
        let tag = tag(&record);
        let is_ours = group(&site, &name).await?.is_some_and(|group| group.tags.contains(&tag));
        site.release_mounts().await?;
        if is_ours {
            let devices = if record.form == Backing::Device { devices(&site, &name).await? } else { Vec::new() };
            record.begin_removal(site.state, site.name(), devices)?;
            remove_group(&site, &record, &name, &tag).await?;
        }
        block::wipe_known(&site, &record.devices).await?;
        if record.form == Backing::Loop {
            block::detach(&site, Path::new(&record.source)).await?;
            block::remove_image(Path::new(&record.source))?;
        }
        site.clear(&site.mount_point())?;
        site.remove_mount_point()
    }

    async fn usage(&self, site: PoolContext<'_>) -> Result<PoolUsage, HostError> {
        let record = site.record()?.unwrap_or_else(|| begin(&site, form(&site), None));
        let name = vg_name(&record);
        match record.keys.value("lvm.thinpool_name") {
            Some(thin) => {
                let thin = format!("{name}/{thin}");
                let cells = report(&site, "lvs", "lv_size,data_percent", &thin).await?;
                Ok(thin_usage(&cells))
            }
            None => {
                let cells = report(&site, "vgs", "vg_size,vg_free", &name).await?;
                let (total, free) = (number(cells.first()), number(cells.get(1)));
                Ok(PoolUsage { used: total.saturating_sub(free), total, ..PoolUsage::default() })
            }
        }
    }
}

async fn tool_version(machine: StorageTools<'_>) -> Result<String, HostError> {
    let output = machine.runner.run(ToolCommand::new("lvm", ["version"])).await?;
    let version = output.stdout.lines().find_map(|line| line.trim().strip_prefix("LVM version:"));
    Ok(version.unwrap_or_default().split_whitespace().next().unwrap_or_default().to_owned())
}

fn has_device_mapper(machine: StorageTools<'_>) -> bool {
    machine.root.join("sys/class/misc/device-mapper").exists()
        || machine.read("proc/misc").lines().any(|line| line.trim().ends_with("device-mapper"))
}

async fn must_be_there(site: &PoolContext<'_>) -> Result<(), HostError> {
    tool_version(site.machine).await?;
    if site.desired.flag("lvm.use_thinpool", true) {
        site.machine.runner.run(ToolCommand::new("thin_check", ["--version"])).await?;
    }
    if has_device_mapper(site.machine) {
        return Ok(());
    }
    Err(site
        .permanent("use", ReasonCode::MissingKernelModule, "the kernel has no device mapper")
        .hinting("load it: modprobe dm_mod dm_thin_pool"))
}

fn form(site: &PoolContext<'_>) -> Backing {
    match site.given() {
        None => Backing::Loop,
        Some(given) if Path::new(given) == site.image() => Backing::Loop,
        Some(given) if given.starts_with('/') => Backing::Device,
        Some(_) => Backing::Named,
    }
}

fn begin(site: &PoolContext<'_>, form: Backing, begun: Option<&PoolRecord>) -> PoolRecord {
    let source = match form {
        Backing::Loop => site.image().to_string_lossy().into_owned(),
        _ => site.given().unwrap_or_default().to_owned(),
    };
    let name = match (form, site.desired.config.value("lvm.vg_name")) {
        (Backing::Named, _) => source.clone(),
        (_, Some(name)) => name.to_owned(),
        _ => site.name().to_owned(),
    };
    let mut record = PoolRecord::begin(site.desired, source, form, form != Backing::Named);
    record.keys.insert("lvm.vg_name".to_owned(), name);
    if site.desired.flag("lvm.use_thinpool", true) {
        let thin = site.desired.config.value("lvm.thinpool_name").unwrap_or(THIN_POOL);
        record.keys.insert("lvm.thinpool_name".to_owned(), thin.to_owned());
    }
    if let Some(begun) = begun {
        record.token.clone_from(&begun.token);
        record.size = begun.size;
        record.parts.clone_from(&begun.parts);
    }
    record
}

/// The columns of an LVM report with one line.
async fn report(site: &PoolContext<'_>, tool: &'static str, columns: &str, of: &str) -> Result<Vec<String>, HostError> {
    let args = ["--noheadings", "--nosuffix", "--units", "b", "--separator", "|", "-o", columns, of];
    let text = site.run(tool, args).await?;
    let line = text.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or_default();
    Ok(line.split('|').map(|cell| cell.trim().to_owned()).collect())
}

fn number(cell: Option<&String>) -> u64 {
    cell.and_then(|text| text.parse().ok()).unwrap_or_default()
}

// LVM reports the usage of a thin pool in percent, with two decimal places.
fn thin_usage(cells: &[String]) -> PoolUsage {
    let total = number(cells.first());
    let hundredths: u64 =
        cells.get(1).map(|text| text.replace('.', "")).and_then(|text| text.parse().ok()).unwrap_or(0);
    let used = u128::from(total) * u128::from(hundredths) / 10_000;
    PoolUsage { used: u64::try_from(used).unwrap_or(total), total, ..PoolUsage::default() }
}

/// The volumes of users in the pool. In a volume group of others, only names with LXD's prefixes count.
fn volumes(record: &PoolRecord, all: &[String]) -> Vec<String> {
    let thin = record.keys.value("lvm.thinpool_name");
    let is_volume = |name: &String| match record.owned {
        true => thin != Some(name),
        false => VOLUMES.iter().any(|prefix| name.starts_with(prefix)),
    };
    let is_image = |name: &String| name.strip_prefix("images_").is_some_and(context::is_image);
    all.iter().filter(|name| is_volume(name) && !is_image(name)).cloned().collect()
}

/// The size that the pool's settings give to new volumes.
fn volume_size(site: &PoolContext<'_>) -> Option<u64> {
    let size: ByteSize = site.desired.config.value("volume.size")?.parse().ok()?;
    Some(size.0).filter(|size| *size > 0)
}

async fn made(site: &PoolContext<'_>, record: &PoolRecord, medium: PoolMedium) -> Result<ObservedPool, HostError> {
    let name = vg_name(record);
    let observed = ObservedPool { recorded: true, keys: record.keys(), size: record.size, ..ObservedPool::default() };
    match group(site, &name).await? {
        None if record.form == Backing::Loop && !Path::new(&record.source).exists() => {
            Ok(ObservedPool { medium: lost(record), ..observed })
        }
        None => Ok(ObservedPool { medium, ..observed }),
        Some(group) if !group.tags.contains(&tag(record)) => Ok(ObservedPool { medium: taken(&name), ..observed }),
        Some(_) => {
            let volumes = volumes(record, &logical_volumes(site, &name).await?);
            let mut missing = site.missing();
            missing.extend((record.volume_size != volume_size(site)).then(|| "volume.size".to_owned()));
            Ok(ObservedPool { medium, mounted: true, missing, volumes, ..observed })
        }
    }
}

fn lost(record: &PoolRecord) -> PoolMedium {
    PoolMedium::Lost {
        what: format!("the volume group on `{}`, which holds the pool's data, is not there any more", record.source),
        hint: "restore it; or delete the pool and create it again, which loses what was in it".to_owned(),
    }
}

fn no_group(site: &PoolContext<'_>, record: &PoolRecord) -> HostError {
    let cause = format!("there is no volume group `{}`", vg_name(record));
    site.permanent("make", ReasonCode::MissingSource, cause).hinting("create it, or give a block device as `source`")
}

//! The driver `zfs`: a pool is a zpool in a loop file or on a device, or an existing data set.

use std::path::{Path, PathBuf};

use super::block;
use super::context::{self, PoolContext, StorageTools};
use super::record::{Backing, PoolRecord};
use super::zpool::{self, OWNER, owner};
use super::{Driver, Inspection, inspect_record, state_of};
use crate::ToolCommand;
use seedbed_host::{DriverState, HostError, ObservedPool, PoolMedium, PoolUsage};
use seedbed_model::ReasonCode;

/// The driver `zfs`.
pub struct Zfs;

/// LXD's data sets of a pool. Deleted ones that still have clones are moved below `deleted`.
pub const DATASETS: [&str; 9] = [
    "containers",
    "custom",
    "deleted",
    "deleted/containers",
    "deleted/custom",
    "deleted/images",
    "deleted/virtual-machines",
    "images",
    "virtual-machines",
];

impl Driver for Zfs {
    async fn state(&self, machine: StorageTools<'_>) -> DriverState {
        let (program, kernel) =
            ("the program `zfs` (Debian package zfsutils-linux)", "the kernel module `zfs` (Debian package zfs-dkms)");
        state_of("zfs", tool_version(machine).await, program, || has_module(machine), kernel)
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
        match owner(&site, &dataset(&site)).await? {
            Some(owner) if begun.is_some() && owner == record.token => {}
            found if form == Backing::Named => take_dataset(&site, &mut record, found).await?,
            Some(_) => return taken(&dataset(&site)).refuse(site.doing("make")),
            None => make_zpool(&site, &mut record, begun.is_some()).await?,
        }
        site.make_mount_point()?;
        record.made = true;
        record.write(site.state, site.name())
    }

    async fn mount(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        must_be_there(&site).await?;
        site.make_mount_point()?;
        let name = pool_name(&record);
        match zpool::import(&site, &record, &name).await? {
            Some(owner) if owner == record.token => Ok(()),
            Some(_) => taken(&name).refuse(site.doing("mount")),
            None => lost(&record).refuse(site.doing("mount")),
        }
    }

    async fn remount(&self, _site: PoolContext<'_>, _record: PoolRecord, _options: &str) -> Result<(), HostError> {
        Ok(())
    }

    async fn grow(&self, site: PoolContext<'_>, mut record: PoolRecord, to: u64) -> Result<(), HostError> {
        let name = pool_name(&record);
        block::grow_image(&site, Path::new(&record.source), to).await?;
        site.run("zpool", ["set", "autoexpand=on", &name]).await?;
        site.run("zpool", ["online", "-e", &name, &record.source]).await?;
        site.run("zpool", ["set", "autoexpand=off", &name]).await?;
        record.size = Some(to);
        record.write(site.state, site.name())
    }

    async fn furnish(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        let name = pool_name(&record);
        let have = datasets(&site, &name).await?;
        for dataset in DATASETS.iter().filter(|dataset| !have.iter().any(|name| name == *dataset)) {
            let path = format!("{name}/{dataset}");
            let mut args = vec!["create", "-o", "mountpoint=legacy"];
            if dataset.ends_with("virtual-machines") {
                args.extend(["-o", "volmode=none"]);
            }
            args.push(&path);
            site.run("zfs", args).await?;
        }
        site.furnish(&record)
    }

    async fn must_be_empty(&self, site: PoolContext<'_>, record: &PoolRecord, verb: &str) -> Result<(), HostError> {
        let volumes = volumes(&datasets(&site, &pool_name(record)).await?);
        if volumes.is_empty() { Ok(()) } else { Err(context::in_use(&site, verb, &volumes)) }
    }

    async fn remove(&self, site: PoolContext<'_>, mut record: PoolRecord) -> Result<(), HostError> {
        let name = pool_name(&record);
        let is_ours = owner(&site, &name).await?.is_some_and(|owner| owner == record.token);
        if is_ours {
            let devices = if record.form == Backing::Device { zpool::devices(&site, &name).await? } else { Vec::new() };
            record.begin_removal(site.state, site.name(), devices)?;
        }
        site.release_mounts().await?;
        if is_ours && record.form == Backing::Named {
            release_dataset(&site, &record, &name).await?;
        } else if is_ours {
            site.run("zpool", ["destroy", &name]).await?;
        }
        block::wipe_known(&site, &record.devices).await?;
        if record.form == Backing::Loop {
            block::remove_image(Path::new(&record.source))?;
        }
        site.clear(&site.mount_point())?;
        site.remove_mount_point()
    }

    async fn usage(&self, site: PoolContext<'_>) -> Result<PoolUsage, HostError> {
        let name = site.record()?.map_or_else(|| dataset(&site), |record| pool_name(&record));
        let text = site.run("zfs", ["get", "-H", "-p", "-o", "value", "used,available", &name]).await?;
        let mut numbers = text.lines().map(|line| line.trim().parse::<u64>().unwrap_or_default());
        let (used, available) = (numbers.next().unwrap_or_default(), numbers.next().unwrap_or_default());
        Ok(PoolUsage { used, total: used + available, ..PoolUsage::default() })
    }
}

async fn tool_version(machine: StorageTools<'_>) -> Result<String, HostError> {
    let output = machine.runner.run(ToolCommand::new("zfs", ["version"])).await?;
    let line = output.stdout.lines().next().unwrap_or_default().trim().to_owned();
    Ok(line.trim_start_matches("zfs-").to_owned())
}

fn has_module(machine: StorageTools<'_>) -> bool {
    let listed = machine.read("proc/filesystems");
    machine.root.join("sys/module/zfs").exists() || listed.lines().any(|line| line.ends_with("\tzfs"))
}

async fn must_be_there(site: &PoolContext<'_>) -> Result<(), HostError> {
    tool_version(site.machine).await?;
    if has_module(site.machine) {
        return Ok(());
    }
    Err(site
        .permanent("use", ReasonCode::MissingKernelModule, "the kernel module `zfs` is not loaded")
        .hinting("load it: modprobe zfs (Debian package zfs-dkms, in contrib)"))
}

fn form(site: &PoolContext<'_>) -> Backing {
    match site.given() {
        None => Backing::Loop,
        Some(given) if Path::new(given) == site.image() => Backing::Loop,
        Some(given) if given.starts_with('/') => Backing::Device,
        Some(_) => Backing::Named,
    }
}

/// The root data set of the pool: the zpool itself, or a data set in it.
fn dataset(site: &PoolContext<'_>) -> String {
    match (form(site), site.given(), site.desired.config.value("zfs.pool_name")) {
        (Backing::Named, Some(given), _) => given.to_owned(),
        (_, _, Some(name)) => name.to_owned(),
        _ => site.name().to_owned(),
    }
}

pub fn pool_name(record: &PoolRecord) -> String {
    record.keys.value("zfs.pool_name").unwrap_or(&record.source).to_owned()
}

fn begin(site: &PoolContext<'_>, form: Backing, begun: Option<&PoolRecord>) -> PoolRecord {
    let source = match form {
        Backing::Loop => site.image().to_string_lossy().into_owned(),
        _ => site.given().unwrap_or_default().to_owned(),
    };
    let mut record = PoolRecord::begin(site.desired, source, form, begun.is_some_and(|record| record.owned));
    record.keys.insert("zfs.pool_name".to_owned(), dataset(site));
    if let Some(begun) = begun {
        record.token.clone_from(&begun.token);
        record.size = begun.size;
    }
    record
}

/// The data sets below the pool's root, relative to it.
async fn datasets(site: &PoolContext<'_>, root: &str) -> Result<Vec<String>, HostError> {
    let text = site.run("zfs", ["list", "-H", "-r", "-t", "filesystem,volume", "-o", "name", root]).await?;
    let below = format!("{root}/");
    Ok(text.lines().filter_map(|line| line.trim().strip_prefix(&below)).map(str::to_owned).collect())
}

/// The data sets of users. Images can be unpacked again, and deleted volumes are kept only for their clones.
fn volumes(datasets: &[String]) -> Vec<String> {
    let is_image = |name: &str| name.strip_prefix("images/").is_some_and(context::is_image);
    let is_ours = |name: &str| DATASETS.contains(&name) || name.starts_with("deleted/") || is_image(name);
    datasets.iter().filter(|name| !is_ours(name)).cloned().collect()
}

async fn made(site: &PoolContext<'_>, record: &PoolRecord, medium: PoolMedium) -> Result<ObservedPool, HostError> {
    let name = pool_name(record);
    let observed = ObservedPool { recorded: true, keys: record.keys(), size: record.size, ..ObservedPool::default() };
    match owner(site, &name).await? {
        None if record.form == Backing::Loop && !Path::new(&record.source).exists() => {
            Ok(ObservedPool { medium: lost(record), ..observed })
        }
        None => Ok(ObservedPool { medium, ..observed }),
        Some(owner) if owner != record.token => Ok(ObservedPool { medium: taken(&name), ..observed }),
        Some(_) => {
            let have = datasets(site, &name).await?;
            let absent = DATASETS.iter().filter(|dataset| !have.iter().any(|name| name == *dataset));
            let mut missing: Vec<String> = absent.map(|dataset| format!("{name}/{dataset}")).collect();
            missing.extend(site.missing());
            Ok(ObservedPool { medium, mounted: true, missing, volumes: volumes(&have), ..observed })
        }
    }
}

fn taken(dataset: &str) -> PoolMedium {
    PoolMedium::Foreign {
        what: format!("there is already a ZFS data set `{dataset}`, and it is not this pool's"),
        hint: "choose another zfs.pool_name; or give an empty data set as `source`".to_owned(),
    }
}

fn lost(record: &PoolRecord) -> PoolMedium {
    PoolMedium::Lost {
        what: format!("the zpool on `{}`, which holds the pool's data, is not there any more", record.source),
        hint: "restore it; or delete the pool and create it again, which loses what was in it".to_owned(),
    }
}

async fn make_zpool(site: &PoolContext<'_>, record: &mut PoolRecord, is_begun: bool) -> Result<(), HostError> {
    let path = PathBuf::from(&record.source);
    match record.form {
        Backing::Loop => {
            if path.exists() && !is_begun {
                foreign_image(&path).refuse(site.doing("make"))?;
            }
            let size = site.loop_size()?;
            record.size = Some(size.0);
            record.write(site.state, site.name())?;
            block::make_image(&path, size)?;
        }
        _ if block::is_device(&path) => {
            block::must_be_empty(site, &path, None).await?;
            record.write(site.state, site.name())?;
        }
        _ => return Err(block::no_source(site, &record.source, "a block device")),
    }
    let mark = format!("{OWNER}={}", record.token);
    let name = pool_name(record);
    let args = ["create", "-m", "none", "-O", "compression=on", "-O", &mark, &name, &record.source];
    site.run("zpool", args).await.map(|_| ())
}

fn foreign_image(image: &Path) -> PoolMedium {
    PoolMedium::Foreign {
        what: format!("there is already a file `{}`", image.display()),
        hint: "it may hold the data of an earlier pool: move it away".to_owned(),
    }
}

async fn take_dataset(site: &PoolContext<'_>, record: &mut PoolRecord, owner: Option<String>) -> Result<(), HostError> {
    let name = pool_name(record);
    let mark = format!("{OWNER}={}", record.token);
    match owner {
        None if name.contains('/') => {
            record.owned = true;
            record.write(site.state, site.name())?;
            site.run("zfs", ["create", "-o", "mountpoint=none", "-o", &mark, &name]).await.map(|_| ())
        }
        None => {
            let cause = format!("there is no zpool `{name}`");
            Err(site
                .permanent("make", ReasonCode::MissingSource, cause)
                .hinting("import or create it, or give a block device"))
        }
        Some(owner) if owner != "-" => taken(&name).refuse(site.doing("make")),
        Some(_) => {
            let found = datasets(site, &name).await?;
            if !found.is_empty() {
                return PoolMedium::not_empty(&name, &found).refuse(site.doing("make"));
            }
            record.write(site.state, site.name())?;
            site.run("zfs", ["set", "mountpoint=none", &mark, &name]).await.map(|_| ())
        }
    }
}

async fn release_dataset(site: &PoolContext<'_>, record: &PoolRecord, name: &str) -> Result<(), HostError> {
    let have = datasets(site, name).await?;
    // In this order, clones go before the images that they are made of.
    for dataset in DATASETS.iter().filter(|dataset| !dataset.contains('/') && have.iter().any(|name| name == *dataset))
    {
        let recursive = ["deleted", "images"].contains(dataset).then_some("-r");
        site.run("zfs", ["destroy"].into_iter().chain(recursive).chain([&*format!("{name}/{dataset}")])).await?;
    }
    if record.owned {
        site.run("zfs", ["destroy", name]).await.map(|_| ())
    } else {
        site.run("zfs", ["inherit", OWNER, name]).await.map(|_| ())
    }
}

//! Makes, takes over and removes the volume group of an `lvm` pool, with its thin pool.

use std::path::{Path, PathBuf};

use super::block;
use super::context::PoolContext;
use super::record::{Backing, KnownDevice, PoolRecord};
use crate::ToolCommand;
use seedbed_host::{HostError, PoolMedium};
use seedbed_model::ReasonCode;

/// The prefix of the tag that marks the daemon's volume groups. The record's token follows.
const TAG: &str = "seedbed_";

/// An existing volume group.
pub struct Group {
    pub tags: Vec<String>,
}

/// The tag of a pool's volume group, and of the logical volumes that the pool has made.
pub fn tag(record: &PoolRecord) -> String {
    format!("{TAG}{}", record.token)
}

pub fn vg_name(record: &PoolRecord) -> String {
    record.keys.value("lvm.vg_name").unwrap_or(&record.source).to_owned()
}

pub async fn group(site: &PoolContext<'_>, name: &str) -> Result<Option<Group>, HostError> {
    let command = ToolCommand::new("vgs", ["--noheadings", "-o", "vg_tags", name]);
    let doing = format!("{}: run `{command}`", site.doing("look at"));
    let output = site.machine.runner.run(command).await?;
    if !output.is_good() && output.stderr.contains("not found") {
        return Ok(None);
    }
    let text = output.checked(&doing)?;
    let tags = text.trim().split(',').filter(|tag| !tag.is_empty()).map(str::to_owned).collect();
    Ok(Some(Group { tags }))
}

pub async fn logical_volumes(site: &PoolContext<'_>, name: &str) -> Result<Vec<String>, HostError> {
    let text = site.run("lvs", ["--noheadings", "-o", "lv_name", name]).await?;
    Ok(text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect())
}

pub fn taken(name: &str) -> PoolMedium {
    PoolMedium::Foreign {
        what: format!("there is already a volume group `{name}`, and it is not this pool's"),
        hint: "choose another lvm.vg_name; or give an empty volume group as `source`".to_owned(),
    }
}

pub async fn make_group(site: &PoolContext<'_>, record: &mut PoolRecord, is_begun: bool) -> Result<(), HostError> {
    let path = PathBuf::from(&record.source);
    let device = match record.form {
        Backing::Loop => {
            make_image(site, record, &path, is_begun)?;
            block::attach(site, &path).await?
        }
        _ if block::is_device(&path) => {
            // An interrupted attempt may have left a physical volume, on which nothing was ever stored.
            let is_leftover = is_begun && is_bare_volume(site, &record.source).await?;
            if !is_leftover {
                block::must_be_empty(site, &path, None).await?;
            }
            record.write(site.state, site.name())?;
            record.source.clone()
        }
        _ => return Err(block::no_source(site, &record.source, "a block device")),
    };
    site.run("pvcreate", ["--yes", &device]).await?;
    site.run("vgcreate", ["--addtag", &tag(record), &vg_name(record), &device]).await.map(|_| ())
}

fn make_image(site: &PoolContext<'_>, record: &mut PoolRecord, path: &Path, is_begun: bool) -> Result<(), HostError> {
    if path.exists() && !is_begun {
        let medium = PoolMedium::Foreign {
            what: format!("there is already a file `{}`", path.display()),
            hint: "it may hold the data of an earlier pool: move it away".to_owned(),
        };
        medium.refuse(site.doing("make"))?;
    }
    let size = site.loop_size()?;
    record.size = Some(size.0);
    record.write(site.state, site.name())?;
    block::make_image(path, size)
}

/// Whether a device is a physical volume without a group.
async fn is_bare_volume(site: &PoolContext<'_>, device: &str) -> Result<bool, HostError> {
    let command = ToolCommand::new("pvs", ["--noheadings", "-o", "vg_name", device]);
    let output = site.machine.runner.run(command).await?;
    Ok(output.is_good() && output.stdout.trim().is_empty())
}

pub async fn take_group(site: &PoolContext<'_>, record: &PoolRecord, group: &Group) -> Result<(), HostError> {
    let name = vg_name(record);
    if group.tags.iter().any(|tag| tag.starts_with(TAG)) {
        return taken(&name).refuse(site.doing("make"));
    }
    let mut found = logical_volumes(site, &name).await?;
    if let Some(thin) = record.keys.value("lvm.thinpool_name").filter(|thin| found.iter().any(|name| name == thin)) {
        let kind = site.run("lvs", ["--noheadings", "-o", "segtype", &format!("{name}/{thin}")]).await?;
        if kind.trim() != "thin-pool" {
            let cause = format!("the logical volume `{name}/{thin}` is not a thin pool");
            return Err(site
                .permanent("make", ReasonCode::InvalidSource, cause)
                .hinting("choose another lvm.thinpool_name"));
        }
        found.retain(|name| name != thin);
    }
    if !found.is_empty() && !site.desired.flag("lvm.vg.force_reuse", false) {
        let refusal = PoolMedium::not_empty(&name, &found).refuse(site.doing("make"));
        return refusal.map_err(|error| error.hinting("give an empty volume group, or set lvm.vg.force_reuse=true"));
    }
    record.write(site.state, site.name())?;
    site.run("vgchange", ["--addtag", &tag(record), &name]).await.map(|_| ())
}

pub async fn make_thin_pool(site: &PoolContext<'_>, record: &mut PoolRecord) -> Result<(), HostError> {
    let Some(thin) = record.keys.value("lvm.thinpool_name").map(str::to_owned) else { return Ok(()) };
    let name = vg_name(record);
    if logical_volumes(site, &name).await?.contains(&thin) {
        return Ok(());
    }
    let path = format!("{name}/{thin}");
    let metadata = site.desired.config.value("lvm.thinpool_metadata_size").filter(|size| *size != "0");
    let metadata = metadata.map(str::parse::<seedbed_model::ByteSize>).transpose();
    let metadata = metadata.map_err(|cause| site.permanent("make", ReasonCode::InvalidSize, cause))?;
    let metadata = metadata.map(|size| format!("{}b", size.0));
    let mut args = vec!["--yes", "--wipesignatures", "y", "--thin", "--extents", "100%FREE"];
    if let Some(size) = &metadata {
        args.extend(["--poolmetadatasize", size]);
    }
    args.push(&path);
    record.parts = vec![thin];
    record.write(site.state, site.name())?;
    site.run("lvcreate", args).await.map(|_| ())
}

pub async fn remove_group(site: &PoolContext<'_>, record: &PoolRecord, name: &str, tag: &str) -> Result<(), HostError> {
    // Only images are left. A thin pool goes with all that is in it, so it stays while others have volumes there.
    site.run("lvremove", ["-f", "--select", &format!("vg_name={name} && lv_tags={{{tag}}}")]).await?;
    let mut have = logical_volumes(site, name).await?;
    if !record.owned && !record.parts.is_empty() {
        let in_use = site.run("lvs", ["--noheadings", "-o", "pool_lv", name]).await?;
        have.retain(|part| !in_use.split_whitespace().any(|thin| thin == part));
    }
    for part in record.parts.iter().filter(|part| have.contains(part)) {
        site.run("lvremove", ["-f", &format!("{name}/{part}")]).await?;
    }
    if !record.owned {
        return site.run("vgchange", ["--deltag", tag, name]).await.map(|_| ());
    }
    site.run("vgremove", [name]).await.map(drop)
}

/// The physical volumes of a group, under the names that they have now.
pub async fn devices(site: &PoolContext<'_>, name: &str) -> Result<Vec<KnownDevice>, HostError> {
    let listed = site.run("vgs", ["--noheadings", "-o", "pv_name,pv_uuid", name]).await?;
    let device = |line: &str| {
        let (path, uuid) = line.trim().rsplit_once(' ')?;
        Some(KnownDevice { path: path.trim().into(), uuid: uuid.to_owned() })
    };
    Ok(listed.lines().filter_map(device).collect())
}

//! What is to be done to give a running container other devices. Pure.

use std::collections::BTreeMap;
use std::path::Path;

use super::desired::Device;

/// Devices with their names, each list in the order in which it is to be done.
#[derive(Debug, PartialEq, Eq)]
pub struct DeviceChanges<'a> {
    /// What is taken away first.
    pub detach: Vec<(&'a String, &'a Device)>,
    /// What is added then.
    pub attach: Vec<(&'a String, &'a Device)>,
}

impl<'a> DeviceChanges<'a> {
    /// The way from `have` to `want`. What has changed, or is named in `broken`, is taken away and added again.
    pub fn between(have: &'a BTreeMap<String, Device>, want: &'a BTreeMap<String, Device>, broken: &[String]) -> Self {
        let differs = |name: &String| have.get(name) != want.get(name) || broken.contains(name);
        let changed = have.iter().chain(want).filter(|(name, _)| differs(name));
        let mount_points: Vec<&Path> = changed.filter_map(|(_, device)| device.mount_point()).collect();
        // A disk hides those below it when it comes, and takes them along when it goes.
        let is_below = |path: &Path| mount_points.iter().any(|above| path.starts_with(above));
        let affected = |devices: &'a BTreeMap<String, Device>| {
            let mut devices = Device::in_order(devices);
            devices.retain(|(name, device)| differs(name) || device.mount_point().is_some_and(is_below));
            devices
        };
        Self { detach: affected(have).into_iter().rev().collect(), attach: affected(want) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Disk, DiskSource};

    fn disks(all: &[(&str, &str)]) -> BTreeMap<String, Device> {
        let disk = |path: &str| {
            let source = DiskSource::Path { path: "/data".into(), shift: false, refuses_links: false };
            Device::Disk(Disk { source, path: path.to_owned(), read_only: false, required: true })
        };
        all.iter().map(|(name, path)| ((*name).to_owned(), disk(path))).collect()
    }

    fn words(have: &[(&str, &str)], want: &[(&str, &str)], broken: &[String]) -> String {
        let (have, want) = (disks(have), disks(want));
        let DeviceChanges { detach, attach } = DeviceChanges::between(&have, &want, broken);
        let detach = detach.iter().map(|(name, _)| format!("-{name}"));
        detach.chain(attach.iter().map(|(name, _)| format!("+{name}"))).collect()
    }

    #[test]
    fn only_what_has_changed_is_touched_with_the_disks_below_it() {
        let (inner, outer, other) = (("a", "/srv/a"), ("b", "/srv"), ("c", "/srv2"));
        assert_eq!(words(&[inner, other], &[inner, other], &[]), "");
        assert_eq!(words(&[inner, other], &[inner, other], &["c".to_owned()]), "-c+c");
        assert_eq!(words(&[inner, other], &[inner, outer, other], &[]), "-a+b+a");
        assert_eq!(words(&[inner, outer], &[inner], &[]), "-a-b+a");
        assert_eq!(words(&[inner, outer], &[("a", "/mnt"), outer], &[]), "-a+a");
    }
}

//! How custom volumes are named: in keys, in devices and on their machines. It stands outside of the kind's folder, because
//! devices and instances name volumes, too, and no kind may import another.

use seedbed_host::{VolumeId, VolumeKind};
use seedbed_model::{Config, Key, ProjectName};

/// The kind of custom volumes in keys.
pub const KIND: &str = "storage-volume";

/// The part of a key between the pool and the volume, as in LXD's paths.
const TYPE: &str = "custom";

/// A custom volume by its pool and its name. Several members may have one of the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VolumeName<'a> {
    /// The storage pool.
    pub pool: &'a str,
    /// The name within the pool.
    pub name: &'a str,
}

impl<'a> VolumeName<'a> {
    /// The volume of this key; `None` for another kind, and for a name without a pool.
    pub fn of(key: &'a Key) -> Option<Self> {
        let (pool, rest) = key.name.split_once('/').filter(|_| key.kind.as_str() == KIND)?;
        let name = rest.strip_prefix(TYPE)?.strip_prefix('/')?;
        Some(Self { pool, name })
    }

    /// The volume that a device attaches; `None` for a root disk and for other devices. `value` reads a key of the device.
    pub fn attached(value: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let is_disk = value("type") == Some("disk") && value("path") != Some("/");
        let (pool, name) = value("pool").zip(value("source")).filter(|_| is_disk)?;
        Some(Self { pool, name })
    }

    /// The keys with which a disk device attaches it.
    pub fn as_device_keys(self) -> Config {
        Config::from([("pool", self.pool), ("source", self.name)])
    }

    /// The key under which others refer to it. It has no location: the volume of whichever member they are on is meant.
    pub fn key(self, project: &ProjectName) -> Key {
        Key::in_project(KIND, project, &format!("{}/{TYPE}/{}", self.pool, self.name))
    }

    /// The volume on its machine, with LXD's name: `default_home`.
    pub fn id(self, project: &ProjectName) -> VolumeId {
        let name = format!("{project}_{}", self.name);
        VolumeId { pool: self.pool.to_owned(), kind: VolumeKind::Custom, name }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Config;

    #[test]
    fn a_volume_has_one_name_for_each_place() {
        let key: Key = "storage-volume/shop:data/custom/home@node1".parse().expect("a key");
        let volume = VolumeName::of(&key).expect("a volume");
        assert_eq!(volume, VolumeName { pool: "data", name: "home" });
        assert_eq!(volume.key(&key.project).located(&"node1".into()), key);
        assert_eq!(volume.id(&key.project).to_string(), "data/custom/shop_home");
        for other in ["storage-volume/data", "storage-volume/data/container/c1", "profile/data/custom/home"] {
            assert_eq!(VolumeName::of(&other.parse().expect("a key")), None, "{other}");
        }
    }

    #[test]
    fn only_disks_with_a_pool_and_a_source_attach_volumes() {
        let attached =
            |device: &Config| VolumeName::attached(|key| device.value(key)).map(|volume| volume.name.to_owned());
        let home = Config::from([("type", "disk"), ("pool", "data"), ("source", "home"), ("path", "/home")]);
        assert_eq!(attached(&home).as_deref(), Some("home"));
        let root = Config::from([("type", "disk"), ("pool", "data"), ("path", "/")]);
        let directory = Config::from([("type", "disk"), ("source", "/srv"), ("path", "/srv")]);
        assert_eq!((attached(&root), attached(&directory)), (None, None));
    }
}

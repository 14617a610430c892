//! The pools and networks of LXD and Incus whose volumes, buckets and forwards belong to no member.

use seedbed_model::{Key, ProjectName, Spec};

/// Their drivers and types.
const VARIANTS: [&str; 11] = [
    "alletra",
    "ceph",
    "cephfs",
    "cephobject",
    "linstor",
    "lvmcluster",
    "ovn",
    "powerflex",
    "powerstore",
    "pure",
    "truenas",
];

/// Whether an object is in such a pool or network. `variant_of` gives the driver or type of an object that exists or is declared.
pub fn is_of_no_member(key: &Key, variant_of: impl Fn(&Key) -> Option<String>) -> bool {
    if !crate::is_local(&key.unlocated()) {
        return false;
    }
    // A project without networks of its own uses those of the default project.
    let of_default = |parent: &Key| variant_of(&Key { project: ProjectName::default(), ..parent.clone() });
    let parents = crate::references(key, &Spec::default());
    parents.iter().filter_map(|it| variant_of(it).or_else(|| of_default(it))).any(|it| VARIANTS.contains(&it.as_str()))
}

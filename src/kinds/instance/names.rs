//! The names that an instance has on its machine, and the addresses of its interfaces. They follow from the object, so
//! that a member finds again what it has made.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

use seedbed_host::Mac;
use seedbed_model::{Key, Revision};

/// The name under which other instances of its networks find it, as LXD has it: `web1`, and `web1.shop` in the project `shop`.
pub fn dns_name(key: &Key) -> String {
    if key.project.is_default() { key.name.clone() } else { format!("{}.{}", key.name, key.project) }
}

/// The name of an interface's other end on the machine. Interfaces have names of up to 15 characters.
pub fn host_name(uid: Revision, container: &str, device: &str) -> String {
    format!("veth{}", &HEXLOWER.encode(&digest(uid, container, device))[..10])
}

/// The hardware address of an interface that nobody has given one: a locally administered one, for a single card.
pub fn hwaddr(uid: Revision, container: &str, device: &str) -> Mac {
    let digest = digest(uid, container, device);
    Mac([digest[0] & 0xfc | 0x02, digest[1], digest[2], digest[3], digest[4], digest[5]])
}

// The uid alone is not enough: all instances that one apply creates have the same.
fn digest(uid: Revision, container: &str, device: &str) -> [u8; 32] {
    Sha256::digest(format!("{uid}\n{container}\n{device}")).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::machine_name;

    #[test]
    fn names_are_those_of_lxd() {
        assert_eq!(machine_name(&Key::new("instance", "web1")), "web1");
        let in_shop = Key::in_project("instance", &"shop".into(), "web1");
        assert_eq!((machine_name(&in_shop).as_str(), dns_name(&in_shop).as_str()), ("shop_web1", "web1.shop"));
    }

    #[test]
    fn instances_of_one_apply_share_neither_names_nor_addresses() {
        assert!(hwaddr(Revision(7), "c1", "eth0") != hwaddr(Revision(7), "c2", "eth0"));
        assert_ne!(host_name(Revision(7), "c1", "eth0"), host_name(Revision(7), "c2", "eth0"));
    }

    #[test]
    fn interfaces_have_names_and_addresses_of_their_own_that_stay() {
        let (one, other) = (hwaddr(Revision(7), "c1", "eth0"), hwaddr(Revision(8), "c1", "eth0"));
        assert!(one == hwaddr(Revision(7), "c1", "eth0") && one != other && one != hwaddr(Revision(7), "c1", "eth1"));
        assert_eq!(one.0[0] & 0b11, 0b10, "locally administered, and no group");
        assert_eq!(host_name(Revision(7), "c1", "eth0").len(), 14);
        assert_ne!(host_name(Revision(7), "c1", "eth0"), host_name(Revision(8), "c1", "eth0"));
    }
}

//! The names of ZFS data sets and logical volumes. Pure.
//!
//! Both take only a few characters. Any other byte of a volume's name is written as an escape character and two capital
//! hexadecimal digits. The escape character before a small letter begins a suffix, so no volume's name looks like one.

use std::fmt::Write as _;

use crate::volumes::place::{SlotRole, VolumeSlot};
use seedbed_host::{HostError, VolumeKind};
use seedbed_model::ReasonCode;

/// The kinds of volumes that a pool has.
pub const KINDS: [VolumeKind; 3] = [VolumeKind::Container, VolumeKind::Custom, VolumeKind::Image];

/// The suffix of a volume while its replacement takes its name.
pub const REPLACED: &str = "old";

/// The prefix of the names of snapshots, as in LXD.
pub const SNAPSHOT: &str = "snapshot-";

const STAGING: &str = "new";

/// The naming rules of a driver.
#[derive(Clone, Copy, Debug)]
pub struct Naming {
    /// A character that the driver takes, and that is rare in names.
    pub escape: char,
    /// Words that may not follow an underscore.
    pub reserved: &'static [&'static str],
}

impl Naming {
    /// A name as the driver takes it.
    pub fn encode(self, name: &str) -> String {
        let mut encoded = String::with_capacity(name.len());
        for (at, byte) in name.bytes().enumerate() {
            let is_reserved = || self.reserved.iter().any(|word| name[at + 1..].starts_with(word));
            if byte.is_ascii_alphanumeric() || b".-".contains(&byte) || (byte == b'_' && !is_reserved()) {
                encoded.push(char::from(byte));
            } else {
                let _never_fails = write!(encoded, "{}{byte:02X}", self.escape);
            }
        }
        encoded
    }

    /// The name that [`Self::encode`] has written so; `None` for any other text.
    pub fn decode(self, encoded: &str) -> Option<String> {
        let mut parts = encoded.split(self.escape);
        let mut bytes = parts.next()?.as_bytes().to_vec();
        for part in parts {
            let (digits, rest) = part.split_at_checked(2)?;
            bytes.push(u8::from_str_radix(digits, 16).ok()?);
            bytes.extend(rest.as_bytes());
        }
        String::from_utf8(bytes).ok().filter(|name| self.encode(name) == encoded)
    }

    /// The name of a slot among those of its kind.
    pub fn of(self, slot: &VolumeSlot) -> String {
        let name = self.encode(&slot.id.name);
        match &slot.role {
            SlotRole::Volume => name,
            SlotRole::Staging => self.suffixed(&name, STAGING),
            SlotRole::Snapshot(snapshot) => self.suffixed(&name, &format!("{SNAPSHOT}{}", self.encode(snapshot))),
            SlotRole::SnapshotStaging(snapshot) => {
                self.suffixed(&name, &format!("{STAGING}-{}", self.encode(snapshot)))
            }
        }
    }

    /// An encoded name with a suffix.
    pub fn suffixed(self, name: &str, suffix: &str) -> String {
        format!("{name}{}{suffix}", self.escape)
    }

    /// The suffix of `name`, if it belongs to the volume with the encoded name `volume`.
    pub fn suffix<'a>(self, name: &'a str, volume: &str) -> Option<&'a str> {
        let suffix = name.strip_prefix(volume)?.strip_prefix(self.escape)?;
        suffix.starts_with(|first: char| first.is_ascii_lowercase()).then_some(suffix)
    }

    /// The volume that `name` had before its replacement began.
    pub fn replaced(self, name: &str) -> Option<&str> {
        name.strip_suffix(REPLACED)?.strip_suffix(self.escape)
    }

    /// The role that a suffix stands for, if it is that of a snapshot.
    pub fn snapshot_role(self, suffix: &str) -> Option<SlotRole> {
        match suffix.strip_prefix(SNAPSHOT) {
            Some(name) => self.decode(name).map(SlotRole::Snapshot),
            None => self.decode(suffix.strip_prefix(STAGING)?.strip_prefix('-')?).map(SlotRole::SnapshotStaging),
        }
    }
}

/// Refuses a volume whose name has `length` characters in a driver that takes `max`.
pub fn must_fit(slot: &VolumeSlot, driver: &str, length: usize, max: usize) -> Result<(), HostError> {
    if length <= max {
        return Ok(());
    }
    let cause = format!("with its pool and project, its name has {length} characters in {driver}; the limit is {max}");
    Err(HostError::permanent(format!("create the volume `{}`", slot.id), ReasonCode::InvalidName, cause)
        .hinting("choose a shorter name"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const NAMING: Naming = Naming { escape: '+', reserved: &["tmeta"] };

    #[test]
    fn usual_names_stay_as_they_are() {
        let encoded = ["shop_web-1.a", "a b", "c++", "ä", "default_tmeta"].map(|name| NAMING.encode(name));
        assert_eq!(encoded, ["shop_web-1.a", "a+20b", "c+2B+2B", "+C3+A4", "default+5Ftmeta"]);
        for other in ["c1+new", "c1+old", "c1+snapshot-7", "c1+2b", "c1+", "c1+41"] {
            assert_eq!(NAMING.decode(other), None, "{other}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn no_name_is_taken_for_a_part_of_another_volume(name in "(c1|new|old|_tmeta|[+ ä_-]){1,4}", volume in "c1\\+?") {
            let encoded = NAMING.encode(&name);
            prop_assert_eq!(NAMING.decode(&encoded), Some(name));
            prop_assert_eq!(NAMING.suffix(&encoded, &NAMING.encode(&volume)), None);
            prop_assert_eq!(NAMING.replaced(&encoded), None);
        }
    }
}

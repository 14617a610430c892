//! What may stand before an entry of a tar archive to describe it: long names of GNU tar, and the records of pax(1).
//!
//! The crate `tar` splits these records at line ends, and the lists of rights that they hold have bytes of all values.

use super::ArchiveError;
use super::sparse::SparseRecords;

/// What was said of the next entry.
#[derive(Debug, Default)]
pub struct About {
    /// Its path.
    pub path: Option<Vec<u8>>,
    /// What it links to.
    pub link: Option<Vec<u8>>,
    /// Its size in bytes.
    pub size: Option<u64>,
    /// Its owner.
    pub uid: Option<u64>,
    /// Its group.
    pub gid: Option<u64>,
    /// When it was changed, in seconds since 1970.
    pub modified: Option<i64>,
    /// Its extended attributes.
    pub attributes: Vec<(String, Vec<u8>)>,
    /// Where its holes are, if it has any.
    pub sparse: Option<SparseRecords>,
}

/// Attributes that an image may bring along. Others mean something to the machine itself, such as `trusted.overlay.*` and our
/// own marks.
const ATTRIBUTES: [&str; 4] = ["security.capability", "system.posix_acl_access", "system.posix_acl_default", "user."];

/// How the kernel's form of an access control list begins.
const ACL_VERSION: [u8; 4] = [2, 0, 0, 0];

impl About {
    /// Takes in the records of one header.
    pub fn read(&mut self, mut records: &[u8]) -> Result<(), ArchiveError> {
        while !records.is_empty() {
            let (key, value, rest) =
                record(records).ok_or_else(|| ArchiveError::refused("it has a malformed header"))?;
            records = rest;
            self.take(key, value)?;
        }
        Ok(())
    }

    fn take(&mut self, key: &str, value: &[u8]) -> Result<(), ArchiveError> {
        if let Some(key) = key.strip_prefix("GNU.sparse.") {
            return self.sparse.get_or_insert_default().take(key, value);
        }
        let text = || std::str::from_utf8(value).unwrap_or_default();
        let number =
            || text().parse::<u64>().map_err(|_| ArchiveError::refused(format!("its `{key}` is not a number")));
        match key {
            "path" => self.path = Some(value.to_vec()),
            "linkpath" => self.link = Some(value.to_vec()),
            "size" => self.size = Some(number()?),
            "uid" => self.uid = Some(number()?),
            "gid" => self.gid = Some(number()?),
            // With a fraction.
            "mtime" => self.modified = text().split('.').next().and_then(|seconds| seconds.parse().ok()),
            // LXD up to 5.0.2 writes the kernel's form here. Other programs write text, whose names mean nothing on this machine.
            "SCHILY.acl.access" | "SCHILY.acl.default" if value.starts_with(&ACL_VERSION) => {
                self.attributes.push((key.replace("SCHILY.acl.", "system.posix_acl_"), value.to_vec()));
            }
            _ => {
                let attribute = key.strip_prefix("SCHILY.xattr.").filter(|name| is_taken_along(name));
                self.attributes.extend(attribute.map(|name| (name.to_owned(), value.to_vec())));
            }
        }
        Ok(())
    }
}

/// Whether an extended attribute travels in archives.
pub fn is_taken_along(attribute: &str) -> bool {
    ATTRIBUTES.iter().any(|known| attribute == *known || (known.ends_with('.') && attribute.starts_with(known)))
}

/// The first record, `LENGTH KEY=VALUE` and a line end, and what follows it. The length is that of the whole record.
fn record(records: &[u8]) -> Option<(&str, &[u8], &[u8])> {
    let space = records.iter().position(|byte| *byte == b' ')?;
    let length: usize = std::str::from_utf8(&records[..space]).ok()?.parse().ok()?;
    let (record, rest) = records.split_at_checked(length)?;
    let inner = record.get(space + 1..)?.strip_suffix(b"\n")?;
    let equals = inner.iter().position(|byte| *byte == b'=')?;
    Some((std::str::from_utf8(&inner[..equals]).ok()?, &inner[equals + 1..], rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(key: &str, value: &[u8]) -> Vec<u8> {
        let bare = key.len() + value.len() + 3;
        let length = (bare..).find(|length| length.to_string().len() + bare == *length).expect("a length");
        [format!("{length} {key}=").as_bytes(), value, b"\n"].concat()
    }

    #[test]
    fn attributes_have_bytes_of_all_values_and_only_harmless_ones_come_along() {
        let rights = b"\x02\0\0\0\x01\0\x07\0\n\0\0\0";
        let records = [
            packed("SCHILY.xattr.system.posix_acl_access", rights),
            packed("SCHILY.xattr.trusted.seedbed", b"7"),
            packed("SCHILY.xattr.security.selinux", b"x"),
            packed("SCHILY.xattr.user.a=b", b"c"),
            packed("path", b"a\nb"),
            packed("mtime", b"12.5"),
        ];
        let mut about = About::default();
        about.read(&records.concat()).expect("records");
        assert_eq!(about.attributes[0], ("system.posix_acl_access".to_owned(), rights.to_vec()));
        assert_eq!(about.attributes.len(), 2, "{about:?}");
        assert_eq!((about.path.as_deref(), about.modified), (Some(&b"a\nb"[..]), Some(12)));
    }

    #[test]
    fn the_access_control_lists_of_an_old_lxd_become_attributes() {
        let list = b"\x02\0\0\0\x02\0\x06\0\xe8\x03\0\0";
        let records = [
            packed("SCHILY.acl.access", list),
            packed("SCHILY.acl.default", list),
            packed("SCHILY.acl.access", b"user::rw-,user:bob:rw-"),
        ];
        let mut about = About::default();
        about.read(&records.concat()).expect("records");
        let names = ["system.posix_acl_access", "system.posix_acl_default"];
        assert_eq!(about.attributes, names.map(|name| (name.to_owned(), list.to_vec())));
    }

    #[test]
    fn what_is_no_record_is_refused() {
        for records in ["5", "x a=b\n", "99 a=b\n", "6 a=b", "0 a=b\n", "3 a\n", "6 a=b\n7", "10 size=x\n"] {
            assert!(About::default().read(records.as_bytes()).is_err(), "{records}");
        }
    }
}

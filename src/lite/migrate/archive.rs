//! Adapts a backup, which is a tar archive without compression, while it passes from the source to this cluster.
//!
//! Its description is replaced by the declaration in the manifests, and the owners of its files are [shifted
//! back](super::owners).

use std::io;

use bytes::Bytes;
use futures_util::{TryStreamExt as _, stream};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use serde_json::{Value, json};
use tar::Header;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::owners::{self, BackupOwners};
use seedbed_client::Body;
use seedbed_kinds::instance::IMAGE_KEYS;
use seedbed_model::{Config, Spec, printable_json};
use seedbed_terminal::failure::Failure;

const BLOCK: usize = 512;
const CHUNK_BYTES: u64 = 256 << 10;
/// The largest description of a backup, and of one of its entries.
const DESCRIPTION_BYTES_MAX: u64 = 16 << 20;
const INDEX: &[u8] = b"backup/index.yaml";

/// The rest of an archive.
struct Entries<R> {
    reader: R,
    owners: BackupOwners,
    /// How much of the current entry's content has not passed yet, with its padding.
    content_bytes: u64,
    has_ended: bool,
}

/// The backup for an object that is declared so. The body fails if the backup breaks off, so that no part is taken for the whole.
pub async fn adapted(reader: impl AsyncRead + Send + Unpin + 'static, declared: &Spec) -> Result<Body, Failure> {
    let mut entries = Entries { reader, owners: BackupOwners::default(), content_bytes: 0, has_ended: false };
    let index = entries.index(declared).await.map_err(|cause| Failure::because("read the backup", &cause))?;
    let rest = stream::try_unfold(entries, async |mut entries| Ok(entries.next().await?.map(|bytes| (bytes, entries))));
    let all = futures_util::StreamExt::chain(stream::iter([Ok(index)]), rest);
    Ok(StreamBody::new(all.map_ok(|bytes| Frame::data(Bytes::from(bytes)))).boxed_unsync())
}

impl<R: AsyncRead + Unpin> Entries<R> {
    /// The first entry, for the declaration.
    async fn index(&mut self, declared: &Spec) -> io::Result<Vec<u8>> {
        let mut header = self.header().await?;
        if header.entry_type().is_pax_local_extensions() {
            self.description(&header).await?;
            header = self.header().await?;
        }
        if *header.path_bytes() != *INDEX {
            return Err(io::Error::other("it does not begin with backup/index.yaml"));
        }
        let text = String::from_utf8(self.description(&header).await?).map_err(io::Error::other)?;
        // The error would quote the text, which may have secrets.
        let mut index: Value = serde_saphyr::from_str(&text).map_err(|_| io::Error::other("its index is no YAML"))?;
        self.owners = BackupOwners::of(&index);
        declare(&mut index, declared)?;
        Ok(entry(header, printable_json(&index.to_string()).as_bytes()))
    }

    async fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.content_bytes > 0 {
            let count = self.content_bytes.min(CHUNK_BYTES);
            self.content_bytes -= count;
            return self.read(count).await.map(Some);
        }
        if self.has_ended {
            return Ok(None);
        }
        let mut header = self.header().await?;
        if header.as_bytes().iter().all(|byte| *byte == 0) {
            self.has_ended = true;
            return Ok(Some(vec![0; 2 * BLOCK]));
        }
        let mut extended = None;
        let mut records = Vec::new();
        if header.entry_type().is_pax_local_extensions() {
            records = owners::records(&self.description(&header).await?)?;
            extended = Some(std::mem::replace(&mut header, self.header().await?));
        }
        let size = owners::number(&records, "size").map_or_else(|| header.entry_size(), Ok)?;
        self.content_bytes = size.checked_next_multiple_of(BLOCK as u64).ok_or(io::ErrorKind::InvalidData)?;
        self.owners.shift_back(&mut header, &mut records)?;
        let mut bytes = extended.map(|extended| entry(extended, &owners::text(&records))).unwrap_or_default();
        bytes.extend(header.as_bytes());
        Ok(Some(bytes))
    }

    async fn header(&mut self) -> io::Result<Header> {
        Ok(Header::from_byte_slice(&self.read(BLOCK as u64).await?).clone())
    }

    /// The whole content of an entry that describes others.
    async fn description(&mut self, header: &Header) -> io::Result<Vec<u8>> {
        let size = header.entry_size()?;
        if size > DESCRIPTION_BYTES_MAX {
            return Err(io::Error::other(format!("it has a description of more than {DESCRIPTION_BYTES_MAX} bytes")));
        }
        let content = self.read(size).await?;
        self.read(size.next_multiple_of(BLOCK as u64) - size).await?;
        Ok(content)
    }

    async fn read(&mut self, count: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; usize::try_from(count).map_err(io::Error::other)?];
        self.reader.read_exact(&mut bytes).await?;
        Ok(bytes)
    }
}

/// An entry with another content.
fn entry(mut header: Header, content: &[u8]) -> Vec<u8> {
    header.set_size(content.len() as u64);
    header.set_cksum();
    let mut bytes = [&header.as_bytes()[..], content].concat();
    bytes.resize(bytes.len().next_multiple_of(BLOCK), 0);
    bytes
}

/// Puts a declaration in the place of what an index says of its object. Snapshots stay as they were.
fn declare(index: &mut Value, declared: &Spec) -> io::Result<()> {
    let own = if index["type"] == "custom" { "/config/volume" } else { "/config/container" };
    let Some(own) = index.pointer_mut(own).and_then(Value::as_object_mut) else {
        return Err(io::Error::other("its index has a format that this version does not read"));
    };
    let mut config: Config = serde_json::from_value(own.remove("config").unwrap_or_default()).unwrap_or_default();
    config.retain(|key, _| key.starts_with(IMAGE_KEYS));
    own.insert("config".to_owned(), json!(config.overlaid(&declared.config())));
    own.remove("devices");
    for field in ["description", "devices", "profiles", "ephemeral"] {
        own.extend(declared.0.get(field).map(|value| (field.to_owned(), value.clone())));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOLUME: &str = r#"{type: custom, config: {volume: {config: {user.old: a,
        volatile.idmap.last: '[{"Isuid":true,"Isgid":true,"Hostid":3000000,"Nsid":0,"Maprange":65536}]'}},
        volume_snapshots: [{name: early, config: {}}]}}"#;

    fn backup() -> Vec<u8> {
        let mut archive = tar::Builder::new(Vec::new());
        let mut add = |path: &str, owner: u64, records: &[(&str, &[u8])], content: &str| {
            archive.append_pax_extensions(records.iter().copied()).expect("records");
            let mut header = Header::new_ustar();
            header.set_size(content.len() as u64);
            header.set_uid(owner);
            header.set_gid(owner);
            archive.append_data(&mut header, path, content.as_bytes()).expect("an entry");
        };
        add("backup/index.yaml", 0, &[], VOLUME);
        add("backup/volume-snapshots/early/a", 3_000_007, &[], "unshifted then");
        add("backup/volume/a", 3_000_007, &[], "one");
        add("backup/volume/b", 0, &[("uid", b"3000008"), ("gid", b"3000009")], "two");
        archive.into_inner().expect("an archive")
    }

    async fn passed(bytes: Vec<u8>) -> io::Result<Bytes> {
        let declared = serde_json::from_value(json!({"config": {"user.new": "b"}})).expect("a spec");
        Ok(adapted(io::Cursor::new(bytes), &declared).await.expect("an index").collect().await?.to_bytes())
    }

    #[tokio::test]
    async fn a_volume_gets_its_declaration_and_the_owners_that_its_containers_saw() {
        let bytes = passed(backup()).await.expect("whole");
        let mut found = Vec::new();
        for entry in tar::Archive::new(&bytes[..]).entries().expect("entries") {
            let mut entry = entry.expect("an entry");
            let owner = (entry.header().uid().expect("a uid"), entry.header().gid().expect("a gid"));
            found.push((owner, io::read_to_string(&mut entry).expect("text")));
        }
        let index: Value = serde_json::from_str(&found.remove(0).1).expect("JSON");
        assert_eq!(index["config"]["volume"]["config"], json!({"user.new": "b"}));
        let expected = [((3_000_007, 3_000_007), "unshifted then"), ((7, 7), "one"), ((8, 9), "two")];
        assert_eq!(found, expected.map(|(owner, text)| (owner, text.to_owned())));
    }

    #[tokio::test]
    async fn a_backup_that_breaks_off_is_an_error_also_between_two_entries() {
        let whole = backup();
        for missing in [2 * BLOCK, 3 * BLOCK, 3 * BLOCK + 7] {
            assert!(passed(whole[..whole.len() - missing].to_vec()).await.is_err(), "{missing}");
        }
    }
}

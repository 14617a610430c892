//! Adapts a backup, which is a tar archive without compression, while it passes from the source to this cluster.
//!
//! Its description is replaced by the declaration in the manifests, and has version 1 of the format afterwards.

use std::io;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::{TryStreamExt as _, stream};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use serde_json::{Value, json};
use tar::Header;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::scan::FileScanner;
use seedbed_client::Body;
use seedbed_host::archive::{FileScan, ID_COUNT_KEY, IdCounts, SHIFT_KEYS, to_first_version};
use seedbed_kinds::instance::IMAGE_KEYS;
use seedbed_model::{Config, Spec, decode, printable_json};
use seedbed_terminal::failure::Failure;

const BLOCK: usize = 512;
const CHUNK_BYTES: u64 = 256 << 10;
/// The largest description of a backup.
const DESCRIPTION_BYTES_MAX: u64 = 16 << 20;
const INDEX: &[u8] = b"backup/index.yaml";

/// The rest of an archive.
struct Entries<R> {
    reader: R,
}

/// What a backup is adapted to.
pub struct Adaptation<'a> {
    pub declared: &'a Spec,
    pub is_container: bool,
    /// The ids of the container itself, or of those that use the volume.
    pub containers: Vec<IdCounts>,
    /// The number of ids for the container and its snapshots, if they need more than is declared.
    pub id_count: Option<u32>,
}

/// Once a backup has passed: what is in it, and the number of ids that its container needs for that.
type Findings = Arc<OnceLock<(FileScan, Option<u32>)>>;

/// The adapted backup. The import refuses one that breaks off, as it does at its end if the container has got too few ids.
pub async fn adapted(
    reader: impl AsyncRead + Send + Unpin + 'static,
    adaptation: Adaptation<'_>,
) -> Result<(Body, Findings), Failure> {
    let mut entries = Entries { reader };
    let index = entries.index(&adaptation).await.map_err(|cause| Failure::because("read the backup", &cause))?;
    let (own, given) =
        (adaptation.containers.first().filter(|_| adaptation.is_container).cloned(), adaptation.id_count);
    let findings = Findings::default();
    let start = (entries, Some(index), FileScanner::new(adaptation.containers), own, Arc::clone(&findings));
    let all = stream::try_unfold(start, move |(mut entries, index, scanner, own, findings)| async move {
        let next = if index.is_some() { index } else { entries.next().await? };
        if let Some(bytes) = next.map(Bytes::from) {
            scanner.feed(bytes.clone()).await;
            return Ok(Some((bytes, (entries, None, scanner, own, findings))));
        }
        let scan = scanner.finish().await;
        let needed = own.zip(scan.highest_id).and_then(|(own, id)| own.count_for(id));
        findings.get_or_init(|| (scan, needed));
        if needed > given { Err(io::Error::other("its files need more ids")) } else { Ok(None) }
    });
    Ok((StreamBody::new(all.map_ok(Frame::data)).boxed_unsync(), findings))
}

impl<R: AsyncRead + Unpin> Entries<R> {
    /// The first entry, for the declaration.
    async fn index(&mut self, adaptation: &Adaptation<'_>) -> io::Result<Vec<u8>> {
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
        let mut index: Value = serde_saphyr::from_str(&text).map_err(|_| io::Error::other("its index is not YAML"))?;
        index.get_mut("config").map_or(Ok(()), to_first_version).map_err(io::Error::other)?;
        declare(&mut index, adaptation.declared)?;
        if let Some(count) = adaptation.id_count {
            give_ids(&mut index["config"], count);
        }
        Ok(entry(header, printable_json(&index.to_string()).as_bytes()))
    }

    async fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = Vec::new();
        (&mut self.reader).take(CHUNK_BYTES).read_to_end(&mut bytes).await?;
        Ok(Some(bytes).filter(|bytes| !bytes.is_empty()))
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
    let mut config: Config = decode::value(&own.remove("config").unwrap_or_default()).unwrap_or_default();
    config.retain(|key, _| key.starts_with(IMAGE_KEYS) || SHIFT_KEYS.contains(&key.as_str()));
    own.insert("config".to_owned(), json!(config.overlaid(&declared.config())));
    own.remove("devices");
    for field in ["description", "devices", "profiles", "ephemeral"] {
        own.extend(declared.0.get(field).map(|value| (field.to_owned(), value.clone())));
    }
    Ok(())
}

/// Gives a container a number of ids. Its snapshots get it too, because a restore brings back their configuration.
fn give_ids(description: &mut Value, count: u32) {
    let give = |described: &mut Value| {
        let Some(fields) = described.as_object_mut() else { return };
        let mut config: Config = decode::value(&fields.remove("config").unwrap_or_default()).unwrap_or_default();
        config.insert(ID_COUNT_KEY.to_owned(), count.to_string());
        fields.insert("config".to_owned(), json!(config));
    };
    description.get_mut("container").into_iter().for_each(give);
    description.get_mut("snapshots").and_then(Value::as_array_mut).into_iter().flatten().for_each(give);
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOLUMES: [&str; 2] = [
        "{type: custom, config: {volume: {config: {user.old: a, volatile.idmap.last: '[]'}}}}",
        "{type: custom, config: {version: 2, volumes: [{config: {user.old: a, volatile.idmap.last: '[]'}}]}}",
    ];

    #[tokio::test]
    async fn a_volume_of_either_version_gets_its_declaration_and_keeps_its_id_map_and_its_files() {
        let large = "x".repeat(600_000);
        for volume in VOLUMES {
            let mut archive = tar::Builder::new(Vec::new());
            for (path, content) in [("backup/index.yaml", volume), ("backup/volume/a", &large)] {
                let mut header = Header::new_ustar();
                header.set_size(content.len() as u64);
                archive.append_data(&mut header, path, content.as_bytes()).expect("an entry");
            }
            let backup = io::Cursor::new(archive.into_inner().expect("an archive"));
            let declared = &serde_json::from_value(json!({"config": {"user.new": "b"}})).expect("a spec");
            let adaptation = Adaptation { declared, is_container: false, containers: Vec::new(), id_count: None };
            let (body, _) = adapted(backup, adaptation).await.expect("an index");
            let bytes = body.collect().await.expect("whole").to_bytes();

            let mut archive = tar::Archive::new(&bytes[..]);
            let entries = archive.entries().expect("entries");
            let found: Vec<_> =
                entries.map(|entry| io::read_to_string(entry.expect("an entry")).expect("text")).collect();
            let index: Value = serde_json::from_str(&found[0]).expect("JSON");
            assert_eq!(index["config"]["volume"]["config"], json!({"user.new": "b", "volatile.idmap.last": "[]"}));
            assert!(found[1..] == [large.as_str()]);
        }
    }
}

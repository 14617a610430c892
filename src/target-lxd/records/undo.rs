//! The objects as they were before each apply, for `apply --revision`.
//!
//! They hold values from all projects, and secrets. So the inventory has them encrypted, with a key that stays on the client.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use data_encoding::{BASE64, HEXLOWER};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SystemRandom, generate};
use seedbed_model::{ClusterState, Revision, Spec, decode};
use serde::{Deserialize, Serialize};

use super::secret_digests::DigestKey;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_plan::Plan;

/// The size of all records in an inventory, which every apply writes several times. The oldest are dropped.
pub const UNDO_BYTES_MAX: usize = 128 << 10;

/// The objects that a plan changes, in the form of a Seedbed cluster's history.
pub fn prior_objects(plan: &Plan, state: &ClusterState) -> PriorObjects {
    let prior = |(key, action)| PriorObject { object: state.get(&key).cloned(), key, action };
    PriorObjects { objects: plan.recorded_actions(state).into_iter().map(prior).collect() }
}

/// The `on_change` commands of some declarations.
pub type FileCommands = BTreeSet<Vec<String>>;

/// What is encrypted for one apply.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug, PartialEq))]
#[serde(default)]
pub struct UndoRecord {
    pub objects: Vec<PriorObject>,
    /// Those that it declares, for the rollback of a later apply. The inventory has only their digests.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub commands: FileCommands,
    /// The digests of the merged values of these objects, by the texts of their keys.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub merged: BTreeMap<String, Spec>,
}

pub struct HistoryKey {
    cipher: LessSafeKey,
    pub digest_key: DigestKey,
}

impl HistoryKey {
    pub fn read(file: &Path) -> Option<Self> {
        let bytes = HEXLOWER.decode(fs::read_to_string(file).ok()?.trim().as_bytes()).ok()?;
        let cipher = LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &bytes).ok()?);
        Some(Self { cipher, digest_key: DigestKey::derived_from(&bytes) })
    }

    /// Creates the file first if it is missing.
    pub fn read_or_create(file: &Path) -> Option<Self> {
        let create = || {
            let dir = file.parent().unwrap_or(file);
            DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            let key: [u8; 32] = generate(&SystemRandom::new()).map_err(|_| io::Error::other("no randomness"))?.expose();
            let mut new = tempfile::NamedTempFile::new_in(dir)?;
            writeln!(new, "{}", HEXLOWER.encode(&key))?;
            new.as_file().sync_all()?;
            new.persist_noclobber(file).map(drop).map_err(|it| it.error)
        };
        if !file.exists() {
            let _another_process_may_have_created_it: io::Result<()> = create();
        }
        Self::read(file)
    }

    /// `None` for a record that would be too large.
    pub fn encrypt(&self, revision: Revision, record: &UndoRecord) -> Option<String> {
        let mut packer = DeflateEncoder::new(Vec::new(), Compression::default());
        packer.write_all(&serde_json::to_vec(record).ok()?).ok()?;
        let (mut bytes, nonce) =
            (packer.finish().ok()?, generate::<[u8; NONCE_LEN]>(&SystemRandom::new()).ok()?.expose());
        self.cipher.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), label(revision), &mut bytes).ok()?;
        Some(BASE64.encode(&[&nonce, bytes.as_slice()].concat())).filter(|text| text.len() <= UNDO_BYTES_MAX)
    }

    /// `None` for a record that was made with another key, or changed since.
    pub fn decrypt(&self, revision: Revision, text: &str) -> Option<UndoRecord> {
        let mut bytes = BASE64.decode(text.as_bytes()).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let packed = self.cipher.open_in_place(Nonce::assume_unique_for_key(*nonce), label(revision), rest).ok()?;
        decode::text(&io::read_to_string(DeflateDecoder::new(&*packed)).ok()?).ok()
    }
}

/// A key for the digests of one apply, of a client that cannot keep a key.
pub fn transient_digest_key() -> Option<DigestKey> {
    let material = generate::<[u8; 32]>(&SystemRandom::new()).ok()?;
    let mut key = DigestKey::derived_from(&material.expose());
    key.is_transient = true;
    Some(key)
}

/// Binds a record to its apply.
fn label(revision: Revision) -> Aad<[u8; 8]> {
    Aad::from(revision.0.to_be_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_opens_only_with_its_key_and_its_revision() {
        let dir = tempfile::tempdir().expect("a directory");
        let key = |name: &str| HistoryKey::read_or_create(&dir.path().join("new").join(name)).expect("a key");
        let objects = UndoRecord {
            merged: BTreeMap::new(),
            commands: [vec!["reload".to_owned()]].into(),
            objects: vec![PriorObject {
                key: seedbed_model::Key::server(),
                action: seedbed_model::PriorAction::Update,
                object: None,
            }],
        };
        let text = key("one").encrypt(Revision(4), &objects).expect("a record");
        assert_eq!(key("one").decrypt(Revision(4), &text), Some(objects));
        assert_eq!(key("one").decrypt(Revision(5), &text), None);
        assert_eq!(key("two").decrypt(Revision(4), &text), None);
        assert_eq!(key("one").decrypt(Revision(4), "AAAA"), None);
    }
}

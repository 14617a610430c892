//! The keys that encrypt records, and make the digests of secrets.
//!
//! The inventory is a profile, which some restricted clients can read. The configuration of the server is not, so the key is there.
//! A restricted client has one in a file instead. An administrator's file opens the records that were made with it.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use data_encoding::{BASE64, HEXLOWER};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SystemRandom, generate};

use super::secret_digests::DigestKey;
use seedbed_model::Secret;

/// Where the configuration of a server has the key.
pub const SERVER_KEY: &str = "user.seedbed.key";

const KEY_BYTES: usize = 32;

/// One key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordKey {
    /// In hexadecimal.
    text: Secret,
}

impl RecordKey {
    pub fn random() -> Option<Self> {
        let bytes: [u8; KEY_BYTES] = generate(&SystemRandom::new()).ok()?.expose();
        Self::parse(&HEXLOWER.encode(&bytes))
    }

    pub fn parse(text: &str) -> Option<Self> {
        let key = Self { text: Secret::new(text.trim()) };
        (key.bytes().len() == KEY_BYTES).then_some(key)
    }

    pub fn text(&self) -> &str {
        self.text.reveal()
    }

    pub fn read(file: &Path) -> Option<Self> {
        Self::parse(&fs::read_to_string(file).ok()?)
    }

    /// Creates the file first if it is missing.
    pub fn read_or_create(file: &Path) -> Option<Self> {
        let create = || {
            let dir = file.parent().unwrap_or(file);
            DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            let key = Self::random().ok_or_else(|| io::Error::other("no randomness"))?;
            let mut new = tempfile::NamedTempFile::new_in(dir)?;
            writeln!(new, "{}", key.text())?;
            new.as_file().sync_all()?;
            new.persist_noclobber(file).map(drop).map_err(|failure| failure.error)
        };
        if !file.exists() {
            let _another_process_may_have_created_it: io::Result<()> = create();
        }
        Self::read(file)
    }

    pub fn digest_key(&self) -> DigestKey {
        DigestKey::derived_from(&self.bytes())
    }

    /// Encrypts bytes for the place that `label` names. The nonce is a keyed digest of both, so a record that has not changed
    /// keeps its text, and costs no write.
    pub fn seal(&self, label: &[u8], plain: &[u8]) -> Option<String> {
        let master = hmac::Key::new(hmac::HMAC_SHA256, &self.bytes());
        let of_label = hmac::sign(&master, &[b"seedbed: nonces of ", label].concat());
        let digest = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, of_label.as_ref()), plain);
        let nonce: &[u8; NONCE_LEN] = digest.as_ref().first_chunk()?;
        let mut bytes = plain.to_vec();
        let unique = Nonce::assume_unique_for_key(*nonce);
        self.cipher()?.seal_in_place_append_tag(unique, Aad::from(label), &mut bytes).ok()?;
        Some(BASE64.encode(&[nonce, bytes.as_slice()].concat()))
    }

    /// `None` for a text that was made with another key or label, or changed since.
    pub fn open(&self, label: &[u8], sealed: &str) -> Option<Vec<u8>> {
        let mut bytes = BASE64.decode(sealed.as_bytes()).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let plain = self.cipher()?.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(label), rest).ok()?;
        Some(plain.to_vec())
    }

    fn bytes(&self) -> Vec<u8> {
        HEXLOWER.decode(self.text().as_bytes()).unwrap_or_default()
    }

    fn cipher(&self) -> Option<LessSafeKey> {
        UnboundKey::new(&CHACHA20_POLY1305, &self.bytes()).ok().map(LessSafeKey::new)
    }
}

/// The keys that one client has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordKeys {
    pub of_server: Option<RecordKey>,
    pub of_file: Option<RecordKey>,
}

impl RecordKeys {
    /// The one for new records.
    pub fn current(&self) -> Option<&RecordKey> {
        self.of_server.as_ref().or(self.of_file.as_ref())
    }

    pub fn digest_key(&self) -> Option<DigestKey> {
        let earlier = self.of_file.as_ref().map(RecordKey::digest_key);
        Some(self.current()?.digest_key().with_earlier(earlier))
    }

    pub fn seal(&self, label: &[u8], plain: &[u8]) -> Option<String> {
        self.current()?.seal(label, plain)
    }

    pub fn open(&self, label: &[u8], sealed: &str) -> Option<Vec<u8>> {
        self.of_server.iter().chain(&self.of_file).find_map(|key| key.open(label, sealed))
    }

    /// A text of the file's key under the key of the server; `None` for any other text.
    pub fn taken_over(&self, label: &[u8], sealed: &str) -> Option<String> {
        let of_server = self.of_server.as_ref().filter(|_| self.of_server != self.of_file)?;
        of_server.seal(label, &self.of_file.as_ref()?.open(label, sealed)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_opens_only_with_its_key_and_its_label() {
        let dir = tempfile::tempdir().expect("a directory");
        let key = |name: &str| RecordKey::read_or_create(&dir.path().join("new").join(name)).expect("a key");
        let sealed = key("one").seal(b"4", b"hush").expect("a text");
        assert_eq!(key("one").open(b"4", &sealed).as_deref(), Some(&b"hush"[..]));
        assert_eq!(key("one").seal(b"4", b"hush").as_ref(), Some(&sealed));
        assert_ne!(key("one").seal(b"4", b"hash").expect("a text")[..16], sealed[..16]);
        assert_eq!(key("one").open(b"5", &sealed), None);
        assert_eq!(key("two").open(b"4", &sealed), None);
        assert_eq!(key("one").open(b"4", "AAAA"), None);
    }

    #[test]
    fn the_key_of_the_server_takes_over_from_that_of_a_file() {
        let both = RecordKeys { of_server: RecordKey::random(), of_file: RecordKey::random() };
        let earlier = RecordKeys { of_server: None, ..both.clone() }.seal(b"", b"hush").expect("a text");
        let colleague = RecordKeys { of_file: None, ..both.clone() };
        assert_eq!(colleague.open(b"", &earlier), None);
        let taken = both.taken_over(b"", &earlier).expect("a text");
        assert_eq!(colleague.open(b"", &taken).as_deref(), Some(&b"hush"[..]));
        assert_eq!(both.taken_over(b"", &taken), None);
    }
}

//! The files that manifests name: the texts behind `from`, and those that are encrypted with SOPS.
//!
//! The parser of a source opens no file, so it only notes the paths. [`IncludeScope::inline`] puts the contents in their place.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::image_files;
use crate::loaded::InputLimits;
use crate::regular::{open_regular_below, read_at_most, stray};
use crate::sops_file::SopsFile;
use seedbed_kinds::image_spec::FILE;
use seedbed_kinds::instance::service::files::{self, CONTENT, FILE_BYTES_MAX, FROM};
use seedbed_kinds::secrets::{self, ENCRYPTED, FILES, SECRET};
use seedbed_model::{Code, Desired, Finding, Spec, ciphertext, decode, printable, words};

const ENCRYPTED_BYTES_MAX: usize = 256 << 10;
/// How the file begins that stands for content which Git LFS has not fetched.
const LFS_POINTER: &[u8] = b"version https://git-lfs.github.com/spec/";

/// A value in a file that is encrypted with SOPS.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct EncryptedValue {
    /// The path of the file.
    pub sops: String,
    /// The key of the value; empty for the whole file.
    #[serde(default)]
    pub key: String,
    /// The encrypted file, once it is read. A repair needs it when the checkout is gone.
    #[serde(default)]
    pub text: String,
}

impl EncryptedValue {
    /// The value that a text of a declaration stands for.
    pub fn of(value: &str) -> Option<Self> {
        decode::text(value.strip_prefix(ENCRYPTED)?).ok()
    }

    fn written(&self) -> String {
        format!("{ENCRYPTED}{}", json!(self))
    }
}

/// The text for a mapping `{sops: FILE, key: KEY}` in the manifest with this path.
pub(crate) fn encrypted(mapping: &Value, manifest: &str) -> Option<String> {
    let key = mapping["key"].as_str().unwrap_or_default().to_owned();
    Some(EncryptedValue { sops: beside(manifest, mapping["sops"].as_str()?), key, text: String::new() }.written())
}

/// Makes the paths in the `files` of a manifest independent of where that manifest is.
pub(crate) fn locate(files: &mut Value, manifest: &str) {
    for file in files.as_object_mut().into_iter().flat_map(|all| all.values_mut()) {
        if let Some(Value::String(path)) = file.get_mut(FROM) {
            *path = beside(manifest, path);
        }
        if let Some(secret) = file.get_mut(SECRET).filter(|secret| secret.is_object()) {
            *secret = encrypted(secret, manifest).into();
        }
    }
}

pub(crate) fn beside(manifest: &str, path: &str) -> String {
    Path::new(manifest).parent().unwrap_or(Path::new("")).join(path).to_string_lossy().into_owned()
}

/// Whether a declaration may name another file.
pub(crate) fn has_any(spec: &Spec) -> bool {
    spec.0.contains_key(FILES)
        || spec.0.contains_key(FILE)
        || spec.config_entries().any(|(_, value)| secrets::is_encrypted(value))
}

/// Checks the encrypted files that were read, as far as that needs no key. It parses them, so a daemon does not call it.
pub fn check_encrypted(desired: &mut Desired) -> Vec<Finding> {
    let (mut findings, mut files) = (Vec::new(), BTreeMap::new());
    for declared in desired.objects.values_mut().filter(|declared| has_any(&declared.spec)) {
        let values = secrets::values(&mut declared.spec).into_iter().filter_map(|(_, value)| EncryptedValue::of(value));
        for EncryptedValue { sops, key, text } in values.filter(|it| !it.text.is_empty()) {
            let file = files.entry(sops).or_insert_with_key(|path| SopsFile::parse(path, &text));
            findings.extend(file.fault().or_else(|| file.check_key(&key)).map(|it| it.at(declared.at.clone())));
        }
    }
    findings.dedup();
    findings
}

/// The finding on a file that is encrypted although it is used as it is, or the reverse.
fn wrongly_encrypted(path: &str, text: &str, is_decrypted: bool) -> Option<Finding> {
    let path = printable(path);
    (ciphertext::is_in(text) != is_decrypted).then(|| match is_decrypted {
        true => Code::UnencryptedSecret
            .error(format!("`{path}` is not encrypted with SOPS"))
            .helping(format!("before you commit it: {}", words!("sops --encrypt --in-place {}", path).line())),
        false => Code::Ciphertext
            .warning(format!("`{path}` is encrypted with SOPS, and `from` does not decrypt it"))
            .helping("unless the instance decrypts it, write: secret: {sops: FILE}"),
    })
}

/// The outcome of [`IncludeScope::inline`].
pub struct IncludedFiles {
    /// Errors and warnings.
    pub findings: Vec<Finding>,
    /// The SHA-256 of each text, in the order of the declarations.
    pub digests: Vec<[u8; 32]>,
}

/// The identity and the times of files when they were read.
#[derive(Clone, Debug, Default)]
pub struct FileStamps(BTreeMap<PathBuf, Option<(u64, u64, i64, i64)>>);

impl FileStamps {
    /// Adds a file that is about to be read. It need not exist.
    pub fn add(&mut self, path: PathBuf) {
        let stamp = fs::metadata(&path).ok().map(|it| (it.ino(), it.size(), it.ctime(), it.ctime_nsec()));
        self.0.entry(path).or_insert(stamp);
    }

    /// Adds the files of `other`, as they were when they were added to it.
    pub fn absorb(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// The files that were added.
    pub fn into_paths(self) -> Vec<PathBuf> {
        self.0.into_keys().collect()
    }

    /// Whether a file has changed since it was added, or since the last call.
    pub fn refresh(&mut self) -> bool {
        let before = std::mem::take(&mut self.0);
        before.keys().for_each(|path| self.add(path.clone()));
        self.0 != before
    }
}

/// Where the manifests of one set may read.
#[derive(Clone, Debug, Default)]
pub struct IncludeScope {
    /// The directory that the paths of the manifests are relative to.
    pub base: PathBuf,
    /// No file outside of these directories is read, not even through a link.
    pub roots: Vec<PathBuf>,
}

impl IncludeScope {
    /// The scope of paths that a user has named: their directories, and the git checkouts around them.
    pub fn of_paths(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Self {
        let mut roots = Vec::new();
        for path in paths.into_iter().filter_map(|path| std::path::absolute(path).ok()) {
            let Some(dir) = path.ancestors().find(|it| it.is_dir()).and_then(|dir| dir.canonicalize().ok()) else {
                continue;
            };
            roots.extend(dir.ancestors().find(|it| it.join(".git").exists()).map(Path::to_owned));
            roots.push(dir);
        }
        Self { base: PathBuf::new(), roots }
    }

    /// Reads the files that a set names into its declarations.
    pub fn inline(&self, desired: &mut Desired, stamps: &mut FileStamps) -> IncludedFiles {
        let mut digests = Vec::new();
        let (mut findings, mut left) = (Vec::new(), InputLimits::default().desired_bytes_max);
        for declared in desired.objects.values_mut().filter(|declared| has_any(&declared.spec)) {
            if declared.spec.0.contains_key(FILE) {
                // An entry with both is refused by its kind.
                if declared.spec.text("source").is_empty() {
                    match image_files::identify(&mut declared.spec, |path| self.open(path, stamps)) {
                        Ok(fingerprint) => digests.push(fingerprint),
                        Err(text) => findings.push(Code::UnreadableFile.error(text).at(declared.at.clone())),
                    }
                }
                continue;
            }
            let mut read = |path: &str, is_decrypted: bool| {
                let bytes_max = if is_decrypted { ENCRYPTED_BYTES_MAX } else { FILE_BYTES_MAX };
                let text = self.read(path, (bytes_max, &mut left), stamps);
                let finding = |why| Code::UnreadableFile.error(format!("cannot read `{}`: {why}", printable(path)));
                let text = text.map_err(|why| findings.push(finding(why).at(declared.at.clone()))).ok()?;
                digests.push(Sha256::digest(&text).into());
                findings.extend(wrongly_encrypted(path, &text, is_decrypted).map(|it| it.at(declared.at.clone())));
                Some(text)
            };
            for (_, value) in secrets::values(&mut declared.spec) {
                let Some(named) = EncryptedValue::of(value) else { continue };
                let text = read(&named.sops, true).filter(|text| ciphertext::is_in(text)).unwrap_or_default();
                *value = EncryptedValue { text, ..named }.written();
            }
            let (all, mut has_grown) = (declared.spec.0.get_mut(FILES).and_then(Value::as_object_mut), false);
            for file in all.into_iter().flat_map(|all| all.values_mut()).filter_map(Value::as_object_mut) {
                let is_only_text = !file.contains_key(CONTENT) && !file.contains_key(SECRET);
                let path = file.get(FROM).and_then(Value::as_str).filter(|_| is_only_text);
                if let Some(text) = path.and_then(|path| read(path, false)) {
                    file.remove(FROM);
                    file.insert(CONTENT.to_owned(), text.into());
                    has_grown = true;
                }
            }
            let too_large = has_grown.then(|| files::too_large(&files::of(&declared.spec))).flatten();
            findings.extend(too_large.map(|problem| Code::InvalidFile.error(problem.message).at(declared.at.clone())));
        }
        findings.dedup();
        IncludedFiles { findings, digests }
    }

    /// Opens a file within the scope, and returns it with its real path.
    fn open(&self, path: &str, stamps: &mut FileStamps) -> Result<(fs::File, PathBuf), String> {
        let path = self.base.join(path);
        stamps.add(path.clone());
        // One answer for both, so that a manifest cannot find out which files the machine has.
        let unknown = || "it is missing, hidden, or outside of the directories of the manifests".to_owned();
        let real = path.canonicalize().map_err(|_| unknown())?;
        let mut roots = self.roots.iter().filter_map(|root| root.canonicalize().ok());
        let root = roots.find(|root| root.is_dir() && stray(root, &real).is_none()).ok_or_else(unknown)?;
        let file = open_regular_below(&root, &real).map_err(|cause| cause.to_string())?;
        let mut head = [0; LFS_POINTER.len()];
        if file.read_exact_at(&mut head, 0).is_ok() && head == *LFS_POINTER {
            return Err(
                "it is a pointer of Git LFS, and not the content: commit the file itself, or run `git lfs pull`"
                    .to_owned(),
            );
        }
        Ok((file, real))
    }

    fn read(
        &self,
        path: &str,
        (bytes_max, left): (usize, &mut usize),
        stamps: &mut FileStamps,
    ) -> Result<String, String> {
        let (file, _) = self.open(path, stamps)?;
        let bytes = read_at_most(file, bytes_max as u64);
        let bytes =
            bytes.map_err(|cause| cause.to_string())?.ok_or(format!("it is larger than {} KiB", bytes_max >> 10))?;
        let too_many = || {
            format!("all named files have more than {} MiB together", InputLimits::default().desired_bytes_max >> 20)
        };
        *left = left.checked_sub(bytes.len()).ok_or_else(too_many)?;
        String::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains('\0'))
            .ok_or_else(|| "it is not UTF-8 text".to_owned())
    }
}

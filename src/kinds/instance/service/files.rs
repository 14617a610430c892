//! The files that an instance declares, and their validation.

use std::collections::BTreeMap;
use std::path::Path;

use seedbed_model::{ApplyMode, Code, Config, FieldPath, Finding, Policy, Secret, Spec, printable};
use serde::{Deserialize, Serialize};

use crate::declared_object::DeclaredObject;
use crate::registry::{Problem, Spot, lenient};
use crate::secrets::{self, FILES, SECRET};

/// The size limit of one file. Contents go through the log, and are kept in the history.
pub const FILE_BYTES_MAX: usize = 64 << 10;
/// The same for all files of an instance, with their paths.
const INSTANCE_BYTES_MAX: usize = 256 << 10;
/// Each file is read at each resync.
const FILES_MAX: usize = 100;
const PATH_BYTES_MAX: usize = 1024;

/// The field with the text of a file.
pub const CONTENT: &str = "content";
/// The field with the path of a file beside the manifest. Whoever reads the manifest replaces it by [`CONTENT`].
pub const FROM: &str = "from";

/// One file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DeclaredFile {
    /// Its text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// See [`FROM`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Its text, when that is secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
    /// Its mode, in octal.
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub mode: String,
    /// Its owner in the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uid: Option<i64>,
    /// Its group in the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gid: Option<i64>,
    /// The command that runs after it has changed.
    #[serde(deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub on_change: Vec<String>,
    /// `if-not-present` for a file that the instance may change.
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub apply: String,
    /// `allow` for a file that is deleted once it is no longer declared.
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub delete: String,
}

impl DeclaredFile {
    /// What is written; `None` for a secret that an export has left out.
    pub fn text(&self) -> Option<&str> {
        self.content.as_deref().or(self.secret.as_ref().map(Secret::reveal))
    }

    /// Its owner, its group and its mode.
    pub fn attributes(&self) -> (u32, u32, u32) {
        let usual = if self.secret.is_some() { 0o600 } else { 0o644 };
        (self.uid.and_then(id).unwrap_or(0), self.gid.and_then(id).unwrap_or(0), mode(&self.mode).unwrap_or(usual))
    }

    /// Whether it is written only while it is missing.
    pub fn is_written_once(&self) -> bool {
        ApplyMode::from_word(&self.apply) == Some(ApplyMode::IfNotPresent)
    }

    /// Whether it is deleted once it is no longer declared.
    pub fn may_be_deleted(&self) -> bool {
        self.delete == Policy::delete_word(true)
    }

    fn fault(&self, path: &str) -> Option<(Option<&'static str>, String)> {
        let fault = |field, text: &str| Some((field, text.to_owned()));
        let is_plain = |step: &str| !matches!(step, "" | "." | "..") && !step.contains(char::is_control);
        if path.len() > PATH_BYTES_MAX || !path.strip_prefix('/').is_some_and(|below| below.split('/').all(is_plain)) {
            return fault(
                None,
                &format!(
                    "its path must be absolute, without `.`, `..` and `//`, and at most {PATH_BYTES_MAX} bytes long"
                ),
            );
        }
        if self.content.iter().chain(&self.from).count() + self.secret.iter().count() > 1 {
            return fault(None, "it takes only one of `content`, `from` and `secret`");
        }
        if self.size() > FILE_BYTES_MAX {
            return fault(None, &format!("it is larger than {} KiB", FILE_BYTES_MAX >> 10));
        }
        if !self.mode.is_empty() && mode(&self.mode).is_none() {
            return fault(Some("mode"), "`mode` must be octal, such as 0644");
        }
        let wrong_id =
            [("uid", self.uid), ("gid", self.gid)].into_iter().find(|(_, it)| it.is_some_and(|it| id(it).is_none()));
        if let Some((field, _)) = wrong_id {
            return fault(Some(field), &format!("`{field}` must be a number from 0 to {}", u32::MAX - 1));
        }
        is_no_command(&self.on_change).then(|| (Some("on_change"), format!("`on_change` {NO_COMMAND}")))
    }

    /// The size of its text. That behind an encrypted value is checked by the plan.
    fn size(&self) -> usize {
        self.text().filter(|text| !secrets::is_encrypted(text)).map_or(0, str::len)
    }
}

pub(super) const NO_COMMAND: &str = "must be a program and its arguments, without NUL characters";

/// Whether a list has words that cannot be run.
pub(super) fn is_no_command(words: &[String]) -> bool {
    words.first().is_some_and(String::is_empty) || words.iter().any(|word| word.contains('\0'))
}

fn mode(text: &str) -> Option<u32> {
    u32::from_str_radix(text.trim_start_matches("0o"), 8).ok().filter(|mode| *mode <= 0o7777)
}

fn id(number: i64) -> Option<u32> {
    u32::try_from(number).ok().filter(|id| *id < u32::MAX)
}

/// The files of a spec; none when they do not parse.
pub fn of(spec: &Spec) -> BTreeMap<String, DeclaredFile> {
    spec.0.get(FILES).and_then(|files| BTreeMap::deserialize(files).ok()).unwrap_or_default()
}

/// The pool and the source of the attached disk that has a path; empty for the root.
pub fn disk_of(path: &str, devices: &BTreeMap<String, Config>) -> String {
    let disks = devices.values().filter_map(|it| {
        Some((Path::new("/").join(it.value("path")?), it.value("pool").unwrap_or_default(), it.value("source")?))
    });
    disks
        .filter(|(at, ..)| Path::new(path).starts_with(at))
        .max()
        .map(|(_, pool, source)| format!("{pool}/{source}"))
        .unwrap_or_default()
}

/// The file whose `content` is at this path of a plan.
pub fn path_of_text(path: &FieldPath) -> Option<&str> {
    path.file().filter(|_| path.name() == CONTENT)
}

/// The problems of the files of one instance.
pub fn check(files: &BTreeMap<String, DeclaredFile>) -> Vec<Problem> {
    let of_file = |(path, file): (&String, &DeclaredFile)| {
        let above = || path.rmatch_indices('/').map(|(at, _)| &path[..at]).find(|above| files.contains_key(*above));
        let (field, text) =
            file.fault(path).or_else(|| Some((None, format!("`{}` is a file too", printable(above()?)))))?;
        let text = format!("the file `{}`: {text}", printable(path));
        Some(match field {
            Some(field) => Problem::in_value(Code::InvalidFile, &[FILES, path, field], text),
            None => Problem::in_key(Code::InvalidFile, &[FILES, path], text),
        })
    };
    files.iter().take(FILES_MAX).filter_map(of_file).chain(too_large(files)).collect()
}

/// The problem of files that exceed the limits of an instance together.
pub fn too_large(files: &BTreeMap<String, DeclaredFile>) -> Option<Problem> {
    let bytes: usize = files.iter().map(|(path, file)| path.len() + file.size()).sum();
    (files.len() > FILES_MAX || bytes > INSTANCE_BYTES_MAX).then(|| {
        let text = format!("an instance has at most {FILES_MAX} files, of {} KiB together", INSTANCE_BYTES_MAX >> 10);
        Problem::in_key(Code::InvalidFile, &[FILES], text).helping("put larger files into its image or a volume")
    })
}

/// Reports files without a text, and texts that were probably meant as secrets.
pub(super) fn lint(object: &dyn DeclaredObject) -> Vec<Finding> {
    let finding = |(path, file): (String, DeclaredFile)| {
        let (shown, place) = (printable(&path), object.place(&[FILES, &path], Spot::Key));
        if file.content.as_deref().is_some_and(secrets::is_reference) {
            let finding = Code::InvalidFile.warning(format!("the `content` of `{shown}` is written literally"));
            return Some(finding.at(place).helping(format!("for a reference to a secret, write `{SECRET}:`")));
        }
        if ["/run/", "/var/run/"].iter().any(|it| path.starts_with(it))
            && file.on_change.is_empty()
            && (file.text().is_some() || file.from.is_some())
        {
            let finding = Code::InvalidFile
                .warning(format!("`{shown}` is written after the boot has begun, so a service may start without it"));
            return Some(finding.at(place).helping("add an `on_change` that tells the service; with another init than systemd or OpenRC, choose another path"));
        }
        let is_listed = secrets::marked(object.spec()).any(|name| name == secrets::of_file(&path));
        (file.text().is_none() && file.from.is_none() && !is_listed && !object.has_error()).then(|| {
            Code::InvalidFile.error(format!("the file `{shown}` needs `content`, `from` or `secret`")).at(place)
        })
    };
    of(object.spec()).into_iter().filter_map(finding).collect()
}

//! Reads `.seedbed.yaml`, in which a repository declares its sites: the files, variables, product and server of each.
//!
//! [`read`] takes the bytes of the file and touches nothing else. It does not check that the layers or the remote exist.

mod fields;
mod reader;
mod rules;
mod schema;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::dialect::Dialect;
use crate::loaded::InputLimits;
use crate::source::Source;
use crate::yaml::encoding::decode;
use crate::yaml::parse::parse;
use crate::yaml::substitute::Variables;
use seedbed_model::{Code, Finding, Place};

pub use rules::{dialect_of_version, is_remote_name, is_site_name};
pub use schema::schema;

/// The name of the file that declares the sites of a repository.
pub const SITES_FILE: &str = seedbed_kinds::source::SITES_FILE;

/// The maximum size of the file, in bytes.
pub const SITES_FILE_BYTES_MAX: usize = 1 << 20;

/// The maximum number of sites in the file.
const SITES_MAX: usize = 1_000;

/// The program that the server of a site runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SiteProduct {
    /// A Seedbed cluster.
    Seedbed,
    /// An LXD server or cluster.
    Lxd,
    /// An Incus server or cluster.
    Incus,
}

impl SiteProduct {
    const ALL: [Self; 3] = [Self::Seedbed, Self::Lxd, Self::Incus];

    /// The value of `product` that stands for it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Seedbed => "seedbed",
            Self::Lxd => "lxd",
            Self::Incus => "incus",
        }
    }
}

/// One site, as the file declares it. Its paths are relative to the directory of the file, and have no `..`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// The name of the site, and of the source that owns its objects.
    pub name: String,
    /// Free text.
    pub description: String,
    /// The directories or files with its manifests, from the base to the last overlay. There is at least one.
    pub layers: Vec<String>,
    /// A file of variables in the dotenv format.
    pub env_file: Option<String>,
    /// The values of `${NAME}`. They have priority over those of `env_file`.
    pub variables: Option<Variables>,
    /// The program that its server runs.
    pub product: Option<SiteProduct>,
    /// The release of that program, such as `5.0`.
    pub version: Option<String>,
    /// The name of the remote; `None` for the daemon of this machine.
    pub remote: Option<String>,
    /// Whether objects that the site no longer declares are deleted.
    pub prune: bool,
    /// The maximum number of objects that one apply may delete.
    pub max_deletes: Option<u32>,
    /// Whether keys stay that an earlier revision declared and this one does not.
    pub merge: bool,
    /// The place of its name.
    pub at: Place,
}

impl Site {
    /// The product whose keys the manifests of the site may use.
    pub fn dialect(&self) -> Dialect {
        let Some(product) = self.product else {
            // The daemon of a machine is Seedbed's.
            return if self.remote.is_none() { Dialect::Seedbed } else { Dialect::Auto };
        };
        let of_version = self.version.as_deref().and_then(|version| rules::dialect_of_version(product, version));
        of_version.unwrap_or_else(|| rules::current_dialect(product))
    }
}

/// The content of the file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct DeclaredSites {
    /// The sites in the order of the file; empty if any finding is an error.
    pub sites: Vec<Site>,
    /// All findings, ordered by line.
    pub findings: Vec<Finding>,
}

impl DeclaredSites {
    fn refused(finding: Finding) -> Self {
        Self { sites: Vec::new(), findings: vec![finding] }
    }
}

/// Reads the file with these bytes; `path` is its name in findings. Every problem becomes a finding.
pub fn read(path: &str, bytes: Vec<u8>) -> DeclaredSites {
    if bytes.len() > SITES_FILE_BYTES_MAX {
        let message = format!("`{path}` is larger than {} MiB", SITES_FILE_BYTES_MAX >> 20);
        let finding = Code::FileTooLarge.error(message).at(Place::of_file(path));
        return DeclaredSites::refused(finding.helping("move the variables of each site into its `env_file`"));
    }
    let source = match decode(path, bytes) {
        Ok(text) => Source::new(path, text),
        Err(finding) => return DeclaredSites::refused(*finding),
    };
    let parsed = parse(&source, &InputLimits::default());
    let mut findings = parsed.findings;
    // The reader reports an empty file as one without sites.
    findings.retain(|finding| finding.code != Code::EmptyFile);
    let mut sites = Vec::new();
    if !findings.iter().any(Finding::is_error) {
        // A comment can allow a warning about the YAML, but no error: a field that is passed over could change the target.
        parsed.suppressions.apply(&mut findings, &BTreeSet::new());
        let declared = reader::read_documents(path, &parsed.documents);
        sites = declared.sites;
        findings.extend(declared.findings);
    }
    findings.sort_by_key(|finding| finding.place.as_ref().map_or(usize::MAX, |place| place.start));
    if findings.iter().any(Finding::is_error) {
        sites.clear();
    }
    DeclaredSites { sites, findings }
}

//! The base of a site: its set as the earlier `.seedbed.yaml` and the earlier files declare it.

use std::path::{Path, PathBuf};

use super::{EarlierSet, OpenedBase, assumed, errors_as_warnings, for_product};
use crate::site::{self, LocalSites};
use seedbed_gitops::site::DefinitionFailure;
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_model::Desired;
use seedbed_terminal::failure::Failure;

/// The sites of a base.
pub enum EarlierSites {
    Declared(Box<LocalSites>),
    /// It has no file of sites, or an invalid one.
    Unknown(Vec<seedbed_model::Finding>),
}

impl OpenedBase<'_> {
    /// The sites that the base has in place of those of `now`.
    pub async fn sites(&self, now: &LocalSites) -> Result<EarlierSites, Failure> {
        let dir = match &self.revision {
            Some(revision) => {
                revision.counterpart(&now.dir.join(SITES_FILE))?.and_then(|file| Some(file.parent()?.to_owned()))
            }
            None => Some(PathBuf::from(self.name)).filter(|dir| dir.join(SITES_FILE).exists()),
        };
        let Some(dir) = dir else {
            let note = assumed(format!("{} has no {SITES_FILE}, so all of the site counts as new", self.name));
            return Ok(EarlierSites::Unknown(vec![note]));
        };
        Ok(match LocalSites::read(dir).await {
            Ok(sites) => EarlierSites::Declared(Box::new(sites)),
            Err(failure) => EarlierSites::Unknown(self.warnings_of(failure)),
        })
    }

    fn warnings_of(&self, failure: DefinitionFailure) -> Vec<seedbed_model::Finding> {
        errors_as_warnings(self, &site::input_of(failure).loaded.findings)
    }

    /// What the base declares for a site.
    pub async fn set_of(&self, earlier: &EarlierSites, now: &Site) -> EarlierSet {
        let sites = match earlier {
            EarlierSites::Declared(sites) => sites,
            EarlierSites::Unknown(notes) => return EarlierSet { desired: Desired::default(), notes: notes.clone() },
        };
        let Ok(site) = sites.file.site(&now.name) else {
            let note = assumed(format!("{} has no site {}, so all of it counts as new", self.name, now.name));
            return EarlierSet { desired: Desired::default(), notes: vec![note] };
        };
        let input = sites.input(site, &|input| for_product(site, input)).await;
        let mut notes = errors_as_warnings(self, &input.loaded.findings);
        if site.remote != now.remote {
            let server = |site: &Site| site.remote.clone().unwrap_or_else(|| "the local daemon".to_owned());
            notes.push(assumed(format!(
                "the site moves from {} to {}, where all of it may be new; a running controller does not follow",
                server(site),
                server(now)
            )));
        }
        EarlierSet { desired: input.loaded.desired, notes }
    }
}

impl EarlierSites {
    /// The names of the sites that `now` no longer has.
    pub fn removed<'a>(&'a self, now: &LocalSites) -> Vec<&'a str> {
        let Self::Declared(earlier) = self else { return Vec::new() };
        let names = earlier.file.sites.iter().map(|site| site.name.as_str());
        names.filter(|name| now.file.site(name).is_err()).collect()
    }
}

/// A path in the checkout of the sites.
pub fn anchor(sites: &LocalSites) -> PathBuf {
    Path::new(".").join(&sites.dir)
}

//! The findings of several sites as one report. Pure.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_manifest::{Loaded, Source};
use seedbed_model::{Code, Finding, Place, Severity};
use seedbed_terminal::input::Input;

/// How many sites a finding names.
const NAMED_MAX: usize = 10;

/// What makes findings of two sites the same.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FindingIdentity {
    place: Option<(String, u32, u32)>,
    code: Code,
    severity: Severity,
    message: String,
}

impl FindingIdentity {
    fn of(finding: &Finding) -> Self {
        let place = finding.place.as_ref().map(|Place { file, line, column, .. }| (file.clone(), *line, *column));
        Self { place, code: finding.code, severity: finding.severity, message: finding.message.clone() }
    }
}

/// One input for those of several sites, by their names. A finding that some of them share stands once, and names its sites.
pub fn merged(inputs: Vec<(&str, Input)>) -> Input {
    let mut all = Loaded::default();
    let mut sources: Vec<Source> = Vec::new();
    let mut paths = BTreeSet::new();
    let mut allowed = BTreeSet::new();
    let mut found: BTreeMap<FindingIdentity, (Finding, Vec<&str>)> = BTreeMap::new();
    for (name, input) in inputs {
        let Loaded { findings, allowed: suppressed, counts, .. } = input.loaded;
        sources.extend(input.sources.into_iter().filter(|source| paths.insert(source.path.clone())));
        all.allowed.extend(suppressed.into_iter().filter(|one| allowed.insert(FindingIdentity::of(&one.finding))));
        all.counts.documents += counts.documents;
        all.counts.objects += counts.objects;
        all.counts.valid += counts.valid;
        for finding in findings {
            let (_, sites) = found.entry(FindingIdentity::of(&finding)).or_insert((finding, Vec::new()));
            if sites.last() != Some(&name) {
                sites.push(name);
            }
        }
    }
    all.counts.files = sources.len();
    all.findings = found.into_values().map(|(finding, sites)| with_sites(finding, &sites)).collect();
    Input::of_loaded(all, vec![sources], None)
}

/// The sites stand in the message, which every format of report shows.
fn with_sites(finding: Finding, sites: &[&str]) -> Finding {
    let noun = if sites.len() == 1 { "site" } else { "sites" };
    let mut names = sites[..sites.len().min(NAMED_MAX)].join(", ");
    if sites.len() > NAMED_MAX {
        names.push_str(&format!(" and {} more", sites.len() - NAMED_MAX));
    }
    Finding { message: format!("{} ({noun} {names})", finding.message), ..finding }
}

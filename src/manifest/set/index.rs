//! A compact index of the whole set, for rules across files: names, subnets and addresses.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::compact_place::CompactPlace;
use super::object_set::ObjectSet;
use crate::lint::addresses::{self, Claims};
use crate::lint::overlap::{self, Subnet};
use crate::report::findings::Findings;
use crate::source::Source;
use seedbed_kinds::network::Family;
use seedbed_model::{Code, Finding, Key, Place, ProjectName};

/// The index. It is kept while the files are parsed in batches.
pub struct SetIndex<'s> {
    sources: &'s [Source],
    files: HashMap<&'s str, u32>,
    /// The place of each object's first declaration.
    pub objects: BTreeMap<Key, CompactPlace>,
    /// The declared subnets, by network and family.
    pub subnets: BTreeMap<(Key, Family), Subnet>,
    /// The projects that are declared with networks of their own.
    pub projects_with_networks: BTreeSet<String>,
    claims: Claims,
    /// Objects that are declared in two batches.
    duplicates: BTreeSet<Key>,
}

impl<'s> SetIndex<'s> {
    /// An empty index of these sources.
    pub fn new(sources: &'s [Source]) -> Self {
        let files = sources.iter().enumerate().map(|(index, source)| (source.path.as_str(), narrow(index))).collect();
        let (objects, subnets, claims, duplicates) = Default::default();
        Self { sources, files, objects, subnets, projects_with_networks: BTreeSet::new(), claims, duplicates }
    }

    /// Adds objects whose files are not among the sources.
    pub fn add_omitted(&mut self, keys: &[Key]) {
        let nowhere = CompactPlace { part: u32::MAX, file: u32::MAX, ..CompactPlace::default() };
        self.objects.extend(keys.iter().map(|key| (key.clone(), nowhere.clone())));
    }

    /// The number of entries.
    pub fn size(&self) -> usize {
        self.objects.len() + self.subnets.len() + self.claims.len()
    }

    /// Adds the objects of a batch.
    pub fn absorb(&mut self, set: &mut ObjectSet<'_>, part: usize) {
        for (key, found) in &set.objects {
            let seen = self.seen(&found.declared.at, part);
            match self.objects.get(key) {
                Some(first) if *first != seen => drop(self.duplicates.insert(key.clone())),
                Some(_) => {}
                None => {
                    self.objects.insert(key.clone(), seen);
                    let is_project = seedbed_kinds::project_of(key).is_some();
                    if is_project && seedbed_kinds::has_feature(&found.declared.spec.config(), "features.networks") {
                        self.projects_with_networks.insert(key.name.clone());
                    }
                    for (family, subnet) in overlap::subnets(found, |place| self.seen(place, part)) {
                        self.subnets.insert((key.clone(), family), subnet);
                    }
                    let mut claims = std::mem::take(&mut self.claims);
                    addresses::collect(&mut claims, key, found, |place| self.seen(place, part));
                    self.claims = claims;
                }
            }
        }
    }

    /// Reports duplicate declarations, and removes objects from a batch that an earlier one has declared.
    pub fn report_duplicates(&self, set: &mut ObjectSet<'_>, part: usize) {
        for (key, again) in std::mem::take(&mut set.duplicates) {
            let first = self.objects.get(&key).map(|first| self.place(first));
            set.findings.push(duplicate(&key, again, first.unwrap_or_default()));
        }
        for key in &self.duplicates {
            let (Some(found), Some(first)) = (set.objects.get_mut(key), self.objects.get(key)) else { continue };
            found.has_error = true;
            if self.seen(&found.declared.at, part) != *first {
                let again = set.objects.remove(key).map(|found| found.declared.at).unwrap_or_default();
                set.findings.push(duplicate(key, again, self.place(first)));
            }
        }
    }

    /// Restores the full place.
    pub fn place(&self, seen: &CompactPlace) -> Place {
        let wide = |number: u32| number as usize;
        let source = self.sources.get(wide(seen.file));
        Place {
            file: source.map(|source| source.path.clone()).unwrap_or_default(),
            line: seen.line,
            column: seen.column,
            start: wide(seen.start),
            end: wide(seen.end),
            pointer: seen.pointer.to_string(),
        }
    }

    fn seen(&self, place: &Place, part: usize) -> CompactPlace {
        CompactPlace {
            part: narrow(part),
            file: self.files.get(place.file.as_str()).copied().unwrap_or(u32::MAX),
            line: place.line,
            column: place.column,
            start: narrow(place.start),
            end: narrow(place.end),
            pointer: place.pointer.as_str().into(),
        }
    }

    /// The first object of each kind and name, in any project.
    pub fn names(&self) -> HashMap<(String, String), Key> {
        let named = |key: &Key| (key.kind.to_string(), key.name.clone());
        self.objects.keys().rev().map(|key| (named(key), key.clone())).collect()
    }

    /// The objects of a kind, in order.
    pub fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Key> {
        let first = Key { project: ProjectName::from(""), ..Key::new(kind, "") };
        self.objects.range(first..).map(|(key, _)| key).take_while(move |key| key.kind.as_str() == kind)
    }

    /// The findings about overlapping subnets, and about addresses that are declared twice.
    pub fn overlaps(&self) -> Findings {
        let mut findings = overlap::check(&self.subnets, |seen| self.place(seen));
        findings.absorb(addresses::check(&self.claims, |seen| self.place(seen)));
        findings
    }
}

// The size and the number of sources are limited to less than 4 GiB.
fn narrow(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

// An object with two declarations.
fn duplicate(key: &Key, again: Place, first: Place) -> Finding {
    Code::DuplicateDeclaration
        .error(format!("{key} is declared twice"))
        .at(again)
        .noting("again here")
        .with(first, "first here")
        .helping("keep one of them: a set of files declares each object once")
}

//! Puts changed values into the last layer of a set. Pure.
//!
//! The editor proves each edit of a text. This module proves the result for the set: it is loaded again, and must declare
//! what it did before, with exactly the changes.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

use super::file::FileEdit;
use super::layer_edits::{LayeredDocuments, PlacedEdit};
use super::wanted::{NotWritten, WantedValue, WritableSet, is_same_value, tree_of};
use crate::loaded::Loaded;
use crate::source::Source;
use crate::yaml::edit::{edit, provided, remove_at};
use seedbed_model::{Code, Declared, Key};

/// The result of [`write_back`].
pub struct WrittenBack {
    /// The files that change.
    pub files: Vec<FileEdit>,
    /// For each change, the file that gets it.
    pub outcomes: Vec<Result<String, NotWritten>>,
}

/// The edited files for these changes. The changes of one object are adjacent.
pub fn write_back(set: &WritableSet<'_>, changes: &[WantedValue]) -> WrittenBack {
    let mut writer = SetWriter {
        set,
        parsed: LayeredDocuments::of(set),
        before: (set.load)(set.layers.to_vec()),
        changes,
        outcomes: vec![Err(NotWritten::Inexact); changes.len()],
        accepted: Vec::new(),
        files: Vec::new(),
    };
    writer.add(&Vec::from_iter(0..changes.len()));
    WrittenBack { files: writer.files, outcomes: writer.outcomes }
}

struct SetWriter<'a> {
    set: &'a WritableSet<'a>,
    parsed: LayeredDocuments<'a>,
    before: Loaded,
    changes: &'a [WantedValue],
    outcomes: Vec<Result<String, NotWritten>>,
    /// The changes that are proved together, by their positions.
    accepted: Vec<usize>,
    /// The files with these changes.
    files: Vec<FileEdit>,
}

impl SetWriter<'_> {
    /// Accepts as many of the changes as can be proved. It tries all at once, and halves them after a failure.
    fn add(&mut self, candidates: &[usize]) {
        let mut all = [&self.accepted, candidates].concat();
        all.sort_unstable();
        let files = loop {
            let attempted = all.len();
            let files = self.edited(&mut all);
            if all.len() == attempted {
                break files;
            }
        };
        match (self.prove(&files, &all), candidates) {
            (Ok(()), _) => (self.accepted, self.files) = (all, files),
            (Err(reason), [only]) => self.outcomes[*only] = Err(reason),
            (Err(_), []) => {}
            (Err(_), _) => {
                let (earlier, later) = candidates.split_at(self.middle(candidates));
                self.add(earlier);
                self.add(later);
            }
        }
    }

    /// Halves between objects first, because the changes of one may be valid only together.
    fn middle(&self, candidates: &[usize]) -> usize {
        let half = candidates.len() / 2;
        let key = |position: usize| &self.changes[candidates[position]].key;
        let borders = (1..candidates.len()).filter(|position| key(*position - 1) != key(*position));
        borders.min_by_key(|position| position.abs_diff(half)).unwrap_or(half)
    }

    /// Edits the files, and takes the refused changes out of `positions`. The files are valid only if there were none.
    fn edited(&mut self, positions: &mut Vec<usize>) -> Vec<FileEdit> {
        let mut by_file: BTreeMap<String, Vec<PlacedEdit>> = BTreeMap::new();
        for object in positions.chunk_by(|one, other| self.changes[*one].key == self.changes[*other].key) {
            let is_declared = self.before.desired.objects.contains_key(&self.changes[object[0]].key);
            let placed = self.parsed.edits(self.changes, object, is_declared, &mut self.outcomes);
            for placed in placed {
                by_file.entry(placed.file.clone()).or_default().push(placed);
            }
        }
        let mut files = Vec::new();
        for (path, placed) in by_file {
            let before = self.set.layers.iter().flatten().rfind(|source| source.path == path).map(|it| it.text.clone());
            let edits = Vec::from_iter(placed.iter().map(|placed| placed.edit.clone()));
            let edited = edit(before.as_deref().unwrap_or_default(), &edits);
            for (placed, refusal) in placed.iter().zip(edited.refusals) {
                let Some(refusal) = refusal else { continue };
                placed.changes.iter().for_each(|change| self.outcomes[*change] = Err(NotWritten::Editor(refusal)));
            }
            files.push(FileEdit { path, before, after: edited.text });
        }
        positions.retain(|position| self.outcomes[*position].is_ok());
        files
    }

    fn prove(&self, files: &[FileEdit], positions: &[usize]) -> Result<(), NotWritten> {
        let after = (self.set.load)(with_files(self.set.layers, files));
        let count =
            |loaded: &Loaded, code: Code| loaded.findings.iter().filter(|it| it.is_error() && it.code == code).count();
        let mut errors = after.findings.iter().filter(|finding| finding.is_error());
        if let Some(error) = errors.find(|error| count(&after, error.code) > count(&self.before, error.code)) {
            return Err(NotWritten::Invalid(error.code));
        }
        let mut expected: BTreeMap<&Key, Json> = BTreeMap::new();
        expected.extend(self.before.desired.objects.iter().map(|(key, declared)| (key, tree_of(declared))));
        for WantedValue { key, path, value } in positions.iter().map(|position| &self.changes[*position]) {
            let tree = expected.entry(key).or_insert_with(|| Json::Object(Map::new()));
            match value {
                Some(value) => *provided(tree, path).map_err(NotWritten::Editor)? = value.clone(),
                None => drop(remove_at(tree, path)),
            }
        }
        let is_exact = |(key, tree): (&&Key, &Json)| {
            let declared = after.desired.objects.get(*key);
            let policy = |declared: Option<&Declared>| declared.map(|it| it.policy).unwrap_or_default();
            // The configuration of the server is no object without its last key.
            (declared.is_some() || **key == Key::server())
                && policy(declared) == policy(self.before.desired.objects.get(*key))
                && is_same_value(declared.map(tree_of).as_ref(), Some(tree))
        };
        let has_other = after.desired.objects.keys().any(|key| !expected.contains_key(key));
        if has_other || !expected.iter().all(is_exact) { Err(NotWritten::Inexact) } else { Ok(()) }
    }
}

/// The layers with edited and new files in the last one.
fn with_files(layers: &[Vec<Source>], files: &[FileEdit]) -> Vec<Vec<Source>> {
    let mut layers = layers.to_vec();
    let Some(last) = layers.last_mut() else { return layers };
    for file in files {
        match last.iter_mut().find(|source| source.path == file.path) {
            Some(source) => source.text.clone_from(&file.after),
            None => last.push(Source::new(&file.path, &file.after)),
        }
    }
    layers
}

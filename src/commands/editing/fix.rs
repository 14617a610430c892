//! `validate --fix`: corrects the texts of sets in memory, until no finding has a fix. Pure.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;

use seedbed_manifest::edit::file::FileEdit;
use seedbed_manifest::edit::fixes::{Fix, FixCertainty, fixes_in, may_have_fix};
use seedbed_manifest::edit::{EditRefusal, edit};
use seedbed_manifest::{Options, Source};
use seedbed_model::Finding;
use seedbed_terminal::input::Input;

/// A fix can uncover further findings: those of a section whose name was misspelt, for example.
const PASSES_MAX: usize = 20;

/// Which fixes are made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FixChoice {
    /// Those after which the files declare the same.
    Safe,
    /// Also guesses: a misspelt key, a renamed key, or a key at the wrong level.
    All,
}

/// A set, and how to validate it again.
pub struct FixedSet<'a> {
    pub input: Input,
    pub options: Options,
    /// Applies the rules of its product.
    pub adapt: Box<dyn Fn(&mut Input) + 'a>,
    /// Whether its files are to be fixed. Another set only keeps shared files from being broken for it.
    pub is_chosen: bool,
}

/// What the fixes have done.
#[derive(Default)]
pub struct FixOutcome {
    pub files: Vec<FileEdit>,
    pub made: Vec<Fix>,
    pub refused: Vec<(Fix, EditRefusal)>,
}

/// The paths of the files that are read through links, each with the path under which that file was read first.
#[derive(Default)]
pub struct SameFiles(pub BTreeMap<String, String>);

impl SameFiles {
    fn first<'a>(&'a self, path: &'a str) -> &'a str {
        self.0.get(path).map_or(path, String::as_str)
    }
}

/// The fixes for the chosen sets, by file. A file that several sets read gets only those that all of them need.
pub fn agreed_fixes<'i>(chosen: &[&'i Input], all: &[&Input], same: &SameFiles) -> Vec<(&'i Source, Vec<Fix>)> {
    let mut by_file: BTreeMap<&str, Vec<&Finding>> = BTreeMap::new();
    for finding in chosen.iter().flat_map(|input| &input.loaded.findings).filter(|finding| may_have_fix(finding)) {
        by_file.entry(finding.place.as_ref().map_or("", |place| &place.file)).or_default().push(finding);
    }
    let mut fixes = Vec::new();
    for source in chosen.iter().flat_map(|input| input.layered_sources()) {
        let Some(mut findings) = by_file.remove(source.path.as_str()) else { continue };
        let is_this = |path: &str| same.first(path) == same.first(&source.path);
        by_file.retain(|path, _| same.0.is_empty() || !is_this(path));
        for reader in all.iter().filter(|input| input.sources.iter().any(|read| is_this(&read.path))) {
            let identity = |finding: &Finding| {
                let place = finding.place.as_ref().filter(|place| is_this(&place.file))?;
                Some((finding.code, place.start))
            };
            let of_reader: BTreeSet<_> = reader.loaded.findings.iter().filter_map(identity).collect();
            findings.retain(|finding| identity(finding).is_some_and(|it| of_reader.contains(&it)));
        }
        fixes.push((source, fixes_in(source, &findings)));
    }
    fixes
}

/// Fixes sets that may share files.
pub fn fix(mut sets: Vec<FixedSet<'_>>, choice: FixChoice, same: &SameFiles) -> FixOutcome {
    let mut outcome = FixOutcome::default();
    let mut files: BTreeMap<String, FileEdit> = BTreeMap::new();
    for _ in 0..PASSES_MAX {
        let all: Vec<&Input> = sets.iter().map(|set| &set.input).collect();
        let chosen: Vec<&Input> = sets.iter().filter(|set| set.is_chosen).map(|set| &set.input).collect();
        let made_before = outcome.made.len();
        outcome.refused.clear();
        for (source, mut fixes) in agreed_fixes(&chosen, &all, same) {
            fixes.retain(|fix| choice == FixChoice::All || fix.certainty == FixCertainty::Safe);
            let edited = edit(&source.text, &Vec::from_iter(fixes.iter().map(|fix| fix.edit.clone())));
            let mut results = Vec::from_iter(fixes.into_iter().zip(edited.refusals));
            results.sort_by_key(|(fix, _)| fix.place.start);
            for (fix, refusal) in results {
                match refusal {
                    Some(refusal) => outcome.refused.push((fix, refusal)),
                    None => outcome.made.push(fix),
                }
            }
            if edited.text != source.text {
                let unchanged =
                    || FileEdit { path: source.path.clone(), before: Some(source.text.clone()), after: String::new() };
                files.entry(same.first(&source.path).to_owned()).or_insert_with(unchanged).after = edited.text;
            }
        }
        if outcome.made.len() == made_before {
            break;
        }
        sets.iter_mut().for_each(|set| set.load_again(&files, same));
    }
    FixOutcome { files: files.into_values().collect(), ..outcome }
}

impl FixedSet<'_> {
    fn load_again(&mut self, files: &BTreeMap<String, FileEdit>, same: &SameFiles) {
        let mut layers = self.input.layers();
        for source in layers.iter_mut().flatten() {
            if let Some(file) = files.get(same.first(&source.path)) {
                source.text.clone_from(&file.after);
            }
        }
        self.input = Input::of_layers(layers, self.input.reading.variables.clone(), &self.options);
        (self.adapt)(&mut self.input);
    }
}

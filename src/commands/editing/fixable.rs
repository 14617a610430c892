//! The findings of a validation that `--fix` would correct, for its summary and for SARIF. Pure.

use super::diff::has_secret;
use super::fix::{SameFiles, agreed_fixes};
use seedbed_manifest::Source;
use seedbed_manifest::edit::fixes::{Fix, FixCertainty};
use seedbed_manifest::edit::{edit, foreseen_refusals};
use seedbed_manifest::report::ReportedFix;
use seedbed_model::plural;
use seedbed_terminal::input::Input;

/// Each fix of a report is proved by itself, which parses its file. This bounds the bytes for the fixes of one set.
const PROVED_BYTES_MAX: usize = 32 << 20;

/// The fixable findings of some sets.
#[derive(Default)]
pub struct FixableFindings {
    safe: usize,
    guessed: usize,
    /// Their replacements, if a report needs them.
    pub reported: Vec<ReportedFix>,
}

impl FixableFindings {
    /// Those of sets that may share files.
    pub fn of(inputs: &[&Input], has_report: bool) -> Self {
        let mut fixable = Self::default();
        let mut budget = if has_report { PROVED_BYTES_MAX } else { 0 };
        for (source, fixes) in
            agreed_fixes(inputs, inputs, &SameFiles::default()).into_iter().filter(|(_, fixes)| !fixes.is_empty())
        {
            let refusals = foreseen_refusals(&source.text, &Vec::from_iter(fixes.iter().map(|fix| fix.edit.clone())));
            for (fix, _) in fixes.iter().zip(refusals).filter(|(_, refusal)| refusal.is_none()) {
                match fix.certainty {
                    FixCertainty::Safe => fixable.safe += 1,
                    FixCertainty::Guess => fixable.guessed += 1,
                }
                if let Some(left) = budget.checked_sub(source.text.len()) {
                    budget = left;
                    fixable.reported.extend(replacement(source, fix));
                }
            }
        }
        fixable
    }

    pub fn absorb(&mut self, other: Self) {
        self.safe += other.safe;
        self.guessed += other.guessed;
        self.reported.extend(other.reported);
    }

    /// The line of the summary, if there are any.
    pub fn line(&self) -> Option<String> {
        let how = match (self.safe, self.guessed) {
            (0, 0) => return None,
            (_, 0) => "--fix".to_owned(),
            (0, _) => "--fix=all, which guesses".to_owned(),
            (_, guessed) => format!("--fix, and {guessed} more with --fix=all, which guesses"),
        };
        let count = if self.safe > 0 { self.safe } else { self.guessed };
        Some(format!("{} can be fixed with {how}; add --diff to see the edits", plural(count, "finding")))
    }
}

/// The whole lines that a fix replaces. `None` if the new ones may have a secret.
fn replacement(source: &Source, fix: &Fix) -> Option<ReportedFix> {
    let edited = Some(edit(&source.text, std::slice::from_ref(&fix.edit))).filter(|it| it.refusals == [None])?;
    let old: Vec<&str> = source.text.split_inclusive('\n').collect();
    let new: Vec<&str> = edited.text.split_inclusive('\n').collect();
    let first = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    let kept = old[first..].iter().rev().zip(new[first..].iter().rev()).take_while(|(old, new)| old == new).count();
    let start: usize = old[..first].iter().map(|line| line.len()).sum();
    let inserted = new[first..new.len() - kept].concat();
    if !inserted.is_empty() && has_secret(&edited.text, start..start + inserted.trim_end().len()) {
        return None;
    }
    Some(ReportedFix {
        code: fix.code,
        place: fix.place.clone(),
        title: if fix.certainty == FixCertainty::Guess {
            format!("{} (a guess)", fix.title)
        } else {
            fix.title.clone()
        },
        first_line: first + 1,
        deleted: old[first..old.len() - kept].concat(),
        inserted,
    })
}

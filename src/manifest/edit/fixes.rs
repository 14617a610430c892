//! The edits that correct findings. Pure.

use std::cmp::Reverse;

use super::guesses::is_misspelling;
use crate::lint::misplaced;
use crate::loaded::InputLimits;
use crate::source::Source;
use crate::yaml::dom::Document;
use crate::yaml::edit::{YamlChange, YamlEdit};
use crate::yaml::parse::parse;
use crate::yaml::pem::{self, Pasted};
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, Place, Suggestion, steps_of};

/// The findings that may have a fix.
const FIXABLE: [Code; 9] = [
    Code::OutputField,
    Code::OneLineCertificate,
    Code::InternalKey,
    Code::UnusedSuppression,
    Code::UnknownField,
    Code::UnknownKey,
    Code::WrongFieldType,
    Code::RemovedFromProduct,
    Code::ProductLacksKey,
];

/// How sure a fix is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FixCertainty {
    /// The set declares the same afterwards.
    Safe,
    /// It is what the author has probably meant.
    Guess,
}

/// The correction of one finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// The code of the finding.
    pub code: Code,
    /// The place of the finding.
    pub place: Place,
    /// How sure it is.
    pub certainty: FixCertainty,
    /// What it does, without any value.
    pub title: String,
    /// The edit.
    pub edit: YamlEdit,
}

/// A fix without its finding.
struct Correction {
    certainty: FixCertainty,
    title: String,
    path: Vec<String>,
    change: YamlChange,
}

/// Whether a finding may have a fix. That spares parsing most files again.
pub fn may_have_fix(finding: &Finding) -> bool {
    finding.place.is_some() && Code::is_any(&finding.code, &FIXABLE)
}

/// The fixes for the findings in a source, in an order in which none invalidates the place of a later one.
pub fn fixes_in(source: &Source, findings: &[&Finding]) -> Vec<Fix> {
    let documents = parse(source, &InputLimits::default()).documents;
    let mut fixes = Vec::new();
    for finding in findings {
        let Some(place) = finding.place.as_ref().filter(|place| place.file == source.path) else { continue };
        let position = documents.iter().rposition(|document| document.root.span.start <= place.start).unwrap_or(0);
        let Some(Correction { certainty, title, path, change }) = correction(finding, place, documents.get(position))
        else {
            continue;
        };
        let edit = YamlEdit { document: position, path, change };
        fixes.push(Fix { code: finding.code, place: place.clone(), certainty, title, edit });
    }
    fixes.sort_by_key(|fix| (!matches!(fix.edit.change, YamlChange::RemoveComment { .. }), Reverse(fix.place.start)));
    fixes.dedup_by(|second, first| second.place.start == first.place.start && second.code == first.code);
    fixes
}

fn correction(finding: &Finding, place: &Place, document: Option<&Document<'_>>) -> Option<Correction> {
    let safe = |title: String, path, change| Correction { certainty: FixCertainty::Safe, title, path, change };
    if finding.code == Code::UnusedSuppression {
        return Some(safe(
            "remove the comment".to_owned(),
            Vec::new(),
            YamlChange::RemoveComment { start: place.start },
        ));
    }
    let document = document?;
    let path = steps_of(&place.pointer);
    let (key, above) = path.split_last()?;
    let value = document.root.at(&path)?.text();
    if finding.code == Code::OutputField {
        // Without `token`, its entry would be applied.
        return (key != "token").then(|| safe(format!("remove `{key}`"), path.clone(), YamlChange::Remove));
    }
    if finding.code == Code::InternalKey {
        return Some(safe("remove the entry".to_owned(), above.to_vec(), YamlChange::Remove));
    }
    if finding.code == Code::OneLineCertificate {
        let Ok(Pasted::Folded(lines)) = pem::normalise(value?) else { return None };
        return Some(safe("restore the lines of the certificate".to_owned(), path, YamlChange::Set(lines.into())));
    }
    let guess =
        |title: String, change| Correction { certainty: FixCertainty::Guess, title, path: path.clone(), change };
    if let Some(to) = misplaced::explain(finding, document).and_then(|found| found.destination) {
        let title = if to.starts_with(above) && to.len() == path.len() {
            format!("rename `{key}` to `{}`", to.last()?)
        } else {
            format!("move `{key}` to {}", misplaced::spoken_parent(&to))
        };
        return Some(guess(title, YamlChange::Move { to }));
    }
    // An entry of `member_config` has the key as a value.
    let is_in_value = above.get(1).is_some_and(|field| field == "member_config") && finding.code == Code::UnknownKey;
    let written = if is_in_value { value? } else { key };
    let is_of_key = finding.code.is_any(&[Code::UnknownField, Code::UnknownKey]);
    let meant = match finding.suggestion.as_deref()? {
        Suggestion::Similar(meant) if is_of_key && is_misspelling(written, meant) => meant.as_str(),
        Suggestion::Similar(_) => return None,
        Suggestion::Renamed(meant) => meant.as_str(),
    };
    if key_table::is_pattern(meant) {
        return None;
    }
    if is_in_value {
        return Some(guess(format!("name the key `{meant}`"), YamlChange::Set(meant.into())));
    }
    let to = [above, &[meant.to_owned()]].concat();
    Some(guess(format!("rename `{key}` to `{meant}`"), YamlChange::Move { to }))
}

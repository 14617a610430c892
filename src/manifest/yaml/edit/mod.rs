//! Edits YAML text in place: only the bytes of the edited values change.
//!
//! Every edit is proved. It is made twice, in the text and in the values that the text stands for. The edited text is then
//! loaded again, and is taken only if it gives exactly those values.

mod layout;
mod request;
mod splices;
mod style;
#[cfg(test)]
mod tests;
mod text;

use granit_parser::ScalarKind;
use serde_json::Value as Json;

use super::parse::parse;
use crate::loaded::InputLimits;
use crate::source::Source;
use layout::TextLayout;
pub use request::{EditRefusal, YamlChange, YamlEdit, as_text, provided, remove_at, value_at};
use splices::Splicer;
use style::TextStyle;
use text::{Splice, spliced};

/// The result of some edits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EditedText {
    /// The text with the edits that were not refused.
    pub text: String,
    /// For each edit, why it was refused.
    pub refusals: Vec<Option<EditRefusal>>,
}

/// Makes edits one after the other, so the paths of each refer to the result of the earlier ones.
pub fn edit(text: &str, edits: &[YamlEdit]) -> EditedText {
    let editor = match YamlEditor::open(text) {
        Ok(editor) => editor,
        Err(refusal) => return EditedText { text: text.to_owned(), refusals: vec![Some(refusal); edits.len()] },
    };
    // Most edits do not touch each other, and share one proof.
    if let Some(edited) = editor.proved(edits, true) {
        return edited;
    }
    if edits.len() == 1 {
        let refused = || EditedText { text: text.to_owned(), refusals: vec![Some(EditRefusal::Form)] };
        return editor.proved(edits, false).unwrap_or_else(refused);
    }
    let (earlier, later) = edits.split_at(edits.len() / 2);
    let first = edit(text, earlier);
    let second = edit(&first.text, later);
    EditedText { text: second.text, refusals: [first.refusals, second.refusals].concat() }
}

/// For each edit, the refusal that is known before its proof.
pub fn foreseen_refusals(text: &str, edits: &[YamlEdit]) -> Vec<Option<EditRefusal>> {
    match YamlEditor::open(text) {
        Ok(editor) => editor.draft(edits, true).refusals,
        Err(refusal) => vec![Some(refusal); edits.len()],
    }
}

/// The values of the documents of a text, with every scalar as text.
///
/// # Errors
/// When the text cannot be edited.
pub fn values_of(text: &str) -> Result<Vec<Json>, EditRefusal> {
    Ok(TextMeaning::of(text)?.documents)
}

/// What the loader makes of a text.
#[derive(PartialEq)]
struct TextMeaning {
    documents: Vec<Json>,
    /// The number of errors that do not stop the parser, such as a duplicate key.
    errors: usize,
}

impl TextMeaning {
    fn of(text: &str) -> Result<Self, EditRefusal> {
        if text.len() > request::TEXT_BYTES_MAX {
            return Err(EditRefusal::TooLarge);
        }
        let source = Source::new("", text);
        let parsed = parse(&source, &InputLimits::default());
        if parsed.is_partial {
            return Err(EditRefusal::Syntax);
        }
        let documents = parsed.documents.iter().map(|document| document.root.text_json()).collect();
        Ok(Self { documents, errors: parsed.findings.iter().filter(|finding| finding.is_error()).count() })
    }
}

struct YamlEditor<'a> {
    text: &'a str,
    meaning: TextMeaning,
    layout: TextLayout<'a>,
}

/// Some edits before their proof.
struct EditDraft {
    splices: Vec<Splice>,
    /// The values that the edited text must have.
    documents: Vec<Json>,
    refusals: Vec<Option<EditRefusal>>,
    /// Whether an edit needs the text that an earlier one writes.
    is_dependent: bool,
}

impl<'a> YamlEditor<'a> {
    fn open(text: &'a str) -> Result<Self, EditRefusal> {
        let meaning = TextMeaning::of(text)?;
        let layout = TextLayout::read(text).ok_or(EditRefusal::Form)?;
        Ok(Self { text, meaning, layout })
    }

    fn proved(&self, edits: &[YamlEdit], allows_blocks: bool) -> Option<EditedText> {
        let draft = Some(self.draft(edits, allows_blocks)).filter(|draft| !draft.is_dependent)?;
        let text = spliced(self.text, draft.splices)?;
        let found = TextMeaning::of(&text).ok()?;
        let is_exact = found.documents == draft.documents && found.errors <= self.meaning.errors;
        is_exact.then_some(EditedText { text, refusals: draft.refusals })
    }

    fn draft(&self, edits: &[YamlEdit], allows_blocks: bool) -> EditDraft {
        let splicer = Splicer { text: self.text, layout: &self.layout, style: self.style(allows_blocks) };
        let documents = self.meaning.documents.clone();
        let mut draft = EditDraft { splices: Vec::new(), documents, refusals: Vec::new(), is_dependent: false };
        for edit in edits {
            let splices = if self.is_merged(edit, &splicer) { Err(EditRefusal::Anchor) } else { splicer.of(edit) };
            let may_need_earlier = matches!(splices, Err(EditRefusal::Missing | EditRefusal::Occupied));
            draft.is_dependent |= may_need_earlier && !draft.splices.is_empty();
            let made = splices.and_then(|splices| {
                edit.apply_to(&mut draft.documents)?;
                draft.splices.extend(splices);
                Ok(())
            });
            draft.refusals.push(made.err());
        }
        draft
    }

    /// Whether the loader finds a step of the path that is not written there.
    fn is_merged(&self, edit: &YamlEdit, splicer: &Splicer<'_, '_>) -> bool {
        let Some(root) = self.meaning.documents.get(edit.document) else { return false };
        let mut prefixes = (1..=edit.path.len()).map(|length| &edit.path[..length]);
        prefixes.any(|prefix| value_at(root, prefix).is_some() && !splicer.has(edit.document, prefix))
    }

    fn style(&self, allows_blocks: bool) -> TextStyle {
        let first =
            |of_map: bool| self.layout.documents.iter().find_map(|root| root.first_indentation(self.text, of_map));
        let list_indent = first(false);
        let map_indent = first(true).or(list_indent).filter(|indent| *indent > 0).unwrap_or(2);
        let plain = ScalarKind::Plain;
        TextStyle { map_indent, list_indent: list_indent.unwrap_or(0), scalars: plain, keys: plain, allows_blocks }
    }
}

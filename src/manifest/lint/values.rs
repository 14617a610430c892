//! Reports values that would be stored as they are written, but stand for something else: variables and ciphertext.

use std::borrow::Cow;

use crate::source::Source;
use crate::yaml::dom::{Document, Value, YamlNode};
use crate::yaml::inside::span_of_variable;
use crate::yaml::substitute::{VariableFinding, Variables, unsubstituted, without_braces};
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_model::{Code, Finding, ciphertext, pointer};

/// Whether [`check`] can find anything in a source.
pub fn may_be_in(source: &Source) -> bool {
    source.text.contains('$') || ciphertext::is_in(&source.text)
}

/// Checks a document whose variables have been replaced.
pub fn check(document: &Document<'_>, variables: Option<&Variables>) -> Vec<Finding> {
    let mut findings = Vec::new();
    each_scalar(&document.root, &mut Vec::new(), &mut |node, path| {
        let text = node.text().unwrap_or_default();
        let place = |span| document.place(span, pointer(path));
        if let Some(finding) = path.last().and_then(|key| encrypted(key, text)) {
            findings.push(finding.at(place(node.span)));
        } else if let Some(variables) = variables {
            findings.extend(without_braces(text, variables).map(|finding| finding.at(place(node.span))));
        } else if let Some(VariableFinding { finding, at }) = unsubstituted(text) {
            findings.push((*finding).at(place(span_of_variable(document.text, node.span, text, at))));
        }
    });
    findings.dedup();
    findings
}

/// Visits the scalars below a node, each with its path after `path`.
pub fn each_scalar<'d>(
    node: &'d YamlNode<'_>,
    path: &mut Vec<Cow<'d, str>>,
    visit: &mut impl FnMut(&YamlNode<'_>, &[Cow<'d, str>]),
) {
    if matches!(node.value, Value::Scalar(_)) {
        visit(node, path);
    }
    let items = node.items().iter().enumerate().map(|(at, item)| (Cow::Owned(at.to_string()), item));
    for (step, child) in items.chain(node.entries().iter().map(|entry| (Cow::Borrowed(&*entry.key), &entry.value))) {
        path.push(step);
        each_scalar(child, path, visit);
        path.pop();
    }
}

/// A text of several lines may be a file that the instance decrypts.
fn encrypted(key: &str, text: &str) -> Option<Finding> {
    const MESSAGE: &str = "this value is encrypted with SOPS, and would be stored without being decrypted";
    ciphertext::is_in(text).then(|| {
        let may_be_file = text.trim_end().contains('\n') && !is_secret_key(key);
        let finding = if may_be_file { Code::Ciphertext.warning(MESSAGE) } else { Code::Ciphertext.error(MESSAGE) };
        finding
            .helping("refer to the encrypted file: {sops: FILE, key: KEY}")
            .helping("if the instance decrypts it: # seedbed: allow SB231 REASON")
    })
}

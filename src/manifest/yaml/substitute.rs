//! Substitutes `${NAME}` in the values of a set with variables. It works on parsed scalars, not on text: a value cannot
//! change the structure of the document, spans stay valid, and an unknown variable is reported at its place.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::dom::{Document, Value, YamlNode};
use super::inside::span_of_variable;
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding};

/// The variables of a set, by name.
pub type Variables = BTreeMap<String, String>;

/// A finding about a variable in a value.
#[derive(Debug)]
pub struct VariableFinding {
    /// The finding, without its place.
    pub finding: Box<Finding>,
    /// The byte of the value at which the variable begins.
    pub at: usize,
}

/// How many bytes the variables of one set may insert. Each use of a variable is a copy.
const INSERTED_BYTES_MAX: usize = 64 << 20;

/// Replaces the variables in the documents of one set, also from several threads.
pub struct Substitution<'v> {
    variables: &'v Variables,
    inserted_bytes: AtomicUsize,
}

impl<'v> Substitution<'v> {
    pub fn new(variables: &'v Variables) -> Self {
        Self { variables, inserted_bytes: AtomicUsize::new(0) }
    }

    /// Replaces every `${NAME}` in the values of a document. `$${` is an escaped `${`.
    pub fn apply(&self, document: &mut Document<'_>) -> Vec<Finding> {
        let mut walk = Walk { file: document.file, source: document.text, substitution: self, findings: Vec::new() };
        walk.node(&mut document.root);
        // An alias repeats the value with the same place.
        walk.findings.dedup();
        walk.findings
    }

    /// The text for one use of a variable. Only the use that passes the limit is an error, and later ones are empty.
    fn value(&self, name: &str) -> Result<&'v str, Box<Finding>> {
        let value = self.variables.get(name).ok_or_else(|| unknown(name, self.variables))?;
        let before = self.inserted_bytes.fetch_add(value.len(), Ordering::Relaxed);
        if before > INSERTED_BYTES_MAX {
            return Ok("");
        }
        if before + value.len() <= INSERTED_BYTES_MAX {
            return Ok(value);
        }
        let text = format!("the variables of this set insert more than {} MiB", INSERTED_BYTES_MAX >> 20);
        Err(Box::new(Code::SetTooLarge.error(text).helping("put a large value into one profile, or split the set")))
    }
}

struct Walk<'v, 'a> {
    file: &'a str,
    source: &'a str,
    substitution: &'v Substitution<'v>,
    findings: Vec<Finding>,
}

impl Walk<'_, '_> {
    fn node(&mut self, node: &mut YamlNode<'_>) {
        let span = node.span;
        match &mut node.value {
            Value::List(items) => items.iter_mut().for_each(|item| self.node(item)),
            Value::Map(entries) => entries.iter_mut().for_each(|entry| self.node(&mut entry.value)),
            Value::Scalar(scalar) if scalar.text.contains("${") => match replaced(&scalar.text, self.substitution) {
                Ok(text) => {
                    scalar.text = Cow::Owned(text);
                    // A substituted value of `null` is a string.
                    scalar.is_plain &= !scalar.is_null();
                }
                Err(VariableFinding { finding, at }) => {
                    let span = span_of_variable(self.source, span, &scalar.text, at);
                    self.findings.push((*finding).at(super::dom::place(self.file, span, String::new())));
                }
            },
            Value::Scalar(_) => {}
        }
    }
}

fn replaced(text: &str, substitution: &Substitution<'_>) -> Result<String, VariableFinding> {
    let mut out = String::with_capacity(text.len());
    let mut left = text;
    while let Some(at) = left.find("${") {
        if left[..at].ends_with('$') {
            out.push_str(&left[..at]);
            out.push('{');
            left = &left[at + 2..];
            continue;
        }
        out.push_str(&left[..at]);
        let rest = &left[at + 2..];
        let refused = |finding| VariableFinding { finding: Box::new(finding), at: text.len() - left.len() + at };
        let Some((name, after)) = rest.split_once('}').filter(|(name, _)| is_name(name)) else {
            let finding = Code::InvalidVariable.error("`${` starts a variable, and no `NAME}` follows");
            let help = "write ${NAME} with letters, digits and _, or $${ for the two characters themselves";
            return Err(refused(finding.helping(help)));
        };
        out.push_str(substitution.value(name).map_err(|finding| refused(*finding))?);
        left = after;
    }
    out.push_str(left);
    Ok(out)
}

fn unknown(name: &str, variables: &Variables) -> Finding {
    let finding = Code::UnknownVariable.error(format!("this set has no variable `{name}`"));
    match key_table::nearest(name, variables.keys().map(String::as_str)) {
        Some(meant) => finding.suggesting(meant),
        None => finding.helping(format!(
            "give it a value: --var {name}=VALUE, a line of a --vars FILE, or seedbed source set … --var for a source; \
             or write $${{ for the two characters themselves"
        ))
        .helping("a site takes no --var: add it to the `variables` or the `env_file` of the site in .seedbed.yaml"),
    }
}

/// The error for a `${NAME}` in a value that is loaded without variables: they were probably forgotten.
/// In texts with several lines only an escape counts, because scripts have their own variables.
pub fn unsubstituted(text: &str) -> Option<VariableFinding> {
    let start = if text.contains('\n') { text.find("$${")? } else { 0 };
    let kept = kept_as_written(&text[start..])?;
    Some(VariableFinding { at: start + kept.at, ..kept })
}

/// Warns about a value that is `$NAME` of a given variable, as other tools write it.
pub fn without_braces(text: &str, variables: &Variables) -> Option<Finding> {
    let name = text.trim().strip_prefix('$').filter(|name| variables.contains_key(*name))?;
    let finding = Code::BareVariable.warning(format!("`${name}` is kept as it is written: a variable needs braces"));
    Some(finding.helping(format!("write \"${{{name}}}\"; if the text is intended: # seedbed: allow SB230 REASON")))
}

fn kept_as_written(text: &str) -> Option<VariableFinding> {
    let starts = text.match_indices("${").map(|(at, _)| at);
    let (at, name) = starts.map(|at| (at, &text[at + 2..])).find_map(|(at, rest)| {
        let length = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len());
        Some((at, &rest[..length])).filter(|(_, name)| is_name(name))
    })?;
    let end = text[at..].find('}').map_or(text.len(), |length| at + length + 1);
    let message = match text[..at].ends_with('$') {
        true => {
            format!("`{}` would be stored as it is written: without variables nothing is an escape", &text[at - 1..end])
        }
        false => format!("`{}` would be stored as it is written: no variables were given", &text[at..end]),
    };
    let advice = match text[at + 2 + name.len()..].starts_with('}') || text[..at].ends_with('$') {
        true => "give it a value".to_owned(),
        false => {
            format!("Seedbed has no defaults or other expansions of a shell; write ${{{name}}} and give it a value")
        }
    };
    let finding = Code::VariablesDisabled.error(message).helping(format!(
        "{advice}: --var {name}=VALUE, a line of a --vars FILE, or `variables` of its site or source; \
         if the text is intended: # seedbed: allow SB196 REASON"
    ));
    let start = if text[..at].ends_with('$') { at - 1 } else { at };
    Some(VariableFinding { finding: Box::new(finding), at: start })
}

/// Whether a text can name a variable.
pub fn is_name(name: &str) -> bool {
    !name.is_empty()
        && !name.starts_with(|c: char| c.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables() -> Variables {
        [("POOL", "data"), ("CPUS", "2"), ("TRICK", "a: {b: c}\n- d"), ("NULL", "null")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into()
    }

    #[test]
    fn variables_are_replaced_and_what_was_replaced_is_not_read_again() {
        let mut own = variables();
        own.insert("SELF".to_owned(), "${POOL}".to_owned());
        for (text, wanted) in [
            ("${POOL}", "data"),
            ("a-${POOL}-${CPUS}", "a-data-2"),
            ("$${POOL}", "${POOL}"),
            ("cost: 5$ ${CPUS}", "cost: 5$ 2"),
            ("${SELF}", "${POOL}"),
        ] {
            assert_eq!(
                replaced(text, &Substitution::new(&own)).map_err(|refused| refused.finding.message),
                Ok(wanted.to_owned()),
                "{text}"
            );
        }
    }

    #[test]
    fn the_uses_of_all_variables_have_one_limit_and_one_error() {
        let large = Variables::from([("TEXT".to_owned(), "x".repeat(1 << 20))]);
        let substitution = Substitution::new(&large);
        let uses: Vec<_> = (0..100).map(|_| replaced("${TEXT}", &substitution).map(|text| text.len())).collect();
        assert_eq!(uses.iter().flatten().sum::<usize>(), 64 << 20);
        let errors: Vec<_> = uses.iter().filter_map(|used| Some(&used.as_ref().err()?.finding.message)).collect();
        assert_eq!(errors, ["the variables of this set insert more than 64 MiB"]);
    }

    #[test]
    fn what_is_unknown_or_malformed_is_an_error_with_a_hint() {
        let finding = replaced("${POOl}", &Substitution::new(&variables())).expect_err("unknown").finding;
        assert_eq!((finding.code.as_str(), finding.note.as_deref()), ("SB190", Some("did you mean `POOL`?")));
        for text in ["${", "${POOL", "${}", "${PO OL}", "${1}", "${POOL:-x}"] {
            assert_eq!(replaced(text, &Substitution::new(&variables())).expect_err(text).finding.code, "SB191");
        }
    }
}

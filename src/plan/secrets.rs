//! Keeps the values that declarations mark as secret out of plans and findings.

use std::borrow::Cow;
use std::collections::BTreeMap;

use seedbed_kinds::secrets::{FILES, SecretValues, WITHHELD, is_encrypted, keep_stored, mark, marked, paths, take};
use serde_json::Value;

use super::change::{FieldChange, PlannedChange};
use super::context::WantedObjects;
use super::headline::some_of;
use super::masked_text::MASK;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::instance::service::files::{self, DeclaredFile};
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_kinds::{self as kinds, Problem};
use seedbed_model::{ClusterState, Code, Config, Declared, Finding, Key, Object, Severity, Spec, suggest};

/// A shorter value is only masked between quotes, because it may be part of any word.
const UNQUOTED_BYTES_MIN: usize = 8;

/// The declaration with the stored values of the secrets that it only lists.
pub fn completed<'a>(declared: &'a Declared, stored: Option<&Object>) -> Cow<'a, Declared> {
    let mut declared = Cow::Borrowed(declared);
    if let Some(stored) =
        stored.filter(|it| directives::has(&it.key, SECRETS) && marked(&declared.spec).next().is_some())
    {
        keep_stored(&mut declared.to_mut().spec, &stored.spec);
    }
    declared
}

/// The errors for what only the reader of a directory can resolve, in a manifest that came another way.
pub fn unresolved(spec: &Spec) -> Vec<Problem> {
    let refusal = |path: &[&str]| {
        let text = format!("`{}` names another file, which was not read", path.join("."));
        Problem::in_value(Code::UnreadableFile, path, text)
            .helping(format!("apply the manifest with `{}`, or from a source", suggest!("apply")))
    };
    let keys = spec.config_entries().filter(|(_, value)| is_encrypted(value)).map(|(key, _)| refusal(&["config", key]));
    let is_unread =
        |file: &DeclaredFile| file.from.is_some() || file.secret.as_ref().is_some_and(|it| is_encrypted(it.reveal()));
    keys.chain(files::of(spec).iter().filter(|(_, file)| is_unread(file)).map(|(path, _)| refusal(&[FILES, path])))
        .collect()
}

/// Masks the fields that any of the declarations marks.
pub fn mask<'a>(fields: &mut [FieldChange], declarations: impl IntoIterator<Item = &'a Spec>) {
    let paths = paths(declarations);
    fields.iter_mut().filter(|field| paths.contains(field.path.as_str())).for_each(FieldChange::mask);
}

/// An error for each secret that would be replaced by the name of its variable: the command has been given no variables.
/// Elsewhere in a text of several lines, `${NAME}` belongs to a script.
pub fn forgotten_variables(declared: &Declared, stored: Option<&Object>) -> Vec<Problem> {
    let Some((stored, last)) = stored.and_then(|stored| Some((stored, stored.applied.as_ref()?))) else {
        return Vec::new();
    };
    let mut problems = Vec::new();
    for name in marked(last).filter(|name| marked(&declared.spec).all(|listed| listed != *name)) {
        let text_in = |spec: &Spec| take(&mut spec.clone(), name).and_then(|value| Some(value.as_str()?.to_owned()));
        let Some((old, new)) = text_in(&stored.spec).zip(text_in(&declared.spec)) else { continue };
        let mut variables = new.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        if let Some(variable) = variables.find(|variable| is_secret_key(variable) && !old.contains(variable)) {
            let text = format!("`{name}` would get the text `${{{variable}}}` in place of its secret");
            let help = format!("give the variable its value; if the text is intended, list `{name}` under `secrets`");
            problems.push(Problem::in_value(Code::VariablesDisabled, &["config", name], text).helping(help));
        }
    }
    problems
}

/// A warning for each key that is listed as secret, and has neither a declared nor a stored value.
pub fn without_value(wanted: &WantedObjects<'_>, state: &ClusterState) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (key, declared) in
        wanted.iter().filter(|(key, it)| directives::has(key, SECRETS) && marked(&it.spec).next().is_some())
    {
        let mut spec = completed(declared, state.get(key)).spec.clone();
        findings.extend(marked(&declared.spec).filter(|name| take(&mut spec, name).is_none()).map(|name| {
            Code::UnreadableSecret
                .warning(format!("{key} lists `{name}` under `secrets`, and has no value for it"))
                .at(declared.place(&[SECRETS]))
                .helping("give it a value, or correct its name")
        }));
    }
    findings
}

/// Masks the marked values where findings, or the reasons of refused changes, quote them.
pub fn scrub(findings: &mut [Finding], refused: &mut [(usize, PlannedChange)], wanted: &WantedObjects<'_>) {
    let of_findings = findings
        .iter_mut()
        .flat_map(|Finding { message, note, help, .. }| help.iter_mut().chain(note).chain([message]));
    let mut texts: Vec<&mut String> =
        of_findings.chain(refused.iter_mut().flat_map(|(_, it)| &mut it.barred)).collect();
    if texts.is_empty() {
        return;
    }
    for (key, declared) in wanted.iter().filter(|(_, declared)| marked(&declared.spec).next().is_some()) {
        for value in SecretValues::take(key, &mut declared.spec.clone(), None).reveal() {
            let bare = (value.len() >= UNQUOTED_BYTES_MIN).then(|| value.to_owned());
            for quoted in [format!("`{value}`"), format!("{value:?}")].into_iter().chain(bare) {
                texts.iter_mut().for_each(|text| **text = text.replace(&quoted, MASK));
            }
        }
    }
}

/// The note that names the secrets which a plan has not compared, if there are any.
pub fn not_compared(circumstance: &str, names: impl Iterator<Item = String>) -> Option<Finding> {
    let names = some_of(names);
    let text = format!("secrets are not compared {circumstance}: {names}");
    (!names.is_empty()).then(|| Finding { severity: Severity::Note, ..Code::UnreadableSecret.warning(text) })
}

/// Removes the keys and devices for which the placeholder is no valid value, such as an address.
pub fn remove_unusable(key: &Key, spec: &mut Spec) {
    let Some(kind) = kinds::of(key) else { return };
    let is_withheld = |value: &Value| value.as_str() == Some(WITHHELD);
    let problems = kinds::check(kind, key, spec, &BTreeMap::new(), &Config::default());
    for problem in problems.iter().filter(|it| it.severity == Severity::Error && it.code != Code::UnknownKey) {
        let [field, name, ..] = problem.path.as_slice() else { continue };
        let Some(entries) = spec.0.get_mut(field).and_then(Value::as_object_mut) else { continue };
        let unusable: Vec<String> = match entries.get(name) {
            Some(Value::Object(device)) if device.values().any(is_withheld) => {
                device.keys().map(|key| format!("{field}.{name}.{key}")).collect()
            }
            Some(value) if is_withheld(value) => vec![name.clone()],
            _ => continue,
        };
        entries.remove(name);
        // The last declaration is stored without its empty fields.
        if entries.is_empty() {
            spec.0.remove(field);
        }
        let kept: Vec<String> = marked(spec).map(str::to_owned).filter(|it| !unusable.contains(it)).collect();
        spec.0.remove(SECRETS);
        mark(spec, kept);
    }
}

//! A value that is made with a variable such as `DB_PASSWORD` is a secret, although the name has gone by the time it is planned.

use serde_json::Value;

use super::values::each_scalar;
use crate::Source;
use crate::set::object_set::{ObjectSet, SetObject};
use crate::yaml::substitute::Variables;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::instance::service::files::CONTENT;
use seedbed_kinds::secrets::{self, FILES, SECRET};
use seedbed_kinds::tables::inline_secret;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_kinds::{self as kinds, Spot};
use seedbed_model::{Code, Finding, Key, Spec, read_bool};

/// A shorter value may be part of any word.
const MASKED_BYTES_MIN: usize = 4;
const MASK: &str = "(secret)";

/// The variables with the name of a secret. A switch such as `ALLOW_EMPTY_PASSWORD=true` is none.
fn secret_ones(variables: &Variables) -> impl Iterator<Item = (&String, &String)> {
    variables.iter().filter(|(name, value)| is_secret_key(name) && !value.is_empty() && read_bool(value).is_none())
}

/// One value that has such a variable.
struct SecretUse {
    path: Vec<String>,
    variable: String,
    text: String,
}

/// Marks these values as secret. Where that is impossible, and nothing else hides the value, it is an error.
pub fn mark(set: &mut ObjectSet<'_>, variables: &Variables) {
    let names: Vec<&String> = secret_ones(variables).map(|(name, _)| name).collect();
    if names.is_empty() {
        return;
    }
    for (key, found) in &mut set.objects {
        for used in uses(found, &names) {
            if is_in_force(&used, found) && !hide(key, &mut found.declared.spec, &used) {
                set.findings.push(refusal(&used).at(found.place(&used.path, Spot::Key)));
            }
        }
    }
}

fn uses(found: &SetObject<'_>, names: &[&String]) -> Vec<SecretUse> {
    let mut uses = Vec::new();
    for origin in &found.origins {
        let Some(node) = origin.document.root.at(&origin.path) else { continue };
        let mut top = if origin.is_config { vec!["config".into()] } else { Vec::new() };
        each_scalar(node, &mut top, &mut |value, path| {
            let written = origin.document.text.get(value.span.start..value.span.end).unwrap_or_default();
            let unescaped = written.replace("$${", "");
            let Some(variable) = names.iter().find(|name| unescaped.contains(&format!("${{{name}}}"))) else { return };
            uses.push(SecretUse {
                path: path.iter().map(ToString::to_string).collect(),
                variable: (*variable).clone(),
                text: value.text().unwrap_or_default().to_owned(),
            });
        });
    }
    uses
}

/// Whether no overlay has replaced the value. The keys of single members are in no spec.
fn is_in_force(used: &SecretUse, found: &SetObject<'_>) -> bool {
    let spec = Value::Object(found.declared.spec.0.clone());
    let mut of_members = found.declared.members.values().chain([&found.declared.here]).flat_map(|own| own.values());
    spec.pointer(&seedbed_model::pointer(&used.path)).is_some_and(|value| *value == *used.text)
        || of_members.any(|value| *value == used.text)
}

/// Returns whether no output shows the value now.
fn hide(key: &Key, spec: &mut Spec, used: &SecretUse) -> bool {
    let steps: Vec<&str> = used.path.iter().map(String::as_str).collect();
    match steps.as_slice() {
        ["config", name] if directives::has(key, SECRETS) => secrets::mark(spec, [(*name).to_owned()]),
        ["devices", _, _] if directives::has(key, SECRETS) => secrets::mark(spec, [steps.join(".")]),
        [FILES, _, SECRET] => {}
        [FILES, path, CONTENT] => {
            let Some(file) = spec.0[FILES][*path].as_object_mut() else { return false };
            file.remove(CONTENT);
            file.insert(SECRET.to_owned(), used.text.as_str().into());
            file.entry("mode").or_insert_with(|| "0644".into());
        }
        [.., name] => {
            let is_masked_inside = !used.text.contains('\n') && inline_secret::start(&used.text).is_some();
            return kinds::is_secret(key.kind.as_str(), name) || is_masked_inside;
        }
        [] => return false,
    }
    true
}

fn refusal(used: &SecretUse) -> Finding {
    let text = format!("plans would show `{}`, which has the secret `${{{}}}`", used.path.join("."), used.variable);
    Code::ReferenceNotAllowed
        .error(text)
        .helping("put the secret into a key or a file of an instance or a profile; if it is none, rename the variable")
}

/// Masks the values of these variables where findings quote them.
pub fn mask(findings: &mut [Finding], variables: &Variables, sources: &[Source]) {
    for (name, value) in secret_ones(variables) {
        let is_short = value.len() < MASKED_BYTES_MIN;
        for finding in findings.iter_mut().filter(|finding| !is_short || is_at_use(finding, name, sources)) {
            let Finding { message, note, help, .. } = finding;
            for text in help.iter_mut().chain(note).chain([message]) {
                *text = if is_short { without_quotes_of(value, text) } else { text.replace(value.as_str(), MASK) };
            }
        }
    }
}

/// Whether the lines of a finding have the variable.
fn is_at_use(finding: &Finding, name: &str, sources: &[Source]) -> bool {
    let Some(place) = &finding.place else { return false };
    let Some(source) = sources.iter().find(|source| source.path == place.file) else { return false };
    let marked_lines = source.text.get(place.start..place.end).unwrap_or_default().lines().count().max(1);
    let mut lines = source.text.lines().skip(place.line.saturating_sub(1) as usize).take(marked_lines);
    lines.any(|line| line.contains(&format!("${{{name}}}")))
}

/// Masks each quotation with a short value as a whole: the rest of a known word would tell the value.
fn without_quotes_of(value: &str, text: &str) -> String {
    let shown = |(at, part): (usize, &'_ str)| if at % 2 == 1 && part.contains(value) { MASK } else { part }.to_owned();
    text.split('`').enumerate().map(shown).collect::<Vec<_>>().join("`")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{Layers, Loaded, Options, load_layers};

    fn load(layers: &[&str]) -> Loaded {
        let variables = Variables::from([("DB_PASSWORD".to_owned(), "hush4711".to_owned())]);
        let layers: Vec<_> =
            (0..).zip(layers).map(|(at, text)| vec![Source::new(format!("{at}.yaml"), *text)]).collect();
        load_layers(&Layers { layers: &layers, variables: Some(&variables) }, &Options::default())
    }

    #[test]
    fn the_values_in_force_get_the_mark_of_their_variable() {
        let base = "instances:
- name: db
  config:
    user.script: |
      create user shop identified by '${DB_PASSWORD}'
    user.replaced: ${DB_PASSWORD}
    user.escaped: $${DB_PASSWORD}
  files: {/etc/my.cnf: {content: 'x ${DB_PASSWORD}'}}";
        let loaded = load(&[base, "instances: [{name: db, config: {user.replaced: open}}]"]);
        let spec = &loaded.desired.objects[&Key::new("instance", "db")].spec.0;
        assert_eq!(spec[SECRETS], json!(["user.script"]));
        assert_eq!(spec[FILES], json!({"/etc/my.cnf": {"secret": "x hush4711", "mode": "0644"}}));
    }

    #[test]
    fn a_short_value_is_masked_where_it_is_used() {
        let variables = Variables::from([("PIN_SECRET".to_owned(), "q7".to_owned())]);
        let text =
            "profiles:\n- {name: a, config: {limits.cpu: 'x${PIN_SECRET}'}}\n- {name: b, config: {limits.cpu: faq7}}";
        let layers = Layers { layers: &[vec![Source::new("a.yaml", text)]], variables: Some(&variables) };
        let findings = format!("{:?}", load_layers(&layers, &Options::default()).findings);
        assert!(
            !findings.contains("xq7") && findings.contains("`(secret)`") && findings.contains("faq7"),
            "{findings}"
        );
    }

    #[test]
    fn a_place_without_marks_is_refused_and_no_finding_has_the_value() {
        assert!(load(&["config: {core.trust_password: '${DB_PASSWORD}'}"]).is_usable());
        for manifest in
            ["config: {user.a: '${DB_PASSWORD}'}", "profiles: [{name: a, config: {limits.cpu: '${DB_PASSWORD}'}}]"]
        {
            let loaded = load(&[manifest]);
            assert!(!loaded.is_usable() && !format!("{:?}", loaded.findings).contains("hush"), "{:?}", loaded.findings);
        }
    }
}

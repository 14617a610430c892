//! Puts placeholders in place of secrets, by the same rules in stored and in declared objects. Pure.
//!
//! Two objects that differ only in their secrets are equal afterwards.

use std::collections::BTreeSet;

use serde_json::Value;

use seedbed_kinds as kinds;
use seedbed_kinds::data::KeptRecord;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_kinds::secrets::{self, FILES, WITHHELD};
use seedbed_kinds::source::access;
use seedbed_model::{ClusterState, Config, Desired, Finding, Key, Object, Spec};
use seedbed_plan::masked_text::{has_credentials, has_inline_secret, is_user_data, masked, may_be_secret};
use seedbed_plan::{not_compared, remove_unusable};

/// In place of what members and sources report, which may quote any value.
const REPORT: &str = "the details are not shown to this certificate";

/// The fields of records with such reports, or with a digest against which a guess could be checked.
const REPORT_FIELDS: [&str; 3] = ["message", "error", "digest"];

/// How the path of an environment variable begins.
const VARIABLE_PATH: &str = "config.environment.";

/// The rules of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Withholding {
    /// Whether all environment variables are secret.
    pub(super) masks_environment: bool,
}

/// The field of a source with its variables.
pub(super) const VARIABLES: &str = "variables";

impl Withholding {
    /// What is seen of a text in an ordinary value, and as the address of a webhook.
    pub(super) fn forms(self, key: &Key, text: &str) -> [String; 2] {
        ["", "url"].map(|path| self.pass(key, None).placeholder(path, path, text).unwrap_or_else(|| text.to_owned()))
    }

    /// Withholds the secrets of a stored object, and all that is derived from them.
    pub(super) fn stored(self, object: &mut Object) {
        // A plan compares a declaration with the object that its kept data belongs to.
        if object.key.kind.as_str() == KeptRecord::OBJECTS_KIND {
            let mut kept: PriorObjects = object.spec.read().unwrap_or_default();
            kept.objects.iter_mut().flat_map(|it| &mut it.object).for_each(|it| self.stored(it));
            object.spec = Spec::of(&kept).unwrap_or_default();
            return;
        }
        let Object { key, spec, applied, management, placements, .. } = object;
        remove_copies(key, spec);
        management.waves.iter_mut().flat_map(|it| it.kept.values_mut()).for_each(|kept| *kept = Default::default());
        let mut pass = self.pass(key, applied.as_ref());
        let undeclared = undeclared_variables(spec, applied.as_ref());
        applied.iter_mut().for_each(|applied| pass.spec(applied));
        pass.marked.extend(undeclared);
        pass.spec(spec);
        for placement in placements.values_mut() {
            pass.config(&mut placement.config);
            placement.inputs.clear();
            if !placement.condition.message.is_empty() {
                REPORT.clone_into(&mut placement.condition.message);
            }
        }
    }

    /// Withholds the secrets of declarations. Returns the note that names them, and those of the last declarations in `stored`,
    /// whose removal may not show either.
    pub(crate) fn declared(self, desired: &mut Desired, mut stored: ClusterState) -> Option<Finding> {
        let mut names = Vec::new();
        for (key, declared) in &mut desired.objects {
            let mut pass = self.pass(key, Some(&declared.spec));
            pass.spec(&mut declared.spec);
            declared.members.values_mut().chain([&mut declared.here]).for_each(|config| pass.config(config));
            if let Some(mut applied) = stored.objects.remove(key).and_then(|object| object.applied) {
                pass.marked = secrets::paths([&applied]);
                pass.spec(&mut applied);
            }
            names.extend(pass.withheld.iter().map(|path| format!("`{}` of {key}", path.trim_start_matches("config."))));
        }
        not_compared("or shown with this certificate", names.into_iter())
    }

    fn pass<'a>(self, key: &'a Key, declaration: Option<&Spec>) -> WithholdingPass<'a> {
        WithholdingPass { rules: self, key, marked: secrets::paths(declaration), withheld: BTreeSet::new() }
    }
}

/// The pass over one object.
struct WithholdingPass<'a> {
    rules: Withholding,
    key: &'a Key,
    /// The paths that its declaration lists under `secrets`.
    marked: BTreeSet<String>,
    /// The paths that have got a placeholder.
    withheld: BTreeSet<String>,
}

impl WithholdingPass<'_> {
    fn spec(&mut self, spec: &mut Spec) {
        spec.0.iter_mut().for_each(|(name, value)| self.value(name, name, value));
        if !self.withheld.is_empty() {
            remove_unusable(self.key, spec);
        }
    }

    fn config(&mut self, config: &mut Config) {
        config.0.iter_mut().for_each(|(name, text)| self.text(name, name, text));
    }

    fn value(&mut self, path: &str, name: &str, value: &mut Value) {
        match value {
            Value::String(text) => self.text(path, name, text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.value(path, name, item)),
            Value::Object(map) => map.iter_mut().for_each(|(name, it)| self.value(&format!("{path}.{name}"), name, it)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn text(&mut self, path: &str, name: &str, text: &mut String) {
        if let Some(placeholder) = self.placeholder(path, name, text) {
            *text = placeholder;
            self.withheld.insert(path.to_owned());
        }
    }

    /// What stands for a text; `None` if no part of it is secret.
    fn placeholder(&self, path: &str, name: &str, text: &str) -> Option<String> {
        if text.is_empty() {
            return None;
        }
        let is_workload = directives::has(self.key, SECRETS);
        let is_secret_variable = path.starts_with(VARIABLE_PATH)
            && (self.rules.masks_environment || may_be_secret(self.key.kind.as_str(), path, text));
        let is_named = [path, name].iter().any(|it| kinds::is_secret(self.key.kind.as_str(), it));
        let is_of_source = path.split('.').next() == Some(VARIABLES);
        if is_named || is_of_source || is_secret_variable || self.marked.contains(path) {
            // The token of a source is valid only as a reference.
            return Some(if name == access::TOKEN && !is_workload {
                format!("file:/{WITHHELD}")
            } else {
                WITHHELD.into()
            });
        }
        if is_workload && (is_user_data(path) || text.trim_end().contains('\n')) {
            return Some(masked(&text.split('\n').collect::<Vec<_>>()).join("\n")).filter(|shown| shown != text);
        }
        if path != "url" && !has_credentials(text) && has_inline_secret(text) {
            return Some(WITHHELD.into());
        }
        let (scheme, rest) = text.split_once("://")?;
        let after_credentials = rest.rsplit_once('@').map(|(_, after)| after);
        if path == "url" {
            // The path of a webhook is often all that its receiver asks for.
            let authority = rest.split(['/', '?', '#']).next()?;
            return Some(format!("{scheme}://{}/{WITHHELD}", authority.rsplit('@').next()?));
        }
        let after = after_credentials?;
        Some(if has_inline_secret(after) { WITHHELD.into() } else { format!("{scheme}://{WITHHELD}@{after}") })
    }
}

/// The paths of the environment variables whose values no manifest has. Somebody may have set them by hand to keep them out of git.
fn undeclared_variables(stored: &Spec, declaration: Option<&Spec>) -> Vec<String> {
    let declared = declaration.map(Spec::config).unwrap_or_default();
    let others = stored.config_entries().filter(|(name, value)| declared.value(name) != Some(value));
    others.map(|(name, _)| format!("config.{name}")).filter(|path| path.starts_with(VARIABLE_PATH)).collect()
}

/// Removes what repeats the values of an object, or of others, where its declaration does not mark them.
fn remove_copies(key: &Key, spec: &mut Spec) {
    if kinds::records::is_secret(key.kind.as_str()) {
        spec.0.clear();
    } else if kinds::of(key).is_none() {
        spec.0.remove("findings");
        spec.0.remove("facts");
        spec.0.remove(kinds::source::TRIED_SET);
        let reports = spec.0.iter_mut().filter(|(field, _)| REPORT_FIELDS.contains(&field.as_str()));
        reports.filter(|(_, it)| it.as_str().is_some_and(|it| !it.is_empty())).for_each(|(_, it)| *it = REPORT.into());
    }
    InstanceTurn::hide_values(spec);
    secrets::edit_snapshots(spec, &mut |copy| {
        copy.0.retain(|field, _| !["config", "devices", FILES].contains(&field.as_str()))
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::Declared;

    const RULES: Withholding = Withholding { masks_environment: false };

    fn spec(value: &Value) -> Spec {
        Spec(value.as_object().cloned().expect("an object"))
    }

    fn stored(kind: &str, value: &Value) -> Object {
        let (key, spec) = (Key::new(kind, "a"), spec(value));
        let applied = Some(spec.clone());
        let mut object = Object { spec: directives::without(&key, spec), applied, ..Object::blank(key) };
        RULES.stored(&mut object);
        object
    }

    fn instance(secret: &str) -> Value {
        json!({
            "secrets": ["user.marked"],
            "config": {
                "user.marked": secret, "user.db_password": secret, "user.plain": "shown",
                "environment.DB": format!("pg://app:{secret}@db"), "user.mirror": format!("https://{secret}@mirror"),
                "user.feed": format!("https://feed/list?token={secret}"),
                "user.start": format!("app --password={secret}"),
                "cloud-init.user-data": format!("#cloud-config\npassword: {secret}\nlocale: C\n"),
            },
            "files": {"/key": {"secret": secret}},
        })
    }

    #[test]
    fn objects_that_differ_in_their_secrets_become_equal() {
        let with_snapshot = |secret: &str| {
            let mut value = instance(secret);
            value["snapshots"] =
                json!({"s": {"request": 1, "created_at": 1, "instance": {"config": {"user.old": secret}}}});
            Object { applied: None, ..stored("instance", &value) }
        };
        assert_eq!(with_snapshot("one"), with_snapshot("two"));
        assert_eq!(with_snapshot("one").spec.config().value("user.plain"), Some("shown"));
        let hook = |secret: &str| json!({"url": format!("https://chat/{secret}"), "config": {"secret": secret}});
        assert_eq!(stored("webhook", &hook("one")), stored("webhook", &hook("two")));
        let status = |secret: &str| Object { applied: None, ..stored("source-status", &json!({"digest": secret})) };
        assert_eq!(status("one"), status("two"));
        let remark = |text: &str| stored("source-status", &json!({"facts": {"forge": text}})).spec;
        assert_eq!(remark("one"), remark("two"));
    }

    #[test]
    fn a_declaration_gets_the_placeholders_of_the_stored_object_and_a_note() {
        let (key, declared) =
            (Key::new("instance", "a"), Declared { spec: spec(&instance("guess")), ..Declared::default() });
        let mut desired = Desired { objects: [(key.clone(), declared)].into() };
        let note = RULES.declared(&mut desired, ClusterState::default()).expect("a note").message;
        assert!(note.contains("`user.marked` of instance/a") && !note.contains("user.plain"), "{note}");
        assert_eq!(Some(&desired.objects[&key].spec), stored("instance", &instance("one")).applied.as_ref());
        assert_eq!(RULES.declared(&mut Desired::default(), ClusterState::default()), None);
    }

    #[test]
    fn an_environment_variable_is_seen_only_with_the_value_of_its_manifest() {
        let mut object = Object {
            spec: spec(&json!({"config": {"environment.A": "open", "environment.B": "hush", "environment.C": "hush"}})),
            applied: Some(spec(&json!({"config": {"environment.A": "open", "environment.B": "open"}}))),
            ..Object::blank(Key::new("profile", "a"))
        };
        RULES.stored(&mut object);
        let seen = json!({"environment.A": "open", "environment.B": WITHHELD, "environment.C": WITHHELD});
        assert_eq!(object.spec.0["config"], seen);
    }

    #[test]
    fn a_key_that_cannot_take_the_placeholder_is_left_out() {
        let object = stored("profile", &json!({"secrets": ["limits.memory"], "config": {"limits.memory": "1GiB"}}));
        assert!(object.spec.config().is_empty(), "{object:?}");
        assert_eq!(object.applied.iter().flat_map(secrets::marked).count(), 0);
    }
}

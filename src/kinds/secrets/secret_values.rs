//! Separates the secrets of an object from what may be shown of it. Pure.

use std::cmp::Reverse;

use seedbed_model::{Key, Secret, Spec};

use super::{is_of_file, marked, take, values};

/// The secret values of a spec, with their names. It cannot be serialised, and prints no value.
#[derive(Debug)]
pub struct SecretValues(Vec<(String, Secret)>);

impl SecretValues {
    /// Takes out the secret texts of files, the keys with the name of a secret, and those that the spec or its `declaration` marks.
    pub fn take(key: &Key, spec: &mut Spec, declaration: Option<&Spec>) -> Self {
        let by_name = values(spec).into_iter().map(|(name, _)| name);
        let mut names: Vec<String> =
            by_name.filter(|name| is_of_file(name) || crate::is_secret(key.kind.as_str(), name)).collect();
        names.extend(declaration.into_iter().chain([&*spec]).flat_map(marked).map(str::to_owned));
        names.sort_unstable();
        let taken =
            |name: String| take(spec, &name).map(|value| (name, Secret::new(value.as_str().unwrap_or_default())));
        Self(names.into_iter().filter_map(taken).collect())
    }

    /// The names, in their order.
    pub fn names(self) -> Vec<String> {
        self.0.into_iter().map(|(name, _)| name).collect()
    }

    /// The values, to mask them in a text. The longest comes first, because it may contain another.
    pub fn reveal(&self) -> Vec<&str> {
        let mut all: Vec<&str> = self.0.iter().map(|(_, it)| it.reveal()).filter(|it| !it.is_empty()).collect();
        all.sort_unstable_by_key(|it| Reverse(it.len()));
        all
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn nothing_secret_stays_in_the_spec_or_is_printed() {
        let mut spec = Spec::of(&json!({
            "config": {"user.a": "hush", "user.token": "hush-longest", "user.b": "open"},
            "devices": {"d": {"user.password": "hush-d"}},
            "files": {"/key": {"secret": "hush-f"}},
        }))
        .expect("a spec");
        let declaration = Spec::of(&json!({"secrets": ["user.a", "user.token", "user.unset"]})).expect("a spec");
        let secrets = SecretValues::take(&Key::new("instance", "web"), &mut spec, Some(&declaration));
        assert_eq!(json!(spec), json!({"config": {"user.b": "open"}, "devices": {"d": {}}, "files": {"/key": {}}}));
        assert!(!format!("{secrets:?}").contains("hush"));
        assert_eq!(secrets.reveal()[0], "hush-longest");
        assert_eq!(secrets.names(), ["devices.d.user.password", "files./key.secret", "user.a", "user.token"]);
    }
}

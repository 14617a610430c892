//! Keeps placeholders from becoming secrets: unfilled templates, and the output of `lxd init --dump` for hidden values.

use super::suppress::Suppressions;
use crate::set::object_set::ObjectSet;
use seedbed_kinds::Spot;
use seedbed_kinds::secrets::placeholder::{DUMPED, is_placeholder};
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, Key, SecretReference, Severity};

/// The families of keys that users name. There, a name such as `environment.ALLOW_EMPTY_PASSWORD` proves no secret.
const FREE_FAMILIES: [&str; 3] = ["user.", "environment.", "systemd.credential"];

/// Reports every secret key with a placeholder as its value. The `true` of a dump is taken out of the declaration,
/// so that the server keeps its value.
pub fn check(set: &mut ObjectSet<'_>, suppressions: &Suppressions) {
    for (key, found) in &mut set.objects {
        let entries = found.declared.spec.config_entries();
        let left: Vec<(String, bool)> = entries
            .filter(|(name, value)| key_table::is_secret_key(name) && is_unfilled(value))
            .map(|(name, value)| (name.to_owned(), value == DUMPED))
            .collect();
        for (name, is_dumped) in left {
            let place = found.place(&["config".to_owned(), name.clone()], Spot::Key);
            let finding = if FREE_FAMILIES.iter().any(|family| name.starts_with(family)) {
                finding(&name, Severity::Warning)
            } else if is_dumped && *key == Key::server() {
                let mut config = found.declared.spec.config();
                config.remove(&name);
                found.declared.spec.set_config(&config);
                found.declared.left_out.insert(name.clone());
                left_out(&name)
            } else {
                finding(&name, Severity::Error)
            };
            let finding = finding.at(place);
            found.has_error |= finding.is_error() && !suppressions.covers(&finding);
            set.findings.push(finding);
        }
    }
}

/// Whether a declared secret is a placeholder. What a reference names is checked when it is read.
pub fn is_unfilled(secret: &str) -> bool {
    is_placeholder(secret) && SecretReference::parse(secret).is_none()
}

/// The finding for a key.
pub fn finding(key: &str, severity: Severity) -> Finding {
    let finding = Code::PlaceholderSecret
        .error(format!("the value of `{key}` looks like a placeholder"))
        .helping("write the secret itself, or leave the key out");
    Finding { severity, ..finding }
}

fn left_out(key: &str) -> Finding {
    Code::PlaceholderSecret
        .warning(format!("`{key}` is left out: `true` is what a dump prints for a hidden value"))
        .helping("the server keeps the value that it has; to set one, write the secret itself")
        .helping("if a server has ever taken `true` for the secret, set a real one, and check whom it trusts")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Options, Source, load};

    /// The severity of the finding, and the number of keys that stay declared.
    fn outcome(manifest: &str) -> (Option<Severity>, usize) {
        let loaded = load(&[Source::new("a.yaml", manifest)], &Options::default());
        let finding = loaded.findings.iter().find(|finding| finding.code == Code::PlaceholderSecret);
        let keys = loaded.desired.objects.values().flat_map(|declared| declared.spec.config_entries());
        (finding.map(|finding| finding.severity), keys.count())
    }

    #[test]
    fn the_true_of_a_dump_is_not_declared() {
        for key in ["core.trust_password", "loki.auth.password"] {
            assert_eq!(outcome(&format!("config: {{{key}: true, user.a: b}}")), (Some(Severity::Warning), 1), "{key}");
        }
    }

    #[test]
    fn other_placeholders_are_refused_where_the_key_is_known_to_be_a_secret() {
        for manifest in ["config: {core.trust_password: <ChangeMe>}", "config: {loki.auth.password: 'false'}"] {
            assert_eq!(outcome(manifest).0, Some(Severity::Error), "{manifest}");
        }
        let switch = "profiles: [{name: db, config: {environment.ALLOW_EMPTY_PASSWORD: true}}]";
        assert_eq!(outcome(switch), (Some(Severity::Warning), 1));
        assert_eq!(outcome("config: {core.trust_password: 'file:/etc/changeme'}"), (None, 1));
    }
}

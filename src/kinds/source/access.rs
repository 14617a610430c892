//! The keys of a source for a private repository, for encrypted files and for push hooks.

use super::SourceSpec;
use crate::registry::Problem;
use seedbed_model::{Code, SecretReference};

/// A reference to the token for https.
pub const TOKEN: &str = "auth.token";
/// The user name that goes with the token.
pub const USER: &str = "auth.user";
/// The authorities that vouch for the server, in PEM.
pub const AUTHORITIES: &str = "auth.ca";
/// The path of the private key for ssh.
pub const SSH_KEY: &str = "auth.ssh_key";
/// The host keys of the server, as lines of `known_hosts`.
pub const KNOWN_HOSTS: &str = "auth.known_hosts";
/// The path of the age key that decrypts the SOPS files of the source.
pub const AGE_KEY: &str = "auth.age_key";
/// The secret that a git server proves in its push hooks.
pub const HOOK_SECRET: &str = "hook.secret";

/// All of them. Only users may set them.
pub const KEYS: [&str; 7] = [TOKEN, USER, AUTHORITIES, SSH_KEY, KNOWN_HOSTS, AGE_KEY, HOOK_SECRET];

/// Anybody may call the hook, so its secret must not be short enough to guess.
const HOOK_SECRET_MIN: usize = 16;

/// The problems of these keys. No message contains a value.
pub fn problems(spec: &SourceSpec) -> Vec<Problem> {
    let own = spec
        .config
        .iter()
        .filter(|(key, value)| !value.is_empty() && (key.starts_with("auth.") || key.starts_with("hook.")));
    own.filter_map(|(key, value)| {
        Some(Problem::in_value(
            Code::InvalidServerValue,
            &["config", key],
            format!("`{key}` {}", fault(spec, key, value)?),
        ))
    })
    .collect()
}

fn fault(spec: &SourceSpec, key: &str, value: &str) -> Option<String> {
    let is_https = spec.git.starts_with("https://");
    let is_ssh = !is_https && !spec.git.is_empty() && !spec.git.starts_with("file:");
    let text = match key {
        TOKEN | USER | AUTHORITIES if !is_https => "is for repositories that are read over https",
        SSH_KEY | KNOWN_HOSTS if !is_ssh => "is for repositories that are read over ssh",
        TOKEN if SecretReference::parse(value).is_none() => "must be a reference: file:/PATH, env:NAME or exec:PROGRAM",
        USER if value.contains(':') || value.contains(char::is_control) => {
            "cannot contain a colon or a control character"
        }
        AUTHORITIES if !value.contains("-----BEGIN CERTIFICATE-----") => "must contain certificates in PEM",
        SSH_KEY | AGE_KEY if !value.starts_with('/') || value.contains(char::is_control) => {
            "must be the absolute path of a key file"
        }
        HOOK_SECRET if value.len() < HOOK_SECRET_MIN => {
            return Some(format!("must have at least {HOOK_SECRET_MIN} characters"));
        }
        _ if KEYS.contains(&key) => return None,
        _ => return Some(format!("is unknown: a source has {}", KEYS.join(", "))),
    };
    Some(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Config;

    #[test]
    fn a_key_must_fit_the_protocol_and_no_message_repeats_a_value() {
        for (git, key, value, fault) in [
            ("https://git.example/a", TOKEN, "file:/etc/token", None),
            ("https://git.example/a", TOKEN, "ghp_plain", Some("must be a reference")),
            ("git@git.example:a", TOKEN, "env:T", Some("over https")),
            ("git@git.example:a", SSH_KEY, "/etc/key", None),
            ("ssh://git.example/a", SSH_KEY, "id_ed25519", Some("absolute path")),
            ("file:///a", HOOK_SECRET, "guessable", Some("at least 16")),
            ("file:///a", "auth.password", "hunter2", Some("is unknown")),
        ] {
            let spec =
                SourceSpec { git: git.to_owned(), config: Config::from([(key, value)]), ..SourceSpec::default() };
            let found = problems(&spec).pop().map(|problem| problem.message);
            assert_eq!(found.is_some(), fault.is_some(), "{key}: {found:?}");
            assert!(found.is_none_or(|text| text.contains(fault.unwrap()) && !text.contains(value)), "{key}");
        }
    }
}

//! Webhooks: HTTP endpoints outside of the cluster that receive its events.

mod status;

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Uri;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Problem, Resource, UnknownFields, lenient};
use super::tables::value;
use seedbed_model::{Code, CollectMap as _, Config, Key, MemberName, PlacementPolicy, Spec};

pub use status::WebhookStatus;

/// The kind.
pub struct Webhook;

/// The configuration key with the secret that signs messages. Its value is never shown.
pub const SECRET: &str = "secret";
/// The prefix of a base64 key in the format of the Standard Webhooks specification.
pub const SECRET_PREFIX: &str = "whsec_";
/// The minimum length of the key, in bytes. A shorter one could be guessed from one signed message.
const KEY_BYTES_MIN: usize = 16;

/// One webhook. It has no `Debug`, because its configuration contains the secret.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "webhook")]
pub struct WebhookSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// `secret`, the key that signs messages, and `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The URL that messages are posted to: http or https.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub url: String,
    /// The events to send; `apply`, `drift`, `heal`, `source` and `member` when it is empty.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<String>,
    /// The trusted certificate authorities (PEM) for the endpoint; those of the host when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub ca: String,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The types of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EventKind {
    /// A plan was applied.
    Apply,
    /// A member found drift on its host.
    Drift,
    /// Drift was repaired or went away.
    Heal,
    /// A source has stalled or recovered.
    Source,
    /// A member went offline or came back.
    Member,
    /// A user tests the webhook.
    Test,
}

impl EventKind {
    /// The types that a webhook can select.
    pub const ALL: [Self; 5] = [Self::Apply, Self::Drift, Self::Heal, Self::Source, Self::Member];

    /// The name in data and on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Drift => "drift",
            Self::Heal => "heal",
            Self::Source => "source",
            Self::Member => "member",
            Self::Test => "test",
        }
    }
}

/// The types of events that a webhook gets only if it names them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptInEvent {
    /// An instance has failed over, or was switched over.
    Failover,
    /// An instance can no longer fail over, or can again.
    Protection,
    /// The backups of an object fail, or work again.
    Backup,
    /// The health check of an instance fails, or passes again.
    Health,
}

impl OptInEvent {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Failover, Self::Protection, Self::Backup, Self::Health];

    /// The name in data and on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Failover => "failover",
            Self::Protection => "protection",
            Self::Backup => "backup",
            Self::Health => "health",
        }
    }
}

/// The name of a type of either sort.
///
/// # Errors
/// When there is no such type.
pub fn read_event(text: &str) -> Result<String, String> {
    let words =
        Vec::from_iter(EventKind::ALL.map(EventKind::word).into_iter().chain(OptInEvent::ALL.map(OptInEvent::word)));
    if words.contains(&text) {
        Ok(text.to_owned())
    } else {
        Err(format!("`{text}` is not an event: choose from {}", words.join(", ")))
    }
}

impl FromStr for EventKind {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let words = Self::ALL.map(Self::word).join(", ");
        let found = Self::ALL.into_iter().find(|kind| kind.word() == text);
        found.ok_or_else(|| format!("`{text}` is not an event: choose from {words}"))
    }
}

impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl WebhookSpec {
    /// Whether the webhook has selected this type.
    pub fn wants(&self, kind: EventKind) -> bool {
        self.events.is_empty() || kind == EventKind::Test || self.events.iter().any(|word| word == kind.word())
    }

    /// The key that signs messages; `None` when there is no valid one.
    pub fn key(&self) -> Option<Vec<u8>> {
        let text = self.config.value(SECRET)?;
        let key = match text.strip_prefix(SECRET_PREFIX) {
            Some(encoded) => STANDARD.decode(encoded).ok()?,
            None => text.as_bytes().to_vec(),
        };
        (key.len() >= KEY_BYTES_MIN).then_some(key)
    }

    /// The URL without its path, because a path may contain a token.
    pub fn shown(&self) -> String {
        let uri: Option<Uri> = self.url.parse().ok();
        let parts = uri.and_then(|uri| Some((uri.scheme_str()?.to_owned(), uri.authority()?.to_string())));
        parts.map(|(scheme, authority)| format!("{scheme}://{authority}")).unwrap_or_default()
    }
}

impl Resource for Webhook {
    type Spec = WebhookSpec;

    const WORDS: KindNames =
        KindNames { kind: "webhook", section: "", collection: "webhooks", noun: "webhook list", spoken: "webhook" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling { in_lxd: false, ..Handling::USUAL };

    fn example(&self) -> Spec {
        Spec([("url".to_owned(), "https://ci.example/".into())].into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &WebhookSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(fault) = value::path_name_fault(&key.name) {
            let text = format!("`{}` cannot name a webhook: {fault}", key.name);
            problems.push(Problem::in_value(Code::InvalidName, &["name"], text));
        }
        if let Some(fault) = url_fault(&spec.url) {
            problems.push(Problem::in_value(Code::InvalidServerValue, &["url"], fault));
        }
        problems.extend(spec.config.keys().filter(|key| *key != SECRET && !key.starts_with("user.")).map(|key| {
            Problem::in_key(Code::UnknownKey, &["config", key], format!("unknown key `{key}` for a webhook"))
        }));
        if spec.key().is_none() {
            let text = format!(
                "a webhook needs a secret of at least {KEY_BYTES_MIN} bytes, as it is or as {SECRET_PREFIX} and base64"
            );
            problems.push(Problem::in_key(Code::MissingField, &["config", SECRET], text));
        }
        for (index, word) in spec.events.iter().enumerate() {
            if let Err(fault) = read_event(word) {
                problems.push(Problem::in_value(Code::InvalidServerValue, &["events", &index.to_string()], fault));
            }
        }
        if !spec.ca.is_empty() && !spec.ca.contains("-----BEGIN CERTIFICATE-----") {
            problems.push(Problem::in_value(Code::InvalidServerValue, &["ca"], "`ca` contains no certificate in PEM"));
        }
        problems
    }
}

/// The reason why messages cannot be sent to a URL. It never contains the URL, which may have a password in it.
fn url_fault(url: &str) -> Option<&'static str> {
    let Ok(uri) = url.parse::<Uri>() else { return Some("`url` cannot be read: write https://HOST/PATH") };
    let authority = uri.authority().map(|authority| authority.as_str()).unwrap_or_default();
    match uri.scheme_str() {
        Some("http" | "https") if authority.contains('@') => {
            Some("a password in `url` would be stored and shown: messages are signed instead")
        }
        Some("http" | "https") if uri.host().is_none_or(str::is_empty) => Some("`url` names no host"),
        Some("http" | "https") => None,
        _ => Some("`url` must begin with http:// or https://"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(url: &str, secret: &str) -> WebhookSpec {
        WebhookSpec { url: url.to_owned(), config: Config::from([(SECRET, secret)]), ..WebhookSpec::default() }
    }

    fn messages(spec: &WebhookSpec) -> Vec<String> {
        let found = Resource::check(&Webhook, &Key::new("webhook", "ci"), spec, &BTreeMap::new());
        found.into_iter().map(|problem| problem.message).collect()
    }

    const GOOD: &str = "0123456789abcdef";

    #[test]
    fn addresses_are_http_and_hold_no_password() {
        for good in ["https://ci.example/hook", "http://127.0.0.1:8080/", "https://[::1]:8443/a?b=c"] {
            assert_eq!(messages(&spec(good, GOOD)), [""; 0], "{good}");
        }
        for bad in ["", "ci.example/hook", "ftp://ci.example/", "https://me:sekret@ci.example/", "https:///hook"] {
            let found = messages(&spec(bad, GOOD));
            assert_eq!(found.len(), 1, "{bad}: {found:?}");
            assert!(!found[0].contains("sekret"), "{found:?}");
        }
    }

    #[test]
    fn a_secret_is_bytes_or_base64_and_is_never_told() {
        assert_eq!(spec("", GOOD).key().as_deref(), Some(GOOD.as_bytes()));
        let encoded = format!("{SECRET_PREFIX}{}", STANDARD.encode([7; 24]));
        assert_eq!(spec("", &encoded).key(), Some(vec![7; 24]));
        for bad in ["", "sekret", "whsec_sekret!", "whsec_c2VrcmV0"] {
            let found = messages(&spec("https://ci.example/", bad));
            assert_eq!(found.len(), 1, "{bad}");
            assert!(!found[0].contains("sekret"), "{found:?}");
        }
    }

    #[test]
    fn a_webhook_that_names_no_event_wants_all_and_an_unknown_one_is_refused() {
        let some = WebhookSpec { events: vec!["drift".to_owned()], ..spec("https://ci.example/", GOOD) };
        assert!(some.wants(EventKind::Drift) && some.wants(EventKind::Test) && !some.wants(EventKind::Apply));
        assert!(EventKind::ALL.iter().all(|kind| spec("", "").wants(*kind)));
        let wrong = WebhookSpec { events: vec!["drfit".to_owned()], ..some };
        assert_eq!(
            messages(&wrong),
            [
                "`drfit` is not an event: choose from apply, drift, heal, source, member, failover, protection, backup, health"
            ]
        );
    }

    #[test]
    fn other_keys_than_the_secret_are_of_users() {
        let mut odd = spec("https://ci.example/", GOOD);
        odd.config.insert("user.owner".to_owned(), "me".to_owned());
        assert_eq!(messages(&odd), [""; 0]);
        odd.config.insert("owner".to_owned(), "me".to_owned());
        assert_eq!(messages(&odd), ["unknown key `owner` for a webhook"]);
    }

    #[test]
    fn where_it_leads_is_shown_without_the_path() {
        assert_eq!(spec("https://ci.example:8443/services/T0K3N", "").shown(), "https://ci.example:8443");
    }
}

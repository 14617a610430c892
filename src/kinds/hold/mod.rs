//! Holds: objects that sources and automatic healing leave unchanged for a limited time, for example during manual
//! work.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Problem, Resource, UnknownFields, lenient};
use seedbed_model::{Code, CollectMap as _, Config, Key, MemberName, Object, PlacementPolicy, Spec, Timestamp};

/// The kind.
pub struct Hold;

/// One hold. It expires automatically.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "hold")]
pub struct HoldSpec {
    /// The held object, such as `network/lxdbr0`.
    pub key: String,
    /// The reason for the hold.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// When the hold expires, in milliseconds since 1970.
    pub until: Timestamp,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The name of the hold on an object: the object's key with its separators replaced by `+`, because names cannot
/// contain separators. No other name contains a `+`.
pub fn name_of(key: &Key) -> String {
    key.to_string().replace('@', "+++").replace(':', "++").replace('/', "+")
}

/// The name of a hold that may be written as in format 0, where `:` separated the parts of the key.
pub fn current_name(name: &str) -> String {
    let held = name.contains(':').then(|| name.replace(':', "/").parse().ok()).flatten();
    held.map_or_else(|| name.to_owned(), |held| name_of(&held))
}

/// The object that this object holds, if it is a hold.
pub fn target(key: &Key, spec: &Spec) -> Option<Key> {
    if key.kind.as_str() == Hold::WORDS.kind { spec.text("key").parse().ok() } else { None }
}

/// The objects on hold at `now`.
pub fn held<'a>(holds: impl IntoIterator<Item = &'a Object>, now: Timestamp) -> BTreeMap<Key, HoldSpec> {
    let of_kind = holds.into_iter().filter(|object| object.key.kind.as_str() == Hold::WORDS.kind);
    let read = |object: &Object| -> Option<(Key, HoldSpec)> {
        let spec: HoldSpec = object.spec.read().ok()?;
        Some((spec.key.parse().ok()?, spec))
    };
    of_kind.filter_map(read).filter(|(_, spec)| spec.until > now).collect_map()
}

/// How long an expired hold stays listed, in milliseconds, so that users can still find it.
const LISTED_MS: u64 = 86_400_000;

/// The expired holds that are no longer listed.
pub fn outdated(holds: &[Object], now: Timestamp) -> Vec<&Object> {
    let is_old = |object: &&Object| {
        let until = object.spec.0.get("until").and_then(serde_json::Value::as_i64).map(Timestamp);
        until.is_some_and(|until| now.since_ms(until) >= LISTED_MS)
    };
    holds.iter().filter(|object| object.key.kind.as_str() == Hold::WORDS.kind).filter(is_old).collect()
}

impl Resource for Hold {
    type Spec = HoldSpec;

    const WORDS: KindNames =
        KindNames { kind: "hold", section: "", collection: "holds", noun: "hold list", spoken: "hold" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling { in_lxd: false, ..Handling::USUAL };

    fn rename_member(&self, key: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName) {
        if let Some(held) = target(key, spec).filter(|held| held.location.as_ref() == Some(from)) {
            let held = held.located(to);
            *key = Self::key(&name_of(&held));
            spec.0.insert("key".to_owned(), held.to_string().into());
        }
    }

    fn example(&self) -> Spec {
        Spec([("key".to_owned(), "profile/web".into()), ("until".to_owned(), 1.into())].into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &HoldSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        match spec.key.parse::<Key>() {
            Err(error) => vec![Problem::in_value(Code::InvalidServerValue, &["key"], error.to_string())],
            Ok(held) if name_of(&held) != key.name => {
                let text = format!("the hold on {held} is named `{}`", name_of(&held));
                vec![Problem::in_value(Code::InvalidServerValue, &["name"], text)]
            }
            Ok(_) => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{Generation, Phase, Revision};

    fn hold(key: &str, until: i64) -> Object {
        let spec = serde_json::json!({"key": key, "until": until, "description": "why"});
        Object {
            uid: Revision(1),
            generation: Generation(1),
            phase: Phase::Created,
            spec: Spec(spec.as_object().cloned().expect("an object")),
            ..Object::blank(Key::new("hold", &key.parse().map_or_else(|_| key.to_owned(), |key| name_of(&key))))
        }
    }

    #[test]
    fn a_hold_holds_until_its_end_and_no_longer() {
        let holds = [hold("profile/web", 10), hold("network/staging:br0", 20), hold("nothing", 20)];
        let keys = |now| held(&holds, Timestamp(now)).into_keys().map(|key| key.to_string()).collect::<Vec<_>>();
        assert_eq!(keys(9), ["network/staging:br0", "profile/web"]);
        assert_eq!(keys(10), ["network/staging:br0"]);
        assert_eq!(keys(20), [""; 0]);
    }

    #[test]
    fn a_hold_that_has_ended_is_listed_for_a_day() {
        let end = 1_000;
        let day = i64::try_from(LISTED_MS).expect("a small number");
        let holds = [hold("profile/web", end), hold("profile/db", end + day)];
        let old = |now| outdated(&holds, Timestamp(now)).into_iter().map(|it| it.key.name.clone()).collect::<Vec<_>>();
        assert_eq!(old(0), [""; 0]);
        assert_eq!(old(end + day - 1), [""; 0]);
        assert_eq!(old(end + day), ["profile+web"]);
    }

    #[test]
    fn a_hold_is_named_after_what_it_holds() {
        let spec = |key: &str| HoldSpec {
            key: key.to_owned(),
            description: String::new(),
            until: Timestamp(1),
            config: Config::default(),
            unknown: UnknownFields::default(),
        };
        let problems =
            |name: &str, key: &str| Resource::check(&Hold, &Key::new("hold", name), &spec(key), &BTreeMap::new()).len();
        assert_eq!(problems("profile+web", "profile/web"), 0);
        assert_eq!(problems("other", "profile/web"), 1);
        assert_eq!(problems("web", "web"), 1);
        let volume: Key = "storage-volume/shop:data/custom/home@n1".parse().expect("a key");
        assert_eq!(name_of(&volume), "storage-volume+shop++data+custom+home+++n1");
    }
}

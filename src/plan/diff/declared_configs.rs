//! The member-specific keys of the last declaration of an object, and how they are stored with it.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use seedbed_model::{CollectMap as _, Config, Declared, MemberName, Spec, decode, own_of};

/// The field of [`Object::applied`](seedbed_model::Object::applied) that holds the declared keys of single members. It
/// is not part of the spec.
pub const APPLIED_MEMBERS: &str = "members";
/// The same for keys that were declared without a member's name.
pub const APPLIED_HERE: &str = "here";

/// Keys without which a member would become unreachable. A manifest that leaves them out does not unset them.
pub const ADDRESSES: [&str; 2] = ["cluster.https_address", "core.https_address"];

/// Whether a field of [`Object::applied`](seedbed_model::Object::applied) holds declared keys of members. The `members` of a
/// cluster group are a list, which is a field of its spec.
pub fn is_of_members(field: &str, value: &Value) -> bool {
    matches!(field, APPLIED_MEMBERS | APPLIED_HERE) && value.is_object()
}

/// Member-specific keys as they were declared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeclaredConfigs {
    /// Keys under the name of their member.
    pub members: BTreeMap<MemberName, Config>,
    /// Keys without a member's name, by the member that read the file.
    pub here: BTreeMap<MemberName, Config>,
}

impl DeclaredConfigs {
    /// The member-specific keys of the last applied declaration.
    pub fn read(applied: Option<&Spec>) -> Self {
        let map = |field: &str| {
            let value = applied.and_then(|spec| spec.0.get(field)).cloned().unwrap_or(Value::Null);
            // The value was written by `write`; anything else counts as no declaration.
            decode::value(&value).unwrap_or_default()
        };
        Self { members: map(APPLIED_MEMBERS), here: map(APPLIED_HERE) }
    }

    /// The declared keys of one member, including those of every member.
    pub fn own(&self, member: &MemberName) -> Config {
        own_of(&self.members, member)
    }

    /// Adds the declaration to a spec that becomes [`Object::applied`].
    pub fn write(&self, applied: &mut Spec) {
        for (field, configs) in [(APPLIED_MEMBERS, &self.members), (APPLIED_HERE, &self.here)] {
            let texts = |config: &Config| -> Map<String, Value> {
                config.iter().map(|(key, value)| (key.clone(), Value::String(value.clone()))).collect_map()
            };
            let map: Map<String, Value> =
                configs.iter().map(|(member, config)| (member.0.clone(), Value::Object(texts(config)))).collect_map();
            if !map.is_empty() {
                applied.0.insert(field.to_owned(), Value::Object(map));
            }
        }
    }

    /// The declarations of other members' files stay, because each member may have a file of its own.
    pub fn updated(mut self, declared: &Declared, reader: &MemberName) -> Self {
        let keep_left_out = |config: &mut Config| config.retain(|name, _| declared.left_out.contains(name));
        self.members.values_mut().chain(self.here.get_mut(reader)).for_each(keep_left_out);
        for (member, config) in &declared.members {
            self.members.entry(member.clone()).or_default().extend(config.0.clone());
        }
        self.here.entry(reader.clone()).or_default().extend(declared.here.0.clone());
        self.members.retain(|_, config| !config.is_empty());
        self.here.retain(|_, config| !config.is_empty());
        self
    }
}

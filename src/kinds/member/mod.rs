//! Cluster members. Their records are written when the cluster is formed. A manifest may set the fields that users
//! choose: description, failure domain, roles, groups and `scheduler.instance`.

pub mod roles;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Export, Handling, KindNames, Problem, Prune, Resource, Routes, UnknownFields, lenient};
use super::tables::value;
use seedbed_model::{Code, Config, Key, MemberId, MemberName, Object, PlacementPolicy};

pub use roles::VotePreference;

/// The kind.
pub struct Members;

const SCHEDULER: &str = "scheduler.instance";

/// One member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "member")]
pub struct Member {
    /// The member's Raft identity; 0 while the member is only declared.
    #[serde(default, skip_serializing_if = "is_zero_id")]
    pub id: MemberId,
    /// The address for members and clients: `10.55.60.171:8443`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// The member's certificate as PEM.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The failure domain. Members of one domain may fail together, so voters are spread over the domains. Empty means
    /// `default`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub failure_domain: String,
    /// Roles given by hand: `control-plane` (votes first), `database-client` (no vote), `event-hub`, `ovn-chassis`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
    /// The groups of the member. Empty means `default`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// `scheduler.instance` and `user.*`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The CPU architecture, such as `x86_64`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub architecture: String,
    /// The version of Seedbed that the member runs.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// The newest version of the storage format that the member supports.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "is_zero")]
    pub schema: u64,
    /// The number of API extensions that the member supports.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "is_zero")]
    pub api_extensions: u64,
    /// A digest of the extensions' names. Members with the same digest support the same extensions.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub extensions_digest: String,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// What a member takes without being named: its key `scheduler.instance`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scheduling {
    /// Everything.
    #[default]
    All,
    /// What asks for a group that the member is in.
    Group,
    /// Nothing.
    Manual,
}

impl Scheduling {
    /// Every value under its word.
    const WORDS: [(&str, Self); 3] = [("all", Self::All), ("group", Self::Group), ("manual", Self::Manual)];

    /// The value that a word stands for.
    fn of(word: &str) -> Option<Self> {
        Self::WORDS.iter().find(|(name, _)| *name == word).map(|(_, value)| *value)
    }
}

impl Member {
    /// What it takes without being named.
    pub fn scheduling(&self) -> Scheduling {
        self.config.value(SCHEDULER).and_then(Scheduling::of).unwrap_or_default()
    }

    /// The groups that it is in: `default` when none are set.
    pub fn groups_or_default(&self) -> BTreeSet<String> {
        let set: BTreeSet<String> = self.groups.iter().cloned().collect();
        if set.is_empty() { BTreeSet::from(["default".to_owned()]) } else { set }
    }
}

/// The Raft identity of a member's record. The record of a member that is still joining does not have it yet: it is the
/// revision of the entry that made the record.
///
/// Reads one field by name rather than the whole record, which a newer version may have written.
pub fn id_of(record: &Object) -> MemberId {
    let id = record.spec.0.get("id").and_then(serde_json::Value::as_u64).filter(|id| *id > 0);
    MemberId(id.unwrap_or(record.uid.0))
}

impl Resource for Members {
    type Spec = Member;

    const WORDS: KindNames = KindNames {
        kind: Key::MEMBER,
        section: "cluster.members",
        collection: "cluster/members",
        noun: "cluster",
        spoken: "cluster member",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling {
        prune: Prune::Never,
        export: Export::Clustered,
        declared_fields: &["address", "failure_domain", "description", "groups", "roles", "config"],
        routes: Routes::Own,
        ..Handling::USUAL
    };

    fn entities(&self, _: &Member) -> Vec<&'static str> {
        vec!["cluster"]
    }

    fn check(&self, key: &Key, spec: &Member, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(fault) = value::member_name_fault(&key.name) {
            let text = format!("`{}` cannot name a member: {fault}", key.name);
            problems.push(Problem::in_value(Code::InvalidName, &["name"], text));
        }
        if let Some(fault) = value::address_fault(&spec.address).filter(|_| !spec.address.is_empty()) {
            let text = format!("`{}` is not an address of a member: {fault}", spec.address);
            problems.push(Problem::in_value(Code::InvalidAddress, &["address"], text));
        }
        if let Some(word) = spec.config.value(SCHEDULER).filter(|word| Scheduling::of(word).is_none()) {
            let text = format!("`scheduler.instance` must be one of all, group, manual, not `{word}`");
            problems.push(Problem::in_value(Code::WrongValueType, &["config", SCHEDULER], text));
        }
        problems.extend(spec.roles.iter().enumerate().filter_map(|(index, role)| {
            Some(Problem::in_value(
                Code::WrongValueType,
                &["roles", &index.to_string()],
                roles::fault(role, &spec.roles)?,
            ))
        }));
        problems
    }

    fn edit(&self, old: &Member, new: &Member) -> Vec<Problem> {
        if old.address.is_empty() || new.address == old.address {
            return Vec::new();
        }
        let text = format!("the address of a member cannot be changed from `{}` to `{}`", old.address, new.address);
        vec![
            Problem::in_value(Code::ImpossibleChange, &["address"], text)
                .helping("move the member first: seedbed cluster renumber NAME=ADDRESS"),
        ]
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

fn is_zero_id(id: &MemberId) -> bool {
    id.0 == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn codes(name: &str, spec: &Member) -> Vec<Code> {
        Resource::check(&Members, &Key::new("member", name), spec, &BTreeMap::new()).iter().map(|p| p.code).collect()
    }

    #[test]
    fn a_member_has_a_host_name_an_address_and_known_words() {
        let good = Member { address: "10.0.0.1:8443".to_owned(), ..Member::default() };
        assert_eq!(codes("node1", &good), [""; 0]);
        let bad = Member {
            address: ":8443".to_owned(),
            roles: vec!["database".to_owned()],
            config: Config::from([("scheduler.instance", "some")]),
            ..Member::default()
        };
        assert_eq!(codes("node_1", &bad), ["SB018", "SB019", "SB017", "SB017"]);
    }

    #[test]
    fn a_member_keeps_its_address() {
        let old = Member { address: "10.0.0.1:8443".to_owned(), ..Member::default() };
        let new = Member { address: "10.0.0.2:8443".to_owned(), ..Member::default() };
        assert_eq!(Resource::edit(&Members, &old, &new).len(), 1);
        assert_eq!(Resource::edit(&Members, &old, &old).len(), 0);
    }
}

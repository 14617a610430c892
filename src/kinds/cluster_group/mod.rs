//! Cluster groups: members that instances are placed on together, with `--target @GROUP`.
//!
//! A member belongs to the groups that its own record names, and to those that name the member. LXD's clients change the
//! record, and a manifest may declare either side. The group `default` always exists.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::declared_object::DeclaredObject;
use super::registry::{
    CellFormat, Column, Handling, KindNames, Problem, Resource, Routes, Spot, Texts, UnknownFields, lenient,
};
use super::tables::value;
use seedbed_model::{Code, Config, Finding, Key, MemberName, Object, PlacementPolicy, Spec};

/// The kind.
pub struct ClusterGroup;

/// The group of members that name no other one.
pub const DEFAULT: &str = "default";

/// One group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "cluster-group")]
pub struct ClusterGroupSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Members of the group, in addition to those whose own `groups` name it.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The groups that name a member. Those that the member's own record names are not among them.
pub fn naming<'a>(groups: impl IntoIterator<Item = &'a Object>, member: &MemberName) -> BTreeSet<String> {
    let names_it = |group: &&Object| {
        let members = group.spec.0.get("members").and_then(Value::as_array);
        members.is_some_and(|members| members.iter().any(|name| name.as_str() == Some(member.as_str())))
    };
    let of_kind = groups.into_iter().filter(|object| object.key.kind.as_str() == ClusterGroup::KIND);
    of_kind.filter(names_it).map(|group| group.key.name.clone()).collect()
}

impl Resource for ClusterGroup {
    type Spec = ClusterGroupSpec;

    const WORDS: KindNames = KindNames {
        kind: "cluster-group",
        section: "cluster_groups",
        collection: "cluster/groups",
        noun: "cluster group",
        spoken: "cluster group",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling { routes: Routes::Own, ..Handling::USUAL };
    const TEXTS: Texts = Texts {
        undeletable: "The 'default' cluster group cannot be deleted",
        unrenamable: "The 'default' cluster group cannot be renamed",
        ..Texts::USUAL
    };
    const COLUMNS: &'static [Column] =
        &[Column::NAME, Column::DESCRIPTION, Column::new("MEMBERS", "/members", CellFormat::Count)];

    fn rename_member(&self, _: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName) {
        let members = spec.0.get_mut("members").and_then(Value::as_array_mut).into_iter().flatten();
        members.filter(|name| name.as_str() == Some(from.as_str())).for_each(|name| *name = to.as_str().into());
    }

    fn entities(&self, _: &ClusterGroupSpec) -> Vec<&'static str> {
        vec!["cluster-group"]
    }

    fn check(&self, key: &Key, spec: &ClusterGroupSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let fault = match value::path_name_fault(&key.name) {
            None if key.name.contains('_') => Some("underscores are not allowed in names of cluster groups"),
            other => other,
        };
        let name = |fault| {
            let text = format!("`{}` cannot name a cluster group: {fault}", key.name);
            Problem::in_value(Code::InvalidName, &["name"], text)
        };
        let member = |(index, name): (usize, &String)| {
            let text = format!("`{name}` cannot name a member: {}", value::member_name_fault(name)?);
            Some(Problem::in_value(Code::InvalidName, &["members", &index.to_string()], text))
        };
        fault.map(name).into_iter().chain(spec.members.iter().enumerate().filter_map(member)).collect()
    }

    /// A member that a whole list of members leaves out is most likely misspelt.
    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        let members = object.spec().0.get("members").and_then(Value::as_array);
        let names = members.into_iter().flatten().enumerate().filter_map(|(index, name)| Some((index, name.as_str()?)));
        let is_unknown = |name: &str| object.has_kind(Key::MEMBER) && !object.has_other(&Key::new(Key::MEMBER, name));
        let finding = |(index, name): (usize, &str)| {
            let text = format!("`cluster.members` has no member `{name}`");
            Code::UnknownReference.warning(text).at(object.place(&["members", &index.to_string()], Spot::Value))
        };
        names.filter(|(_, name)| is_unknown(name)).map(finding).collect()
    }

    fn is_permanent(&self, key: &Key) -> bool {
        key.name == DEFAULT
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Spec;

    fn group(name: &str, members: &[&str]) -> Object {
        let members = members.iter().map(|name| (*name).to_owned()).collect();
        let spec = Spec::of(&ClusterGroupSpec { members, ..ClusterGroupSpec::default() }).expect("a spec");
        Object { spec, ..Object::blank(ClusterGroup::key(name)) }
    }

    #[test]
    fn groups_are_found_by_the_members_that_they_name() {
        let groups = [group("fast", &["node1", "node2"]), group("slow", &["node2"]), group("new", &[])];
        let of = |member: &str| naming(&groups, &member.into()).into_iter().collect::<Vec<_>>().join(" ");
        assert_eq!((of("node1").as_str(), of("node2").as_str(), of("node3").as_str()), ("fast", "fast slow", ""));
    }

    #[test]
    fn groups_and_members_have_names_that_lxd_takes() {
        let found = |name: &str, member: &str| {
            let spec = ClusterGroupSpec { members: vec![member.to_owned()], ..ClusterGroupSpec::default() };
            let problems = Resource::check(&ClusterGroup, &ClusterGroup::key(name), &spec, &BTreeMap::new());
            problems.iter().map(|problem| problem.path.join("/")).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(found("rack-1", "node1"), "");
        for name in ["", "a b", "a_b", "a/b", "a'b"] {
            assert_eq!(found(name, "node_1"), "name members/0", "{name}");
        }
    }
}

//! Cluster groups in the form of LXD's API. Which members a group has is stored on both sides, see
//! [`cluster_group`](seedbed_kinds::cluster_group): requests change whatever is needed so that it is as they say.

use std::collections::BTreeSet;

use super::member_records::MemberRecords;
use crate::commit::Changes;
use crate::objects::records::{self, typed};
use crate::replica::Replica;
use seedbed_api::{self as api, ApiError, ClusterGroupPut};
use seedbed_kinds::cluster_group::{ClusterGroup, ClusterGroupSpec, DEFAULT, naming};
use seedbed_kinds::member::Member;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Change, MemberName, Object, words};

/// The path of the groups below `/1.0`.
pub const COLLECTION: &str = ClusterGroup::WORDS.collection;

/// The groups and the members of a cluster. A group that only members name exists, too, and has no description.
pub struct Groups {
    stored: Vec<Object>,
    members: Vec<Object>,
}

impl Groups {
    /// Those of this member's replica as it is now.
    ///
    /// # Errors
    /// When the replica cannot be read.
    pub fn read(replica: &Replica) -> Result<Self, ApiError> {
        MemberRecords::read(replica).map(Self::new)
    }

    /// Those of these records.
    pub fn new(records: MemberRecords) -> Self {
        Self { stored: records.groups, members: records.members }
    }

    /// The records of all members.
    pub fn members(&self) -> &[Object] {
        &self.members
    }

    /// The names of all groups.
    ///
    /// # Errors
    /// When the record of a member cannot be read.
    pub fn names(&self) -> Result<BTreeSet<String>, ApiError> {
        let mut names: BTreeSet<String> = self.stored.iter().map(|group| group.key.name.clone()).collect();
        names.insert(DEFAULT.to_owned());
        for member in &self.members {
            names.extend(self.of(member)?);
        }
        Ok(names)
    }

    /// The groups of a member: at least one.
    ///
    /// # Errors
    /// When its record cannot be read.
    pub fn of(&self, member: &Object) -> Result<BTreeSet<String>, ApiError> {
        let own = typed::<Member>(member)?.groups_or_default();
        Ok(own.into_iter().chain(self.naming(member)).collect())
    }

    /// One group.
    ///
    /// # Errors
    /// 404 when there is none.
    pub fn show(&self, name: &str) -> Result<api::ClusterGroup, ApiError> {
        let (stored, members) = (self.stored(name), self.members_of(name)?);
        if stored.is_none() && members.is_empty() && name != DEFAULT {
            return Err(not_found());
        }
        let spec: ClusterGroupSpec = stored.map(typed).transpose()?.unwrap_or_default();
        let put = ClusterGroupPut { description: spec.description, members, config: Some(spec.config) };
        Ok(api::ClusterGroup { name: name.to_owned(), put })
    }

    /// The changes for a new group.
    ///
    /// # Errors
    /// When it exists, and what is wrong with it.
    pub fn create(&self, name: &str, put: ClusterGroupPut) -> Result<Changes, ApiError> {
        self.must_be_free(name)?;
        self.replace(name, put)
    }

    /// The changes after which a group has this description and exactly these members.
    ///
    /// # Errors
    /// When there is no such member, and when one would be left without a group.
    pub fn replace(&self, name: &str, put: ClusterGroupPut) -> Result<Changes, ApiError> {
        let wanted: BTreeSet<&String> = put.members.iter().collect();
        if let Some(unknown) = wanted.iter().find(|name| self.members.iter().all(|member| member.key.name != ***name)) {
            return Err(ApiError::not_found(format!("Cluster member not found: there is no {unknown}")));
        }
        let mut spec: ClusterGroupSpec = self.stored(name).map(typed).transpose()?.unwrap_or_default();
        let (mut expect, mut changes) = Changes::default();
        for member in &self.members {
            let (is_in, is_wanted) = (self.of(member)?.contains(name), wanted.contains(&member.key.name));
            if is_wanted && !is_in {
                spec.members.push(member.key.name.clone());
            }
            if is_in && !is_wanted {
                spec.members.retain(|listed| *listed != member.key.name);
                if let Some(groups) = self.without(member, name)? {
                    expect.push(records::unchanged(member));
                    changes.push(regrouped(member, groups)?);
                }
            }
        }
        (spec.description, spec.config) = (put.description, put.config.unwrap_or(spec.config));
        match self.stored(name) {
            None => {
                let key = ClusterGroup::key(name);
                expect.push(records::absent(&key));
                changes.push(records::record(key.clone(), records::validated(&key, records::spec_of(&spec)?)?));
            }
            Some(group) => {
                let spec = records::revalidated(group, records::spec_of(&spec)?)?;
                if spec != group.spec {
                    expect.push(records::unchanged(group));
                    changes.push(records::revised(group, spec, Default::default()));
                }
            }
        }
        Ok((expect, changes))
    }

    /// The changes after which a group has another name, for its members, too.
    ///
    /// # Errors
    /// When it is declared under this name or protected, and when the new name is taken.
    pub fn rename(&self, name: &str, new: &str) -> Result<Changes, ApiError> {
        self.show(name)?;
        let key = ClusterGroup::key(name);
        if kinds::is_permanent(&key) {
            return Err(ApiError::new(403, ClusterGroup::TEXTS.unrenamable));
        }
        self.must_be_free(new)?;
        let to = ClusterGroup::key(new);
        let (mut expect, mut changes) = (vec![records::absent(&to)], Vec::new());
        let mut spec = records::spec_of(&ClusterGroupSpec::default())?;
        if let Some(group) = self.stored(name) {
            records::not_protected(group)?;
            if seedbed_plan::is_declared(group) || group.management.source.is_some() {
                return Err(ApiError::conflict("A manifest declares it under this name: rename it there"));
            }
            expect.push(records::unchanged(group));
            changes.push(Change::Delete { key });
            spec = group.spec.clone();
        }
        changes.push(records::record(to.clone(), records::validated(&to, spec)?));
        for member in &self.members {
            let groups = typed::<Member>(member)?.groups;
            if groups.iter().any(|group| group == name) {
                let renamed = groups.into_iter().map(|group| if group == name { new.to_owned() } else { group });
                expect.push(records::unchanged(member));
                changes.push(regrouped(member, renamed.collect())?);
            }
        }
        Ok((expect, changes))
    }

    /// Refuses to delete a group with members, as LXD does.
    ///
    /// # Errors
    /// 400 with the members.
    pub fn must_be_empty(&self, name: &str) -> Result<(), ApiError> {
        let members = self.members_of(name)?;
        if name == DEFAULT || members.is_empty() {
            return Ok(());
        }
        let text = format!("Only empty cluster groups can be removed: it has {}", members.join(", "));
        Err(ApiError::bad_request(text))
    }

    /// What the record of a member has to name so that it is in exactly the `wanted` groups, and the changes of groups that
    /// name it and are not among them.
    ///
    /// # Errors
    /// 404 when there is no such group.
    pub fn assign(&self, member: &Object, wanted: Vec<String>) -> Result<(Vec<String>, Changes), ApiError> {
        let wanted = if wanted.is_empty() { vec![DEFAULT.to_owned()] } else { wanted };
        let wanted: BTreeSet<String> = wanted.into_iter().collect();
        if let Some(unknown) = wanted.difference(&self.names()?).next() {
            let create = format!("create it first: {}", words!("lxc cluster group create {}", unknown).line());
            return Err(ApiError::not_found(format!("Cluster group not found: {create}")));
        }
        let naming = self.naming(member);
        let (mut expect, mut changes) = Changes::default();
        for group in self.stored.iter().filter(|group| naming.contains(&group.key.name)) {
            if !wanted.contains(&group.key.name) {
                let mut spec: ClusterGroupSpec = typed(group)?;
                spec.members.retain(|listed| *listed != member.key.name);
                let spec = records::revalidated(group, records::spec_of(&spec)?)?;
                expect.push(records::unchanged(group));
                changes.push(records::revised(group, spec, Default::default()));
            }
        }
        let record: Member = typed(member)?;
        let rest: BTreeSet<String> = wanted.difference(&naming).cloned().collect();
        // A record that names no group means the default one.
        let own = if rest.is_empty() { wanted } else { rest };
        let is_same = own == record.groups_or_default();
        Ok((if is_same { record.groups } else { own.into_iter().collect() }, (expect, changes)))
    }

    /// What the record of a member has to name so that the member is not in a group; `None` when it does not name that.
    fn without(&self, member: &Object, group: &str) -> Result<Option<Vec<String>>, ApiError> {
        let mut own = typed::<Member>(member)?.groups_or_default();
        if !own.remove(group) {
            return Ok(None);
        }
        if own.is_empty() {
            own = self.naming(member);
            own.remove(group);
        }
        if own.is_empty() {
            let text = "Cluster members need to belong to at least one group";
            return Err(ApiError::bad_request(format!("{text}: {} is only in {group}", member.key.name)));
        }
        Ok(Some(own.into_iter().collect()))
    }

    fn naming(&self, member: &Object) -> BTreeSet<String> {
        naming(&self.stored, &MemberName(member.key.name.clone()))
    }

    fn stored(&self, name: &str) -> Option<&Object> {
        self.stored.iter().find(|group| group.key.name == name)
    }

    fn members_of(&self, group: &str) -> Result<Vec<String>, ApiError> {
        let mut names = Vec::new();
        for member in &self.members {
            if self.of(member)?.contains(group) {
                names.push(member.key.name.clone());
            }
        }
        Ok(names)
    }

    fn must_be_free(&self, name: &str) -> Result<(), ApiError> {
        match self.stored(name).is_some() || name == DEFAULT {
            true => Err(ApiError::conflict("The cluster group already exists")),
            false => Ok(()),
        }
    }
}

/// The record of a member with other groups.
fn regrouped(member: &Object, groups: Vec<String>) -> Result<Change, ApiError> {
    let record: Member = typed(member)?;
    let spec = records::revalidated(member, records::spec_of(&Member { groups, ..record })?)?;
    Ok(records::revised(member, spec, Default::default()))
}

fn not_found() -> ApiError {
    ApiError::not_found("Cluster group not found")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use seedbed_model::{Key, Spec};

    fn object(key: Key, spec: Value) -> Object {
        Object { spec: Spec(spec.as_object().cloned().expect("an object")), ..Object::blank(key) }
    }

    /// Two members: `a` names no group, and `b` the group `slow`. The group `fast` names `a`.
    fn groups() -> Groups {
        let member = |name: &str, groups: Value| object(Key::new(Key::MEMBER, name), json!({ "groups": groups }));
        Groups {
            stored: vec![object(ClusterGroup::key("fast"), json!({"members": ["a"]}))],
            members: vec![member("a", json!([])), member("b", json!(["slow"]))],
        }
    }

    /// The groups after some changes.
    fn after(groups: Groups, (_, changes): Changes) -> Groups {
        let Groups { mut stored, mut members } = groups;
        for change in changes {
            match change {
                Change::Delete { key } => stored.retain(|group| group.key != key),
                Change::Put(put) => {
                    let list = if put.key.kind.as_str() == Key::MEMBER { &mut members } else { &mut stored };
                    let new = Object { spec: put.spec, ..Object::blank(put.key) };
                    list.retain(|object| object.key != new.key);
                    list.push(new);
                }
                other => panic!("{other:?}"),
            }
        }
        members.sort_by(|one, other| one.key.cmp(&other.key));
        Groups { stored, members }
    }

    fn shown(groups: &Groups) -> String {
        let show = |name: &String| format!("{name}: {}", groups.members_of(name).expect("members").join(" "));
        groups.names().expect("names").iter().map(show).collect::<Vec<_>>().join("; ")
    }

    fn put(members: &[&str]) -> ClusterGroupPut {
        let members = members.iter().map(|name| (*name).to_owned()).collect();
        ClusterGroupPut { members, ..ClusterGroupPut::default() }
    }

    #[test]
    fn a_member_is_in_the_groups_that_it_names_and_in_those_that_name_it() {
        assert_eq!(shown(&groups()), "default: a; fast: a; slow: b");
        assert_eq!(groups().show("slow").expect("it is named").put.description, "");
        assert_eq!(groups().show("medium").expect_err("nobody names it").status, 404);
    }

    #[test]
    fn a_member_gets_exactly_the_groups_that_are_asked_for() {
        let assigned = |name: &str, wanted: &[&str]| {
            let groups = groups();
            let member = groups.members.iter().find(|member| member.key.name == name).expect("a member").clone();
            let wanted = wanted.iter().map(|group| (*group).to_owned()).collect();
            let (own, (expect, mut changes)) = groups.assign(&member, wanted)?;
            changes.push(regrouped(&member, own)?);
            Ok::<_, ApiError>(shown(&after(groups, (expect, changes))))
        };
        assert_eq!(assigned("a", &["slow"]).expect("assigned"), "default: ; fast: ; slow: a b");
        assert_eq!(assigned("a", &["fast"]).expect("assigned"), "default: ; fast: a; slow: b");
        assert_eq!(assigned("b", &["default", "fast"]).expect("assigned"), "default: a b; fast: a b");
        assert_eq!(assigned("b", &[]).expect("assigned"), "default: a b; fast: a");
        assert_eq!(assigned("a", &["medium"]).expect_err("there is no such group").status, 404);
        let groups = groups();
        let (own, changes) =
            groups.assign(&groups.members[0], vec!["fast".into(), "default".into()]).expect("as it is");
        assert!(own.is_empty() && changes == Changes::default(), "what clients only send back changes nothing");
    }

    #[test]
    fn a_group_gets_exactly_the_members_that_are_asked_for() {
        let replaced = |name: &str, members: &[&str]| {
            let groups = groups();
            let changes = groups.replace(name, put(members))?;
            Ok::<_, ApiError>(shown(&after(groups, changes)))
        };
        assert_eq!(replaced("fast", &["b"]).expect("replaced"), "default: a; fast: b; slow: b");
        assert_eq!(replaced("default", &["b"]).expect("replaced"), "default: b; fast: a; slow: b");
        let lonely = replaced("slow", &[]).expect_err("it would be in no group");
        assert_eq!((lonely.status, lonely.message.contains("at least one group: b")), (400, true));
        assert_eq!(replaced("fast", &["c"]).expect_err("there is no such member").status, 404);
    }

    #[test]
    fn groups_are_made_renamed_and_deleted_as_lxd_does() {
        assert_eq!(groups().create("fast", put(&[])).expect_err("it exists").status, 409);
        let made = groups().create("medium", put(&["b"])).expect("created");
        assert_eq!(shown(&after(groups(), made)), "default: a; fast: a; medium: b; slow: b");
        let renamed = groups().rename("slow", "idle").expect("renamed");
        assert_eq!(shown(&after(groups(), renamed)), "default: a; fast: a; idle: b");
        assert_eq!(groups().rename("default", "idle").expect_err("it always exists").status, 403);
        assert_eq!(groups().must_be_empty("fast").expect_err("it has a member").status, 400);
    }
}

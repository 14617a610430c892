//! The identity of an object.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::name::{KindName, MemberName, ProjectName};

/// The identity of an object: its kind, its project, its name and, where several members may have an object of the same
/// name, its location.
///
/// As text: `storage-pool/data`, `network/staging:lxdbr0` outside the default project, and
/// `storage-volume/staging:data/custom/home@node1` for an object that belongs to one member. A name may contain
/// slashes, but neither `:` nor `@`. `network/staging/lxdbr0` is read, too.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Key {
    /// The resource kind.
    pub kind: KindName,
    /// The project; `default` for kinds without projects.
    #[serde(default, skip_serializing_if = "ProjectName::is_default")]
    pub project: ProjectName,
    /// The object's name, unique within its kind, project and location.
    pub name: String,
    /// The member that the object belongs to permanently, for kinds whose names are unique only per member. An object
    /// that can move, such as an instance, has no location; its placements name its member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<MemberName>,
}

impl Key {
    /// The kind of a member's record.
    pub const MEMBER: &'static str = "member";

    /// The characters that separate the parts of a key as text. No name may contain them.
    pub const SEPARATORS: [char; 2] = [':', '@'];

    /// An object in the default project.
    pub fn new(kind: &str, name: &str) -> Self {
        Self::in_project(kind, &ProjectName::default(), name)
    }

    /// An object in a project.
    pub fn in_project(kind: &str, project: &ProjectName, name: &str) -> Self {
        Self { kind: kind.into(), project: project.clone(), name: name.to_owned(), location: None }
    }

    /// The object of this name that belongs to a member.
    #[must_use]
    pub fn located(self, member: &MemberName) -> Self {
        Self { location: Some(member.clone()), ..self }
    }

    /// Whether its name would make its text ambiguous. The record `@` of a zone does not: no member's name is empty.
    pub fn has_separator_in_name(&self) -> bool {
        let name = self.name.strip_suffix(APEX).filter(|_| self.kind.as_str() == KIND_WITH_APEX);
        name.unwrap_or(&self.name).contains(Self::SEPARATORS)
    }

    /// The key that stands for this object and its namesakes on other members.
    #[must_use]
    pub fn unlocated(&self) -> Self {
        Self { location: None, ..self.clone() }
    }

    /// The record of a member.
    pub fn member(name: &MemberName) -> Self {
        Self::new(Self::MEMBER, name.as_str())
    }

    /// The record whose generation grows with every change of the member list.
    ///
    /// A command that places an object on all members expects its generation. It is refused when a member has joined in
    /// between, so no member is missed.
    pub fn membership() -> Self {
        Self::new("cluster", "members")
    }

    /// The record of the server configuration. The keys of single members are its placements.
    pub fn server() -> Self {
        Self::new("config", "server")
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = format!("{}/", self.kind);
        if !self.project.is_default() {
            text.push_str(self.project.as_str());
            text.push(':');
        }
        text.push_str(&self.name);
        if let Some(member) = &self.location {
            text.push('@');
            text.push_str(member.as_str());
        }
        f.pad(&text)
    }
}

/// Text that is no valid key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` names no object: write KIND/NAME, as in storage-pool/data, or KIND/PROJECT:NAME")]
pub struct KeyError(String);

impl FromStr for Key {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        read(text).ok_or_else(|| KeyError(text.to_owned()))
    }
}

/// Kinds whose names have no slash, so that `KIND/PROJECT/NAME` is unambiguous.
const SINGLE_WORD_NAMES: [&str; 10] = [
    "certificate",
    "config",
    "instance",
    "member",
    "network",
    "profile",
    "project",
    "source",
    "storage-pool",
    "webhook",
];

/// The end of the name of the record that stands for a zone itself.
const APEX: &str = "/@";
const KIND_WITH_APEX: &str = "network-zone-record";

fn read(text: &str) -> Option<Key> {
    let (kind, rest) = text.split_once('/')?;
    if let Some(within) = text.strip_suffix(APEX).filter(|_| kind == KIND_WITH_APEX) {
        let within = read(within).filter(|key| key.location.is_none())?;
        return Some(Key { name: format!("{}{APEX}", within.name), ..within });
    }
    let (rest, location) = match rest.split_once('@') {
        Some((rest, member)) => (rest, Some(member)),
        None => (rest, None),
    };
    let with_slash = || rest.split_once('/').filter(|_| SINGLE_WORD_NAMES.contains(&kind));
    let (project, name) = rest.split_once(':').or_else(with_slash).unwrap_or((ProjectName::DEFAULT, rest));
    let is_word = |part: &str| !part.is_empty() && !part.contains(['/', ':', '@']);
    let is_sound =
        [Some(kind), Some(project), location].into_iter().flatten().all(is_word) && name.split('/').all(is_word);
    let key = Key::in_project(kind, &project.into(), name);
    is_sound.then(|| Key { location: location.map(MemberName::from), ..key })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_part_has_its_place_in_the_text() {
        let volume = |project: &str| Key::in_project("storage-volume", &project.into(), "data/custom/home");
        for (key, text) in [
            (Key::new("storage-pool", "data"), "storage-pool/data"),
            (Key::in_project("network", &"staging".into(), "br0"), "network/staging:br0"),
            (Key::new("network-zone-record", "a.test/records/@"), "network-zone-record/a.test/records/@"),
            (volume("default").located(&"n1".into()), "storage-volume/data/custom/home@n1"),
            (volume("staging").located(&"n1".into()), "storage-volume/staging:data/custom/home@n1"),
        ] {
            assert_eq!(key.to_string(), text);
            assert_eq!(text.parse(), Ok(key));
        }
    }

    #[test]
    fn a_project_may_end_with_a_slash_where_names_have_none() {
        assert_eq!("profile/shop/inner".parse(), Ok(Key::in_project("profile", &"shop".into(), "inner")));
        assert_eq!("storage-pool/default/data".parse(), Ok(Key::new("storage-pool", "data")));
        assert_eq!("storage-volume/data/custom/home".parse(), Ok(Key::new("storage-volume", "data/custom/home")));
    }

    #[test]
    fn text_that_lacks_a_part_is_refused() {
        for text in ["data", "storage-pool/", "/data", "network/:br0", "network/br0@", "a/b//c", "a/b:c:d", "a/b@c@d"] {
            assert!(text.parse::<Key>().is_err(), "{text}");
        }
    }

    /// Every key that passes validation: names contain neither `:` nor `@` nor an empty step.
    fn any_key() -> impl Strategy<Value = Key> {
        let word = || "[^/:@]{1,8}";
        let project = prop_oneof![Just("default".to_owned()), word().prop_map(String::from)];
        let name = prop::collection::vec(word(), 1..4).prop_map(|steps| steps.join("/"));
        (word(), project, name, prop::option::of(word())).prop_map(|(kind, project, name, location)| Key {
            kind: kind.into(),
            project: project.into(),
            name,
            location: location.map(MemberName::from),
        })
    }

    proptest! {
        #[test]
        fn text_and_key_are_the_same(key in any_key(), other in any_key()) {
            prop_assert_eq!(key.to_string().parse::<Key>(), Ok(key.clone()));
            prop_assert_eq!(key == other, key.to_string() == other.to_string());
        }
    }
}

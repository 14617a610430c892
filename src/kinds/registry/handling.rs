//! Settings of a kind that planning, export and the API apply to all of its objects.

use super::names::Scope;
use super::need::Need;
use seedbed_model::{Key, ProjectName};

/// The settings of a kind. Most kinds use [`Handling::USUAL`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Handling {
    /// Whether objects are pruned that their source no longer declares.
    pub prune: Prune,
    /// Whether an export includes the objects.
    pub export: Export,
    /// The fields that a manifest may declare, for kinds whose other fields the cluster writes; empty for all fields.
    pub declared_fields: &'static [&'static str],
    /// The object within which names are unique; `None` when they are so within a project.
    pub parent: Option<Parent>,
    /// The fields that are stored as what their declaration stood for. An export has them as they were declared.
    pub resolved_fields: &'static [&'static str],
    /// Whether objects can be renamed.
    pub rename: Rename,
    /// Whether an object is simply made anew when another member is named for it. One that has data moves only as
    /// [`Resource::relocate`](super::Resource::relocate) allows.
    pub moves: bool,
    /// Whether LXD has this kind. Then `PUT` empties omitted fields, as LXD does, and the objects can be compared with
    /// those of an LXD server.
    pub in_lxd: bool,
    /// Which routes handle requests below the kind's path.
    pub routes: Routes,
    /// Collections below each object that are always empty in this version. An empty list keeps clients working.
    pub empty_below: &'static [&'static str],
    /// Whether the API also shows what [`Actuator::unmanaged`](super::Actuator::unmanaged) finds on a host. Only then is a
    /// member asked for a name that the store does not have.
    pub shows_unmanaged: bool,
    /// The configuration keys that hold subnets, which must not overlap with those of other objects.
    pub subnets: &'static [&'static str],
    /// Member-specific keys that a member chooses itself when they are left out.
    pub chosen_by_members: &'static [&'static str],
    /// Its own fields about data on the member, beside [those of all kinds](crate::data::fields_of_data).
    pub of_data: &'static [&'static str],
}

impl Handling {
    /// The default settings.
    pub const USUAL: Self = Self {
        prune: Prune::Free,
        export: Export::Always,
        declared_fields: &[],
        parent: None,
        resolved_fields: &[],
        rename: Rename::Never,
        moves: true,
        in_lxd: true,
        routes: Routes::Generic,
        empty_below: &[],
        shows_unmanaged: false,
        subnets: &[],
        chosen_by_members: &[],
        of_data: &[],
    };
}

/// The object that others are named within, such as the pool of a volume. Their keys have both names: `data/custom/home`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parent {
    /// The field that names it in a manifest: `pool`.
    pub field: &'static str,
    /// What stands between the two names in a key: `/custom/`.
    pub separator: &'static str,
}

impl Parent {
    /// The name of the parent in a key, and the object's own name.
    pub fn split<'k>(&self, key: &'k Key) -> Option<(&'k str, &'k str)> {
        key.name.split_once(self.separator)
    }

    /// The reference of an object to its parent, which is of this kind.
    pub(crate) fn need(&self, key: &Key, kind: &str) -> Option<Need> {
        let in_projects = crate::find(kind)?.scope() != Scope::Cluster;
        let project = if in_projects { key.project.clone() } else { ProjectName::default() };
        Some(Need::required(Key::in_project(kind, &project, self.split(key)?.0), &[self.field]))
    }
}

/// Whether objects are pruned that their source no longer declares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prune {
    /// The object is deleted unless another one uses it.
    Free,
    /// The object may contain data, so it is deleted only before any member has created it.
    UntilMade,
    /// The object is never pruned, because it leaves the cluster in another way.
    Never,
}

/// Whether an export includes the objects of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Export {
    /// Always.
    Always,
    /// Only in a cluster: a standalone server declares no members.
    Clustered,
    /// Never, because they must not be copied.
    Never,
}

/// Whether the objects of a kind can be renamed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rename {
    /// Never.
    Never,
    /// Only on a standalone server.
    Alone,
    /// Always.
    Always,
    /// Always; LXD returns a background operation with this description.
    InBackground(&'static str),
}

/// Which routes handle requests below the path of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Routes {
    /// The generic routes of all kinds.
    Generic,
    /// Routes of the kind itself.
    Own,
}

//! Moves of instances and volumes to another member or pool: which changes are such, and what a server needs for them.

use crate::info::Info;
use crate::paths;
use seedbed_kinds::instance::Expanded;
use seedbed_model::{FieldPath, Key, MemberName, Object};
use seedbed_plan::{PlannedChange, effective};

/// Where a change takes the files of its object. What stays the same is `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MoveTarget {
    pub member: Option<MemberName>,
    pub pool: Option<String>,
}

impl MoveTarget {
    pub fn of(change: &PlannedChange, stored: &Object) -> Self {
        if !effective::is_instance(&change.key) {
            return Self::of_volume(&stored.key, &change.key);
        }
        let member = change.members.iter().map(|row| &row.member).find(|it| !stored.placements.contains_key(*it));
        Self { member: member.cloned(), pool: new_root_pool(change, stored) }
    }

    fn of_volume(old: &Key, new: &Key) -> Self {
        let pool = Some(paths::names(new).0).filter(|pool| *pool != paths::names(old).0);
        Self { member: new.location.clone().filter(|_| old.location != new.location), pool: pool.map(str::to_owned) }
    }

    pub fn is_move(&self) -> bool {
        *self != Self::default()
    }

    /// Why a server cannot make the move.
    pub fn obstacle(&self, change: &PlannedChange, info: &Info) -> Option<String> {
        let key = &change.key;
        // After an interruption between the two calls, the volume would have neither of its declared names.
        if self.member.is_some() && change.stored_key().name != key.name {
            return Some(
                "move it to the other member in one apply, and change its pool or its name in the next".to_owned(),
            );
        }
        let (is_needed, extension, what) = match effective::is_instance(key) {
            true => (self.pool.is_some(), "instance_pool_move", "an instance to another pool"),
            false => (self.member.is_some(), "cluster_internal_custom_volume_copy", "a volume to another member"),
        };
        let server = info.display_name();
        (is_needed && !info.extensions.contains(extension)).then(|| {
            format!("{server} cannot move {what} in one call: move it with the client of the server, and apply again")
        })
    }
}

/// The new pool of a root disk that the instance has itself, before and after the change.
fn new_root_pool(change: &PlannedChange, stored: &Object) -> Option<String> {
    let own: Expanded = stored.spec.read().ok()?;
    let (name, _) = own.devices.iter().find(|(_, device)| own.roots().any(|root| root == *device))?;
    let path = FieldPath::new(&["devices", name, "pool"]);
    change.fields.iter().find(|field| field.path == path)?.after.clone()
}

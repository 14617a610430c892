//! Successions: a declared object takes the place of a stored one under another key, with its data. These are renames, and
//! moves of volumes to other pools and members.
//!
//! The declarations are compared with an *assumed* state, in which each successor is stored already. So the comparison,
//! the references and the pruning need no cases of their own. Afterwards, [`Successions::complete`] adds what turns the real
//! state into the assumed one.

pub mod detaching;
pub mod failover;
mod find;
mod followers;
pub mod namesakes;
mod snapshots;
mod successor;
mod users;

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::change::{FieldChange, PlannedChange};
use super::context::{HostedBy, PlanInput, WantedObjects};
use super::diff::fields;
use super::overlay::Overlay;
use crate::diff::subject::{ObjectFinding, PlanFindings};
use followers::LaterInstance;
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::follow_up::FOLLOW_UP;
use seedbed_model::{Change, ClusterState, Code, Finding, Key, Object, PlacementPolicy, Put};

pub use find::read;
pub use successor::{Succession, earlier_name};

/// The successions of one plan.
pub struct Successions<'a> {
    state: &'a ClusterState,
    hosts: HostedBy,
    all: Vec<Succession<'a>>,
    followers: Vec<LaterInstance<'a>>,
    /// Volumes that earlier applies have begun to move, each with its copy.
    moving: Vec<(&'a Object, &'a Object)>,
    /// Those of them that are declared again.
    cancelled: Vec<(&'a Object, &'a Object)>,
}

/// What successions add to the write of a plan.
#[derive(Default)]
pub struct Completed {
    /// The changes of the earlier objects.
    pub changes: Vec<Change>,
    /// The objects that must change on all members at once, because a member that lagged would use the earlier object.
    pub at_once: BTreeSet<Key>,
}

impl<'a> Successions<'a> {
    /// Finds the successions. Those that cannot be made are reported, and left out.
    pub fn find(input: &PlanInput<'_>, state: &'a ClusterState, findings: &mut PlanFindings) -> Self {
        let (cancelled, moving) = find::moving(state).partition(|(old, _)| input.wanted.contains_key(&old.key));
        let all = find::successions(input, state, findings);
        // LXD and Incus do not store `after`.
        let followers = match input.hosts {
            HostedBy::Seedbed => followers::find(&all, (state, input.wanted), &mut findings.all),
            HostedBy::Lxd => Vec::new(),
        };
        let this = Self { state, hosts: input.hosts, all, followers, moving, cancelled };
        this.cancelled.iter().for_each(|(old, copy)| findings.about(&old.key, find::too_late(old, copy, input)));
        this
    }

    /// The state to compare the declarations with.
    pub fn assumed(&self, wanted: &WantedObjects<'_>) -> Cow<'a, ClusterState> {
        let mut assumed = Overlay::of(self.state);
        for (old, _) in &self.moving {
            assumed.remove(&old.key);
        }
        for (old, copy) in &self.cancelled {
            assumed.remove(&copy.key);
            assumed.get_mut(&old.key).into_iter().for_each(|old| drop(old.spec.0.remove(FOLLOW_UP)));
        }
        for it in &self.all {
            users::follow(it, self.state, &mut assumed, wanted);
            snapshots::follow(it, self.state, &mut assumed);
        }
        // Afterwards, because a user may get another name as well.
        for it in &self.all {
            assumed.remove(&it.old.key).into_iter().for_each(|old| assumed.insert(it.successor(old)));
        }
        self.followers.iter().for_each(|it| it.follow(&mut assumed));
        assumed.into_state()
    }

    /// The earlier volumes that stay in their pools until their copies are complete. LXD and Incus finish a move within the apply.
    pub fn leaving(&self) -> Vec<&'a Object> {
        let copied = self.all.iter().filter(|it| it.is_copied() && it.has_files()).map(|it| it.old);
        copied.chain(self.moving.iter().map(|(old, _)| *old)).filter(|_| self.hosts == HostedBy::Seedbed).collect()
    }

    /// Names the new member of a volume in the declarations of its users that name none.
    pub fn take_users_along(&self, wanted: &mut WantedObjects<'_>) {
        self.all.iter().for_each(|it| users::take_along(it, &self.all, self.state, wanted));
    }

    /// Adds the successions to the changes that were planned on the assumed state.
    ///
    /// # Errors
    /// The objects that would go on using an earlier one and are not `removed`, and instances that would be renamed and moved at once.
    pub fn complete(
        &self,
        assumed: &ClusterState,
        changes: &mut Vec<(PlannedChange, Change)>,
        removed: &[Key],
    ) -> Result<Completed, Vec<ObjectFinding>> {
        let (mut completed, mut errors) = (Completed::default(), Vec::new());
        for (old, copy) in &self.cancelled {
            if let Some((planned, _)) = assumed.get(&old.key).and_then(|old| PlannedChange::update_in(changes, old)) {
                planned.fields.push(FieldChange::new("moves_to", Some(copy.key.to_string()), None));
            }
            completed.changes.push(Change::Delete { key: copy.key.clone() });
        }
        for it in &self.all {
            let Some(new) = assumed.get(&it.new) else { continue };
            let Some((planned, put)) = PlannedChange::update_in(changes, new) else { continue };
            errors.extend(take_over(it, new, planned, put).map(|error| ObjectFinding::verbatim(&it.new, error)));
            completed.changes.push(it.departure());
            completed.at_once.insert(it.new.clone());
        }
        // A member takes a disk out of a running instance before it touches the volume. LXD and Incus get the volume first.
        let after = (self.hosts == HostedBy::Seedbed && !self.all.is_empty()).then(|| {
            Overlay::before_removals(assumed, changes.iter().map(|(_, change)| change)).into_state().into_owned()
        });
        for it in &self.all {
            for user in users::affected(it, self.state) {
                let key = self.all.iter().find(|it| it.old.key == user.key).map_or(&user.key, |it| &it.new);
                let Some(now) = assumed.get(key) else { continue };
                completed.at_once.insert(key.clone());
                let is_interrupted = users::is_interrupted(it, user, self.state)
                    && after.as_ref().is_none_or(|after| users::keeps(it, key, after) || self.delays(key, after));
                if (is_interrupted || now.references != user.references)
                    && let Some((planned, put)) = PlannedChange::update_in(changes, now)
                {
                    if now.references != user.references && planned.fields.is_empty() {
                        planned.fields = fields::of_object(user, &now.spec);
                    }
                    if is_interrupted {
                        planned.interrupt(put, format!("the instance, while {} is renamed or moved", it.old.key));
                    }
                }
            }
        }
        self.followers.iter().for_each(|it| it.store(assumed, changes));
        snapshots::store(&self.all, (self.state, assumed), changes);
        let cancelled: Vec<_> =
            self.cancelled.iter().map(|(old, copy)| Succession { old: copy, new: old.key.clone() }).collect();
        errors.extend(
            [&self.all, &cancelled].into_iter().flat_map(|all| users::left_behind(all, assumed, changes, removed)),
        );
        if errors.is_empty() { Ok(completed) } else { Err(errors) }
    }

    /// Whether an instance changes only after one of these renames or moves.
    fn delays(&self, instance: &Key, after: &ClusterState) -> bool {
        let awaited = after.get(instance).map(|it| detaching::awaited_volumes(it, after)).unwrap_or_default();
        self.all.iter().any(|it| awaited.contains(&it.new))
    }
}

/// A user of `old`, and its last declaration, with the name of `new` in their references.
pub fn with_new_name(mut user: Object, (old, new): (&Object, &Key), state: &ClusterState) -> Object {
    let it = Succession { old, new: new.clone() };
    user.spec = users::rename_in(&user.key, user.spec, &it, state);
    user.applied = user.applied.map(|applied| users::rename_in(&user.key, applied, &it, state));
    user.references = seedbed_kinds::references(&user.key, &user.spec);
    user
}

/// Makes the change of an assumed object one that creates it.
fn take_over(it: &Succession<'_>, new: &Object, planned: &mut PlannedChange, put: &mut Put) -> Option<Finding> {
    planned.fields.insert(0, FieldChange::new(RENAMED_FROM, None, Some(it.old.key.to_string())));
    put.applied = put.applied.take().or_else(|| new.applied.clone());
    put.management = put.management.take().or_else(|| Some(new.management.clone()));
    if new.placement_policy != PlacementPolicy::One {
        return None;
    }
    if seedbed_kinds::instance::power::is_up(it.old) {
        planned.interrupt(put, "the instance, to rename it".to_owned());
    }
    let stays = new.assigned().map(|(member, _)| member).eq(put.placements.keys());
    let text = format!("{} cannot be renamed and moved to another member at once", it.old.key);
    let finding = Code::ImpossibleRename.error(text).helping("apply the new name first, and the new member afterwards");
    (!stays).then(|| Finding { place: planned.at.clone(), ..finding })
}

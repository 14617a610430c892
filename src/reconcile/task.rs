//! What one member has to do for one object, as a value. The decision depends only on the state, never on the host.

use std::collections::{BTreeMap, BTreeSet};

use super::lister::Lister;
use super::work_queue::{Gates, Trigger};
use seedbed_kinds::{self as kinds, AnyActuator, Inputs, Intent, Kind, Local, Need, StartOrder, Work};
use seedbed_model::{
    Assignment, Generation, Heal, KeptContent, Key, MemberName, Object, Phase, Placement, PlacementPolicy, Revision,
    Spec,
};
use seedbed_plan::{RolloutProgress, may_act};
use seedbed_store::StoreError;

/// Finds a kind by its name: the registry, or that of a test.
pub(super) type Registry = fn(&str) -> Option<&'static dyn Kind>;

/// One attempt that has to be made.
pub(super) struct Task {
    pub object: Object,
    pub work: Work,
    pub actor: Actor,
    pub version: TaskVersion,
    pub gates: Gates,
    /// The revision of the state that it was decided on.
    pub as_of: Revision,
    pub trigger: Trigger,
    /// Whether the member has ever realised this version of the object, whatever it has reported since.
    pub was_made: bool,
    /// Why drift on the host is only reported; `None` when it is repaired.
    pub left: Option<Left>,
}

/// Identifies a task of an object: while it stays the same, there is nothing new to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TaskVersion {
    pub uid: Revision,
    pub generation: Generation,
    /// The digest of its inputs from other objects.
    pub inputs: String,
    /// Whether the member only maintains its present version until its wave. That is not reported.
    pub is_kept: bool,
}

/// Why a member reports drift, but does not repair it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Left {
    /// Healing is off for the object.
    HealOff,
    /// The object is on hold for a time.
    Held,
}

/// What reconciles a placement.
#[derive(Clone, Copy)]
pub(super) enum Actor {
    /// The actuator of the kind.
    Node(&'static dyn AnyActuator),
    /// Nothing: the kind creates nothing on a host.
    Nothing,
    /// Nothing here: a newer version has written a kind that this one does not know.
    Unknown,
}

/// What tasks depend on beside the objects.
pub(super) struct Decider<'a> {
    pub me: &'a MemberName,
    pub registry: Registry,
    pub state: &'a dyn Lister,
    pub as_of: Revision,
    /// The objects on hold, which only users may change now.
    pub held: &'a BTreeSet<Key>,
    /// Whether the state may be older than what the cluster knows: see [`Controller`](super::Controller::confirm).
    pub is_unconfirmed: bool,
    pub waves: BTreeMap<Revision, RolloutProgress<'a>>,
}

impl Decider<'_> {
    /// What this member has to do for the object; `None` when that is nothing, or not yet.
    pub fn task(&self, object: &Object, trigger: Trigger) -> Result<Option<Task>, StoreError> {
        // Members do not act on records, nor on objects before their global create.
        if object.placement_policy == PlacementPolicy::Record || object.phase == Phase::Pending {
            return Ok(None);
        }
        // It may have been given to another member since.
        if object.placement_policy == PlacementPolicy::One && self.is_unconfirmed {
            return Ok(None);
        }
        let Some(placement) = object.placements.get(self.me) else { return Ok(None) };
        let is_to_stay = match placement.assignment {
            Assignment::Assigned => false,
            // An object that moves is removed here once its new member has it.
            Assignment::Withdrawn => object.phase != Phase::Deleting && !object.has_arrived(),
            Assignment::Lost => true,
        };
        if is_to_stay {
            return Ok(None);
        }
        let Some(local) = Local::of(object, self.me) else { return Ok(None) };
        let task = self.whole(object, placement, local)?;
        if may_act(object, self.me, &self.waves) {
            return Ok(Some(task));
        }
        // The present version has to be restored after a reboot.
        Ok((trigger == Trigger::Resync).then(|| self.kept(task)).flatten())
    }

    fn whole(&self, object: &Object, placement: &Placement, local: Local<Spec>) -> Result<Task, StoreError> {
        let get = |key: &Key| self.state.get(key);
        let is_leaving = object.phase == Phase::Deleting || placement.assignment == Assignment::Withdrawn;
        let intent = if is_leaving { Intent::Absent } else { Intent::Present };
        let kind = (self.registry)(object.key.kind.as_str());
        let actor = kind.map_or(Actor::Unknown, |kind| kind.actuator().map_or(Actor::Nothing, Actor::Node));
        let inputs = match actor {
            Actor::Node(node) => kinds::inputs_of(node, (&object.key, &local.spec), self.me, get)?,
            Actor::Nothing | Actor::Unknown => Inputs::default(),
        };
        let inputs = inputs.moving(object.is_moving() && kind.is_some_and(|kind| !kind.handling().moves));
        let inputs = inputs.restoring(object);
        let (uid, generation, digest) = (object.uid, object.generation, inputs.digest());
        let was_made = placement.applied_generation == generation && placement.inputs == digest;
        let is_new = !was_made || intent == Intent::Absent;
        let inputs = inputs.held(is_new && self.held.contains(&object.key));
        let work = Work { local: Local { inputs, ..local }, intent };
        Ok(Task {
            object: object.clone(),
            gates: self.gates(kind, actor, &work)?,
            work,
            actor,
            version: TaskVersion { uid, generation, inputs: digest, is_kept: false },
            as_of: self.as_of,
            trigger: if is_new { Trigger::Change } else { Trigger::Resync },
            was_made,
            // A change that was requested since then is made in any case.
            left: self.left_alone(object).filter(|_| !is_new),
        })
    }

    /// The task to maintain the present version while the change has only reached other members.
    fn kept(&self, task: Task) -> Option<Task> {
        let KeptContent { spec, config } = task.object.management.waves.as_ref()?.kept.get(self.me)?;
        let local = Local { spec: spec.clone()?, config: config.clone(), ..task.work.local };
        let (left, version) = (self.left_alone(&task.object), TaskVersion { is_kept: true, ..task.version });
        Some(Task { work: Work { local, ..task.work }, left, version, trigger: Trigger::Resync, ..task })
    }

    fn left_alone(&self, object: &Object) -> Option<Left> {
        if self.held.contains(&object.key) {
            return Some(Left::Held);
        }
        (object.management.heal == Heal::Off).then_some(Left::HealOff)
    }

    fn gates(&self, kind: Option<&dyn Kind>, actor: Actor, work: &Work) -> Result<Gates, StoreError> {
        let local = &work.local;
        let mut needs: BTreeSet<Key> = local.inputs.iter().map(|input| input.key.clone()).collect();
        let mut named: Vec<Need> = kind.into_iter().flat_map(|kind| kind.needs(&local.key, &local.spec)).collect();
        // It also needs what its inputs need, such as the storage pool of a profile.
        for input in local.inputs.iter() {
            let other = (self.registry)(input.key.kind.as_str()).zip(input.content.as_ref());
            named.extend(other.into_iter().flat_map(|(kind, content)| kind.needs(&input.key, &content.spec)));
        }
        for need in named {
            needs.insert(kinds::effective_key_of(&need.key, |key| self.state.get(key))?);
        }
        let (occupies, parallel_max) = match actor {
            Actor::Node(node) => (node.occupies(local), node.parallel_max()),
            Actor::Nothing | Actor::Unknown => (Vec::new(), usize::MAX),
        };
        Ok(Gates { intent: work.intent, needs, occupies: occupies.into_iter().collect(), parallel_max })
    }
}

/// Lets the objects that a member had before it started wait for each other in their [`StartOrder`]. New ones may take long, and
/// nobody waits for them.
pub(super) fn put_in_start_order(tasks: &mut [Task]) {
    let order = |task: &Task| match (task.actor, &task.work) {
        (Actor::Node(node), Work { local, intent: Intent::Present }) if local.known => {
            Some((local.key.clone(), node.start_order(local)?))
        }
        _ => None,
    };
    let mut predecessors = StartOrder::predecessors(tasks.iter().filter_map(order).collect());
    for task in tasks {
        task.gates.needs.extend(predecessors.remove(&task.object.key).unwrap_or_default());
    }
}

impl TaskVersion {
    /// Whether this is a version of `object` as it is now.
    pub fn is_of(&self, object: &Object) -> bool {
        self.uid == object.uid && self.generation == object.generation
    }
}

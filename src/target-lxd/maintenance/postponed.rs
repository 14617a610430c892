//! The changes that wait for a member. A plan leaves them out with a warning, together with those that depend on them.

use std::collections::{BTreeMap, BTreeSet};

use super::evacuation;
use crate::mapping::instance::STATE;
use crate::snapshot::members::is_evacuated;
use crate::snapshot::{ServerSnapshot, is_on_all_members};
use seedbed_kinds::Resource as _;
use seedbed_kinds::address_set::AddressSet;
use seedbed_kinds::instance::effective;
use seedbed_kinds::instance::{Instance, PowerState};
use seedbed_kinds::load_balancer::LoadBalancer;
use seedbed_kinds::network_acl::NetworkAcl;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::network_peer::NetworkPeer;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_kinds::project::Project;
use seedbed_model::{ClusterState, Code, Declared, Desired, Finding, Key, MemberName, ProjectName};
use seedbed_plan::effective::is_instance;
use seedbed_plan::{Action, Plan, PlannedChange, namesakes};

/// What an object waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AwaitedEvent {
    /// A member does not answer.
    Answer(MemberName),
    /// A member is evacuated.
    Restore(MemberName),
    /// The server is moving instances for an evacuation or a restore.
    EndOfRelocation,
}

/// The declarations and deletions that a plan has left out.
#[derive(Default)]
pub struct PostponedChanges {
    pub warnings: Vec<Finding>,
    /// The keys of the declarations, also of those that are only unknown in part.
    pub keys: BTreeSet<Key>,
    /// Whether one of them is for a new object, which may replace one that would be pruned.
    pub has_creation: bool,
    /// The effective keys whose changes others must not get ahead of.
    causes: BTreeMap<Key, AwaitedEvent>,
}

impl PostponedChanges {
    /// Takes the declared keys of silent members for their stored ones, so that the rest of a pool or network can be compared.
    pub fn begin(desired: &Desired, state: &mut ClusterState, snapshot: &ServerSnapshot) -> Self {
        let mut postponed = Self::default();
        let Some(silent) = snapshot.unknown.keys().next() else { return postponed };
        for (key, declared) in desired.objects.iter().filter(|(key, _)| is_on_all_members(key)) {
            let Some(stored) = state.objects.get_mut(key) else { continue };
            let mut has_own_keys = false;
            for (member, placement) in
                stored.placements.iter_mut().filter(|(member, _)| snapshot.unknown.contains_key(*member))
            {
                placement.config = declared.own(member);
                has_own_keys |= !placement.config.is_empty();
            }
            if has_own_keys || *key != Key::server() {
                let text = format!("{key} is not compared on {silent}");
                postponed
                    .warnings
                    .push(warning(&text, &AwaitedEvent::Answer(silent.clone()), snapshot).at(declared.at.clone()));
                postponed.keys.insert(key.clone());
            }
        }
        postponed
    }

    /// Takes the changes of a plan that have to wait out of its input. Returns whether there were any, so that it is made again.
    pub fn remove(
        &mut self,
        plan: &Plan,
        desired: &mut Desired,
        state: &mut ClusterState,
        snapshot: &ServerSnapshot,
    ) -> bool {
        if !has_maintenance(snapshot) {
            return false;
        }
        let declarations = declaration_keys(desired, state);
        let mut has_removed = false;
        for change in &plan.changes {
            let name = change.key.unlocated();
            let declaration = declarations.get(&change.key).or_else(|| declarations.get(&name));
            let declared = declaration.and_then(|key| desired.objects.get(key));
            let of_dependency = || self.cause_of(change, declared, state);
            let Some(event) = awaited_by(change, declared, state, snapshot).or_else(of_dependency) else { continue };
            let mut kept = vec![change.stored_key()];
            if let Some((key, declared)) = declaration.and_then(|key| desired.objects.remove_entry(key)) {
                kept.extend(namesakes(&change.key, &declared, state).into_iter().map(|stored| stored.key.clone()));
                kept.extend(state.objects.keys().filter(|stored| stored.unlocated() == name).cloned());
                self.warnings.retain(|earlier| earlier.place.as_ref() != Some(&declared.at));
                self.warnings.push(warning(&format!("{key} is left out"), &event, snapshot).at(declared.at));
                self.keys.insert(key);
                self.has_creation |= state.get(&change.stored_key()).is_none();
                if change.action != Action::Adopt {
                    self.causes.insert(name, event);
                }
            } else if change.action == Action::Delete
                && state.get(&change.key).is_some_and(|stored| stored.management.source.is_some())
            {
                self.warnings.push(warning(&format!("{} is not pruned", change.key), &event, snapshot));
            } else {
                continue;
            }
            // What has no owner is not pruned.
            for key in kept {
                state.objects.entry(key).and_modify(|stored| stored.management.source = None);
            }
            has_removed = true;
        }
        has_removed
    }

    /// The event that an object waits for because it names one that is left out.
    fn cause_of(
        &self,
        change: &PlannedChange,
        declared: Option<&Declared>,
        state: &ClusterState,
    ) -> Option<AwaitedEvent> {
        let needs = crate::references::needs(&change.key, &declared?.spec);
        // A new project may use the objects of the default project.
        let is_in_new_project = |need: &&Key| state.get(&Project::key(need.project.as_str())).is_none();
        let of_default =
            needs.iter().filter(is_in_new_project).map(|need| Key { project: ProjectName::default(), ..need.clone() });
        let mut needs = needs.iter().map(|need| effective(need, state)).chain(of_default);
        // An instance that should be running starts with the network that it has.
        let only_starts = change.action == Action::Update && change.fields.iter().all(|field| field.path == STATE);
        let is_harmless = change.action == Action::Adopt || only_starts && change.members.is_empty();
        needs.find_map(|need| self.causes.get(&need).filter(|_| !is_harmless || state.get(&need).is_none()).cloned())
    }
}

fn has_maintenance(snapshot: &ServerSnapshot) -> bool {
    !snapshot.unknown.is_empty()
        || snapshot.is_relocating
        || snapshot.members.iter().any(|member| is_evacuated(member, snapshot))
}

/// The event without which a server would refuse a change, or Seedbed would work against its operator.
pub fn awaited_by(
    change: &PlannedChange,
    declared: Option<&Declared>,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Option<AwaitedEvent> {
    let key = &change.key;
    let held: Vec<&MemberName> =
        state.get(&change.stored_key()).iter().flat_map(|stored| stored.placements.keys()).collect();
    let named = declared.into_iter().flat_map(|declared| declared.members.keys());
    let wanted: Vec<&MemberName> =
        change.members.iter().map(|row| &row.member).chain(named).chain(&key.location).collect();
    let is_silent = |member: &&MemberName| snapshot.unknown.contains_key(*member);
    let silent = if *key == Key::server() {
        let stored = state.get(key).and_then(|stored| stored.applied.as_ref());
        let had_keys = |member: &&MemberName| {
            stored.is_some_and(|applied| applied.0.get("members").is_some_and(|all| all.get(member.as_str()).is_some()))
        };
        wanted.iter().copied().chain(held.iter().copied().filter(had_keys)).find(is_silent)
    } else if changes_rules(change) {
        let instances = state.of_kind(Instance::KIND).filter(|instance| instance.key.project.as_str() == key.name);
        instances.flat_map(|instance| instance.placements.keys()).find(is_silent)
    } else if needs_all_members(change, snapshot) {
        snapshot.unknown.keys().next()
    } else if is_instance(key) || key.location.is_some() {
        held.iter().chain(&wanted).copied().find(is_silent)
    } else {
        snapshot.member_of_bucket(key).filter(is_silent)
    };
    if let Some(member) = silent {
        return Some(AwaitedEvent::Answer(member.clone()));
    }
    let changes_instance = is_instance(key) && change.action != Action::Adopt;
    if snapshot.is_relocating && (changes_instance || changes_rules(change)) {
        return Some(AwaitedEvent::EndOfRelocation);
    }
    if !changes_instance {
        return None;
    }
    let arrives = wanted.iter().find(|member| !held.contains(member) && is_evacuated(member, snapshot));
    let runs = |declared: &Declared| !["", PowerState::Stopped.word()].contains(&declared.spec.text(STATE));
    let has_power_calls = change.earlier_key().is_some() || change.is_rebuild() || !change.restarts.is_empty();
    let starts = change.action == Action::Retry
        || declared.is_some_and(runs) && change.fields.iter().any(|field| field.path == STATE)
        || has_power_calls && evacuation::awaits_restore(&change.stored_key(), snapshot);
    let stays = held
        .iter()
        .find(|member| is_evacuated(member, snapshot) && wanted.iter().all(|to| to.is_every() || to == *member));
    arrives.or(stays.filter(|_| starts)).map(|member| AwaitedEvent::Restore((*member).clone()))
}

/// Whether it changes the limits or restrictions of a project, which a server checks against all instances there.
fn changes_rules(change: &PlannedChange) -> bool {
    let is_rule = |key: &str| key.starts_with("limits.") || key.starts_with("restricted");
    change.key.kind.as_str() == Project::KIND
        && change.action != Action::Create
        && change.fields.iter().any(|field| field.path.config_key().is_some_and(is_rule))
}

/// Whether a server notifies every member of a change, and fails if one does not answer.
fn needs_all_members(change: &PlannedChange, snapshot: &ServerSnapshot) -> bool {
    let is_used = || {
        let users = snapshot.objects.get(&change.key).and_then(|answers| answers.shared["used_by"].as_array());
        users.is_some_and(|users| !users.is_empty())
    };
    match change.key.kind.as_str() {
        // An adoption would record keys as applied that were not compared.
        _ if is_on_all_members(&change.key) => true,
        _ if change.action == Action::Adopt => false,
        NetworkForward::KIND | LoadBalancer::KIND | NetworkPeer::KIND => true,
        NetworkAcl::KIND | AddressSet::KIND => change.action == Action::Update && is_used(),
        NetworkZone::KIND => change.action == Action::Update,
        _ => false,
    }
}

/// The text of a warning stays the same while its cause lasts, because a controller waits for its end.
fn warning(subject: &str, event: &AwaitedEvent, snapshot: &ServerSnapshot) -> Finding {
    match event {
        AwaitedEvent::Answer(member) => {
            let why = snapshot.unknown.get(member).map_or("", String::as_str);
            Code::MemberStateUnknown
                .warning(format!("{subject}: the state of the member {member} is unknown"))
                .helping(format!("{why}; apply again when it answers"))
        }
        AwaitedEvent::Restore(member) => Code::Held
            .warning(format!("{subject}: it needs the member {member}, which is evacuated"))
            .helping(format!("apply again after: {} cluster restore {member}", snapshot.info.client_program())),
        AwaitedEvent::EndOfRelocation => Code::Held
            .warning(format!("{subject}: the server is evacuating or restoring a member"))
            .helping("apply again when that has ended"),
    }
}

/// The keys of the declarations by their effective keys.
fn declaration_keys(desired: &Desired, state: &ClusterState) -> BTreeMap<Key, Key> {
    desired.objects.keys().map(|key| (effective(key, state), key.clone())).collect()
}

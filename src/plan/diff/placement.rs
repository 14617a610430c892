//! Chooses the members on which an object is placed, with their member-specific keys.

use std::collections::{BTreeMap, BTreeSet};

use super::declared_configs::{ADDRESSES, DeclaredConfigs};
use super::projected::Projected;
use super::subject::ObjectFinding;
use super::{failed_attempt, merged_values};
use crate::context::{Mode, PlanInput};
use crate::rules::ownership;
use crate::scheduler::{self, SchedulerInput};
use seedbed_kinds::exclusive;
use seedbed_kinds::tables::key_table::{self, Edit};
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{
    Code, Config, Declared, Finding, Generation, Key, MemberName, Object, Placement, PlacementPolicy, Spec,
};

/// The placements of an object, and the declaration of each member.
pub struct Placed {
    /// The member-specific keys of every placement.
    pub placements: BTreeMap<MemberName, Config>,
    /// The declaration to store: by member, and by the member that read the file.
    pub declared: DeclaredConfigs,
}

impl Placed {
    /// The member that has a stored object, and is not to have it any more.
    pub fn leaves<'a>(&self, stored: &'a Object) -> Option<&'a MemberName> {
        stored.assigned().map(|(member, _)| member).find(|member| !self.placements.contains_key(*member))
    }
}

/// Chooses the placements of an object.
///
/// # Errors
pub fn place(
    kind: &dyn Kind,
    key: &Key,
    spec: &Spec,
    declared: &Declared,
    stored: Option<&Object>,
    input: &PlanInput<'_>,
    draft: &mut Projected<'_>,
) -> Result<Placed, Vec<ObjectFinding>> {
    if kind.placement_policy() == PlacementPolicy::Record {
        return Ok(Placed { placements: BTreeMap::new(), declared: DeclaredConfigs::default() });
    }
    let entities = kind.entities(spec);
    let before = stored.map(merged_values::declared_configs).unwrap_or_default();
    let mut findings = unknown_members(key, declared, stored, input);
    let reader = reader(input);
    findings.extend(ambiguous_key(kind, (key, &entities), declared, stored, input, &reader));
    if !findings.is_empty() {
        return Err(findings);
    }
    let mut placements = BTreeMap::new();
    for member in targets(kind, (key, spec), declared, stored, input, draft)? {
        let mut desired = declared.own(&member);
        let mut previous = before.own(&member);
        if member == reader {
            desired = desired.overlaid(&declared.here);
            previous = previous.overlaid(before.here.get(&member).unwrap_or(&Config::default()));
        }
        if ownership::mode(declared, input.context.mode) == Mode::Merge {
            previous = Config::default();
        } else if let Some(stored) = stored.filter(|_| exclusive::is_exclusive(&declared.spec)) {
            previous = undeclared_keys(stored, &member, &before).overlaid(&previous);
        }
        previous.retain(|name, _| !declared.left_out.contains(name));
        let kept = stored.filter(|stored| !failed_attempt::is_replaced_on(&member, stored, declared, input));
        let placement = kept.and_then(|object| object.placements.get(&member));
        let held = placement.map(|placement| StoredConfig::of(kind, (key, &entities), placement));
        placements.insert(member, keys(&entities, held.as_ref(), &previous, &desired));
    }
    let declared = before.updated(declared, &reader);
    Ok(Placed { placements, declared })
}

/// A warning for each address that has left the declaration of the server, and stays set.
pub fn kept_addresses(input: &PlanInput<'_>) -> Vec<Finding> {
    let key = Key::server();
    let (Some(stored), Some(declared)) = (input.state.get(&key), input.wanted.get(&key)) else { return Vec::new() };
    let (before, reader) = (merged_values::declared_configs(stored), reader(input));
    let mut warnings = Vec::new();
    for (member, placement) in stored.placements.iter().filter(|_| input.context.mode == Mode::Declarative) {
        let (mut earlier, mut now) = (before.own(member), declared.own(member));
        if *member == reader {
            earlier.extend(before.here.get(member).cloned().unwrap_or_default().0);
            now.extend(declared.here.0.clone());
        }
        earlier.retain(|name, _| !declared.left_out.contains(name));
        for name in ADDRESSES.into_iter().filter(|name| earlier.value(name).is_some() && !now.contains_key(*name)) {
            let Some(value) = placement.config.value(name) else { continue };
            let text =
                format!("`{name}` is no longer declared, but stays {value} on {member}, so that it remains reachable");
            warnings.push(
                Code::IgnoredKey
                    .warning(text)
                    .at(declared.at.clone())
                    .helping(format!("to unset it, declare: {name}: \"\"")),
            );
        }
    }
    warnings
}

/// The keys of a member that exclusive ownership removes. Those from the member's own file are declared.
fn undeclared_keys(stored: &Object, member: &MemberName, before: &DeclaredConfigs) -> Config {
    let Some(placement) = stored.placements.get(member) else { return Config::default() };
    let mut keys = exclusive::removable_keys(stored, &placement.config);
    keys.retain(|name, _| before.here.get(member).is_none_or(|own| !own.contains_key(name)));
    keys
}

/// The member that keys without a member's name belong to.
pub fn reader(input: &PlanInput<'_>) -> MemberName {
    match input.members.as_slice() {
        [only] => only.clone(),
        _ => input.context.here.clone(),
    }
}

// Keys without a member's name are unambiguous in a cluster of one and in the server's own configuration. In a larger
// cluster they are accepted only if they change nothing, so that a bootstrap file can be applied again.
fn ambiguous_key(
    kind: &dyn Kind,
    (key, entities): (&Key, &[&str]),
    declared: &Declared,
    stored: Option<&Object>,
    input: &PlanInput<'_>,
    reader: &MemberName,
) -> Option<ObjectFinding> {
    if input.members.len() < 2 || *key == Key::server() || input.unchecked.contains(key) {
        return None;
    }
    let held = stored
        .and_then(|object| object.placements.get(reader))
        .map(|placement| StoredConfig::of(kind, (key, entities), placement));
    let has = |name: &str, value: &str| held.as_ref().is_some_and(|held| held.has(name, value));
    let mut ambiguous = declared.here.iter().filter(|(name, value)| !has(name, value));
    ambiguous
        .next()
        .map(|(name, value)| ObjectFinding::verbatim(key, without_member(key, declared, input, name, value)))
}

fn without_member(key: &Key, declared: &Declared, input: &PlanInput<'_>, name: &str, value: &str) -> Finding {
    let value = if kinds::is_secret(key.kind.as_str(), name) { "…" } else { value };
    let example: Vec<String> = input.members.iter().map(|member| format!("{member}: {{{name}: {value}}}")).collect();
    let (shown, rest) = example.split_at(example.len().min(3));
    let more = if rest.is_empty() { "" } else { ", …" };
    Code::KeyWithoutMember
        .error(format!("Config key \"{name}\" is cluster member specific"))
        .at(declared.place(&["config", name]))
        .noting(format!("{key} does not say which of the {} members it is for", input.members.len()))
        .helping(format!("write members: {{{}{more}}}", shown.join(", ")))
}

fn unknown_members(
    key: &Key,
    declared: &Declared,
    stored: Option<&Object>,
    input: &PlanInput<'_>,
) -> Vec<ObjectFinding> {
    let is_known = |member: &&MemberName| {
        member.is_every()
            || input.members.contains(member)
            || input.wanted.contains_key(&Key::member(member))
            || input.state.get(&Key::member(member)).is_some()
            || stored.is_some_and(|object| object.placements.contains_key(*member))
    };
    let unknown = declared.members.keys().filter(|member| !is_known(member));
    let finding = |member: &MemberName| {
        let text = format!("has keys for the member `{member}`, which is not in the cluster");
        let finding = Code::UnknownMember.error(text).at(declared.place(&["members", member.as_str()]));
        match key_table::nearest(member.as_str(), input.members.iter().map(MemberName::as_str)) {
            Some(meant) => finding.suggesting(meant),
            None => finding.helping("declare it under cluster.members, or let it join first"),
        }
    };
    unknown.map(|member| ObjectFinding::predicate(key, finding(member))).collect()
}

/// The members that are to have the object.
fn targets(
    kind: &dyn Kind,
    (key, spec): (&Key, &Spec),
    declared: &Declared,
    stored: Option<&Object>,
    input: &PlanInput<'_>,
    draft: &mut Projected<'_>,
) -> Result<BTreeSet<MemberName>, Vec<ObjectFinding>> {
    let policy = kind.placement_policy();
    if !policy.is_chosen() {
        let held = stored.into_iter().flat_map(|object| object.placements.keys());
        return Ok(held.chain(&input.members).cloned().collect());
    }
    let named = declared.members.keys().chain(&key.location).filter(|member| !member.is_every()).cloned().collect();
    let PlanInput { state, members, context, .. } = input;
    let (planned, load) = draft.state_and_load();
    let requirements = kind.requirements(key, spec, planned);
    let wanted = scheduler::Request { policy, named, stored, requirements };
    let cluster = SchedulerInput { state, members, liveness: context.liveness, here: context.here };
    let mut candidates = scheduler::candidates_after(planned, &key.kind, cluster, load);
    draft.spread.rank(key, declared, state, &mut candidates);
    let mut chosen = scheduler::choose(&wanted, &candidates);
    if chosen.is_err() && input.unchecked.contains(key) {
        let anywhere = scheduler::Request { requirements: Default::default(), named: wanted.named.clone(), ..wanted };
        candidates.iter_mut().for_each(|candidate| candidate.scheduling = kinds::member::Scheduling::All);
        chosen = scheduler::choose(&anywhere, &candidates);
    }
    chosen.map_err(|reason| {
        let finding = Code::Unplaceable.error(format!("cannot be placed: {reason}")).at(declared.at.clone());
        let which = if wanted.named.is_empty() { "a" } else { "another" };
        vec![ObjectFinding::predicate(key, finding.helping(format!("name {which} member: members: {{NAME: {{}}}}")))]
    })
}

fn is_fixed(entities: &[&str], name: &str) -> bool {
    key_table::lookup_any(entities, name).is_some_and(|info| info.edit == Edit::Fixed)
}

fn keys(entities: &[&str], held: Option<&StoredConfig<'_>>, previous: &Config, desired: &Config) -> Config {
    let mut config = held.map(|held| held.config.clone()).unwrap_or_default();
    let is_created = held.is_some_and(|held| held.declared.is_some());
    let stays = |name: &str| ADDRESSES.contains(&name) || held.is_some_and(|held| held.settled.contains(&name));
    for name in previous.keys().filter(|name| !desired.contains_key(*name) && !stays(name)) {
        config.remove(name);
    }
    for (name, value) in desired.iter() {
        // A value that the member has determined from the same declaration is no change: the device behind a path, or
        // the size of a pool that was declared without one.
        let is_chosen_by_member = is_fixed(entities, name) || value.is_empty();
        let is_same =
            is_created && is_chosen_by_member && previous.get(name) == Some(value) && config.contains_key(name);
        if is_same || held.is_some_and(|held| held.has(name, value)) {
            continue;
        }
        if value.is_empty() {
            config.remove(name);
        } else {
            config.insert(name.clone(), value.clone());
        }
    }
    config
}

/// The member-specific keys of a placement: as stored, and as declared.
struct StoredConfig<'a> {
    config: &'a Config,
    /// See [`Kind::declared_config`]; `None` before the member has created the object.
    declared: Option<Config>,
    /// The keys whose values the member has chosen, or cannot change any more. An empty value leaves them as they are.
    settled: Vec<&'a str>,
}

impl<'a> StoredConfig<'a> {
    fn of(kind: &dyn Kind, (key, entities): (&Key, &[&str]), placement: &'a Placement) -> Self {
        let config = &placement.config;
        let is_created = placement.applied_generation > Generation(0);
        let is_settled = |name: &&str| is_fixed(entities, name) || kind.handling().chosen_by_members.contains(name);
        let settled = config.keys().map(String::as_str).filter(|name| is_created && is_settled(name)).collect();
        Self { config, settled, declared: is_created.then(|| kind.declared_config(&key.name, config)) }
    }

    /// Whether the placement has this value or was created from it.
    fn has(&self, name: &str, value: &str) -> bool {
        let all = [Some(self.config), self.declared.as_ref()];
        all.into_iter().flatten().any(|config| config.get(name).is_some_and(|held| held == value))
            || (value.is_empty() && (self.config.value(name).is_none() || self.settled.contains(&name)))
    }
}

//! Updates of existing objects: `PUT`, with or without a target.

use std::collections::BTreeMap;

use super::messages::Messages;
use super::{ApiRequest, Refusal, companions, guard, newly_set};
use crate::diff::choices::with_requested_choices;
use crate::rules::constraints::refuse;
use crate::rules::restricted::restrict;
use seedbed_kinds::tables::key_table::{self, Edit};
use seedbed_kinds::{self as kinds, Completion, Kind, Rng};
use seedbed_model::{
    Change, CollectMap as _, Command, Config, Generation, Key, MemberName, Object, Phase, Placement, PlacementPhase,
    PlacementPolicy, Spec, Stage,
};

/// Replaces the configuration and the description of an object. Fields that the request leaves out stay.
///
/// With a target, only that member's own keys may change, even before the object is created.
///
/// # Errors
/// LXD's refusals; see `messages`.
pub fn update(
    request: &ApiRequest<'_>,
    spec: &Spec,
    target: Option<&MemberName>,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    if let Some(target) = target {
        guard::require_member(request, target)?;
    }
    if *request.key == Key::server() {
        return server(request, kind, spec, target.unwrap_or(request.here));
    }
    let stored = request.state.get(request.key).ok_or_else(|| messages.not_found())?;
    if stored.phase == Phase::Deleting {
        return Err(messages.being_removed());
    }
    if !guard::has_two_phases(kind) {
        return shared(request, kind, stored, (spec, None), rng);
    }
    match target {
        Some(target) => local(request, kind, stored, spec, target),
        None if stored.phase != Phase::Created => Err(messages.update_too_early()),
        None if guard::is_spread(request) => {
            let (own, _) = guard::split(kind, &requested(stored, spec));
            let differs = |name: &&String| held(stored, request.here, name) != own.get(*name).map(String::as_str);
            if let Some(name) = own.keys().find(differs) {
                return Err(messages.member_key_at_update(name));
            }
            shared(request, kind, stored, (spec, None), rng)
        }
        None => shared(request, kind, stored, (spec, request.members().first()), rng),
    }
}

fn held<'a>(stored: &'a Object, member: &MemberName, name: &str) -> Option<&'a str> {
    stored.placements.get(member)?.config.get(name).map(String::as_str)
}

// The stored fields, overlaid with those of the request.
fn requested(stored: &Object, spec: &Spec) -> Spec {
    let mut requested = stored.spec.clone();
    requested.0.extend(spec.0.iter().map(|(field, value)| (field.clone(), value.clone())));
    requested
}

/// Changes the shared configuration; in a cluster of one also the member's own keys.
fn shared(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    stored: &Object,
    (spec, only): (&Spec, Option<&MemberName>),
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    let mut new = requested(stored, spec);
    let (own, common) = guard::split(kind, &new);
    if guard::has_two_phases(kind) {
        new.set_config(&common);
        guard::require_reachable(request, &request.members())?;
    } else if kind.placement_policy().is_chosen() {
        // Its members keep their own keys: clients only send back what they were shown.
        new.set_config(&common);
        if matches!(kind.placement_policy(), PlacementPolicy::One | PlacementPolicy::Fixed) {
            guard::require_its_member(request, stored)?;
        }
    }
    let new = kind.normalise(&new, Some(&stored.spec)).map_err(|problem| Refusal::new(400, problem.message))?;
    let mut chosen = new.clone();
    let (held, applied) = (Some(&stored.spec), stored.applied.as_ref());
    kind.complete(&mut chosen, &mut Completion { key: request.key, held, applied, around: &mut &*request.state, rng });
    let new = with_requested_choices(&new, chosen, &stored.spec);
    let mut placements = stored.member_configs();
    if let Some(only) = only {
        let entry = placements.entry(only.clone()).or_default();
        *entry = replaced(kind, &new, entry, &own);
    }
    guard::validate(request, kind, &new, &placements)?;
    guard::accept(kind.edit(&stored.spec, &new))?;
    guard::accept(refuse(request.key, &stored.spec, &new, request.state, &BTreeMap::new()))?;
    guard::accept(restrict(request.key, &new, request.state, &BTreeMap::new()))?;
    newly_set::refuse(request, &new, &placements)?;
    local_edits(kind, stored, &new, &placements)?;
    let references = guard::references(request, Some(&stored.spec), &new)?;
    guard::accept(kind.check_with_others(request.key, &new, &mut &*request.state))?;
    let lost = companions::lost(request, &stored.spec, &new);
    let companion_changes = companions::gained(request, &new).into_iter().chain(lost).collect();
    Ok(changed(request, kind, Stage::Live, Content { spec: new, placements, companion_changes }, references))
}

/// Changes the keys of one member. Before the object is created, this changes only its definition.
fn local(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    stored: &Object,
    spec: &Spec,
    target: &MemberName,
) -> Result<Command, Refusal> {
    let messages = Messages::of(kind, request.key);
    let (own, common) = guard::split(kind, &requested(stored, spec));
    let before = stored.spec.config();
    if let Some(name) = common.keys().find(|name| before.get(*name) != common.get(*name)) {
        return Err(messages.global_key_at_update(name));
    }
    let mut placements = stored.member_configs();
    let entry = placements.entry(target.clone()).or_default();
    // A member that has failed to create the object is repaired by unsetting what is wrong.
    let has_failed = |it: &Placement| it.phase == PlacementPhase::Errored && it.applied_generation == Generation(0);
    let is_repair = stored.placements.get(target).is_some_and(has_failed);
    *entry = if is_repair { own } else { replaced(kind, &stored.spec, entry, &own) };
    guard::validate(request, kind, &stored.spec, &placements)?;
    newly_set::refuse(request, &stored.spec, &placements)?;
    local_edits(kind, stored, &stored.spec, &placements)?;
    let stage = if stored.phase == Phase::Pending { Stage::Define } else { Stage::Live };
    if stage == Stage::Live {
        guard::require_reachable(request, std::slice::from_ref(target))?;
    }
    let content = Content { spec: stored.spec.clone(), placements, companion_changes: Vec::new() };
    Ok(changed(request, kind, stage, content, Vec::new()))
}

/// The new content of an object.
struct Content {
    spec: Spec,
    placements: BTreeMap<MemberName, Config>,
    /// The creation or deletion of its companion.
    companion_changes: Vec<Change>,
}

/// The change, or no change when the object has the requested content already: clients often send back what they were
/// shown, which needs no log entry.
fn changed(request: &ApiRequest<'_>, kind: &dyn Kind, stage: Stage, content: Content, references: Vec<Key>) -> Command {
    let Content { spec, placements, companion_changes } = content;
    let is_same = |stored: &Object| stored.spec == spec && stored.member_configs() == placements;
    if companion_changes.is_empty() && request.state.get(request.key).is_some_and(is_same) {
        return request.command(Vec::new(), Vec::new());
    }
    request.command(
        [request.put(kind, stage, spec, placements)].into_iter().chain(companion_changes).collect(),
        references,
    )
}

// Keys that cannot change after the creation stay when the request leaves them out, because clients send back only what
// they were shown.
fn replaced(kind: &dyn Kind, spec: &Spec, old: &Config, new: &Config) -> Config {
    let entities = kind.entities(spec);
    let is_fixed = |name: &str| key_table::lookup_any(&entities, name).is_some_and(|info| info.edit == Edit::Fixed);
    let kept = old.iter().filter(|(name, _)| is_fixed(name)).map(|(name, value)| (name.clone(), value.clone()));
    let mut config: Config = kept.collect();
    config.extend(new.iter().map(|(name, value)| (name.clone(), value.clone())));
    config
}

fn local_edits(
    kind: &dyn Kind,
    stored: &Object,
    spec: &Spec,
    placements: &BTreeMap<MemberName, Config>,
) -> Result<(), Refusal> {
    let is_created = |placement: &&Placement| placement.applied_generation > Generation(0);
    let fixed = kind.texts().fixed_key;
    for (member, config) in placements {
        let Some(placement) = stored.placements.get(member).filter(is_created) else { continue };
        if let Some((_, text)) = fixed.filter(|(name, _)| placement.config.get(*name) != config.get(*name)) {
            return Err(Refusal::new(500, text));
        }
        if placement.config != *config {
            guard::accept(kinds::edit_local(kind, spec, &placement.config, config))?;
        }
    }
    Ok(())
}

/// `PUT /1.0`: one map with the keys of all members and those of one member.
fn server(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    spec: &Spec,
    member: &MemberName,
) -> Result<Command, Refusal> {
    let (own, common) = guard::split(kind, spec);
    let stored = request.state.get(request.key);
    let mut shared = stored.map(|object| object.spec.clone()).unwrap_or_default();
    shared.set_config(&common);
    let mut placements: BTreeMap<MemberName, Config> =
        request.members().into_iter().map(|member| (member, Config::default())).collect_map();
    placements.extend(stored.map(Object::member_configs).unwrap_or_default());
    if let Some(before) = placements.get(member)
        && let Some(address) = before.value("cluster.https_address")
        && own.value("cluster.https_address") != Some(address)
    {
        return Err(Refusal::new(400, "Changing cluster.https_address is currently not supported"));
    }
    placements.insert(member.clone(), own);
    let shared = kind
        .normalise(&shared, stored.map(|object| &object.spec))
        .map_err(|problem| Refusal::new(400, problem.message))?;
    guard::validate(request, kind, &shared, &placements)?;
    let content = Content { spec: shared, placements, companion_changes: Vec::new() };
    Ok(changed(request, kind, Stage::Live, content, Vec::new()))
}

//! The second phase of LXD's creation: an object that is defined on all members is created on all of them. Records are
//! created at once.

use std::collections::BTreeMap;

use super::messages::Messages;
use super::{ApiRequest, Refusal, companions, guard, holding, newly_set};
use crate::rules::restricted::restrict;
use crate::scheduler::{self, Load, SchedulerInput};
use seedbed_kinds::{Completion, Kind, Problem, Rng, variant};
use seedbed_model::{CollectMap as _, Command, Config, MemberName, Object, Phase, Severity, Spec, Stage};

/// Creates an object: `POST` without a target.
///
/// In a cluster of one no definition is needed, and the request may contain member-specific keys.
///
/// # Errors
/// LXD's refusals; see `messages`.
pub fn create(request: &ApiRequest<'_>, spec: &Spec, rng: &mut dyn Rng) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    let stored = request.state.get(request.key);
    if let Some(refusal) = messages.malformed(kind, spec) {
        return Err(refusal);
    }
    if stored.is_some_and(|object| object.phase == Phase::Deleting) {
        return Err(messages.being_removed());
    }
    if kind.placement_policy().is_chosen() {
        return create_on(request, spec, None, rng);
    }
    if !guard::has_two_phases(kind) {
        return record(request, kind, spec, rng);
    }
    let (own, shared) = guard::split(kind, spec);
    let mut shared_spec = spec.clone();
    shared_spec.set_config(&shared);
    match stored {
        None if !guard::is_spread(request) => {
            let placements = request.members().into_iter().map(|member| (member, own.clone())).collect_map();
            go_live(request, kind, &shared_spec, placements, rng)
        }
        Some(object) if object.phase == Phase::Created => Err(messages.already_created(guard::is_spread(request))),
        _ => finalize(request, kind, &shared_spec, &own, rng),
    }
}

/// Defines an object on all members and creates it in one step: each gets the member-specific keys of the request. Once
/// a member has a definition, every member needs one.
///
/// # Errors
/// LXD's refusals; see `messages`. Missing keys that a member needs are among them.
pub fn create_everywhere(request: &ApiRequest<'_>, spec: &Spec, rng: &mut dyn Rng) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let stored = request.state.get(request.key);
    let is_new = stored.is_none_or(|object| object.phase == Phase::Pending);
    if !guard::has_two_phases(kind) || !guard::is_spread(request) || !is_new {
        return create(request, spec, rng);
    }
    let messages = Messages::of(kind, request.key);
    if let Some(refusal) = messages.malformed(kind, spec) {
        return Err(refusal);
    }
    let (own, shared) = guard::split(kind, spec);
    let mut shared_spec = spec.clone();
    shared_spec.set_config(&shared);
    let (requested, existing) = (variant(&shared_spec), stored.map(|stored| variant(&stored.spec)));
    if let Some(existing) = existing.filter(|existing| !requested.is_empty() && requested != *existing) {
        return Err(messages.other_variant_at_create(&requested, &existing));
    }
    if let Some(stored) = stored {
        require_definitions(request, &messages, stored)?;
    }
    guard::require_reachable(request, &request.members())?;
    let mut placements: BTreeMap<MemberName, Config> =
        request.members().into_iter().map(|member| (member, own.clone())).collect_map();
    placements.extend(stored.map(Object::member_configs).unwrap_or_default());
    let shared_spec = stored.map_or_else(|| shared_spec.clone(), |stored| overlaid(&stored.spec, &shared_spec));
    go_live(request, kind, &shared_spec, placements, rng)
}

/// Creates an object whose members are chosen: on `target`, or on the member that the scheduler chooses.
///
/// # Errors
/// LXD's refusals, see `messages`, and that no member can take it.
pub fn create_on(
    request: &ApiRequest<'_>,
    spec: &Spec,
    target: Option<&MemberName>,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    if request.state.get(request.key).is_some() {
        return Err(messages.already_exists());
    }
    if let Some(refusal) = messages.malformed(kind, spec) {
        return Err(refusal);
    }
    let (own, shared) = guard::split(kind, spec);
    let mut shared_spec = spec.clone();
    shared_spec.set_config(&shared);
    // What the system chooses, such as the architecture of an image, decides which members can take it.
    let spec = complete(request, kind, &shared_spec, rng)?;
    let chosen = chosen_members(request, kind, &spec, target)?;
    guard::require_reachable(request, &chosen)?;
    let placements = chosen.into_iter().map(|member| (member, own.clone())).collect_map();
    create_live(request, kind, spec, placements)
}

fn chosen_members(
    request: &ApiRequest<'_>,
    kind: &dyn Kind,
    spec: &Spec,
    target: Option<&MemberName>,
) -> Result<Vec<MemberName>, Refusal> {
    let members = request.members();
    let cluster =
        SchedulerInput { state: request.state, members: &members, liveness: request.liveness, here: request.here };
    let placing = scheduler::Request {
        policy: kind.placement_policy(),
        named: target.or(request.key.location.as_ref()).into_iter().cloned().collect(),
        stored: None,
        requirements: kind.requirements(request.key, spec, request.state),
    };
    let candidates = scheduler::candidates(&request.key.kind, cluster, &Load::default());
    let chosen = scheduler::choose(&placing, &candidates)
        .map_err(|reason| Refusal::new(400, format!("{} cannot be placed: {reason}", request.key)))?;
    Ok(chosen.into_iter().collect())
}

fn finalize(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    shared_spec: &Spec,
    own: &Config,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    let messages = Messages::of(kind, request.key);
    if let Some(name) = own.keys().next() {
        return Err(messages.member_key_at_create(name));
    }
    let members = request.members();
    let Some(stored) = request.state.get(request.key) else {
        if guard::has_member_keys(kind, shared_spec) {
            return Err(messages.not_pending());
        }
        guard::require_reachable(request, &members)?;
        let placements = members.into_iter().map(|member| (member, Config::default())).collect_map();
        return go_live(request, kind, shared_spec, placements, rng);
    };
    let (requested, existing) = (variant(shared_spec), variant(&stored.spec));
    if !requested.is_empty() && requested != existing {
        return Err(messages.other_variant_at_create(&requested, &existing));
    }
    require_definitions(request, &messages, stored)?;
    let placements = stored.member_configs();
    if stored.phase != Phase::Pending {
        // The global configuration is fixed by now, so the request can only retry the failed members.
        if !shared_spec.config().is_empty() {
            return Err(messages.partially_created());
        }
        guard::require_reachable(request, &members)?;
        return Ok(request.command(vec![request.put(kind, Stage::Live, stored.spec.clone(), placements)], Vec::new()));
    }
    guard::require_reachable(request, &members)?;
    go_live(request, kind, &overlaid(&stored.spec, shared_spec), placements, rng)
}

fn require_definitions(request: &ApiRequest<'_>, messages: &Messages<'_>, stored: &Object) -> Result<(), Refusal> {
    let mut missing = request.members();
    missing.retain(|member| !stored.placements.contains_key(member));
    if missing.is_empty() { Ok(()) } else { Err(messages.not_defined_on(&missing)) }
}

// The fields of the definition, overlaid with those of the create request.
fn overlaid(stored: &Spec, shared_spec: &Spec) -> Spec {
    let mut spec = stored.clone();
    let config = stored.config().overlaid(&shared_spec.config());
    let declared = shared_spec.0.iter().filter(|(_, value)| value.as_str() != Some(""));
    spec.0.extend(declared.map(|(field, value)| (field.clone(), value.clone())));
    spec.set_config(&config);
    spec
}

fn go_live(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    spec: &Spec,
    placements: BTreeMap<MemberName, Config>,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    create_live(request, kind, complete(request, kind, spec, rng)?, placements)
}

/// Creates an object in which nothing is left to be chosen.
fn create_live(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    spec: Spec,
    placements: BTreeMap<MemberName, Config>,
) -> Result<Command, Refusal> {
    guard::validate(request, kind, &spec, &placements)?;
    let relied_upon = guard::references(request, None, &spec)?;
    guard::accept(restrict(request.key, &spec, request.state, &BTreeMap::new()))?;
    newly_set::refuse(request, &spec, &placements)?;
    // Nobody comes back to a request: what would only keep a declared object waiting is refused.
    let missing = kind.check_with_others(request.key, &spec, &mut &*request.state).into_iter();
    guard::accept(missing.map(|problem| Problem { severity: Severity::Error, ..problem }).collect())?;
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, placements)], relied_upon))
}

fn complete(request: &ApiRequest<'_>, kind: &dyn Kind, spec: &Spec, rng: &mut dyn Rng) -> Result<Spec, Refusal> {
    let stored = request.state.get(request.key);
    let (held, applied) = (stored.map(|object| &object.spec), stored.and_then(|object| object.applied.as_ref()));
    let mut spec = kind.normalise(spec, held).map_err(|problem| Refusal::new(400, problem.message))?;
    kind.complete(&mut spec, &mut Completion { key: request.key, held, applied, around: &mut &*request.state, rng });
    Ok(spec)
}

fn record(
    request: &ApiRequest<'_>,
    kind: &'static dyn Kind,
    spec: &Spec,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    if request.state.get(request.key).is_some() {
        return Err(Messages::of(kind, request.key).already_exists());
    }
    let mut relied_upon = guard::references(request, None, spec)?;
    let mut requested = spec.clone();
    let spec = complete(request, kind, spec, rng)?;
    guard::validate(request, kind, &spec, &BTreeMap::new())?;
    guard::accept(restrict(request.key, &spec, request.state, &BTreeMap::new()))?;
    relied_upon.extend(holding::target(request, &spec)?);
    requested.set_config(&spec.config());
    let mut changes = vec![request.put(kind, Stage::Live, spec, BTreeMap::new())];
    changes.extend(companions::gained(request, &requested));
    Ok(request.command(changes, relied_upon))
}

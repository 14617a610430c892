//! The first phase of LXD's creation: the definition for one member.

use std::collections::BTreeMap;

use super::messages::Messages;
use super::{ApiRequest, Refusal, guard, newly_set};
use seedbed_kinds::variant;
use seedbed_model::{Command, Config, MemberName, Phase, Spec, Stage};

/// Defines an object on one member: `POST …?target=NAME`. No host is changed.
///
/// # Errors
/// LXD's refusals; see `messages`.
pub fn define(request: &ApiRequest<'_>, spec: &Spec, target: &MemberName) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    if let Some(refusal) = messages.malformed(kind, spec) {
        return Err(refusal);
    }
    guard::require_member(request, target)?;
    if !guard::has_two_phases(kind) || !guard::has_member_keys(kind, spec) {
        return Err(messages.without_member_keys(kind, spec));
    }
    let mut own = spec.config();
    own.retain(|_, value| !value.is_empty());
    if let Some(name) = own.keys().find(|name| !guard::may_differ(kind, spec, name)) {
        return Err(messages.global_key_at_define(name));
    }
    let mut placements: BTreeMap<MemberName, Config> = BTreeMap::new();
    let mut shared = spec.clone();
    shared.set_config(&Config::default());
    if let Some(stored) = request.state.get(request.key) {
        if stored.phase != Phase::Pending {
            return Err(messages.not_in_pending_state());
        }
        if variant(&stored.spec) != variant(spec) && !variant(spec).is_empty() {
            return Err(messages.other_variant_at_define());
        }
        if stored.placements.contains_key(target) {
            return Err(messages.defined_twice(target));
        }
        shared = stored.spec.clone();
        placements.extend(stored.member_configs());
    }
    let held = request.state.get(request.key).map(|object| &object.spec);
    let shared = kind.normalise(&shared, held).map_err(|problem| Refusal::new(400, problem.message))?;
    placements.insert(target.clone(), own);
    guard::validate(request, kind, &shared, &placements)?;
    newly_set::refuse(request, &shared, &placements)?;
    Ok(request.command(vec![request.put(kind, Stage::Define, shared, placements)], Vec::new()))
}

//! Checks that several requests share.

use std::collections::BTreeMap;

use super::messages::Messages;
use super::{ApiRequest, Refusal};
use crate::diff::implied::stored_features;
use crate::impact::liveness::offline;
use crate::rules::references;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::key_table::{self, KeyScope};
use seedbed_kinds::{self as kinds, Kind, Problem, Resource as _, effective_key};
use seedbed_model::{Config, Key, MemberName, Object, Phase, PlacementPolicy, Severity, Spec, suggest};

/// The kind of the object.
pub fn kind_of(key: &Key) -> Result<&'static dyn Kind, Refusal> {
    let unknown = || Refusal::new(404, format!("There is no kind `{}`", key.kind));
    kinds::of(key).ok_or_else(unknown)
}

/// Whether the request involves more than one member.
pub fn is_spread(request: &ApiRequest<'_>) -> bool {
    request.members().len() > 1
}

/// Whether objects of this kind are created in two phases. Records and kinds without an actuator are not.
pub fn has_two_phases(kind: &dyn Kind) -> bool {
    kind.placement_policy() == PlacementPolicy::Everywhere && kind.actuator().is_some()
}

pub fn require_member(request: &ApiRequest<'_>, target: &MemberName) -> Result<(), Refusal> {
    let is_known = request.members().contains(target);
    is_known.then_some(()).ok_or_else(|| Refusal::new(404, "Cluster member not found"))
}

/// Refuses the request when one of `members` is offline.
pub fn require_reachable(request: &ApiRequest<'_>, members: &[MemberName]) -> Result<(), Refusal> {
    let silent = offline(members, request.here, request.liveness);
    let Some(first) = silent.first() else { return Ok(()) };
    let record = request.state.get(&Key::member(&first.member));
    let address = record.map_or(first.member.as_str(), |record| match record.spec.text("address") {
        "" => first.member.as_str(),
        address => address,
    });
    let names: Vec<&str> = silent.iter().map(|silent| silent.member.as_str()).collect();
    let since = first.silent_ms.map_or_else(String::new, |ms| format!(" (silent for {} s)", ms / 1000));
    Err(Refusal::new(503, format!("peer node {address} is down")).hinting(format!(
        "nothing was changed; bring {}{since} back and try again. Only if it is OFFLINE and permanently lost: {}",
        names.join(", "),
        suggest!("cluster remove {} --force", first.member)
    )))
}

/// Refuses the request when the member that has the object is offline. Nothing helps but to wait for it: what it has may
/// still run there.
pub fn require_its_member(request: &ApiRequest<'_>, stored: &Object) -> Result<(), Refusal> {
    let members: Vec<MemberName> = stored.assigned().map(|(member, _)| member.clone()).collect();
    require_reachable(request, &members).map_err(|refusal| {
        let names: Vec<&str> = members.iter().map(MemberName::as_str).collect();
        let hint = format!("{} is on {}: try again when it is back", request.key, names.join(", "));
        Refusal { hint: Some(hint), ..refusal }
    })
}

/// An object of which something is asked that only its member can do, with its kind.
///
/// # Errors
/// When there is no such object, when it is being removed, and when its member does not answer or has left the cluster
/// with it.
pub fn at_its_member<'a>(request: &ApiRequest<'a>) -> Result<(&'static dyn Kind, &'a Object), Refusal> {
    let kind = kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    let stored = request.state.get(request.key).ok_or_else(|| messages.not_found())?;
    if stored.phase == Phase::Deleting {
        return Err(messages.being_removed());
    }
    if let Some(text) = stored.recovery_hint() {
        return Err(Refusal::new(409, text));
    }
    if stored.is_lost() {
        let text = format!("{} is lost: its member has left the cluster with it", request.key);
        return Err(Refusal::new(409, text).hinting("delete it, or place it again in a manifest"));
    }
    require_its_member(request, stored)?;
    Ok((kind, stored))
}

/// Splits a configuration into member-specific keys and shared ones. Unknown keys stay with the shared ones. Empty
/// values are left out, because they unset a key.
pub fn split(kind: &dyn Kind, spec: &Spec) -> (Config, Config) {
    let entities = kind.entities(spec);
    let name = kind.words().kind;
    let set = spec.config().0.into_iter().filter(|(_, value)| !value.is_empty());
    set.partition(|(key, _)| kinds::is_member_specific(name, &entities, key)).into_configs()
}

trait IntoConfigs {
    fn into_configs(self) -> (Config, Config);
}

impl IntoConfigs for (BTreeMap<String, String>, BTreeMap<String, String>) {
    fn into_configs(self) -> (Config, Config) {
        (Config(self.0), Config(self.1))
    }
}

/// Whether a key may differ between members.
pub fn may_differ(kind: &dyn Kind, spec: &Spec, name: &str) -> bool {
    let info = key_table::lookup_any(&kind.entities(spec), name);
    info.is_some_and(|info| info.scope != KeyScope::Global)
}

/// Whether objects of this variant have member-specific keys. Networks of the type ovn have none.
pub fn has_member_keys(kind: &dyn Kind, spec: &Spec) -> bool {
    let entities = kind.entities(spec);
    entities.iter().flat_map(|entity| key_table::keys_of(entity)).any(|info| info.scope == KeyScope::Member)
}

/// Refuses an object that its kind finds invalid, except in fields that a newer version has stored.
pub fn validate(
    request: &ApiRequest<'_>,
    kind: &dyn Kind,
    spec: &Spec,
    placements: &BTreeMap<MemberName, Config>,
) -> Result<(), Refusal> {
    validate_as(request, kind, request.key, spec, placements)
}

/// The same check under another key.
pub fn validate_as(
    request: &ApiRequest<'_>,
    kind: &dyn Kind,
    key: &Key,
    spec: &Spec,
    placements: &BTreeMap<MemberName, Config>,
) -> Result<(), Refusal> {
    let problems = kinds::check(kind, key, spec, placements, &Config::default());
    accept(kinds::unless_held(problems, spec, request.state.get(request.key).map(|object| &object.spec)))
}

/// Refuses the request when there are errors among the problems.
pub fn accept(problems: Vec<Problem>) -> Result<(), Refusal> {
    let errors: Vec<Problem> = problems.into_iter().filter(|problem| problem.severity == Severity::Error).collect();
    if errors.is_empty() {
        return Ok(());
    }
    let texts: Vec<&str> = errors.iter().map(|problem| problem.message.as_str()).collect();
    let hints: Vec<&str> = errors.iter().flat_map(|p| p.note.iter().chain(&p.help)).map(String::as_str).collect();
    let refusal = Refusal::new(400, texts.join("; "));
    Err(if hints.is_empty() { refusal } else { refusal.hinting(hints.join("; ")) })
}

/// Refuses the request unless every referenced object exists and referenced pools and networks are created. References
/// that `old` has already are not checked again, so a profile can be changed while one of its pools has failed.
pub fn references(request: &ApiRequest<'_>, old: Option<&Spec>, spec: &Spec) -> Result<Vec<Key>, Refusal> {
    let before: Vec<Key> =
        old.into_iter().flat_map(|old| references::needs(request.key, old)).map(|need| need.key).collect();
    let project = Project::key(request.key.project.as_str());
    let mut relied_upon = Vec::new();
    if !request.key.project.is_default() {
        if request.state.get(&project).is_none() {
            return Err(Refusal::new(404, "Project not found"));
        }
        // The features of the project decide in which project the object is stored.
        relied_upon.push(project);
    }
    for need in references::needs(request.key, spec).into_iter().filter(|need| !before.contains(&need.key)) {
        let target = effective_key(&need.key, |project| stored_features(project, request.state));
        let kind = kind_of(&target)?;
        match request.state.get(&target) {
            // Nobody removes a volume while somebody begins to use it, whichever member has it.
            None if kinds::is_local(&target) => relied_upon.extend(references::meant(&target, request.state)),
            None if need.strength == kinds::Strength::IfManaged => continue,
            None => {
                let missing = Messages::of(kind, &target).not_found();
                let place = need.path.join(".");
                return Err(missing.hinting(format!("{place} names {target}, which does not exist: create it first")));
            }
            Some(object) if object.phase != Phase::Created => {
                return Err(Messages::of(kind, &target).not_fully_created());
            }
            Some(_) => relied_upon.push(target),
        }
    }
    Ok(relied_upon)
}

//! The permissions of a source: what an administrator has granted to it, and what only users may change.

use super::ownership;
use crate::context::{HostedBy, Mode, PlanInput};
use crate::diff::implied::{features, stored_features};
use seedbed_kinds::certificate::{is_certificate, is_for_plans};
use seedbed_kinds::host_access::{self, HostAccess};
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::tables::grant;
use seedbed_kinds::{self as kinds, Kind, Problem, Resource as _};
use seedbed_model::{ApplyMode, Code, Declared, Finding, Key, Spec, suggest};

/// Everything in a declared object that exceeds the grant of this plan's source.
pub fn ungranted(key: &Key, declared: &Declared, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || without_dormant(grant::required_grants(key, declared), key, &declared.spec, input))
}

/// The same for what only shows in the object as the plan would store it: its devices, those that it begins to inherit, and
/// restrictions that it loses.
pub fn ungranted_effects(key: &Key, declared: &Declared, planned: &Spec, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || {
        let stored = input.state.get(key).map(|object| &object.spec);
        let mut problems = grant::host_devices(&declared.spec, planned);
        let own = through_networks(key, planned, input).filter(|access| access.value_in(&declared.spec).is_some());
        problems.extend(own.map(|access| access.refusal(None)));
        let mut problems = without_dormant(problems, key, planned, input);
        let is_declarative = ownership::mode(declared, input.context.mode) == Mode::Declarative;
        // A value that stays without a declaration would count as a person's, and take effect.
        let stays = |it: &&HostAccess| {
            is_declarative && it.value_in(planned).is_some() && it.value_in(&declared.spec).is_none()
        };
        problems.extend(withheld(key, input).iter().filter(stays).map(|access| access.refusal(None)));
        if let Some((old, new)) = stored.map(|stored| (stored.config(), planned.config())) {
            problems.extend(grant::loosened(&old, &new));
            problems.extend(grant::dropped_safeguards(&old, &new));
        }
        let ends_merge =
            is_declarative && input.state.get(key).is_some_and(|it| it.management.apply == ApplyMode::Merge);
        let known = stored.filter(|_| !ends_merge).map(|stored| kinds::references(key, stored)).unwrap_or_default();
        for named in kinds::references(key, planned).difference(&known) {
            let after =
                kinds::effective_key(named, |name| features(name, input.wanted, input.state, input.context.mode));
            // A project that is held stays as it is, whatever the plan declares.
            let as_stored = stored_features(&named.project, input.state);
            let before = as_stored.map(|config| kinds::effective_key(named, |_| Some(config.clone())));
            let possible = before.iter().filter(|before| **before != after).chain([&after]);
            for used in possible.filter_map(|key| input.state.get(key)) {
                problems.extend(grant::inherited_devices(&used.key, &used.spec));
                problems.extend(through_networks(&used.key, &used.spec, input).map(|it| it.refusal(Some(&used.key))));
            }
        }
        problems
    })
}

/// A warning for each declared value that is stored already, and has no effect without the grant.
pub fn dormant_notes(input: &PlanInput<'_>) -> Vec<Finding> {
    let Some(source) = ungranted_source(input) else { return Vec::new() };
    let mut notes = Vec::new();
    for (key, declared) in input.wanted {
        notes.extend(dormant(key, &declared.spec, input).iter().map(|access| {
            let text =
                format!("{} of {key} is stored, but is not used while the source lacks the grant", access.shown());
            Code::MissingGrant.warning(text).at(declared.place(&access.path())).helping(grant_hint(source))
        }));
    }
    notes
}

/// A source may repeat a value that an earlier release has stored for it. The members withhold the access.
fn dormant(key: &Key, new: &Spec, input: &PlanInput<'_>) -> Vec<HostAccess> {
    let Some(stored) = input.state.get(key).filter(|_| input.hosts == HostedBy::Seedbed) else { return Vec::new() };
    let mut all = withheld(key, input);
    all.retain(|access| !access.was_always_checked && access.value_in(new) == access.value_in(&stored.spec));
    all
}

fn without_dormant(mut problems: Vec<Problem>, key: &Key, new: &Spec, input: &PlanInput<'_>) -> Vec<Problem> {
    problems.retain(|problem| dormant(key, new, input).iter().all(|access| problem.path != access.path()));
    problems
}

/// The access that the source of this plan has stored in an object, and has no grant for.
fn withheld(key: &Key, input: &PlanInput<'_>) -> Vec<HostAccess> {
    let owned = input.state.get(key).filter(|stored| stored.management.source.as_deref() == input.context.source());
    let Some((stored, source)) = owned.zip(input.context.source()) else { return Vec::new() };
    host_access::withheld_in(stored, input.state.get(&SourceKind::key(source)), &|network| is_physical(network, input))
}

fn through_networks(key: &Key, spec: &Spec, input: &PlanInput<'_>) -> impl Iterator<Item = HostAccess> {
    let all = host_access::of(key, spec, &|network| is_physical(network, input));
    all.into_iter().filter(|access| access.is_through_network)
}

fn is_physical(network: &Key, input: &PlanInput<'_>) -> bool {
    let key = kinds::effective_key(network, |name| features(name, input.wanted, input.state, input.context.mode));
    let stored = input.state.get(&key).map(|stored| &stored.spec);
    stored.or_else(|| Some(&input.wanted.get(&key)?.spec)).is_some_and(host_access::is_physical)
}

fn ungranted_source<'a>(input: &PlanInput<'a>) -> Option<&'a str> {
    input.context.source().filter(|source| host_access::ungranted(input.state.get(&SourceKind::key(source))).is_some())
}

fn grant_hint(source: &str) -> String {
    format!("to give everyone who may change {source} root access: {}", suggest!("source set {} --allow-raw", source))
}

fn unless_granted(input: &PlanInput<'_>, required: impl FnOnce() -> Vec<Problem>) -> Vec<Problem> {
    let Some(source) = ungranted_source(input) else { return Vec::new() };
    required().into_iter().map(|problem| problem.helping(grant_hint(source))).collect()
}

/// The reasons why no source may change the object in this way; empty when a user applies the plan.
pub fn reserved_for_users(kind: &dyn Kind, key: &Key, spec: &Spec, input: &PlanInput<'_>) -> Vec<Problem> {
    if input.context.source().is_none() {
        return Vec::new();
    }
    let mut problems = kind.beyond_sources(input.state.get(key).map(|object| &object.spec), spec);
    if input.hosts == HostedBy::Seedbed && is_certificate(key) && !is_for_plans(key, spec) {
        let text = "on a Seedbed cluster, a source or a site can trust only certificates of the type `plan`";
        let help = format!("move the entry into a file of its own, and run: {}", suggest!("apply FILE"));
        problems.push(Problem::in_value(Code::MissingGrant, &[], text).helping(help));
    }
    problems
}

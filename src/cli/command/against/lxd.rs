//! Compares a manifest with a running LXD or Incus: missing extensions, existing objects, and changes that it refuses.
//!
//! The answers of the server are converted to a state of Seedbed, and the manifest is planned against it. Only the
//! refusals of that plan count, and only those that LXD has too.

use std::collections::BTreeMap;

use serde_json::Value;

use super::extensions::{Info, ServerExtensions, extensions_of_members, lacking, listed};
use super::{Comparison, merge_findings, product};
use seedbed_api::paths;
use seedbed_client::{Client, ClientError};
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::capability;
use seedbed_kinds::tables::dialect::Product;
use seedbed_kinds::{self as kinds, Kind, Resource as _, Routes, Scope};
use seedbed_model::{
    Assignment, ClusterState, Condition, Config, Desired, Finding, Generation, Key, Liveness, MemberName, Object,
    Phase, Placement, PlacementPhase, ProjectName, Severity, Spec,
};
use seedbed_plan::{Context, Mode, plan};
use seedbed_service::SystemRng;
use seedbed_terminal::input::{Input, plural};

/// A manifest of Seedbed has keys for each member, a preseed of LXD only those of the member that reads it.
const WITHOUT_MEMBER: &str = "SB064";

/// The answers of the server.
#[derive(Debug, Default)]
struct Answers {
    /// The names of the members; without a cluster, the name of the server.
    members: Vec<String>,
    /// Lists of objects, each with its kind and project.
    lists: Vec<(&'static str, String, Value)>,
    /// Pools and networks as each member has them, with its own keys: kind, name, member.
    own: Vec<(&'static str, String, String, Value)>,
}

/// Queries the server, and compares the manifest with it.
pub async fn query(client: &Client, info: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let product = product::of(info);
    let server = Info { product: product.map_or_else(String::new, named), ..info.clone() };
    if let Some(product) = product {
        product::apply_rules(input, &server, product);
    }
    let comparison = compare(client, &server, input).await?;
    // Errors of the product concern single objects, so the valid ones are counted by the places of all errors.
    let findings = [&input.loaded.findings[..], &comparison.findings].concat();
    input.loaded.counts.valid = product::valid(input.loaded.counts.objects, &findings);
    Ok(comparison)
}

fn named(product: Product) -> String {
    if product == Product::Incus { "incus" } else { "lxd" }.to_owned()
}

async fn compare(client: &Client, info: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let mut findings = Vec::new();
    let is_whole = is_readable(input);
    if !info.is_trusted {
        if is_whole {
            findings = missing(input, &[of_server(info)]);
        }
        let server = format!("{}, as an untrusted client: only its extensions", info.display_name());
        return Ok(Comparison { server, is_whole, findings });
    }
    let answers = answers(client, info).await?;
    if has_root(&answers) {
        input.loaded.findings.retain(|finding| finding.code != "SB116");
    }
    let state = state(&answers);
    let objects = state.objects.len() - answers.members.len();
    let server =
        format!("{}, {}, {}", info.display_name(), plural(answers.members.len(), "member"), plural(objects, "object"));
    if is_whole {
        let (known, unanswered) = if info.is_clustered {
            let members: Vec<_> = answers.members.iter().map(|name| (name.clone(), String::new())).collect();
            extensions_of_members(client, info, &members).await
        } else {
            (vec![of_server(info)], Vec::new())
        };
        findings.extend(unanswered.iter().map(|name| unknown_keys(name)));
        findings.extend(missing(input, &known));
        // Taken, not cloned: it may be large, and is not used afterwards.
        let desired = std::mem::take(&mut input.loaded.desired);
        let known: Vec<_> = findings.iter().map(|finding: &Finding| finding.place.clone()).collect();
        findings.extend(impossible(&desired, info, &answers).into_iter().filter(|more| !known.contains(&more.place)));
        let refused = refusals(desired, &state, info);
        merge_findings(input, refused);
    }
    Ok(Comparison { server, is_whole, findings })
}

// The member's own keys are unknown too, which the plan takes for unset.
fn unknown_keys(member: &str) -> Finding {
    let text = format!("{member} does not answer: its supported keys and its own configuration are unknown");
    Finding { severity: Severity::Note, ..Finding::warning("SB068", text) }
        .helping(format!("validate again when {member} answers"))
}

// The server merges devices into a stored profile, so a manifest need not repeat the root disk of `default`.
fn has_root(answers: &Answers) -> bool {
    let is_root = |device: &Value| device["type"] == "disk" && device["path"] == "/";
    let mut of_default =
        answers.lists.iter().filter(|(kind, project, _)| *kind == Profile::KIND && project == ProjectName::DEFAULT);
    of_default.any(|(_, _, list)| {
        let mut found = items(list).filter(|profile| profile["name"] == "default");
        found.any(|profile| profile["devices"].as_object().is_some_and(|devices| devices.values().any(is_root)))
    })
}

// A manifest that the product refuses is readable all the same.
fn is_readable(input: &Input) -> bool {
    let findings = &input.loaded.findings;
    !findings.iter().any(|finding| finding.is_error() && !product::is_product_rule(finding))
}

fn missing(input: &Input, servers: &[ServerExtensions]) -> Vec<Finding> {
    let mut findings = lacking(&input.loaded.desired, servers, Severity::Error);
    let refused = product::refused(&input.loaded.findings);
    findings.retain(|finding| product::at(finding).is_none_or(|place| !refused.contains(&place)));
    findings
}

fn of_server(info: &Info) -> ServerExtensions {
    ServerExtensions { name: info.display_name(), extensions: info.extensions.clone(), is_seedbed: false }
}

async fn answers(client: &Client, info: &Info) -> Result<Answers, ClientError> {
    let mut answers = Answers::default();
    if info.is_clustered {
        let members: Value = client.get(&format!("{}?recursion=1", paths::MEMBERS)).await?;
        answers.members = items(&members).map(|member| text(member, "server_name")).collect();
    } else {
        answers.members = vec![info.name.clone()];
    }
    let list =
        |collection: &str, project: &str| format!("/1.0/{collection}?recursion=1&project={}", paths::escape(project));
    let projects: Value = client.get(&list(Project::WORDS.collection, ProjectName::DEFAULT)).await?;
    for kind in listed_kinds() {
        for project in items(&projects).filter(|project| has_own(kind, project)) {
            let name = text(project, "name");
            let found = client.get(&list(kind.words().collection, &name)).await?;
            answers.lists.push((kind.words().kind, name, found));
        }
    }
    if info.is_clustered {
        own_keys(client, &mut answers).await?;
    }
    Ok(answers)
}

/// The kinds whose objects another server lists.
fn listed_kinds() -> impl Iterator<Item = &'static dyn Kind> {
    let is_listed = |kind: &&dyn Kind| {
        let handling = kind.handling();
        handling.in_lxd && handling.routes == Routes::Generic && !kind.words().collection.is_empty()
    };
    kinds::all().iter().copied().filter(is_listed)
}

/// Whether a project has its own objects of a kind. The objects of the whole cluster are in the default project.
fn has_own(kind: &dyn Kind, project: &Value) -> bool {
    match kind.scope() {
        Scope::Cluster => project["name"] == ProjectName::DEFAULT,
        Scope::Project { feature } => project["config"][feature] == "true",
    }
}

async fn own_keys(client: &Client, answers: &mut Answers) -> Result<(), ClientError> {
    for words in listed_kinds().filter(|kind| kind.actuator().is_some()).map(|kind| kind.words()) {
        let (kind, collection) = (words.kind, words.collection);
        let lists = answers.lists.iter().filter(|(of, project, _)| *of == kind && project == ProjectName::DEFAULT);
        let names: Vec<String> = lists
            .flat_map(|(_, _, list)| items(list))
            .filter(|item| is_managed(item))
            .map(|item| text(item, "name"))
            .collect();
        for name in names {
            for member in &answers.members {
                let path = format!("/1.0/{collection}/{}?target={}", paths::escape(&name), paths::escape(member));
                // An offline member does not report its own keys; the shared ones are known.
                if let Ok(own) = client.get(&path).await {
                    answers.own.push((kind, name.clone(), member.clone(), own));
                }
            }
        }
    }
    Ok(())
}

/// Converts the answers to a state of Seedbed.
fn state(answers: &Answers) -> ClusterState {
    let mut state = ClusterState::default();
    for member in &answers.members {
        let key = Key::member(&MemberName(member.clone()));
        state.objects.insert(key.clone(), object(key, Spec::default(), BTreeMap::new()));
    }
    for (kind, project, list) in &answers.lists {
        for item in items(list).filter(|item| is_managed(item)) {
            let key = key(kind, project, item);
            let mut spec = spec(kind, item);
            let (shared, own) = split(kind, &key.name, &spec);
            spec.set_config(&shared);
            let placed =
                kinds::find(kind).is_some_and(|kind| kind.placement_policy() != seedbed_model::PlacementPolicy::Record);
            let members = answers.members.iter().filter(|_| placed);
            let placements =
                members.map(|member| (MemberName(member.clone()), placement(answers, kind, item, member, &own)));
            let placements = placements.collect();
            state.objects.insert(key.clone(), object(key, spec, placements));
        }
    }
    state
}

fn key(kind: &str, project: &str, item: &Value) -> Key {
    match kinds::find(kind).map(Kind::scope) {
        Some(Scope::Project { .. }) => Key::in_project(kind, &project.into(), &text(item, "name")),
        Some(Scope::Cluster) | None => Key::new(kind, &text(item, "name")),
    }
}

fn object(key: Key, spec: Spec, placements: BTreeMap<MemberName, Placement>) -> Object {
    let placement_policy =
        kinds::of(&key).map_or(seedbed_model::PlacementPolicy::Record, |kind| kind.placement_policy());
    Object {
        uid: seedbed_model::Revision(1),
        generation: Generation(1),
        phase: Phase::Created,
        placement_policy,
        spec,
        placements,
        ..Object::blank(key)
    }
}

// Only the fields that the kind declares. LXD adds others for its own use.
fn spec(kind: &str, item: &Value) -> Spec {
    let fields = kinds::find(kind).map(Kind::fields).unwrap_or_default();
    let Some(item) = item.as_object() else {
        return Spec::default();
    };
    let own = item.iter().filter(|(field, value)| fields.contains(field) && !value.is_null());
    Spec(own.map(|(field, value)| (field.clone(), value.clone())).collect())
}

fn split(kind: &str, name: &str, spec: &Spec) -> (Config, Config) {
    let entities = kinds::find(kind).map(|kind| kind.entities(spec)).unwrap_or_default();
    let is_own = |key: &str| kinds::is_member_specific(kind, &entities, key);
    let (mut shared, mut own) = (Config::default(), Config::default());
    for (key, value) in spec.config_entries() {
        // LXD keeps what a member was given, and what it has worked out, in keys of its own.
        let part = if is_own(key) || key.starts_with("volatile.") { &mut own } else { &mut shared };
        part.insert(key.to_owned(), value.to_owned());
    }
    (shared, kinds::find(kind).map(|kind| kind.declared_config(name, &own)).unwrap_or_default())
}

fn placement(answers: &Answers, kind: &str, item: &Value, member: &str, own: &Config) -> Placement {
    let name = text(item, "name");
    let reported = answers.own.iter().find(|(of, object, at, _)| *of == kind && *object == name && at == member);
    let config = match reported {
        Some((_, _, _, item)) => split(kind, &name, &spec(kind, item)).1,
        None if answers.members.len() == 1 => own.clone(),
        None => Config::default(),
    };
    Placement {
        assignment: Assignment::Assigned,
        config,
        phase: PlacementPhase::Created,
        observed: Generation(1),
        applied_generation: Generation(1),
        inputs: String::new(),
        condition: Condition::ready(Default::default()),
    }
}

fn refusals(mut desired: Desired, state: &ClusterState, info: &Info) -> Vec<Finding> {
    let here = MemberName(info.name.clone());
    let context = Context { here: &here, liveness: &Liveness::default(), mode: Mode::Merge, sync_policy: None };
    // Only the kinds that the server lists are planned: a manifest may make members, and the server configuration is
    // accepted as it is.
    desired.objects.retain(|key, _| listed_kinds().any(|kind| kind.words().kind == key.kind.as_str()));
    let findings = plan(&desired, state, &context, &mut SystemRng).err().unwrap_or_default();
    findings
        .into_iter()
        .filter(|finding| !(finding.code == WITHOUT_MEMBER || capability::is_about_seedbed(&finding.code)))
        .collect()
}

/// Findings for what this server cannot do, whatever its extensions are.
fn impossible(desired: &Desired, info: &Info, answers: &Answers) -> Vec<Finding> {
    let taken: Vec<String> = answers
        .lists
        .iter()
        .filter(|(kind, project, _)| *kind == Network::KIND && project == ProjectName::DEFAULT)
        .flat_map(|(_, _, list)| items(list))
        .filter(|item| !is_managed(item))
        .map(|item| text(item, "name"))
        .collect();
    let drivers: Vec<String> = info.drivers.iter().map(|driver| format!("`{driver}`")).collect();
    let mut findings = Vec::new();
    for (key, declared) in &desired.objects {
        let driver = declared.spec.text("driver");
        if key.kind.as_str() == StoragePool::KIND && !drivers.is_empty() && !info.drivers.contains(driver) {
            let text = format!("{key}: {} on {} cannot use the driver `{driver}`", info.display_name(), info.name);
            findings.push(
                Finding { place: Some(declared.place(&["driver"])), ..Finding::error("SB143", text) }
                    .helping(format!("it has {}; others need their tools on the host", listed(&drivers))),
            );
        }
        if key.kind.as_str() == Network::KIND && taken.contains(&key.name) {
            let text = format!(
                "{key}: the host of {} has an interface of this name, which {} does not manage",
                info.name,
                info.display_name()
            );
            findings.push(
                Finding { place: Some(declared.place(&["name"])), ..Finding::error("SB143", text) }
                    .helping("choose another name, or remove the interface"),
            );
        }
    }
    findings
}

fn is_managed(item: &Value) -> bool {
    item.get("managed").and_then(Value::as_bool).unwrap_or(true)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(item: &Value, field: &str) -> String {
    item[field].as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests;

//! The parts of manifests that a command does not put into force. An apply that leaves any is not called converged.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::session::Session;
use seedbed_api::paths::{MEMBERS, SERVER};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_manifest::{DeclaredCluster, Loaded};
use seedbed_model::{
    Code, Desired, Finding, Key, Leftover, LeftoverCause, Severity, is_same_address, plural, with_port,
};
use seedbed_plan::Plan;
use seedbed_target::Capability;
use seedbed_target_lxd::info::Info;

/// The findings for the parts that are not among the objects of a set, and that no plan therefore sees.
pub async fn findings(loaded: &Loaded, session: &Session) -> Vec<Finding> {
    let Some(section) = &loaded.cluster else { return Vec::new() };
    let how = match session.can(Capability::FormsFromManifests) {
        true => "to form or join a cluster, give each of `cluster.members` a `remote`",
        false => "to form or join a cluster, run there: seedbed init --preseed FILE",
    };
    // The plan reports a server that does not answer.
    let why = members(session).await.and_then(|members| difference(section, &loaded.desired, &members, how));
    let text = why.map(|why| format!("the `cluster:` section is not applied: {why}"));
    text.map(|text| Code::NotInForce.warning(text).at(section.at.clone())).into_iter().collect()
}

/// The members of the target; none if it is standalone.
async fn members(session: &Session) -> Option<Vec<Value>> {
    let client = session.client.with_timeout(crate::session::DETECTION_LIMIT);
    match Info::read(&client.get(SERVER).await.ok()?).is_clustered {
        true => client.get(&format!("{MEMBERS}?recursion=1")).await.ok(),
        false => Some(Vec::new()),
    }
}

/// How the target differs from the section. The plan itself compares `cluster.members`.
fn difference(section: &DeclaredCluster, desired: &Desired, members: &[Value], how: &str) -> Option<String> {
    if section.enabled == Some(false) {
        return (!members.is_empty()).then(|| "the server is in a cluster, and no apply removes a member".to_owned());
    }
    let forms = |(key, it): (&Key, &seedbed_model::Declared)| {
        key.kind.as_str() == Key::MEMBER && it.spec.0.contains_key(seedbed_manifest::MEMBER_REMOTE)
    };
    if members.is_empty() {
        let is_wanted = section.enabled == Some(true) || section.server_address.is_some();
        return (is_wanted && !desired.objects.iter().any(forms))
            .then(|| format!("the server stays standalone; {how}"));
    }
    let is_named = |it: &&Value| section.server_name.as_ref().is_none_or(|name| it["server_name"] == name.as_str());
    let url = section.server_address.as_ref().map(|address| format!("https://{}", with_port(address)));
    let has_address = |member: &Value| {
        let known = member["url"].as_str().unwrap_or_default().trim_start_matches("https://");
        section.server_address.as_ref().is_none_or(|address| is_same_address(address, known))
    };
    if !members.iter().filter(is_named).any(has_address) {
        let who: Vec<String> =
            section.server_name.iter().map(ToString::to_string).chain(url.map(|url| format!("at {url}"))).collect();
        return Some(format!("the cluster has no member {}; {how}", who.join(" ")));
    }
    let joins = section.cluster_address.is_some() || section.cluster_token.is_some();
    if joins && members.len() == 1 && section.members.is_empty() {
        return Some("the server has a cluster of its own, and joins no other".to_owned());
    }
    let mut given = section.member_config.iter().filter(|entry| !entry.value.is_empty());
    let unused = given.find(|entry| !desired.declares(&Key::new(&entry.entity, &entry.name)))?;
    Some(format!("only a join uses `member_config` for {}/{}, which is not declared", unused.entity, unused.name))
}

/// The notes of a plan about such parts. A Seedbed cluster takes up the members that join later by itself.
pub fn notes<'a>(plan: &'a Plan, session: &Session) -> Vec<&'a Finding> {
    let is_skipped = |it: &Finding| it.code == Code::MemberNotJoined || is_postponed(it);
    let catches_up = session.can(Capability::WorksInBackground);
    plan.notes.iter().filter(|note| note.code == Code::NotInForce || !catches_up && is_skipped(note)).collect()
}

/// What stands in place of "converged", if there are such notes, needed restarts, or objects that are not pruned.
pub fn remark(plan: &Plan, session: &Session) -> Option<String> {
    let restarts: BTreeSet<&Key> = plan.changes.iter().flat_map(|change| &change.restart_needed).collect();
    let held_back = plan.notes.iter().filter_map(Leftover::of).filter(|it| it.cause == LeftoverCause::HeldBack);
    let sentence = |count: usize, noun: &str, [of_one, of_many]: [&str; 2]| {
        (count > 0).then(|| format!("{} {}", plural(count, noun), if count == 1 { of_one } else { of_many }))
    };
    let parts = [
        sentence(
            notes(plan, session).len(),
            "part",
            ["of the manifests is not in force", "of the manifests are not in force"],
        ),
        sentence(restarts.len(), Instance::WORDS.spoken, ["needs a restart", "need a restart"]),
        sentence(held_back.count(), "object", ["is not pruned", "are not pruned"]),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| parts.join(", and "))
}

/// The same for the JSON of an apply.
pub fn add_to(result: &mut Value, plan: &Plan, session: &Session) {
    let notes = notes(plan, session);
    if !notes.is_empty() {
        result["not_in_force"] = serde_json::json!(notes);
    }
    if remark(plan, session).is_some() {
        result["status"]["converged"] = false.into();
    }
}

/// Whether a note says that an object is left out: its kind cannot be listed, or it needs a member that is silent or evacuated.
fn is_postponed(note: &Finding) -> bool {
    note.severity == Severity::Warning
        && Code::is_any(&note.code, &[Code::OtherVersion, Code::MemberStateUnknown, Code::Held])
}

/// The note about a change that waits until a member of an LXD or Incus answers.
pub fn awaited_member<'a>(plan: &'a Plan, session: &Session) -> Option<&'a Finding> {
    notes(plan, session).into_iter().find(|note| note.code == Code::MemberStateUnknown)
}

/// Whether an object is left out until a member answers or is restored.
pub fn waits_for_member(plan: &Plan, session: &Session) -> bool {
    notes(plan, session).iter().any(|note| is_postponed(note) && note.code != Code::OtherVersion)
}

/// Whether a declared object is left out of the plan.
pub fn skips_objects(plan: &Plan, session: &Session) -> bool {
    notes(plan, session).iter().any(|note| is_postponed(note))
}

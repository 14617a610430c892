//! The host check before a commit: all members that are online try the changes out, and nothing is stored that one of
//! them rejects.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::peers::fanout;
use crate::server::ServerCore;
use seedbed_api::{ApiError, internal};
use seedbed_host::RejectedSetting;
use seedbed_kinds::{self as kinds, Local};
use seedbed_model::{Change, Config, Key, MemberName, Phase, PlacementPolicy, Put, Revision, Spec, Stage};

/// The limit for each member, which runs a program for each object. A slower member reports the failure when it acts.
const LIMIT: Duration = Duration::from_secs(10);

/// An object as it is to be stored.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedObject {
    key: Key,
    uid: Revision,
    spec: Spec,
    placements: BTreeMap<MemberName, Config>,
}

/// Why a member's host rejects an object.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Rejection {
    key: Key,
    rejected: RejectedSetting,
}

/// Lets all members that are online try these changes out on their hosts.
///
/// # Errors
/// The changes that a host rejects, with its member.
pub async fn check(server: &ServerCore, changes: &[Change]) -> Result<(), ApiError> {
    let candidates: Vec<ProposedObject> = changes.iter().filter_map(|change| candidate(server, change)).collect();
    if candidates.is_empty() {
        return Ok(());
    }
    let here = async { Ok(check_here(server, &candidates).await) };
    let answers = fanout::post(server, internal::HOST_CHECK, json!(candidates), LIMIT, here).await?;
    verdict(server, answers.into_iter().map(|(member, found)| (member, found.unwrap_or_default())).collect())
}

/// The same for a standalone server that is about to become the member `name`.
///
/// # Errors
/// The changes that its host rejects.
pub async fn check_founder(server: &ServerCore, name: &MemberName, changes: &[Change]) -> Result<(), ApiError> {
    let mut candidates: Vec<ProposedObject> = changes.iter().filter_map(|change| candidate(server, change)).collect();
    for ProposedObject { placements, .. } in &mut candidates {
        let own = placements.remove(name);
        placements.extend(own.map(|config| (server.replica.node().name.clone(), config)));
    }
    verdict(server, vec![(name.clone(), check_here(server, &candidates).await)])
}

fn verdict(server: &ServerCore, answers: Vec<(MemberName, Vec<Rejection>)>) -> Result<(), ApiError> {
    let mut refused: BTreeMap<(Key, String), (RejectedSetting, Vec<MemberName>)> = BTreeMap::new();
    for (member, rejections) in answers {
        for Rejection { key, rejected } in rejections {
            let entry = refused.entry((key, rejected.to_string())).or_insert_with(|| (rejected, Vec::new()));
            entry.1.push(member.clone());
        }
    }
    let texts: Vec<String> =
        refused.iter().map(|((key, _), (rejected, members))| text_of(server, key, rejected, members)).collect();
    if texts.is_empty() { Ok(()) } else { Err(ApiError::bad_request(texts.join("; "))) }
}

fn candidate(server: &ServerCore, change: &Change) -> Option<ProposedObject> {
    let Change::Put(Put { key, placement_policy, stage, spec, placements, .. }) = change else { return None };
    let kind = kinds::of(key).filter(|_| *stage == Stage::Live && *placement_policy != PlacementPolicy::Record)?;
    let stored = server.replica.store().get(key).ok().flatten();
    let is_new = stored.as_ref().is_none_or(|stored| stored.phase == Phase::Pending);
    if !kind.needs_preflight(spec, placements, is_new) {
        return None;
    }
    // An object that is new has no identity yet: nothing on any host is its own.
    let uid = stored.map(|stored| stored.uid).unwrap_or_default();
    Some(ProposedObject { key: key.clone(), uid, spec: spec.clone(), placements: placements.clone() })
}

/// `raw.dnsmasq was not taken: dnsmasq on node1: bad option …. Nothing was changed; br1 serves as before on all
/// members.`
fn text_of(server: &ServerCore, key: &Key, rejected: &RejectedSetting, members: &[MemberName]) -> String {
    let names: Vec<&str> = members.iter().map(MemberName::as_str).collect();
    let RejectedSetting { setting, program, why, hint, .. } = rejected;
    let stored = server.replica.store().get(key).ok().flatten();
    let is_there = stored.is_some_and(|stored| stored.phase != Phase::Pending);
    let rest = if is_there { format!("; {} serves as before on all members", key.name) } else { String::new() };
    let (names, advice) = (names.join(", "), hint.as_ref().map(|hint| format!("; {hint}")).unwrap_or_default());
    match program {
        Some(program) => {
            format!("{setting} was rejected: {program} on {names}: {why}{advice}. Nothing was changed{rest}")
        }
        None => format!("{key} on {names}: {why} ({setting}){advice}. Nothing was changed{rest}"),
    }
}

/// Tries the changes out on this member's host, without changing anything, and returns those that it rejects.
pub async fn check_here(server: &ServerCore, candidates: &[ProposedObject]) -> Vec<Rejection> {
    let node = server.replica.node();
    let (me, store) = (&node.name, &node.store);
    let mut rejections = Vec::new();
    for ProposedObject { key, uid, spec, placements } in candidates {
        let Some(actuator) = kinds::of(key).and_then(kinds::Kind::actuator) else { continue };
        let Some(config) = placements.get(me).cloned() else { continue };
        let (key, spec) = (key.clone(), spec.clone());
        let inputs = kinds::inputs_of(actuator, (&key, &spec), me, |key| store.get(key)).unwrap_or_default();
        let (uid, member, known, declared) = (*uid, me.clone(), false, None);
        let wanted = Local { key: key.clone(), uid, member, spec, config, known, declared, inputs };
        let stored = store.get(&key).ok().flatten().filter(|stored| stored.uid == uid);
        let before = stored.filter(|stored| stored.phase != Phase::Pending).and_then(|stored| Local::of(&stored, me));
        match actuator.preflight(&server.services(), &wanted, before.as_ref()).await {
            Ok(Some(rejected)) => rejections.push(Rejection { key, rejected }),
            Ok(None) => {}
            // The check itself failed, not the change: the member reports it when it acts.
            Err(error) => tracing::debug!(%key, %error, "a change cannot be checked on this host"),
        }
    }
    rejections
}

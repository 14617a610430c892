//! What the hosts really have of one object. The members are asked when the page is read.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::timeout;

use crate::parts::text;
use crate::visit::{Visit, typed};
use seedbed_api::paths::{self, escape};
use seedbed_api::{DriftField, DriftReport, DriftRequest};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Declared, Desired, Key, MemberName};

/// A member that hangs must not hold up the page that is to show it.
pub const LIMIT: Duration = Duration::from_secs(10);

/// The drift of one object, or why it is not known.
pub async fn drift(visit: &Visit, key: &Key) -> Result<DriftReport, String> {
    if !visit.is_administrator() {
        return Err("that is for administrators".to_owned());
    }
    if visit.outdated.is_some() {
        return Err("the cluster cannot be queried now".to_owned());
    }
    let desired = Desired { objects: [(key.clone(), Declared::default())].into() };
    let request = DriftRequest { desired: Some(desired), source: None };
    match timeout(LIMIT, visit.post(paths::DRIFT, json!(request))).await {
        Ok(answer) => answer.and_then(typed::<DriftReport>).map_err(|error| error.message),
        Err(_) => Err("the members did not answer in time".to_owned()),
    }
}

/// How a member's host compares with what is stored. Only a member that has made the object is inspected.
pub fn verdict(report: &Result<DriftReport, String>, member: &MemberName, is_made: bool) -> Vec<String> {
    let report = match report {
        Ok(report) => report,
        Err(why) => return vec![format!("not inspected: {why}")],
    };
    if let Some(unknown) = report.unknown.iter().find(|unknown| unknown.member == *member && !unknown.is_of_object()) {
        return vec![format!("unknown: {}", unknown.why)];
    }
    let field = DriftField::Host(member.clone());
    match report.drift.iter().find(|item| item.field == field) {
        Some(item) => item.found_text().lines().map(str::to_owned).collect(),
        None if is_made => vec!["as stored".to_owned()],
        None => vec!["not as stored yet".to_owned()],
    }
}

/// What a member measures of an object; nothing for a kind without such figures, or when it does not tell.
pub async fn readings(visit: &Visit, key: &Key, member: &MemberName) -> Vec<String> {
    let (name, target, project) = (escape(&key.name), escape(member.as_str()), escape(key.project.as_str()));
    let path = match key.kind.as_str() {
        kind if kind == Instance::KIND => format!("/1.0/instances/{name}/state?project={project}"),
        kind if kind == Network::KIND => format!("/1.0/networks/{name}/state?project={project}&target={target}"),
        kind if kind == StoragePool::KIND => format!("/1.0/storage-pools/{name}/resources?target={target}"),
        _ => return Vec::new(),
    };
    match timeout(LIMIT, visit.get::<Value>(&path)).await {
        Ok(Ok(state)) => described(&state),
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}

fn described(state: &Value) -> Vec<String> {
    let mut lines = vec![text(state, "status").to_owned(), text(state, "state").to_owned()];
    lines.extend(addresses(state));
    lines.extend(state["mtu"].as_u64().map(|mtu| format!("MTU {mtu}")));
    if let (Some(used), Some(total)) = (state["space"]["used"].as_u64(), state["space"]["total"].as_u64()) {
        lines.push(format!("{} of {} MiB used", used >> 20, total >> 20));
    }
    lines.retain(|line| !line.is_empty());
    lines
}

/// The global addresses in the state of a network or of an instance.
pub fn addresses(state: &Value) -> Vec<String> {
    let interfaces = state["network"].as_object().into_iter().flat_map(|all| all.values()).chain([state]);
    let all = interfaces.filter_map(|interface| interface["addresses"].as_array()).flatten();
    all.filter(|it| text(it, "scope") == "global").map(|it| text(it, "address").to_owned()).collect()
}

//! The joiner's part of the preflight check: it tries out on its host what it would have to make.

use crate::cluster::agreement::CANNOT_JOIN;
use seedbed_api::ApiError;
use seedbed_api::joining::JoinPlacement;
use seedbed_host::{HostError, Lasting, MemberServices};
use seedbed_kinds::storage_pool::{StoragePool, joining};
use seedbed_kinds::{self as kinds, Inputs, Local, Resource};
use seedbed_model::{Code, Finding, MemberName, Spec};

/// Everything that the host lacks. Nothing is changed.
pub async fn check(member: &MemberServices, me: &MemberName, placements: &[JoinPlacement]) -> Vec<Finding> {
    let (mut findings, mut disks) = (Vec::new(), Vec::new());
    for placement in placements {
        if !placement.is_required {
            continue;
        }
        for error in lacking(member, &local(placement, me), &mut disks).await {
            let finding = Code::JoinerLacks.error(format!("{}: {}", placement.key, error.cause));
            findings.push(Finding { help: error.hint.into_iter().collect(), ..finding });
        }
    }
    let device = |path: &str| std::fs::canonicalize(path).unwrap_or_else(|_| path.into());
    for JoinPlacement { key, config, .. } in placements {
        if let Some(source) = config.value("source").filter(|it| disks.iter().any(|found| device(found) == device(it)))
        {
            let text = format!("{key}: the disk filter of another pool would take `{source}`");
            findings.push(Code::JoinerLacks.error(text).helping("name the disk of that pool too, with --set"));
        }
    }
    findings
}

async fn lacking(member: &MemberServices, local: &Local<Spec>, disks: &mut Vec<String>) -> Vec<HostError> {
    let Some(actuator) = kinds::of(&local.key).and_then(|kind| kind.actuator()) else { return Vec::new() };
    let mut errors = Vec::new();
    if is_pool(local) {
        errors = joining::lacking(&member.host, local, disks).await.unwrap_or_else(|error| vec![error]);
    }
    match actuator.preflight(member, local, None).await {
        Ok(rejected) => errors.extend(rejected.map(HostError::from)),
        Err(error) if errors.iter().any(|known| known.reason == error.reason) => {}
        Err(error) => errors.push(error),
    }
    // The member's loop tries the rest again.
    errors.retain(|error| error.lasting == Lasting::UntilMended);
    errors
}

/// Whether the object is a storage pool.
pub fn is_pool(local: &Local<Spec>) -> bool {
    local.key.kind.as_str() == <StoragePool as Resource>::KIND
}

/// A placement as the actuators take it.
pub fn local(placement: &JoinPlacement, me: &MemberName) -> Local<Spec> {
    let JoinPlacement { key, uid, spec, config, .. } = placement.clone();
    Local { key, uid, member: me.clone(), spec, config, known: false, declared: None, inputs: Inputs::default() }
}

/// The refusal of a join with all that prevents it.
pub fn refusal(findings: Vec<Finding>) -> ApiError {
    let only_differs = findings.iter().all(|finding| finding.code == Code::ClusterDiffers);
    let text = if only_differs { CANNOT_JOIN } else { "this member cannot join: the preflight check has failed" };
    ApiError::bad_request(format!("{text}; nothing was changed, here or there")).with_findings(findings)
}

//! Admission: the checks of a join request, and the log entry that makes the joiner a member.

use std::sync::Arc;

use crate::state::Membership;
use seedbed_api::{ApiError, JoinRequest};
use seedbed_kinds::member::{Member, id_of};
use seedbed_kinds::records::join_password::JoinPassword;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::tables::value::member_name_fault;
use seedbed_model::{Change, Code, Key, Level, MemberId, Object, PartialState, Phase, Revision, suggest};
use seedbed_plan::{self as plan, read_set};
use seedbed_service::access::tokens;
use seedbed_service::cluster::release::Release;
use seedbed_service::commit::level_check;
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;

/// The field of a pending member's record with the operation of its token. The joiner could leave the token out of its
/// request to commit, and use it again.
pub const JOIN_TOKEN: &str = "join_token";

/// Refuses a joiner that does not speak the level of the cluster.
pub fn check_level(server: &ServerCore, request: &JoinRequest) -> Result<(), ApiError> {
    level_check::require_floor(&server.replica)?;
    // A newer member speaks what the others do; an older one would stop at the first entry that it cannot read.
    // API extensions do not count: during an upgrade the members themselves differ in them.
    let common = server.replica.store().level();
    if Level(request.schema) < common {
        let (ours, theirs) = (&Release::running().version, request.schema);
        return Err(ApiError::bad_request(format!(
            "The joining server version doesn't match (expected {ours} with DB schema {common}): it supports level \
             {theirs}, which the cluster has left. Upgrade it, then let it join"
        )));
    }
    Ok(())
}

/// Refuses a join request that cannot succeed.
pub fn check(server: &ServerCore, request: &JoinRequest) -> Result<(), ApiError> {
    check_level(server, request)?;
    if request.certificate.trim() == server.credentials.presented().certificate.trim() {
        return Err(ApiError::bad_request("the certificate that all members share cannot be that of a new member"));
    }
    for member in server.replica.store().list(Key::MEMBER).map_err(store_failed)? {
        check_name_and_address(request, &member)?;
    }
    match member_name_fault(request.server_name.as_str()) {
        Some(fault) => Err(ApiError::bad_request(format!("`{}` cannot name a member: {fault}", request.server_name))),
        None => Ok(()),
    }
}

fn check_name_and_address(request: &JoinRequest, member: &Object) -> Result<(), ApiError> {
    let is_same_name = member.key.name == request.server_name.as_str();
    // The record of an earlier join of the same machine is replaced.
    if is_same_machine(request, member) {
        return Ok(());
    }
    if is_same_name {
        let name = &request.server_name;
        let text = format!(
            "The cluster already has a member with name: {name}. If that is this machine, and it has lost its \
             state: {} there (or, to drop what it had, {}), then let it join again",
            suggest!("cluster replace {}", name).plain(),
            suggest!("cluster remove {} --force", name)
        );
        return Err(ApiError::conflict(&text).with_findings(vec![Code::MemberNameTaken.error(&text)]));
    }
    if seedbed_model::is_same_address(member.spec.text("address"), &request.address) {
        let address = &request.address;
        return Err(ApiError::conflict(format!("The cluster already has a member with address: {address}")));
    }
    Ok(())
}

/// Whether a record belongs to the machine that wants to join. A machine that is a member already only joins again when
/// it has crashed after the commit and before it knew the outcome: it runs without a cluster, and without objects.
pub fn is_same_machine(request: &JoinRequest, member: &Object) -> bool {
    member.spec.text("certificate") == request.certificate
        && (member.phase == Phase::Pending || member.key.name == request.server_name.as_str())
}

/// The record of a new member.
pub fn record(request: &JoinRequest, id: MemberId) -> Member {
    Member {
        id,
        address: request.address.clone(),
        certificate: request.certificate.clone(),
        failure_domain: request.failure_domain.clone(),
        architecture: request.architecture.clone(),
        version: request.version.clone(),
        schema: request.schema,
        api_extensions: request.api_extensions,
        extensions_digest: request.extensions_digest.clone(),
        ..Member::default()
    }
}

/// Commits a join in one entry: the member's record, its placements of all objects that every member has, and the
/// use of its token.
pub async fn commit(
    membership: &Arc<Membership>,
    request: &JoinRequest,
    id: MemberId,
    by: &str,
) -> Result<Revision, ApiError> {
    let server = &membership.server;
    let revision = commit_changes(server, by, || entry(&server.replica, request, id)).await?;
    membership.members_changed.notify_one();
    Ok(revision.unwrap_or_default())
}

fn entry(replica: &Replica, request: &JoinRequest, id: MemberId) -> Result<Changes, ApiError> {
    let name = Key::member(&request.server_name);
    let extent = |_: &PartialState| {
        let mut extent = read_set::of_admission();
        extent.keys.extend([name.clone(), Key::membership(), Vacancy::key(&request.server_name), JoinPassword::key()]);
        extent
    };
    let state = replica.store().part(&extent).map_err(store_failed)?;
    let gone = || ApiError::new(410, "this join was undone meanwhile; try again");
    let member = state.get(&name).ok_or_else(gone)?;
    if member.phase != Phase::Pending || id_of(member) != id {
        return Err(gone());
    }
    let list = state.get(&Key::membership()).ok_or_else(gone)?;
    let mut expect = vec![records::unchanged(member), records::unchanged(list)];
    let mut spec = records::spec_of(&record(request, id))?;
    let mut vacancy = Vacancy::find(&request.server_name, &state).unwrap_or_default();
    let evacuation = vacancy.evacuation.take();
    vacancy.pass_settings_to(&mut spec);
    let applied = plan::join::merged_into_member(&request.server_name, &request.desired, &spec);
    let mut joined = records::record(member.key.clone(), spec);
    if let Change::Put(put) = &mut joined {
        put.applied = applied;
    }
    let mut changes = vec![joined, records::revised(list, list.spec.clone(), Default::default())];
    if let Some(evacuation) = evacuation {
        changes.push(records::record(Evacuation::key(id), records::spec_of(&Evacuation { member: id, ..evacuation })?));
    }
    if let Some(record) = state.get(&JoinPassword::key()) {
        let mut password: JoinPassword = records::typed(record)?;
        password.awaited.remove(&request.server_name);
        expect.push(records::unchanged(record));
        changes.push(records::revised(record, records::spec_of(&password)?, Default::default()));
    }
    let admission = plan::join::admit(&request.server_name, &request.desired, &state).map_err(|findings| {
        ApiError::bad_request("this member cannot join: its own keys are wrong").with_findings(findings)
    })?;
    expect.extend(admission.expect);
    changes.extend(admission.changes);
    if let Some(token) = Some(member.spec.text(JOIN_TOKEN)).filter(|token| !token.is_empty()) {
        let (expected, consumed) = tokens::consume(replica, token)?;
        expect.extend(expected);
        changes.extend(consumed);
    }
    Ok((expect, changes))
}

//! `/1.0/cluster/members`: the members of the cluster.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse, Response};

use crate::cluster::joining;
use crate::cluster::member_changes;
use crate::cluster::quorum::require_quorum_without;
use crate::cluster::removal;
use crate::form;
use crate::form::LeaveReason;
use crate::state::Membership;
use seedbed_api::joining::ClusterMemberPost;
use seedbed_api::{ApiError, paths};
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult, relayed, url};
use seedbed_model::MemberName;
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::groups::Groups;
use seedbed_service::cluster::members::{COLLECTION, MembersView, editable};
use seedbed_service::objects::records;
use seedbed_service::peers::forward;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};

/// `GET /1.0/cluster/members`.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let view = MembersView::new(&server.replica)?;
    let members = view.members();
    let shown = members.iter().map(|member| view.show(member)).collect::<Result<Vec<_>, _>>()?;
    ApiResponse::list(&query, members.iter().map(|member| url(COLLECTION, &member.key.name)).zip(shown))
}

/// `GET /1.0/cluster/members/X`.
pub async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<MemberName>,
) -> ApiResult {
    caller.trusted()?;
    let member = server.replica.member(&name)?;
    let tagged = editable(&member, &Groups::read(&server.replica)?)?;
    Ok(ApiResponse::of(&MembersView::new(&server.replica)?.show(&member)?)?.tagged(&tagged))
}

/// `PUT` and `PATCH /1.0/cluster/members/X`: changes the fields that users may choose.
pub async fn replace(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<MemberName>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let is_conditional = method == Method::PUT && headers.contains_key("if-match");
    let fields: serde_json::Value = parse(&body).unwrap_or_default();
    let has_read = is_conditional && fields.get("roles").is_some();
    member_changes::replace(&server, &caller, &name, has_read, |now| {
        check_match(&headers, now)?;
        if method == Method::PATCH { patched(now, &body) } else { parse(&body) }
    })
    .await?;
    ApiResponse::done()
}

/// `POST /1.0/cluster/members/X`: renames a member.
pub async fn rename(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<MemberName>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    caller.trusted()?;
    let (request, by): (ClusterMemberPost, _) = (parse(&body)?, caller.audit());
    if let Some(answer) = forward::to_leader(server, Method::POST, &paths::member(&name), &by, body).await? {
        return Ok(relayed(answer));
    }
    joining::rename::rename(&membership, &by, &name, &request.server_name).await?;
    Ok(ApiResponse::done()?.into_response())
}

/// `DELETE /1.0/cluster/members/X[?force=1]`.
pub async fn remove(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<MemberName>,
    query: RequestQuery,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    caller.trusted()?;
    let force = if query.is_set("force") { removal::Force::Yes } else { removal::Force::No };
    let suffix = if query.is_set("force") { "?force=1" } else { "" };
    let path = format!("{}{suffix}", paths::member(&name));
    if joining::replace::give_up(server, &caller.audit(), &name).await? {
        return Ok(ApiResponse::done()?.into_response());
    }
    let record = server.replica.member(&name)?;
    records::not_protected(&record)?;
    server.replica.require_current().await?;
    let is_me = name == server.replica.node().name;
    if is_me {
        if server.replica.is_clustered()? && server.replica.members()?.len() == 1 {
            // The last member leaves by itself, because no other member can remove it.
            form::leave(&membership, LeaveReason::Requested, &caller.audit()).await?;
            return Ok(ApiResponse::done()?.into_response());
        }
        // A refusal must not cost an election.
        if force == removal::Force::No {
            removal::refuse_if_in_use(&server.replica.store(), &name)?;
        }
        require_quorum_without(server, &name).await?;
        removal::hand_over(&server.replica).await?;
    }
    removal::refuse_last(&server.replica)?;
    let was_leader = removal::leads(&server.replica, &record);
    let elsewhere = match forward::to_leader(server, Method::DELETE, &path, &caller.audit(), Bytes::new()).await {
        // A removed member loses its leader before the response arrives.
        Err(_) if is_me && removal::leaves_soon(&server.replica).await => {
            return Ok(ApiResponse::done()?.into_response());
        }
        // A leader hands the lead over first, which ends the wait for its response.
        Err(_) if was_leader && removal::is_removed_soon(&server.replica, &name).await => {
            return Ok(ApiResponse::done()?.into_response());
        }
        elsewhere => elsewhere?,
    };
    if let Some(answer) = elsewhere {
        return Ok(relayed(answer));
    }
    removal::remove(&membership, &caller, &name, force).await?;
    Ok(ApiResponse::done()?.into_response())
}

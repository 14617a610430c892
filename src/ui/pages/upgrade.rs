//! Who runs what, and the state of a rolling restart.

use maud::{Markup, html};
use serde_json::json;

use crate::budget::{Excerpt, ROWS_MAX};
use crate::layout::Page;
use crate::links;
use crate::parts::{badge, heading, known, table};
use crate::visit::Visit;
use seedbed_api::maintenance::{RestartStatus, UpgradeStatus};
use seedbed_api::{ApiError, paths};
use seedbed_model::OrderBy as _;
use seedbed_status::upgrade::{downgrade_hint, rank, state};

pub async fn page(visit: &Visit) -> Result<Page, ApiError> {
    let status: UpgradeStatus = visit.get(paths::UPGRADE).await?;
    let mut members = status.members.clone();
    members.order_by(rank);
    let newest = members.last().cloned().ok_or_else(|| ApiError::unavailable("no member is known yet"))?;
    let members = Excerpt::paged(members, &visit.fields, ROWS_MAX);
    let advice = downgrade_hint(&status).filter(|_| newest.level > status.level);
    let rows = html! {
        @for member in &members.items {
            tr {
                th scope="row" { a href=(links::item("members", member.name.as_str())) { (member.name) } }
                td { (member.version) }
                td { (member.level) }
                td { (badge(&known(visit, if !member.online { "Offline" } else if member.blocked { "Blocked" } else { "Online" }))) }
                td { (state(member, &newest, &status)) }
            }
        }
    };
    let body = html! {
        (heading("Upgrade", &format!("The cluster works at level {}.", status.level)))
        (restart(status.restart.as_ref()))
        (table("Members", &["Member", "Runs", "Speaks level", "Status", "Upgrade"], &rows))
        (members.pager(&visit.fields, "oldest first"))
        @if visit.has_session { p class="muted" { "Your session ends when " (visit.here) " restarts." } }
        @if let Some(advice) = &advice { p { "A downgrade is possible until the level is raised (" (advice) ")." } }
    };
    let data = json!({"level": status.level, "manual": status.manual, "restart": status.restart, "members": members});
    Ok(Page::new("Upgrade", data, body))
}

fn restart(status: Option<&RestartStatus>) -> Markup {
    const BEGIN: &str = "To restart member by member: seedbed cluster upgrade --all";
    const CANCEL: &str = "To cancel it: seedbed cluster upgrade --cancel";
    let (tone, text, advice) = match status {
        Some(RestartStatus::Running(progress)) => ("busy", format!("Rolling restart: {progress}"), CANCEL),
        Some(RestartStatus::Failed(error)) => ("bad", format!("The last rolling restart has failed: {error}"), CANCEL),
        Some(RestartStatus::Cancelled) => ("idle", "The last rolling restart was cancelled.".to_owned(), BEGIN),
        Some(RestartStatus::Done) => ("good", "The last rolling restart is done.".to_owned(), BEGIN),
        None => ("idle", "No rolling restart is under way.".to_owned(), BEGIN),
    };
    html! { div class=(format!("card note {tone}")) { p { (text) } p class="advice" { (advice) } } }
}

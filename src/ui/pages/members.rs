//! The members: a tile for each, and the page of one.

use maud::{Markup, html};
use serde_json::json;

use super::matrix::matrix;
use super::states;
use crate::layout::Page;
use crate::links;
use crate::parts::{Tone, badge, facts, heading, known};
use crate::visit::Visit;
use seedbed_api::{ApiError, ClusterMember, paths};
use seedbed_model::{MemberName, OrderBy as _};
use seedbed_status::RowStates;
use seedbed_status::{Row, State, StatusView};

/// The members, the worst first; none for a restricted visitor.
pub async fn all(visit: &Visit, view: &StatusView) -> Result<Vec<ClusterMember>, ApiError> {
    if !visit.is_administrator() {
        return Ok(Vec::new());
    }
    let mut members: Vec<ClusterMember> = visit.get(&format!("{}?recursion=1", paths::MEMBERS)).await?;
    for member in &mut members {
        member.status = status(visit, view, member);
    }
    members.order_by(|member| (Tone::of(&member.status), seedbed_model::natural_order(&member.server_name)));
    Ok(members)
}

/// A member only counts as offline after a threshold. Until then it must not look well beside its silent objects.
fn status(visit: &Visit, view: &StatusView, member: &ClusterMember) -> String {
    let is_silent = view.silent.contains_key(member.server_name.as_str()) && Tone::of(&member.status) == Tone::Good;
    known(visit, if is_silent { "Silent" } else { member.status.as_str() })
}

pub fn tile(view: &StatusView, member: &ClusterMember) -> Markup {
    let name = member.server_name.as_str();
    let cells = view.rows.iter().filter_map(|row| row.cells.get(name));
    let (all, ready) = (cells.clone().count(), cells.filter(|cell| cell.state == State::Ready).count());
    let leads = member.roles.iter().any(|role| role == "database-leader");
    html! {
        li class="card" {
            div class="bar" { a href=(links::item("members", name)) { (name) } (badge(&member.status)) }
            p class="muted" {
                (member.url.trim_start_matches("https://"))
                @if leads && view.outdated.is_none() && view.members.len() > 1 { " · leader" }
            }
            @if view.outdated.is_none() {
                progress value=(ready) max=(all.max(1)) aria-label=(format!("Ready on {name}")) {}
                p class="muted" { (ready) " of " (all) " objects ready" }
            }
        }
    }
}

pub async fn page(visit: &Visit, name: &str) -> Result<Page, ApiError> {
    let name = MemberName::from(name);
    let mut member: ClusterMember = visit.get(&paths::member(&name)).await?;
    let reply = visit.backend.objects(Vec::new()).await?;
    let view = StatusView::of(&reply, &[]);
    let states = RowStates::of(&reply, states::drifted(visit).await?);
    member.status = status(visit, &view, &member);
    if let Some(heard) = view.silent.get(&name) {
        member.message = format!("Silent for {}", visit.display_time.since(*heard));
    }
    let rows: Vec<&Row> = view.rows.iter().filter(|row| row.cells.contains_key(&name)).collect();
    let (table, objects) = matrix(visit, rows, &states, std::slice::from_ref(&name));
    let details = facts(&[
        ("Address", member.url.clone()),
        ("Roles", member.roles.join(", ")),
        ("Failure domain", member.failure_domain.clone()),
        ("Groups", member.groups.join(", ")),
        ("Architecture", member.architecture.clone()),
        ("Description", member.description.clone()),
    ]);
    let body = html! {
        div class="bar" { (heading(name.as_str(), &member.message)) (badge(&member.status)) }
        section {
            @for condition in &member.conditions {
                div class="card note warning" { p { (condition.message) } p class="advice" { (condition.remedy) } }
            }
        }
        div class="card" { (details) }
        (table)
    };
    Ok(Page::new(name.as_str(), json!({"member": member, "objects": objects}), body))
}

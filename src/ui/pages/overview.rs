//! The first page: health, what needs a person, the members, and every object on every member.

use std::collections::BTreeSet;

use maud::html;
use serde_json::json;

use super::health::{Concern, sentence};
use super::matrix::matrix;
use super::{backups, confirmation, kept, members, replicas, states};
use crate::budget::Excerpt;
use crate::layout::Page;
use crate::visit::Visit;
use seedbed_api::maintenance::{RestartStatus, UpgradeStatus};
use seedbed_api::replication::ReplicationOverview;
use seedbed_api::{ApiError, ClusterMember, paths};
use seedbed_model::Key;
use seedbed_status::backups::BackupOverview;
use seedbed_status::replicas::{is_in_use, problems};
use seedbed_status::{RowStates, StatusView};

const CONCERNS_MAX: usize = 8;
const TILES_MAX: usize = 12;

pub async fn page(visit: &Visit) -> Result<Page, ApiError> {
    let reply = visit.backend.objects(Vec::new()).await?;
    let view = StatusView::of(&reply, &[]);
    let backups = if visit.is_administrator() { BackupOverview::of(&reply.objects) } else { BackupOverview::default() };
    let has_replicas = visit.may_act() && is_in_use(&reply.objects);
    let replicas = if has_replicas { visit.get(paths::FAILOVER).await? } else { ReplicationOverview::default() };
    let members = members::all(visit, &view).await?;
    let restart = if visit.may_act() { visit.get::<UpgradeStatus>(paths::UPGRADE).await?.restart } else { None };
    let drifted = states::drifted(visit).await?;
    let states = RowStates::of(&reply, drifted.clone());
    Ok(render(visit, ClusterOverview { view, states, drifted, backups, replicas, members, restart }))
}

struct ClusterOverview {
    view: StatusView,
    states: RowStates,
    drifted: BTreeSet<Key>,
    backups: BackupOverview,
    replicas: ReplicationOverview,
    members: Vec<ClusterMember>,
    restart: Option<RestartStatus>,
}

fn render(visit: &Visit, overview: ClusterOverview) -> Page {
    let ClusterOverview { view, states, drifted, backups, replicas, members, restart } = overview;
    let (view, backups, replicas, restart) = (&view, &backups, &replicas, restart.as_ref());
    let mut concerns = Concern::of_maintenance(&members, restart);
    concerns.extend(Concern::all(view, &visit.display_time));
    concerns.extend(drifted.iter().map(Concern::of_drift));
    concerns.extend(backups.problems(&visit.display_time).into_iter().chain(problems(replicas)).map(Concern::advised));
    let (mut concerns, tiles) = (Excerpt::first(concerns, CONCERNS_MAX), Excerpt::first(members, TILES_MAX));
    if !visit.is_administrator() {
        concerns.items.iter_mut().for_each(|concern| concern.advice.clear());
    }
    let pending = confirmation::pending(view);
    let count = concerns.total + usize::from(pending.is_some());
    let (tone, health) = sentence(view, count, restart);
    let (table, objects) = matrix(visit, view.rows.iter().collect(), &states, &view.members);
    let summary = view.summary_of(view.rows.len(), &states);
    let body = html! {
        div class=(format!("heading hero {}", tone.class())) { h1 aria-live="polite" { (health) } p { (summary) } }
        section {
            @if count > 0 {
                h2 { "Needs attention" }
                @if let Some(pending) = pending { (confirmation::card(visit, pending)) }
                @for concern in &concerns.items { (concern.html()) }
                (concerns.rest("seedbed status"))
            }
            (states::holds(visit, view))
        }
        section {
            @if tiles.total > 0 {
                h2 { "Members" }
                ul class="tiles" { @for member in &tiles.items { (members::tile(view, member)) } }
                (tiles.rest("seedbed cluster list"))
            }
        }
        (table)
        (replicas::section(visit, replicas))
        (backups::section(visit, backups))
        (kept::section(visit, replicas))
    };
    let mut data = json!({
        "health": health,
        "summary": summary,
        "revision": view.revision,
        "pending": pending,
        "concerns": concerns,
        "members": tiles,
        "objects": objects,
    });
    if !backups.rows.is_empty() {
        data["backups"] = backups.json(&visit.display_time);
    }
    if *replicas != ReplicationOverview::default() {
        data["replication"] = json!(replicas);
    }
    Page::new("Overview", data, body)
}

//! Drift, with what can be done about it: accept it, put it back, or hold the object.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use serde_json::json;

use crate::budget::{Excerpt, ROWS_MAX, clipped, filter};
use crate::layout::Page;
use crate::parts::{action, badge, button, empty, heading, hold_controls, object_link, search, table, time, who};
use crate::visit::{Visit, typed};
use seedbed_api::{ApiError, DriftField, DriftItem, DriftReport, paths};
use seedbed_kinds::hold::{self, HoldSpec};
use seedbed_model::{Generation, Key, Object, OrderBy as _, Timestamp, plural};

const OBJECTS_MAX: usize = 25;
/// Each reading makes every member inspect its host, so an open page waits this long for the next one.
const PAUSE_MS: u32 = 30_000;

/// The drift of one object.
#[derive(Serialize)]
struct Drifted {
    key: String,
    generation: Generation,
    source: Option<String>,
    is_held: bool,
    items: Excerpt<DriftItem>,
}

pub async fn page(visit: &Visit) -> Result<Page, ApiError> {
    if visit.is_administrator() && visit.outdated.is_some() {
        return Err(ApiError::unavailable("drift cannot be found with outdated data"));
    }
    // The generations are read first: an action is then refused for any change that the report may lack.
    let objects = visit.backend.objects(Vec::new()).await?.objects;
    let report: DriftReport = typed(visit.post(paths::DRIFT, json!({})).await?)?;
    Ok(render(visit, &objects, report))
}

fn render(visit: &Visit, objects: &[Object], report: DriftReport) -> Page {
    let mut holds = hold::held(objects, Timestamp(0));
    holds.retain(|_, hold| !visit.display_time.is_past(hold.until));
    let mut drifted = by_object(objects, report.drift, &holds);
    let lead = format!("{} drifted at revision {}.", plural(drifted.len(), "object"), report.revision);
    filter(&mut drifted, &visit.fields, |it| it.key.clone());
    drifted.order_by(|it| it.is_held);
    let drifted = Excerpt::paged(drifted, &visit.fields, OBJECTS_MAX);
    let holds: Excerpt<HoldSpec> = Excerpt::first(holds.into_values().collect(), ROWS_MAX);
    let nothing_found = if report.unknown.is_empty() {
        "No drift was found."
    } else {
        "Drift is unknown: not everything could be compared."
    };
    let body = html! {
        div class="bar" data-pause-ms=(PAUSE_MS) { (heading("Drift", &lead)) (search(visit)) }
        section {
            @for unknown in &report.unknown {
                @if unknown.is_of_object() {
                    p class="card note unknown" { "Unknown: " (unknown.why) }
                } @else {
                    p class="card note unknown" { "The host of " (unknown.member) " is unknown: " (unknown.why) }
                }
            }
        }
        section {
            @if drifted.total == 0 { (empty(visit, nothing_found, "")) }
            @for one in &drifted.items { (card(visit, one)) }
            (drifted.pager(&visit.fields, "held ones last"))
        }
        section { @if holds.total > 0 { h2 { "Holds" } (held(visit, &holds.items)) (holds.rest("seedbed hold list")) } }
    };
    Page::new(
        "Drift",
        json!({"revision": report.revision, "drift": drifted, "unknown": report.unknown, "holds": holds}),
        body,
    )
}

fn by_object(objects: &[Object], drift: Vec<DriftItem>, holds: &BTreeMap<Key, HoldSpec>) -> Vec<Drifted> {
    let mut items: BTreeMap<Key, Vec<DriftItem>> = BTreeMap::new();
    for item in drift {
        items.entry(item.key.clone()).or_default().push(item);
    }
    let drifted = |object: &Object| {
        Some(Drifted {
            items: Excerpt::first(items.remove(&object.key)?, ROWS_MAX),
            key: object.key.to_string(),
            generation: object.generation,
            source: object.management.source.clone(),
            is_held: holds.contains_key(&object.key),
        })
    };
    objects.iter().filter_map(drifted).collect()
}

fn card(visit: &Visit, drifted: &Drifted) -> Markup {
    let (key, generation) = (drifted.key.as_str(), drifted.generation.to_string());
    let seen = [("key", key), ("generation", generation.as_str())];
    let is_edited = drifted.items.items.iter().any(|item| !matches!(item.field, DriftField::Host(_)));
    let rows = html! {
        @for item in &drifted.items.items {
            tr {
                th scope="row" class="value" { (item.field) }
                td class="value" data-label="Declared" { (clipped(&item.declared_text())) }
                td class="value" data-label="Found" { (clipped(&item.found_text())) }
                td data-label="Since" { @if let Some(since) = item.since { (time(&visit.display_time, since)) } }
                td data-label="By" { (who(item.by.as_deref().unwrap_or_default())) }
            }
        }
    };
    html! {
        article class="card" id=(paths::escape(key)) {
            div class="bar" { h2 { (object_link(key)) } (badge(if drifted.is_held { "held" } else { "drifted" })) }
            div class="stacked" { (table(key, &["Field", "Declared", "Found", "Since", "By"], &rows)) }
            (drifted.items.rest("seedbed drift"))
            @if !is_edited {
                p class="muted" { "Members repair their hosts by themselves, unless the object is held or its healing is off." }
            } @else if let Some(name) = &drifted.source {
                p class="muted" { "The source " (name) " declares it. To keep the change, make it there." }
            }
            div class="actions" {
                @if is_edited { (action(visit, "put-back", &seen, &button("Put back"))) }
                @if is_edited && drifted.source.is_none() { (action(visit, "adopt", &seen, &button("Accept"))) }
                @if !drifted.is_held { (action(visit, "hold-until", &[("key", key)], &hold_controls("Hold"))) }
            }
        }
    }
}

fn held(visit: &Visit, holds: &[HoldSpec]) -> Markup {
    let rows = html! {
        @for hold in holds {
            tr id=(format!("held-{}", paths::escape(&hold.key))) {
                th scope="row" { (object_link(&hold.key)) }
                td { (time(&visit.display_time, hold.until)) }
                td { (clipped(&hold.description)) }
                td { (action(visit, "release", &[("key", hold.key.as_str())], &button("Release"))) }
            }
        }
    };
    table("Holds", &["Object", "Until", "Reason", "Action"], &rows)
}

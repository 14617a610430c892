//! The instances and the custom volumes of all projects that the visitor may see.

use std::collections::BTreeMap;

use maud::html;
use serde::Serialize;
use serde_json::{Value, json};

use super::hosts::addresses;
use crate::budget::{Excerpt, ROWS_MAX, clipped, filter};
use crate::layout::Page;
use crate::links;
use crate::parts::{Tone, badge, empty, heading, known, mebibytes, search, table, text};
use crate::visit::Visit;
use seedbed_api::{ApiError, ObjectsReply, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{CollectMap as _, Key, Object, OrderBy as _, ProjectName, plural};
use seedbed_status::{DEGRADED, ObjectVerdict, StatusView};

/// An instance or a volume.
#[derive(Serialize)]
struct Workload {
    key: Key,
    status: String,
    /// The verdict on an instance that has not converged, whatever its power state.
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<&'static str>,
    location: String,
    /// The further columns, by their names in lower case.
    #[serde(flatten)]
    details: BTreeMap<&'static str, String>,
}

pub async fn instances(visit: &Visit) -> Result<Page, ApiError> {
    let scopes: Vec<String> = match &visit.projects {
        Some(projects) => projects.iter().map(|name| format!("project={}", paths::escape(name))).collect(),
        None => vec!["all-projects=true".to_owned()],
    };
    let mut all = Vec::new();
    for scope in scopes {
        match visit.get::<Vec<Value>>(&format!("{}?recursion=2&{scope}", paths::INSTANCES)).await {
            Ok(listed) => all.extend(listed.iter().map(|listed| instance(visit, listed))),
            // A certificate may name a project that is gone.
            Err(error) if error.status == 404 => {}
            Err(error) => return Err(error),
        }
    }
    mark_problems(&visit.backend.objects(Vec::new()).await?, &mut all);
    let words = ("Instances", Instance::KIND, "seedbed launch IMAGE NAME");
    Ok(render(visit, words, &["Addresses", "Memory", "Snapshots"], all))
}

/// LXD's API says `Error` for the instances of a silent member, although they may well be running. It says `Running` for
/// one that fails its health check.
fn mark_problems(reply: &ObjectsReply, all: &mut [Workload]) {
    let keys: Vec<Key> = all.iter().map(|it| it.key.clone()).collect();
    let view = StatusView::of(reply, &keys);
    let verdicts: BTreeMap<&Key, ObjectVerdict> =
        view.rows.iter().map(|row| (&row.key, ObjectVerdict::of(row))).collect_map();
    for instance in all {
        instance.health = verdicts.get(&instance.key).and_then(|verdict| match verdict {
            ObjectVerdict::Converged | ObjectVerdict::Unknown => None,
            ObjectVerdict::Degraded => Some(DEGRADED),
            other => Some(other.word()),
        });
        if view.silent.contains_key(instance.location.as_str()) && Tone::of(&instance.status) == Tone::Bad {
            instance.status = String::from("unknown");
        }
    }
}

fn instance(visit: &Visit, listed: &Value) -> Workload {
    let project = ProjectName::from(listed["project"].as_str().unwrap_or_default());
    let memory = listed["state"]["memory"]["usage"].as_u64().filter(|bytes| *bytes > 0);
    Workload {
        key: Key::in_project(Instance::KIND, &project, text(listed, "name")),
        status: known(visit, text(listed, "status")),
        health: None,
        location: text(listed, "location").to_owned(),
        details: BTreeMap::from([
            ("addresses", addresses(&listed["state"]).join(", ")),
            ("memory", memory.map(mebibytes).unwrap_or_default()),
            ("snapshots", listed["snapshots"].as_array().map_or(0, Vec::len).to_string()),
        ]),
    }
}

pub async fn volumes(visit: &Visit) -> Result<Page, ApiError> {
    let all = volumes_of(&visit.backend.objects(Vec::new()).await?);
    Ok(render(visit, ("Volumes", "volume", "seedbed storage volume create POOL NAME"), &["Size", "Description"], all))
}

fn volumes_of(reply: &ObjectsReply) -> Vec<Workload> {
    let objects: Vec<&Object> = reply.objects.iter().filter(|it| it.key.kind.as_str() == StorageVolume::KIND).collect();
    let keys: Vec<Key> = objects.iter().map(|object| object.key.clone()).collect();
    let mut volumes = Vec::new();
    for (object, row) in objects.into_iter().zip(StatusView::of(reply, &keys).rows) {
        let placed = row.cells.iter().next();
        volumes.push(Workload {
            key: object.key.clone(),
            status: placed.map_or(row.status(), |(_, cell)| cell.state.word()).to_owned(),
            health: None,
            location: placed.map(|(member, _)| member.to_string()).unwrap_or_default(),
            details: BTreeMap::from([
                ("size", object.spec.config().value("size").unwrap_or_default().to_owned()),
                ("description", object.spec.text("description").to_owned()),
            ]),
        });
    }
    volumes
}

fn render(visit: &Visit, (title, noun, command): (&str, &str, &str), details: &[&str], mut all: Vec<Workload>) -> Page {
    let lead =
        format!("{} in {} projects.", plural(all.len(), noun), if visit.is_administrator() { "all" } else { "your" });
    filter(&mut all, &visit.fields, |it| {
        let details: Vec<&str> = it.details.values().map(String::as_str).collect();
        let health = it.health.unwrap_or_default();
        format!("{} {} {} {health} {} {}", it.key.name, it.key.project, it.status, it.location, details.join(" "))
    });
    all.order_by(|it| Tone::of(it.health.unwrap_or(&it.status)));
    let shown = Excerpt::paged(all, &visit.fields, ROWS_MAX);
    let mut columns = vec!["Name", "Status", "Project", "Member"];
    columns.extend_from_slice(details);
    let rows = html! {
        @for it in &shown.items {
            tr {
                th scope="row" { a href=(links::item("objects", &it.key.to_string())) { (it.key.name) } }
                td { (badge(&it.status)) @if let Some(health) = it.health { " " (badge(health)) } }
                td { (it.key.project) }
                td { (it.location) }
                @for name in details { td { @if let Some(value) = it.details.get(name.to_lowercase().as_str()) { (clipped(value)) } } }
            }
        }
    };
    let body = html! {
        div class="bar" { (heading(title, &lead)) (search(visit)) }
        @if shown.total == 0 { (empty(visit, "None yet.", command)) } @else { (table(title, &columns, &rows)) }
        (shown.pager(&visit.fields, "worst first"))
    };
    Page::new(title, json!(shown), body)
}

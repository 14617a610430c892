//! The directories and repositories that the cluster applies by itself.

use maud::{Markup, html};
use serde::Serialize;
use serde_json::{Value, json};

use crate::budget::{Excerpt, clipped};
use crate::layout::Page;
use crate::parts::{Tone, action, badge, button, duration, empty, facts, heading, known, text};
use crate::visit::{Visit, typed};
use seedbed_api::ApiError;
use seedbed_api::paths::escape;
use seedbed_kinds::source::{SourceSpec, SourceStatus};
use seedbed_model::{Finding, Timestamp};

const SOURCES_MAX: usize = 25;
const FINDINGS_MAX: usize = 5;

#[derive(Serialize)]
struct Shown {
    name: String,
    origin: String,
    state: String,
    suspended_until: Option<Timestamp>,
    findings: Excerpt<Finding>,
    status: SourceStatus,
}

pub async fn page(visit: &Visit) -> Result<Page, ApiError> {
    let mut sources: Vec<Shown> = Vec::new();
    for listed in visit.get::<Vec<Value>>("/1.0/sources?recursion=1").await? {
        sources.push(read(visit, listed).await?);
    }
    sources.sort_by_key(|source| Tone::of(&source.state));
    let sources = Excerpt::paged(sources, &visit.fields, SOURCES_MAX);
    let body = html! {
        (heading("Sources", "Directories and repositories that the cluster applies by itself."))
        section {
            @if sources.total == 0 { (empty(visit, "There is no source.", "seedbed source add --help")) }
            @for source in &sources.items { (card(visit, source)) }
            (sources.pager(&visit.fields, "worst first"))
        }
    };
    Ok(Page::new("Sources", json!({"sources": sources}), body))
}

async fn read(visit: &Visit, listed: Value) -> Result<Shown, ApiError> {
    let name = text(&listed, "name").to_owned();
    let mut status: SourceStatus = visit.get(&format!("/1.0/sources/{}/status", escape(&name))).await?;
    let spec: SourceSpec = typed(listed)?;
    Ok(Shown {
        name,
        origin: spec.shown(),
        state: known(visit, &format!("{:?}", status.state)),
        suspended_until: spec.suspended_until.filter(|until| !visit.display_time.is_past(*until)),
        findings: Excerpt::first(std::mem::take(&mut status.findings), FINDINGS_MAX),
        status,
    })
}

fn card(visit: &Visit, source: &Shown) -> Markup {
    let (status, named) = (&source.status, [("name", source.name.as_str())]);
    let when = |at: Option<Timestamp>| at.map(|at| visit.display_time.when(at)).unwrap_or_default();
    let details = facts(&[
        ("From", source.origin.clone()),
        ("Read by", status.reader.clone()),
        ("Commit", status.commit.chars().take(12).collect::<String>()),
        ("Last applied", when(status.last_success)),
        ("Suspended until", when(source.suspended_until)),
    ]);
    let suspend = html! { (duration()) (button("Suspend")) };
    html! {
        article class="card" id=(format!("source-{}", escape(&source.name))) {
            div class="bar" { h2 { (source.name) } (badge(&source.state)) }
            p { (clipped(&status.message)) }
            div class="value" {
                @for finding in &source.findings.items {
                    p { @if let Some(place) = &finding.place { (place.file) ":" (place.line) ": " } (clipped(&finding.message)) }
                }
            }
            (source.findings.rest(&format!("seedbed source show {}", source.name)))
            (details)
            div class="actions" {
                @if source.suspended_until.is_some() { (action(visit, "resume", &named, &button("Resume"))) }
                @else { (action(visit, "sync", &named, &button("Sync now"))) (action(visit, "suspend", &named, &suspend)) }
            }
        }
    }
}

//! The directories and repositories that the cluster applies by itself, each with its commit and the health of its objects.

mod applies;
mod rollout;

use std::time::Duration;

use maud::{Markup, html};
use serde::Serialize;
use serde_json::{Value, json};

use super::matrix::matrix;
use super::states;
use crate::budget::{Excerpt, clipped};
use crate::layout::Page;
use crate::links;
use crate::parts::{Tone, action, badge, button, duration, empty, facts, heading, known, prose, text, time};
use crate::visit::{Visit, typed};
use seedbed_api::ApiError;
use seedbed_api::paths::{HISTORY, escape};
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{Finding, Key, OrderBy as _, Timestamp, suggest};
use seedbed_status::RowStates;
use seedbed_status::source_health::{SourceHealth, SourceObjects};

const SOURCES_MAX: usize = 25;
const FINDINGS_MAX: usize = 5;

#[derive(Serialize)]
struct Shown {
    name: String,
    origin: String,
    /// Whether its manifests are applied.
    state: String,
    health: SourceHealth,
    commits: Vec<CommitSummary>,
    suspended_until: Option<Timestamp>,
    findings: Excerpt<Finding>,
    status: SourceStatus,
}

impl Shown {
    /// The worse of its state and the health of its objects.
    fn word(&self) -> &str {
        if Tone::of(self.health.state) < Tone::of(&self.state) { self.health.state } else { &self.state }
    }

    /// Whether its newest set was rolled back, so that a sync skips it.
    fn needs_retry(&self) -> bool {
        self.status.has_detail(ReasonDetail::RolledBack)
    }
}

async fn owned(visit: &Visit) -> Result<SourceObjects, ApiError> {
    Ok(SourceObjects::of(visit.backend.objects(Vec::new()).await?, visit.display_time.after(Duration::ZERO)))
}

pub async fn list(visit: &Visit) -> Result<Page, ApiError> {
    let listed = visit.get::<Vec<Value>>("/1.0/sources?recursion=1").await?;
    let (owned, mut sources) = (owned(visit).await?, Vec::new());
    for listed in listed {
        sources.push(read(visit, listed, &owned).await?);
    }
    sources.order_by(|source| Tone::of(source.word()));
    let sources = Excerpt::paged(sources, &visit.fields, SOURCES_MAX);
    let body = html! {
        (heading("Sources", "Directories and repositories that the cluster applies by itself."))
        section {
            @if sources.total == 0 { (empty(visit, "There is no source.", "seedbed source add --help")) }
            @for source in &sources.items {
                article class="card" id=(format!("source-{}", escape(&source.name))) {
                    div class="bar" { h2 { a href=(links::item("sources", &source.name)) { (source.name) } } (badge(source.word())) }
                    (summary(visit, source))
                }
            }
            (sources.pager(&visit.fields, "worst first"))
        }
    };
    Ok(Page::new("Sources", json!({"sources": sources}), body))
}

pub async fn page(visit: &Visit, name: &str) -> Result<Page, ApiError> {
    let listed = visit.get::<Value>(&format!("/1.0/sources/{}", escape(name))).await?;
    let history = visit.get::<Vec<Value>>(HISTORY).await?;
    let history = applies::of_source(name, &history);
    let owned = owned(visit).await?;
    let (source, own) = (read(visit, listed, &owned).await?, owned.by(name));
    let rollouts = rollout::all(&own);
    let states = RowStates::of(&owned.reply, states::drifted(visit).await?);
    let (table, objects) = matrix(visit, own.iter().map(|(_, row)| *row).collect(), &states, &owned.view.members);
    let title = format!("source/{name}");
    let body = html! {
        div class="bar" { (heading(&title, &source.health.sentence())) (badge(source.word())) }
        article class="card" { (summary(visit, &source)) }
        section { @for rollout in &rollouts { (rollout.html(visit)) } }
        (applies::section(visit, &history, &source.commits))
        (table)
    };
    Ok(Page::new(&title, json!({"source": source, "rollouts": rollouts, "history": history, "objects": objects}), body))
}

async fn read(visit: &Visit, listed: Value, owned: &SourceObjects) -> Result<Shown, ApiError> {
    let name = text(&listed, "name").to_owned();
    let mut status: SourceStatus = visit.get(&format!("/1.0/sources/{}/status", escape(&name))).await?;
    let (spec, record): (SourceSpec, Key) = (typed(listed)?, SourceStatus::key(&name));
    let record = owned.reply.objects.iter().find(|it| it.key == record).filter(|_| !spec.git.is_empty());
    Ok(Shown {
        origin: spec.shown(),
        state: known(visit, &format!("{:?}", status.state)),
        health: owned.health(&name),
        commits: record.map(|record| CommitSummary::stored(&record.spec)).unwrap_or_default(),
        suspended_until: spec.suspended_until.filter(|until| !visit.display_time.is_past(*until)),
        findings: Excerpt::first(std::mem::take(&mut status.findings), FINDINGS_MAX),
        status,
        name,
    })
}

fn summary(visit: &Visit, source: &Shown) -> Markup {
    let (status, named) = (&source.status, [("name", source.name.as_str())]);
    let when = |at: Option<Timestamp>| at.map(|at| visit.display_time.when(at)).unwrap_or_default();
    // An earlier release has stored no subject and no author.
    let is_described = source.commits.iter().any(|commit| commit.hash == status.commit);
    let details = facts(&[
        ("Sync", source.state.clone()),
        ("Objects", source.health.counts()),
        ("From", source.origin.clone()),
        ("Commit", if is_described { String::new() } else { status.commit.chars().take(12).collect() }),
        ("Read by", status.reader.clone()),
        ("In force since", when(status.last_success)),
        ("Suspended until", when(source.suspended_until)),
    ]);
    let needs_edit = status.state == SourceState::Stalled && status.reason == Reason::Invalid;
    let sync = button(if source.needs_retry() || needs_edit { "Check for changes" } else { "Sync now" });
    let suspend = html! { (duration()) (button("Suspend")) };
    html! {
        p { (prose(&clipped(&status.message))) }
        div class="value" {
            @for finding in &source.findings.items {
                p { @if let Some(place) = &finding.place { (place.file) ":" (place.line) ": " } (prose(&clipped(&finding.message))) }
                @for help in &finding.help { p class="advice" { (prose(&clipped(help))) } }
            }
        }
        (source.findings.rest(&suggest!("source show {}", source.name).plain()))
        @if needs_edit { p class="advice" { "Correct the manifests. The source reads them again by itself." } }
        div { @for commit in &source.commits { (commit_line(visit, commit, commit.hash == status.commit)) } }
        (details)
        div class="actions" {
            @if source.suspended_until.is_some() { (action(visit, "resume", &named, &button("Resume"))) }
            @else {
                (action(visit, "sync", &named, &sync))
                @if !needs_edit { (action(visit, "suspend", &named, &suspend)) }
                @if source.needs_retry() { (action(visit, "retry", &named, &button("Retry"))) }
            }
        }
    }
}

fn commit_line(visit: &Visit, commit: &CommitSummary, is_in_force: bool) -> Markup {
    html! {
        p class="commit" {
            span class="verb" { @if is_in_force { "In force" } @else { "Not in force" } } " "
            code { (commit.hash.chars().take(12).collect::<String>()) } " "
            strong { (commit.subject) } " "
            span class="muted" { "by " (commit.author) ", " (time(&visit.display_time, commit.at)) }
        }
    }
}

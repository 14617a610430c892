//! The audit log and the history of applies as one timeline.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde::Serialize;
use serde_json::{Value, json};

use crate::budget::{Excerpt, ROWS_MAX, clipped, filter};
use crate::layout::Page;
use crate::parts::{empty, heading, object_link, search, text, time, timestamp, who};
use crate::visit::{Visit, typed};
use seedbed_api::{ApiError, AuditRecord, paths};
use seedbed_kinds::source::SourceStatus;
use seedbed_kinds::webhook::WebhookStatus;
use seedbed_model::{AuditedChange, Key, Timestamp};
use seedbed_plan::{AppliedChange, FieldChange};

/// The entries of the audit log that are read.
const AUDITED_MAX: usize = 1000;
const ENTRIES_MAX: usize = 30;
/// The changes that one entry lists.
const CHANGES_MAX: usize = 6;

/// One revision.
#[derive(Default, Serialize)]
struct Entry {
    revision: u64,
    at: Timestamp,
    by: String,
    origin: String,
    /// What the history says, if it was an apply.
    apply: Option<String>,
    changes: Vec<AuditedChange>,
    changes_left_out: usize,
}

pub async fn timeline(visit: &Visit) -> Result<Page, ApiError> {
    let object = visit.fields.text("object");
    let path = format!("{}?limit={AUDITED_MAX}&object={}", paths::AUDIT, paths::escape(object));
    let audit: Vec<AuditRecord> = visit.get(&path).await?;
    let applies: Vec<Value> = visit.get(paths::HISTORY).await?;
    let is_cut = audit.len() == AUDITED_MAX;
    let mut entries = merged(audit, &applies, object);
    filter(&mut entries, &visit.fields, Entry::words);
    let entries = Excerpt::paged(entries, &visit.fields, ENTRIES_MAX).map(Entry::shortened);
    let present = present_objects(visit, &entries.items).await?;
    let lead = format!("Who changed {}, when and why.", if object.is_empty() { "what" } else { object });
    let body = html! {
        div class="bar" { (heading("History", &lead)) (search(visit)) }
        @if entries.total == 0 { (empty(visit, "Nothing has been changed yet.", "")) }
        ol class="timeline" { @for entry in &entries.items { (entry.html(visit, &present)) } }
        (entries.pager(&visit.fields, "newest first"))
        @if is_cut { p class="rest" { span { "Older entries are left out. To see them: " code { "seedbed audit" } } } }
    };
    Ok(Page::new("History", json!({"entries": entries, "older_left_out": is_cut}), body))
}

/// The objects of these entries that still exist under their names, and so have a page.
async fn present_objects(visit: &Visit, entries: &[Entry]) -> Result<BTreeSet<String>, ApiError> {
    let keys: Vec<Key> =
        entries.iter().flat_map(|entry| &entry.changes).filter_map(|change| change.key.parse().ok()).collect();
    let objects = if keys.is_empty() { Vec::new() } else { visit.backend.objects(keys).await?.objects };
    Ok(objects.iter().map(|object| object.key.to_string()).collect())
}

/// Both lists as one, the newest first. An apply may be older than the entries that were read.
fn merged(audit: Vec<AuditRecord>, applies: &[Value], object: &str) -> Vec<Entry> {
    let mut entries: BTreeMap<u64, Entry> = BTreeMap::new();
    for record in audit {
        let AuditRecord { revision, at, by, address, source_revision, what: mut changes, .. } = record;
        changes.retain(|change| if object.is_empty() { !is_bookkeeping(&change.key) } else { change.key == object });
        let origin: String = if address.is_empty() { source_revision.chars().take(19).collect() } else { address };
        entries.insert(revision.0, Entry { revision: revision.0, at, by, origin, changes, ..Entry::default() });
    }
    for apply in applies {
        let revision = apply["revision"].as_u64().unwrap_or_default();
        if object.is_empty() || entries.contains_key(&revision) {
            let (at, by) = (timestamp(text(apply, "at")), text(apply, "by").to_owned());
            entries.entry(revision).or_insert(Entry { revision, at, by, ..Entry::default() }).apply =
                Some(summary(apply));
        }
    }
    entries.into_values().rev().filter(|entry| entry.apply.is_some() || !entry.changes.is_empty()).collect()
}

/// Whether a key is that of a status, which the cluster writes for itself.
fn is_bookkeeping(key: &str) -> bool {
    key.split_once('/').is_some_and(|(kind, _)| [SourceStatus::KIND, WebhookStatus::KIND].contains(&kind))
}

/// What an apply was, what it did, and the reason that was given.
fn summary(apply: &Value) -> String {
    let why = Some(text(apply, "why")).filter(|why| !why.is_empty()).unwrap_or("apply");
    match (text(apply, "summary"), text(apply, "reason")) {
        (summary, "") => format!("{why}: {summary}"),
        (summary, reason) => format!("{why}: {summary} · “{reason}”"),
    }
}

impl Entry {
    fn words(&self) -> String {
        let changes: Vec<String> = self.changes.iter().map(|it| format!("{} {}", it.did, it.key)).collect();
        format!("{} {} {}", self.by, self.apply.as_deref().unwrap_or_default(), changes.join(" "))
    }

    fn shortened(mut self) -> Self {
        self.changes_left_out = self.changes.len().saturating_sub(CHANGES_MAX);
        self.changes.truncate(CHANGES_MAX);
        self
    }

    fn html(&self, visit: &Visit, present: &BTreeSet<String>) -> Markup {
        html! {
            li id=(format!("r{}", self.revision)) class=[self.apply.is_some().then_some("card")] {
                p class="muted" {
                    (time(&visit.display_time, self.at)) " · revision " (self.revision) " · " (who(&self.by))
                    @if !self.origin.is_empty() { " from " (self.origin) }
                }
                @if let Some(apply) = &self.apply {
                    div class="bar" {
                        h2 { (apply) }
                        p class="actions" {
                            a href=(format!("/ui/history/{}", self.revision)) { "Differences" }
                            (rollback_link(visit, self.revision))
                        }
                    }
                }
                @for change in &self.changes {
                    p {
                        span class="verb" { (change.did) } " "
                        @if present.contains(&change.key) { (object_link(&change.key)) } @else { span class="key" { (change.key) } }
                        @if !change.member.is_empty() { " on " (change.member) }
                        " " span class="muted" { (clipped(&change.names.join(", "))) }
                    }
                }
                @if self.changes_left_out > 0 { p class="muted" { "and " (self.changes_left_out) " more" } }
            }
        }
    }
}

fn rollback_link(visit: &Visit, revision: u64) -> Markup {
    html! { @if visit.may_act() { a href=(format!("/ui/back/{revision}")) { "Back to this" } } }
}

/// One apply with its differences.
pub async fn apply(visit: &Visit, revision: u64) -> Result<Page, ApiError> {
    let mut apply: Value = visit.get(&format!("{}/{revision}", paths::HISTORY)).await?;
    let changes: Vec<AppliedChange> = typed(apply["changes"].take())?;
    let changes = Excerpt::paged(changes, &visit.fields, ROWS_MAX);
    let (title, at) = (format!("Revision {revision}"), visit.display_time.when(timestamp(text(&apply, "at"))));
    let lead = format!("{}, at {at} by {}", summary(&apply), who(text(&apply, "by")));
    let body = html! {
        div class="bar" { (heading(&title, &lead)) (rollback_link(visit, revision)) }
        section {
            @for change in &changes.items {
                article class="card" {
                    h2 { span class="verb" { (change.action) } " " (object_link(&change.key.to_string())) }
                    (differences("", &change.fields))
                    (changed_lines(&change.diff_lines()))
                    @for row in &change.members { (differences(&format!("{} ", row.member), &row.fields)) }
                }
            }
            (changes.pager(&visit.fields, "in the order of the plan"))
        }
    };
    apply["changes"] = json!(changes);
    Ok(Page::new(&title, apply, body))
}

fn differences(prefix: &str, fields: &[FieldChange]) -> Markup {
    html! { div class="value" { @for field in fields { p { (prefix) (clipped(&field.shown())) } } } }
}

fn changed_lines(lines: &[String]) -> Markup {
    html! { @if !lines.is_empty() { pre { @for line in lines { span class=[mark(line)] { (clipped(line)) "\n" } } } } }
}

/// The sign has a column of its own, because an unchanged line may begin with `-` too.
fn mark(line: &str) -> Option<&'static str> {
    match line.get(..3)? {
        "  +" => Some("good"),
        "  -" => Some("bad"),
        _ => None,
    }
}

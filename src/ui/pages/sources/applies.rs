//! The history of one source: its applies and their automatic rollbacks, each with a link to its differences.

use maud::{Markup, html};
use serde_json::Value;

use crate::budget::Excerpt;
use crate::links;
use crate::parts::{table, text, time, timestamp};
use crate::visit::Visit;
use seedbed_kinds::records::confirmation::CLUSTER;
use seedbed_kinds::source::commits::{CommitSummary, commit_name};

const APPLIES_MAX: usize = 10;

/// The entries of the cluster's history that are about a source, in the same order.
pub fn of_source(name: &str, history: &[Value]) -> Excerpt<Value> {
    let by = format!("source:{name}");
    let own = history.iter().filter(|it| text(it, "by") == by || is_rollback_of(&by, it, history));
    Excerpt::first(own.cloned().collect(), APPLIES_MAX)
}

/// A rollback names its commit, but not its source. Sources that share the commit are told apart by their objects.
fn is_rollback_of(by: &str, entry: &Value, history: &[Value]) -> bool {
    let applies =
        || history.iter().filter(move |it| it["reason"] == entry["reason"] && text(it, "by").starts_with("source:"));
    let is_shared = applies().any(|it| text(it, "by") != by);
    let overlaps = |apply: &Value| named(apply).iter().any(|key| named(entry).contains(key));
    text(entry, "by") == CLUSTER && applies().any(|it| text(it, "by") == by && (!is_shared || overlaps(it)))
}

fn named(entry: &Value) -> &[Value] {
    entry["objects"].as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The name of an entry's set, and the author and the subject of its commit. An earlier release has stored only the name.
fn described<'a>(entry: &'a Value, commits: &'a [CommitSummary]) -> (&'a str, &'a str) {
    let reason = text(entry, "reason");
    let stored =
        || commits.iter().find(|commit| commit_name(&commit.hash) == reason).map(|commit| commit.subject.as_str());
    reason.split_once(" by ").unwrap_or_else(|| (reason, stored().unwrap_or_default()))
}

pub fn section(visit: &Visit, applies: &Excerpt<Value>, commits: &[CommitSummary]) -> Markup {
    let rows = html! {
        @for entry in &applies.items {
            tr {
                @let (set, subject) = described(entry, commits);
                th scope="row" { (set) }
                td { (subject) }
                td { (time(&visit.display_time, timestamp(text(entry, "at")))) }
                td { @if text(entry, "why").is_empty() { "applied" } @else { (text(entry, "why")) } }
                td { a href=(links::item("history", &entry["revision"].to_string())) { (changes(entry)) } }
            }
        }
    };
    html! {
        section {
            h2 { "History" }
            @if applies.total == 0 { p class="muted" { "The history has no apply of this source." } }
            @else { (table("History", &["Manifests", "Subject", "When", "What", "Differences"], &rows)) }
            (applies.rest("seedbed history"))
        }
    }
}

fn changes(entry: &Value) -> &str {
    match text(entry, "summary") {
        "" => "details",
        summary => summary,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_source_has_its_own_rollbacks_although_another_shares_the_commit() {
        let history = [
            ("cluster", "commit b", "db"),
            ("source:web", "commit b", "web"),
            ("source:db", "commit b", "db"),
            ("unix:0", "commit a", "web"),
            ("cluster", "commit a", "cache"),
            ("source:web", "commit a", "web"),
        ]
        .map(|(by, reason, object)| json!({"by": by, "reason": reason, "objects": [object]}));
        assert_eq!(of_source("db", &history).items, [0_usize, 2].map(|at| history[at].clone()));
        assert_eq!(of_source("web", &history).items, [1_usize, 4, 5].map(|at| history[at].clone()));
        assert_eq!(of_source("other", &history).total, 0);
    }
}

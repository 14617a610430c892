//! The data that members have set aside after failovers, prunes, rebuilds and restores.

use maud::{Markup, html};

use crate::budget::{Excerpt, ROWS_MAX};
use crate::parts::{table, time, timestamp};
use crate::visit::Visit;
use seedbed_api::replication::{KeptStatus, ReplicationOverview};
use seedbed_status::replicas::{size, until};

/// The table, with the data of failovers first, and then the newest; nothing without kept data.
pub fn section(visit: &Visit, overview: &ReplicationOverview) -> Markup {
    let rows: Vec<&KeptStatus> = overview.kept.iter().chain(overview.retired.iter().rev()).collect();
    let rows = Excerpt::first(rows, ROWS_MAX);
    let cells = html! {
        @for row in &rows.items {
            tr {
                th scope="row" { code { (row.id) } }
                td { (row.instance) @if !row.volumes.is_empty() { " with " (row.volumes.join(", ")) } }
                td { (row.state) " on " (row.member) }
                td { (row.cause) @if let Some(at) = &row.retired_at { " at " (time(&visit.display_time, timestamp(at))) } }
                td { (size(row)) }
                td { (end(visit, row)) }
            }
        }
    };
    html! {
        @if rows.total > 0 {
            section {
                h2 { "Kept data" }
                (table("Kept data", &["ID", "Object", "State", "Cause", "Size", "Until"], &cells))
                (rows.rest("seedbed kept list"))
                p class="muted" { "To bring it back: " code { "seedbed kept restore ID" } }
            }
        }
    }
}

/// The moment or the event until which it is kept.
fn end(visit: &Visit, kept: &KeptStatus) -> String {
    let end = until(kept);
    if kept.until.as_deref() == Some(end) { visit.display_time.when(timestamp(end)) } else { end.to_owned() }
}

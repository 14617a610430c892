//! The part of the first page with the age of each instance's replica.

use maud::{Markup, html};

use crate::budget::{Excerpt, ROWS_MAX};
use crate::parts::{badge, known, table};
use crate::visit::Visit;
use seedbed_api::replication::{ReplicaStatus, ReplicationOverview};
use seedbed_model::OrderBy as _;
use seedbed_status::replicas::age;

/// The table, with the problems first; nothing without a replica.
pub fn section(visit: &Visit, overview: &ReplicationOverview) -> Markup {
    let mut rows: Vec<&ReplicaStatus> = overview.replicas.iter().collect();
    rows.order_by(|row| row.problem.is_empty());
    let rows = Excerpt::first(rows, ROWS_MAX);
    let cells = html! {
        @for row in &rows.items {
            tr {
                th scope="row" { (row.instance) }
                td { (row.active) }
                td { (row.standby) }
                td { (row.mode) }
                td { (badge(&known(visit, &row.state))) }
                td { (age(row)) }
            }
        }
    };
    html! {
        @if rows.total > 0 {
            section {
                h2 { "Replicas" }
                (table("Replicas", &["Instance", "Member", "Standby", "Failover", "State", "Replica"], &cells))
                (rows.rest("seedbed failover list"))
            }
        }
    }
}

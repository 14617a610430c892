//! The part of the first page with the age of each object's last good backup.

use maud::{Markup, html};

use crate::budget::{Excerpt, ROWS_MAX};
use crate::parts::{badge, known, table};
use crate::visit::Visit;
use seedbed_model::OrderBy as _;
use seedbed_status::backups::{BackupOverview, BackupRow};

/// The table, with the problems first; nothing without a target.
pub fn section(visit: &Visit, backups: &BackupOverview) -> Markup {
    let time = &visit.display_time;
    let mut rows: Vec<&BackupRow> = backups.rows.iter().collect();
    rows.order_by(|row| row.state(time) == "Ready");
    let rows = Excerpt::first(rows, ROWS_MAX);
    let cells = html! {
        @for row in &rows.items {
            tr {
                th scope="row" { (row.name()) }
                td { (row.status.target) }
                td { (badge(&known(visit, row.state(time)))) }
                td { (row.age(time)) }
            }
        }
    };
    html! {
        @if rows.total > 0 {
            section {
                h2 { "Backups" }
                (table("Backups", &["Object", "Target", "State", "Last good backup"], &cells))
                (rows.rest("seedbed backup status"))
            }
        }
    }
}

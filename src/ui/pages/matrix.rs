//! Objects by members, the worst first.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde_json::{Value, json};

use crate::budget::{Excerpt, ROWS_MAX, filter};
use crate::parts::{Tone, badge, empty, object_link, search, table};
use crate::visit::Visit;
use seedbed_model::{MemberName, OrderBy as _};
use seedbed_status::{Row, RowStates};

/// With more members than this, one column counts their states.
const COLUMNS_MAX: usize = 8;

/// The table of the rows that the query asks for, and the same for programs.
pub fn matrix(visit: &Visit, mut rows: Vec<&Row>, states: &RowStates, members: &[MemberName]) -> (Markup, Value) {
    filter(&mut rows, &visit.fields, |row| words(row, states));
    rows.order_by(|row| (worst(row, states), row.is_record, std::cmp::Reverse(row.cells.len())));
    let rows = Excerpt::paged(rows, &visit.fields, ROWS_MAX);
    let is_wide = members.len() <= COLUMNS_MAX;
    let mut columns = vec!["Object", "Status"];
    if is_wide {
        columns.extend(members.iter().map(MemberName::as_str));
    } else {
        columns.push("Members");
    }
    let body = html! {
        @for row in &rows.items {
            tr {
                th scope="row" { (object_link(&row.key.to_string())) }
                td { (badge(states.state(row).word())) }
                @if is_wide {
                    @for member in members { td { @if let Some(cell) = row.cells.get(member) { (badge(cell.state.label())) } } }
                } @else {
                    td { @for (word, count) in counts(row) { (count) " " (badge(word)) " " } }
                }
            }
        }
    };
    let markup = html! {
        section {
            div class="bar" { h2 { "Objects" } (search(visit)) }
            @if rows.total == 0 { (empty(visit, "No objects yet.", "seedbed apply PATH")) }
            @else { (table("Objects", &columns, &body)) }
            (rows.pager(&visit.fields, "worst first"))
        }
    };
    (markup, json!(rows.map(Row::json)))
}

fn worst(row: &Row, states: &RowStates) -> Tone {
    row.cells.values().map(|cell| Tone::of(cell.state.label())).fold(Tone::of(states.state(row).word()), Ord::min)
}

fn words(row: &Row, states: &RowStates) -> String {
    let cells: Vec<String> =
        row.cells.iter().map(|(member, cell)| format!("{member} {}", cell.state.label())).collect();
    format!("{} {} {}", row.key, states.state(row).word(), cells.join(" "))
}

fn counts(row: &Row) -> BTreeMap<&'static str, usize> {
    let mut counts = BTreeMap::new();
    for cell in row.cells.values() {
        *counts.entry(cell.state.label()).or_insert(0) += 1;
    }
    counts
}

//! The states of objects in the words of `seedbed status`.

use std::collections::BTreeSet;

use maud::{Markup, html};
use serde_json::json;

use crate::budget::{Excerpt, clipped};
use crate::parts::prose;
use crate::visit::{Visit, typed};
use seedbed_api::{ApiError, DriftReport, paths};
use seedbed_model::Key;
use seedbed_status::{StatusNotice, StatusView};

const HOLDS_MAX: usize = 8;

/// The objects that somebody has changed since their last apply. Only an administrator is told, and only from current data.
pub async fn drifted(visit: &Visit) -> Result<BTreeSet<Key>, ApiError> {
    if !visit.may_act() {
        return Ok(BTreeSet::new());
    }
    let report: DriftReport = typed(visit.post(&paths::drift_without_hosts(), json!({})).await?)?;
    Ok(report.drift.into_iter().map(|item| item.key).collect())
}

/// A note for each hold of a view.
pub fn holds(visit: &Visit, view: &StatusView) -> Markup {
    let holds = view.notices_at(&visit.display_time).filter(|notice| matches!(notice, StatusNotice::Hold { .. }));
    let holds = Excerpt::first(holds.filter(|_| visit.may_act()).collect(), HOLDS_MAX);
    html! {
        @for hold in &holds.items {
            div class="card note" { @for line in hold.lines(&visit.display_time) { p { (prose(&clipped(line.trim_start()))) } } }
        }
        (holds.rest("seedbed hold list"))
    }
}

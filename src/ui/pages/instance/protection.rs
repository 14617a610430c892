//! The copies of an instance's data: its snapshots, its backups, its replica and its kept data.

use maud::{Markup, html};
use serde::Serialize;
use serde_json::Value;

use super::super::{backups, kept, replicas};
use crate::budget::Excerpt;
use crate::parts::{action, button, prose, table, text, time, timestamp};
use crate::visit::Visit;
use seedbed_api::paths;
use seedbed_api::replication::ReplicationOverview;
use seedbed_model::{Object, OrderBy as _, Timestamp, suggest};
use seedbed_status::backups::BackupOverview;

const SNAPSHOTS_MAX: usize = 10;

#[derive(Serialize)]
struct ListedSnapshot {
    name: String,
    created_at: Timestamp,
    expires_at: Option<Timestamp>,
}

/// Each part is `None` when it is not known, or not for this visitor.
#[derive(Serialize)]
pub struct Protection {
    snapshots: Option<Excerpt<ListedSnapshot>>,
    backups: Option<Value>,
    replication: Option<ReplicationOverview>,
    #[serde(skip)]
    backup_rows: BackupOverview,
}

impl Protection {
    /// `records` has the records about the instance, and the members.
    pub async fn read(
        visit: &Visit,
        object: &Object,
        snapshots: Option<Vec<Value>>,
        records: Option<&[Object]>,
    ) -> Self {
        let mut backup_rows = BackupOverview::of(records.unwrap_or_default());
        backup_rows.rows.retain(|row| row.status.uid == object.uid);
        let answered = super::answer(visit.may_act(), visit.get::<ReplicationOverview>(paths::FAILOVER)).await;
        let mut replication = match records.map(seedbed_status::replicas::is_in_use) {
            Some(false) => Some(answered.unwrap_or_default()),
            Some(true) | None => answered,
        };
        if let Some(overview) = &mut replication {
            let key = object.key.to_string();
            overview.replicas.retain(|it| it.instance == key);
            overview.kept.retain(|it| it.instance == key);
            overview.retired.retain(|it| it.instance == key);
        }
        Self {
            snapshots: snapshots.as_deref().map(newest_first),
            backups: records.map(|_| backup_rows.json(&visit.display_time)),
            replication,
            backup_rows,
        }
    }

    pub fn html(&self, visit: &Visit, object: &Object) -> Markup {
        let mut problems = self.backup_rows.problems(&visit.display_time);
        problems.extend(self.replication.iter().flat_map(seedbed_status::replicas::problems));
        let lacking = [
            (self.backups.is_some() && self.backup_rows.rows.is_empty()).then_some("It has no backup target."),
            self.replication.as_ref().filter(|it| it.replicas.is_empty()).map(|_| "It has no replica."),
        ];
        html! {
            (self.snapshots(visit, object))
            (backups::section(visit, &self.backup_rows))
            @if let Some(replication) = &self.replication {
                (replicas::section(visit, replication))
                (kept::section(visit, replication))
            }
            section {
                @for (problem, advice) in &problems {
                    div class="card note warning" { p { (prose(problem)) } p class="advice" { (prose(advice)) } }
                }
                @if lacking.iter().any(Option::is_some) {
                    h2 { "Other copies" }
                    p class="muted" { @for sentence in lacking.iter().flatten() { (sentence) " " } }
                }
            }
        }
    }

    fn snapshots(&self, visit: &Visit, object: &Object) -> Markup {
        let Some(snapshots) = &self.snapshots else { return html! {} };
        let rows = html! {
            @for snapshot in &snapshots.items {
                tr {
                    th scope="row" { (snapshot.name) }
                    td { (time(&visit.display_time, snapshot.created_at)) }
                    td { @if let Some(at) = snapshot.expires_at { (time(&visit.display_time, at)) } @else { "never" } }
                }
            }
        };
        let controls = html! {
            input name="snapshot" aria-label="Name of the snapshot" placeholder="Name (optional)";
            (button("Take a snapshot"))
        };
        html! {
            section {
                div class="bar" { h2 { "Snapshots" } (action(visit, "snapshot", &[("key", &object.key.to_string())], &controls)) }
                @if snapshots.total == 0 { p class="muted" { "It has no snapshots." } }
                @else { (table("Snapshots", &["Snapshot", "Taken", "Expires"], &rows)) }
                (snapshots.rest(&suggest!("info {} --project {}", object.key.name, object.key.project).plain()))
            }
        }
    }
}

fn newest_first(listed: &[Value]) -> Excerpt<ListedSnapshot> {
    let snapshot = |it: &Value| ListedSnapshot {
        name: text(it, "name").to_owned(),
        created_at: timestamp(text(it, "created_at")),
        // LXD's API writes the year 1 for "never".
        expires_at: Some(timestamp(text(it, "expires_at"))).filter(|at| at.0 > 0),
    };
    let mut all: Vec<ListedSnapshot> = listed.iter().map(snapshot).collect();
    all.order_by(|it| std::cmp::Reverse(it.created_at));
    Excerpt::first(all, SNAPSHOTS_MAX)
}

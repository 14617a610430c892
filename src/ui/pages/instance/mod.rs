//! The part of an object's page that only instances have: health, usage, buttons, snapshots, backups, replica and console.

mod console;
mod controls;
mod protection;
mod vitals;

use futures_util::future::join4;
use maud::{Markup, html};
use serde::Serialize;
use serde_json::Value;
use tokio::time::timeout;

use super::hosts::LIMIT;
use crate::budget::clipped;
use crate::instances::instance_path;
use crate::parts::prose;
use crate::visit::Visit;
use protection::Protection;
use seedbed_api::{ApiError, InstanceState};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::BackupStatus;
use seedbed_kinds::hold::{self, Hold, HoldSpec};
use seedbed_kinds::instance::power;
use seedbed_kinds::replication::Replication;
use seedbed_model::{Key, MemberName, Object, Phase, Timestamp};
use seedbed_status::{Row, State};
use vitals::Vitals;

/// What the page shows of an instance.
#[derive(Serialize)]
pub struct InstancePart {
    why_stopped: Option<String>,
    console: Vec<String>,
    hold: Option<HoldSpec>,
    #[serde(flatten)]
    vitals: Vitals,
    #[serde(flatten)]
    protection: Protection,
}

impl InstancePart {
    /// `None` for an object of another kind. What a member does not answer is left empty.
    pub async fn read(visit: &Visit, (object, row): (&Object, &Row), members: &[MemberName]) -> Option<Self> {
        let key = &object.key;
        if !seedbed_plan::effective::is_instance(key) {
            return None;
        }
        let is_reachable = visit.outdated.is_none() && row.cells.values().all(|cell| cell.state != State::Offline);
        let state_path = instance_path(key, "state");
        let snapshots_path = format!("{}&recursion=1", instance_path(key, "snapshots"));
        let (log, state, snapshots, records) = join4(
            answer(is_reachable, visit.backend.read(instance_path(key, "console"))),
            answer(is_reachable, visit.get::<InstanceState>(&state_path)),
            answer(true, visit.get::<Vec<Value>>(&snapshots_path)),
            answer(visit.is_administrator(), visit.backend.objects(record_keys(key, members))),
        )
        .await;
        let records = records.map(|reply| reply.objects);
        let hold = hold::held(records.iter().flatten(), Timestamp(0)).remove(key);
        Some(Self {
            why_stopped: power::why_stopped(object),
            console: console::last_lines(&log.unwrap_or_default()),
            hold: hold.filter(|hold| !visit.display_time.is_past(hold.until)),
            vitals: Vitals::of(object, row, state),
            protection: Protection::read(visit, object, snapshots, records.as_deref()).await,
        })
    }

    /// The word for the heading: the power, unless something is wrong with the object.
    pub fn status<'a>(&'a self, row: &Row) -> &'a str {
        if row.status() == Phase::Created.status() { self.vitals.power() } else { row.status() }
    }

    pub fn html(&self, visit: &Visit, object: &Object) -> Markup {
        html! {
            section {
                h2 { "Health and usage" }
                @if let Some(why) = &self.why_stopped { p class="card note" { "It is not running. " (prose(&clipped(why))) } }
                (self.vitals.html())
                (controls::html(visit, object, self.hold.as_ref()))
            }
            (self.protection.html(visit, object))
            section {
                @if !self.console.is_empty() {
                    h2 { "Console" }
                    div class="card console" role="region" aria-label="Console" tabindex="0" { pre { (self.console.join("\n")) } }
                }
            }
        }
    }
}

/// The records about an instance, and the members that they may name.
fn record_keys(key: &Key, members: &[MemberName]) -> Vec<Key> {
    let own = [BackupStatus::key(key), Replication::key(key), Hold::key(&hold::name_of(key))];
    own.into_iter().chain(members.iter().map(Key::member)).collect()
}

async fn answer<T>(is_wanted: bool, request: impl Future<Output = Result<T, ApiError>>) -> Option<T> {
    if is_wanted { timeout(LIMIT, request).await.ok()?.ok() } else { None }
}

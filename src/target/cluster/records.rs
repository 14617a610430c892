//! The history, the owners and the holds of a cluster.

use hyper::Method;
use serde_json::json;

use super::super::{HistoryEntry, SecretsInPlan, TargetFuture, TargetHistory, TargetOwnership, hold_object};
use super::requests::{change, query_of};
use seedbed_api::{ManageRequest, paths};
use seedbed_client::Client;
use seedbed_kinds::hold::{HoldSpec, name_of};
use seedbed_kinds::records::history::RollbackCause;
use seedbed_model::{Key, Revision, Timestamp};

const HOLDS: &str = "/1.0/holds";

impl TargetHistory for Client {
    fn history(&self) -> TargetFuture<'_, Vec<HistoryEntry>> {
        Box::pin(async move {
            let applies: Vec<HistoryEntry> = self.get(paths::HISTORY).await?;
            Ok(applies.into_iter().map(completed).collect())
        })
    }

    fn past_apply(&self, revision: Revision, secrets: SecretsInPlan) -> TargetFuture<'_, HistoryEntry> {
        let path = format!("{}/{revision}{}", paths::HISTORY, query_of(secrets));
        Box::pin(async move { Ok(completed(self.get(&path).await?)) })
    }
}

fn completed(entry: HistoryEntry) -> HistoryEntry {
    HistoryEntry { is_rollback: RollbackCause::read(&entry.why).is_some(), ..entry }
}

impl TargetOwnership for Client {
    fn manage<'a>(&'a self, request: &'a ManageRequest) -> TargetFuture<'a, ()> {
        Box::pin(change(self, Method::POST, paths::MANAGE, Some(json!(request))))
    }

    fn holds(&self) -> TargetFuture<'_, Vec<HoldSpec>> {
        Box::pin(async move { Ok(self.get(&format!("{HOLDS}?recursion=1")).await?) })
    }

    fn hold<'a>(&'a self, key: &'a Key, until: Timestamp, reason: &'a str) -> TargetFuture<'a, ()> {
        Box::pin(change(self, Method::POST, HOLDS, Some(hold_object(key, until, reason))))
    }

    fn release_hold<'a>(&'a self, key: &'a Key) -> TargetFuture<'a, ()> {
        let path = format!("{HOLDS}/{}", paths::escape(&name_of(key)));
        Box::pin(async move { change(self, Method::DELETE, &path, None).await })
    }
}

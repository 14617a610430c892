//! The calls of a step that set data aside, or give it back.

use super::ApplyRun;
use crate::records::kept::KeptEntry;
use crate::write::calls::KeptCall;
use crate::write::kept::{KeptStore, KeptTerms, NextRoot};
use crate::write::steps::WriteStep;
use seedbed_client::ClientError;
use seedbed_kinds::data::{DEFAULT_RETENTION, KEEP_DELETED, LossCause};
use seedbed_model::{Change, Key, suggest};

impl ApplyRun<'_> {
    pub(super) async fn call_kept(&mut self, call: &KeptCall, step: &WriteStep<'_>) -> Result<(), ClientError> {
        let key = &step.planned.key;
        let applied = match &step.change {
            Some(Change::Put(put)) => put.applied.as_ref().map(|applied| applied.config()),
            _ => None,
        };
        let declared = applied.unwrap_or_default().0.into_keys().collect();
        let stored_key = step.planned.stored_key();
        let terms = self.terms(step, &stored_key);
        let rebuilt = KeptTerms { cause: LossCause::Rebuilt, ..terms };
        let mut store = self.kept_store();
        let outcome = match call {
            KeptCall::Prune => store.prune(key, terms).await,
            KeptCall::Rebuild(source) => store.replace_root(key, (NextRoot::Image(source), &declared), rebuilt).await,
            KeptCall::Exchange(id) => store.replace_root(key, (NextRoot::Kept(id), &declared), rebuilt).await,
            KeptCall::Return { id, before, after } => store.restore(id, key, (before, after)).await,
        };
        if outcome.as_ref().is_err_and(|error| error.status().is_some()) && store.mend().await.is_err() {
            self.progress.remarks.push(format!("{key} is set aside in part; the next apply sees to that"));
        }
        outcome
    }

    /// Tells the way back for an instance that has failed after its rebuild.
    pub(super) fn name_kept_root(&mut self, key: &Key) {
        let revision = self.inventory.next_revision();
        let is_own =
            |entry: &KeptEntry| entry.key == *key && entry.revision == revision && entry.cause == LossCause::Rebuilt;
        if let Some((id, _)) = self.inventory.kept.iter().find(|(_, entry)| is_own(entry)) {
            let remark = format!(
                "{key} has another root, and its earlier one is kept as {id}; to get it back: {}",
                suggest!("rollback")
            );
            self.progress.remarks.push(remark);
        }
    }

    fn kept_store(&mut self) -> KeptStore<'_> {
        KeptStore {
            link: self.setting.link,
            server: self.setting.before,
            inventory: self.inventory,
            stored: &mut self.stored,
        }
    }

    /// Without a time in the plan, a replaced root is destroyed when the apply is final.
    fn terms<'k>(&self, step: &WriteStep<'_>, recorded_as: &'k Key) -> KeptTerms<'k> {
        let before = self.setting.before;
        let time = step.planned.retention().map(|(time, _)| time).unwrap_or_default();
        let is_named = before
            .objects
            .get(&Key::server())
            .is_some_and(|server| server.shared["config"].get(KEEP_DELETED).is_some());
        let pause = self.paused.iter().find(|(pause, _)| pause.later == step.planned.key);
        KeptTerms {
            recorded_as,
            cause: LossCause::Deleted,
            revision: self.inventory.next_revision(),
            until: Some(before.at.after(time)),
            has_default_time: !is_named && time == DEFAULT_RETENTION,
            power: pause.map(|(_, power)| *power),
        }
    }
}

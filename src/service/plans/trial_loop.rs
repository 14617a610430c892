//! The leader's loop that ends trials: it passes an apply whose objects are healthy, and rolls back any other.

use std::collections::BTreeSet;
use std::time::Duration;

use super::history;
use crate::blocking::block_in_place;
use crate::commit::{commit_once, entry, stamp, submit};
use crate::error::store_failed;
use crate::loop_context::LoopContext;
use crate::objects::inherited::lacks_inherited;
use crate::objects::records;
use crate::rng::SystemRng;
use seedbed_api::ApiError;
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::records::confirmation::{CLUSTER, RemainingChange};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, is_input_everywhere};
use seedbed_model::{Change, Key, Object, Write};
use seedbed_plan::trial::{TrialProgress, progress};
use seedbed_plan::{
    AcceptedLosses, Context, Mode, Occasion, RecordedApply, Undo, UndoTerms, expect_no_pending, read_set, users,
};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_store::TopicSubscription;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The loop.
pub struct TrialLoop(pub LoopContext);

impl BackgroundLoop for TrialLoop {
    const SCHEDULE: Schedule = Schedule { is_leader_only: true, follows_leadership: true, ..Schedule::named("trials") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.node.store.changes(&[Trial::KIND, SourceKind::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let mut next = NextRound::OnChange;
        for record in self.0.node.store.list(Trial::KIND).map_err(store_failed)? {
            let trial: Trial = records::typed(&record)?;
            if trial.verdict.is_none() {
                next = NextRound::After(POLL_INTERVAL);
                if let Some((write, losses)) = block_in_place(|| self.decide(&record, trial))? {
                    submit(&self.0.server, write, &losses).await?;
                }
            } else if !trial.source.is_empty()
                && self.0.node.store.get(&SourceKind::key(&trial.source)).map_err(store_failed)?.is_none()
            {
                let forget = Change::Forget { key: record.key.clone() };
                commit_once(&self.0.server, CLUSTER, (vec![records::unchanged(&record)], vec![forget])).await?;
            }
        }
        Ok(next)
    }
}

impl TrialLoop {
    /// The entry that ends a trial; `None` while it goes on.
    fn decide(&self, record: &Object, trial: Trial) -> Result<Option<(Write, AcceptedLosses)>, ApiError> {
        let replica = &self.0.server.replica;
        let applies = history::records(replica)?;
        let superseded = self.superseded(&trial, &applies)?;
        let (mut write, losses, verdict) = match self.progress(&trial, &superseded)? {
            TrialProgress::Done => {
                (entry(replica, CLUSTER, Default::default()), AcceptedLosses::Nothing, TrialVerdict::Passed)
            }
            TrialProgress::Failed(cause) => self.roll_back(&trial, cause, (&applies, &superseded))?,
            TrialProgress::Queued(_) | TrialProgress::Pending(_) if replica.now() < trial.until => return Ok(None),
            TrialProgress::Queued(cause) | TrialProgress::Pending(cause) => {
                self.roll_back(&trial, format!("it was not healthy in time: {cause}"), (&applies, &superseded))?
            }
        };
        write.changes.extend(trial.applies.iter().map(|apply| Change::Forget { key: Trial::written_key(apply) }));
        let ended = Trial { verdict: Some(verdict), keys: Vec::new(), ..trial };
        write.expect.push(records::unchanged(record));
        write.changes.push(records::record(record.key.clone(), records::spec_of(&ended)?));
        Ok(Some((write, losses)))
    }

    /// The objects that other applies have changed since the trial began. Whoever applied last answers for them.
    fn superseded(&self, trial: &Trial, applies: &[Object]) -> Result<BTreeSet<Key>, ApiError> {
        let is_own = |apply: &&Object| trial.applies.contains(&apply.key.name);
        let first = applies.iter().filter(is_own).map(|apply| apply.uid).min().unwrap_or_default();
        let mut keys = BTreeSet::new();
        for apply in applies.iter().filter(|apply| apply.uid > first && !is_own(apply)) {
            keys.extend(history::before(&self.0.server.replica, apply)?.objects.into_iter().map(|was| was.key));
        }
        Ok(keys)
    }

    /// The progress of the changed objects, and of those that inherit from them.
    fn progress(&self, trial: &Trial, superseded: &BTreeSet<Key>) -> Result<TrialProgress, ApiError> {
        let store = &self.0.node.store;
        let mut keys: BTreeSet<Key> = trial.keys.iter().filter(|key| !superseded.contains(key)).cloned().collect();
        let inherited: Vec<Key> =
            keys.iter().filter(|key| is_heritable(key) || is_input_everywhere(key)).cloned().collect();
        let state = store.part(&|known| {
            let mut reads = read_set::of_users(&inherited, known);
            reads.keys.extend(keys.iter().cloned());
            reads
        });
        let state = state.map_err(store_failed)?;
        keys.extend(users(&inherited, &state).into_values().flatten().filter(|key| !superseded.contains(key)));
        let all = keys
            .iter()
            .filter_map(|key| state.get(key))
            .map(|it| progress(it, trial.begun, lacks_inherited(store, it)));
        Ok(all.max().unwrap_or(TrialProgress::Done))
    }

    fn roll_back(
        &self,
        trial: &Trial,
        cause: String,
        (applies, superseded): (&[Object], &BTreeSet<Key>),
    ) -> Result<(Write, AcceptedLosses, TrialVerdict), ApiError> {
        let replica = &self.0.server.replica;
        let own = trial.applies.iter().filter_map(|name| applies.iter().find(|apply| apply.key.name == *name));
        let mut recorded = Vec::new();
        for apply in own {
            let (before, after) = (history::before(replica, apply)?, super::trial::written(replica, &apply.key.name)?);
            recorded.push(RecordedApply { before, after });
        }
        let is_known = |key: &Key| recorded.iter().flat_map(|it| &it.before.objects).any(|was| was.key == *key);
        let unknown = trial.keys.iter().filter(|key| recorded.len() < trial.applies.len() && !is_known(key));
        let mut left: Vec<_> = unknown
            .map(|key| RemainingChange { key: key.clone(), why: "the history no longer has it".to_owned() })
            .collect();
        let (undo, terms) = (Undo::of(recorded), UndoTerms { recreates_empty: false, superseded: superseded.clone() });
        let state = self.0.node.store.part(&|known| undo.read_set(known)).map_err(store_failed)?;
        let liveness = replica.liveness();
        let context =
            Context { here: &self.0.node.name, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
        let rollback = undo.as_far_as_possible(&terms, &state, &context, &mut SystemRng).map_err(|findings| {
            ApiError::failed("cannot plan the rollback of an unhealthy apply").with_findings(findings)
        })?;
        tracing::warn!(reason = trial.reason, cause, "an apply is rolled back");
        let occasion = Occasion { why: "rolled back, because it was not healthy", reason: &trial.reason };
        let mut write = match rollback.plan.is_empty() {
            true => entry(replica, CLUSTER, Default::default()),
            false => rollback.plan.write_remembered(stamp(replica, CLUSTER), occasion, &state, applies),
        };
        expect_no_pending(&mut write);
        rollback.keep_unrestored(&mut write, &trial.applies, &state);
        left.extend(rollback.left);
        Ok((write, rollback.plan.losses(&state), TrialVerdict::RolledBack { cause, left }))
    }
}

//! Ends a trial that has not passed: that of this client, or one that another client has left open. The caller has the lock.

use std::time::Duration;

use super::apply::ApplyUnderLock;
use super::bookkeeping::{at_rest, store_final};
use super::control::ApplyControl;
use super::masking::without_values;
use super::progress::ApplyProgress;
use super::trial::{TrialEnd, judge};
use crate::link::ServerLink;
use crate::records::inventory::{Inventory, ServiceRecord, started_at};
use crate::records::journal::ApplyFailure;
use crate::records::trial::{OpenTrial, TrialContents};
use crate::records::undo;
use crate::snapshot::ServerSnapshot;
use crate::state::past;
use seedbed_api::ApplyRequest;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Code, Finding, Key};
use seedbed_target::{TargetError, TargetErrorKind, TrialRollback, UndoneTrial};

/// So many outages end the rollback of one trial. It would keep every later apply from the server.
const ROLLBACKS_MAX: u8 = 3;

/// A trial with its decrypted contents.
pub struct TrialToEnd<'a> {
    pub server: (&'a ServerLink, &'a ApplyControl),
    pub open: &'a OpenTrial,
    pub contents: &'a TrialContents,
}

/// Finishes or undoes the trial of a client that has gone. Returns its verdict if it has failed.
pub async fn take_over(
    server @ (link, control): (&ServerLink, &ApplyControl),
    snapshot: &ServerSnapshot,
) -> Result<Option<UndoneTrial>, TargetError> {
    let mut inventory = Inventory::of(snapshot)?;
    let Some(open) = inventory.trial.clone() else { return Ok(None) };
    control.report(&format!("Taking over the trial that an earlier apply ({}) has left open.", open.by));
    let Some(contents) = undo::open::<TrialContents>(&inventory.keys, open.revision, &open.sealed) else {
        let text =
            format!("the trial of the apply {} has no verdict: this client lacks the key of its record", open.revision);
        close(&mut inventory, &open, Some(&text), snapshot);
        link.store(&inventory.text()).await?;
        return Err(TargetError::new(
            TargetErrorKind::TrialFailed,
            format!("{text}; check its objects, and apply again"),
        ));
    };
    let is_whole = open.is_written && contents.stopped.iter().all(|key| started_at(snapshot, key).is_none());
    let mut cause = open.cause.clone();
    if is_whole && cause.is_none() {
        let _running = control.begin_trial(open.time);
        match judge(server, &contents.witnesses, contents.watch_time).await? {
            TrialEnd::Failed(why) => cause = Some(why),
            TrialEnd::Passed => {
                inventory.trial = None;
                return store_final(server, &mut inventory, snapshot).await.map(|_| None);
            }
        }
    }
    let trial = TrialToEnd { server, open: &open, contents: &contents };
    let (rollback, _) = Box::pin(trial.roll_back(cause.as_deref())).await?;
    Ok(cause.map(|_| UndoneTrial { source: open.source.clone(), reason: open.reason.clone(), rollback }))
}

impl TrialToEnd<'_> {
    /// Rolls the apply back. Without a `cause`, it was cut off before its verdict, and may be tried again. Returns the notes too.
    pub async fn roll_back(&self, cause: Option<&str>) -> Result<(TrialRollback, Vec<Finding>), TargetError> {
        let (link, control) = self.server;
        let _undoing = control.begin_undo();
        let snapshot = at_rest(link.snapshot().await?, link, control).await?;
        let mut inventory = Inventory::of(&snapshot)?;
        let stored = inventory.trial.get_or_insert_with(|| self.open.clone());
        stored.cause = cause.map(|cause| without_values(cause, None));
        stored.rollbacks = stored.rollbacks.saturating_add(1);
        let is_last = stored.rollbacks >= ROLLBACKS_MAX;
        link.store(&inventory.text()).await?;

        let reason = if self.open.reason.is_empty() { "the last apply" } else { &self.open.reason };
        let request = ApplyRequest { reason: format!("rollback of {reason}"), ..ApplyRequest::default() };
        let mut progress = ApplyProgress::default();
        let apply = ApplyUnderLock { link, control, request: &request, undone: Some(&self.contents.undo) };
        let (reply, after) = match Box::pin(apply.run(None, &mut progress, &mut None)).await {
            Ok(done) => done,
            Err(error) => return Err(self.give_up(cause, error, &progress, is_last).await),
        };
        let mut inventory = Inventory::of(&after)?;
        self.forget_failures(&mut inventory, &after);
        let rejection = cause.map(|cause| format!("it was rolled back: {cause}"));
        close(&mut inventory, self.open, rejection.as_deref(), &after);
        store_final(self.server, &mut inventory, &after).await?;
        if cause.is_none() {
            self.wait_for_witnesses().await?;
        }
        let reported: Vec<Finding> = progress.left.iter().map(past::not_rolled_back).collect();
        let notes = reply.notes.into_iter().filter(|note| note.code == Code::NoRollback && !reported.contains(note));
        let notes = notes.collect();
        Ok((TrialRollback { cause: cause.unwrap_or_default().to_owned(), left: progress.left }, notes))
    }

    /// The error for a rollback that has failed. After an outage the trial stays open, so that the next client goes on with it.
    async fn give_up(
        &self,
        cause: Option<&str>,
        error: TargetError,
        progress: &ApplyProgress,
        is_last: bool,
    ) -> TargetError {
        let (link, control) = self.server;
        let is_refused = progress.has_verdict() || matches!(error.kind, TargetErrorKind::Refused(_));
        let is_through = !progress.all.is_empty() && progress.done.len() == progress.all.len();
        if !(is_refused || is_through || is_last) || control.check().is_err() {
            return progress.explain(error);
        }
        let cause = cause.unwrap_or("an apply was cut off on trial");
        let message = format!("{cause}; its rollback has failed too: {error}; apply the earlier manifests");
        let closed = async {
            let snapshot = link.snapshot().await?;
            let mut inventory = Inventory::of(&snapshot)?;
            close(&mut inventory, self.open, Some(&message), &snapshot);
            link.store(&inventory.text()).await
        };
        match closed.await {
            Ok(()) => {
                TargetError::new(TargetErrorKind::TrialFailed, message).with_findings(progress.explain(error).findings)
            }
            Err(_) => progress.explain(error),
        }
    }

    /// A new object that has failed stays, and so does its failure.
    fn forget_failures(&self, inventory: &mut Inventory, after: &ServerSnapshot) {
        let objects = &self.contents.undo.objects;
        let is_undone = |key: &&Key| {
            !after.objects.contains_key(key) || objects.iter().any(|prior| prior.key == **key && prior.object.is_some())
        };
        for key in objects.iter().map(|prior| &prior.key).filter(is_undone) {
            inventory.failures.remove(&key.to_string());
            inventory.set_service(key, ServiceRecord { awaits_health: false, ..inventory.service(key) });
        }
    }

    /// The next trial counts only the witnesses that are healthy when it begins.
    async fn wait_for_witnesses(&self) -> Result<(), TargetError> {
        let (_, control) = self.server;
        let mut unchanged = self.contents.witnesses.clone();
        unchanged.retain(|witness| !witness.is_changed);
        let _running = control.begin_trial(self.open.time);
        judge(self.server, &unchanged, Duration::ZERO).await.map(drop)
    }
}

/// Takes a trial out of the inventory, and notes at its source why that is rejected.
fn close(inventory: &mut Inventory, open: &OpenTrial, rejection: Option<&str>, snapshot: &ServerSnapshot) {
    inventory.trial = None;
    if let Some((source, message)) = open.source.as_ref().zip(rejection) {
        let message = without_values(message, None);
        let failure =
            ApplyFailure { at: snapshot.at, message, source: Some(source.clone()), ..ApplyFailure::default() };
        inventory.failures.insert(SourceKind::key(source).to_string(), failure);
    }
}

//! An apply under the lock: the server is read and planned again, the steps are made, and the result is read back.

use super::bookkeeping::{at_rest, bind, store_digests, store_final, store_tidied};
use super::control::ApplyControl;
use super::masking::without_values;
use super::progress::ApplyProgress;
use super::run::{self, ApplySetting};
use super::steps::WriteStep;
use super::{image_sources, intent, order, trial};
use crate::checks::inquiry;
use crate::extensions::listed;
use crate::link::{LastRead, ServerLink};
use crate::planning::{FurtherInput, ServerPlan};
use crate::records::earlier_files;
use crate::records::history::{ApplyEnding, PastApply};
use crate::records::inventory::{Inventory, uuid};
use crate::records::journal::{ApplyFailure, ApplyJournal};
use crate::records::keys::RecordKey;
use crate::records::trial::{OpenTrial, TrialContents};
use crate::records::undo::{self, UNDO_BYTES_MAX, UndoRecord};
use crate::records::values_in_place::ValuesInPlace;
use crate::snapshot::ServerSnapshot;
use crate::{planned, planning, state};
use seedbed_api::{ApplyReply, ApplyRequest, PlanRequest};
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::DataId;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::source::SourceKind;
use seedbed_model::{ClusterState, FieldPath, suggest};
use seedbed_plan::{Action, Plan, PlannedChange, TrialReach, effective};
use seedbed_target::{TargetError, TargetErrorKind};

/// How many failed objects of one apply the inventory keeps.
const FAILURES_MAX: usize = 50;

/// One apply of a client that has the lock.
pub struct ApplyUnderLock<'a> {
    pub link: &'a ServerLink,
    pub control: &'a ApplyControl,
    pub request: &'a ApplyRequest,
    /// Makes it the rollback of the open trial, which has this record.
    pub undone: Option<&'a UndoRecord>,
}

/// A trial from the moment before its first write.
pub struct BegunTrial {
    pub open: OpenTrial,
    pub contents: TrialContents,
}

/// The request for the plan of an apply.
pub fn plan_request(apply: &ApplyRequest) -> PlanRequest {
    let ApplyRequest { desired, merge, selection, sync_policy, back_to, .. } = apply.clone();
    PlanRequest { desired, merge, selection, sync_policy, back_to, whole: false }
}

/// Fails for a plan that has errors, or is not the expected one.
pub fn check(plan: &Plan, apply: &ApplyRequest) -> Result<(), TargetError> {
    if !plan.barred.is_empty() {
        return Err(TargetError::barred(plan.barred.clone()));
    }
    if apply.expect.as_ref().is_some_and(|expect| *expect != plan.digest) {
        return Err(TargetError::new(TargetErrorKind::Stale, "the server has changed since the plan was made"));
    }
    Ok(())
}

impl ApplyUnderLock<'_> {
    /// Returns the server as it is afterwards. A trial is put into `begun` before anything is written.
    pub async fn run(
        &self,
        last: Option<LastRead>,
        progress: &mut ApplyProgress,
        begun: &mut Option<BegunTrial>,
    ) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
        let Self { link, control, request: apply, undone } = *self;
        let request = plan_request(apply);
        link.expect_pools(&request.desired).await?;
        let snapshot = match last.filter(LastRead::is_recent) {
            Some(last) => link.snapshot_after(last.snapshot, &last.planned).await?,
            None => link.snapshot().await?,
        };
        let mut snapshot = at_rest(snapshot, link, control).await?;
        let further = FurtherInput::read(link, (&request, undone), &snapshot).await?;
        let ServerPlan { mut plan, state, left } = planning::plan(&request, &snapshot, &further)?;
        progress.left = left;
        plan.barred.extend(inquiry::of_plan(link, &snapshot.info, &plan, &state).await?);
        check(&plan, apply)?;
        if plan.is_empty() {
            let in_place = ValuesInPlace::of(&request, &plan, &state, snapshot.at);
            let snapshot = store_tidied((link, control), &request, &in_place, snapshot).await?;
            return Ok((ApplyReply { revision: None, notes: plan.notes, confirm_until: None }, snapshot));
        }
        let mut steps = order::of(&plan, &state, &snapshot.info).map_err(TargetError::barred)?;
        image_sources::add_image_files(&mut steps, &request.desired);
        image_sources::complete_fingerprints(&mut steps, &state);
        let mut prior = undo::prior_objects(&plan, &state);
        link.create_key(&mut snapshot).await?;
        let mut inventory = further.inventory(&snapshot)?;
        self.supersede_trial(&mut inventory)?;
        let earlier_merges = request.back_to.map(|revision| inventory.merged_at(revision)).unwrap_or_default();
        let moved = plan.moved_paths(&state);
        let reach = apply.trial.map(|_| TrialReach::of(&plan, &state));
        drop(state);
        if plan.changes.iter().any(|change| effective::is_instance(&change.key)) {
            let reads = (&link.client, &snapshot, &further.files);
            earlier_files::add(&mut prior, (&plan, &moved), reads, &inventory, &planned::writes(&plan)).await;
        }
        let record = undo_record(prior, &request, &inventory, &snapshot);
        self.open_journal(&mut inventory, &record, &snapshot);
        if let Some(reach) = &reach {
            let contents = trial::contents(link, &request.desired, (&plan, reach), (&snapshot, record)).await;
            let open = self.open_trial(&inventory, &contents);
            inventory.trial = Some(open.clone());
            *begun = Some(BegunTrial { open, contents });
        }
        let revision = inventory.next_revision();
        let trial = begun.as_ref().map(|begun| &begun.contents);
        let mut after = self.write_steps(&request, (&plan, steps), (snapshot, inventory), trial, progress).await?;
        let further = FurtherInput::read(link, (&request, undone), &after).await?;
        let ServerPlan { plan: rest, state, .. } = planning::plan(&request, &after, &further)?;
        verify(&rest, &plan, &link.server)?;
        let in_place = ValuesInPlace::of(&request, &rest, &state, after.at);
        store_digests(link, &in_place, earlier_merges, &mut after).await?;
        Ok((ApplyReply { revision: Some(revision), notes: plan.notes, confirm_until: None }, after))
    }

    /// Only a rollback to before it may write while a trial is open.
    fn supersede_trial(&self, inventory: &mut Inventory) -> Result<(), TargetError> {
        let back_to = self.request.back_to;
        inventory.trial.take_if(|open| back_to.is_some_and(|revision| revision < open.revision));
        match inventory.trial.as_ref().filter(|_| self.undone.is_none()) {
            Some(open) => {
                let text = format!("another apply ({}) has left its trial open: apply again to end it", open.by);
                Err(TargetError::new(TargetErrorKind::Stale, text))
            }
            None => Ok(()),
        }
    }

    fn open_journal(&self, inventory: &mut Inventory, record: &UndoRecord, before: &ServerSnapshot) {
        let ApplyRequest { back_to, reason, .. } = self.request;
        let revision = inventory.next_revision();
        let of_rollback = back_to.filter(|_| reason.is_empty()).map(|to| format!("back to revision {to}"));
        let mut apply =
            PastApply::begin(revision, before.at, (&self.link.holder, of_rollback.as_deref().unwrap_or(reason)));
        apply.undo = undo::seal(&inventory.keys, revision, record).filter(|sealed| sealed.len() <= UNDO_BYTES_MAX);
        if inventory.keys.current().is_none() {
            self.control.report(
                "warning: this apply cannot be rolled back later: name a writable directory for history.key in SEEDBED_CONF",
            );
            // The journal needs digests even if no later command can compare them.
            inventory.digest_key = RecordKey::random().map(|key| key.digest_key().transient());
        }
        inventory.journal = Some(ApplyJournal { apply, ..ApplyJournal::default() });
    }

    fn open_trial(&self, inventory: &Inventory, contents: &TrialContents) -> OpenTrial {
        let revision = inventory.next_revision();
        OpenTrial {
            revision,
            by: self.link.holder.clone(),
            source: self.request.sync_policy.source.clone(),
            reason: self.request.reason.clone(),
            time: self.request.trial.unwrap_or_default(),
            sealed: undo::seal(&inventory.keys, revision, contents).unwrap_or_default(),
            ..OpenTrial::default()
        }
    }

    /// Makes the steps, and closes the journal, also after a failure. Returns the server as it is afterwards.
    async fn write_steps(
        &self,
        request: &PlanRequest,
        (plan, steps): (&Plan, Vec<WriteStep<'_>>),
        (before, mut inventory): (ServerSnapshot, Inventory),
        trial: Option<&TrialContents>,
        progress: &mut ApplyProgress,
    ) -> Result<ServerSnapshot, TargetError> {
        let Self { link, control, .. } = *self;
        inventory.bind(&before);
        progress.all = plan.changes.iter().map(|change| change.key.clone()).collect();
        let setting = ApplySetting { link, control, desired: &request.desired, before: &before, trial };
        let (stored, ended) = run::all(&steps, setting, &mut inventory, progress).await;
        if ended.is_ok() || trial.is_some() && progress.has_verdict() {
            let is_complete = progress.failed.is_empty() && ended.is_ok();
            let ending = match (is_complete, &progress.postponed) {
                (true, None) => ApplyEnding::Complete,
                (true, Some(_)) => ApplyEnding::Unfinished,
                (false, _) => ApplyEnding::Failed,
            };
            inventory.journal.iter_mut().for_each(|journal| journal.apply.end(ending));
            // A repair restores the earlier set, so the newest one stays rejected.
            let is_repair =
                trial.is_none() && inventory.journal.as_ref().is_some_and(|journal| journal.apply.is_repair);
            let source = request.sync_policy.source.as_deref().filter(|_| is_repair);
            let rejected = source.map(|source| SourceKind::key(source).to_string());
            inventory
                .failures
                .retain(|key, failure| rejected.as_ref() == Some(key) || !failure.is_superseded(key, request));
        }
        let read = link.snapshot_after(ServerSnapshot { inventory: stored, ..before }, &planning::keys(plan)).await;
        // Without an answer, or with data between two names, the journal stays open, and the next reader settles it.
        let after = match read {
            Ok(mut after) if !inventory.has_unfinished_kept() => {
                inventory.settle(&after);
                bind((link, control), request, &mut inventory, &mut after).await;
                let was_cut_off = ended.is_err() && !progress.has_verdict();
                note_failures(&mut inventory, (request, &steps), (progress, was_cut_off), &after);
                let stored = store_final((link, control), &mut inventory, &after).await;
                stored.map(|text| ServerSnapshot { inventory: Some(text), ..after })
            }
            read => link.store(&inventory.text()).await.and(read),
        };
        let open = progress.failed.first().map(|(_, error)| error).or(progress.postponed.as_ref());
        let refused = open.map_or(Ok(()), |error| Err(error.clone()));
        ended.and(refused).and(after)
    }
}

fn undo_record(
    prior: PriorObjects,
    request: &PlanRequest,
    inventory: &Inventory,
    before: &ServerSnapshot,
) -> UndoRecord {
    let merged_of = |prior: &PriorObject| Some((prior.key.to_string(), inventory.get(&prior.key)?.merged.clone()?));
    let root_of =
        |prior: &PriorObject| Some((DataId::of(prior.object.as_ref()?)?, uuid(before, &prior.key)?.to_owned()));
    let merged = prior.objects.iter().filter_map(merged_of).collect();
    let roots = prior.objects.iter().filter_map(root_of).collect();
    UndoRecord { objects: prior.objects, commands: earlier_files::commands(&request.desired), merged, roots }
}

/// Records why objects are not as declared. The next object stands for all that an apply has not reached before it `was_cut_off`.
/// A trial says so itself.
fn note_failures(
    inventory: &mut Inventory,
    (request, steps): (&PlanRequest, &[WriteStep<'_>]),
    (progress, was_cut_off): (&ApplyProgress, bool),
    after: &ServerSnapshot,
) {
    let unreached = steps.iter().map(|step| &step.planned.key).find(|key| !progress.done.contains(key));
    let interrupted =
        || TargetError::not_ready("it was interrupted before this object was done: apply the manifests again");
    let next = unreached.filter(|_| was_cut_off && inventory.trial.is_none()).map(|key| (key.clone(), interrupted()));
    let state = if progress.failed.is_empty() && next.is_none() { ClusterState::default() } else { state::of(after) };
    for (key, error) in progress.failed.iter().chain(&next).take(FAILURES_MAX) {
        let Some(step) = steps.iter().find(|step| step.planned.key == *key) else { continue };
        let object = state.get(key).or_else(|| state.get(&step.planned.stored_key()));
        let failure = ApplyFailure {
            at: after.at,
            message: without_values(&error.message, step.change.as_ref()),
            source: request.sync_policy.source.clone(),
            after: object.map(|object| intent::version_of(object, step, inventory)).unwrap_or_default(),
        };
        inventory.failures.insert(object.map_or(key, |object| &object.key).to_string(), failure);
    }
}

/// A server accepts some values and ignores them. Then the plan after the apply is not empty.
fn verify(rest: &Plan, applied: &Plan, server: &str) -> Result<(), TargetError> {
    fn paths(change: &PlannedChange) -> Vec<&FieldPath> {
        let fields = change.fields.iter().chain(change.members.iter().flat_map(|row| &row.fields));
        fields.map(|field| &field.path).collect()
    }
    // An object may have become free for pruning only now.
    let is_left = |change: &&PlannedChange| match change.action {
        Action::Delete => applied.changes.iter().any(|it| it.key == change.key),
        action => action != Action::Adopt,
    };
    let Some(change) = rest.changes.iter().find(is_left) else { return Ok(()) };
    let (key, differing) = (&change.key, paths(change));
    let names: Vec<&str> = differing.iter().map(|path| path.as_str()).collect();
    let what = if names.is_empty() { String::new() } else { format!(" in {}", listed(&names)) };
    let written = applied.changes.iter().find(|it| it.key == *key).map(paths);
    let text = match written.is_some_and(|written| differing.iter().any(|path| written.contains(path))) {
        // No server stores a check. A plan shows one until it has passed.
        true if differing.iter().all(|path| path.field() == "health") => {
            format!("{key} has its settings, but has not passed its health check since")
        }
        true => format!(
            "{server} has accepted {key}, but has stored something else{what}, or somebody has changed it since"
        ),
        false => format!("{key} has changed during the apply, and differs from its manifest{what}"),
    };
    Err(TargetError::not_ready(format!("{text}: see `{}`", suggest!("plan"))))
}

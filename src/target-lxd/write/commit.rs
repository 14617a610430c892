//! An apply: under the lock, the server is read and planned again, the steps are made, and the result is read back.

use super::bookkeeping::{at_rest, bind, lock, store_digests, store_tidied};
use super::control::ApplyControl;
use super::masking::without_values;
use super::progress::ApplyProgress;
use super::run::{self, ApplySetting};
use super::steps::{self, WriteStep};
use super::trial::ClientTrial;
use super::{intent, order};
use crate::checks::inquiry;
use crate::extensions::listed;
use crate::link::{LastRead, ServerLink};
use crate::planning::{FurtherInput, ServerPlan};
use crate::records::earlier_files;
use crate::records::history::{ApplyEnding, PastApply};
use crate::records::inventory::{Inventory, ServiceRecord};
use crate::records::journal::{ApplyFailure, ApplyJournal};
use crate::records::undo::{self, HistoryKey};
use crate::records::values_in_place::ValuesInPlace;
use crate::snapshot::ServerSnapshot;
use crate::state::past;
use crate::{planning, state};
use seedbed_api::{ApplyReply, ApplyRequest, PlanRequest};
use seedbed_kinds::Resource as _;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::source::SourceKind;
use seedbed_model::{ClusterState, Code, FieldPath, Finding, Key, Revision, suggest};
use seedbed_plan::{Action, Plan, PlannedChange, TrialReach, effective};
use seedbed_target::{TargetError, TargetErrorKind, TrialRollback};

/// How many failed objects of one apply the inventory keeps.
const FAILURES_MAX: usize = 50;

/// Applies a request, and returns the server as it is afterwards.
pub async fn commit(
    (link, control): (&ServerLink, &ApplyControl),
    request: &ApplyRequest,
    last: Option<LastRead>,
) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
    if request.confirm_ms.is_some() {
        return Err(planning::needs_seedbed("--confirm", &link.server));
    }
    let (_running, mut progress) = (control.begin().await, ApplyProgress::default());
    let work = async {
        let mut prior = None;
        let trial = request.trial.map(|time| control.begin_trial(time));
        let outcome = Box::pin(locked((link, control), (request, None), last, (&mut progress, &mut prior))).await;
        drop(trial);
        match (outcome, prior.filter(|_| !progress.has_passed && control.check().is_ok())) {
            (Err(cause), Some(prior)) => {
                Err(Box::pin(roll_back((link, control), request, (&cause, &prior), std::mem::take(&mut progress)))
                    .await)
            }
            (outcome, _) => outcome,
        }
    };
    let outcome = lock(link, control).await?.during(work).await;
    outcome.map_err(|error| progress.explain(error))
}

/// Rolls back an apply that has failed its trial, and returns the error that reports both.
async fn roll_back(
    (link, control): (&ServerLink, &ApplyControl),
    failed: &ApplyRequest,
    (cause, prior): (&TargetError, &PriorObjects),
    tried: ApplyProgress,
) -> TargetError {
    let (request, mut progress) = (
        ApplyRequest {
            reason: format!("rollback of {}", if failed.reason.is_empty() { "the last apply" } else { &failed.reason }),
            ..ApplyRequest::default()
        },
        ApplyProgress::default(),
    );
    let rolled_back = async {
        let (reply, after) = locked((link, control), (&request, Some(prior)), None, (&mut progress, &mut None)).await?;
        let mut inventory = Inventory::of(&after)?;
        // A new object that has failed stays, and so does its failure.
        let is_undone = |key: &&Key| {
            !after.objects.contains_key(key) || prior.objects.iter().any(|it| it.key == **key && it.object.is_some())
        };
        for key in tried.all.iter().filter(is_undone) {
            inventory.failures.remove(&key.to_string());
            inventory.set_service(key, ServiceRecord { awaits_health: false, ..inventory.service(key) });
        }
        if let Some(source) = &failed.sync_policy.source {
            let message = format!("it was rolled back: {}", without_values(&cause.message, None));
            let failure =
                ApplyFailure { at: after.at, message, source: Some(source.clone()), ..ApplyFailure::default() };
            inventory.failures.insert(SourceKind::key(source).to_string(), failure);
        }
        link.store(&inventory.text()).await.map(|()| reply.notes)
    };
    match rolled_back.await {
        Ok(mut notes) => {
            let reported: Vec<Finding> = progress.left.iter().map(past::not_rolled_back).collect();
            notes.retain(|note| note.code == Code::NoRollback && !reported.contains(note));
            let rollback = TrialRollback { cause: cause.message.clone(), left: progress.left };
            TargetError::rolled_back(rollback).with_findings(notes)
        }
        Err(error) => {
            let message = format!("{cause}; its rollback has failed too: {error}; apply the earlier manifests");
            TargetError::new(TargetErrorKind::TrialFailed, message).with_findings(progress.explain(error).findings)
        }
    }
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

/// `undone` makes it the rollback of that record. In a trial, `tried` gets its own record before anything is written.
async fn locked(
    (link, control): (&ServerLink, &ApplyControl),
    (request, undone): (&ApplyRequest, Option<&PriorObjects>),
    last: Option<LastRead>,
    (progress, tried): (&mut ApplyProgress, &mut Option<PriorObjects>),
) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
    let (apply, request) = (request, plan_request(request));
    link.expect_pools(&request.desired).await?;
    let snapshot = match last.filter(LastRead::is_recent) {
        Some(last) => link.snapshot_after(last.snapshot, &last.planned).await?,
        None => link.snapshot().await?,
    };
    let snapshot = at_rest(snapshot, link, control).await?;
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
    steps::add_image_files(&mut steps, &request.desired);
    let mut prior = undo::prior_objects(&plan, &state);
    let mut inventory = further.inventory(&snapshot)?;
    // The journal needs digests even if no later command can compare them.
    inventory.digest_key = link.lasting_digest_key().or_else(undo::transient_digest_key);
    let history_key = link.history_key.as_deref().and_then(HistoryKey::read);
    let undone_since = request.back_to.zip(history_key.as_ref());
    let earlier_merges = undone_since.map(|(revision, key)| inventory.merged_at(revision, key)).unwrap_or_default();
    let moved = plan.moved_paths(&state);
    let reach = control.is_on_trial().then(|| TrialReach::of(&plan, &state));
    drop(state);
    if plan.changes.iter().any(|it| effective::is_instance(&it.key)) {
        earlier_files::add(
            &mut prior,
            (&plan, &moved),
            (&link.client, &snapshot, &further.files),
            (&inventory, history_key),
            &crate::planned::writes(&plan),
        )
        .await;
    }
    *tried = control.is_on_trial().then(|| prior.clone());
    let trial = match &reach {
        Some(reach) => Some(ClientTrial::begin((link, control), &request.desired, &plan, reach, &snapshot).await),
        None => None,
    };
    let (revision, mut after) = write_steps(
        (link, control),
        (&request, &apply.reason),
        (&plan, prior, steps),
        (snapshot, inventory),
        trial,
        progress,
    )
    .await?;
    let further = FurtherInput::read(link, (&request, undone), &after).await?;
    let ServerPlan { plan: rest, state, .. } = planning::plan(&request, &after, &further)?;
    verify(&rest, &plan, &link.server)?;
    let in_place = ValuesInPlace::of(&request, &rest, &state, after.at);
    store_digests((link, control), &in_place, earlier_merges, &mut after).await?;
    Ok((ApplyReply { revision: Some(revision), notes: plan.notes, confirm_until: None }, after))
}

/// Makes the steps, and closes the journal, also after a failure. Returns the server as it is afterwards.
async fn write_steps(
    (link, control): (&ServerLink, &ApplyControl),
    (request, reason): (&PlanRequest, &str),
    (plan, prior, steps): (&Plan, PriorObjects, Vec<WriteStep<'_>>),
    (before, mut inventory): (ServerSnapshot, Inventory),
    trial: Option<ClientTrial<'_>>,
    progress: &mut ApplyProgress,
) -> Result<(Revision, ServerSnapshot), TargetError> {
    let at = before.at;
    let revision = Revision(inventory.revision.0 + 1);
    inventory.bind(&before);
    let of_rollback = request.back_to.filter(|_| reason.is_empty()).map(|it| format!("back to revision {it}"));
    let mut apply = PastApply::begin(revision, at, (&link.holder, of_rollback.as_deref().unwrap_or(reason)));
    let merged_of = |prior: &PriorObject| Some((prior.key.to_string(), inventory.get(&prior.key)?.merged.clone()?));
    let merged = prior.objects.iter().filter_map(merged_of).collect();
    let record =
        undo::UndoRecord { objects: prior.objects, commands: earlier_files::commands(&request.desired), merged };
    apply.undo = encrypted((link, control), &inventory, revision, &record);
    inventory.journal = Some(ApplyJournal { apply, ..ApplyJournal::default() });
    progress.all = plan.changes.iter().map(|change| change.key.clone()).collect();
    let setting = ApplySetting { link, control, desired: &request.desired, before: &before, trial: trial.as_ref() };
    let (stored, ended) = run::all(&steps, setting, &mut inventory, progress).await;
    if ended.is_ok() || trial.is_some() && control.check().is_ok() {
        let ending =
            if progress.failed.is_empty() && ended.is_ok() { ApplyEnding::Complete } else { ApplyEnding::Failed };
        inventory.journal.iter_mut().for_each(|journal| journal.apply.end(ending));
        // A repair restores the earlier set, so the newest one stays rejected.
        let is_repair = trial.is_none() && inventory.journal.as_ref().is_some_and(|it| it.apply.is_repair);
        let rejected =
            request.sync_policy.source.as_deref().filter(|_| is_repair).map(|it| SourceKind::key(it).to_string());
        inventory
            .failures
            .retain(|key, failure| rejected.as_ref() == Some(key) || !failure.is_superseded(key, request));
    }
    let mut after = link.snapshot_after(ServerSnapshot { inventory: stored, ..before }, &planning::keys(plan)).await;
    // Without an answer the journal stays open, and the next reader settles it.
    if let Ok(after) = &mut after {
        inventory.settle(after);
        bind((link, control), request, &mut inventory, after).await;
        // The next object stands for all that an interrupted apply has not reached.
        let next = steps
            .iter()
            .map(|it| &it.planned.key)
            .filter(|_| ended.is_err() && progress.failed.is_empty())
            .find(|key| !progress.done.contains(key));
        let remedy = if trial.is_some() {
            format!("undo it with {}", suggest!("rollback"))
        } else {
            "apply the manifests again".to_owned()
        };
        let next = next.map(|key| {
            (key.clone(), TargetError::not_ready(format!("it was interrupted before this object was done: {remedy}")))
        });
        let state =
            if progress.failed.is_empty() && next.is_none() { ClusterState::default() } else { state::of(after) };
        for (key, error) in progress.failed.iter().chain(&next).take(FAILURES_MAX) {
            let Some(step) = steps.iter().find(|step| step.planned.key == *key) else { continue };
            let object = state.get(key).or_else(|| state.get(&step.planned.stored_key()));
            let (message, source) =
                (without_values(&error.message, step.change.as_ref()), request.sync_policy.source.clone());
            let version = object.map(|object| intent::version_of(object, step, &inventory));
            let failure = ApplyFailure { at, message, source, after: version.unwrap_or_default() };
            inventory.failures.insert(object.map_or(key, |it| &it.key).to_string(), failure);
        }
    }
    let text = inventory.text();
    let stored = link.store(&text).await;
    let refused = progress.failed.first().map_or(Ok(()), |(_, error)| Err(error.clone()));
    Ok((
        revision,
        ServerSnapshot { inventory: Some(text), ..ended.and(refused).and(after).and_then(|it| stored.map(|()| it))? },
    ))
}

/// The record for the rollback of an apply. A rollback needs one key for all later applies, so another one gets a warning,
/// and so does a missing one.
fn encrypted(
    (link, control): (&ServerLink, &ApplyControl),
    inventory: &Inventory,
    revision: Revision,
    record: &undo::UndoRecord,
) -> Option<String> {
    let Some(file) = link.history_key.as_deref() else {
        control.report(
            "warning: this apply cannot be rolled back later: name a directory for history.key in SEEDBED_CONF",
        );
        return None;
    };
    let Some(key) = HistoryKey::read_or_create(file) else {
        control.report(&format!(
            "warning: this apply cannot be rolled back later: {} can be neither read as a key nor created; name a writable \
             directory in SEEDBED_CONF",
            file.display()
        ));
        return None;
    };
    let last = inventory.history.iter().find_map(|it| Some((it.revision, it.undo.as_ref()?)));
    if last.is_some_and(|(revision, text)| key.decrypt(revision, text).is_none()) {
        control.report(
            "warning: no rollback can undo this apply together with the last one: give all clients one history.key",
        );
    }
    key.encrypt(revision, record)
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

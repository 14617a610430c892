//! An apply: under the lock, the server is read and planned again, the calls are made, and the result is read back.

use std::collections::BTreeSet;

use hyper::Method;

use super::executor::{execute, write};
use super::steps::{self, WriteStage, WriteStep};
use super::turn;
use crate::extensions::listed;
use crate::link::{LastRead, ServerLink};
use crate::records::history::PastApply;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;
use crate::{paths, planning, records};
use seedbed_api::{ApplyReply, ApplyRequest, PlanRequest};
use seedbed_client::Client;
use seedbed_kinds::secrets;
use seedbed_model::{Change, Code, Key, Revision};
use seedbed_plan::{Action, Plan, PlannedChange};
use seedbed_sync::{Outage, TargetError, TargetErrorKind};

/// How many objects an error names as done, and as not done.
const NAMED_MAX: usize = 20;

/// The changes of an apply, and those that the server has accepted.
#[derive(Default)]
struct ApplyProgress {
    all: Vec<Key>,
    done: Vec<Key>,
    /// Those for which it has accepted at least one call.
    begun: BTreeSet<Key>,
}

/// Applies a request, and returns the server as it is afterwards.
pub async fn commit(
    link: &ServerLink,
    request: &ApplyRequest,
    last: Option<LastRead>,
) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
    if request.confirm_ms.is_some() {
        return Err(planning::needs_seedbed("--confirm", &link.server));
    }
    let mut progress = ApplyProgress::default();
    let outcome = link.locked(locked(link, request, last, &mut progress)).await;
    outcome.map_err(|error| progress.explain(error))
}

async fn locked(
    link: &ServerLink,
    request: &ApplyRequest,
    last: Option<LastRead>,
    progress: &mut ApplyProgress,
) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
    let ApplyRequest { desired, merge, selection, sync_policy, back_to, expect, reason, .. } = request.clone();
    let request = PlanRequest { desired, merge, selection, sync_policy, back_to, whole: false };
    let snapshot = match last.filter(LastRead::is_recent) {
        Some(last) => link.snapshot_after(last.snapshot, &last.planned).await?,
        None => link.snapshot().await?,
    };
    let (plan, state) = planning::plan(&request, &snapshot)?;
    if !plan.barred.is_empty() {
        return Err(TargetError::barred(plan.barred));
    }
    if expect.is_some_and(|expect| expect != plan.digest) {
        return Err(TargetError::new(TargetErrorKind::Stale, "the server has changed since the plan was made"));
    }
    if plan.is_empty() {
        return Ok((ApplyReply { revision: None, notes: plan.notes, confirm_until: None }, snapshot));
    }
    let steps = steps::of(&plan, &state, &snapshot.info);
    drop(state);
    let (revision, after) = write_steps(link, (&request, &reason), (&plan, steps), snapshot, progress).await?;
    let reply = ApplyReply { revision: Some(revision), notes: plan.notes, confirm_until: None };
    drop(plan.changes);
    verify(&planning::plan(&request, &after)?.0, &after)?;
    Ok((reply, after))
}

/// Makes the calls, and records what was done, also after a failure. Returns the server as it is afterwards.
async fn write_steps<'a>(
    link: &ServerLink,
    (request, reason): (&PlanRequest, &str),
    (plan, steps): (&'a Plan, Vec<WriteStep<'a>>),
    before: ServerSnapshot,
    progress: &mut ApplyProgress,
) -> Result<(Revision, ServerSnapshot), TargetError> {
    let (client, at, mut inventory) = (&link.client, before.at, Inventory::of(&before)?);
    if prepare(&steps, &mut inventory) {
        store(client, &inventory).await?;
    }
    progress.all = plan.changes.iter().map(|change| change.key.clone()).collect();
    let mut done = Vec::new();
    let executed = execute_steps(client, &steps, &mut inventory, (&mut done, progress)).await;
    done.iter().flat_map(|change| &change.restart_needed).for_each(|key| inventory.note_outdated(key, &before));
    let after = link.snapshot_after(before, &planning::keys(plan)).await;
    if let (Err(_), Ok(after)) = (&executed, &after)
        && let Some(step) = stored_despite_error(&steps, done.len(), request, after)
    {
        finish(step, &mut inventory, (&mut done, progress));
    }
    inventory.record_empty_fields(done.iter().map(|change| &change.key), &request.desired);
    after.iter().for_each(|after| inventory.bind(after));
    let revision = Revision(inventory.revision.0 + 1);
    done.extend(plan.changes.iter().filter(|change| executed.is_err() && progress.is_partly_done(&change.key)));
    if !done.is_empty() {
        inventory.add_to_history(PastApply::new(revision, (at, &link.holder, reason), &done, executed.is_err()));
    }
    let stored = store(client, &inventory).await;
    Ok((revision, ServerSnapshot { inventory: Some(inventory.text()), ..executed.and(stored).and(after)? }))
}

/// Forgets what was deleted by hand and is created again. Notes the restarts, which no later plan could tell from the server,
/// and returns whether there are any.
fn prepare(steps: &[WriteStep<'_>], inventory: &mut Inventory) -> bool {
    for step in steps.iter().filter(|step| step.planned.action == Action::Create) {
        inventory.remove(&step.planned.key);
    }
    let restarted = || steps.iter().filter(|step| step.calls.iter().any(|call| call.verb == "restart"));
    restarted().for_each(|step| inventory.entry(&step.planned.key).awaits_restart = true);
    restarted().next().is_some()
}

async fn execute_steps<'a>(
    client: &Client,
    steps: &[WriteStep<'a>],
    inventory: &mut Inventory,
    (done, progress): (&mut Vec<&'a PlannedChange>, &mut ApplyProgress),
) -> Result<(), TargetError> {
    for step in steps {
        let key = &step.planned.key;
        let is_turn = matches!(step.stage, WriteStage::Turn(_));
        let needs_address = is_turn && turn::has_address(client, key).await?;
        for call in &step.calls {
            execute(client, call).await.map_err(|error| {
                // The rebuild of a stopped instance has no such call, and must not lead to a start.
                if is_turn && step.calls.iter().any(|call| ["start", "restart"].contains(&call.verb)) {
                    inventory.entry(key).has_failed_turn = true;
                }
                let on = call.member.as_ref().map(|member| format!(" on {member}")).unwrap_or_default();
                let cause = without_secrets(error.to_string(), step.change.as_ref());
                let outage = if error.status().is_some() { Outage::Failed } else { Outage::NotReady };
                TargetError::new(
                    TargetErrorKind::Unavailable(outage),
                    format!("cannot {} {key}{on}: {cause}", call.verb),
                )
            })?;
            match call.verb {
                // The object has its owner from now on, even if a later call fails.
                "create" => step.change.iter().for_each(|change| inventory.record(change)),
                // The keys of an instance are written, so the next manifest can remove them, even if it does not start.
                "update" if step.stage == WriteStage::Instances => {
                    step.change.iter().for_each(|change| inventory.record(change))
                }
                "rename" => *inventory.entry(key) = inventory.remove(&step.planned.stored_key()).unwrap_or_default(),
                _ => {}
            }
            progress.begun.insert(key.clone());
        }
        if needs_address {
            turn::wait_for_address(client, key).await?;
        }
        if is_turn || step.calls.iter().any(|call| call.verb == "start") {
            inventory.entry(key).awaits_restart = false;
        }
        if step.is_last {
            finish(step, inventory, (done, progress));
        }
    }
    Ok(())
}

fn finish<'a>(
    step: &WriteStep<'a>,
    inventory: &mut Inventory,
    (done, progress): (&mut Vec<&'a PlannedChange>, &mut ApplyProgress),
) {
    if inventory.get(&step.planned.key).is_some() {
        inventory.entry(&step.planned.key).has_failed_turn = false;
    }
    step.change.iter().for_each(|change| inventory.record(change));
    done.push(step.planned);
    progress.done.push(step.planned.key.clone());
}

/// The step after the finished ones, if the server has its change. It saves a profile even when an instance refuses it.
fn stored_despite_error<'s, 'a>(
    steps: &'s [WriteStep<'a>],
    finished: usize,
    request: &PlanRequest,
    after: &ServerSnapshot,
) -> Option<&'s WriteStep<'a>> {
    let step = steps.iter().filter(|step| step.is_last).nth(finished).filter(|step| step.stage == WriteStage::Early)?;
    let (rest, _) = planning::plan(request, after).ok()?;
    let is_stored = rest.changes.iter().all(|it| it.key != step.planned.key || it.action == Action::Adopt);
    (is_stored && rest.barred.is_empty()).then_some(step)
}

/// A server quotes the values that it refuses.
fn without_secrets(message: String, change: Option<&Change>) -> String {
    let Some(Change::Put(put)) = change else { return message };
    let (mut spec, marked) = (put.spec.clone(), put.applied.iter().flat_map(secrets::marked).collect::<Vec<_>>());
    let is_secret = |name: &str| seedbed_kinds::is_secret(put.key.kind.as_str(), name) || marked.contains(&name);
    let values = secrets::values(&mut spec).into_iter().filter(|(name, value)| is_secret(name) && !value.is_empty());
    values.fold(message, |message, (_, value)| message.replace(value.as_str(), "***"))
}

/// Writes the inventory. The caller has the lock.
pub async fn store(client: &Client, inventory: &Inventory) -> Result<(), TargetError> {
    let (key, profile) = (paths::profile(records::INVENTORY), records::profile(records::INVENTORY, &inventory.text()));
    let written = match write(client, Method::PUT, &paths::of_object(&key, None), &profile).await {
        Err(error) if error.status() == Some(404) => {
            write(client, Method::POST, &paths::of_collection(&key, None), &profile).await
        }
        written => written,
    };
    written.map_err(|error| TargetError::not_ready(format!("cannot write {key}: {error}")))
}

/// A server accepts some values and ignores them. Then the plan after the apply is not empty.
fn verify(rest: &Plan, snapshot: &ServerSnapshot) -> Result<(), TargetError> {
    let Some(change) = rest.changes.iter().find(|change| change.action != Action::Adopt) else { return Ok(()) };
    let fields = change.fields.iter().chain(change.members.iter().flat_map(|row| &row.fields));
    let paths: Vec<&str> = fields.map(|field| field.path.as_str()).collect();
    let what = if paths.is_empty() { String::new() } else { format!(" in {}", listed(&paths)) };
    let server = snapshot.info.display_name();
    Err(TargetError::not_ready(format!(
        "{server} has accepted {}, but has stored something else{what}: see `seedbed plan`",
        change.key
    )))
}

impl ApplyProgress {
    fn is_partly_done(&self, key: &Key) -> bool {
        self.begun.contains(key) && !self.done.contains(key)
    }

    /// Adds what was done and what was not to an error of an unfinished apply.
    fn explain(&self, error: TargetError) -> TargetError {
        let done: BTreeSet<&Key> = self.done.iter().collect();
        let open: Vec<&Key> = self.all.iter().filter(|key| !done.contains(key)).collect();
        if open.is_empty() {
            return error;
        }
        let kind = match error.kind {
            TargetErrorKind::Unavailable(Outage::Failed) => TargetErrorKind::PartlyDone(Outage::Failed),
            _ => TargetErrorKind::PartlyDone(Outage::NotReady),
        };
        let partly: Vec<&Key> = open.iter().copied().filter(|key| self.begun.contains(key)).collect();
        let mut finding = Code::PartlyApplied
            .error(error.message.clone())
            .helping(format!("done: {}", named(&self.done.iter().collect::<Vec<_>>())))
            .helping(format!("not done: {}", named(&open)));
        finding.help.extend((!partly.is_empty()).then(|| format!("of these, changed in part: {}", named(&partly))));
        let finding = finding.helping("when the cause is removed, the next apply continues with the rest");
        TargetError { kind, message: error.message, findings: vec![finding] }
    }
}

fn named(keys: &[&Key]) -> String {
    let mut names: Vec<String> = keys.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    names.extend((keys.len() > NAMED_MAX).then(|| format!("{} more", keys.len() - NAMED_MAX)));
    if names.is_empty() { "nothing".to_owned() } else { listed(&names) }
}

//! Goes through the steps of an apply. The journal is stored before the calls that it announces. A failed step is taken back as far
//! as that is possible, and the apply goes on with what does not depend on it.

mod identity;
mod kept;
mod restore;

use std::collections::BTreeSet;

use serde_json::Value;

use super::calls::{ApiCall, CallSubject, REBUILD, WriteRequest};
use super::control::ApplyControl;
use super::dependents::{FailedChanges, FailureReach};
use super::executor::execute_past_profiles;
use super::progress::ApplyProgress;
use super::service::{InstanceService, failed};
use super::steps::{DeviceEdit, HTTPS_ADDRESS, InstancePause, WriteStage, WriteStep};
use super::trial::{self, TrialEnd};
use super::{intent, masking, protection, turn};
use crate::link::ServerLink;
use crate::mapping::instance;
use crate::paths;
use crate::records::digests::digest;
use crate::records::entry::InventoryEntry;
use crate::records::history::ApplyEnding;
use crate::records::inventory::{Inventory, ServiceRecord, started_at, uuid};
use crate::records::journal::WriteIntent;
use crate::records::trial::TrialContents;
use crate::snapshot::ServerSnapshot;
use seedbed_client::ClientError;
use seedbed_kinds::directives::rebuild_keys;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::instance::service::{FILES, HEALTH, order};
use seedbed_kinds::{self as kinds, Prune};
use seedbed_model::{Change, Desired, Key, Spec, suggest, words};
use seedbed_plan::Action;
use seedbed_target::{Outage, TargetError, TargetErrorKind};

/// How many steps one write of the journal announces.
const ANNOUNCED_MAX: usize = 100;

/// What an apply works with.
#[derive(Clone, Copy)]
pub struct ApplySetting<'a> {
    pub link: &'a ServerLink,
    pub control: &'a ApplyControl,
    pub desired: &'a Desired,
    /// The server when the plan was made.
    pub before: &'a ServerSnapshot,
    /// With `--rollback`, the instances that must stay healthy.
    pub trial: Option<&'a TrialContents>,
}

struct ApplyRun<'a> {
    setting: ApplySetting<'a>,
    inventory: &'a mut Inventory,
    progress: &'a mut ApplyProgress,
    /// The text of the inventory on the server.
    stored: Option<String>,
    failed: FailedChanges,
    /// The objects for which a call was sent.
    tried: BTreeSet<String>,
    /// The instances that are down for a step, each with its power before.
    paused: Vec<(InstancePause, PowerState)>,
    /// The edits of devices that were made for a change which is not complete, each with the key of that change.
    prepared: Vec<(Key, DeviceEdit)>,
}

enum StepError {
    /// The server has refused the step.
    Refused(TargetError),
    /// No further step can be made.
    Fatal(TargetError),
}

/// Makes the steps. Afterwards the journal has only the intents of changes that were begun and are not complete. Returns the text of
/// the inventory on the server, and the error that has ended the apply early.
pub async fn all(
    steps: &[WriteStep<'_>],
    setting: ApplySetting<'_>,
    inventory: &mut Inventory,
    progress: &mut ApplyProgress,
) -> (Option<String>, Result<(), TargetError>) {
    // No later plan could tell the restarts from the server.
    for step in steps.iter().filter(|step| step.calls.iter().any(|call| call.verb == "restart")) {
        inventory.entry(&step.planned.key).awaits_restart = true;
    }
    let watching = steps.iter().filter(|step| step.has_call(&[REBUILD]) && watches_keys(step, inventory));
    let newly_owed: Vec<Key> = watching.map(|step| step.planned.stored_key()).collect();
    for key in &newly_owed {
        inventory.entry(key).awaits_rebuild = uuid(setting.before, key).map(str::to_owned);
    }
    let (stored, failed, tried) = (setting.before.inventory.clone(), FailedChanges::default(), BTreeSet::new());
    let (paused, prepared) = (Vec::new(), Vec::new());
    let mut run = ApplyRun { setting, inventory, progress, stored, failed, tried, paused, prepared };
    let after_verdict = steps.iter().position(|step| step.stage >= WriteStage::Deletions && setting.trial.is_some());
    let (changes, deletions) = steps.split_at(after_verdict.unwrap_or(steps.len()));
    let ended = async {
        run.go(changes).await?;
        run.judge(deletions).await?;
        run.go(deletions).await
    }
    .await;
    run.take_back(None).await;
    if ended.is_ok() && run.progress.begun.is_empty() {
        newly_owed.iter().for_each(|key| run.change_entry(key, |entry| entry.awaits_rebuild = None));
    }
    run.inventory.journal.iter_mut().for_each(|journal| journal.intents.retain(|key, _| run.tried.contains(key)));
    (run.stored, ended)
}

/// Whether the instance of a step has `rebuild_on`, and owes no rebuild yet.
fn watches_keys(step: &WriteStep<'_>, inventory: &Inventory) -> bool {
    let Some((entry, Change::Put(put))) = inventory.get(&step.planned.stored_key()).zip(step.change.as_ref()) else {
        return false;
    };
    let declared = put.applied.as_ref().or(entry.digests.as_ref());
    entry.awaits_rebuild.is_none() && declared.is_some_and(|declared| !rebuild_keys(declared).is_empty())
}

/// Whether the journal announces a step only when it is the next. An object with data must never pass for ours by mistake.
fn is_announced_alone(step: &WriteStep<'_>) -> bool {
    let has_data = kinds::of(&step.planned.key).is_some_and(|kind| kind.handling().prune == Prune::UntilMade);
    has_data && step.planned.action == Action::Create
}

impl<'a> ApplyRun<'a> {
    async fn go(&mut self, steps: &[WriteStep<'_>]) -> Result<(), TargetError> {
        for (at, step) in steps.iter().enumerate() {
            self.setting.control.check()?;
            let key = &step.planned.key;
            let follows_failure = step.takes_turn() && self.awaits_failed(key);
            if follows_failure || self.failed.holds_back(step, || self.intent(step).is_repair) {
                self.progress.held_back.extend((!self.failed.has(key)).then(|| key.clone()));
                self.failed.add(step, FailureReach::default());
                self.start_as_it_was(step).await?;
            } else {
                let was_left_stopped = self.inventory.get(key).is_some_and(|entry| entry.has_failed_turn);
                match self.make(step, &steps[at + 1..]).await {
                    Ok(()) => continue,
                    Err(StepError::Fatal(error)) => return Err(error),
                    Err(StepError::Refused(error)) if error.is_postponed() => self.postpone(step, error),
                    Err(StepError::Refused(error)) => self.progress.failed.push((key.clone(), error)),
                }
                self.name_kept_root(key);
                self.failed.add(step, self.reach_of(step, was_left_stopped));
            }
            self.take_back(Some(step)).await;
        }
        Ok(())
    }

    /// Notes a step whose wait has ended early. A later apply goes on with that wait, and must not repeat the restart.
    fn postpone(&mut self, step: &WriteStep<'_>, error: TargetError) {
        let key = &step.planned.key;
        if self.tried.contains(&key.to_string()) && step.has_call(&["start", "restart"]) {
            self.change_entry(key, |entry| entry.awaits_restart = false);
        }
        self.progress.postponed.get_or_insert(error);
    }

    fn reach_of(&self, step: &WriteStep<'_>, was_left_stopped: bool) -> FailureReach {
        let key = &step.planned.key;
        let record = self.inventory.service(key);
        let is_unhealthy = step.planned.action != Action::Create && record.awaits_health;
        let is_turn =
            was_left_stopped || matches!(step.stage, WriteStage::Turn(_)) || step.changes_files() || is_unhealthy;
        let declared = self.setting.desired.objects.get(key).map(|declared| declared.spec.clone());
        let is_old_service = is_unhealthy && !record.is_new && step.calls.is_empty();
        FailureReach {
            turn: is_turn.then_some(declared),
            spares_deletions: is_old_service && self.setting.trial.is_none(),
        }
    }

    /// Starts an instance whose change is held back, if it has stopped although its last declaration has it running.
    async fn start_as_it_was(&mut self, step: &WriteStep<'_>) -> Result<(), TargetError> {
        let key = &step.planned.key;
        let last = self.inventory.get(key).and_then(|entry| entry.last_applied());
        let running = digest(instance::STATE, &PowerState::Running.word().into());
        let is_to_run = last.is_some_and(|last| last.text(instance::STATE) == running);
        let has_stopped =
            self.setting.before.objects.contains_key(key) && started_at(self.setting.before, key).is_none();
        let is_untouched =
            !self.tried.contains(&key.to_string()) && !self.progress.failed.iter().any(|(it, _)| it == key);
        if !(is_to_run && has_stopped && is_untouched && step.has_call(&["start"])) || self.awaits_failed(key) {
            return Ok(());
        }
        self.setting.control.checks.forget(key);
        match self.call(key, &self.subject(key).action("start"), step).await {
            Err(StepError::Fatal(error)) => return Err(error),
            Err(StepError::Refused(error)) => self.progress.remarks.push(error.message),
            Ok(()) => self.progress.remarks.push(format!("{key} was started without its change")),
        }
        Ok(())
    }

    /// The declared instances that one starts after.
    fn earlier_of(&self, instance: &Key) -> Vec<Key> {
        let all = &self.setting.desired.objects;
        let names = all.get(instance).into_iter().flat_map(|declared| order::names(&declared.spec));
        names.flat_map(|name| order::meant(instance, name, &|key| all.contains_key(key))).collect()
    }

    fn awaits_failed(&self, instance: &Key) -> bool {
        self.earlier_of(instance).iter().any(|earlier| self.failed.has_failed(earlier))
    }

    /// Gives the verdict of a trial. Until then, the instances of the deletions are only stopped.
    async fn judge(&mut self, deletions: &[WriteStep<'_>]) -> Result<(), TargetError> {
        let ApplySetting { link, control, trial, .. } = self.setting;
        let Some(trial) = trial.filter(|_| self.progress.failed.is_empty() && self.progress.postponed.is_none()) else {
            return Ok(());
        };
        for step in deletions.iter().filter(|step| trial.stopped.contains(&step.planned.key)) {
            match self.stop(step).await {
                Ok(()) => {}
                Err(StepError::Refused(error)) => return Err(self.progress.reject(error)),
                Err(StepError::Fatal(error)) => return Err(error),
            }
        }
        if !trial.witnesses.is_empty() {
            self.inventory.trial.iter_mut().for_each(|open| open.is_written = true);
            link.store(self.stored.insert(self.inventory.text())).await?;
        }
        if let TrialEnd::Failed(cause) = trial::judge((link, control), &trial.witnesses, trial.watch_time).await? {
            return Err(self.progress.reject(failed(cause)));
        }
        self.inventory.trial = None;
        self.progress.has_passed = true;
        Ok(())
    }

    async fn stop(&mut self, step: &WriteStep<'_>) -> Result<(), StepError> {
        self.pause(step).await?;
        self.setting.link.store(self.stored.insert(self.inventory.text())).await.map_err(StepError::Fatal)?;
        for call in step.calls.iter().filter(|call| call.verb == "stop") {
            self.call(&step.planned.key, call, step).await?;
        }
        Ok(())
    }

    async fn make(&mut self, step: &WriteStep<'_>, later: &[WriteStep<'_>]) -> Result<(), StepError> {
        let (ApplySetting { link, control, .. }, key) = (self.setting, &step.planned.key);
        let is_turn = matches!(step.stage, WriteStage::Turn(_));
        let needs_address = is_turn && turn::has_address(&link.client, key).await.map_err(StepError::Refused)?;
        self.wait_for_earlier(step).await.map_err(|error| self.failure(error))?;
        if step.planned.action == Action::Delete {
            self.check_identity(key, "deleted").await?;
        }
        let stops = self.pause(step).await?;
        if !step.calls.is_empty() || step.changes_files() {
            self.announce(step, later).await.map_err(StepError::Fatal)?;
        }
        self.identify_adopted(step).await?;
        if step.needs_unguarded() {
            let lifted = protection::lift(link, &step.planned.stored_key(), self.setting.before).await;
            lifted.map_err(|error| step_error(&error, format!("cannot lift the protection of {key}: {error}")))?;
        }
        for (user, call) in &stops {
            self.call(user, call, step).await?;
        }
        let service = self.service(step);
        if !step.calls.is_empty() || step.changes_files() {
            control.checks.forget(key);
        }
        for call in &step.calls {
            self.tried.insert(key.to_string());
            if let Some(service) = service.as_ref().filter(|_| ["start", "restart"].contains(&call.verb)) {
                let written = self.write_files(service, step, step.has_call(&["create", REBUILD]));
                written.await.map_err(|error| self.failure(error))?;
            }
            self.call_and_identify(call, step).await?;
            let edit = || DeviceEdit { key: step.planned.stored_key(), call: call.clone() };
            self.prepared.extend(step.is_preparation.then(|| (key.clone(), edit())));
        }
        if needs_address {
            let waited = turn::wait_for_address(&link.client, key, control).await;
            waited.map_err(|error| self.failure(error))?;
        }
        if let Some(service) = service.filter(|_| step.is_last) {
            self.activate(&service, step).await.map_err(|error| self.failure(error))?;
        }
        if step.is_last {
            self.finish(step);
        }
        if is_turn || step.calls.iter().any(|call| call.verb == "start") {
            self.change_entry(key, |entry| entry.awaits_restart = false);
        }
        Ok(())
    }

    fn failure(&self, error: TargetError) -> StepError {
        self.setting.control.check().map_or_else(StepError::Fatal, |()| StepError::Refused(error))
    }

    /// `None` unless the object of the step is an instance with files or a health check, now or before.
    fn service<'s>(&mut self, step: &'s WriteStep<'_>) -> Option<InstanceService<'s>>
    where
        'a: 's,
    {
        let (ApplySetting { link, control, desired, .. }, key) = (self.setting, &step.planned.key);
        let earlier = step.planned.earlier_key().map(|old| self.inventory.set_service(&old, ServiceRecord::default()));
        if let Some(record) = earlier.filter(|record| *record != ServiceRecord::default()) {
            self.inventory.set_service(key, record);
        }
        let is_service = |spec: &Spec| [FILES, HEALTH].iter().any(|field| spec.0.contains_key(*field));
        let (spec, declared) = match &step.change {
            // The records of earlier releases have no files to roll back to.
            Some(Change::Put(put)) if desired.objects.is_empty() && !is_service(&put.spec) && !step.changes_files() => {
                return None;
            }
            Some(Change::Put(put)) => (&put.spec, put.applied.as_ref()),
            Some(_) => return None,
            None => desired.objects.get(key).map(|it| (&it.spec, Some(&it.spec)))?,
        };
        (is_service(spec) || self.inventory.service(key) != ServiceRecord::default())
            .then(|| InstanceService::new((link, control), key, spec, declared))
    }

    async fn write_files(
        &mut self,
        service: &InstanceService<'_>,
        step: &WriteStep<'_>,
        is_new_root: bool,
    ) -> Result<(), TargetError> {
        let is_new = step.planned.action == Action::Create;
        service.spare((self.inventory, &mut self.stored), &step.unsaved_paths, is_new).await?;
        service.write_files((self.inventory, &mut self.stored), &step.planned.fields, is_new_root).await
    }

    async fn activate(&mut self, service: &InstanceService<'_>, step: &WriteStep<'_>) -> Result<(), TargetError> {
        let has_started = step.has_call(&["start", "restart"]);
        // A disk may hide what was written before the start.
        self.write_files(service, step, !has_started && step.has_call(&["create", REBUILD])).await?;
        let key = &step.planned.key;
        self.progress.begun.insert(key.clone());
        if !step.calls.is_empty() || step.changes_files() {
            self.setting.control.checks.forget(key);
        }
        let record = self.inventory.service(key);
        let is_new = record.is_new || record.awaits_health && step.planned.action == Action::Create;
        self.inventory.set_service(key, ServiceRecord { is_new, ..record });
        service.activate((self.inventory, &mut self.stored), has_started).await
    }

    /// Waits for the instances that the one of the step starts after.
    async fn wait_for_earlier(&self, step: &WriteStep<'_>) -> Result<(), TargetError> {
        let (ApplySetting { link, control, desired, .. }, key) = (self.setting, &step.planned.key);
        let earlier = if step.has_call(&["start", "restart"]) { self.earlier_of(key) } else { Vec::new() };
        for (earlier, declared) in earlier.iter().filter_map(|it| desired.objects.get_key_value(it)) {
            if self.failed.has(earlier) {
                let postponed = self.progress.postponed.clone().filter(|_| self.progress.failed.is_empty());
                return Err(
                    postponed.unwrap_or_else(|| failed(format!("{key} starts after {earlier}, which has failed")))
                );
            }
            if self.setting.before.objects.contains_key(earlier) {
                let service = InstanceService::new((link, control), earlier, &declared.spec, Some(&declared.spec));
                let waited = service.wait_for_health().await;
                waited.map_err(|error| match error.is_postponed() {
                    true => error,
                    false => failed(format!("{key} was not started: {}", error.message)),
                })?;
            }
        }
        Ok(())
    }

    /// Notes the instances that are down for a step. Returns the calls that stop those which are not its own object.
    async fn pause(&mut self, step: &WriteStep<'_>) -> Result<Vec<(Key, ApiCall)>, StepError> {
        let mut stops = Vec::new();
        for pause in &step.pauses {
            let answer = self
                .read(&pause.key)
                .await
                .map_err(|error| step_error(&error, format!("cannot read {}: {error}", pause.key)))?;
            let Some(power) = instance::power(&answer).filter(|it| *it != PowerState::Stopped) else { continue };

            self.inventory.paused.extend([&pause.key, &pause.later].map(ToString::to_string));
            self.paused.retain(|(it, _)| it.later != pause.later);
            self.paused.push((pause.clone(), power));
            if pause.later != step.planned.key {
                let calls = self.subject(&pause.key).power(power.word(), PowerState::Stopped.word());
                stops.extend(calls.into_iter().map(|call| (pause.key.clone(), call)));
            }
        }
        Ok(stops)
    }

    /// Stores the intent of a step, unless the server has it, together with those of the next steps.
    async fn announce(&mut self, step: &WriteStep<'_>, later: &[WriteStep<'_>]) -> Result<(), TargetError> {
        let is_last_contact = step.stage == WriteStage::Address;
        if self.announced(step).is_some() && step.pauses.is_empty() && !is_last_contact {
            return Ok(());
        }
        let next = later.iter().filter(|it| !it.calls.is_empty()).take_while(|it| !is_announced_alone(it));
        let steps = [step].into_iter().chain(next).take(ANNOUNCED_MAX);
        let intents: Vec<_> = steps.map(|it| (it.planned.key.to_string(), self.intent(it))).collect();
        let journal = self.inventory.journal.get_or_insert_default();
        journal.intents.extend(intents);
        if is_last_contact {
            journal.apply.end(ApplyEnding::Complete);
            self.progress.remarks.push(format!(
                "`{HTTPS_ADDRESS}` was changed last; if the server has left its old address, add the new one: {}",
                suggest!("remote add").without_remote()
            ));
        }
        let text = self.inventory.text();
        self.setting.link.store(&text).await?;
        self.stored = Some(text);
        Ok(())
    }

    fn announced(&self, step: &WriteStep<'_>) -> Option<&WriteIntent> {
        self.inventory.journal.as_ref()?.intents.get(&step.planned.key.to_string())
    }

    fn intent(&self, step: &WriteStep<'_>) -> WriteIntent {
        let new = || intent::of(step, self.inventory, (self.setting.desired, self.setting.before));
        self.announced(step).cloned().unwrap_or_else(new)
    }

    async fn call(&mut self, key: &Key, call: &ApiCall, step: &WriteStep<'_>) -> Result<(), StepError> {
        let ApplySetting { link, control, .. } = self.setting;
        let on = call.member.as_ref().map(|member| format!(" on {member}")).unwrap_or_default();
        let line = format!("Waiting for {} to {} {key}{on}.", link.server, call.verb);
        let rewrites = if call.verb == "rename" { &step.rewrites[..] } else { &[] };
        let outcome = match &call.request {
            WriteRequest::Kept(kept) => control.reporting(line, self.call_kept(kept, step)).await,
            _ => control.reporting(line, execute_past_profiles(&link.client, call, rewrites.len())).await,
        };
        let Err(error) = outcome else { return Ok(()) };
        if error.status().is_some() && self.has_reached_goal(key, call, &error).await {
            return Ok(());
        }
        self.prepared
            .extend(rewrites.iter().filter(|_| error.status().is_some()).map(|edit| (key.clone(), edit.clone())));
        let cause = masking::without_secrets(error.to_string(), step.change.as_ref());
        // Somebody else has made it since the plan.
        if call.verb == "create" && cause.contains("already exists") && !self.progress.begun.contains(key) {
            self.tried.remove(&key.to_string());
        }
        if ["stop", "restart"].contains(&call.verb) && cause.contains("shutting down") {
            let client = self.setting.before.info.client_program();
            let command = words!("{} {} --force {} {}", client, call.verb, key.name, key.project.option_words()).line();
            self.progress.remarks.push(format!("if {key} hangs: {command}"));
        }
        Err(step_error(&error, format!("cannot {} {key}{on}: {cause}", call.verb)))
    }

    /// Whether somebody else has done what a refused call was for, as a server does that starts its instances after a boot.
    async fn has_reached_goal(&self, key: &Key, call: &ApiCall, error: &ClientError) -> bool {
        let goal = match call.verb {
            "delete" => return error.status() == Some(404),
            "start" | "unfreeze" => PowerState::Running,
            "stop" => PowerState::Stopped,
            "freeze" => PowerState::Frozen,
            _ => return false,
        };
        self.read(key).await.is_ok_and(|answer| instance::power(&answer) == Some(goal))
    }

    fn finish(&mut self, step: &WriteStep<'_>) {
        let key = &step.planned.key;
        let intent = self.intent(step);
        self.inventory.fulfil(key, &intent);
        self.change_entry(key, |entry| entry.has_failed_turn = false);
        if step.planned.is_rebuild() {
            self.change_entry(key, |entry| entry.awaits_rebuild = None);
        }
        for name in [step.planned.stored_key().to_string(), key.to_string()] {
            self.inventory.paused.remove(&name);
            self.inventory.failures.remove(&name);
        }
        self.paused.retain(|(pause, _)| pause.later != *key);
        self.prepared.retain(|(it, _)| it != key);
        self.progress.done.push(key.clone());
    }

    async fn read(&self, instance: &Key) -> Result<Value, ClientError> {
        self.setting.link.client.get(&paths::of_object(instance, None)).await
    }

    fn subject<'k>(&self, key: &'k Key) -> CallSubject<'k> {
        CallSubject { key, is_clustered: self.setting.before.info.is_clustered }
    }

    fn change_entry(&mut self, key: &Key, change: impl FnOnce(&mut InventoryEntry)) {
        if self.inventory.get(key).is_some() {
            change(self.inventory.entry(key));
        }
    }
}

fn step_error(error: &ClientError, message: String) -> StepError {
    match error.status() {
        Some(_) => StepError::Refused(TargetError::new(TargetErrorKind::Unavailable(Outage::Failed), message)),
        None => StepError::Fatal(TargetError::not_ready(message)),
    }
}

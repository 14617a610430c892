//! The work of an apply inside an instance: its files, their commands, and its health check.
//!
//! What is still to be done is stored in the inventory first, so the next apply takes it up after a failure or a kill.

use std::collections::BTreeMap;
use std::time::Duration;

use super::checks::Prober;
use parking_lot::Mutex;
use seedbed_host::HostError;
use seedbed_host::health::{CheckFailure, HealthState};
use seedbed_kinds::instance::service::file_disks::{NEW_DISK, not_restorable, set_aside};
use seedbed_kinds::instance::service::file_record::SyncRecord;
use seedbed_kinds::instance::service::file_sync::FileSync;
use serde_json::Value;
use tokio::time::{Instant, sleep_until};

use super::control::ApplyControl;
use super::files::{ServerGuest, StoredInventory};
use super::guest::GuestAccess;
use crate::link::ServerLink;
use crate::mapping::instance;
use crate::paths;
use crate::records::inventory::ServiceRecord;
use crate::snapshot::guest_files::GuestFile;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::{FILES, files, output};
use seedbed_model::{FieldPath, Key, Spec, decode};
use seedbed_plan::FieldChange;
use seedbed_target::{Outage, TargetError, TargetErrorKind, WaitEnd};

/// The process with which a server reads the files of an instance ends up to 20 s after its last use.
const FILE_SERVER_IDLE: Duration = Duration::from_secs(22);
/// The socket of that process, as the errors of a server name it.
const FILE_SERVER_SOCKET: &str = "forkfile.sock";
const FILE_SERVER_PAUSES: usize = 5;
const CANCEL_INTERVAL: Duration = Duration::from_millis(200);

/// One instance with its declaration.
pub struct InstanceService<'a> {
    link: &'a ServerLink,
    guest: GuestAccess<'a>,
    control: &'a ApplyControl,
    spec: &'a Spec,
    declared: Option<&'a Spec>,
}

impl<'a> InstanceService<'a> {
    pub fn new(
        (link, control): (&'a ServerLink, &'a ApplyControl),
        instance: &'a Key,
        spec: &'a Spec,
        declared: Option<&'a Spec>,
    ) -> Self {
        Self { link, guest: GuestAccess { client: &link.client, instance }, control, spec, declared }
    }

    async fn wait_for_file_server(&self, last_use: Instant) -> Result<(), TargetError> {
        let (key, seconds) = (self.guest.instance, FILE_SERVER_IDLE.as_secs());
        let idle = self.pause_until(last_use + FILE_SERVER_IDLE);
        self.control
            .reporting(format!("Waiting up to {seconds} s for the server to release the root of {key}."), idle)
            .await
    }

    /// Fails as soon as the apply is interrupted.
    async fn pause_until(&self, end: Instant) -> Result<(), TargetError> {
        while Instant::now() < end {
            self.control.check()?;
            sleep_until(end.min(Instant::now() + CANCEL_INTERVAL)).await;
        }
        Ok(())
    }

    /// Writes and deletes files. A new root needs no commands: its programs have not read the files yet.
    pub async fn write_files(
        &self,
        (inventory, stored): StoredInventory<'_>,
        planned: &[FieldChange],
        is_new_root: bool,
    ) -> Result<(), TargetError> {
        let mut outcome = self.write_files_once((inventory, stored), planned, is_new_root).await;
        // A file server that ends deletes the socket of its successor. Each further request renews that race, also one that has
        // timed out here and still waits on the server. So only one request follows each pause.
        for _ in 0..FILE_SERVER_PAUSES {
            if !outcome.as_ref().is_err_and(|error| error.message.contains(FILE_SERVER_SOCKET)) {
                break;
            }
            self.wait_for_file_server(Instant::now()).await?;
            if self.guest.serves_files().await {
                outcome = self.write_files_once((inventory, stored), planned, is_new_root).await;
            }
        }
        outcome
    }

    async fn write_files_once(
        &self,
        (inventory, stored): StoredInventory<'_>,
        planned: &[FieldChange],
        is_new_root: bool,
    ) -> Result<(), TargetError> {
        let (key, files) = (self.guest.instance, files::of(self.spec));
        let answer: Value = self.guest.client.get(&paths::of_object(key, None)).await?;
        let mut held = SyncRecord::from(inventory.service(key).files);
        inventory.set_service(
            key,
            ServiceRecord { awaits_health: !HealthCheck::of(self.spec).is_empty(), ..inventory.service(key) },
        );
        let (guest, devices) = (
            self.server_guest((inventory, stored), false),
            decode::value(&answer["expanded_devices"]).unwrap_or_default(),
        );
        for path in files.keys().filter(|path| !files::disk_of(path, &devices).is_empty()) {
            // An instance that shares the disk may have written the new text already.
            let fields = [files::CONTENT, "secret"].map(|field| FieldPath::new(&[FILES, path, field]));
            held.record.due.extend(planned.iter().any(|it| fields.contains(&it.path)).then(|| path.clone()));
        }
        let held = if is_new_root { held.for_next_root(&devices) } else { held };
        let sync = FileSync { guest: &guest, files: &files, devices, undone: None, is_held: false };
        let written = async {
            guest.store(|_| {}).await?;
            match instance::power(&answer) {
                Some(PowerState::Running | PowerState::Frozen) => sync.while_running(&held).await?.1,
                _ => sync.before_start(Some(&held)).await,
            }
        };
        written.await.map_err(|error| self.failure(&error))
    }

    /// Sets the files aside that declarations replace and that the record of the apply lacks: those at the `moved` paths, which a trial
    /// does not replace, and those on the disks of an instance that `is_new`. Only a running instance shows its disks.
    pub async fn spare(
        &self,
        inventory: StoredInventory<'_>,
        moved: &[String],
        is_new: bool,
    ) -> Result<(), TargetError> {
        let files = files::of(self.spec);
        if files.is_empty() || moved.is_empty() && !is_new {
            return Ok(());
        }
        let answer: Value = self.guest.client.get(&paths::of_object(self.guest.instance, None)).await?;
        if instance::power(&answer) != Some(PowerState::Running) {
            return Ok(());
        }
        let devices = decode::value(&answer["expanded_devices"]).unwrap_or_default();
        let is_unsaved = |path: &String| moved.contains(path) || is_new && !files::disk_of(path, &devices).is_empty();
        let guest = self.server_guest(inventory, false);
        for (path, file) in files.iter().filter(|(path, _)| is_unsaved(path)) {
            let found = GuestFile::read(self.guest.client, self.guest.instance, path).await;
            if found == GuestFile::Missing || found.satisfies(file) {
                continue;
            }
            if self.control.is_on_trial() && !is_new {
                let refusal = self.failure(&not_restorable(path, NEW_DISK));
                return Err(failed(format!(
                    "{}; delete the file first, or apply it without --rollback",
                    refusal.message
                )));
            }
            set_aside(&guest, path).await.map_err(|error| self.failure(&error))?;
        }
        Ok(())
    }

    fn server_guest<'g>(&'g self, inventory: StoredInventory<'g>, has_started: bool) -> ServerGuest<'g> {
        ServerGuest {
            link: self.link,
            control: self.control,
            access: self.guest,
            inventory: Mutex::new(inventory),
            has_started,
        }
    }

    fn failure(&self, error: &HostError) -> TargetError {
        failed(format!("cannot {} in {}: {}", error.doing, self.guest.instance, error.cause))
    }

    /// Runs the commands that are due, and waits for the health check. In a stopped instance they stay due.
    pub async fn activate(
        &self,
        (inventory, stored): StoredInventory<'_>,
        has_started: bool,
    ) -> Result<(), TargetError> {
        let (key, files, held) = (self.guest.instance, files::of(self.spec), inventory.service(self.guest.instance));
        let Some(secrets) = self.secrets_if_running().await? else {
            let mut record = ServiceRecord { awaits_health: false, is_new: false, ..held };
            record.files.deletable.retain(|path, _| files.contains_key(path));
            inventory.set_service(key, record);
            return Ok(());
        };
        let guest = self.server_guest((inventory, stored), has_started);
        let sync = FileSync { guest: &guest, files: &files, devices: BTreeMap::new(), undone: None, is_held: false };
        if let Some((path, failure)) =
            sync.run_commands(&held.files.into(), held.awaits_health).await.map_err(|error| self.failure(&error))?
        {
            return Err(failed(format!("cannot run `on_change` of {path} in {key}: {}", quoted(&failure, &secrets))));
        }
        if held.awaits_health {
            self.wait_for_health().await?;
        }
        inventory.set_service(key, ServiceRecord { awaits_health: false, is_new: false, ..inventory.service(key) });
        Ok(())
    }

    /// Waits until the check passes or has failed. An instance without a check, or one that does not run, is not waited for.
    pub async fn wait_for_health(&self) -> Result<(), TargetError> {
        let Some(policy) = HealthCheck::of(self.spec).policy().ok().flatten() else { return Ok(()) };
        let Some(secrets) = self.secrets_if_running().await? else { return Ok(()) };
        let key = self.guest.instance;
        // `None` for a healthy instance, and otherwise the pause before the next probe.
        let (policy, secrets) = (&policy, &secrets);
        let probe = move || async move {
            let result = self.guest.probe(&policy.probe, policy.timeout).await;
            let has_passed = result.is_ok();
            let (report, pause) = self.control.checks.record(key, policy, result, Prober::Apply);
            match report.state {
                HealthState::Healthy if has_passed => Ok(None),
                HealthState::Unhealthy(failure) if !has_passed => Err(failed(failed_check(key, &failure, secrets))),
                _ => self.control.check_deadline(key).map(|()| Some(pause)),
            }
        };
        let probing = async {
            let mut next = probe().await?;
            if next.is_none() {
                return Ok(());
            }
            let later_probes = async {
                while let Some(pause) = next {
                    self.pause_until(Instant::now() + pause).await?;
                    next = probe().await?;
                }
                Ok(())
            };
            self.control.waiting(WaitEnd::OtherWork, &format!("the health check of {key}"), later_probes).await
        };
        self.control.reporting(format!("Waiting for the health check of {key}."), probing).await
    }

    /// The values that no output may show; `None` unless the instance runs.
    pub async fn secrets_if_running(&self) -> Result<Option<Vec<String>>, TargetError> {
        let answer: Value = self.guest.client.get(&paths::of_object(self.guest.instance, None)).await?;
        let config = decode::value(&answer["expanded_config"]).unwrap_or_default();
        let runs = instance::power(&answer) == Some(PowerState::Running);
        Ok(runs.then(|| output::secret_values(files::of(self.spec).values(), &config, self.declared)))
    }
}

/// Why an instance is unhealthy.
pub fn failed_check(instance: &Key, failure: &CheckFailure, secrets: &[String]) -> String {
    format!("the health check of {instance} fails: {}", quoted(failure, secrets))
}

/// The output of a guest stands in quotes, because the inventory keeps a message without what it quotes.
fn quoted(failure: &CheckFailure, secrets: &[String]) -> String {
    let shown = output::shown(failure, secrets);
    match shown.strip_prefix(&failure.cause).and_then(|rest| rest.strip_prefix(": ")) {
        Some(output) => format!("{}: \"{}\"", failure.cause, output.replace(['"', '\\'], "'")),
        None => shown,
    }
}

pub fn failed(message: String) -> TargetError {
    TargetError::new(TargetErrorKind::Unavailable(Outage::Failed), message)
}

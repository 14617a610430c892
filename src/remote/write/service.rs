//! The work of an apply inside an instance: its files, their commands, and its health check.
//!
//! What is still to be done is stored in the inventory first, so the next apply takes it up after a failure or a kill.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::control::ApplyControl;
use super::guest::GuestAccess;
use crate::link::ServerLink;
use crate::mapping::instance;
use crate::paths;
use crate::records::inventory::{Inventory, ServiceRecord};
use seedbed_host::health::{CheckFailure, HealthState, HealthTracker};
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::{COMMAND_LIMIT, RELOAD_TIME, files, output};
use seedbed_model::{Key, Spec, decode};
use seedbed_sync::{Outage, TargetError, TargetErrorKind};

/// The pause between two attempts to run a command in an instance that has just started.
const BOOT_PAUSE: Duration = Duration::from_secs(1);
const BOOT_ATTEMPTS: usize = 10;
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

/// The inventory, and its text on the server.
pub type StoredInventory<'a> = (&'a mut Inventory, &'a mut Option<String>);

impl<'a> InstanceService<'a> {
    pub fn new(
        (link, control): (&'a ServerLink, &'a ApplyControl),
        instance: &'a Key,
        spec: &'a Spec,
        declared: Option<&'a Spec>,
    ) -> Self {
        Self { link, guest: GuestAccess { client: &link.client, instance }, control, spec, declared }
    }

    /// Waits until the server has released the root of a stopped instance, whose files the plan has read before `read_at`.
    /// A rebuild does not end the process that serves them (canonical/lxd#18629), so later writes would go to the deleted root.
    pub async fn wait_for_release(&self, read_at: Instant) -> Result<(), TargetError> {
        if files::of(self.spec).is_empty() { Ok(()) } else { self.wait_for_file_server(read_at).await }
    }

    async fn wait_for_file_server(&self, last_use: Instant) -> Result<(), TargetError> {
        let (key, seconds) = (self.guest.instance, FILE_SERVER_IDLE.as_secs());
        let idle = async {
            while last_use.elapsed() < FILE_SERVER_IDLE {
                self.control.check()?;
                sleep(CANCEL_INTERVAL).await;
            }
            Ok(())
        };
        self.control
            .reporting(format!("Waiting up to {seconds} s for the server to release the root of {key}."), idle)
            .await
    }

    /// Writes and deletes files. A new root needs no commands: its programs have not read the files yet.
    pub async fn write_files(
        &self,
        (inventory, stored): StoredInventory<'_>,
        is_new_root: bool,
    ) -> Result<(), TargetError> {
        let mut outcome = self.write_files_once((inventory, stored), is_new_root).await;
        // A file server that ends deletes the socket of its successor. Each further request renews that race, also one that has
        // timed out here and still waits on the server. So only one request follows each pause.
        for _ in 0..FILE_SERVER_PAUSES {
            if !outcome.as_ref().is_err_and(|error| error.message.contains(FILE_SERVER_SOCKET)) {
                break;
            }
            self.wait_for_file_server(Instant::now()).await?;
            if self.guest.serves_files().await {
                outcome = self.write_files_once((inventory, stored), is_new_root).await;
            }
        }
        outcome
    }

    async fn write_files_once(
        &self,
        (inventory, stored): StoredInventory<'_>,
        is_new_root: bool,
    ) -> Result<(), TargetError> {
        let (key, files, mut stale) = (self.guest.instance, files::of(self.spec), Vec::new());
        for (path, file) in &files {
            let found = self.guest.read(path).await;
            stale.extend((!found.satisfies(file)).then_some((path, file, found)));
        }
        let (held, written): (ServiceRecord, Vec<String>) = match is_new_root {
            true => Default::default(),
            false => (inventory.service(key), stale.iter().map(|(path, _, _)| (*path).clone()).collect()),
        };
        let awaits_health = !HealthCheck::of(self.spec).is_empty();
        let record = ServiceRecord { files: held.files.before_writing(&files, &written), awaits_health };
        if inventory.set_service(key, record.clone()) != record {
            self.link.store(stored.insert(inventory.text())).await?;
        }
        for path in record.files.undeclared(&files) {
            self.guest.delete(path).await.map_err(|error| failed(format!("cannot delete {path} in {key}: {error}")))?;
        }
        for (path, file, found) in stale {
            let written = self.guest.write(path, file, &found).await;
            written.map_err(|error| failed(format!("cannot write {path} in {key}: {error}")))?;
        }
        Ok(())
    }

    /// Runs the commands that are due, and waits for the health check. In a stopped instance they stay due.
    pub async fn activate(&self, inventory: &mut Inventory, has_started: bool) -> Result<(), TargetError> {
        let (key, files, held) = (self.guest.instance, files::of(self.spec), inventory.service(self.guest.instance));
        let Some(secrets) = self.secrets_if_running().await? else {
            let mut record = ServiceRecord { awaits_health: false, ..held };
            record.files.deletable.retain(|path, _| files.contains_key(path));
            inventory.set_service(key, record);
            return Ok(());
        };
        let (mut outcome, mut failures, commands) = (Ok(()), Vec::new(), held.files.commands(&files));
        for (path, command) in &commands {
            let (line, attempts) =
                (format!("Waiting for `on_change` of {path} in {key}."), if has_started { BOOT_ATTEMPTS } else { 1 });
            if let Err(failure) = self.control.reporting(line, self.run(command, attempts)).await {
                failures.push(*command);
                let cause = quoted(&failure, &secrets);
                outcome = outcome.and(Err(failed(format!("cannot run `on_change` of {path} in {key}: {cause}"))));
            }
        }
        if outcome.is_ok() && held.awaits_health {
            sleep(if commands.is_empty() { Duration::ZERO } else { RELOAD_TIME }).await;
            outcome = self.wait_for_health().await;
        }
        let awaits_health = held.awaits_health && outcome.is_err();
        inventory
            .set_service(key, ServiceRecord { files: held.files.after_commands(&files, &failures), awaits_health });
        outcome
    }

    /// Waits until the check passes or has failed. An instance without a check, or one that does not run, is not waited for.
    pub async fn wait_for_health(&self) -> Result<(), TargetError> {
        let Some(policy) = HealthCheck::of(self.spec).policy().ok().flatten() else { return Ok(()) };
        let Some(secrets) = self.secrets_if_running().await? else { return Ok(()) };
        let (key, mut tracker) = (self.guest.instance, HealthTracker::new(policy.clone(), Instant::now()));
        let probing = async {
            loop {
                tracker.record(self.guest.probe(&policy.probe, policy.timeout).await, Instant::now());
                match tracker.report().state {
                    HealthState::Healthy => return Ok(()),
                    HealthState::Unhealthy(failure) => {
                        return Err(failed(format!("the health check of {key} fails: {}", quoted(&failure, &secrets))));
                    }
                    HealthState::Starting => self.control.check()?,
                }
                sleep(tracker.pause()).await;
            }
        };
        self.control.reporting(format!("Waiting for the health check of {key}."), probing).await
    }

    /// An init that has just started may not take commands yet.
    async fn run(&self, command: &[String], attempts: usize) -> Result<(), CheckFailure> {
        for _ in 1..attempts {
            if self.guest.run(command, COMMAND_LIMIT).await.is_ok() {
                return Ok(());
            }
            sleep(BOOT_PAUSE).await;
        }
        self.guest.run(command, COMMAND_LIMIT).await
    }

    /// The values that no output may show; `None` unless the instance runs.
    async fn secrets_if_running(&self) -> Result<Option<Vec<String>>, TargetError> {
        let answer: Value = self.guest.client.get(&paths::of_object(self.guest.instance, None)).await?;
        let config = decode::value(&answer["expanded_config"]).unwrap_or_default();
        let runs = instance::power(&answer) == Some(PowerState::Running);
        Ok(runs.then(|| output::secret_values(files::of(self.spec).values(), &config, self.declared)))
    }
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

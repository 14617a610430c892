//! Undoes what an apply has done for steps that it does not make.

use super::ApplyRun;
use crate::mapping::instance;
use crate::write::executor::{execute, undo};
use crate::write::steps::{DeviceEdit, InstancePause, WriteStep};
use seedbed_client::ClientError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::network::Network;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_model::Key;

impl ApplyRun<'_> {
    /// Undoes the preparations and ends the pauses of a step that is not made, or all that are left.
    pub(super) async fn take_back(&mut self, step: Option<&WriteStep<'_>>) {
        let is_own = |key: &Key| step.is_none_or(|step| step.planned.key == *key);
        let prepared: Vec<_> = self.prepared.extract_if(.., |(key, _)| is_own(key)).collect();
        for (_, DeviceEdit { key, call }) in prepared.iter().rev() {
            let what = match key.kind.as_str() {
                Network::KIND => "subnet",
                NetworkForward::KIND => "targets",
                _ => "devices",
            };
            let remark = match undo(&self.setting.link.client, call).await {
                Ok(false) => continue,
                Ok(true) => format!("{key} has its earlier {what} again"),
                Err(_) => format!("{key} could not be given its earlier {what} again: check that"),
            };
            self.progress.remarks.push(remark);
        }
        let is_for_step = |key: &Key| step.is_some_and(|step| step.pauses.iter().any(|it| it.later == *key));
        let paused: Vec<_> =
            self.paused.extract_if(.., |(it, _)| is_own(&it.later) || is_for_step(&it.later)).collect();
        for (pause, power) in paused {
            let remark = match self.resume(&pause, power).await {
                Ok(None) => continue,
                Ok(Some(key)) => format!("{key} was stopped for a step, and has been started again"),
                Err(_) => format!(
                    "{} was stopped for a step, and could not be started again; the next apply tries that",
                    pause.key
                ),
            };
            self.progress.remarks.push(remark);
        }
    }

    /// Gives an instance its power back. Returns its key if it was stopped.
    async fn resume(&mut self, pause: &InstancePause, power: PowerState) -> Result<Option<Key>, ClientError> {
        let (key, answer) = match self.read(&pause.key).await {
            Err(error) if error.status() == Some(404) => (&pause.later, self.read(&pause.later).await),
            answer => (&pause.key, answer),
        };
        let now = match answer {
            Err(error) if error.status() == Some(404) => return Ok(None),
            answer => instance::power(&answer?).unwrap_or(PowerState::Stopped),
        };
        for call in self.subject(key).power(now.word(), power.word()) {
            execute(&self.setting.link.client, &call).await?;
        }
        // One that is still up may be late with its shutdown, so its note stays.
        if now != PowerState::Stopped {
            return Ok(None);
        }
        self.inventory.paused.retain(|name| *name != pause.key.to_string() && *name != pause.later.to_string());
        self.change_entry(key, |entry| entry.awaits_restart = false);
        Ok(Some(key.clone()))
    }
}

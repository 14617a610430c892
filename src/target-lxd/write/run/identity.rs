//! Ties `delete: allow` to data instead of a name. An apply can be killed at any point, and its deletions can come minutes after
//! the plan. By then the name may belong to other data.

use serde_json::Value;

use super::{ApplyRun, StepError, step_error};
use crate::mapping::VOLUME_MARK;
use crate::paths;
use crate::records::journal::{DataIdentity, WriteIntent};
use crate::records::volume_marks::new_mark;
use crate::write::calls::{ApiCall, REBUILD, RESTORE};
use crate::write::executor::execute;
use crate::write::service::failed;
use crate::write::steps::WriteStep;
use seedbed_client::ClientError;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::DataId;
use seedbed_model::Key;
use seedbed_plan::Action;

impl ApplyRun<'_> {
    /// Records the identity of existing data that is to get `delete: allow`, before its step can fail or wait.
    pub(super) async fn identify_adopted(&mut self, step: &WriteStep<'_>) -> Result<(), StepError> {
        let stays = step.planned.action != Action::Create && !step.moves && step.planned.earlier_key().is_none();
        if stays && (step.is_last || self.announced(step).is_some()) && self.awaits_identity(step) {
            self.check_identity(&step.planned.key, "adopted").await?;
            self.record_identity(step).await?;
        }
        Ok(())
    }

    /// Makes a call of a step. One that creates or moves data can give it a new identity.
    pub(super) async fn call_and_identify(&mut self, call: &ApiCall, step: &WriteStep<'_>) -> Result<(), StepError> {
        let (key, places_data) =
            (&step.planned.key, ["create", "move", "rename", REBUILD, RESTORE].contains(&call.verb));
        if places_data && self.announced(step).is_some_and(|it| it.identity.is_some() && !it.awaits_identity()) {
            self.set_identity(step, Some(DataIdentity::default())).await?;
        }
        self.call(key, call, step).await?;
        self.progress.begun.insert(key.clone());
        if places_data && self.awaits_identity(step) {
            self.record_identity(step).await?;
        }
        Ok(())
    }

    fn awaits_identity(&self, step: &WriteStep<'_>) -> bool {
        DataId::applies_to(&step.planned.key) && self.intent(step).awaits_identity()
    }

    async fn record_identity(&mut self, step: &WriteStep<'_>) -> Result<(), StepError> {
        let key = &step.planned.key;
        let identity = match self.identify(key).await {
            Ok(identity) => Some(identity).filter(|it| *it != DataIdentity::default()),
            // A further call gives it this name.
            Err(error) if error.status() == Some(404) => return Ok(()),
            // The end of the apply tries again.
            Err(error) if error.status().is_some() => None,
            Err(error) => return Err(step_error(&error, format!("cannot read {key}: {error}"))),
        };
        self.set_identity(step, identity).await
    }

    /// Stores the journal too, if the server has the intent.
    async fn set_identity(&mut self, step: &WriteStep<'_>, identity: Option<DataIdentity>) -> Result<(), StepError> {
        let intent = WriteIntent { identity, ..self.intent(step) };
        if self.inventory.journal.get_or_insert_default().intents.insert(step.planned.key.to_string(), intent).is_some()
        {
            let text = self.inventory.text();
            self.setting.link.store(&text).await.map_err(StepError::Fatal)?;
            self.stored = Some(text);
        }
        Ok(())
    }

    /// Reads the identity of an object, and marks a volume that has none.
    async fn identify(&self, key: &Key) -> Result<DataIdentity, ClientError> {
        let now = self.read_data(key).await?;
        let uuid = now["config"]["volatile.uuid"].as_str().map(str::to_owned);
        if uuid.is_some() || VolumeName::of(key).is_none() {
            return Ok(DataIdentity { uuid, ..DataIdentity::default() });
        }
        let created_at = created_at(&now).map(jiff::Timestamp::as_millisecond).filter(|at| *at > 0);
        let mark = created_at.is_none().then(|| new_mark(key, self.setting.before));
        if let Some(mark) = &mark {
            execute(&self.setting.link.client, &self.subject(key).mark(mark)).await?;
        }
        Ok(DataIdentity { uuid, created_at, mark })
    }

    async fn read_data(&self, key: &Key) -> Result<Value, ClientError> {
        let member = key.location.as_ref().filter(|_| self.setting.before.info.is_clustered);
        self.setting.link.client.get(&paths::of_object(key, member)).await
    }

    /// Fails for an instance or a volume that is not the one which the plan has read.
    pub(super) async fn check_identity(&self, key: &Key, intended: &str) -> Result<(), StepError> {
        let planned = self.setting.before.objects.get(key).filter(|_| DataId::applies_to(key));
        let Some(planned) = planned else { return Ok(()) };
        match self.read_data(key).await {
            Ok(now) if is_replaced(&planned.shared, &now) => {
                Err(StepError::Refused(failed(format!("{key} was replaced during the apply, and is not {intended}"))))
            }
            Err(error) if error.status() != Some(404) => Err(step_error(&error, format!("cannot read {key}: {error}"))),
            _ => Ok(()),
        }
    }
}

fn is_replaced(then: &Value, now: &Value) -> bool {
    let differs = |name: &str| then["config"].get(name).is_some_and(|it| *it != now["config"][name]);
    differs("volatile.uuid") || differs(VOLUME_MARK) || created_at(then) != created_at(now)
}

fn created_at(answer: &Value) -> Option<jiff::Timestamp> {
    answer["created_at"].as_str()?.parse().ok()
}

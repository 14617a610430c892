//! Deletions come last, which can be minutes after the plan. By then the name may belong to other data.

use serde_json::Value;

use super::{ApplyRun, StepError, step_error};
use crate::mapping::VOLUME_MARK;
use crate::paths;
use crate::write::service::failed;
use seedbed_kinds::data::DataId;
use seedbed_plan::{Action, PlannedChange};

impl ApplyRun<'_> {
    /// Refuses to delete an instance or a volume that is not the one which the plan has read.
    pub(super) async fn check_identity(
        &self,
        PlannedChange { key, action, .. }: &PlannedChange,
    ) -> Result<(), StepError> {
        let before = self.setting.before;
        let planned = before.objects.get(key).filter(|_| *action == Action::Delete && DataId::applies_to(key));
        let Some(planned) = planned else { return Ok(()) };
        let path = paths::of_object(key, key.location.as_ref().filter(|_| before.info.is_clustered));
        match self.setting.link.client.get::<Value>(&path).await {
            Ok(now) if is_replaced(&planned.shared, &now) => {
                Err(StepError::Refused(failed(format!("{key} was replaced during the apply, and is not deleted"))))
            }
            Err(error) if error.status() != Some(404) => Err(step_error(&error, format!("cannot read {key}: {error}"))),
            _ => Ok(()),
        }
    }
}

fn is_replaced(then: &Value, now: &Value) -> bool {
    let differs = |name: &str| then["config"].get(name).is_some_and(|it| *it != now["config"][name]);
    let created_at = |it: &Value| it["created_at"].as_str()?.parse::<jiff::Timestamp>().ok();
    differs("volatile.uuid") || differs(VOLUME_MARK) || created_at(then) != created_at(now)
}

//! The work that a daemon would do between applies. A server has none of Seedbed, so each client does it before it plans.

use bytes::Bytes;
use hyper::Method;

use super::server::LxdTarget;
use crate::link::READ_LIMIT;
use crate::records::inventory::Inventory;
use crate::records::lease::{LockName, ServerLock};
use crate::snapshot::clock;
use crate::write::bookkeeping::{at_rest, lock, store_final};
use crate::write::trial_end;
use crate::{paths, records};
use seedbed_model::Timestamp;
use seedbed_target::{OpenTrials, TargetError, UndoneTrial};

/// What an inventory asks of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OpenDuty {
    /// A plan would be wrong before it is done, so the client waits for the lock.
    BeforePlan,
    /// Whoever has the lock does it anyway.
    IfIdle,
}

fn duty(inventory: &Inventory, trials: OpenTrials, now: Timestamp) -> Option<OpenDuty> {
    let may_end = trials == OpenTrials::End;
    if inventory.has_unfinished_kept() || may_end && inventory.trial.is_some() {
        return Some(OpenDuty::BeforePlan);
    }
    let has_expired = inventory.kept.values().any(|entry| entry.is_expired(now));
    (may_end && (has_expired || inventory.journal.is_some())).then_some(OpenDuty::IfIdle)
}

impl LxdTarget {
    pub(super) async fn resume_open_work(&self, trials: OpenTrials) -> Result<Option<UndoneTrial>, TargetError> {
        let (link, control) = (&self.link, &self.control);
        let Some(duty) = self.read_duty(trials).await else { return Ok(None) };
        let _running = control.begin().await;
        let held = if duty == OpenDuty::BeforePlan {
            lock(link, control).await?
        } else {
            let name = LockName::of_applies(link.home().await?);
            let tried = ServerLock::try_acquire(&link.client.with_timeout(READ_LIMIT), name, &link.holder).await?;
            let Ok(held) = tried else { return Ok(None) };
            held
        };
        let work = async {
            let snapshot = at_rest(link.snapshot().await?, link, control).await?;
            let mut inventory = Inventory::of(&snapshot)?;
            match trials {
                OpenTrials::Leave => Ok(None),
                OpenTrials::End if inventory.trial.is_some() => trial_end::take_over((link, control), &snapshot).await,
                OpenTrials::End => {
                    inventory.bind(&snapshot);
                    store_final((link, control), &mut inventory, &snapshot).await.map(|_| None)
                }
            }
        };
        held.during(Box::pin(work)).await
    }

    /// One request. If it fails, the plan that follows says why.
    async fn read_duty(&self, trials: OpenTrials) -> Option<OpenDuty> {
        let path = paths::of_object(&paths::profile(&self.link.home().await.ok()?, records::INVENTORY), None);
        let answer = self.link.client.with_timeout(READ_LIMIT).send(Method::GET, &path, Bytes::new()).await.ok()?;
        let inventory = Inventory::parse(&records::text(&answer.metadata().ok()?)).ok()?;
        duty(&inventory, trials, clock::time_of(&answer))
    }
}

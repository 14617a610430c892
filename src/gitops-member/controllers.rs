//! The controllers of a cluster: `seedbed watch --site` processes, each of which reads one source in place of a member.
//!
//! The leader keeps their leases in memory, so that a controller at rest writes nothing to the log. The status of the source
//! names the holder, and a new leader gives that one a whole lease.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::requests::{RoundFacts, admitted_commit, find, set_source_status, set_status_and_commit, source_status};
use seedbed_api::ApiError;
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::source::{Reason, SourceSpec, SourceStatus};
use seedbed_model::{Change, Timestamp, millis, suggest};
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::objects::records;
use seedbed_service::plans::trial;
use seedbed_service::{ServerCore, store_failed, typed};
use seedbed_target::TriedSet;
use seedbed_target::controller::{
    ControllerAnswer, ControllerCall, ControllerOrders, ControllerReport, LEASE, taken_over, without_controller,
    without_undone_set,
};

/// How often the leader checks a lease.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest name of a holder, in bytes.
const HOLDER_BYTES_MAX: usize = 512;

/// When the leader has last heard the controller of each source.
#[derive(Default)]
pub struct ControllerLeases(Mutex<BTreeMap<String, Instant>>);

impl ControllerLeases {
    /// Answers a controller. Only the leader calls it.
    ///
    /// # Errors
    /// 404; 409 for a source that a member reads.
    pub async fn answer(
        &self,
        server: &ServerCore,
        name: &str,
        by: &str,
        call: ControllerCall,
    ) -> Result<ControllerAnswer, ApiError> {
        if call.holder.is_empty() || call.holder.len() > HOLDER_BYTES_MAX {
            return Err(ApiError::bad_request(format!("`holder` must have 1 to {HOLDER_BYTES_MAX} bytes")));
        }
        // A leader that has been deposed must not prolong a lease.
        server.replica.store().read_index().await.map_err(store_failed)?;
        let mut heard = self.0.lock().await;
        let spec: SourceSpec = typed(&find(&server.replica.store(), name)?)?;
        if !spec.is_read_by_client() {
            return Err(ApiError::conflict(format!(
                "the cluster follows the source {name} by itself; to use a controller instead: {}",
                suggest!("source remove {}", name)
            )));
        }
        let status = source_status(&server.replica.store(), name)?;
        let is_own = status.reader == call.holder && status.reason != Reason::ReaderLost;
        let is_free = status.reader.is_empty() || status.reason == Reason::ReaderLost;
        if !is_own && (!is_free || call.report.is_some() || call.is_leaving) {
            let holder = if is_free { String::new() } else { status.reader };
            return Ok(ControllerAnswer { holder, orders: orders(server, name)? });
        }
        heard.insert(name.to_owned(), Instant::now());

        let now = server.replica.now();
        if call.is_leaving {
            set_source_status(server, name, by, |status| without_controller(status, now)).await?;
        } else if let Some(report) = &call.report {
            store(server, name, by, &call.holder, report).await?;
        } else if !is_own {
            set_source_status(server, name, by, |status| taken_over(status, &call.holder, now)).await?;
        }
        Ok(ControllerAnswer { holder: call.holder, orders: orders(server, name)? })
    }

    /// Stalls a source whenever its controller is silent for a whole lease. Runs on the leader until it is aborted.
    pub async fn supervise(self: Arc<Self>, server: Arc<ServerCore>, name: String) {
        self.0.lock().await.insert(name.clone(), Instant::now());
        loop {
            sleep(CHECK_INTERVAL).await;
            let heard = self.0.lock().await;
            if let Err(error) = forget_undone_set(&server, &name).await {
                tracing::debug!(source = %name, error = %error.message, "its status may name a set that was rolled back");
            }
            let Some(silence) = heard.get(&name).map(Instant::elapsed).filter(|silence| *silence >= LEASE) else {
                continue;
            };
            let status = source_status(&server.replica.store(), &name).unwrap_or_default();
            if status.reader.is_empty() || status.reason == Reason::ReaderLost {
                continue;
            }
            let since = Timestamp(server.replica.now().0.saturating_sub_unsigned(millis(silence)));
            let by = format!("source:{name}");
            if let Err(error) = set_source_status(&server, &name, &by, |status| without_controller(status, since)).await
            {
                tracing::debug!(source = %name, error = %error.message, "the loss of its controller is not stored yet");
            }
        }
    }
}

/// Corrects the status after a rollback, for a controller that is not running.
async fn forget_undone_set(server: &ServerCore, name: &str) -> Result<(), ApiError> {
    let spec: SourceSpec = typed(&find(&server.replica.store(), name)?)?;
    let corrected =
        |status: &SourceStatus| without_undone_set(status, name, spec.suspended_until, server.replica.now());
    if corrected(&source_status(&server.replica.store(), name)?).is_some() {
        set_source_status(server, name, &format!("source:{name}"), |status| corrected(&status).unwrap_or(status))
            .await?;
    }
    Ok(())
}

fn orders(server: &ServerCore, name: &str) -> Result<ControllerOrders, ApiError> {
    let store = server.replica.store();
    let source = find(&store, name)?;
    let spec: SourceSpec = typed(&source)?;
    let record = store.get(&SourceStatus::key(name)).map_err(store_failed)?;
    let stored = ControllerReport {
        status: source_status(&store, name)?,
        trial: trial::last(&server.replica, name)?.map(|(_, trial)| trial).filter(is_rolled_back),
        admitted: admitted_commit(record.as_ref()).to_owned(),
        tried: record.and_then(|record| TriedSet::stored(&record.spec)),
        ..ControllerReport::default()
    };
    // `source retry` removes the trial, and then requests a round.
    let retried = if stored.trial.is_none() { stored.status.requested } else { 0 };
    Ok(ControllerOrders { stored, retried, generation: source.generation, suspended_until: spec.suspended_until })
}

fn is_rolled_back(trial: &Trial) -> bool {
    matches!(trial.verdict, Some(TrialVerdict::RolledBack { .. }))
}

async fn store(
    server: &ServerCore,
    name: &str,
    by: &str,
    holder: &str,
    report: &ControllerReport,
) -> Result<(), ApiError> {
    // A trial is written once: `source retry` may have removed it since.
    let is_new_trial = orders(server, name)?.stored.tried != report.tried;
    commit_changes(server, by, || {
        let key = Trial::key(name);
        let last = trial::last(&server.replica, name)?;
        let expect = last.as_ref().map_or_else(|| records::absent(&key), |(record, _)| records::unchanged(record));
        let change = match (&report.trial, last) {
            (Some(trial), _) if is_new_trial && is_rolled_back(trial) => {
                let Trial { reason, until, verdict, .. } = trial.clone();
                let trial = Trial { source: name.to_owned(), reason, until, verdict, ..Trial::default() };
                records::record(key, records::spec_of(&trial)?)
            }
            (None, Some((_, last))) if is_rolled_back(&last) => Change::Forget { key },
            _ => return Ok(Changes::default()),
        };
        Ok((vec![expect], vec![change]))
    })
    .await?;
    let facts = RoundFacts { tried: report.tried.as_ref(), admitted: Some(&report.admitted), ..RoundFacts::default() };
    let edit = |now: SourceStatus| SourceStatus {
        requested: now.requested,
        reader: holder.to_owned(),
        ..report.status.clone()
    };
    set_status_and_commit(server, (name, by), facts, edit).await.map(drop)
}

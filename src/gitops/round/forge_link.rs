//! What one run of a loop has to do with its forge: it holds the gate, and reports on the commit of the loop's status.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::commit_progress::{BEING_APPLIED, CommitProgress, CommitStanding, ObjectsProgress};
use super::host::{LoopHost, LoopSettings};
use crate::forge::{CommitGate, CommitReport, CommitReporter, CommitState, Forge, ROLLED_BACK};
use crate::git::HISTORY_DEPTH;
use seedbed_kinds::source::SourceStatus;
use seedbed_kinds::source::forge::{self, RequiredStatus};
use seedbed_model::Finding;

pub struct ForgeLink {
    forge: Arc<Forge>,
    pub reporter: Arc<CommitReporter>,
    source: String,
    required: Vec<RequiredStatus>,
    time_to_success: Duration,
    progress: Option<CommitProgress>,
}

impl ForgeLink {
    /// `None` for a source without a forge.
    pub fn open(host: &impl LoopHost, settings: &LoopSettings) -> Option<Self> {
        let LoopSettings { name, spec, .. } = settings;
        if !forge::is_configured(spec) {
            return None;
        }
        let forge = Arc::new(Forge::new(spec.clone(), host.forge_route()));
        Some(Self {
            reporter: Arc::new(CommitReporter::new(Arc::clone(&forge), forge::context(name, spec))),
            forge,
            source: name.clone(),
            required: RequiredStatus::of_source(spec),
            time_to_success: forge::time_to_success(spec),
            progress: None,
        })
    }

    /// The gate for a source that has taken the commit `last`; `None` if it requires no status.
    pub fn gate(&self, last: &str) -> Option<CommitGate> {
        (!self.required.is_empty()).then(|| CommitGate {
            forge: Arc::clone(&self.forge),
            required: self.required.clone(),
            last: last.to_owned(),
            commits_max: HISTORY_DEPTH,
        })
    }

    /// The round of a commit begins. Only the first one is reported, since later ones repair or retry.
    pub fn begin(&mut self, commit: &str) {
        if self.progress.as_ref().is_none_or(|progress| progress.commit != commit) {
            self.post(commit, CommitReport::new(CommitState::Pending, BEING_APPLIED));
        }
    }

    /// Takes the success from a commit that a person has rolled back.
    pub fn withdraw(&mut self, commit: &str) {
        self.reporter.report(commit, CommitReport::new(CommitState::Failure, ROLLED_BACK));
    }

    /// The health of an instance has changed.
    pub fn read_again(&mut self) {
        self.progress.iter_mut().for_each(CommitProgress::read_again);
    }

    /// Reports on the commit that a status is about. `left_out` is the note on a change that is not made.
    pub async fn report(
        &mut self,
        host: &impl LoopHost,
        commit: &str,
        status: &SourceStatus,
        left_out: Option<&Finding>,
    ) {
        let report = match CommitStanding::of(commit, status, left_out) {
            CommitStanding::InForce => self.judge(host, commit, status).await,
            CommitStanding::InPart(pending) => {
                let judged = self.judge(host, commit, status).await;
                self.progress_of(commit).defer_success();
                judged.map(|report| if report.state == CommitState::Failure { report } else { pending })
            }
            CommitStanding::Reported(report) => {
                self.progress_of(commit).interrupt();
                Some(report)
            }
            CommitStanding::Unknown => {
                self.progress.iter_mut().for_each(CommitProgress::interrupt);
                None
            }
        };
        if let Some(report) = report {
            self.post(commit, report);
        }
    }

    async fn judge(&mut self, host: &impl LoopHost, commit: &str, status: &SourceStatus) -> Option<CommitReport> {
        if !self.progress_of(commit).needs_objects(Instant::now()) {
            return None;
        }
        let objects = match host.objects().await {
            Some(reply) => ObjectsProgress::of(&self.source, status.applied, &reply),
            None => ObjectsProgress::Unknown,
        };
        let needed = self.time_to_success;
        self.progress_of(commit).judge(objects, status.applied, needed, Instant::now())
    }

    fn post(&mut self, commit: &str, report: CommitReport) {
        if let Some(report) = self.progress_of(commit).update(report) {
            self.reporter.report(commit, report);
        }
    }

    fn progress_of(&mut self, commit: &str) -> &mut CommitProgress {
        if let Some(earlier) = self.progress.take_if(|progress| progress.commit != commit)
            && let Some(report) = earlier.replaced_by(commit)
        {
            self.reporter.report(&earlier.commit, report);
        }
        self.progress.get_or_insert_with(|| CommitProgress::new(commit))
    }
}

//! What a command asks to apply, and how.

use std::time::Duration;

use clap::Args;

use super::secrets::{resolved, resolved_in_part};
use crate::session::Session;
use crate::site::siblings::moved_data;
use seedbed_api::PlanRequest;
use seedbed_gitops::site::SiteRoot;
use seedbed_gitops::{reference_notes, withhold_references};
use seedbed_kinds::source::DELETES_MAX;
use seedbed_manifest::{Source, Variables, locate_with_variables};
use seedbed_model::{Canary, Desired, Finding, Key, ReadFiles, Revision, Selection, Severity, SyncPolicy};
use seedbed_plan::Plan;
use seedbed_target::SecretsInPlan;
use seedbed_target::TargetError;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::usage::Switch as _;

/// How manifests are applied.
#[derive(Args, Clone, Debug, Default)]
pub struct How {
    /// Keep the keys that an earlier manifest set and this one does not
    #[arg(long, switch(), default_value = "off")]
    pub merge: bool,
    /// Take objects from the source that owns them; they then belong to --source, or to no source
    #[arg(long)]
    pub take_over: bool,
    /// Apply on behalf of this source, with its variables and layers; it owns the objects from then on
    #[arg(long, value_name = "NAME")]
    pub source: Option<String>,
    /// Delete the objects of the source that are no longer declared
    #[arg(long, switch(), default_value = "off", requires_if("on", "source"))]
    pub prune: bool,
    /// Refuse to apply anything if more than this many objects would be deleted
    #[arg(long, requires = "prune", value_name = "N", default_value_t = DELETES_MAX)]
    pub max_deletes: usize,
    /// Roll changes out in waves of members, and restarts in waves of instances: one by one, or as in node1,25% (a member, then a quarter of all each time)
    #[arg(long, value_name = "WAVES", num_args = 0..=1, require_equals = true, default_missing_value = "1")]
    pub canary: Option<String>,
    /// With --canary: stop the rollout when more than this many members have failed
    #[arg(long, value_name = "N", default_value_t = 0, requires = "canary")]
    pub max_failures: usize,
    /// Resume rollouts that have stopped after failures
    #[arg(long)]
    pub resume: bool,
    /// Show the masked values of instances and profiles in the plan
    #[arg(long)]
    pub show_secrets: bool,
}

impl How {
    /// Whether it has a rule that a site declares for itself.
    pub fn has_rules_of_site(&self) -> bool {
        self.source.is_some() || self.merge || self.prune
    }

    /// The owner of the applied objects, and what it may do to others.
    pub fn sync_policy(&self) -> SyncPolicy {
        SyncPolicy {
            source: self.source.clone(),
            take_over: self.take_over,
            prune: self.prune.then_some(self.max_deletes),
            heal: None,
            canary: self.canary.clone().map(|waves| Canary { waves, max_failures: self.max_failures }),
            resume: self.resume,
            is_whole: false,
            files: None,
        }
    }
}

/// The selected part of the declared objects.
#[derive(Args, Clone, Debug, Default)]
pub struct ApplySelection {
    /// Only this object and what it needs, as in storage-pool/data or 'network/*'; may be given several times
    #[arg(long = "only", value_name = "KEY")]
    pub target: Vec<String>,
    /// Leave out this object; may be given several times
    #[arg(long, value_name = "KEY")]
    pub exclude: Vec<String>,
}

/// What becomes of a secret that cannot be read. That of an object which the command leaves out never matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnreadableSecrets {
    /// There is no plan.
    Refused,
    /// The plan does not compare it, and must not be committed.
    Unknown,
}

/// What a command asks to apply.
#[derive(Debug)]
pub struct Invocation {
    /// What the manifests declare.
    pub desired: Desired,
    /// The text of the manifests, in which findings are shown.
    pub sources: Vec<Source>,
    /// Where the references of the manifests were read. The target gets only their values.
    pub reference_notes: Vec<Finding>,
    /// The objects whose secrets could not be read, each with the error.
    pub unread: Vec<(Key, Finding)>,
    /// What becomes of these.
    pub unreadable: UnreadableSecrets,
    /// The findings for the parts of the manifests that the target does not get.
    pub not_in_force: Vec<Finding>,
    /// The files, for the heading.
    pub title: String,
    /// See [`How::merge`].
    pub is_merge: bool,
    /// See [`How::sync_policy`].
    pub sync_policy: SyncPolicy,
    /// The selected part of `desired`.
    pub selection: Selection,
    /// Instead of `desired`: roll back to this revision.
    pub back_to: Option<Revision>,
    /// The time limit for the confirmation. Without one, the apply is final.
    pub confirm: Option<Duration>,
    /// The time in which the objects must become healthy. Without one, the apply is not rolled back.
    pub rollback: Option<Duration>,
    /// The reason for the history; may be empty.
    pub reason: String,
    /// See [`How::show_secrets`].
    pub shows_secrets: bool,
    /// How long to wait for a member of an LXD or Incus without which there is no plan.
    pub member_timeout: Duration,
    /// Where its site is declared, if it applies one.
    pub site_root: Option<SiteRoot>,
    /// The variables of the manifests, with which findings are located.
    pub variables: Option<Variables>,
}

impl Invocation {
    /// Applies a desired state; the paths are the title.
    pub fn new(desired: Desired, sources: Vec<Source>, paths: &[String], how: &How) -> Self {
        let (title, selection) = (paths.join(" "), Selection::default());
        let sync_policy = SyncPolicy { is_whole: true, ..how.sync_policy() };
        Self {
            desired,
            sources,
            reference_notes: Vec::new(),
            unread: Vec::new(),
            unreadable: UnreadableSecrets::Refused,
            not_in_force: Vec::new(),
            title,
            is_merge: how.merge,
            sync_policy,
            selection,
            back_to: None,
            confirm: None,
            rollback: None,
            reason: String::new(),
            shows_secrets: how.show_secrets,
            member_timeout: Duration::ZERO,
            site_root: None,
            variables: None,
        }
    }

    /// Notes which files a command without a source has read, so that the keys of other files stay on the server.
    #[must_use]
    pub fn with_files(mut self, files: ReadFiles) -> Self {
        self.sync_policy.files = (self.sync_policy.source.is_none() && !files.paths.is_empty()).then_some(files);
        self
    }

    /// Replaces the references by their secrets. With a certificate of the type `plan`, none is read.
    ///
    /// # Errors
    /// The references that cannot be resolved.
    pub async fn resolved(mut self, unreadable: UnreadableSecrets, session: &Session) -> Result<Self, Failure> {
        let reference_notes = reference_notes(&mut self.desired);
        if !reference_notes.is_empty() && session.may_only_plan().await {
            withhold_references(&mut self.desired);
        }
        if unreadable == UnreadableSecrets::Refused && self.selection.is_everything() {
            return Ok(Self { desired: resolved(self.desired, session).await?, reference_notes, ..self });
        }
        let (desired, unread) = resolved_in_part(self.desired, session).await?;
        Ok(Self { desired, unread, unreadable, reference_notes, ..self })
    }

    /// The errors for the secrets that a plan needs, and that could not be read.
    pub fn unread_in(&self, plan: &Plan) -> Vec<Finding> {
        self.unread.iter().filter(|(key, _)| !plan.left_out.contains(key)).map(|(_, error)| error.clone()).collect()
    }

    /// Rolls back to a revision.
    pub fn back_to(revision: Revision) -> Self {
        let invocation = Self::new(Desired::default(), Vec::new(), &[], &How::default());
        Self { title: format!("back to revision {revision}"), back_to: Some(revision), ..invocation }
    }

    /// Whether its plan shows secrets.
    pub fn secrets(&self) -> SecretsInPlan {
        if self.shows_secrets { SecretsInPlan::Shown } else { SecretsInPlan::Masked }
    }

    /// Requests its plan. With `whole`, that includes blocked changes. The findings of an error point at the exact values.
    ///
    /// # Errors
    /// An error of the target.
    pub async fn plan(&self, whole: bool, session: &Session) -> Result<Plan, TargetError> {
        let request = PlanRequest { whole, ..self.request() };
        let mut plan = session.target().plan(request, self.secrets()).await.map_err(|error| self.located(error))?;
        if let Some((root, name)) = self.site_root.as_ref().zip(self.sync_policy.source.as_deref()) {
            let errors = moved_data(root, name, &self.desired, &plan, session).await?;
            plan.barred.extend(errors);
        }
        let unread = self.unread_in(&plan);
        if self.unreadable == UnreadableSecrets::Refused && !unread.is_empty() {
            return Err(TargetError::invalid("cannot resolve the secrets of the manifest").with_findings(unread));
        }
        let unknown = |error: Finding| Finding {
            severity: Severity::Note,
            message: format!("unknown, and not compared: {}", error.message),
            ..error
        };
        plan.notes.extend(unread.into_iter().map(unknown));
        if !whole && !plan.barred.is_empty() {
            return Err(self.located(TargetError::barred(plan.barred)));
        }
        Ok(plan)
    }

    /// The error with its findings at the lines of their values, in the layer that has them.
    pub fn located(&self, mut error: TargetError) -> TargetError {
        locate_with_variables(&mut error.findings, &self.sources, self.variables.as_ref());
        error
    }

    /// The request for a plan.
    pub fn request(&self) -> PlanRequest {
        let (selection, sync_policy, back_to) = (self.selection.clone(), self.sync_policy.clone(), self.back_to);
        PlanRequest {
            desired: self.desired.clone(),
            merge: self.is_merge,
            selection,
            sync_policy,
            back_to,
            whole: true,
        }
    }

    /// Applies only the selected objects.
    #[must_use]
    pub fn of(self, part: &ApplySelection) -> Self {
        let selection = Selection { targets: part.target.clone(), excludes: part.exclude.clone() };
        Self { selection, ..self }
    }
}

//! A member as the host of a source's loop: it parses in a confined process, and keeps the status in the log.

mod applying;
mod member_keys;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::access::{environment, forge_route};
use super::edits::{self, AppliedFiles};
use super::healing::Healing;
use super::loader::Loader;
use super::manifests;
use crate::requests::{RoundFacts, admitted_commit, set_status_and_commit, source_status};
use seedbed_api::ObjectsReply;
use seedbed_gitops::forge::ForgeRoute;
use seedbed_gitops::round::{
    HostAbilities, HostObjection, HostSignal, KnownFiles, LoopEvent, LoopHost, LoopSettings, OriginOpener, ParsedSet,
    RepairOrder, RepairReport, RoundState, SetApplyOutcome, SourceSet, StoredRounds, SyncLoop,
};
use seedbed_gitops::site::{SetDefinition, SetFiles, SitesParser};
use seedbed_gitops::{
    Exec, FileStamps, ParserFailure, Recipe, Resolver, SecretFiles, SecretNames, SetRules, SopsKeys, Tree,
};
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::secrets::{FILES, marked};
use seedbed_kinds::source::access::AGE_KEY;
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::manual_apply::ManualApply;
use seedbed_kinds::source::{Reason, SourceSpec, SourceState, SourceStatus};
use seedbed_manifest::sites::SiteProduct;
use seedbed_model::{Declared, Desired, Finding, Generation, Key, Object, Revision, Timestamp};
use seedbed_service::objects::listing;
use seedbed_service::plans::trial;
use seedbed_service::{ServerCore, last_of_source, store_failed};
use seedbed_target::TriedSet;
use seedbed_target::{TargetError, Verdict};

/// The pause before a status is written again.
const RETRY: Duration = Duration::from_secs(1);

/// Reads one source, as long as it is unchanged and assigned to this member.
pub struct Reader {
    server: Arc<ServerCore>,
    loader: Arc<Loader>,
    name: String,
    generation: Generation,
    spec: SourceSpec,
    /// Its own directory on this member.
    home: PathBuf,
    /// The directory or the checkout of the last set.
    top: PathBuf,
    requests: watch::Receiver<u64>,
    /// The drift of this source's objects.
    healing: Healing,
    /// The revision at which the running round or repair has begun.
    begun: Revision,
    /// The commit that was fetched last.
    last_commit: Option<CommitSummary>,
    /// See [`RoundFacts::manual_before`].
    manual_before: Option<ManualApply>,
    /// See [`RoundFacts::admitted`].
    admitted: Option<String>,
    /// The last message about a missing set, and the last error of a repair. Each is logged once.
    logged_status: String,
    logged_repair_error: Option<String>,
    has_logged_missing_set: bool,
}

/// What a reader keeps with a set, so that the next edit loads only what it reaches.
#[derive(Default)]
pub struct SetOutline {
    /// The files as they were loaded, until the apply has ended.
    loaded: Option<KnownFiles>,
    /// `None` if the next round needs the whole set.
    applied: Option<AppliedFiles>,
    /// The files of a set with overlays, until the apply has ended. An object is declared in the base, and its error may be above.
    layers: Option<(Tree, Recipe)>,
}

impl Reader {
    /// A reader that has done nothing yet.
    pub fn new(
        server: Arc<ServerCore>,
        loader: Arc<Loader>,
        object: &Object,
        spec: SourceSpec,
        home: PathBuf,
        requests: watch::Receiver<u64>,
    ) -> Self {
        Self {
            server,
            loader,
            name: object.key.name.clone(),
            generation: object.generation,
            top: PathBuf::from(&spec.path),
            spec,
            home,
            requests,
            healing: Healing::default(),
            begun: Revision::default(),
            last_commit: None,
            manual_before: None,
            admitted: None,
            logged_status: String::new(),
            logged_repair_error: None,
            has_logged_missing_set: false,
        }
    }

    /// Reads until it is aborted.
    pub async fn run(self) {
        if !self.spec.git.is_empty() && self.loader.git_user(&self.spec.git).is_none() {
            tracing::warn!(source = %self.name, "git runs as the daemon's user, without a sandbox; for an https URL it runs as the parser's user, if that is a dedicated one");
        }
        let settings = LoopSettings {
            name: self.name.clone(),
            generation: self.generation,
            spec: self.spec.clone(),
            interval: Duration::from_millis(self.spec.interval_ms()),
            abilities: HostAbilities { tracks_drift: true, awaits_verdicts: false, target_decides_keys: false },
        };
        SyncLoop::new(self, settings).run().await;
    }

    /// Reports that it is unknown which member has the directory, instead of reading it.
    pub async fn lost(mut self) {
        let members = self.server.replica.members().unwrap_or_default();
        let names: Vec<String> = members.iter().map(|member| member.key.name.clone()).collect();
        let why =
            format!("no member is named that has `{}`: set `member` to one of {}", self.spec.path, names.join(", "));
        let stored = source_status(&self.server.replica.store(), &self.name).unwrap_or_default();
        let status =
            SourceStatus { observed: self.generation, handled: self.requested(), findings: Vec::new(), ..stored };
        let status = status.state(SourceState::Stalled, Reason::SourceMissing, &why, self.now());
        self.store(&status, None).await;
    }

    fn manual_apply(&self) -> Option<ManualApply> {
        ManualApply::stored(&self.server.replica.store().get(&SourceStatus::key(&self.name)).ok()??.spec)
    }

    fn author(&self) -> String {
        format!("source:{}", self.name)
    }

    fn log_round(&self, verdict: Verdict, before: &SourceStatus, status: &SourceStatus) {
        let why = &status.message;
        match verdict {
            // A round is repeated while objects are on hold or cannot be pruned yet.
            _ if *why == before.message && status.last_success == before.last_success => {
                tracing::debug!(source = %self.name, why, "as before");
            }
            Verdict::Good => {
                let state = if status.reason == Reason::Progressing { "on trial" } else { "in force" };
                tracing::info!(source = %self.name, digest = status.digest.get(..12), commit = status.commit, "{state}");
            }
            Verdict::Bad | Verdict::Later => tracing::warn!(source = %self.name, why, "not applied"),
        }
    }

    fn log_repair(&mut self, error: Option<&TargetError>) {
        let message = error.map(|error| error.findings.first().map_or(&error.message, |first| &first.message).clone());
        if let Some(error) = message.as_ref().filter(|_| message != self.logged_repair_error) {
            tracing::warn!(source = %self.name, %error, "cannot repair from the last good set");
        }
        self.logged_repair_error = message;
    }
}

impl LoopHost for Reader {
    type Details = SetOutline;
    type Lookout = !;

    /// The leader and the members do the waiting.
    fn lookout(&self) -> Option<!> {
        None
    }

    fn now(&self) -> Timestamp {
        self.server.replica.now()
    }

    fn observe(&mut self, event: LoopEvent<'_>) {
        match event {
            LoopEvent::CommitRead(summary) => self.last_commit = Some(summary.clone()),
            LoopEvent::SetRecovered(set) => {
                tracing::info!(source = %self.name, set, "repairing from the set in force");
                self.healing.check_again();
            }
            LoopEvent::RoundBegun { .. } => {
                self.manual_before = self.manual_apply();
                self.begun = *self.server.replica.store().applied().borrow();
                self.logged_status.clear();
            }
            LoopEvent::RepairBegun => self.begun = *self.server.replica.store().applied().borrow(),
            LoopEvent::Healed { has_unhealed, is_edit } => {
                self.healing.remember(&self.server, &self.name, self.begun, has_unhealed, is_edit);
            }
            LoopEvent::DriftRemains => self.healing.check_again(),
            LoopEvent::RoundEnded { verdict, before, status, .. } => self.log_round(verdict, before, status),
            LoopEvent::RepairEnded(error) => self.log_repair(error),
            LoopEvent::NoSet { status, .. } => {
                if self.logged_status != status.message {
                    tracing::info!(source = %self.name, state = ?status.state, message = status.message, "source status");
                    self.logged_status.clone_from(&status.message);
                }
            }
            LoopEvent::Restored(_) => self.logged_status.clear(),
            LoopEvent::LacksSet => {
                if !std::mem::replace(&mut self.has_logged_missing_set, true) {
                    tracing::warn!(source = %self.name, "cannot recreate deleted objects until it has read a valid set again");
                }
            }
            LoopEvent::SlowFetch => tracing::info!(source = %self.name, "waiting for the git server"),
            LoopEvent::AtForge(remark) => tracing::info!(source = %self.name, remark, "at the forge"),
            LoopEvent::Loaded(_) | LoopEvent::Rejected { .. } => {}
        }
    }

    async fn signal(&mut self, _: Option<Instant>) -> HostSignal {
        if self.requests.changed().await.is_ok() { HostSignal::Request } else { HostSignal::End }
    }

    fn definition(&self, checkout: Option<&Path>) -> SetDefinition {
        SetDefinition::of_source(&self.name, &self.spec, checkout.unwrap_or(Path::new(&self.spec.path)))
    }

    fn origin(&self) -> Option<OriginOpener> {
        if self.spec.git.is_empty() {
            return None;
        }
        let parts =
            Arc::new((Arc::clone(&self.server), Arc::clone(&self.loader), self.spec.clone(), self.home.clone()));
        Some(Arc::new(move || {
            let parts = Arc::clone(&parts);
            Box::pin(async move {
                let (server, loader, spec, home) = &*parts;
                manifests::origin(server, loader, spec, home).await
            })
        }))
    }

    fn forge_route(&self) -> ForgeRoute {
        forge_route(&self.server)
    }

    async fn objects(&self) -> Option<ObjectsReply> {
        if self.manual_apply().is_some() {
            return None;
        }
        listing::of_keys(&self.server, &[], None).ok()
    }

    fn set_admitted(&mut self, commit: &str) {
        self.admitted = Some(commit.to_owned());
    }

    fn sites_parser(&self) -> &dyn SitesParser {
        &*self.loader
    }

    async fn admit(&mut self, files: &mut SetFiles, _: &mut FileStamps) -> Result<(), HostObjection> {
        self.top = files.loader.roots.top.clone().unwrap_or_default();
        match files.site.as_ref().and_then(|site| site.product) {
            None | Some(SiteProduct::Seedbed) => Ok(()),
            Some(other) => Err(HostObjection {
                verdict: Verdict::Bad,
                message: format!(
                    "the site {} has `product: {}`, and this is a Seedbed cluster",
                    self.name,
                    other.word()
                ),
            }),
        }
    }

    /// Overlays change the objects of other files, and a merge keeps keys that have left them: both need the whole set.
    async fn parse(
        &self,
        tree: Tree,
        recipe: Recipe,
        rules: SetRules,
        last: Option<&SetOutline>,
    ) -> Result<ParsedSet<SetOutline>, ParserFailure> {
        // The variables of a site can change while its manifests do not.
        if recipe.overlays > 0 || rules.merge || self.spec.follows_site() {
            let layers = (recipe.overlays > 0).then(|| (tree.clone(), recipe.clone()));
            let set = self.loader.load(tree, recipe).await?;
            return Ok(ParsedSet { set, is_part: false, details: SetOutline { layers, ..SetOutline::default() } });
        }
        let store = self.server.replica.store();
        let files = tree.roots.into_iter().flatten().collect();
        let last = last.and_then(|outline| outline.applied.as_ref());
        let (set, extent) = edits::load((&self.loader, recipe), files, last, (&self.name, &store)).await?;
        Ok(ParsedSet {
            set,
            is_part: extent.is_part,
            details: SetOutline { loaded: extent.files, ..SetOutline::default() },
        })
    }

    fn resolver(&self, top: &Path) -> Resolver<'_> {
        let exec = if self.spec.exec { Exec::Allowed } else { Exec::Refused };
        let dirs = Some(&self.spec.secrets_dir).filter(|dir| !dir.is_empty()).map(PathBuf::from);
        let files = SecretFiles::Below(dirs.into_iter().chain([top.to_owned()]).collect());
        Resolver { env: &environment, names: SecretNames::Only(&self.spec.env), files, exec }
    }

    fn sops_keys(&self) -> SopsKeys<'_> {
        SopsKeys::Granted(self.spec.config.value(AGE_KEY))
    }

    fn place(&self, desired: &mut Desired) -> Result<(), Vec<Finding>> {
        self.place_member_keys(desired)
    }

    async fn apply(&mut self, desired: Desired, set: &mut SourceSet<SetOutline>) -> SetApplyOutcome {
        SetApplyOutcome { changes: Vec::new(), result: self.hand_over(desired, set).await }
    }

    async fn repair(
        &mut self,
        order: RepairOrder<'_>,
        rounds: &mut RoundState<SourceSet<SetOutline>>,
    ) -> Result<RepairReport, TargetError> {
        self.repair_in_store(order, rounds).await
    }

    fn has_drift(&mut self) -> bool {
        self.healing.check(&self.server, &self.name)
    }

    fn unhealed(&self) -> BTreeMap<Key, String> {
        self.healing.unhealed.clone()
    }

    fn last_declarations(&self) -> Option<Result<Desired, TargetError>> {
        Some(last_of_source(&self.server, &self.name).map_err(|error| store_failed(error).into()))
    }

    fn trial(&self) -> Option<Trial> {
        Some(trial::last(&self.server.replica, &self.name).ok()??.1)
    }

    fn passed_revision(&self) -> Revision {
        let passed = self.trial().filter(|trial| trial.verdict == Some(TrialVerdict::Passed));
        let apply = passed.and_then(|mut trial| trial.applies.pop());
        let record = apply.and_then(|name| self.server.replica.store().get(&ApplyRecord::key(&name)).ok()?);
        record.map(|record| record.uid).unwrap_or_default()
    }

    /// A manual apply that came during the round, and not after its commit, may have been replaced by it or not.
    fn is_overtaken(&self, applied: Revision) -> bool {
        let Some(manual) = self.manual_apply().filter(|manual| Some(manual) != self.manual_before.as_ref()) else {
            return false;
        };
        let history = self.server.replica.store().list(ApplyRecord::KIND).unwrap_or_default();
        let own = history.iter().find(|record| record.uid == applied && applied > self.begun);
        own.and_then(|record| record.spec.read::<ApplyRecord>().ok()).is_none_or(|own| manual.at < own.at)
    }

    fn stored(&self) -> StoredRounds {
        let store = self.server.replica.store();
        let record = store.get(&SourceStatus::key(&self.name)).ok().flatten();
        let names_files =
            |declared: &Declared| declared.spec.0.contains_key(FILES) || marked(&declared.spec).next().is_some();
        StoredRounds {
            status: source_status(&store, &self.name).unwrap_or_default(),
            admitted: admitted_commit(record.as_ref()).to_owned(),
            tried: record.and_then(|record| TriedSet::stored(&record.spec)),
            names_files: last_of_source(&self.server, &self.name)
                .is_ok_and(|set| set.objects.values().any(names_files)),
        }
    }

    fn requested(&self) -> u64 {
        *self.requests.borrow()
    }

    /// Repeats the write until it is stored: no other member reports on this source.
    async fn store(&mut self, status: &SourceStatus, tried: Option<&TriedSet>) {
        let reader = self.server.replica.node().name.to_string();
        let by = self.author();
        // A client may request a round meanwhile: that field belongs to the clients.
        let edit =
            |now: SourceStatus| SourceStatus { requested: now.requested, reader: reader.clone(), ..status.clone() };
        let manual_before = self.manual_before.take();
        let last_commit = self.last_commit.clone();
        let round = RoundFacts {
            read: last_commit.as_ref(),
            tried,
            manual_before: manual_before.as_ref(),
            admitted: self.admitted.as_deref(),
        };
        while let Err(error) = set_status_and_commit(&self.server, (&self.name, &by), round, edit).await {
            tracing::debug!(source = %self.name, error = %error.message, "the status is not written yet");
            sleep(RETRY).await;
        }
    }
}

//! `seedbed watch` as the host of a loop: it parses in its own process, and acts with the rights of its user.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep_until};

use super::WatchArgs;
use super::board::SourceBoard;
use super::clock::ServerClock;
use super::drift_hints::DriftHints;
use super::health::HealthLink;
use super::log::WatchLog;
use super::lookout::{WatchLookout, signal_for};
use super::origin::RepositoryCopy;
use super::subject::WatchSubject;
use super::suspension::SuspendableTarget;
use seedbed_api::ObjectsReply;
use seedbed_commands::apply::as_source::{self, NamedSet, stored_source, take_set};
use seedbed_commands::apply::{self, How};
use seedbed_commands::session::{Session, holder};
use seedbed_commands::site::{self, server};
use seedbed_gitops::forge::ForgeRoute;
use seedbed_gitops::round::{
    HostObjection, HostSignal, LoopEvent, LoopHost, OriginOpener, ParsedSet, RepairOrder, RepairReport, RoundState,
    SetApplyOutcome, SourceSet, StoredRounds,
};
use seedbed_gitops::site::{LocalSitesParser, SetDefinition, SetFiles, SiteRoot, SitesParser};
use seedbed_gitops::{
    Digest, FileStamps, ParserFailure, Recipe, Resolver, SecretFiles, SecretNames, SetRules, SopsKeys, Tree,
};
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::{Reason, SourceState, SourceStatus};
use seedbed_manifest::{Source, Variables};
use seedbed_model::{Config, Desired, Finding, Key, Revision, Timestamp};
use seedbed_target::controller::{ControllerOrders, ControllerReport, taken_over};
use seedbed_target::{Capability, ServerChange, TriedSet, health};
use seedbed_target::{TargetError, Verdict};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Why a loop has ended for good.
pub enum WatchEnd {
    /// The round of `--once` has this exit code.
    Finished(Exit),
    Interrupted,
}

/// What `seedbed watch` keeps with a set.
#[derive(Default)]
pub struct SetTexts {
    /// The manifests, in which findings are shown.
    pub sources: Vec<Source>,
    /// The findings for the parts of the manifests that the target does not get.
    pub not_in_force: Vec<Finding>,
    /// The variables of the manifests.
    pub variables: Option<Variables>,
}

/// The round that is running.
#[derive(Default)]
pub struct RunningRound {
    /// The manifests, in which findings are shown.
    pub texts: Vec<Source>,
    /// The digest of the set, as far as it is known before it is parsed.
    pub digest: Option<Digest>,
    /// The digest of the plan that an earlier attempt with this set has shown, with its findings.
    pub shown_plan: Option<String>,
    /// Where its site is declared.
    pub site_root: Option<SiteRoot>,
    /// The message with which the target has refused the set.
    pub refusal: Option<String>,
    /// Its exit code, for `--once`.
    pub exit: Option<Exit>,
}

pub struct WatchHost<'a> {
    pub args: &'a WatchArgs,
    pub subject: &'a WatchSubject,
    pub session: &'a Session,
    pub board: &'a SourceBoard,
    pub log: WatchLog,
    pub clock: ServerClock,
    /// The paths of the command line, and the settings of its `--source`.
    pub named: NamedSet,
    /// When these settings are read again.
    source_due: Instant,
    /// Whether a plan may name the source. Only a dry run may lack it.
    has_owner: bool,
    repository: Option<RepositoryCopy>,
    pub round: RunningRound,
    /// The last round, if it is tried again.
    pub retried: Option<RunningRound>,
    pub ended: Option<Result<WatchEnd, Failure>>,
    /// What clients have asked of a controller, and how that was when the loop began.
    orders: Option<watch::Receiver<ControllerOrders>>,
    first_orders: ControllerOrders,
    /// The newest status, for the server.
    pub reports: watch::Sender<Option<ControllerReport>>,
    /// The last trial if it was rolled back, and the number of the newest request by then.
    pub rolled_back: Option<(Trial, u64)>,
    /// The lookout uses them while an apply waits.
    hints: Option<Arc<Mutex<DriftHints<'a>>>>,
    pub health: HealthLink,
    /// The number of the verdicts on health that the loop knows of.
    verdicts: u64,
    /// The events since the last repair; `None` without a hint since then.
    hinted: Option<Vec<ServerChange>>,
    /// Those of the running repair.
    pub changes: Vec<ServerChange>,
    /// The last retry that has woken the loop.
    last_retry: Option<Instant>,
    /// Whether the loop has a set in force.
    pub has_set: bool,
    /// The last commit that has passed the gate.
    admitted: String,
}

impl<'a> WatchHost<'a> {
    pub fn new(
        args: &'a WatchArgs,
        subject: &'a WatchSubject,
        session: &'a Session,
        board: &'a SourceBoard,
    ) -> Result<Self, Failure> {
        Ok(Self {
            args,
            subject,
            session,
            board,
            log: WatchLog::new(subject, args),
            clock: ServerClock::local(),
            named: NamedSet { paths: args.paths.clone(), layers: args.layers.clone(), source: None },
            source_due: Instant::now(),
            has_owner: true,
            repository: RepositoryCopy::of(&subject.spec)?,
            round: RunningRound::default(),
            retried: None,
            ended: None,
            orders: None,
            first_orders: ControllerOrders::default(),
            reports: watch::Sender::new(None),
            rolled_back: None,
            hints: None,
            health: HealthLink::default(),
            verdicts: 0,
            hinted: None,
            changes: Vec::new(),
            last_retry: None,
            has_set: false,
            admitted: String::new(),
        })
    }

    /// Sees to its source, and reads the settings of `--source`. Returns whether those have changed.
    pub async fn read_source(&mut self) -> Result<bool, Failure> {
        self.source_due = Instant::now() + self.args.interval();
        self.has_owner = self.provide_owner().await?;
        let source = stored_source(&self.args.how, self.session).await?.filter(|source| !source.is_read_by_client());
        Ok(std::mem::replace(&mut self.named.source, source.clone()) != source)
    }

    async fn provide_owner(&self) -> Result<bool, Failure> {
        if !self.session.can(Capability::StoresSources) {
            return Ok(true);
        }
        let WatchSubject { name, spec, .. } = self.subject;
        match server::stored_source(name, self.session).await? {
            None if self.args.dry_run => return Ok(false),
            None => server::add_owner(name, spec, self.session).await?,
            Some(stored) if stored.is_read_by_client() && !self.args.dry_run && !self.args.once => {
                server::update_owner(name, &stored, spec, self.session).await?;
            }
            Some(_) => {}
        }
        Ok(true)
    }

    /// This process has got the lease.
    pub fn take_control(&mut self, orders: watch::Receiver<ControllerOrders>, hints: DriftHints<'a>) {
        let stored = orders.borrow().stored.clone();
        self.board.resume(&stored.status);
        self.rolled_back = stored.trial.clone().map(|trial| (trial, stored.status.handled));
        let status = SourceStatus { findings: Vec::new(), ..stored.status };
        let status = taken_over(status, &holder(), self.now());
        self.orders = Some(orders);
        self.hints = Some(Arc::new(Mutex::new(hints)));
        self.admitted = stored.admitted;
        self.reports.send_replace(Some(self.report(status, stored.tried)));
    }

    fn report(&self, status: SourceStatus, tried: Option<TriedSet>) -> ControllerReport {
        let lacking_health = self.health.lacking();
        ControllerReport { status, trial: self.trial(), tried, admitted: self.admitted.clone(), lacking_health }
    }

    /// Whether this process has had the lease.
    pub fn is_controller(&self) -> bool {
        self.orders.is_some()
    }

    /// Changes the hints of a controller. Nothing else has them unless an apply waits.
    pub fn with_hints(&self, change: impl FnOnce(&mut DriftHints<'a>)) {
        if let Some(mut hints) = self.hints.as_ref().and_then(|hints| hints.try_lock().ok()) {
            change(&mut hints);
        }
    }

    /// Whether the source is neither suspended nor outside its windows.
    fn may_change(&self) -> bool {
        let now = self.now();
        let is_suspended = self.first_orders.suspended_until.is_some_and(|until| now < until);
        !is_suspended && self.subject.spec.closed_until(now).is_none()
    }

    /// The orders with which the loop begins.
    pub fn begin(&mut self) -> ControllerOrders {
        self.first_orders = self.orders.as_ref().map(|orders| orders.borrow().clone()).unwrap_or_default();
        self.first_orders.clone()
    }

    /// The options of the command line, with the rules of a set.
    pub fn how(&self, rules: SetRules) -> How {
        How {
            source: self.has_owner.then(|| self.subject.name.clone()),
            merge: rules.merge,
            prune: rules.prunes() && self.has_owner,
            max_deletes: rules.deletes_max.unwrap_or_default(),
            ..self.args.how.clone()
        }
    }

    /// Its target. On an LXD or Incus, whoever suspends a controller waits until it has stopped.
    pub fn target(&self) -> SuspendableTarget<'a> {
        let is_suspended_by_commits = self.orders.is_some() && self.session.can(Capability::StoresSources);
        let source = is_suspended_by_commits.then_some(self.subject.name.as_str());
        SuspendableTarget { target: self.session.target(), source, is_dry_run: self.args.dry_run }
    }

    /// The title of its plans.
    pub fn title(&self) -> Vec<String> {
        self.subject.site.as_ref().map_or_else(|| self.args.paths.clone(), |site| vec![site::title(site)])
    }

    /// Shows a failure that may pass, unless it was shown already.
    pub fn show_once(&mut self, failure: &Failure) {
        if self.log.show_once(failure) && !self.args.once {
            self.log.line("trying again");
        }
    }

    /// The signal for new orders.
    fn obey(&mut self) -> HostSignal {
        let Some(orders) = self.orders.as_ref().map(|orders| orders.borrow().clone()) else {
            return HostSignal::Request;
        };
        self.rolled_back.take_if(|(_, requested)| orders.retried > *requested);
        signal_for(&orders, &self.first_orders)
    }
}

impl<'a> LoopHost for WatchHost<'a> {
    type Details = SetTexts;
    type Lookout = WatchLookout<'a>;

    fn lookout(&self) -> Option<WatchLookout<'a>> {
        Some(WatchLookout {
            waits: &self.session.waits,
            board: self.board,
            orders: self.orders.clone()?,
            first_orders: self.first_orders.clone(),
            hints: self.hints.clone()?,
            reports: self.reports.clone(),
            begun: self.now(),
        })
    }

    fn now(&self) -> Timestamp {
        self.clock.now()
    }

    fn observe(&mut self, event: LoopEvent<'_>) {
        self.show_event(event);
    }

    async fn signal(&mut self, retry: Option<Instant>) -> HostSignal {
        let retry = retry.filter(|due| Some(*due) != self.last_retry);
        let has_stored_settings = self.named.source.is_some();
        self.health.allow_restarts(self.may_change());
        while self.ended.is_none() {
            tokio::select! {
                biased;
                Some(()) = async { self.orders.as_mut()?.changed().await.ok() } => return self.obey(),
                () = self.board.pushes.notified() => return HostSignal::Push,
                Some(verdicts) = self.health.next_verdict(self.verdicts) => {
                    self.verdicts = verdicts;
                    self.hinted.get_or_insert_default();
                    return HostSignal::Health;
                }
                Some(changes) = async { Some(self.hints.as_ref()?.lock().await.next(retry).await) } => {
                    self.last_retry = retry.filter(|due| *due <= Instant::now()).or(self.last_retry);
                    self.hinted = Some(changes);
                    return HostSignal::Drift;
                }
                () = sleep_until(self.source_due), if has_stored_settings => match self.read_source().await {
                    Ok(true) => break,
                    Ok(false) => {}
                    Err(failure) => self.show_once(&failure),
                },
            }
        }
        HostSignal::End
    }

    fn definition(&self, checkout: Option<&Path>) -> SetDefinition {
        if self.subject.site.is_some() {
            let root =
                SiteRoot { dir: checkout.unwrap_or(&self.subject.dir).to_owned(), is_commit: checkout.is_some() };
            return SetDefinition::Site { root, name: self.subject.name.clone() };
        }
        let mut loader = self.named.loader(None, checkout);
        loader.rules = SetRules { merge: self.args.how.merge, deletes_max: self.args.how.sync_policy().prune };
        SetDefinition::Given(loader)
    }

    fn origin(&self) -> Option<OriginOpener> {
        self.repository.as_ref().map(RepositoryCopy::opener)
    }

    fn forge_route(&self) -> ForgeRoute {
        ForgeRoute { env: apply::resolver().env, settings: Box::new(Config::default) }
    }

    async fn objects(&self) -> Option<ObjectsReply> {
        let mut reply = self.session.target().read(&[]).await.ok()?;
        if !self.session.can(Capability::WorksInBackground) {
            health::mark(&mut reply, &self.health.all_lacking().await?);
        }
        Some(reply)
    }

    fn set_admitted(&mut self, commit: &str) {
        commit.clone_into(&mut self.admitted);
    }

    fn sites_parser(&self) -> &dyn SitesParser {
        &LocalSitesParser
    }

    async fn admit(&mut self, files: &mut SetFiles, stamps: &mut FileStamps) -> Result<(), HostObjection> {
        let other_server = files.site.as_ref().and_then(|site| self.subject.other_server(site, self.session));
        if let Some(why) = other_server.or(self.part_of_site(files).await) {
            self.log.fail(&Failure::new(Exit::Failed, &why).untouched("The last applied set stays in force."));
            return Err(HostObjection { verdict: Verdict::Bad, message: why });
        }
        if files.site.is_none()
            && let Err(failure) = self.add_variables(files, stamps)
        {
            // Only a retry finds that a missing file is back.
            let objection = HostObjection { verdict: Verdict::Later, message: failure.message.clone() };
            if self.has_set || files.loader.is_commit && !self.args.once {
                self.show_once(&failure);
            } else {
                self.ended = Some(Err(failure));
            }
            return Err(objection);
        }
        let digest = Some(files.loader.digest_of(&files.tree));
        let last = self.retried.as_ref().filter(|last| last.digest == digest);
        let shown_plan = last.and_then(|last| last.shown_plan.clone());
        let refusal = last.and_then(|last| last.refusal.clone());
        if shown_plan.is_none() {
            self.log.forget();
        }
        let dir = files.loader.roots.top.clone().filter(|_| files.site.is_some());
        let site_root = dir.map(|dir| SiteRoot { dir, is_commit: files.loader.is_commit });
        let texts = files.tree.roots.iter().flat_map(|root| as_source::texts(root)).collect();
        self.round = RunningRound { texts, digest, shown_plan, site_root, refusal, exit: None };
        Ok(())
    }

    async fn parse(
        &self,
        tree: Tree,
        recipe: Recipe,
        _: SetRules,
        _: Option<&SetTexts>,
    ) -> Result<ParsedSet<SetTexts>, ParserFailure> {
        let mut input = as_source::parse_with(tree, &recipe, &|input| self.session.adapt(input));
        let not_in_force = apply::not_in_force::findings(&input.loaded, self.session).await;
        let set = take_set(&mut input.loaded);
        Ok(ParsedSet {
            set,
            is_part: false,
            details: SetTexts { sources: input.sources, not_in_force, variables: recipe.variables },
        })
    }

    /// Whoever can commit must not read the token of the repository, or the key of this client.
    fn resolver(&self, top: &Path) -> Resolver<'_> {
        if self.repository.is_none() {
            return apply::resolver();
        }
        let files = SecretFiles::Below(vec![self.args.secrets_dir.clone(), top.to_owned()]);
        Resolver { names: SecretNames::Only(&self.args.allow_env), files, ..apply::resolver() }
    }

    fn sops_keys(&self) -> SopsKeys<'_> {
        SopsKeys::OfUser
    }

    /// The member that gets the request does it.
    fn place(&self, _: &mut Desired) -> Result<(), Vec<Finding>> {
        Ok(())
    }

    async fn apply(&mut self, desired: Desired, set: &mut SourceSet<SetTexts>) -> SetApplyOutcome {
        self.apply_set(desired, set).await
    }

    async fn repair(
        &mut self,
        order: RepairOrder<'_>,
        rounds: &mut RoundState<SourceSet<SetTexts>>,
    ) -> Result<RepairReport, TargetError> {
        if self.args.dry_run {
            return Err(TargetError::invalid("a dry run changes nothing"));
        }
        Ok(self.repair_set(order, rounds).await)
    }

    fn has_drift(&mut self) -> bool {
        let Some(changes) = self.hinted.take() else { return false };
        self.changes = changes;
        true
    }

    /// A client has them from its repairs.
    fn unhealed(&self) -> BTreeMap<Key, String> {
        BTreeMap::new()
    }

    fn last_declarations(&self) -> Option<Result<Desired, TargetError>> {
        None
    }

    fn trial(&self) -> Option<Trial> {
        self.rolled_back.as_ref().map(|(trial, _)| trial.clone())
    }

    /// Its applies return their revision after their trial.
    fn passed_revision(&self) -> Revision {
        Revision::default()
    }

    /// Its next repair compares all objects anyway.
    fn is_overtaken(&self, _: Revision) -> bool {
        false
    }

    fn stored(&self) -> StoredRounds {
        let ControllerReport { status, tried, .. } = self.reports.borrow().clone().unwrap_or_default();
        StoredRounds { status, tried, names_files: false, admitted: self.admitted.clone() }
    }

    fn requested(&self) -> u64 {
        self.orders.as_ref().map_or(0, |orders| orders.borrow().stored.status.requested)
    }

    async fn store(&mut self, status: &SourceStatus, tried: Option<&TriedSet>) {
        if status.state == SourceState::Ready {
            self.board.set_restored();
        }
        if status.reason == Reason::Suspended {
            self.log.state(&format!("suspended: {}", status.message));
        }
        self.board.set_status(status);
        let report = Some(self.report(self.reported(status), tried.cloned()));
        self.reports.send_if_modified(|last| std::mem::replace(last, report.clone()) != report);
    }
}

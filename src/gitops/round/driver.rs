//! The loop: decides when a round or a repair runs, and keeps the status of its source.

mod at_forge;
mod between_rounds;

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use super::feed::{FeedEvent, FeedWake, KnownSet, MissingSet, OfferedSet, SetFeed};
use super::forge_link::ForgeLink;
use super::host::{HostSignal, LoopEvent, LoopHost, LoopSettings, StoredRounds};
use super::lookout::attend;
use super::outcome::{is_about_set, limited, may_have_written, with_findings};
use super::skipped::SkippedCommits;
use super::source_set::SourceSet;
use super::state::{RoundState, is_open};
use super::take::{Round, RoundCause, RoundResult};
use crate::loader::SetRules;
use crate::tracker::TrackerCounters;
use crate::tree::Digest;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::{Reason, SourceState, SourceStatus, Suspension};
use seedbed_manifest::included::FileStamps;
use seedbed_model::Heal;
use seedbed_target::controller::suspended;
use seedbed_target::{TriedSet, Verdict};

/// How often the loop checks for drift, for the end of a trial, and for changes of the files that the set names.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Follows the sets of one source: a source of a cluster, or a `seedbed watch`.
pub struct SyncLoop<H: LoopHost> {
    /// Its surroundings.
    pub host: H,
    /// How it runs. A change takes effect with the next [`Self::run`].
    pub settings: LoopSettings,
    feed: Option<SetFeed>,
    /// The status of the source, as this loop last wrote it.
    status: SourceStatus,
    /// The status after the last set that was evaluated. It is restored when that set is back.
    evaluated: SourceStatus,
    /// Whether that set is the one in force.
    is_evaluated_in_force: bool,
    /// The set in force, and the backoff of its repairs.
    rounds: RoundState<SourceSet<H::Details>>,
    /// Whether the feed has had no result since the loop of a client began. The set in force may be outdated until then.
    awaits_first_read: bool,
    /// The files that the last set has named.
    stamps: FileStamps,
    /// The round that is due although the manifests are unchanged.
    due: Option<RoundCause>,
    /// The last trial as it was last seen, and the set that it has judged.
    trial: Option<Trial>,
    tried: Option<TriedSet>,
    /// Whether the running fetch was reported as slow.
    is_fetch_slow: bool,
    /// `None` for a source without commit statuses.
    forge: Option<ForgeLink>,
    /// The remark about the forge that the stored status ends with.
    forge_remark: String,
    /// The last commit that has passed the gate, as it is stored.
    admitted: String,
    /// A fetch that has ended during the last round.
    early_wake: Option<FeedWake>,
    /// The last set, if the target has refused it and may take it later.
    refusal: Option<RefusedSet>,
    /// The commits before the one with this hash that the loop has skipped.
    skipped: Option<(String, SkippedCommits)>,
    /// The commit in force, once reading it again can do no more.
    recovered: String,
}

/// A set that is tried again at each interval.
struct RefusedSet {
    commit: String,
    digest: Digest,
    next_attempt: Instant,
}

/// What has ended a wait of the loop.
enum LoopWake {
    Host(HostSignal),
    Feed(Option<Box<FeedWake>>),
    Tick,
}

impl<H: LoopHost> SyncLoop<H> {
    /// A loop that has done nothing yet.
    pub fn new(host: H, settings: LoopSettings) -> Self {
        Self {
            host,
            feed: None,
            status: SourceStatus::default(),
            evaluated: SourceStatus::default(),
            is_evaluated_in_force: false,
            rounds: RoundState::new(settings.interval),
            awaits_first_read: false,
            stamps: FileStamps::default(),
            due: None,
            trial: None,
            tried: None,
            is_fetch_slow: false,
            forge: None,
            forge_remark: String::new(),
            admitted: String::new(),
            early_wake: None,
            refusal: None,
            skipped: None,
            recovered: String::new(),
            settings,
        }
    }

    /// How often its directories were read.
    pub fn counters(&self) -> Option<TrackerCounters> {
        self.feed.as_ref()?.counters()
    }

    /// Runs until the host signals the end. A loop that runs again, also after a cancellation, still has its set in force,
    /// unless a rollback or another controller has replaced that.
    pub async fn run(&mut self) {
        let stored = self.host.stored();
        if self.is_suspended_until_resumed() || stored.status.digest != self.status.digest {
            self.forget_set();
        }
        self.awaits_first_read = self.plans_for_drift();
        self.status = stored.status.clone().with_forge_remark("");
        self.forge_remark.clear();
        self.admitted.clone_from(&stored.admitted);
        self.tried.clone_from(&stored.tried);
        (self.feed, self.early_wake, self.refusal, self.skipped) = (None, None, None, None);
        self.recovered.clear();
        self.forge = ForgeLink::open(&self.host, &self.settings);
        // The reports end with the loop, so a controller that has lost its lease posts nothing.
        let reporter = self.forge.as_ref().map(|forge| Arc::clone(&forge.reporter));
        let Some(reporter) = reporter else { return self.follow_source(&stored).await };
        tokio::select! {
            biased;
            () = self.follow_source(&stored) => {}
            never = reporter.run() => match never {},
        }
    }

    async fn follow_source(&mut self, stored: &StoredRounds) {
        self.withdraw_undone();
        // Only a controller leaves this reason behind.
        if self.status.reason == Reason::ReaderLost {
            let message = "a member has taken it over from its controller";
            self.write(self.status.clone().state(
                SourceState::Reconciling,
                Reason::Progressing,
                message,
                self.host.now(),
            ))
            .await;
        }
        if !self.wait_while_suspended().await {
            return;
        }
        let known = self.take_over(stored);
        let last = if self.admitted.is_empty() { &self.status.commit } else { &self.admitted };
        let gate = self.forge.as_ref().and_then(|forge| forge.gate(last));
        self.feed = Some(SetFeed::open(&self.host, &self.settings, known, gate).await);
        if !stored.status.facts.forge.is_empty() {
            // The remark of an earlier loop is outdated.
            self.write(self.status.clone()).await;
        }
        self.take_turns().await;
    }

    /// The rollback may have come while no loop ran.
    fn withdraw_undone(&mut self) {
        if let Some(forge) = self.forge.as_mut().filter(|_| !self.status.undone_commit.is_empty()) {
            forge.withdraw(&self.status.undone_commit);
        }
    }

    /// Whether the source has the suspension that a rollback gives it.
    fn is_suspended_until_resumed(&self) -> bool {
        self.settings.spec.suspension(self.host.now()) == Some(Suspension::UntilResumed)
    }

    fn forget_set(&mut self) {
        if self.rounds.in_force().is_some() {
            self.rounds = RoundState::new(self.settings.interval);
            self.is_evaluated_in_force = false;
            self.host.observe(LoopEvent::LacksSet);
        }
    }

    /// Runs rounds and repairs until the host signals the end.
    async fn take_turns(&mut self) {
        let mut tick = interval(self.settings.interval.min(CHECK_INTERVAL));
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while let Some(feed) = &mut self.feed {
            if self.host.requested() > self.status.handled {
                feed.request_round();
            }
            if self.early_wake.is_none() {
                feed.prepare(self.host.requested());
            }
            let wake = tokio::select! {
                biased;
                signal = self.host.signal(self.rounds.due()) => LoopWake::Host(signal),
                Some(wake) = async { self.early_wake.take() } => LoopWake::Feed(Some(Box::new(wake))),
                wake = feed.wait() => LoopWake::Feed(wake.map(Box::new)),
                _ = tick.tick() => LoopWake::Tick,
            };
            match wake {
                LoopWake::Host(HostSignal::End) => return,
                LoopWake::Host(HostSignal::Request) | LoopWake::Feed(None) => {}
                LoopWake::Host(HostSignal::Push) => {
                    self.due = Some(RoundCause::Requested);
                    feed.request_newest();
                }
                LoopWake::Host(HostSignal::Health) => {
                    self.rounds.retry_failures();
                    self.forge.iter_mut().for_each(ForgeLink::read_again);
                    self.check().await;
                }
                LoopWake::Host(HostSignal::Drift) | LoopWake::Tick => self.check().await,
                LoopWake::Feed(Some(wake)) => self.follow(*wake).await,
            }
            self.report_to_forge().await;
        }
    }

    /// Returns whether the loop goes on.
    async fn wait_while_suspended(&mut self) -> bool {
        let now = self.host.now();
        let Some(suspension) = self.settings.spec.suspension(now) else { return true };
        let status = SourceStatus { observed: self.settings.generation, ..self.status.clone() };
        self.write(suspended(status, &self.settings.name, suspension, now)).await;
        self.withdraw_undone();
        let end = Instant::now() + Duration::from_millis(suspension.stored_end(now).since_ms(now));
        loop {
            tokio::select! {
                () = sleep_until(end) => return true,
                signal = self.host.signal(None) => if signal == HostSignal::End { return false },
            }
        }
    }

    /// A set that an earlier reader has applied needs no second round; an unfinished one does. A client lacks the set then, so
    /// it always begins with an apply.
    fn take_over(&mut self, stored: &StoredRounds) -> Option<KnownSet> {
        if self.plans_for_drift() {
            self.due = Some(RoundCause::Requested);
            return None;
        }
        if self.status.observed != self.settings.generation || self.status.state != SourceState::Ready {
            return None;
        }
        if stored.names_files {
            // A repair has no trial.
            let has_trials = self.settings.spec.rollback().is_some();
            self.due = Some(if has_trials { RoundCause::Requested } else { RoundCause::Routine });
        }
        self.evaluated = self.status.clone();
        self.is_evaluated_in_force = true;
        let set = SourceSet::named_by(&self.status, SetRules::of_source(&self.settings.spec));
        self.rounds.applied(set, &[], Ok(&self.status.findings), Instant::now());
        Some(KnownSet { digest: Digest::read(&self.status.digest), commit: self.status.commit.clone() })
    }

    /// Whether drift is found by planning the set that the loop has kept.
    fn plans_for_drift(&self) -> bool {
        !self.settings.abilities.tracks_drift
    }

    fn heals(&self) -> bool {
        self.settings.spec.heal() == Heal::On
    }

    /// Whether the last round of a member has left work that another one may finish. The repairs of a client do that.
    fn has_open_work(&self) -> bool {
        !self.plans_for_drift() && is_open(&self.status.findings)
    }

    async fn follow(&mut self, wake: FeedWake) {
        let is_needed = self.due.is_some() || self.has_open_work() || self.is_refusal_due();
        let Some(feed) = &mut self.feed else { return };
        let last_summary = feed.summary().cloned();
        let event = feed.read(wake, &self.host, is_needed).await;
        if let Some(summary) = feed.summary().filter(|summary| Some(*summary) != last_summary.as_ref()) {
            self.host.observe(LoopEvent::CommitRead(summary));
        }
        let answered = feed.answered(self.host.requested());
        self.is_fetch_slow = false;
        self.awaits_first_read &= matches!(event, FeedEvent::Pending);
        self.store_gate().await;
        match event {
            FeedEvent::Set(offered) => {
                let verdict = self.evaluate(*offered, answered).await;
                let has_reached_target = self.rounds.is_newest() || may_have_written(&self.status);
                self.feed.iter_mut().for_each(|feed| feed.took(verdict, has_reached_target));
                self.store_gate().await;
            }
            FeedEvent::NoSet(missing) => self.report_missing(missing, answered).await,
            FeedEvent::Unchanged(digest) => self.restore(digest.as_ref()).await,
            FeedEvent::Pending => {}
        }
        self.recover_set().await;
    }

    fn is_refusal_due(&self) -> bool {
        let is_due = self.refusal.as_ref().is_some_and(|refusal| refusal.next_attempt <= Instant::now());
        is_due && self.status.reason == Reason::Refused
    }

    /// A loop that has begun with a commit that it cannot apply reads the one in force, for its repairs.
    async fn recover_set(&mut self) {
        let SourceStatus { commit, partial_commit, state, .. } = &self.status;
        let commit = if partial_commit.is_empty() { commit } else { partial_commit }.clone();
        let lacks_set = self.rounds.in_force().is_none_or(|set| set.declared.is_none());
        let is_needed = *state == SourceState::Stalled && lacks_set && self.heals() && commit != self.recovered;
        let is_free = self.early_wake.is_none() && !self.feed.as_ref().is_some_and(SetFeed::is_fetching);
        let Some(origin) = self.host.origin().filter(|_| is_needed && is_free && !commit.is_empty()) else { return };
        let Ok(origin) = origin().await else { return };
        let (mut stamps, none) = (FileStamps::default(), SkippedCommits::default());
        let round = Round { stamps: &mut stamps, ..self.round(&none) };
        if !round.recover(&origin, &commit).await {
            self.recovered = commit;
            self.write(self.status.clone()).await;
        }
    }

    /// What the loop has skipped before a commit. It is read once, however often that commit is tried.
    async fn skipped_before(&mut self, commit: &str) -> Result<SkippedCommits, String> {
        let is_next = !self.status.commit.is_empty() && self.status.commit != commit;
        let is_open = self.settings.spec.closed_until(self.host.now()).is_none();
        let Some(origin) = self.host.origin().filter(|_| is_next && is_open) else {
            return Ok(SkippedCommits::default());
        };
        if let Some((_, skipped)) = self.skipped.as_ref().filter(|(before, _)| before == commit) {
            return Ok(skipped.clone());
        }
        let origin = origin().await.map_err(|error| error.to_string())?;
        let skipped = self.round(&SkippedCommits::default()).catch_up(&origin, commit).await?;
        self.skipped = Some((commit.to_owned(), skipped.clone()));
        Ok(skipped)
    }

    fn round<'a>(&'a mut self, skipped: &'a SkippedCommits) -> Round<'a, H> {
        let Self { host, settings, rounds, stamps, tried, status, .. } = self;
        Round { host, settings, rounds, stamps, tried, before: status, summary: None, skipped }
    }

    /// Takes a set, and listens for the next one meanwhile.
    async fn take(&mut self, offered: OfferedSet, skipped: &SkippedCommits, cause: RoundCause) -> RoundResult {
        let Self { host, settings, rounds, stamps, tried, status, feed, early_wake, .. } = self;
        let summary = feed.as_ref().and_then(SetFeed::summary).cloned();
        let lookout = host.lookout();
        let round = Round { host, settings, rounds, stamps, tried, before: status, summary: summary.as_ref(), skipped };
        tokio::select! {
            biased;
            result = round.take(offered.files, &offered.commit, cause) => result,
            never = attend(lookout, feed.as_mut(), early_wake) => match never {},
        }
    }

    /// Runs the round of a set. `answered` is the newest request that it answers.
    async fn evaluate(&mut self, offered: OfferedSet, answered: u64) -> Verdict {
        let (commit, digest) = (offered.commit.clone(), offered.files.tree.digest.clone());
        let skipped = match self.skipped_before(&commit).await {
            Ok(skipped) => skipped,
            Err(why) => {
                self.rounds.superseded();
                self.report_missing(MissingSet::new(SourceState::Reconciling, Reason::FetchFailed, why), answered)
                    .await;
                return Verdict::Later;
            }
        };
        self.check_inputs();
        let requested = if answered > self.status.handled { RoundCause::Requested } else { RoundCause::Routine };
        let cause = self.due.take().map_or(requested, |due| due.max(requested));
        let was_refused = self.refusal.take().is_some_and(|last| last.commit == commit && last.digest == digest);
        self.host.observe(LoopEvent::RoundBegun { is_retry: was_refused && cause == RoundCause::Routine });
        if let Some(forge) = &mut self.forge {
            forge.begin(&commit);
        }
        let RoundResult { verdict, mut status, is_healed, may_pass_later } = self.take(offered, &skipped, cause).await;
        if self.rounds.is_unfinished() {
            status.partial_commit.clone_from(&commit);
        }
        let next_attempt = Instant::now() + self.settings.interval;
        self.refusal = may_pass_later.then_some(RefusedSet { commit, digest, next_attempt });

        let mut status = limited(&self.status, status, self.host.now());
        status.handled = status.handled.max(answered);
        if is_healed && self.heals() {
            let is_edit = self.rounds.in_force().is_some_and(|set| set.is_edit);
            self.host.observe(LoopEvent::Healed { has_unhealed: !status.facts.unhealed.is_empty(), is_edit });
        } else {
            self.host.observe(LoopEvent::DriftRemains);
        }
        // The repairs of a client finish the set, with a backoff for each object.
        let is_left_to_repairs = self.plans_for_drift() && self.heals() && self.rounds.is_unfinished();
        let has_set = self.rounds.in_force().is_some();
        self.host.observe(LoopEvent::RoundEnded { verdict, before: &self.status, status: &status, has_set });
        if (verdict != Verdict::Later || is_left_to_repairs) && status.reason != Reason::Unsettled {
            self.evaluated = status.clone();
            self.is_evaluated_in_force = self.rounds.is_newest();
        }
        if status.last_success != self.status.last_success && self.host.is_overtaken(status.applied) {
            self.due = Some(RoundCause::Requested);
        }
        self.write(status).await;
        if is_left_to_repairs { Verdict::Good } else { verdict }
    }

    async fn report_missing(&mut self, missing: MissingSet, answered: u64) {
        let MissingSet { state, reason, detail, message, findings, file } = missing;
        let now = self.host.now();
        let status = SourceStatus {
            observed: self.settings.generation,
            handled: self.status.handled.max(answered),
            ..with_findings(self.status.clone(), findings)
        };
        let mut status = status.state(state, reason, &message, now);
        status.facts.detail = detail;
        let status = limited(&self.status, status, now);
        // Drift that was left to the next round is still there.
        if status.message != self.status.message || reason == Reason::FetchFailed {
            self.host.observe(LoopEvent::DriftRemains);
        }
        if self.plans_for_drift() && state == SourceState::Stalled {
            self.rounds.superseded();
        }
        self.host.observe(LoopEvent::NoSet { status: &status, file: file.as_ref() });
        self.write(status).await;
    }

    /// Restores the status of the set that was evaluated last, because that set is back.
    async fn restore(&mut self, digest: Option<&Digest>) {
        if self.plans_for_drift() && self.is_evaluated_in_force {
            // A later set may have replaced it in part, and has no verdict.
            if self.rounds.in_force().is_none() {
                self.due = Some(RoundCause::Requested);
                return;
            }
            self.rounds.restored();
        }
        if let Some(digest) = digest {
            self.host.observe(LoopEvent::Restored(digest));
        }
        let is_same = self.status.state == self.evaluated.state && self.status.reason == self.evaluated.reason;
        if is_same && digest.is_none() {
            return;
        }
        let SourceStatus { state, reason, message, facts, findings, .. } = self.evaluated.clone();
        let now = self.host.now();
        let findings = if is_about_set(&self.evaluated) { findings } else { Vec::new() };
        let status = SourceStatus { findings, observed: self.settings.generation, ..self.status.clone() };
        let status = limited(&self.status, SourceStatus { facts, ..status.state(state, reason, &message, now) }, now);
        self.host.observe(LoopEvent::DriftRemains);
        self.write(status).await;
    }

    async fn write(&mut self, status: SourceStatus) {
        self.status = status;
        let shown = self.status.clone().with_forge_remark(&self.forge_remark);
        self.host.store(&shown, self.tried.as_ref()).await;
    }
}

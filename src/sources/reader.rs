//! Reads one source, as long as it is unchanged and assigned to this member.

mod repository;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::changes::{OutsideChanges, RoundCause};
use super::healing::{Healing, with_unhealed};
use super::loader::Loader;
use super::outcome::{is_about_set, limited};
use super::round::Round;
use super::source_set::SourceSet;
use super::tried::TriedSet;
use crate::requests::{RoundFacts, set_status_and_commit, source_status};
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::manual_apply::ManualApply;
use seedbed_kinds::source::{Reason, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{Finding, Generation, Heal, Object, Revision};
use seedbed_service::ServerCore;
use seedbed_sync::round::{RoundState, is_open};
use seedbed_sync::{Digest, Follower, FollowerEvent, GitLock, SetLoader, Tree, Verdict, WatchTiming};

/// The pause before a status is written again.
const RETRY: Duration = Duration::from_secs(1);
/// How often drift is checked at least. This costs nothing while the state is unchanged.
const HEAL_INTERVAL: Duration = Duration::from_secs(5);

/// Reads one source.
pub struct Reader {
    server: Arc<ServerCore>,
    loader: Arc<Loader>,
    name: String,
    generation: Generation,
    spec: SourceSpec,
    home: PathBuf,
    requests: watch::Receiver<u64>,
    /// The status of the source, as this reader last wrote it.
    status: SourceStatus,
    /// The status after the last set that was evaluated. It is restored when that set is back.
    evaluated: SourceStatus,
    /// The drift of this source's objects.
    healing: Healing,
    /// The set in force, and the backoff of its repairs.
    rounds: RoundState<SourceSet>,
    outside: OutsideChanges,
    /// The warning of the last fetch about a `ref` that is both a branch and a tag.
    ambiguity: Option<Finding>,
    /// The commit that was read last.
    last_commit: Option<CommitSummary>,
    /// Why the last repair from the set in force has failed. The same error is logged once.
    repair_error: Option<String>,
    /// Whether the log says that this reader lacks the set in force.
    has_logged_missing_set: bool,
    /// See [`RoundFacts::manual_before`].
    manual_before: Option<ManualApply>,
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
        let (name, generation) = (object.key.name.clone(), object.generation);
        let status = SourceStatus::default();
        let (healing, rounds) = (Healing::default(), RoundState::new(Duration::from_millis(spec.interval_ms())));
        Self {
            server,
            loader,
            name,
            generation,
            spec,
            home,
            requests,
            evaluated: status.clone(),
            status,
            healing,
            rounds,
            outside: OutsideChanges::default(),
            ambiguity: None,
            last_commit: None,
            repair_error: None,
            has_logged_missing_set: false,
            manual_before: None,
        }
    }

    /// Reads until it is aborted.
    pub async fn run(mut self) {
        self.status = source_status(&self.server.replica.store(), &self.name).unwrap_or_default();
        let record = self.server.replica.store().get(&SourceStatus::key(&self.name)).ok().flatten();
        self.outside.tried = record.and_then(|it| TriedSet::stored(&it.spec));
        self.suspended().await;
        // A set that an earlier reader has applied needs no second round; an unfinished one does.
        let is_known = self.status.observed == self.generation && self.status.state == SourceState::Ready;
        if is_known {
            self.evaluated = self.status.clone();
            self.outside.take_over(&self.server, &self.name, &self.spec);
            self.rounds.applied(SourceSet::named_by(&self.status), &[], Ok(&self.status.findings), Instant::now());
        }
        match self.spec.git.is_empty() {
            true => self.follow_path(is_known).await,
            false => self.follow_git(is_known).await,
        }
    }

    /// Reports that it is unknown which member has the directory, instead of reading it.
    pub async fn lost(mut self) {
        self.status = source_status(&self.server.replica.store(), &self.name).unwrap_or_default();
        let members = self.server.replica.members().unwrap_or_default();
        let names: Vec<String> = members.iter().map(|member| member.key.name.clone()).collect();
        let why =
            format!("no member is named that has `{}`: set `member` to one of {}", self.spec.path, names.join(", "));
        self.set_state(self.status.clone(), SourceState::Stalled, Reason::SourceMissing, &why).await;
    }

    async fn suspended(&mut self) {
        let Some(until) = self.spec.suspended_until else { return };
        let left = u64::try_from(until.0 - self.server.replica.now().0).unwrap_or(0);
        if left > 0 {
            let mut status = self.status.clone();
            status.observed = self.generation;
            let message = format!("nobody reads it; to resume it: seedbed source resume {}", self.name);
            let status = status.state(SourceState::Suspended, Reason::Suspended, &message, self.server.replica.now());
            self.write(status).await;
            sleep(Duration::from_millis(left)).await;
        }
    }

    async fn follow_path(&mut self, is_known: bool) {
        let poll = Duration::from_millis(self.spec.interval_ms());
        let mut known = Digest::read(&self.status.digest).filter(|_| is_known);
        let top = PathBuf::from(&self.spec.path);
        let sets = SetLoader::of_source(&self.spec, &top);
        // The follower knows only the digest of the manifests.
        if is_known
            && self.spec.variables.is_some()
            && let Ok(tree) = sets.read(GitLock::Ignored).await
            && known == Some(sets.digest_of(&tree))
        {
            known = Some(tree.digest);
        }
        let timing = WatchTiming { poll, ..WatchTiming::default() };
        let mut follower = Follower::new(sets.roots, timing, known).reading_only_edits(!sets.prunes);
        let mut tick = interval(poll.min(HEAL_INTERVAL));
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            if *self.requests.borrow_and_update() > self.status.handled {
                follower.request_round();
            }
            let event = tokio::select! {
                event = follower.next() => event,
                _ = tick.tick() => {
                    if self.needs_round().await {
                        follower.request_round();
                    }
                    continue;
                }
                changed = self.requests.changed() => match changed {
                    Ok(()) => continue,
                    Err(_) => return,
                },
            };
            let status = self.status.clone();
            match event {
                FollowerEvent::Load(tree) => follower.took(self.evaluate(tree, "", &top).await),
                FollowerEvent::Nothing(why) => {
                    let reason = if follower.is_unsettled() { Reason::Unsettled } else { Reason::SourceMissing };
                    self.set_state(status, SourceState::Stalled, reason, &why).await
                }
                FollowerEvent::Moving(why) => {
                    self.set_state(status, SourceState::Reconciling, Reason::Unsettled, &why).await
                }
                FollowerEvent::Unchanged(_) => self.restore().await,
            }
        }
    }

    async fn evaluate(&mut self, tree: Tree, commit: &str, top: &Path) -> Verdict {
        let requests = *self.requests.borrow();
        self.manual_before = self.manual_apply();
        let begun = *self.server.replica.store().applied().borrow();
        self.check_outside();
        let requested = if requests > self.status.handled { RoundCause::Requested } else { RoundCause::Routine };
        let (before, cause) =
            (self.status.clone(), self.outside.due.take().map_or(requested, |due| due.max(requested)));
        let mut outside = std::mem::take(&mut self.outside);
        let (round, rounds) = self.round(top);
        let (verdict, status, is_healed) = round.take((tree, commit), before, cause, (rounds, &mut outside)).await;
        self.outside = outside;
        let mut status = limited(&self.status, status, self.server.replica.now());
        status.findings.extend(self.ambiguity.clone());
        if is_healed && self.spec.heal() == Heal::On {
            self.healing.remember(&self.server, &self.name, (begun, &status.message), self.rounds.in_force());
        } else {
            // The drift that this round was to repair is still there.
            self.healing.check_again();
        }
        let why = &status.message;
        let has_changed = *why != self.status.message || status.last_success != self.status.last_success;
        match verdict {
            // A round is repeated while objects are on hold or cannot be pruned yet.
            _ if !has_changed => tracing::debug!(source = %self.name, why, "as before"),
            Verdict::Good => {
                let state = if status.reason == Reason::Progressing { "on trial" } else { "in force" };
                tracing::info!(source = %self.name, digest = status.digest.get(..12), commit, "{state}");
            }
            Verdict::Bad | Verdict::Later => tracing::warn!(source = %self.name, why, "not applied"),
        }
        if verdict != Verdict::Later && status.reason != Reason::Unsettled {
            self.evaluated = status.clone();
        }
        if status.last_success != self.status.last_success && self.is_overtaken(begun, status.applied) {
            self.outside.due = Some(RoundCause::Requested);
        }
        self.write(SourceStatus { handled: requests, ..status }).await;
        verdict
    }

    fn manual_apply(&self) -> Option<ManualApply> {
        ManualApply::stored(&self.server.replica.store().get(&SourceStatus::key(&self.name)).ok()??.spec)
    }

    /// Whether a manual apply came during a round, and not after its commit. The round may have replaced it or not, so another
    /// one has to follow.
    fn is_overtaken(&self, begun: Revision, applied: Revision) -> bool {
        let Some(manual) = self.manual_apply().filter(|it| Some(it) != self.manual_before.as_ref()) else {
            return false;
        };
        let history = self.server.replica.store().list(ApplyRecord::KIND).unwrap_or_default();
        let own = history.iter().find(|record| record.uid == applied && applied > begun);
        own.and_then(|record| record.spec.read::<ApplyRecord>().ok()).is_none_or(|own| manual.at < own.at)
    }

    fn round<'a>(&'a mut self, top: &'a Path) -> (Round<'a>, &'a mut RoundState<SourceSet>) {
        let Self { server, loader, name, generation, spec, home, rounds, .. } = self;
        (Round { server, loader, name, generation: *generation, spec, top, home }, rounds)
    }

    /// Repairs drift from the set in force while the newest one cannot be read or applied.
    async fn repair(&mut self) {
        let may_heal = self.spec.heal() == Heal::On && self.spec.closed_until(self.server.replica.now()).is_none();
        let lacks_set = may_heal && self.status.last_success.is_some() && self.rounds.in_force().is_none();
        if lacks_set && !std::mem::replace(&mut self.has_logged_missing_set, true) {
            tracing::warn!(source = %self.name, "cannot recreate deleted objects until it has read a valid set again");
        }
        if self.outside.is_on_trial
            || !may_heal
            || self.rounds.is_paused(Instant::now())
            || !self.healing.check(&self.server, &self.name)
        {
            return;
        }
        let (begun, status, home) =
            (*self.server.replica.store().applied().borrow(), self.status.clone(), self.home.clone());
        let (round, rounds) = self.round(&home);
        let was_settled = rounds.settled().is_some();
        let repaired = round.repair_stalled(&status, rounds).await;
        if was_settled {
            rounds.restored();
        }
        match repaired {
            Ok(true) => self.healing.remember(&self.server, &self.name, (begun, ""), None),
            Ok(false) => self.healing.check_again(),
            Err(error) => {
                if error.verdict() == Verdict::Later {
                    self.healing.check_again();
                }
                if self.repair_error.as_ref() != Some(&error.message) {
                    tracing::warn!(source = %self.name, error = %error.message, "cannot repair from the last good set");
                }
                self.repair_error = Some(error.message);
                return;
            }
        }
        self.repair_error = None;
    }

    /// Whether the current set has to be applied again: objects may be free to be changed or pruned now, or others have
    /// changed objects that are healed.
    async fn needs_round(&mut self) -> bool {
        if let Some(left) = self.until_window() {
            return left.is_zero();
        }
        self.check_outside();
        // A round that is due may never get its files.
        let is_unread = matches!(self.status.reason, Reason::FetchFailed | Reason::Unsettled | Reason::Unread);
        if is_unread || self.status.state == SourceState::Stalled {
            self.repair().await;
        }
        if self.outside.due.is_some() || self.outside.is_on_trial {
            return self.outside.due.is_some();
        }
        if is_open(&self.status.findings) {
            return true;
        }
        if self.status.state != SourceState::Ready || self.spec.heal() == Heal::Off {
            return false;
        }
        let needs_repair = self.healing.check(&self.server, &self.name);
        let message = with_unhealed(&self.status.message, &self.healing.unhealed);
        if message != self.status.message {
            tracing::info!(source = %self.name, message, "source status");
            self.write(SourceStatus { message, ..self.status.clone() }).await;
        }
        needs_repair
    }

    /// A set that was rolled back is no longer in force, and must not be repaired from.
    fn check_outside(&mut self) {
        if self.outside.check(&self.server, &self.name) {
            self.rounds = RoundState::new(Duration::from_millis(self.spec.interval_ms()));
        }
    }

    /// How long the last set still has to wait for a maintenance window; `None` when it waits for none.
    fn until_window(&self) -> Option<Duration> {
        let now = self.server.replica.now();
        let left_ms = self.spec.closed_until(now).map_or(0, |opening| opening.since_ms(now));
        (self.status.reason == Reason::OutsideWindow).then(|| Duration::from_millis(left_ms))
    }

    /// Restores the status of the set that was evaluated last, because that set is back.
    async fn restore(&mut self) {
        if self.status.state == self.evaluated.state && self.status.reason == self.evaluated.reason {
            return;
        }
        let SourceStatus { state, reason, message, findings, .. } = self.evaluated.clone();
        self.set_state(SourceStatus { findings, ..self.status.clone() }, state, reason, &message).await;
    }

    /// Writes a new status. Findings of an earlier set are dropped when the reason is not about a set.
    async fn set_state(&mut self, status: SourceStatus, state: SourceState, reason: Reason, message: &str) {
        let findings = if is_about_set(reason) { status.findings } else { Vec::new() };
        let status = SourceStatus { findings, ..status };
        let (handled, now) = (*self.requests.borrow(), self.server.replica.now());
        let status = SourceStatus { observed: self.generation, handled, ..status };
        let status = limited(&self.status, status.state(state, reason, message, now), now);
        if self.status.message != status.message {
            tracing::info!(source = %self.name, state = ?status.state, message = status.message, "source status");
            // Drift that was left to the next round is still there.
            self.healing.check_again();
        }
        self.write(status).await;
    }

    /// Writes the status, and repeats that until it is stored: no other member reports on this source.
    async fn write(&mut self, status: SourceStatus) {
        let status = SourceStatus { reader: self.server.replica.node().name.to_string(), ..status };
        self.status = status.clone();
        let by = format!("source:{}", self.name);
        // A client may request a round meanwhile: that field belongs to the clients.
        let edit = |now: SourceStatus| SourceStatus { requested: now.requested, ..status.clone() };
        let manual_before = self.manual_before.take();
        let round = RoundFacts {
            read: self.last_commit.as_ref(),
            tried: self.outside.tried.as_ref(),
            manual_before: manual_before.as_ref(),
        };
        while let Err(error) = set_status_and_commit(&self.server, (&self.name, &by), round, edit).await {
            tracing::debug!(source = %self.name, error = %error.message, "the status is not written yet");
            sleep(RETRY).await;
        }
    }
}

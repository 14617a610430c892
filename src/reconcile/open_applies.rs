//! The leader ends open applies: it passes a healthy trial, and rolls back a failed one and an apply that nobody has confirmed.
//!
//! The store knows which applies are open, so that any leader can act on them, after any number of elections and restarts.
//! This is a loop of its own, because the other duties of the leader may fail or take long.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::background::LoopStatuses;
use super::countdown::Countdown;
use super::inherited::lacks_inherited;
use super::leader_duty::{log_failure, server_config};
use super::member_status::MemberSet;
use super::migration;
use seedbed_host::Clock;
use seedbed_kinds::records::confirmation::{CLUSTER, IncompleteRollback};
use seedbed_kinds::records::history::{ApplyRecord, PriorObjects};
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, Rng};
use seedbed_model::{Change, Command, Expect, Key, Object, ReadSet, Version, Write, decode};
use seedbed_plan::requests::Stamp;
use seedbed_plan::{ApplyVerdict, Context, Mode, OpenApply, RecordedApply, RollbackInput, TrialClock};
use seedbed_store::{Leadership, Store, StoreError, block_in_place};

/// The name of this loop in the state of a member and in its metrics.
const NAME: &str = "trials";
/// How often the leader judges an open apply.
const JUDGE_INTERVAL: Duration = Duration::from_millis(500);
/// How often it checks otherwise.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Writes come in bursts: the leader checks the state once they have settled.
const SETTLE: Duration = Duration::from_millis(50);
/// How long the rollback of a trial waits for members to finish the renames and moves that it is to reverse.
const HAND_OVER_MAX: Duration = Duration::from_secs(30);

struct ApplyJudge {
    store: Store,
    clock: Arc<dyn Clock>,
    rng: Box<dyn Rng + Send>,
    countdown: Countdown,
    /// Why and since when each version of a record has failed, while its rollback is not committed.
    failed: BTreeMap<(Key, Version), (String, Instant)>,
    /// Since when the changed objects of each are healthy. A new leader begins anew.
    healthy: BTreeMap<(Key, Version), Instant>,
}

/// Runs on every member, and acts while it leads, until `shutdown` is true or its sender is dropped.
pub(super) async fn run(
    store: Store,
    clock: Arc<dyn Clock>,
    rng: Box<dyn Rng + Send>,
    statuses: LoopStatuses,
    mut shutdown: watch::Receiver<bool>,
) {
    statuses.clear(NAME);
    let (mut leadership, mut records) =
        (store.leadership(), store.changes(&[&OpenApply::KINDS[..], &[SourceKind::KIND]].concat()));
    let mut judge = ApplyJudge {
        store,
        clock,
        rng,
        countdown: Countdown::default(),
        failed: BTreeMap::new(),
        healthy: BTreeMap::new(),
    };
    while !*shutdown.borrow_and_update() {
        let now = leadership.borrow_and_update().clone();
        records.mark_seen();
        let done = tokio::select! {
            done = judge.round(&now) => done,
            _ = shutdown.changed() => continue,
        };
        let (wait, polls) = (*done.as_ref().unwrap_or(&POLL_INTERVAL), now.is_me || done.is_err());
        if now.is_me {
            statuses.count(NAME, done.as_ref().err().map(StoreError::to_string).as_deref());
        } else {
            statuses.clear(NAME);
        }
        log_failure("end an open apply", done.map(drop));
        tokio::select! {
            Ok(()) = records.changed() => sleep(SETTLE).await,
            () = sleep(wait), if polls => {}
            _ = leadership.changed() => {}
            _ = shutdown.changed() => {}
        }
    }
}

impl ApplyJudge {
    /// Returns the time until the next round.
    async fn round(&mut self, leadership: &Leadership) -> Result<Duration, StoreError> {
        let mut records = Vec::new();
        for kind in OpenApply::KINDS {
            records.extend(self.store.list(kind)?);
        }
        let open: Vec<OpenApply> = records.iter().cloned().filter_map(OpenApply::of).collect();
        // Every member keeps the countdown, so that the next leader continues where the last one was.
        self.countdown.observe(open.iter().map(OpenApply::time), self.clock.now(), Instant::now());
        let is_judged = |(key, version): &(Key, Version)| {
            leadership.is_me && open.iter().any(|it| (&it.record.key, it.record.version()) == (key, *version))
        };
        self.failed.retain(|id, _| is_judged(id));
        self.healthy.retain(|id, _| is_judged(id));
        if leadership.is_me && !open.is_empty() && !migration::is_done(&self.store)? {
            return Ok(POLL_INTERVAL);
        }
        let mut wait = POLL_INTERVAL;
        for apply in open.iter().filter(|_| leadership.is_me) {
            let left = self.countdown.left(apply.time(), Instant::now()).unwrap_or_default();
            wait = wait.min(if left.is_zero() { JUDGE_INTERVAL } else { left.min(JUDGE_INTERVAL) });
            let may_roll_back = apply.needs_confirmation() || !open.iter().any(OpenApply::needs_confirmation);
            if let Some(write) = block_in_place(|| self.decide(apply, (left.is_zero(), may_roll_back), leadership))? {
                // After a refusal, the next round decides on the newer state.
                self.store.submit(Command::Write(write)).await?;
            }
        }
        for record in records.iter().filter(|_| leadership.is_me) {
            if self.is_obsolete(record)? {
                let write = self.entry(
                    record,
                    vec![Expect::unchanged(record)],
                    vec![Change::Forget { key: record.key.clone() }],
                );
                self.store.submit(Command::Write(write)).await?;
            }
        }
        Ok(wait)
    }

    /// The entry that ends an apply; `None` while it stays open.
    fn decide(
        &mut self,
        apply: &OpenApply,
        (is_late, may_roll_back): (bool, bool),
        leadership: &Leadership,
    ) -> Result<Option<Write>, StoreError> {
        let (store, record) = (&self.store, &apply.record);
        let id = (record.key.clone(), record.version());
        let history = store.list(ApplyRecord::KIND)?;
        let superseded = superseded(store, apply, &history)?;
        if !self.failed.contains_key(&id) {
            let state = store.part(&|known| apply.read_set(&superseded, known))?;
            let since = self.healthy.remove(&id).unwrap_or_else(Instant::now);
            let clock = TrialClock { healthy_for: since.elapsed(), is_late };
            let verdict = apply.judge(clock, (&superseded, &state), &|it| lacks_inherited(store, it));
            self.healthy.extend((verdict != ApplyVerdict::Open).then(|| (id.clone(), since)));
            match verdict {
                ApplyVerdict::Passed(expect, changes) => return Ok(Some(self.entry(record, expect, changes))),
                ApplyVerdict::Failed(cause) if may_roll_back => self.failed.insert(id.clone(), (cause, Instant::now())),
                ApplyVerdict::Failed(_) | ApplyVerdict::Watched | ApplyVerdict::Open => return Ok(None),
            };
        }
        let members = MemberSet::read(store, leadership, &server_config(store)?)?.filter(|_| may_roll_back);
        let Some((members, here)) = members.as_ref().and_then(|it| Some((it, it.me()?))) else { return Ok(None) };
        let ((cause, since), undo) = (&self.failed[&id], apply.undo(recorded(store, apply)?, superseded));
        let (state, liveness) =
            (store.part(&|known| undo.0.read_set(known))?, members.presumed_liveness(self.clock.now()));
        // The request id depends only on the state, so that a retry is applied once.
        let request = format!("{}-{}-rollback", state.revision, leadership.term.0);
        let stamp = Stamp { request, at: liveness.at, by: CLUSTER.to_owned() };
        let input = RollbackInput { cause, state: &state, history: &history, stamp };
        let context = Context { here, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
        let entry = apply.roll_back(undo, &input, &context, self.rng.as_mut());
        let entry = entry.inspect_err(|error| tracing::error!(error, cause, "an apply cannot be rolled back")).ok();
        let Some(entry) = entry.filter(|it| !it.is_early || since.elapsed() >= HAND_OVER_MAX) else { return Ok(None) };
        let left = (!entry.left.is_empty()).then(|| entry.left.join("; "));
        tracing::warn!(record = %record.key, cause, left, "an apply is rolled back");
        Ok(Some(entry.write))
    }

    /// Whether a record is the verdict of a deleted source, or the report of a rollback that has nothing more to show.
    fn is_obsolete(&self, record: &Object) -> Result<bool, StoreError> {
        if record.key != IncompleteRollback::key() {
            let ended = record.spec.read().ok().filter(|it: &Trial| it.verdict.is_some() && !it.source.is_empty());
            return ended.map_or(Ok(false), |it| Ok(self.store.get(&SourceKind::key(&it.source))?.is_none()));
        }
        let Ok(report) = record.spec.read::<IncompleteRollback>() else { return Ok(false) };
        let going =
            self.store.part(&|_| ReadSet { keys: report.going.iter().cloned().collect(), ..ReadSet::default() })?;
        Ok(report.open(|key| going.get(key).cloned()).is_empty())
    }

    /// The entry that ends one version of a record.
    fn entry(&self, record: &Object, expect: Vec<Expect>, changes: Vec<Change>) -> Write {
        let request = format!("end-{}-{}-{}", record.key, record.uid, record.generation);
        Write { request, at: self.clock.now(), by: CLUSTER.to_owned(), origin: None, expect, changes }
    }
}

/// The objects that other applies have changed since. Whoever applied last answers for them.
fn superseded(store: &Store, apply: &OpenApply, history: &[Object]) -> Result<BTreeSet<Key>, StoreError> {
    let is_own = |it: &&Object| apply.applies().contains(&it.key.name);
    let first = history.iter().filter(is_own).map(|it| it.uid).min().unwrap_or_default();
    let mut keys = BTreeSet::new();
    for later in history.iter().filter(|it| it.uid > first && !is_own(it)) {
        keys.extend(
            read::<PriorObjects>(store, &PriorObjects::key(&later.key.name))?.objects.into_iter().map(|it| it.key),
        );
    }
    Ok(keys)
}

fn recorded(store: &Store, apply: &OpenApply) -> Result<Vec<RecordedApply>, StoreError> {
    let one = |name: &String| {
        Ok(RecordedApply::open(read(store, &PriorObjects::key(name))?, read(store, &Trial::written_key(name))?))
    };
    apply.applies().iter().map(one).collect()
}

/// A record that is missing or unreadable counts as empty, so that the deadline is kept.
fn read<T: DeserializeOwned + Default>(store: &Store, key: &Key) -> Result<T, StoreError> {
    let unreadable = |_: &_| tracing::warn!(%key, "a newer version may have written this");
    Ok(store.spec_text(key)?.and_then(|text| decode::text(&text).inspect_err(unreadable).ok()).unwrap_or_default())
}

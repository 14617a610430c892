//! Commit confirmed: the leader rolls back an apply that nobody has confirmed by its deadline, as far as that is
//! possible.
//!
//! The store knows which apply waits, so that any leader can act on it, after any number of elections and restarts.
//! This is a loop of its own, because the other duties of the leader may fail or take long.

use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::countdown::Countdown;
use super::leader_duty::{log_failure, server_config};
use super::member_status::MemberSet;
use seedbed_host::Clock;
use seedbed_kinds::Rng;
use seedbed_kinds::records::confirmation::{
    AppliedObjects, CLUSTER, IncompleteRollback, PendingConfirmation, RemainingChange,
};
use seedbed_kinds::records::history::{ApplyRecord, PriorObjects};
use seedbed_model::{Change, Command, Expect, Key, Liveness, MemberName, Object, Reply, Timestamp, Write};
use seedbed_plan::lxd::Stamp;
use seedbed_plan::{Context, Mode, PriorState, Rollback, roll_back};
use seedbed_store::{Leadership, Store, StoreError};

/// How often the leader checks after a failure, and when no apply waits.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Writes come in bursts: the leader checks the state once they have settled.
const SETTLE: Duration = Duration::from_millis(50);

/// Watches the apply that waits to be confirmed, and rolls it back at its deadline while this member leads, until
/// `shutdown` is true or its sender is dropped.
pub(super) async fn run(
    store: Store,
    clock: Arc<dyn Clock>,
    mut rng: Box<dyn Rng + Send>,
    mut shutdown: watch::Receiver<bool>,
) {
    let (mut leadership, mut records) = (store.leadership(), store.changes(&[PendingConfirmation::KIND]));
    let mut countdown = Countdown::default();
    while !*shutdown.borrow_and_update() {
        let now = leadership.borrow_and_update().clone();
        records.mark_seen();
        let waits = waiting(&store, &mut countdown, clock.now());
        let (mut wait, has_failed) = (POLL_INTERVAL, waits.is_err());
        if now.is_me {
            let work = reconcile(&store, clock.as_ref(), &now, &countdown, rng.as_mut());
            tokio::select! {
                done = work => log_failure("roll back an unconfirmed apply", waits.and(done)),
                _ = shutdown.changed() => continue,
            }
            wait = countdown
                .left(Instant::now())
                .filter(|left| !left.is_zero())
                .map_or(POLL_INTERVAL, |left| left.min(POLL_INTERVAL));
        }
        tokio::select! {
            Ok(()) = records.changed() => sleep(SETTLE).await,
            () = sleep(wait), if now.is_me || has_failed => {}
            _ = leadership.changed() => {}
            _ = shutdown.changed() => {}
        }
    }
}

/// Every member keeps the countdown, so that the next leader continues where the last one was.
fn waiting(store: &Store, countdown: &mut Countdown, now: Timestamp) -> Result<(), StoreError> {
    let record = store.get(&PendingConfirmation::key())?;
    let pending = record.as_ref().and_then(|record| Some((record.uid, typed::<PendingConfirmation>(record)?)));
    countdown.observe(pending.as_ref().map(|(uid, pending)| (*uid, pending)), now, Instant::now());
    Ok(())
}

/// Rolls back an overdue apply, and removes the record of an earlier rollback when it has nothing more to show.
async fn reconcile(
    store: &Store,
    clock: &dyn Clock,
    leadership: &Leadership,
    countdown: &Countdown,
    rng: &mut (dyn Rng + Send),
) -> Result<(), StoreError> {
    sweep(store, clock.now()).await?;
    let Some(record) = store.get(&PendingConfirmation::key())? else { return Ok(()) };
    let Some(pending) = typed::<PendingConfirmation>(&record) else { return Ok(()) };
    let is_over = countdown.left(Instant::now()).is_some_and(|left| left.is_zero());
    if !is_over && pending.given_up_by.is_empty() {
        return Ok(());
    }
    let Some(member_set) = MemberSet::read(store, leadership, &server_config(store)?)? else { return Ok(()) };
    let Some(me) = member_set.me() else { return Ok(()) };
    let (term, liveness) = (leadership.term.0, member_set.liveness(clock.now()));
    let Some(write) = decide(store, me, &liveness, term, (&record, &pending), rng)? else { return Ok(()) };
    tracing::warn!(by = %pending.by, what = %pending.summary, why = %pending.why(), "an apply is rolled back");
    match store.submit(Command::Write(write)).await? {
        Reply::Applied { .. } | Reply::Nothing => {}
        Reply::Refused { faults } => {
            tracing::debug!(?faults, "the state has changed, or the apply was confirmed; this is checked again");
        }
    }
    Ok(())
}

fn decide(
    store: &Store,
    me: &MemberName,
    liveness: &Liveness,
    term: u64,
    (record, pending): (&Object, &PendingConfirmation),
    rng: &mut (dyn Rng + Send),
) -> Result<Option<Write>, StoreError> {
    let before: PriorObjects = read(store, &PriorObjects::key(&pending.apply))?;
    let written: AppliedObjects = read(store, &AppliedObjects::key())?;
    let past = PriorState::before([before.clone()]);
    let state = store.part(&|known| {
        let mut extent = past.read_set(known);
        extent.keys.extend(before.objects.iter().map(|was| was.key.clone()));
        extent
    })?;
    let context = Context { here: me, liveness, mode: Mode::Declarative, sync_policy: None };
    let is_known = !before.objects.is_empty();
    let taken: Rollback = match roll_back(before, &written, &state, &context, rng) {
        Ok(taken) if is_known => taken,
        Ok(taken) => {
            let why = "its earlier state is not in the history".to_owned();
            let left = pending.named.iter().map(|key| RemainingChange { key: key.clone(), why: why.clone() });
            Rollback { left: left.collect(), ..taken }
        }
        Err(findings) => {
            tracing::error!(?findings, "an unconfirmed apply cannot be rolled back");
            return Ok(None);
        }
    };
    // The request id depends only on the state, so that a retry is applied once.
    let request = format!("unconfirmed-{term}-{}", state.revision);
    let stamp = Stamp { request, at: liveness.at, by: CLUSTER.to_owned() };
    let records = store.list(ApplyRecord::KIND)?;
    let mut write = taken.write((record, pending), stamp, &state, &records);
    let admitted = seedbed_plan::kept::admit(&mut write, &taken.plan.losses(&state), &state, store.level());
    Ok(admitted
        .inspect_err(|error| tracing::error!(error, "an unconfirmed apply cannot be rolled back"))
        .ok()
        .map(|()| write))
}

/// Removes the record of an incomplete rollback once the objects that were still being removed are gone.
async fn sweep(store: &Store, now: Timestamp) -> Result<(), StoreError> {
    let Some(record) = store.get(&IncompleteRollback::key())? else { return Ok(()) };
    let Some(left) = typed::<IncompleteRollback>(&record) else { return Ok(()) };
    let mut found = Vec::new();
    for key in &left.going {
        found.extend(store.get(key)?);
    }
    if !left.open(|key| found.iter().find(|object| object.key == *key).cloned()).is_empty() {
        return Ok(());
    }
    let write = Write {
        request: format!("left-{}-{}", record.uid, record.generation),
        at: now,
        by: CLUSTER.to_owned(),
        origin: None,
        expect: vec![Expect::unchanged(&record)],
        changes: vec![Change::Forget { key: record.key }],
    };
    store.submit(Command::Write(write)).await.map(drop)
}

/// A record of the apply. A missing record counts as empty, so that the deadline is kept all the same.
fn read<T: DeserializeOwned + Default>(store: &Store, key: &Key) -> Result<T, StoreError> {
    Ok(store.get(key)?.as_ref().and_then(typed).unwrap_or_default())
}

fn typed<T: DeserializeOwned>(object: &Object) -> Option<T> {
    object
        .spec
        .read()
        .inspect_err(|cause| tracing::warn!(key = %object.key, %cause, "a newer version may have written this"))
        .ok()
}

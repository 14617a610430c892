//! Requests for plans and applies: of all that is declared or of a selection, and back to an earlier revision.

use std::collections::BTreeSet;
use std::time::Duration;

use super::apply::{self, ApplyOptions, ApplyOutcome};
use super::make::{self, PlanOptions};
use super::shown::{InputDigest, PlanArguments, PlanOnState};
use super::trial::TrialTerms;
use super::{adoption, confirm, history, large, moves, sizes, trial};
use crate::blocking;
use crate::commit::{settle_applied, stamp};
use crate::error::store_failed;
use crate::objects::sight::Sight;
use crate::peers::request_origin;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ApplyReply, ApplyRequest, PlanRequest};
use seedbed_kinds::profile::is_heritable;
use seedbed_manifest::{self as manifest, Source};
use seedbed_model::{ClusterState, Desired, Key, PartialState};
use seedbed_plan::{Mode, Plan, read_set, users};

/// What applying would do, with the users of everything that changes.
///
/// # Errors
/// Findings, and failures of the store.
pub async fn planned(server: &ServerCore, request: PlanRequest, shows_secrets: bool) -> Result<Plan, ApiError> {
    previewed(server, request, shows_secrets, Sight::Whole).await.map(|(plan, _)| plan)
}

/// The same for a client, whose apply may follow. The plan is only for display: its write is kept for that apply.
///
/// # Errors
/// Those of [`planned`].
pub async fn shown(server: &ServerCore, request: PlanRequest, shows_secrets: bool) -> Result<Plan, ApiError> {
    let PlanRequest { desired, merge, selection, sync_policy, back_to, whole: _ } = &request;
    let fields = PlanArguments { desired, merge: *merge, selection, sync_policy, back_to: *back_to };
    let input = blocking::plan(|| InputDigest::of(fields, &server.replica.liveness())).await;
    let (mut plan, (mut bare, state)) = previewed(server, request, shows_secrets, Sight::Whole).await?;
    if let Some(input) = input.filter(|_| plan.barred.is_empty()) {
        plan.move_write_to(&mut bare);
        blocking::block_in_place(|| server.shown_plan.keep(input, (bare, state)));
    }
    Ok(plan)
}

/// The same for a caller without access to secrets. No apply can follow, so nothing is kept.
///
/// # Errors
/// Those of [`planned`], and 403 for the plan of a rollback.
pub async fn without_secrets(server: &ServerCore, request: PlanRequest, sight: Sight) -> Result<Plan, ApiError> {
    if request.back_to.is_some() {
        let text = "the plan of a rollback compares earlier secrets: use a certificate of the type `client` for it";
        return Err(ApiError::forbidden_because(text));
    }
    previewed(server, request, false, sight).await.map(|(plan, _)| plan)
}

/// The plan for display, and the bare one without its write.
async fn previewed(
    server: &ServerCore,
    request: PlanRequest,
    shows_secrets: bool,
    sight: Sight,
) -> Result<(Plan, PlanOnState), ApiError> {
    let (shows_errors, source) = (request.whole, request.sync_policy.source.clone());
    let (mut plan, (bare, mut state)) = compared(server, request, sight).await?;
    plan.barred.extend(moves::overfull_pools(server, &plan, &state).await);
    if !shows_errors && !plan.barred.is_empty() {
        return Err(make::barred(plan.barred));
    }
    plan.notes.extend(moves::backups_left_behind(server, &plan, &state).await);
    plan.notes.extend(trial::interruptions(&server.replica, &plan, source.as_deref()));
    if shows_secrets {
        plan.reveal(&state);
    }
    let mut plan = blocking::plan(|| with_users(&server.replica, plan, &mut state, sight)).await?;
    sizes::add(server, &mut plan).await;
    plan.show_retention(&state);
    Ok((plan, (bare, state)))
}

/// The plan with what this member adds to it, and the bare one without its write.
async fn compared(server: &ServerCore, request: PlanRequest, sight: Sight) -> Result<(Plan, PlanOnState), ApiError> {
    let PlanRequest { desired, merge, selection, sync_policy, back_to, whole } = request;
    let (replica, sync_policy) = (&server.replica, selection.narrow(sync_policy));
    catch_up(replica).await?;
    if let Some(revision) = back_to {
        let (mut plan, state) = blocking::plan(|| history::planned(replica, revision, None)).await?;
        let bare = plan.without_write();
        return Ok((plan, (bare, state)));
    }
    let mut selected = blocking::plan(|| make::selected(replica, desired, &selection, mode(merge), sight)).await?;
    let not_compared = match sight {
        Sight::Whole => make::hide_secrets(server, &mut selected.desired).await.map(|()| None)?,
        Sight::WithoutSecrets(withholding) => {
            blocking::plan(|| {
                let reads =
                    |known: &PartialState| read_set::of_plan(&selected.desired, mode(merge), &sync_policy, known);
                let stored = Sight::Whole.part(replica, &reads);
                stored.map(|stored| withholding.declared(&mut selected.desired, stored))
            })
            .await?
        }
    };
    let options = PlanOptions { mode: mode(merge), sync_policy: &sync_policy };
    blocking::plan(|| {
        let (mut plan, state) = match (whole, sight) {
            (false, Sight::Whole) => make::planned(replica, &selected.desired, options, None)?,
            (true, _) | (_, Sight::WithoutSecrets(_)) => make::whole(replica, &selected.desired, options, sight)?,
        };
        let bare = plan.without_write();
        plan.notes.extend(not_compared);
        if let Some(source) = &sync_policy.source {
            plan.notes.extend(adoption::warnings(&plan, &state, source));
        }
        match large::split(&plan, &state, plan.write_bytes(stamp(replica, ""), &state), false) {
            Ok(parts) => plan.notes.extend(parts.map(|parts| large::note(parts.len()))),
            Err(finding) => plan.barred.push(*finding),
        }
        Ok((plan.of_part(&selected), (bare, state)))
    })
    .await
}

/// Adds the users to a plan that was made on `state`. Most objects that this reads are borrowed from there.
fn with_users(replica: &Replica, plan: Plan, state: &mut ClusterState, sight: Sight) -> Result<Plan, ApiError> {
    let read_set = |known: &PartialState| {
        let mut extent = plan.users_read_set(known);
        extent.kinds.insert(Key::MEMBER.into());
        extent
    };
    let own: BTreeSet<Key> = state.objects.keys().cloned().collect();
    let used = match sight {
        Sight::Whole => replica.store().part_after(state, &read_set).map_err(store_failed)?,
        Sight::WithoutSecrets(_) => sight.part(replica, &read_set)?,
    };
    let plan = plan.with_users(&used).with_cut_offs(&used);
    if used.revision == state.revision {
        state.objects.extend(used.objects.into_iter().filter(|(key, _)| own.contains(key)));
    }
    Ok(plan)
}

/// Plans and commits in the name of `by`. With `wait`, it returns when the members have done what was committed, or after that time.
///
/// # Errors
/// Findings, a stale plan, and failures of the store.
pub async fn apply(
    server: &ServerCore,
    request: ApplyRequest,
    by: &str,
    wait: Option<Duration>,
) -> Result<ApplyReply, ApiError> {
    let ApplyRequest { desired, yaml, merge, selection, sync_policy, back_to, expect, confirm_ms, trial, reason } =
        request;
    if confirm_ms.is_some() && trial.is_some() {
        return Err(ApiError::bad_request("an apply takes only one of `confirm_ms` and `rollback_ms`"));
    }
    // Only the round of a source has this origin.
    let source = request_origin::now().map(|origin| origin.source).unwrap_or_default();
    let confirm = confirm::limit(confirm_ms)?;
    let trial = trial.map(|time| TrialTerms { source: &source, time });
    let options = ApplyOptions { expect: expect.as_deref(), confirm, trial, reason: &reason, ..ApplyOptions::by(by) };
    let replica = &server.replica;
    let desired = match yaml {
        Some(text) => blocking::plan(|| loaded(&text)).await?,
        None => desired,
    };
    catch_up(replica).await?;
    let fields = PlanArguments { desired: &desired, merge, selection: &selection, sync_policy: &sync_policy, back_to };
    let input = || InputDigest::of(fields, &replica.liveness());
    let shown =
        options.expect.and_then(|digest| blocking::block_in_place(|| server.shown_plan.take(digest, replica, input)));
    let outcome = if let Some(revision) = back_to {
        history::apply(server, revision, options, shown).await?
    } else {
        let sync_policy = selection.narrow(sync_policy);
        let selected =
            blocking::plan(|| make::selected(replica, desired, &selection, mode(merge), Sight::Whole)).await?;
        let mut desired = selected.desired;
        make::hide_secrets(server, &mut desired).await?;
        let plan = PlanOptions { mode: mode(merge), sync_policy: &sync_policy };
        apply::apply(server, &desired, plan, options, shown).await?
    };
    if let Some(limit) = wait {
        let mut keys = outcome.keys.clone();
        let profiles: Vec<Key> = keys.iter().filter(|key| is_heritable(key)).cloned().collect();
        let state = replica.store().part(&|known| read_set::of_users(&profiles, known)).map_err(store_failed)?;
        let heirs = users(&profiles, &state).into_values().flatten();
        keys.extend(heirs.filter(|key| state.get(key).is_some_and(|heir| !heir.is_lost())));
        settle_applied(&replica.store(), &keys, limit).await?;
    }
    let ApplyOutcome { revision, notes, confirm_until, .. } = outcome;
    Ok(ApplyReply { revision, notes, confirm_until })
}

/// A plan on an outdated replica may wrongly find nothing to do, so the replica catches up first.
async fn catch_up(replica: &Replica) -> Result<(), ApiError> {
    replica.store().read_index().await.map(drop).map_err(store_failed)
}

fn mode(merge: bool) -> Mode {
    if merge { Mode::Merge } else { Mode::Declarative }
}

/// A manifest that came as text.
fn loaded(text: &str) -> Result<Desired, ApiError> {
    let loaded = manifest::load(&[Source::new("request", text)], &manifest::Options::default());
    if loaded.is_usable() {
        return Ok(loaded.desired);
    }
    Err(ApiError::bad_request("the manifest has errors: nothing was changed").with_findings(loaded.findings))
}
